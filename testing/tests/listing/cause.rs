//! A difference says when its cause lies outside the program's statements, and only then.

use crate::{changes, compile, example, file_of, replaced};

fn summary(kept: &str, source: &str) -> String {
    changes(kept, source).unwrap().summary
}

#[test]
fn another_compiler_or_library_is_named_as_the_cause() {
    let source = example("spending");
    let kept = file_of(&compile(&source));
    let other_compiler = replaced(&kept, "= load ", "= load_at ");
    assert!(summary(&other_compiler, &source).ends_with("the compiler or the value of a constant"));
    let other_library = replaced(
        &kept,
        "let high = whole + fraction / _one",
        "let high = fraction / _one + whole",
    );
    assert!(summary(&other_library, &source).ends_with("a new release of pasc"));
}

#[test]
fn an_edit_of_the_program_is_never_blamed_on_pasc() {
    let source = example("spending");
    let kept = file_of(&compile(&source));
    let edits = [
        ("total.payments += 1", "total.payments += 2"),
        (
            "total.payments += 1",
            "total.payments += 1\ntotal.payments += 1",
        ),
        ("total.payments += 1", ""),
        ("total.amount += m.amount", ""),
        ("total.amount += m.amount", "total.amount *= m.amount"),
        ("Groceries, EatingOut", "EatingOut, Groceries"),
        ("on Payment(m) {", "on Payment(m) when m.amount > 0 {"),
    ];
    for (old, new) in edits {
        let said = summary(&kept, &replaced(&source, old, new));
        assert!(!said.contains("cause"), "{new}: {said}");
    }
}
