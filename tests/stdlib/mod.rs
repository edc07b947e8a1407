//! The tests inside of the modules of the standard library, in every mode, and the reference that is generated
//! from their comments.

use crate::common::{pasc, root, text};
use std::fmt::Write;

const PAGE: &str = "docs/reference/stdlib.md";
const REGENERATE: &str = "PASC_ACCEPT=1 cargo test --workspace --test suite stdlib";

/// The name and text of every module, sorted by name.
fn modules() -> Vec<(String, String)> {
    let mut modules = Vec::new();
    for entry in std::fs::read_dir(root().join("stdlib")).expect("the folder can be read") {
        let file = entry.expect("the folder can be read").file_name();
        if let Some(name) = file.to_string_lossy().strip_suffix(".pasc") {
            let source = crate::common::content(&format!("stdlib/{name}.pasc"));
            modules.push((name.to_owned(), source));
        }
    }
    modules.sort();
    assert!(modules.len() >= 11, "only {} modules", modules.len());
    modules
}

#[test]
fn the_tests_of_every_module_pass() {
    for (name, _) in modules() {
        let file = match name.as_str() {
            // These call native functions, which only the built-in copy may.
            "decimal" => "tests/language/tests/decimals.pasc".to_owned(),
            "date" | "text" => format!("tests/language/tests/{name}_module.pasc"),
            _ => format!("stdlib/{name}.pasc"),
        };
        let ran = pasc(&["test", &text(&root().join(file))]);
        assert_eq!(ran.code, 0, "{}", ran.err);
        assert!(!ran.err.contains("warning"), "{}", ran.err);
    }
}

#[test]
fn the_reference_is_up_to_date() {
    let page = reference(&modules());
    if std::env::var_os("PASC_ACCEPT").is_some_and(|value| value == "1") {
        std::fs::write(root().join(PAGE), &page).expect("the page can be written");
    }
    let saved = crate::common::content(PAGE);
    let [saved, page] = [&saved, &page].map(|text| text.lines().collect::<Vec<_>>());
    if let Some(difference) = pasc_run::snapshots::difference::between(&saved, &page, 1, false) {
        panic!("{PAGE} is out of date; run `{REGENERATE}`\n{difference}");
    }
}

#[test]
fn the_reference_lists_documented_declarations_without_their_bodies() {
    let source = "\
/// A pair.
record Pair {
    /// The first.
    a: int,
    b: int // the second
}
/// Makes a [`Pair`]
/// of two.
fn pair(a: int,
    b: int) -> Pair {
    Pair { a, b }
}
/// Internal.
fn _inner() {}
fn for_tests() {}
";
    let expected = [
        "| `record Pair { a: int, b: int }` | A pair. `a`: The first. |",
        "| `fn pair(a: int, b: int) -> Pair` | Makes a `Pair` of two. |",
    ];
    assert_eq!(rows(source), expected);
}

/// The text of the page.
fn reference(modules: &[(String, String)]) -> String {
    let (mut index, mut sections) = (String::new(), String::new());
    for (name, source) in modules {
        let lines = source.lines().map_while(|line| line.strip_prefix("//!"));
        let lines: Vec<&str> = lines
            .map(|line| line.strip_prefix(' ').unwrap_or(line))
            .collect();
        let about = unlinked(&lines.join("\n"));
        let rows = rows(source).join("\n");
        // Writing to a String cannot fail.
        let _ = writeln!(index, "- [`{name}`](#std{name})");
        let _ = write!(
            sections,
            "## std.{name}\n\n{about}\n\n| declaration | description |\n| --- | --- |\n{rows}\n\n"
        );
    }
    format!(
        "\
# The standard library

Import a module with `use std.quorum`, then write its name before its functions and constants, as in `quorum.majority(5)`.
Records, enums and messages need no prefix. A function can modify a parameter that is marked `var`, so pass a variable for it.

{index}
{sections}## Changing this page

This page is generated from the `//!` and `///` comments in [`stdlib/`](../../stdlib). It leaves out declarations that have no
comment or whose name starts with `_`. After you change a module, run `{REGENERATE}`.
"
    )
}

/// A table row for each documented declaration.
fn rows(source: &str) -> Vec<String> {
    let (mut rows, mut comment) = (Vec::new(), Vec::new());
    let mut lines = source.lines();
    while let Some(line) = lines.next() {
        if let Some(text) = line.strip_prefix("///") {
            comment.push(text.trim().to_owned());
        } else if !comment.is_empty() {
            let code = declaration(line, &mut lines, &mut comment);
            let row = [format!("`{code}`"), unlinked(&comment.join(" "))];
            let [code, about] = row.map(|cell| cell.replace('|', "\\|"));
            if !code.split(' ').nth(1).unwrap_or("").starts_with('_') {
                rows.push(format!("| {code} | {about} |"));
            }
            comment.clear();
        }
    }
    rows
}

/// The declaration that starts with a line, on one line and without the body of a function. The comments of its fields
/// are added to `comment`.
fn declaration<'s>(
    first: &'s str,
    rest: &mut std::str::Lines<'s>,
    comment: &mut Vec<String>,
) -> String {
    let is_function = first.starts_with("fn ") || first.starts_with("proc ");
    let (mut code, mut field_comment) = (String::new(), Vec::new());
    for line in [first].into_iter().chain(rest).map(str::trim) {
        if let Some(text) = line.strip_prefix("///") {
            field_comment.push(text.trim());
            continue;
        }
        if !field_comment.is_empty() {
            let field = line.split([':', '(', ',']).next().unwrap_or("");
            comment.push(format!("`{field}`: {}", field_comment.join(" ")));
            field_comment.clear();
        }
        let line = line.split("//").next().unwrap_or("").trim();
        let needs_comma = !(code.is_empty() || code.ends_with(['{', '(', ',']) || line == "}");
        code += if needs_comma && !is_function {
            ", "
        } else {
            " "
        };
        code += line;
        match code.split_once('{') {
            Some((head, _)) if is_function => return head.trim().to_owned(),
            _ if !is_function && code.matches('{').count() == code.matches('}').count() => break,
            _ => {}
        }
    }
    code.trim().to_owned()
}

/// A comment without the brackets of references such as [`name`].
fn unlinked(comment: &str) -> String {
    comment.replace("[`", "`").replace("`]", "`")
}
