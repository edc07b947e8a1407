//! The `pasc-run` binary. It shares its code with `pasc run`, whose options `tests/commands/` covers.

#![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]

use std::process::Command;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// The exit code, stdout and stderr.
fn run(args: &str) -> (Option<i32>, String, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_pasc-run"));
    command.args(args.split(' ')).current_dir(ROOT);
    let output = command.output().unwrap();
    let [out, err] = [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap());
    (output.status.code(), out, err)
}

#[test]
fn the_commands_of_the_readme_print_what_it_shows() {
    let readme = std::fs::read_to_string(format!("{ROOT}/README.md")).unwrap();
    let sessions: Vec<&str> = readme
        .split("\ncargo run -p pasc-run -- ")
        .skip(1)
        .collect();
    assert_eq!(sessions.len(), 2);
    for session in sessions {
        let shown = session.split("```").nth(2).unwrap().lines();
        let shown: Vec<&str> = shown.filter(|line| line.starts_with('{')).collect();
        let (code, out, err) = run(session.lines().next().unwrap());
        assert_eq!((code, out.lines().collect()), (Some(0), shown), "{err}");
    }
}

#[test]
fn whatever_needs_the_full_command_is_refused_with_that_advice() {
    for (args, expected) in [
        ("docs/first/counter.pasc --from docs", 2),
        ("docs/first/counter.pasc --two-cores", 2),
        ("builtin:paxos", 5),
        ("serve docs/first/counter.pasc", 2),
    ] {
        let (code, out, err) = run(&format!("{args} --trace docs/first/trace.jsonl"));
        assert_eq!((code, out.as_str()), (Some(expected), ""), "{err}");
        assert!(err.contains("the full"), "{err}");
    }
}

#[test]
fn the_word_run_may_come_first() {
    let args = "docs/first/counter.pasc --trace docs/first/trace.jsonl";
    assert_eq!(run(&format!("run {args}")), run(args));
}

#[test]
fn the_help_lists_only_options_that_work() {
    let (code, help, _) = run("help");
    assert!(
        code == Some(0) && help.contains("--flip") && !help.contains("--two-cores"),
        "{help}"
    );
}
