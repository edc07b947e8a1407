//! Every mode and every dispatcher does the same: outputs, state and redo records, byte for byte.
//!
//! The modes are compared with each other here. Debug and release builds dispatch differently, and both
//! are compared with the same snapshots.

use crate::common::{in_home, root};
use pasc_host::config::ModeName;
use pasc_host::timers::Timers;
use pasc_job::read::Reader;
use pasc_job::run::machine::{self, start_before};
use pasc_lang::SourceFile;
use pasc_traces::{Record, Whose};
use pasc_vm::process::{Handled, Hardened, Input, Mode, Options, Plain, Process};
use pasc_vm::recovery::{Recovery, Released};
use pasc_vm::{Program, timer};

/// The names of the examples that have a program and a trace.
fn examples() -> Vec<String> {
    crate::common::examples_with("trace.jsonl")
}

/// The files that an example uses, and those that they use.
fn modules(name: &str, text: &str) -> Vec<SourceFile> {
    let mut wanted = pasc_lang::used_files("", text);
    let mut found: Vec<SourceFile> = Vec::new();
    while let Some(key) = wanted.pop() {
        if found.iter().all(|file| file.name != key) {
            let path = root().join(in_home(name, &key));
            let text = std::fs::read_to_string(path).expect("the file is there");
            wanted.extend(pasc_lang::used_files(&key, &text));
            found.push(SourceFile::new(key, text));
        }
    }
    found
}

fn compile(name: &str) -> Program {
    crate::extensions::register();
    let file = format!("{name}.pasc");
    let text = std::fs::read_to_string(root().join(in_home(name, &file)));
    let text = text.expect("the example is text");
    let modules = modules(name, &text);
    let source = SourceFile::new(file.as_str(), text).with_modules(modules);
    pasc_lang::compile(&source)
        .expect("the example compiles")
        .program
}

/// Time and frame of the start and of each input of the example's trace, with the timers that fire as
/// the process set them.
fn inputs(program: &Program, name: &str) -> Vec<(u64, Vec<u8>)> {
    let options = Options::reproducible(name);
    let whose = Whose { program, own: name };
    let trace = root().join(in_home(name, "trace.jsonl"));
    let mut trace = Reader::open(&trace, whose).expect("the trace is there");
    let mut process =
        machine::Process::start(ModeName::Plain, whose, &options).expect("the example starts");
    let mut timers = Timers::default();
    let mut inputs = Vec::new();
    let mut record = trace.read().expect("the trace is whole");
    let start = start_before(record.as_ref()).filter(|_| pasc_traces::jsonl::starts(program));
    let start = start.unwrap_or_else(|| Record::new(1, 0, timer::start_input().to_vec()));
    let mut next = Some(start);
    while let Some(input) = next {
        process
            .handle(&input, &mut timers)
            .expect("the process goes on");
        inputs.push((input.time, input.frame));
        next = record.take().map(|record| timers.firing(record));
        record = trace.read().expect("the trace is whole");
    }
    inputs
}

/// Everything that a run leaves behind.
#[derive(PartialEq, Eq, Debug, Default)]
struct Traces {
    outputs: Vec<u8>,
    records: Vec<u8>,
    state: Vec<u64>,
    counts: [u64; 5],
}

fn run<M: Mode>(program: &Program, name: &str, inputs: &[(u64, Vec<u8>)]) -> Traces {
    let options = Options {
        records: true,
        ..Options::reproducible(name)
    };
    let mut process: Process<M> = Process::start(program, &options).expect("the example starts");
    let mut traces = Traces::default();
    for (ordinal, (time, frame)) in inputs.iter().enumerate() {
        if let Ok(Handled::Done { outputs, .. }) =
            process.handle(&Input::new(ordinal as u64 + 1, *time, frame))
        {
            traces.outputs.extend(outputs.bytes());
            traces.records.extend(process.record());
        }
    }
    let copies = process.copies();
    assert!(
        copies.iter().all(|copy| *copy == copies[0]),
        "{name}: the copies differ"
    );
    traces.state = copies[0].to_vec();
    let counts = process.statistics();
    traces.counts = [
        counts.handled,
        counts.unhandled,
        counts.refused,
        counts.failed,
        counts.sent,
    ];
    traces
}

#[test]
#[ignore = "second tier: slow"]
fn outputs_state_and_records_of_every_example_are_the_same_in_every_mode_and_build() {
    for name in examples() {
        let program = compile(&name);
        let inputs = inputs(&program, &name);
        assert!(inputs.len() >= 8, "{name}");
        let plain = run::<Plain>(&program, &name, &inputs);
        assert!(plain.counts[0] >= 8, "{name} handles {:?}", plain.counts);
        assert_eq!(run::<Hardened>(&program, &name, &inputs), plain, "{name}");
        let state: Vec<u8> = plain
            .state
            .iter()
            .flat_map(|word| word.to_le_bytes())
            .collect();
        let sums = [&plain.outputs, &plain.records, &state].map(|bytes| {
            format!(
                "{} bytes, CRC-32 {:08x}",
                bytes.len(),
                crc32fast::hash(bytes)
            )
        });
        let [outputs, records, state] = sums;
        insta::assert_snapshot!(
            name.to_string(),
            format!(
                "outputs: {outputs}\nrecords: {records}\nstate: {state}\n\
                 handled, unhandled, refused, failed, sent: {:?}",
                plain.counts
            )
        );
    }
}

/// From a snapshot after any message, the records after it give the state at the end, in both copies.
fn recovers_from_everywhere<M: Mode>(program: &Program, name: &str, inputs: &[(u64, Vec<u8>)]) {
    let options = Options {
        records: true,
        ..Options::reproducible(name)
    };
    let mut process: Process<M> = Process::start(program, &options).expect("the example starts");
    let mut snapshots = vec![(process.snapshot().expect("equal copies"), 0)];
    let mut records: Vec<Vec<u8>> = Vec::new();
    for (ordinal, (time, frame)) in inputs.iter().enumerate() {
        let input = Input::new(ordinal as u64 + 1, *time, frame);
        if let Ok(Handled::Done { .. }) = process.handle(&input) {
            records.push(process.record().to_vec());
        }
        snapshots.push((process.snapshot().expect("equal copies"), records.len()));
    }
    let last = process.copies()[0].to_vec();
    let released = Released::UpTo(process.epoch());
    for (snapshot, known) in &snapshots {
        let recovery = Recovery::<M>::new(program, &options, snapshot);
        let mut recovery = recovery.expect("the snapshot is whole");
        for record in &records[*known..] {
            recovery.replay(record).expect("the record follows");
        }
        let mut recovered = recovery.finish(released).expect("nothing is missing");
        assert!(
            recovered.copies().iter().all(|copy| **copy == *last),
            "{name}"
        );
    }
}

#[test]
#[ignore = "second tier: slow"]
fn every_example_recovers_from_a_snapshot_after_any_message_in_every_mode() {
    for name in examples() {
        let program = compile(&name);
        let inputs = inputs(&program, &name);
        recovers_from_everywhere::<Plain>(&program, &name, &inputs);
        recovers_from_everywhere::<Hardened>(&program, &name, &inputs);
    }
}

/// How many entries a handler adds to a map before the limit `instructions` stops it, and all that it sends.
fn fill(program: &Program, hash_key: [u64; 2]) -> (Vec<u8>, String) {
    let mut options = Options::new("p", hash_key);
    options.limits.instructions = 100_000;
    let mut process: Process<Plain> = Process::start(program, &options).expect("it starts");
    let fields: &[u8] = &[];
    let message = program.messages[0].record;
    let header = pasc_vm::frame::Header {
        fingerprint: program.types.fingerprint(message),
        incarnation: 0,
        number: 1,
        sender: b"q",
        destination: b"p",
    };
    let frame = pasc_vm::frame::build(&header, fields).expect("a small frame");
    let mut sent = Vec::new();
    for ordinal in 1..200 {
        match process.handle(&Input::new(ordinal, 0, &frame)) {
            Ok(Handled::Done { outputs, .. }) => sent.extend(outputs.bytes()),
            other => return (sent, format!("{ordinal}: {other:?}")),
        }
    }
    (sent, "never".to_owned())
}

/// Neither outputs, nor the order of maps, nor the fuel that a handler takes.
#[test]
fn nothing_that_can_be_seen_depends_on_the_hash_key() {
    let text = "message Go {}
message Is { keys: list<int>, ways: map<text, int> }
state { seen: map<int, int>, ways: map<text, int> }
on Go(m) {
    var i = 0
    while i < 10 + seen.len() / 4 { seen[seen.len() * 7919] = i; i += 1 }
    ways[\"w{seen.len()}\"] = i
    reply Is { keys: seen.keys(), ways }
}
";
    let source = SourceFile::new("p.pasc", text);
    let program = pasc_lang::compile(&source).expect("it compiles").program;
    let one = fill(&program, [1, 2]);
    assert!(
        one.0.len() > 1000 && one.1.contains("OutOfFuel"),
        "{}",
        one.1
    );
    for key in [[0, 0], [u64::MAX, 5], [0x1234_5678_9abc_def0, 77]] {
        assert_eq!(fill(&program, key), one);
    }
}
