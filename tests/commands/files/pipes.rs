//! Answers leave while the input is still open, and after Ctrl-C.

use super::{Desk, gzip};
use crate::common::{PATIENCE, assert_has, command, signal};
use signal_hook::consts::SIGINT;
use std::io::{BufRead, BufReader, Write};
use std::os::unix::process::ExitStatusExt;
use std::process::Stdio;
use std::sync::Arc;

#[test]
fn finished_outputs_leave_before_a_read_that_blocks() {
    // A shell may start the tests with this signal ignored. Children would inherit that, but they do not inherit a handler.
    signal_hook::flag::register_conditional_default(SIGINT, Arc::new(true.into())).unwrap();
    let desk = Desk::echo("pipes", "n: int");
    let own = "\n{\"from\": \"ann\", \"type\": \"Row\", \"body\": {\"n\": 1}}\n{\"fr";
    for (input, option) in [
        (own.into(), "--seed=0"),
        ("n,x\n1,a\n2,".into(), "--as=Row"),
        ("[\n{\"n\": 1}, {\"n\": 2".into(), "--as=Row"),
        (gzip("n\n1\n2"), "--as=Row"),
    ] {
        let mut run = command(&["run", "main.pascb", "--trace=-", "--output=bodies", option]);
        let mut child = run
            .current_dir(&desk.0)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut stdin = child.stdin.take().unwrap();
        stdin.write_all(&input).unwrap();
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let (sender, answers) = std::sync::mpsc::channel();
        std::thread::spawn(move || lines.try_for_each(|line| sender.send(line.unwrap())));
        assert_eq!(answers.recv_timeout(PATIENCE).unwrap(), "{\"n\": 1}");

        signal(&child, "INT");
        let last = answers.recv_timeout(PATIENCE).unwrap();
        assert_eq!(last, pasc_traces::FAILURE_LINE.trim_end());
        let more = answers.recv_timeout(PATIENCE);
        assert_eq!(more, Err(std::sync::mpsc::RecvTimeoutError::Disconnected));
        let ended = child.wait_with_output().unwrap();
        assert_eq!(ended.status.signal(), Some(SIGINT));
        assert_has(
            &String::from_utf8_lossy(&ended.stderr),
            "interrupted after stdin:2; 1 record ran\nhandled 1,",
        );
    }
}
