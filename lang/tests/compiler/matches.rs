//! A `match` that ends in `_` is complete, whatever its size.

use pasc_lang::SourceFile;

use crate::runner::run;
use crate::support::compiled;

/// Checks that a match with these arms before `_` gives -1 for `other`.
fn assert_complete(declarations: &str, ty: &str, arms: &[String], other: &str) {
    let arms: String = arms.iter().map(|arm| format!("{arm} => 1\n")).collect();
    let text = format!(
        "{declarations}\nfn pick(it: {ty}) -> int {{ match it {{\n{arms}_ => -1\n}} }}\n\
         test \"other\" {{ assert pick({other}) == -1 }}\n"
    );
    let compiled = compiled(&SourceFile::new("case.pasc", text));
    run(&compiled.program, &compiled.tests[0]).unwrap();
}

fn listed(count: usize, separator: &str, item: impl FnMut(usize) -> String) -> String {
    (0..count).map(item).collect::<Vec<_>>().join(separator)
}

#[test]
fn arms_that_ask_for_a_few_of_many_flags() {
    let record = format!(
        "record Flags {{ {} }}",
        listed(40, ", ", |n| format!("f{n}: bool = false"))
    );
    let arms = (0..20).map(|n| {
        let (a, b) = (n, 20 + n);
        format!("Flags {{ f{a}: true, f{b}: true }}")
    });
    assert_complete(&record, "Flags", &arms.collect::<Vec<_>>(), "Flags {}");
}

#[test]
fn tuples_of_large_enums() {
    let kinds = format!("enum Kind {{ {} }}", listed(30, ", ", |n| format!("K{n}")));
    let arms = (0..6).map(|at| {
        let part = |n| if n == at { "Kind.K1" } else { "_" }.to_string();
        format!("({})", listed(6, ", ", part))
    });
    let ty = format!("({})", listed(6, ", ", |_| "Kind".into()));
    let other = format!("({})", listed(6, ", ", |_| "Kind.K0".into()));
    assert_complete(&kinds, &ty, &arms.collect::<Vec<_>>(), &other);
}

#[test]
fn deeply_nested_options() {
    let nested = |depth, open: &str, inner: &str, close: &str| {
        format!("{}{inner}{}", open.repeat(depth), close.repeat(depth))
    };
    let arms: Vec<String> = (1..25)
        .map(|depth| nested(depth, "some(", "none", ")"))
        .collect();
    assert_complete("", &nested(25, "option<", "int", ">"), &arms, "none");
}

#[test]
fn thousands_of_alternatives() {
    assert_complete("", "int", &[listed(3000, " or ", |n| n.to_string())], "-5");
}

#[test]
fn a_guarded_arm_after_complete_ones_is_not_the_default() {
    let text = "const yes: option<int> = some(1)\n\
        fn pick(it: (option<int>, int)) -> int {\n\
        match it { (some(_), _) => 1, (none, _) => 2, (yes, n) if n > 0 => n }\n}\n\
        test \"none\" { assert pick((none, 7)) == 2 }";
    let compiled = compiled(&SourceFile::new("case.pasc", text));
    run(&compiled.program, &compiled.tests[0]).unwrap();
}
