//! Quick fixes keep what the author meant. `tests/lsp/fixes.rs` has the everyday ones, through the language server.

use pasc_lang::SourceFile;
use pasc_lang::editor::{apply, diagnostics, fixes};

fn program(code: &str) -> SourceFile {
    let text = format!(
        "use std.decimal\nenum Role {{ Leader, Follower }}\nstate {{ total: int = 0, xs: list<int>, sum1: int = 0, sum2: int = 0 }}\n\
        proc run(n: int, x: float, price: Decimal, t: text, o: option<int>, ok: bool, role: Role) {{\n    {code}\n}}\n"
    );
    SourceFile::new("main.pasc", text)
}

/// The text after each fix that is offered.
fn fixed(source: &SourceFile) -> Vec<String> {
    let all = diagnostics(source);
    assert!(all.iter().any(|found| found.is_error()), "{}", source.text);
    let offered = all.iter().flat_map(|found| fixes(source, &all, found));
    offered.map(|fix| apply(source, &fix).text).collect()
}

#[test]
fn a_fix_covers_exactly_the_code_that_is_wrong() {
    let cases = [
        ("let _: float = 100*n", "let _: float = (100*n).to_float()"),
        ("let _: Decimal = -n", "let _: Decimal = (-n).to_decimal()"),
        ("let _: option<int> = n+1", "let _: option<int> = some(n+1)"),
        ("if n-1 {}", "if n-1 != 0 {}"),
        ("if t+t {}", "if (t+t).len() > 0 {}"),
        ("if ok&&n > 0 {}", "if ok and n > 0 {}"),
        ("if !xs.contains(n) {}", "if not xs.contains(n) {}"),
        ("if role == Leader {}", "if role == Role.Leader {}"),
        ("xs[n]--", "xs[n] -= 1"),
        ("debug('a b')", "debug(\"a b\")"),
        ("total = xs.get(n, 0)", "total = xs.get_or(n, 0)"),
        (
            "let mut k = n; k += 1; total = k",
            "var k = n; k += 1; total = k",
        ),
    ];
    for (wrong, right) in cases {
        assert_eq!(fixed(&program(wrong)), [program(right).text], "{wrong}");
    }
}

#[test]
fn a_mistake_with_several_meanings_or_a_lossy_correction_has_no_fix() {
    let cases = [
        "total = 100*price",
        "total = x",
        "let _: float = n/2",
        "let _: float = min(n / 2, total)",
        "let _: Decimal = x",
        "total = o",
        "if o < n {}",
        "if n == 1 or 2 {}",
        "let _ = n or ok",
        "if !n < 3 {}",
        "total = n++ + 1",
        "total++ + n",
        "total=+n",
        "total = t.length",
        "total = sum3",
        "let _: u8 = 1",
        "debug(log(x))",
        "debug('{n}')",
        "var count = 0; self.count += 1",
    ];
    for wrong in cases {
        assert_eq!(fixed(&program(wrong)), [""; 0], "{wrong}");
    }
}

#[test]
fn a_fix_in_a_module_edits_that_module() {
    for wrong in ["ok && count > 0", "ok and cuont > 0"] {
        let module = |code| format!("fn check(ok: bool, count: int) -> bool {{ {code} }}\n");
        let main = SourceFile::new("main.pasc", "use \"./rules.pasc\"\n");
        let source = main.with_modules(vec![SourceFile::new("rules.pasc", module(wrong))]);
        let all = diagnostics(&source);
        let mut offered = all.iter().flat_map(|found| fixes(&source, &all, found));
        let edited = apply(&source, &offered.next().unwrap());
        assert_eq!(edited.modules[0].text, module("ok and count > 0"));
        assert_eq!(edited.text, source.text);
    }
}
