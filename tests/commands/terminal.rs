//! What differs on a terminal: colours, and how far a long run has come. `script` gives the command one.

use crate::common::{file, folder, pasc, root, text};
use std::process::{Command, Stdio};

/// Everything that the command writes to a terminal.
pub(super) fn on_terminal(before: &str, args: &str, variables: &[(&str, &str)]) -> String {
    let command = format!("{before}{} {args}", crate::common::executable());
    let output = Command::new("script")
        .args(["--quiet", "--command", &command, "/dev/null"])
        .current_dir(root())
        .env_remove("NO_COLOR")
        .env("TERM", "xterm")
        .envs(variables.iter().copied())
        .stdin(Stdio::null())
        .output()
        .expect("`script` of util-linux runs");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
#[ignore = "second tier: needs `script`"]
fn colours_appear_on_terminals_unless_the_environment_says_otherwise() {
    let folder = folder("terminal_colours");
    let bad = file(&folder, "bad.pasc", "message A { x: itn }\n");
    let check = format!("check {bad}");
    assert!(on_terminal("", &check, &[]).contains("\x1b[1m"));
    for variables in [("NO_COLOR", "1"), ("TERM", "dumb")] {
        let said = on_terminal("", &check, &[variables]);
        assert!(
            !said.contains('\x1b') && said.contains("there is no type `itn`"),
            "{said}"
        );
    }
    assert!(
        on_terminal("", &check, &[("NO_COLOR", "")]).contains("\x1b[1m"),
        "empty means nothing"
    );
}

#[test]
#[ignore = "second tier: needs `script`"]
fn a_long_run_tells_how_far_it_is_and_takes_the_line_away() {
    let folder = folder("terminal_progress");
    let program = file(
        &folder,
        "a.pasc",
        "message A {}\nstate { n: int = 0 }\non A { n += 1 }\n",
    );
    let line = "{\"from\": \"a\", \"type\": \"A\", \"body\": {}}\n";
    let trace = file(&folder, "t.jsonl", line.repeat(300));
    // A trace that comes in two parts, so that the run is long however fast the machine is.
    let slowly = format!("(cat {trace}; sleep 3; cat {trace}) | ");
    let said = on_terminal(&slowly, &format!("run {program} --trace -"), &[]);
    // The clock is looked at every 256 inputs. On a busy machine it may be time already at the first look.
    let told = ["256 inputs, ", "512 inputs, "];
    assert!(
        told.iter().any(|told| said.contains(told)) && said.contains(" per second"),
        "{said}"
    );
    let end = said.rsplit("\r\x1b[K").next().unwrap();
    assert!(
        end.contains("handled 600") && !end.contains("per second"),
        "{end}"
    );
    assert!(!said.contains(" %"), "a pipe has no size: {said}");
    assert!(said.matches("this is a debug build").count() <= 1, "{said}");
    let ran = pasc(&["run", &program, "--trace", &text(&folder.join("t.jsonl"))]);
    assert!(
        !ran.err.contains("per second"),
        "nobody watches: {}",
        ran.err
    );
}

#[test]
#[ignore = "second tier: needs `script`"]
fn a_long_run_tells_how_much_of_its_file_it_has_read() {
    let folder = folder("terminal_share");
    let program = file(
        &folder,
        "a.pasc",
        "message A { n: int }\non A(m) { reply m }\n",
    );
    let table = file(&folder, "t.csv", "n\n".to_owned() + &"1\n".repeat(20_000));
    // The run waits for the reader of its outputs, so it is long however fast the machine is.
    let command =
        format!("run {program} --trace {table} --as A | (read first; sleep 1; cat >/dev/null)");
    let said = on_terminal("", &command, &[]);
    assert!(said.contains("read 100 %; "), "{said}");
}
