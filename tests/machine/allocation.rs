//! What a process allocates on the heap: nothing for a message in the steady state, and a few copies of its state for an upgrade.

#![allow(clippy::unwrap_used)]
#![allow(unsafe_code)]

use pasc_lang::SourceFile;
use pasc_vm::frame::{self, Header};
use pasc_vm::process::{Handled, Hardened, Input, Mode, Options, Plain, Process};
use pasc_vm::recovery::{Recovery, Released};
use pasc_vm::{Program, Value, wire};
use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;

/// The system's allocator, counting what is asked of it.
struct Counting;

thread_local! {
    static ALLOCATIONS: Cell<u64> = const { Cell::new(0) };
    static BYTES: Cell<isize> = const { Cell::new(0) };
    static PEAK_BYTES: Cell<isize> = const { Cell::new(0) };
}

fn note_resize(from: usize, to: usize) {
    BYTES.set(BYTES.get() + to as isize - from as isize);
    PEAK_BYTES.set(PEAK_BYTES.get().max(BYTES.get()));
}

// SAFETY: every call goes on to the system's allocator with the same arguments.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        ALLOCATIONS.set(ALLOCATIONS.get() + 1);
        note_resize(0, layout.size());
        // SAFETY: the caller's promises are the system allocator's.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        note_resize(layout.size(), 0);
        // SAFETY: as above.
        unsafe { System.dealloc(pointer, layout) }
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        ALLOCATIONS.set(ALLOCATIONS.get() + 1);
        note_resize(layout.size(), size);
        // SAFETY: as above.
        unsafe { System.realloc(pointer, layout, size) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

fn frames(program: &Program) -> Vec<Vec<u8>> {
    let frame = |name: &str, fields: Vec<Value>| {
        let record = program
            .message_record(program.find_message(name).unwrap())
            .unwrap();
        let mut body = Vec::new();
        wire::encode_value(&program.types, record, &Value::Record(fields), &mut body).unwrap();
        let header = Header {
            fingerprint: program.types.fingerprint(record),
            incarnation: 0,
            number: 1,
            sender: b"p1",
            destination: b"self",
        };
        frame::build(&header, &body).unwrap()
    };
    let mut frames = Vec::new();
    for slot in 0..64 {
        let value = Value::Bytes(vec![slot as u8; (slot % 40) as usize]);
        // Descending slots, so that the reply to Prepare has to be sorted.
        frames.push(frame(
            "Accept",
            vec![Value::Int(1), Value::Int(64 - slot), value],
        ));
        frames.push(frame("Prepare", vec![Value::Int(1), Value::Int(0)]));
        frames.push(frame("Prepare", vec![Value::Int(0), Value::Int(0)]));
        frames.push(frame(
            "Accept",
            vec![Value::Int(0), Value::Int(7), Value::Bytes(vec![1])],
        ));
    }
    frames
}

fn steady_state_allocates_nothing<M: Mode>(program: &Program, frames: &[Vec<u8>]) {
    let options = Options {
        records: true,
        ..Options::reproducible("self")
    };
    let mut process: Process<M> = Process::start(program, &options).unwrap();
    let mut ordinal = 0;
    let mut sent = 0;
    let mut round = |process: &mut Process<M>| {
        for frame in frames {
            ordinal += 1;
            match process.handle(&Input::new(ordinal, 0, frame)).unwrap() {
                Handled::Done { outputs, .. } => sent += outputs.count(),
                Handled::Unhandled(_) => {}
                Handled::Refused(refusal) => panic!("{refusal}"),
            }
        }
    };
    round(&mut process);
    round(&mut process);
    let before = ALLOCATIONS.get();
    round(&mut process);
    let after = ALLOCATIONS.get();
    assert_eq!(after - before, 0, "{}", M::NAME);
    assert_eq!(sent, 3 * 3 * 64);
}

#[test]
fn an_acceptor_whose_keys_exist_allocates_nothing_in_any_mode() {
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/examples/acceptor/acceptor.pasc"
    );
    let text = std::fs::read_to_string(path).unwrap();
    let source = SourceFile::new("acceptor.pasc", text);
    let program = pasc_lang::compile(&source).unwrap().program;
    let frames = frames(&program);
    steady_state_allocates_nothing::<Plain>(&program, &frames);
    steady_state_allocates_nothing::<Hardened>(&program, &frames);
}

#[test]
fn an_upgrade_frees_the_old_state_before_its_handler_rewrites_the_new_one() {
    let compile = |text: &str| {
        let source = SourceFile::new("rows.pasc", text.to_owned());
        pasc_lang::compile(&source).unwrap().program
    };
    let old = compile("state { rows: list<list<int>> = [[n for n in 0..64] for _ in 0..12_000] }");
    let new = compile(
        "state { rows: list<list<int>>, step: int = 1 }
        record Old { step: int = 0 }
        on upgrade(_old: Old) { for row in 0..rows.len() { for n in 0..64 { rows[row][n] += step } } } // intended: E0520",
    );
    let mut options = Options::reproducible("self");
    options.limits.instructions = 1 << 30;
    let snapshot = Process::<Plain>::start(&old, &options)
        .unwrap()
        .snapshot()
        .unwrap();
    BYTES.set(0);
    PEAK_BYTES.set(0);
    let recovery = Recovery::<Hardened>::new(&new, &options, &snapshot).unwrap();
    assert!(recovery.is_upgrade());
    recovery.finish(Released::Lost).unwrap();
    // Each lane needs its new copy and a log, both with room to grow. With the old copies, there would be more than six.
    let copies = PEAK_BYTES.get() as f64 / snapshot.len() as f64;
    assert!(copies < 6.0, "{copies}");
}
