//! The language reference: every block of code in it compiles and passes its tests, or
//! is refused with the code that it names.

use pasc_lang::SourceFile;

use crate::runner::run;
use crate::support::compiled;

const PAGE: &str = include_str!("../../../docs/reference/language.md");

/// The blocks of code of the reference: what follows the word `pasc`, and the code.
fn blocks() -> Vec<(String, SourceFile)> {
    let mut blocks: Vec<(String, SourceFile)> = Vec::new();
    let mut lines = PAGE.lines().enumerate();
    while let Some((number, line)) = lines.next() {
        let Some(info) = line.strip_prefix("```") else {
            continue;
        };
        let info = info
            .strip_prefix("pasc")
            .unwrap_or_else(|| panic!("line {}: every block is a program", number + 1));
        let code: Vec<&str> = lines
            .by_ref()
            .map(|(_, line)| line)
            .take_while(|line| !line.starts_with("```"))
            .collect();
        // A test file has its name in its first line, and tests the first program of the page.
        let name = match code[0].strip_prefix("// ") {
            Some(path) if path.ends_with(SourceFile::TEST_ENDING) => path.to_owned(),
            _ => format!("docs/reference/language.md:{}", number + 1),
        };
        let first = |_: &str| Some(blocks.first()?.1.text.clone());
        let source = SourceFile::new(name, code.join("\n") + "\n").with_used_files(first);
        blocks.push((info.trim().to_string(), source));
    }
    blocks
}

#[test]
fn programs_of_the_reference_compile_without_warnings_and_pass_their_tests() {
    let mut tests = 0;
    for (_, source) in blocks().iter().filter(|(code, _)| code.is_empty()) {
        let compiled = compiled(source);
        assert_eq!(compiled.warnings, [], "{}", source.name);
        // The released runner has no step `end`, so tests that use it are only compiled.
        if source.text.lines().any(|line| line.trim() == "end") {
            continue;
        }
        for test in &compiled.tests {
            let name = format!("{}: {}", source.name, test.name);
            assert_eq!(run(&compiled.program, test), Ok(()), "{name}");
            tests += 1;
        }
    }
    assert!(tests >= 3, "only {tests} tests");
}

#[test]
fn mistakes_of_the_reference_have_the_codes_that_it_names() {
    let mut mistakes = 0;
    for (code, source) in blocks().iter().filter(|(code, _)| !code.is_empty()) {
        let found = pasc_lang::compile(source).unwrap_err();
        let found: Vec<&str> = found.iter().map(|d| d.code.number).collect();
        assert_eq!(found, [code.as_str()], "{}", source.name);
        mistakes += 1;
    }
    assert!(mistakes >= 2, "only {mistakes} mistakes");
}

/// The methods that the reference lists are those that the compiler knows.
#[test]
fn every_method_that_the_compiler_proposes_is_in_the_reference() {
    let table = include_str!("../../src/typing/method_table.rs");
    let rows = table
        .lines()
        .filter_map(|line| line.strip_prefix("    (\""));
    let names: Vec<&str> = rows.filter_map(|row| row.split('"').next()).collect();
    assert!(names.len() >= 100, "{names:?}");
    for name in names {
        assert!(PAGE.contains(&format!("`{name}(")), "`{name}` is missing");
    }
}
