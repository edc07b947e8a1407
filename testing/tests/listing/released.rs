//! Listings of formats 1 to 3 pass for as long as their instructions are the same.

use crate::{compile, content, moved_to_end, path, replaced};
use pasc_testing::listing::{self, Changes};
use pasc_vm::Program;

fn compared(file: &str, program: &Program) -> Option<Changes> {
    listing::compare(file, &listing::text(program), false).unwrap()
}

#[test]
fn every_format_ignores_the_source_and_the_order_of_handlers() {
    for release in ["02bbb64", "f4d0b75", "f147907", "7fa589d", "836a23e"] {
        let file = content(&format!("tests/released/{release}/notes.pascb.listing"));
        let built = std::fs::read(path(&format!("tests/released/{release}/notes.pascb"))).unwrap();
        let mut program = pasc_vm::file::read(&built).unwrap();
        assert_eq!(compared(&file, &program), None, "{release}");
        program.handlers.reverse();
        program.debug = Default::default();
        assert_eq!(compared(&file, &program), None, "{release}");
        for (old, new) in [
            ("load_state ", "place      "),
            ("+ 2]", "+ 1]"),
            ("\"put \"", "\"put  \""),
            ("ticks: int\n", "ticks: bool\n"),
        ] {
            assert!(
                compared(&file.replace(old, new), &program).is_some(),
                "{release}: {new}"
            );
        }
    }
}

#[test]
fn format_3_survives_edits_that_keep_the_instructions() {
    // `split` now compiles to another native function.
    let file =
        content("tests/released/836a23e/notes.pascb.listing").replace("slice_text", "share_text");
    let source = content("tests/released/notes.pasc");
    let edited = moved_to_end(&source, "on Put");
    let edited = replaced(
        &edited,
        "{ ticks += 1 }",
        "{\n    // Count it.\n    ticks +=\n 1\n}",
    );
    let edited = edited
        .replace("some(number)", "some(n)")
        .replace("(number)", "(n)");
    assert_eq!(compared(&file, &compile(&edited)), None);

    let changed = compile(&replaced(&edited, "notes.remove(name)", "ticks = 5"));
    let changes = compared(&file, &changed).unwrap();
    assert_eq!(changes.summary, "changed: `on timer expire`");
    assert!(!changes.lines.contains("ticks +="), "{}", changes.lines);
}

#[test]
fn a_snapshot_of_the_first_release_survives_rewrapping() {
    let file =
        content("tests/released/c1da7af/sum.pasc.snap").replace("program sum", "program notes");
    let source = content("tests/released/c1da7af/sum.pasc");
    let wrapped = replaced(&source, "{ total }", "{\n total, // so far\n }");
    assert_eq!(compared(&file, &compile(&wrapped)), None);
    assert!(compared(&file, &compile(&replaced(&source, "+=", "-="))).is_some());
}

#[test]
fn the_order_for_one_message_counts_but_the_place_of_a_literal_does_not() {
    let file = include_str!("format_3.listing");
    let source = include_str!("format_3.pasc");
    assert_eq!(compared(file, &compile(source)), None);
    assert_eq!(
        compared(file, &compile(&moved_to_end(source, "on First"))),
        None
    );
    assert!(compared(file, &compile(&moved_to_end(source, "m.n > 1"))).is_some());
    assert!(compared(file, &compile(&replaced(source, "; d", "; e"))).is_some());
}
