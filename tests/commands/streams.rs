//! The standard streams: full, closed, slow, or in place of a file.

use crate::common::{command, content, pasc, pasc_with_input};
use std::process::{Command, Stdio};

const ACCEPTOR: &str = "examples/acceptor/acceptor.pasc";
const COUNTER: &str = "examples/counter/counter.pasc";
const TRACE: &str = "examples/acceptor/trace.jsonl";

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux, for /dev/full")]
fn a_full_disk_ends_with_5() {
    let run = ["run", ACCEPTOR, "--trace", TRACE];
    let counter = ["run", COUNTER, "--trace", "examples/counter/trace.jsonl"];
    let flipped = [&counter[..], &["--repair", "--flip", "2:state.total:1"]].concat();
    let cases: [&[&str]; 5] = [
        &run,
        &flipped,
        &["disasm", ACCEPTOR],
        &["--help"],
        &["build", ACCEPTOR, "-o", "-"],
    ];
    for args in cases {
        let full = std::fs::File::options()
            .write(true)
            .open("/dev/full")
            .expect("there is one");
        let output = command(args)
            .stdout(full)
            .output()
            .expect("the command starts");
        let err = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(5), "{args:?}: {err}");
        assert_eq!(err.matches("error: ").count(), 1, "{args:?}: {err}");
        assert!(
            err.contains("cannot be written: no space left"),
            "{args:?}: {err}"
        );
    }
    for args in [
        &["build", ACCEPTOR, "-o", "/dev/full"][..],
        &["trace", "convert", ACCEPTOR, TRACE, "/dev/full"],
    ] {
        let ran = pasc(args);
        assert_eq!(ran.code, 5, "{args:?}: {}", ran.err);
        assert!(
            ran.err.contains("/dev/full: cannot be written"),
            "{args:?}: {}",
            ran.err
        );
    }
}

#[test]
fn a_reader_that_goes_ends_the_command_quietly() {
    let folder = crate::common::folder("streams_pipe");
    let line = content("examples/counter/trace.jsonl")
        .lines()
        .next()
        .map(str::to_owned);
    let line = line.expect("the trace has lines") + "\n";
    let trace = crate::common::file(&folder, "trace.jsonl", line.repeat(20_000));
    for args in [
        &["run", COUNTER, "--trace", &trace][..],
        &[
            "run",
            COUNTER,
            "--trace",
            &trace,
            "--flip",
            "19999:state.total:1",
        ],
        &["disasm", ACCEPTOR],
        &["--help"],
    ] {
        let mut child = command(args)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the command starts");
        drop(child.stdout.take());
        let output = child.wait_with_output().expect("the command ends");
        assert_eq!(output.status.code(), Some(0), "{args:?}");
        assert_eq!(String::from_utf8_lossy(&output.stderr), "", "{args:?}");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux, for /dev/full")]
fn a_lost_standard_error_is_no_failure() {
    let full = std::fs::File::options()
        .write(true)
        .open("/dev/full")
        .expect("there is one");
    let args = ["run", ACCEPTOR, "--trace", TRACE];
    let output = command(&args)
        .stderr(full)
        .output()
        .expect("the command starts");
    assert_eq!(output.status.code(), Some(0));
    let expected = content("examples/acceptor/expected.jsonl");
    assert_eq!(String::from_utf8_lossy(&output.stdout), expected);
}

#[test]
fn an_answer_leaves_before_the_next_message_is_waited_for() {
    use std::io::{BufRead, BufReader, Write};
    let args = ["run", COUNTER, "--trace", "-"];
    let mut child = command(&args)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .expect("the command starts");
    let mut input = child.stdin.take().expect("a pipe");
    let mut output = BufReader::new(child.stdout.take().expect("a pipe"));
    for total in 1..=3 {
        let line = r#"{"from": "a", "type": "Increment", "body": {"by": 1}}"#;
        writeln!(input, "{line}").expect("the command reads");
        let mut answer = String::new();
        output.read_line(&mut answer).expect("the command answers");
        assert!(answer.contains(&format!("\"total\": {total},")), "{answer}");
    }
    drop(input);
    assert_eq!(child.wait().expect("the command ends").code(), Some(0));
}

#[test]
fn a_trace_comes_from_the_standard_input_too() {
    let expected = content("examples/acceptor/expected.jsonl");
    let trace = content(TRACE);
    let ran = pasc_with_input(&["run", ACCEPTOR, "--trace", "-"], trace.as_bytes());
    assert_eq!((ran.code, ran.out), (0, expected));
}

/// Runs the command in a shell that closes or limits something first.
fn in_shell(script: &str, args: &[&str]) -> (Option<i32>, String) {
    let run = format!("{script} exec \"$0\" \"$@\"");
    let output = Command::new("sh")
        .args(["-c", &run, crate::common::executable()])
        .args(args)
        .current_dir(crate::common::root())
        .output()
        .expect("there is a shell");
    let said = String::from_utf8(output.stderr).expect("messages are UTF-8");
    (output.status.code(), said)
}

#[test]
fn results_for_a_closed_stdout_are_not_lost_in_silence() {
    let run = ["run", ACCEPTOR, "--trace", TRACE];
    for args in [&run[..], &["disasm", ACCEPTOR], &["--help"]] {
        let (code, said) = in_shell("exec >&-;", args);
        assert_eq!(code, Some(5), "{args:?}: {said}");
        assert!(said.contains("stdout is closed"), "{args:?}: {said}");
        let (code, said) = in_shell("exec >/dev/null;", args);
        assert_eq!(code, Some(0), "{args:?}: {said}");
    }
    let (code, said) = in_shell("exec >&-;", &["check", ACCEPTOR]);
    assert_eq!(code, Some(0), "{said}");
}

#[test]
fn a_closed_stdin_is_no_empty_trace() {
    for args in [&["run", ACCEPTOR, "--trace", "-"][..], &["fmt", "--stdin"]] {
        let (code, said) = in_shell("exec <&-;", args);
        assert_eq!(code, Some(5), "{args:?}: {said}");
        assert!(said.contains("cannot be read"), "{args:?}: {said}");
    }
}

#[test]
fn a_signal_leaves_no_incomplete_file() {
    let folder = crate::common::folder("streams_signal");
    // Whoever runs the tests in the background may have them ignore INT and HUP.
    let output = crate::common::text(&folder.join("trace.frames"));
    let mut child = command(&["trace", "convert", COUNTER, "-", &output])
        .stdin(Stdio::piped())
        .spawn()
        .expect("the command starts");
    let mut input = child.stdin.take().expect("a pipe");
    let line = "{\"from\": \"a\", \"type\": \"Increment\", \"body\": {\"by\": 1}}\n";
    std::io::Write::write_all(&mut input, line.as_bytes()).expect("the command reads");
    let files = || std::fs::read_dir(&folder).expect("a folder").count();
    while files() == 0 {
        assert_eq!(child.try_wait().expect("a child"), None);
        std::thread::sleep(std::time::Duration::from_millis(5));
    }
    crate::common::signal(&child, "TERM");
    let status = child.wait().expect("the command ends");
    assert_eq!(status.code(), None, "the signal ends it as it ends others");
    assert_eq!(files(), 0);
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "second tier: slow"]
fn every_reader_refuses_large_input_with_little_memory() {
    let folder = crate::common::folder("streams_limits");
    // Sparse, so that they take no room on the disk.
    let large = |name: &str, start: &[u8]| {
        let path = crate::common::file(&folder, name, start);
        let file = std::fs::File::options().write(true).open(&path);
        let resized = file.and_then(|file| file.set_len(40 << 30));
        resized.expect("the file can grow");
        path
    };
    let program = "record R { t: text = \"x\" }\nmessage A { rs: list<R> }\non A(m) { reply m }\n";
    let program = program.replace("\"x\"", &format!("\"{}\"", "x".repeat(100_000)));
    let program = crate::common::file(&folder, "a.pasc", program);
    let line = |name: &str, item: &str, count: usize| {
        let items = format!("{item},").repeat(count);
        let line = format!(r#"{{"from": "b", "type": "A", "body": {{"rs": [{items}{item}]}}}}"#);
        crate::common::file(&folder, name, line)
    };
    let (zeros, empty) = (line("zeros", "0", 1 << 22), line("empty", "{}", 20_000));
    let (plain, built) = (large("plain", b"xx"), large("built", b"PSCB"));
    let (snapshot, listing) = (large("state", b"PSCS"), large("a.pasc.listing", b""));
    let cases: [(&[&str], &str); 11] = [
        (&["check", &plain], "a source file has at most 1048576"),
        (&["fmt", "--stdin"], "a source file has at most 1048576"),
        (
            &["disasm", &built],
            "a built program has at most 1073741824",
        ),
        (
            &["check", "--upgrade", "/dev/zero", COUNTER],
            "a source file has at most",
        ),
        (&["check", "--upgrade", &snapshot, COUNTER], "(33 GiB)"),
        (&["listing", &program], "a listing has at most 1073741824"),
        (
            &["sim", "--replay", "/dev/zero"],
            "a replay file has at most 2097152",
        ),
        (
            &["run", COUNTER, "--trace", "-"],
            "stdin:1: too large; a JSON object has at most 268435456",
        ),
        (
            &["run", &program, "--trace", &zeros],
            "at most 4194304 keys and values",
        ),
        (
            &["run", &program, "--trace", &empty],
            "defaults add at most 134217728",
        ),
        (
            &["run", ACCEPTOR, "--trace", TRACE, "--expect", &plain],
            "a JSON object has at most",
        ),
    ];
    for (args, said) in cases {
        let mut limited = Command::new("sh");
        limited.args([
            "-c",
            r#"ulimit -v 1500000; (printf xx; cat /dev/zero) | "$@""#,
            "sh",
        ]);
        limited.arg(crate::common::executable()).args(args);
        let output = limited.current_dir(crate::common::root()).output();
        let output = output.expect("the command starts");
        let err = String::from_utf8_lossy(&output.stderr);
        assert!(
            matches!(output.status.code(), Some(1 | 5)),
            "{args:?}: {err}"
        );
        assert!(err.contains(said), "{args:?}: {err}");
    }
    for path in [plain, built, snapshot, listing] {
        std::fs::remove_file(path).expect("the file can be removed");
    }
}

#[test]
fn a_trace_that_is_kept_in_memory_has_a_limit() {
    let record = crate::common::Record {
        ordinal: 1,
        time: 0,
        kind: 1,
        frame: vec![0; 16 << 20],
        crc: 0,
    };
    let trace = crate::common::binary(&vec![record; 16]);
    let ran = pasc_with_input(&["trace", "shrink", COUNTER, "-", "-"], &trace);
    let said = "record 16: too large; a trace that is kept in memory has at most 268435456";
    assert!(ran.code == 5 && ran.err.contains(said), "{}", ran.err);
}
