//! The `pasc-run` binary. It shares its commands with `pasc`, whose options `tests/commands/` covers.

#![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]

use std::process::Command;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// The exit code, stdout and stderr.
fn run(args: &str) -> (Option<i32>, String, String) {
    run_in(ROOT, args)
}

fn run_in(folder: &str, args: &str) -> (Option<i32>, String, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_pasc-run"));
    command.args(args.split(' ')).current_dir(folder);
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
        ("builtin:paxos", 5),
        ("serve docs/first/counter.pasc", 2),
    ] {
        let (code, out, err) = run(&format!("{args} --trace docs/first/trace.jsonl"));
        assert_eq!((code, out.as_str()), (Some(expected), ""), "{err}");
        assert!(err.contains("the full"), "{err}");
    }
    for args in [
        "check servers/paxos/three.toml",
        "check --upgrade docs/first/counter.pasc docs/first/counter.pasc",
        "sim servers/paxos/three.toml",
    ] {
        let (code, _, err) = run(args);
        assert!(code == Some(2) && err.contains("the full"), "{args}: {err}");
    }
}

#[test]
fn the_word_run_may_come_first() {
    let args = "docs/first/counter.pasc --trace docs/first/trace.jsonl";
    assert_eq!(run(&format!("run {args}")), run(args));
}

#[test]
fn a_job_file_can_ask_for_two_cores() {
    let folder = format!("{}/two_cores", env!("CARGO_TARGET_TMPDIR"));
    std::fs::create_dir_all(&folder).unwrap();
    let run_job = |two_cores: bool| {
        let job = format!(
            "program = '{ROOT}/docs/first/counter.pasc'\ntwo-cores = {two_cores}\n[input.trace]\nfile = '{ROOT}/docs/first/trace.jsonl'\n"
        );
        std::fs::write(format!("{folder}/pasc.toml"), job).unwrap();
        run_in(&folder, "run")
    };
    let on_one = run_job(false);
    assert!(
        on_one.0 == Some(0) && on_one.1.contains("total"),
        "{on_one:?}"
    );
    let on_two = run_job(true);
    let has_one_core = on_two.2.contains("`--two-cores` is not possible here");
    assert!(on_two == on_one || has_one_core, "{on_two:?}");
    assert_eq!(run_in(&folder, "run --mode plain"), on_one);
}

#[test]
fn the_help_lists_only_options_that_work() {
    let (code, help, _) = run("help run");
    assert!(
        code == Some(0) && help.contains("--flip") && !help.contains("--force-rollback"),
        "{help}"
    );
}

#[test]
fn the_everyday_commands_work_on_a_new_project() {
    let folder = format!("{}/everyday", env!("CARGO_TARGET_TMPDIR"));
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).unwrap();
    for (args, expected) in [
        ("new shop", "Created the project"),
        ("check shop", "without errors"),
        ("run shop/shop.pasc --trace shop/trace.jsonl", "handled"),
        ("test shop", "1 trace passed"),
        ("listing shop", "1 listing unchanged"),
        ("disasm shop/shop.pasc", "  load_state r"),
        ("disasm shop/shop.pasc", " ; %total = load_state total"),
        ("fmt --check shop", "0 not formatted"),
        ("explain E0102", "# E0102"),
    ] {
        let (code, out, err) = run_in(&folder, args);
        let said = out + &err;
        assert!(code == Some(0) && said.contains(expected), "{args}: {said}");
    }
    // A program may be named like a command.
    std::fs::copy(
        format!("{folder}/shop/shop.pasc"),
        format!("{folder}/check"),
    )
    .unwrap();
    assert_eq!(run_in(&folder, "check --trace shop/trace.jsonl").0, Some(0));
}
