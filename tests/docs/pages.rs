//! What README and guides say is tried: programs compile and pass their tests, commands run, bytes are
//! what they are said to be.

use crate::common::{content, file, folder, pasc, root, text};

/// The code blocks of a document in a language.
fn blocks(document: &str, language: &str) -> Vec<String> {
    let mut blocks = Vec::new();
    let mut lines = document.lines();
    while let Some(line) = lines.next() {
        if let Some(found) = line.trim_start().strip_prefix("```") {
            let block: Vec<&str> = lines
                .by_ref()
                .take_while(|line| line.trim() != "```")
                .collect();
            if found == language {
                blocks.push(block.join("\n") + "\n");
            }
        }
    }
    blocks
}

/// Every document of the repository that people read, with its name.
fn documents() -> Vec<(String, String)> {
    let mut documents = Vec::new();
    let mut folders = vec![root(), root().join("docs"), root().join("tests/language")];
    let parts = ["learning", "operating", "reference", "how-it-works"];
    folders.extend(parts.map(|part| root().join("docs").join(part)));
    for programs in ["examples", "servers"] {
        let entries = std::fs::read_dir(root().join(programs)).unwrap();
        let paths = entries.map(|entry| entry.unwrap().path());
        folders.extend(paths.filter(|path| path.is_dir()));
        folders.push(root().join(programs));
    }
    for folder in folders {
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.extension().is_some_and(|extension| extension == "md") && !path.is_symlink() {
                let name = text(path.strip_prefix(root()).unwrap());
                documents.push((name.clone(), content(&name)));
            }
        }
    }
    documents.sort();
    documents
}

#[test]
fn programs_in_documents_compile_and_pass_their_tests() {
    let folder = folder("readme_programs");
    let mut tried = 0;
    for (name, document) in documents() {
        let programs = blocks(&document, "pasc");
        for (index, program) in programs.iter().enumerate() {
            // A test file names itself in its first line, and tests the first program of its document.
            let tested = program.strip_prefix("// tests/");
            let own_name = match tested.and_then(|rest| rest.split_once("_test.pasc")) {
                Some((stem, _)) => {
                    file(&folder, &format!("{stem}.pasc"), &programs[0]);
                    std::fs::create_dir_all(folder.join("tests")).unwrap();
                    format!("tests/{stem}_test.pasc")
                }
                None => format!("{}_{index}.pasc", name.replace('/', "_")),
            };
            let path = file(&folder, &own_name, program);
            let has_tests = program.lines().any(|line| line.starts_with("test "));
            let ran = pasc(&[if has_tests { "test" } else { "check" }, &path]);
            assert_eq!(ran.code, 0, "{name}: {}", ran.err);
            assert!(!ran.err.contains("warning"), "{name}: {}", ran.err);
            tried += 1;
        }
    }
    assert!(tried >= 15, "only {tried} programs");
}

#[test]
#[ignore = "second tier: slow"]
fn commands_in_documents_run() {
    let mut tried = 0;
    for (name, document) in documents() {
        for line in blocks(&document, "sh").concat().lines() {
            let line = line.replace("cargo run -p pasc-run --", "cargo run --release -- run");
            let Some(args) = line.strip_prefix("cargo run --release -- ") else {
                continue;
            };
            let (args, code) = args.split_once("   # exits ").unwrap_or((args, "0"));
            // Quotes of the shell around a whole argument.
            let args = args.split(' ').map(|arg| arg.replace('\'', ""));
            let args: Vec<String> = args.collect();
            let ran = pasc(&args.iter().map(String::as_str).collect::<Vec<_>>());
            assert_eq!(ran.code.to_string(), code, "{name}: {line}: {}", ran.err);
            tried += 1;
        }
    }
    assert!(tried >= 13, "README and examples show a command each");
}

#[test]
fn the_readme_shows_its_first_program_and_what_it_prints() {
    let readme = content("README.md");
    assert_eq!(
        blocks(&readme, "pasc")[0],
        content("docs/first/counter.pasc")
    );
    let commands = blocks(&readme, "sh");
    let args = |index: usize| commands[index].replace("cargo run -p pasc-run --", "run");
    for index in 0..2 {
        // As on a terminal, both streams go to one place.
        let (printed, terminal) = std::io::pipe().unwrap();
        let status = crate::common::command(&Vec::from_iter(args(index).split_whitespace()))
            .stdout(terminal.try_clone().unwrap())
            .stderr(terminal)
            .status();
        assert!(status.unwrap().success());
        let printed = std::io::read_to_string(printed).unwrap();
        assert_eq!(printed, blocks(&readme, "text")[index]);
    }
    let piped = args(1).replace("docs/first/trace.jsonl", "-");
    let ran = pasc(&Vec::from_iter(piped.split_whitespace()));
    assert!(
        ran.code == 2 && ran.err.contains("regular file"),
        "{}",
        ran.err
    );
}

#[test]
fn the_sessions_in_the_guide_to_the_command_print_what_they_show() {
    let sessions = blocks(&content("docs/reference/command.md"), "console");
    assert!(sessions.len() >= 3, "{sessions:?}");
    for session in sessions {
        assert_session(&session, &root());
    }
}

/// Runs the command of a session in a folder. Lines that begin with `{` are the whole output, each other line is
/// one of those for people.
fn assert_session(session: &str, folder: &std::path::Path) {
    let mut lines = session.lines();
    let args = lines.next().unwrap().strip_prefix("$ pasc ").unwrap();
    let args: Vec<&str> = args.split(' ').collect();
    let ran = crate::common::command(&args)
        .current_dir(folder)
        .output()
        .unwrap();
    let [out, err] = [ran.stdout, ran.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    let mut shown = Vec::new();
    for line in lines {
        if line.starts_with('{') {
            shown.push(line);
        } else {
            // Of a trap only the place and the code: the wording belongs to the machine.
            let is_shown = |found: &str| match line.split_once(": trap T") {
                Some(_) => found.starts_with(line.rsplit_once(": ").unwrap().0),
                None => found == line,
            };
            assert!(err.lines().any(is_shown), "{line}\n{err}");
        }
    }
    if !shown.is_empty() {
        assert_eq!(out.lines().collect::<Vec<_>>(), shown, "{args:?}");
    }
}

#[test]
fn every_subcommand_stands_in_the_guide_to_the_command() {
    let guide = content("docs/reference/command.md");
    let table = guide.split("\n## ").next().unwrap();
    let help = pasc(&["--help"]).out;
    let commands = help
        .split("Commands:\n")
        .nth(1)
        .unwrap()
        .split("\n\n")
        .next()
        .unwrap();
    for line in commands.lines().filter(|line| line.starts_with("  ")) {
        let command = line.split_whitespace().next().unwrap();
        let shown = command == "help" || table.contains(&format!("`{command}`"));
        assert!(shown, "`pasc {command}` is missing from the table");
    }
}

#[test]
fn the_frame_in_the_wire_format_is_the_one_that_is_sent() {
    let document = content("docs/reference/wire-format.md");
    let shown: String = blocks(&document, "text")[0].split_whitespace().collect();
    let trace = "examples/acceptor/trace.jsonl";
    let args = [
        "run",
        "examples/acceptor/acceptor.pasc",
        "--trace",
        trace,
        "--output",
        "frames",
    ];
    let sent = crate::common::command(&args).output().unwrap().stdout;
    let sent: String = sent[..62]
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect();
    assert_eq!(shown, sent);
}

#[test]
fn the_line_in_the_wire_format_is_one_of_the_example() {
    let document = content("docs/reference/wire-format.md");
    let line = &blocks(&document, "json")[0];
    assert!(
        content("examples/acceptor/trace.jsonl").contains(line.as_str()),
        "{line}"
    );
}

#[test]
fn timers_and_the_start_in_the_wire_format_are_what_traces_hold() {
    let document = content("docs/reference/wire-format.md");
    let lines = &blocks(&document, "json")[1];
    let example = content("examples/lease/trace.jsonl");
    for line in lines.lines().take(2) {
        assert!(example.contains(line), "{line}");
    }
    let folder = folder("readme_wire");
    let trace = file(&folder, "t.jsonl", lines);
    let output = text(&folder.join("t.frames"));
    let lease = "examples/lease/lease.pasc";
    let ran = pasc(&["trace", "convert", lease, &trace, &output]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    let records = crate::common::records(&std::fs::read(&output).unwrap());
    let bytes = |index: usize| -> String {
        let shown = blocks(&document, "text")[index].clone();
        shown.split_whitespace().collect()
    };
    let hex = |frame: &[u8]| -> String { frame.iter().map(|byte| format!("{byte:02x}")).collect() };
    assert_eq!(hex(&records[2].frame), bytes(1), "the start");
    assert_eq!(hex(&records[0].frame), bytes(2), "the timer");
    assert!(records.iter().all(|record| record.kind == 1));
}

#[test]
fn every_path_in_the_guides_for_contributors_exists() {
    let documents = content("ARCHITECTURE.md")
        + &content("CONTRIBUTING.md")
        + &content("docs/how-it-works/paxos.md");
    // The rows of a table are relative to the folder in its heading.
    let mut folder = "";
    let mut named = 0;
    for line in documents.lines() {
        if line.starts_with('#') {
            folder = line.split('`').nth(1).unwrap_or("");
        }
        let base = root().join(if line.starts_with('|') { folder } else { "" });
        let quoted = line.split('`').skip(1).step_by(2);
        let words = quoted.flat_map(str::split_whitespace);
        for path in words.filter(|word| word.contains('/')) {
            assert!(base.join(path).exists(), "{path} does not exist");
            named += 1;
        }
    }
    assert!(named > 40, "{named}");
}
