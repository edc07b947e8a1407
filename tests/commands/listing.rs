//! `pasc listing`, and the crate `pasc-testing` in a project with Cargo.

use crate::common::{Ran, command, content, file, folder, is_full, pasc, program_of, root, text};
use pasc_lang::SourceFile;
use pasc_run::snapshots::listing::{self, Library};
use std::path::{Path, PathBuf};
use std::process::Command;

/// A project made by `pasc new`, with a listing.
fn project(name: &str) -> PathBuf {
    let folder = folder(name);
    let made = command(&["new", "bank"])
        .current_dir(&folder)
        .output()
        .unwrap();
    assert!(
        made.status.success(),
        "{}",
        String::from_utf8_lossy(&made.stderr)
    );
    let project = folder.join("bank");
    assert_eq!(listing(&project, &["--accept"]).code, 0);
    project
}

/// Changes the program of a project.
fn change(project: &Path, old: &str, new: &str) {
    let program = std::fs::read_to_string(project.join("bank.pasc")).unwrap();
    assert!(program.contains(old), "{old}");
    file(project, "bank.pasc", program.replace(old, new));
}

fn listing(project: &Path, more: &[&str]) -> Ran {
    let mut ran = pasc(&[&["listing", &text(project)], more].concat());
    ran.err = ran.err.replace(&text(project), "bank");
    ran
}

#[test]
fn a_changed_handler_is_named_and_shown() {
    let project = project("listing_changed");
    let ran = listing(&project, &[]);
    assert_eq!(
        (ran.code, ran.err.as_str()),
        (0, "1 listing unchanged, 0 changed or missing\n")
    );
    change(&project, "    total += m.by\n", "    total += m.by * 2\n");
    let ran = listing(&project, &[]);
    assert_eq!(ran.code, 1, "{}", ran.err);
    insta::assert_snapshot!(ran.err);
    let ran = listing(&project, &["--accept"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert!(
        ran.err.contains("bank/bank.pasc: changed: `on Add`\n"),
        "{}",
        ran.err
    );
    assert_eq!(listing(&project, &[]).code, 0);
}

#[test]
fn a_changed_handler_or_function_is_named_alone() {
    let project = project("listing_alone_changed");
    // It calls itself, so that the compiler does not inline it.
    let more = "message Reset {}
message Big { n: int }
fn scaled(n: int) -> int { if n < 0 { return scaled(-n) }; n * 2 }
on Reset { total = 0 }
on Big(m) { reply Total { total: scaled(m.n) } }

/// Small numbers";
    change(&project, "/// Small numbers", more);
    assert_eq!(listing(&project, &["--accept"]).code, 0);
    for (old, new, changed) in [
        ("{ total = 0 }", "{ total = scaled(1) }", "`on Reset`"),
        ("n * 2", "n * 3 + 1", "`function scaled(int) -> int`"),
        ("scaled(m.n)", "scaled(m.n) + 1", "`on Big`"),
    ] {
        change(&project, old, new);
        let ran = listing(&project, &[]);
        assert_eq!(ran.code, 1, "{}", ran.err);
        let first = ran.err.lines().next().unwrap_or("");
        assert_eq!(first, format!("error: bank/bank.pasc: changed: {changed}"));
        assert_eq!(listing(&project, &["--accept"]).code, 0);
    }
}

#[test]
fn what_does_not_change_the_program_changes_no_listing() {
    let project = project("listing_same");
    change(
        &project,
        "/// Small numbers",
        "// Another line.\n\n/// Tiny numbers",
    );
    change(&project, "test \"what is sent", "test \"all that is sent");
    let ran = listing(&project, &[]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

/// The listing of a program whose files have been rewritten.
fn listing_of(path: &str, rewrite: impl Fn(String) -> String) -> String {
    let module = |key: &str| std::fs::read_to_string(root().join(path).with_file_name(key)).ok();
    let source = SourceFile::new(path, rewrite(content(path)));
    let source = source.with_used_files(|key| module(key).map(&rewrite));
    listing::text(&pasc_lang::compile(&source).unwrap().program, Library::Code)
}

#[test]
fn no_comment_or_blank_line_changes_a_listing() {
    let commented = |text: String| {
        let lines = text
            .lines()
            .map(|line| format!("{line} // \"é' ; | x\n\n/// d\n  // c\n"));
        format!(
            "// Licence\n//! First\n\n{}// Last",
            lines.collect::<String>()
        )
    };
    for name in ["lease", "lww-store", "resp", "paxos"] {
        let path = program_of(name);
        assert_eq!(
            listing_of(&path, commented),
            listing_of(&path, |text| text),
            "{name}"
        );
    }
}

/// The lines of a program's listing, without the fingerprints of messages.
fn shown(program: &str) -> Vec<String> {
    let program = pasc_lang::compile(&SourceFile::new("a.pasc", program))
        .unwrap()
        .program;
    let file = listing::file("a.pasc", &program, Library::Code);
    file.lines()
        .map(|line| line.split("; fingerprint").next().unwrap().to_owned())
        .collect()
}

#[test]
fn slashes_in_literals_are_not_comments() {
    let line = r#"url = "a\"://{m.n}" + (b'"' + m.n).to_text()"#;
    let program = format!(
        "message Go {{ n: int }}\nstate {{ url: text }}\non Go(m) {{\n{line} // \"why\"\n}}\n"
    );
    assert!(shown(&program).contains(&format!("      | {line}")));
}

#[test]
fn every_type_that_is_stored_or_sent_shows() {
    let program = "record Inner { a: int, b: int = 1 }
record Pair<T> { first: T, second: int }
enum Mode { Off, On(Inner), Idle }
record Listed { c: int }
record Member { d: int }
record Key { e: int }
record Sent { f: int }
record Setting { g: int }
record Header big_endian { size: u16 }
param setting: Setting
message Go { sent: option<Sent>, h: int = 2 }
state {
    modes: ordered_map<int, (int, Pair<Mode>)>
    lists: list<list<Listed>>
    members: set<Member>
    header: option<Header>
}
timer tick(Key)
on timer tick {}
drop gone
";
    let mut changes = vec![
        ("a: int, b", "z: int, b"),
        ("int = 1", "int = 3"),
        ("int = 2", "int = 3"),
        ("Off, On(Inner), Idle", "Idle, On(Inner), Off"),
        ("On(Inner)", "On(option<Inner>)"),
        ("u16", "i16"),
        ("big_endian", "little_endian"),
        ("    members", "    volatile members"),
        ("timer tick(", "volatile timer tick("),
        ("drop gone", "drop timer gone"),
    ];
    let fields = ["a", "second", "c", "d", "e", "f", "g"];
    let fields = fields.map(|name| [" {}: int", " {}: duration"].map(|it| it.replace("{}", name)));
    changes.extend(fields.iter().map(|[old, new]| (old.as_str(), new.as_str())));
    for (old, new) in changes {
        assert!(program.contains(old), "{old}");
        assert_ne!(shown(&program.replace(old, new)), shown(program), "{new}");
    }
}

#[test]
fn two_files_that_only_use_each_other_both_get_a_listing() {
    let folder = folder("listing_cycle");
    std::fs::create_dir(folder.join(".git")).unwrap();
    file(&folder, "auth.pasc", "use \"./server.pasc\"");
    file(&folder, "server.pasc", "use \"./auth.pasc\"");
    assert_eq!(listing(&folder, &["--accept"]).code, 0);
    for name in ["auth", "server"] {
        assert!(folder.join(format!("{name}.pasc.listing")).exists());
    }
}

#[test]
fn only_programs_get_a_listing() {
    let folder = folder("listing_programs");
    for inner in [".git", "lib", "tests"] {
        std::fs::create_dir(folder.join(inner)).unwrap();
    }
    for (name, source) in [
        (
            "server.pasc",
            "use \"./lib/a.pasc\"\nuse \"./lib/b.pasc\"\nmessage Go { n: int }",
        ),
        ("other.pasc", "use \"./lib/b.pasc\""),
        (
            "lib/a.pasc",
            "use \"../server.pasc\"\nfn next(go: Go) -> int { go.n + 1 }",
        ),
        ("lib/b.pasc", "message Stop {}"),
        ("tests/helper.pasc", "use \"../server.pasc\""),
        (
            "tests/server_test.pasc",
            "use \"../server.pasc\"\nuse \"./helper.pasc\"",
        ),
    ] {
        file(&folder, name, source);
    }
    let has = |name: &str| folder.join(format!("{name}.pasc.listing")).exists();
    let all = [
        "server",
        "other",
        "lib/a",
        "lib/b",
        "tests/helper",
        "tests/server_test",
    ];
    let listed = || all.into_iter().filter(|name| has(name)).collect::<Vec<_>>();
    assert_eq!(listing(&folder.join("lib"), &["--accept"]).code, 0);
    assert_eq!(listing(&folder, &["--accept"]).code, 0);
    assert_eq!(listed(), ["server", "other"]);

    assert_eq!(listing(&folder.join("lib/b.pasc"), &["--accept"]).code, 0);
    assert_eq!(listing(&folder, &["--accept"]).code, 0);
    assert_eq!(listed(), ["server", "other", "lib/b"]);
    assert_eq!(
        listing(&folder, &[]).summary(),
        "3 listings unchanged, 0 changed or missing"
    );
}

#[test]
fn a_change_in_one_handler_leaves_the_others_alone() {
    let folder = folder("listing_alone");
    let lease = content("examples/lease/lease.pasc");
    file(&folder, "lease.pasc", &lease);
    assert_eq!(pasc(&["listing", &text(&folder), "--accept"]).code, 0);
    // The first of many handlers grows, with a constant and a text of its own.
    let longer = lease.replacen(
        "    started = now\n",
        "    started = now + 77777777us\n    tokens = \"b12 @3\".len()\n",
        1,
    );
    file(&folder, "lease.pasc", longer);
    let ran = pasc(&["listing", &text(&folder)]);
    assert_eq!(ran.code, 1, "{}", ran.err);
    assert!(
        ran.err.contains("lease.pasc: changed: `on start`\n"),
        "{}",
        ran.err
    );
    let renamed = lease
        .replace("message Watch", "message Look")
        .replace("on Watch", "on Look")
        .replace("send Watch", "send Look");
    file(&folder, "lease.pasc", renamed);
    let ran = pasc(&["listing", &text(&folder)]);
    let said = "lease.pasc: changed: `interface`, `messages`; new: `on Look`; gone: `on Watch`\n";
    assert!(ran.err.contains(said), "{}", ran.err);
}

#[test]
fn missing_foreign_and_orphaned_listings_are_found() {
    let folder = folder("listing_odd");
    std::fs::create_dir_all(folder.join("deep/.hidden")).unwrap();
    file(&folder, "a.pasc", "message A {}\n");
    file(&folder, "b.pasc", "message A {}\n");
    file(
        &folder,
        "b.pasc.listing",
        "---\nsource: x\n---\nprogram b\n",
    );
    file(&folder, "c.pasc", "message A {}\n");
    file(
        &folder,
        "c.pasc.listing",
        "---\ndescription: pasc listing, format 99\n---\nprogram c\n",
    );
    file(&folder, "deep/gone.pasc.listing", "---\n");
    file(&folder, "deep/bad.pasc", "message A { x: itn }\n");
    file(&folder, "deep/.hidden/d.pasc", "nonsense\n");
    let ran = pasc(&["listing", &text(&folder)]);
    assert_eq!(ran.code, 1, "{}", ran.err);
    insta::assert_snapshot!(ran.err.replace(&text(&folder), "FOLDER"));
    std::fs::remove_file(folder.join("deep/bad.pasc")).unwrap();
    assert_eq!(pasc(&["listing", &text(&folder), "--accept"]).code, 1);
    std::fs::remove_file(folder.join("c.pasc.listing")).unwrap();
    assert_eq!(pasc(&["listing", &text(&folder), "--accept"]).code, 0);
    assert!(!folder.join("deep/gone.pasc.listing").exists());
    let ran = pasc(&["listing", &text(&folder)]);
    assert_eq!(
        (ran.code, ran.err.as_str()),
        (0, "3 listings unchanged, 0 changed or missing\n")
    );
    assert_eq!(pasc(&["listing", &text(&folder.join("deep"))]).code, 2);
    assert_eq!(pasc(&["listing", "no/such/folder"]).code, 5);
}

#[test]
fn a_program_that_does_not_compile_is_counted() {
    let project = project("listing_broken");
    file(&project, "broken.pasc", "message A {\n");
    let ran = listing(&project, &[]);
    assert_eq!(ran.code, 1, "{}", ran.err);
    assert_eq!(
        ran.summary(),
        "1 listing unchanged, 0 changed or missing, 1 program with errors"
    );
    let path = text(&project);
    let ran = pasc(&["fmt", &path]);
    assert_eq!(ran.code, 1, "{}", ran.err);
    assert_eq!(ran.summary(), "2 files, 0 changed, 1 with errors");
    let ran = pasc(&["test", &path, "--mode", "plain"]);
    assert_eq!(ran.code, 1, "{}", ran.err);
    assert!(
        ran.summary()
            .ends_with(" 0 failed, 1 file could not be tested, so no trace or listing was checked"),
        "{}",
        ran.err
    );
}

#[test]
fn a_listing_holds_no_folder_and_is_the_same_from_everywhere() {
    let project = project("listing_places");
    let kept = std::fs::read_to_string(project.join("bank.pasc.listing")).unwrap();
    assert!(
        !kept.contains('/') || !kept.contains("listing_places"),
        "{kept}"
    );
    let inside = command(&["listing"])
        .current_dir(&project)
        .output()
        .unwrap();
    assert_eq!(inside.status.code(), Some(0));
    insta::assert_snapshot!(kept);
}

/// A package around the program, with its tests.
fn add_package(project: &Path) {
    let testing = text(&root().join("testing"));
    // The folder may lie below this workspace, to which the project does not belong.
    let package = format!(
        "[package]\nname = \"bank\"\nedition = \"2024\"\n\n[dev-dependencies]\n\
         pasc-testing = {{ path = {testing:?} }}\n\n[workspace]\n"
    );
    file(project, "Cargo.toml", package);
    for folder in ["src", "tests"] {
        std::fs::create_dir(project.join(folder)).unwrap();
    }
    file(project, "src/lib.rs", "");
    let tests = "
#[test]
fn the_bytecode_is_the_one_that_was_accepted() {
    pasc_testing::assert_listing!(\"bank.pasc\");
}

#[test]
fn the_trace_sends_what_it_should() {
    pasc_testing::assert_trace!(\"bank.pasc\", \"trace.jsonl\", \"expected.jsonl\");
}
";
    file(project, "tests/bank.rs", tests);
    std::fs::copy(root().join("Cargo.lock"), project.join("Cargo.lock")).unwrap();
}

/// Runs the tests of a package, without the network.
fn cargo_test(project: &Path, accept: &str) -> (bool, String) {
    let target = PathBuf::from(env!("CARGO_BIN_EXE_pasc"));
    let target = target.parent().and_then(Path::parent).unwrap();
    let output = Command::new(env!("CARGO"))
        .args(["test", "--offline", "--quiet"])
        .current_dir(project)
        .env("CARGO_TARGET_DIR", target)
        .env("PASC_ACCEPT", accept)
        .output()
        .unwrap();
    let said = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8(said).unwrap())
}

/// What the tests of that package check, without building it.
fn check_in_process(project: &Path) -> (bool, String) {
    let folder = text(project);
    let listing = pasc_testing::check_listing(&folder, "bank.pasc");
    let trace = pasc_testing::check_trace(&folder, "bank.pasc", "trace.jsonl", "expected.jsonl");
    let said: String = [listing, trace]
        .into_iter()
        .filter_map(Result::err)
        .collect();
    (said.is_empty(), said)
}

/// The full form builds a package with Cargo, which takes minutes.
#[test]
fn tests_in_rust_pass_and_notice_changes() {
    let project = project("listing_cargo");
    add_package(&project);
    let check = || match is_full() {
        true => cargo_test(&project, ""),
        false => check_in_process(&project),
    };
    let (passed, said) = check();
    assert!(passed, "{said}");
    change(&project, "    total += m.by\n", "    total += m.by * 2\n");
    let (passed, said) = check();
    assert!(!passed, "{said}");
    let notices = [
        "bank.pasc: changed: `on Add`",
        "the run differs from expected.jsonl",
        "= body.total: expected 2, got 4",
    ];
    for notice in notices {
        assert!(said.contains(notice), "{notice}: {said}");
    }
    if is_full() {
        let (_, said) = cargo_test(&project, "1");
        assert!(check().0, "{said}");
        assert_eq!(listing(&project, &[]).code, 0);
    }
}
