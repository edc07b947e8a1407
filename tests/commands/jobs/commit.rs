//! A commit that is interrupted, fails or has a rival.

use super::*;
use crate::common::{PATIENCE, command, executable, until};
use std::collections::BTreeMap;
use std::io::Write;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

const LAST_DRAFT: &str = "out/.count.jsonl.pasc-new";

/// Starts a run that reads stdin, and waits until it has locked a draft.
pub(super) fn waiting_run(desk: &Desk, draft: &str) -> Child {
    let mut run = command(&["run", "--trace", "-"]);
    let run = run
        .current_dir(&desk.0)
        .stdin(Stdio::piped())
        .stderr(Stdio::null());
    let child = run.spawn().unwrap();
    let start = Instant::now();
    while !desk.has(draft) {
        assert!(start.elapsed() < PATIENCE);
        std::thread::sleep(Duration::from_millis(5));
    }
    child
}

#[test]
fn a_second_run_stays_out_and_a_rerun_clears_up_after_a_kill() {
    let desk = Desk::sums("rivals");
    let mut first = waiting_run(&desk, LAST_DRAFT);
    desk.fails("run", 5, &["another run is writing it"]);
    first
        .stdin
        .take()
        .unwrap()
        .write_all(b"who,amount\neve,1\n")
        .unwrap();
    assert!(first.wait().unwrap().success());

    let mut killed = waiting_run(&desk, LAST_DRAFT);
    killed.kill().unwrap();
    killed.wait().unwrap();
    assert_eq!(desk.text("totals.csv"), "who,amount\neve,1.00\n");
    desk.must("run");
    assert_eq!(desk.text("totals.csv"), TOTALS);
    desk.assert_no_draft();
}

#[test]
fn a_run_whose_stdout_is_closed_commits_nothing() {
    let desk = Desk::sums("closed");
    desk.set(&format!("{INPUT}[output.Total]\nfile = 'totals.csv'\n"));
    let (writer, reader) = std::os::unix::net::UnixStream::pair().unwrap();
    reader.shutdown(std::net::Shutdown::Both).unwrap();
    let stdout = std::os::fd::OwnedFd::from(writer);
    let ran = Ran::of(
        command(&["run"])
            .current_dir(&desk.0)
            .stdout(stdout)
            .output()
            .unwrap(),
    );
    assert_eq!(ran.code, 5, "{}", ran.err);
    assert!(!desk.has("totals.csv"));
}

/// Runs a command under strace, which writes `calls.log`. Returns whether it has succeeded.
pub(super) fn traced(desk: &Desk, line: &str, option: &str) -> bool {
    let mut strace = Command::new("strace");
    strace.args(["-o", "calls.log", "-y", "-e", option, executable()]);
    strace
        .args(line.split(' '))
        .current_dir(&desk.0)
        .output()
        .expect("strace is installed")
        .status
        .success()
}

/// Runs a command, and returns options of strace that kill it or fail a call, for each chosen call on its files from the first draft on.
pub(super) fn faults(desk: &Desk, line: &str, is_chosen: fn(&str) -> bool) -> Vec<String> {
    assert!(traced(desk, line, "trace=%file,%desc"), "{line}");
    let log = desk.text("calls.log");
    let folder = desk.0.file_name().unwrap().to_str().unwrap();
    let mut counts = BTreeMap::new();
    let mut faults = Vec::new();
    let mut has_draft = false;
    for line in log.lines() {
        let Some((call, rest)) = line.split_once('(') else {
            continue;
        };
        let number = counts
            .entry(call)
            .and_modify(|count| *count += 1)
            .or_insert(1);
        let is_draft = rest.contains(".pasc-new");
        has_draft |= is_draft;
        if has_draft
            && (is_draft || rest.contains(folder) || rest.contains("books."))
            && is_chosen(line)
        {
            let effects = ["signal=KILL", "error=ENOSPC"];
            faults.extend(effects.map(|effect| format!("inject={call}:{effect}:when={number}")));
        }
    }
    assert!(faults.len() >= 10, "{log}");
    faults
}

#[test]
#[ignore = "second tier: needs strace"]
fn a_kill_or_an_error_at_any_call_leaves_each_result_old_or_whole() {
    let desk = Desk::sums("interrupted");
    desk.must("build main.pasc");
    desk.write(
        "pasc.toml",
        desk.text("pasc.toml").replace("main.pasc", "main.pascb"),
    );
    let files = ["totals.csv", "out/count.jsonl"];
    let old = ["who,amount\nold,1.00\n", "{\"rows\": 1}\n"];
    let new = [TOTALS, "{\"rows\": 3}\n"];
    desk.must("run");
    let mut seen = std::collections::BTreeSet::new();
    for fault in faults(&desk, "run", |_| true) {
        files
            .iter()
            .zip(old)
            .for_each(|(file, text)| desk.write(file, text));
        let has_succeeded = traced(&desk, "run", &fault);
        let found = files.map(|file| desk.text(file));
        for index in 0..2 {
            assert!(
                found[index] == new[index] || found[index] == old[index] && !has_succeeded,
                "{fault}: {found:?}"
            );
        }
        seen.insert(found);
        desk.must("run");
        assert_eq!(files.map(|file| desk.text(file)), new, "{fault}");
        desk.assert_no_draft();
    }
    assert_eq!(
        seen.len(),
        3,
        "the faults come before, between and after the renames"
    );
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_campaign_judges_the_files_in_a_scratch_folder() {
    let desk = Desk::sums("campaign");
    assert_has(
        &desk.must("inject --level run --samples 100").err,
        "no line was wrong",
    );
    assert!(!desk.has("totals.csv") && !desk.has("out"));
}

#[test]
#[ignore = "second tier: needs strace"]
fn a_signal_waits_until_all_results_are_in_place() {
    let desk = Desk::sums("signalled");
    for (rows, signal) in (1..).zip(["TERM", "HUP", "INT", "USR1", "ALRM", "40"]) {
        desk.write("pay.csv", format!("who,amount\n{}", "ann,1\n".repeat(rows)));
        let option = format!("inject=/^rename:signal={signal}:when=1");
        // A test in the background inherits that these two are ignored.
        let may_be_ignored = ["HUP", "INT"].contains(&signal);
        assert!(
            !traced(&desk, "run", &option) || may_be_ignored,
            "{signal} must still end the run"
        );
        assert_eq!(
            desk.text("totals.csv"),
            format!("who,amount\nann,{rows}.00\n")
        );
        assert_eq!(
            desk.text("out/count.jsonl"),
            format!("{{\"rows\": {rows}}}\n")
        );
    }
}

/// Starts a command that stops itself after one call on this path, and waits until it has.
pub(super) fn stopped_after(
    desk: &Desk,
    line: &str,
    path: &str,
    call: &str,
    number: u32,
) -> Stopped {
    let _ = std::fs::remove_file(desk.0.join("stopped.log"));
    let mut strace = Command::new("strace");
    strace
        .args(["-f", "-o", "stopped.log", "-P"])
        .arg(desk.0.join(path));
    strace.args([
        "-e",
        &format!("inject={call}:signal=STOP:when={number}"),
        executable(),
    ]);
    strace.args(line.split(' ')).current_dir(&desk.0);
    let strace = strace
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut thread = None;
    until("the command has stopped", || {
        let log = std::fs::read_to_string(desk.0.join("stopped.log")).unwrap_or_default();
        let line = log.lines().find(|line| line.contains("stopped by SIGSTOP"));
        thread = line.and_then(|line| Some(line.split(' ').next()?.to_owned()));
        thread.is_some()
    });
    Stopped {
        strace,
        thread: thread.unwrap(),
    }
}

pub(super) struct Stopped {
    strace: Child,
    thread: String,
}

impl Stopped {
    pub(super) fn finish(self) -> Ran {
        let resumed = Command::new("kill").args(["-CONT", &self.thread]).status();
        assert!(resumed.unwrap().success());
        Ran::of(self.strace.wait_with_output().unwrap())
    }
}

#[test]
#[ignore = "second tier: needs strace"]
fn a_result_that_a_later_run_has_replaced_is_no_sign_of_corruption() {
    let desk = Desk::sums("overtaken");
    desk.set(&format!(
        "{INPUT}[output.Total]\nfile = 'totals.csv'\nplaces = 2\n"
    ));
    let first = stopped_after(&desk, "run", ".totals.csv.pasc-new", "/^rename", 1);
    desk.write("pay.csv", "who,amount\neve,1\n");
    desk.must("run");
    let ran = first.finish();
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert_eq!(desk.text("totals.csv"), "who,amount\neve,1.00\n");
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[test]
fn a_start_through_the_dynamic_loader_is_no_sign_of_corruption() {
    let desk = Desk::sums("loader");
    let maps = std::fs::read_to_string("/proc/self/maps").unwrap();
    let mut words = maps.split_whitespace();
    let loader = words.find(|word| word.contains("/ld-")).unwrap();
    let mut run = Command::new(loader);
    run.args([executable(), "run"]).current_dir(&desk.0);
    let ran = Ran::of(run.env("XDG_CACHE_HOME", &desk.0).output().unwrap());
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert!(!ran.err.contains("warning"), "{}", ran.err);
    assert_eq!(desk.text("totals.csv"), TOTALS);
}
