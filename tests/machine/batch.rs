//! What a host sees of a process: batches, timers, memory.

use super::bench::{compile, message};
use pasc_vm::cores::{SecondCore, set_second_core};
use pasc_vm::error::Refusal;
use pasc_vm::frame::Frame;
use pasc_vm::process::{
    Batch, End, Handled, Hardened, Input, Location, Mode, Options, Outputs, Plain, Process, Staged,
};
use pasc_vm::record::needs_sync;
use pasc_vm::timer::{self, Order, Setting, start_input};
use pasc_vm::{Program, Value};
use std::collections::VecDeque;
use std::sync::OnceLock;

const PROGRAM: &str = "message Put { key: int, size: int }
message Get { key: int }
message Size { size: int }
timer expiry(int)
state { last: int = 0; sizes: map<int, int> }
on start { set expiry(0) in 5s }
on Put(m) when m.key != 0 {
    sizes[m.key] = 100 / m.size
    set expiry(m.key) in 1s * m.key
    reply Size { size: m.size }
}
on Get(m) {
    last = m.key
    reply Size { size: sizes.get_or(m.key, random(1)) }
}
on timer expiry(key) { sizes.remove(key) }
";

fn program() -> &'static Program {
    static STORE: OnceLock<Program> = OnceLock::new();
    STORE.get_or_init(|| compile("store.pasc", PROGRAM))
}

fn process<M: Mode>() -> Process<M> {
    let mut options = Options::reproducible("self");
    options.records = true;
    Process::start(program(), &options.sealed()).unwrap()
}

fn put(key: i64, size: i64) -> Vec<u8> {
    message(program(), "Put", vec![Value::Int(key), Value::Int(size)])
}

fn get(key: i64) -> Vec<u8> {
    message(program(), "Get", vec![Value::Int(key)])
}

fn inputs(frames: &[Vec<u8>]) -> Vec<Input<'_>> {
    let number = |(index, frame)| Input::new(index as u64 + 1, 0, frame);
    let frames = frames.iter().map(Vec::as_slice);
    frames.enumerate().map(number).collect()
}

fn a_batch_gives_what_its_inputs_give_one_by_one<M: Mode>() {
    let mut damaged = get(1);
    damaged[20] ^= 1;
    let start = start_input().to_vec();
    let frames = [start, put(1, 7), put(0, 7), damaged, put(2, 0), get(1)];
    let mut single = process::<M>();
    let mut expected = Batch::default();
    for input in inputs(&frames) {
        if let Ok(Handled::Done { outputs, .. }) = single.handle(&input) {
            expected.frames.extend(outputs.bytes());
            expected.records.extend(single.record());
        }
    }
    let mut batch = Batch::default();
    let whole = process::<M>().handle_batch(inputs(&frames), &mut batch);
    assert_eq!(whole, Ok(()));
    assert_eq!(batch.records, expected.records);
    assert_eq!(batch.frames, expected.frames);
    let (records, frames) = (Outputs::new(&batch.records), Outputs::new(&batch.frames));
    assert_eq!((records.count(), frames.count()), (3, 4));
    let expected = matches!(
        batch.ends.as_slice(),
        [
            End::Handled(_),
            End::Handled(_),
            End::Unhandled(_),
            End::Refused(_),
            End::Failed(_),
            End::Handled(_),
        ]
    );
    assert!(expected, "{:?}", batch.ends);
    batch.clear();
    assert!(batch.records.is_empty() && batch.frames.is_empty() && batch.ends.is_empty());
}

#[test]
fn a_batch_gives_what_its_inputs_give_one_by_one_in_every_mode() {
    a_batch_gives_what_its_inputs_give_one_by_one::<Plain>();
    a_batch_gives_what_its_inputs_give_one_by_one::<Hardened>();
}

#[test]
fn a_batch_ends_where_corruption_is_found() {
    let mut process = process::<Hardened>();
    let frames = [put(1, 1), get(1), get(1)];
    let inputs = inputs(&frames);
    let mut batch = Batch::default();
    let whole = process.handle_batch(inputs[..1].iter().copied(), &mut batch);
    assert_eq!(whole, Ok(()));
    let words = process.copies()[0].len();
    for word in 1..words {
        process.flip(pasc_vm::process::Location::State { copy: 1, word }, 3);
    }
    let (records, frames) = (batch.records.clone(), batch.frames.clone());
    let stopped = process.handle_batch(inputs[1..].iter().copied(), &mut batch);
    assert!(stopped.is_err());
    assert_eq!((batch.records, batch.frames), (records, frames));
    assert_eq!(batch.ends.len(), 1);
}

#[test]
fn only_records_that_change_the_state_need_a_sync() {
    let mut process = process::<Hardened>();
    // The second `Get` stores what was there already.
    let frames = [put(1, 1), get(1), get(1), get(2)];
    let mut batch = Batch::default();
    let whole = process.handle_batch(inputs(&frames), &mut batch);
    assert_eq!(whole, Ok(()));
    let synced: Vec<bool> = Outputs::new(&batch.records).map(needs_sync).collect();
    assert_eq!(synced, [true, true, false, true]);
    assert!(batch.needs_sync());
    batch.clear();
    let again = process.handle_batch([Input::new(9, 0, &get(2))], &mut batch);
    assert_eq!(again, Ok(()));
    assert!(!batch.needs_sync() && !batch.records.is_empty());
}

#[test]
fn a_host_finds_the_timers_that_are_set_and_whether_the_process_started() {
    let mut process = process::<Hardened>();
    assert!(!process.has_started());
    let frames = [start_input().to_vec(), put(3, 1), put(1, 1), put(3, 2)];
    let mut batch = Batch::default();
    assert_eq!(process.handle_batch(inputs(&frames), &mut batch), Ok(()));
    assert!(process.has_started());
    let orders = Outputs::new(&batch.frames).filter(|frame| frame.starts_with(&timer::MAGIC));
    let set = |order| {
        let (order, key): (Order, &[u8]) = Order::parse(order).unwrap();
        (order.now, order.before, key.to_vec())
    };
    let mut latest: Vec<_> = orders.map(set).collect();
    // The last `Put` sets the timer of the first one anew, and says so.
    let replaced = latest.remove(1).0;
    assert_eq!(latest[2].1, replaced);
    latest[2].1 = Setting::NONE;
    let orders = process.armed_timers().unwrap();
    let mut armed: Vec<_> = Outputs::new(&orders).map(set).collect();
    armed.sort_by_key(|(now, ..)| now.generation);
    assert_eq!(armed, latest);
}

#[test]
fn a_process_says_how_much_memory_it_takes() {
    let mut process = process::<Hardened>();
    let before = process.memory();
    let frames: Vec<Vec<u8>> = (1..1000).map(|key| put(key, 1)).collect();
    let mut batch = Batch::default();
    assert_eq!(process.handle_batch(inputs(&frames), &mut batch), Ok(()));
    let after = process.memory();
    let grown = after.state_words - before.state_words;
    assert!(grown > 4000, "{before:?} {after:?}");
    // Two copies of the state, and not much else.
    assert!(
        after.bytes - before.bytes >= 16 * grown,
        "{before:?} {after:?}"
    );
    assert!(after.bytes < 100 * grown, "{before:?} {after:?}");
}

#[test]
fn heartbeats_that_change_volatile_variables_need_no_sync() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/raft/raft.pasc");
    let raft = compile("raft.pasc", &std::fs::read_to_string(path).unwrap());
    let append = |term, entries| {
        let (int, index) = (Value::Int, 0);
        let fields = vec![int(term), int(index), int(0), Value::List(entries), int(0)];
        message(&raft, "AppendEntries", fields)
    };
    let entry = Value::Record(vec![Value::Int(1), Value::Bytes(b"x".to_vec())]);
    let frames = [
        start_input().to_vec(),
        append(1, vec![]),
        append(1, vec![]),
        append(1, vec![entry]),
        append(1, vec![]),
    ];
    let options = Options {
        records: true,
        ..Options::reproducible("self")
    };
    let mut process = Process::<Hardened>::start(&raft, &options).unwrap();
    let mut batch = Batch::default();
    assert_eq!(process.handle_batch(inputs(&frames), &mut batch), Ok(()));
    let synced: Vec<bool> = Outputs::new(&batch.records).map(needs_sync).collect();
    // The start, a new term and an entry have to last.
    assert_eq!(synced, [true, true, false, true, false]);
}

struct InTurn;

impl SecondCore for InTurn {
    fn join(&self, here: &mut dyn FnMut(), there: &mut (dyn FnMut() + Send)) {
        here();
        there();
    }
}

/// The lanes get inputs that differ only inside a text, so that nothing notices the difference before the commit.
#[test]
fn an_output_of_a_batch_has_the_crc_of_the_other_lane() {
    let echo = compile(
        "echo.pasc",
        "message Note { words: text }\non Note(m) { reply m }",
    );
    let note = |words: &str| message(&echo, "Note", vec![Value::Text(words.into())]);
    let frames = ["a note of several words: A", "a note of several words: B"].map(note);
    let inputs = frames.each_ref().map(|frame| Input::new(1, 0, frame));
    let sent = |staged: Option<Staged>| match staged.map(|staged| staged.handled) {
        Some(Handled::Done { outputs, .. }) => outputs.bytes().to_vec(),
        other => panic!("{other:?}"),
    };
    for has_two_cores in [false, true] {
        let mut process =
            Process::<Hardened>::start(&echo, &Options::reproducible("self")).unwrap();
        set_second_core(has_two_cores.then_some(&InTurn));
        let [first, second] = match process.halves() {
            Some([mut first, mut second]) => {
                let mut relay = VecDeque::new();
                let second = sent(second.stage(&inputs[1], &mut relay));
                [sent(first.stage(&inputs[0], &mut relay)), second]
            }
            None => process.stage(inputs.each_ref()).map(sent),
        };
        let committed = process.commit_staged([1; 2]);
        set_second_core(None);
        assert_eq!(first.last_chunk::<4>(), second.last_chunk());
        assert_eq!(Frame::parse(&first).err(), Some(Refusal::Crc));
        assert!(Frame::parse(&second).is_ok() && committed.is_err());
    }
}

#[test]
fn a_batch_repairs_any_of_the_first_words_of_the_state() {
    let frames = [put(1, 7), get(1)];
    let run = |flipped: Option<Location>| {
        let mut process = process::<Hardened>();
        process.enable_repair();
        if let Some(location) = flipped {
            assert!(process.flip(location, 40));
        }
        let mut count = 0;
        for input in inputs(&frames) {
            if process.stage([&input; 2])[0].is_some() {
                count += 1;
            } else {
                process.commit_staged([std::mem::take(&mut count); 2])?;
                process.handle(&input)?;
            }
        }
        process.commit_staged([count; 2])?;
        process.snapshot()
    };
    let right = run(None);
    assert!(right.is_ok());
    for (copy, word) in (0..2).flat_map(|copy| (0..16).map(move |word| (copy, word))) {
        let flipped = run(Some(Location::State { copy, word }));
        assert!(
            flipped == right,
            "copy {copy}, word {word}: {:?}",
            flipped.err()
        );
    }
}
