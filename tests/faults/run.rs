//! A bit that flips in the memory of `pasc run` itself, outside of the machine, is noticed before the run says
//! that it is done.
#![cfg(target_os = "linux")]

use crate::common::{command, file, folder};
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::process::{Child, Stdio};
use std::time::Duration;

const PROGRAM: &str = "message Add { by: int }
message Sum { total: int }
state { total: int = 0 }
on Add(m) { total += m.by; reply Sum { total } }
";

/// Waits until the process does nothing: nobody reads what it writes.
fn wait_until_blocked(child: &Child) {
    let mut quiet = 0;
    while quiet < 20 {
        std::thread::sleep(Duration::from_millis(10));
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", child.id())).unwrap();
        let is_sleeping = stat.rsplit(") ").next().unwrap().starts_with('S');
        quiet = if is_sleeping { quiet + 1 } else { 0 };
    }
}

/// Flips the lowest bit of a byte in a line that the process has in memory. The line is found by its start, which
/// six digits follow: the greatest number counts, or the one before it.
fn flip(child: &Child, start: &str, byte: usize, before: usize) {
    let process = format!("/proc/{}", child.id());
    let memory = format!("{process}/mem");
    let memory = File::options().read(true).write(true).open(memory).unwrap();
    let maps = std::fs::read_to_string(format!("{process}/maps")).unwrap();
    let mut lines: Vec<(u32, u64)> = Vec::new();
    for map in maps.lines().filter(|map| map.contains(" rw-p ")) {
        let (from, rest) = map.split_once('-').unwrap();
        let from = u64::from_str_radix(from, 16).unwrap();
        let to = u64::from_str_radix(rest.split(' ').next().unwrap(), 16).unwrap();
        let mut bytes = vec![0; (to - from) as usize];
        if memory.read_exact_at(&mut bytes, from).is_err() {
            continue;
        }
        let wanted = start.len() + 6;
        for (at, line) in bytes.windows(wanted).enumerate() {
            if line.starts_with(start.as_bytes())
                && let Ok(digits) = str::from_utf8(&line[start.len()..])
                && let Ok(number) = digits.parse()
            {
                lines.push((number, from + at as u64));
            }
        }
    }
    let mut numbers: Vec<u32> = lines.iter().map(|line| line.0).collect();
    numbers.sort_unstable();
    numbers.dedup();
    let wanted = numbers[numbers.len() - 1 - before];
    for (_, address) in lines.iter().filter(|line| line.0 == wanted) {
        let at = address + byte as u64;
        let mut found = [0];
        memory.read_exact_at(&mut found, at).unwrap();
        memory.write_all_at(&[found[0] ^ 1], at).unwrap();
    }
}

/// Runs a long trace, lets something happen while the process waits for its reader, and reads the rest.
fn run(name: &str, output: &str, happens: impl FnOnce(&Child, &str)) -> (Option<i32>, String) {
    let folder = folder(name);
    let program = file(&folder, "sum.pasc", PROGRAM);
    let line = |number| {
        format!("{{\"from\": \"p{number:06}\", \"type\": \"Add\", \"body\": {{\"by\": 2}}}}\n")
    };
    let trace = file(
        &folder,
        "trace.jsonl",
        (0..10_000).map(line).collect::<String>(),
    );
    let child = command(&["run", &program, "--trace", &trace, "--output", output])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    wait_until_blocked(&child);
    happens(&child, &trace);
    let output = child.wait_with_output().unwrap();
    (
        output.status.code(),
        String::from_utf8(output.stderr).unwrap(),
    )
}

#[test]
fn a_run_without_a_fault_says_that_it_is_done() {
    let (code, said) = run("counts_none", "jsonl", |_, _| {});
    assert_eq!(code, Some(0), "{said}");
    assert!(said.starts_with("handled 10000, sent 10000"), "{said}");
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_flipped_bit_of_a_buffered_message_is_noticed() {
    // In `"by": 2`.
    let line = "{\"from\": \"p000000\", \"type\": \"Add\", \"body\": {\"by\": ";
    let (code, said) = run("counts_input", "jsonl", |child, _| {
        flip(child, "{\"from\": \"p", line.len(), 0);
    });
    assert_eq!(code, Some(4), "{said}");
    assert!(said.contains("not read as it is in the file"), "{said}");
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_flipped_bit_of_a_buffered_result_is_noticed() {
    // In the receiver of the last line that lies in the buffer; one more waits for its place there.
    let (code, said) = run("counts_output", "jsonl", |child, _| {
        flip(child, "{\"to\": \"p", "{\"to\": \"p00000".len(), 1);
    });
    assert_eq!(code, Some(4), "{said}");
    assert!(said.contains("the results are damaged"), "{said}");
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_flipped_bit_of_a_buffered_frame_is_noticed() {
    // The address of the process stands before that of the receiver.
    let (code, said) = run("counts_frame", "frames", |child, _| {
        flip(child, "sump", "sump00000".len(), 1);
    });
    assert_eq!(code, Some(4), "{said}");
    assert!(said.contains("the results are damaged"), "{said}");
}

#[test]
fn a_trace_that_is_cut_while_it_is_read_is_noticed() {
    let (code, said) = run("counts_cut", "jsonl", |_, trace| {
        let file = File::options().write(true).open(trace).unwrap();
        file.set_len(0).unwrap();
    });
    assert_ne!(code, Some(0), "{said}");
}
