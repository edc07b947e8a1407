//! A construct that the language lacks gets exactly one error, which names it and says what to write instead.

use pasc_lang::{Diagnostic, SourceFile};

use crate::support::{diagnostics, rendered};

const HEAD: &str = "message Go {}\nrecord P { x: int }\nenum E { A, B }
state { n: int = 0, xs: list<int>, o: option<int>, t: text, names: map<text, text>, p: P = P { x: 1 }, e: E = E.A }
fn add(a: int, b: int) -> int { a + b }\nfn id<T>(a: T) -> T { a }\n";

/// In `constructs.txt`, a line that begins with `==` has words of the message. The lines after it are one case each:
/// declarations, or statements if they are indented. `\n` stands for a line break.
#[test]
fn each_construct_gets_one_error_that_names_it() {
    let (mut expected, mut failures) = ("", Vec::new());
    for line in include_str!("constructs.txt").lines() {
        if let Some(words) = line.strip_prefix("== ") {
            expected = words;
            continue;
        }
        let code = line.replace("\\n", "\n");
        let text = match line.starts_with(' ') {
            true => format!("{HEAD}on Go {{\n{code}\n    n = 7\n}}\n"),
            false => format!("{HEAD}{code}\non Go {{ n = 7 }}\n"),
        };
        let source = SourceFile::new("case.pasc", text);
        let mut errors = diagnostics(&source);
        errors.retain(Diagnostic::is_error);
        if !matches!(&errors[..], [it] if it.message.contains(expected) && it.hint.is_some()) {
            failures.push(format!("{line}\n{}", rendered(&source, &errors)));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn an_error_after_such_a_construct_is_still_reported() {
    let text = format!("{HEAD}enum R<T> {{ A(T) }}\non Go {{\n    n = n << 1\n    n = = 2\n}}\n");
    let found = diagnostics(&SourceFile::new("case.pasc", text));
    let messages: Vec<&str> = found.iter().map(|it| it.message.as_str()).collect();
    assert_eq!(
        messages,
        [
            "pasc has no generic enums",
            "pasc has no bitwise operators",
            "unexpected `=`, expected an expression"
        ]
    );
}
