//! `--repair` while a run waits for its pipe.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use crate::common::{Ran, assert_has, command, file, folder};
use std::fs::File;
use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::fs::FileExt;
use std::process::Stdio;

const PROGRAM: &str = "message Add { by: int }
message Show
message Done
message Count { total: int }
state { total: int = 0 }
on Add(m) { total += m.by; reply Done }
on Show { reply Count { total } }
";

const STEP: u64 = 0x1234_5678_9abc;

/// The addresses of the writable words of a process that hold a value.
fn find(pid: u32, memory: &File, value: u64) -> Vec<u64> {
    let maps = std::fs::read_to_string(format!("/proc/{pid}/maps")).unwrap();
    let mut found = Vec::new();
    for line in maps.lines().filter(|line| line.contains(" rw-p ")) {
        let mut ends = line.split(['-', ' ']);
        let [start, end] = [(); 2].map(|()| u64::from_str_radix(ends.next().unwrap(), 16).unwrap());
        let mut bytes = vec![0; (end - start) as usize];
        if memory.read_exact_at(&mut bytes, start).is_ok() {
            let offsets = memchr::memmem::find_iter(&bytes, &value.to_ne_bytes()).into_owned();
            found.extend(offsets.map(|offset| start + offset as u64));
        }
    }
    found.retain(|address| address % 8 == 0);
    found
}

/// Pauses in the middle of a line, and flips a bit in one of the words that hold the total. `None` if there are fewer such words.
fn run_with_flip(program: &str, option: &str, adds: u64, word: usize) -> Option<Ran> {
    let mut child = command(&["run", program, "--trace", "-", "--repair", option])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut stdin = child.stdin.take().unwrap();
    let mut stdout = BufReader::new(child.stdout.take().unwrap());
    let add = format!("{{\"from\": \"c\", \"type\": \"Add\", \"body\": {{\"by\": {STEP}}}}}\n");
    let first_part = add.repeat(adds as usize) + "{\"from\": \"c\", ";
    stdin.write_all(first_part.as_bytes()).unwrap();
    let answers = stdout.by_ref().lines().take(adds as usize);
    assert_eq!(answers.count() as u64, adds);

    let path = format!("/proc/{}/mem", child.id());
    let memory = File::options().read(true).write(true).open(path).unwrap();
    let address = find(child.id(), &memory, adds * STEP).get(word).copied();
    if let Some(address) = address {
        let flipped = (adds * STEP) ^ 8;
        memory
            .write_all_at(&flipped.to_ne_bytes(), address)
            .unwrap();
    }
    stdin.write_all(b"\"type\": \"Show\"}\n").unwrap();
    drop(stdin);
    let out = std::io::read_to_string(stdout).unwrap();
    let ran = Ran::of(child.wait_with_output().unwrap());
    address.map(|_| Ran { out, ..ran })
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_flip_in_the_state_of_a_waiting_run_is_repaired() {
    let program = file(&folder("waiting_repair"), "shop.pasc", PROGRAM);
    // The default is two cores, wherever there are two.
    for (option, adds) in [
        ("--two-cores=false", 5),
        ("--two-cores=false", 150),
        ("--seed=1", 5),
        ("--seed=1", 150),
    ] {
        let mut repairs = 0;
        for ran in (0..).map_while(|word| run_with_flip(&program, option, adds, word)) {
            assert_eq!(ran.code, 0, "{option}, {adds} inputs: {}", ran.err);
            assert_has(&ran.out, &format!("\"total\": {}", adds * STEP));
            repairs += ran.err.matches("repaired variable `total`").count();
        }
        assert_eq!(repairs, 2, "{option}, {adds} inputs: one for each copy");
    }
}
