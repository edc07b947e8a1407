//! Faults while the state of one version of a program is converted for the next one.

use crate::short_or_full;
use pasc_inject::catch_quietly;
use pasc_lang::SourceFile;
use pasc_vm_probed::frame::{Header, build};
use pasc_vm_probed::probe::session::{self, Plan};
use pasc_vm_probed::probe::{Change, Fault, Place};
use pasc_vm_probed::process::{Batch, Hardened, Input, Mode, Options, Outputs, Plain, Process};
use pasc_vm_probed::recovery::{Recovery, Released};
use pasc_vm_probed::{Program, Value, wire};
use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;

const OLD: &str = include_str!("../programs/bank.pasc");

const NEW: &str = include_str!("../programs/bank_2.pasc");

/// An upgrade has no limit on temporary memory, so a flipped size can ask for more than the machine has.
const MAX_BYTES: usize = 256 << 20;

thread_local! {
    /// Whether [`MAX_BYTES`] applies. Other tests must notice if a fault makes the machine ask for too much.
    static IS_BOUNDED: Cell<bool> = const { Cell::new(false) };
}

struct Bounded;

#[global_allocator]
static ALLOCATOR: Bounded = Bounded;

#[allow(unsafe_code, reason = "an allocator has no safe interface")]
// SAFETY: every block comes from `System` and goes back to it, and an allocator may refuse by returning null.
unsafe impl GlobalAlloc for Bounded {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        if layout.size() > MAX_BYTES && IS_BOUNDED.get() {
            return std::ptr::null_mut();
        }
        // SAFETY: the caller's guarantees are those that `System` needs.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: `alloc` got this block from `System`, with this layout.
        unsafe { System.dealloc(block, layout) }
    }
}

fn compile(text: &str) -> Program {
    let source = SourceFile::new("bank.pasc", text.to_owned());
    let program = pasc_lang::compile(&source).unwrap().program;
    postcard::from_bytes(&postcard::to_vec(&program).unwrap()).unwrap()
}

/// A snapshot of the old version, and the records after it.
fn history(program: &Program, options: &Options) -> (Vec<u8>, Vec<u8>) {
    let mut process: Process<Plain> = Process::start(program, options).unwrap();
    let snapshot = process.snapshot().unwrap();
    let record = program.message_record(program.find_message("Pay").unwrap());
    let mut batch = Batch::default();
    for (ordinal, (owner, coins)) in [("zoe", 5), ("ann", 6)].into_iter().enumerate() {
        let fields = vec![Value::Text(owner.to_owned()), Value::Int(coins)];
        let mut body = Vec::new();
        let (types, record) = (&program.types, record.unwrap());
        wire::encode_value(types, record, &Value::Record(fields), &mut body).unwrap();
        let header = Header {
            fingerprint: types.fingerprint(record),
            incarnation: 0,
            number: 0,
            sender: b"ann",
            destination: b"bank",
        };
        let frame = build(&header, &body).unwrap();
        let input = Input::new(ordinal as u64 + 1, 1_000_000, &frame);
        assert_eq!(process.handle_batch([input], &mut batch), Ok(()));
    }
    (snapshot, batch.records)
}

/// What came of faults: how many stopped the upgrade or changed nothing, and those that gave another state under a
/// valid checksum.
#[derive(Default, Debug)]
struct Found {
    stopped: usize,
    masked: usize,
    silent: Vec<(u32, Place, u8)>,
}

fn campaign<M: Mode>(faults: usize) -> Found {
    let options = Options {
        records: true,
        ..Options::reproducible("bank")
    };
    let (old, new) = (compile(OLD), compile(NEW));
    let (snapshot, records) = history(&old, &options);
    let upgrade = || -> Option<Vec<u8>> {
        let mut recovery = Recovery::<M>::new(&new, &options, &snapshot).ok()?;
        for record in Outputs::new(&records) {
            recovery.replay(record).ok()?;
        }
        let reached = Released::UpTo(recovery.epoch());
        recovery.finish(reached).ok()?.snapshot().ok()
    };
    session::record();
    let right = upgrade().unwrap();
    let recording = session::recorded();
    let budget = 4 * recording.points.len() as u64;
    assert!(recording.touches.len() > 1000, "the conversion is observed");
    let mut found = Found::default();
    let mut random = 1_u64;
    for _ in 0..faults {
        random ^= random << 13;
        random ^= random >> 7;
        random ^= random << 17;
        let (point, place) = recording.touches[random as usize % recording.touches.len()];
        let bit = (random >> 40) as u8 % 64;
        let fault = Fault::At(place, Change::Flip(bit));
        session::inject(Plan::once(u64::from(point), fault, budget));
        let made = catch_quietly(upgrade).flatten();
        session::injected();
        match made {
            None => found.stopped += 1,
            Some(made) if made == right => found.masked += 1,
            // Nobody accepts a snapshot whose checksum is wrong.
            Some(made) if Recovery::<M>::new(&new, &options, &made).is_err() => found.stopped += 1,
            Some(_) => found.silent.push((point, place, bit)),
        }
    }
    found
}

#[test]
#[ignore = "second tier: slow"]
fn no_fault_during_an_upgrade_is_silent() {
    let faults = short_or_full(1_000, 5_000);
    IS_BOUNDED.set(true);
    let plain = campaign::<Plain>(faults);
    let found = campaign::<Hardened>(faults);
    IS_BOUNDED.set(false);
    // The same faults do harm where nothing is compared.
    assert!(plain.silent.len() > faults / 100, "{}", plain.silent.len());
    assert!(found.silent.is_empty(), "{:?}", found.silent);
    assert!(found.stopped > faults / 100, "{found:?}");
}
