//! Files that released versions wrote must open whole.

use crate::common::{content, pasc, root};
use pasc_lang::SourceFile;
use pasc_run::snapshots::{difference::Style, listing};
use pasc_vm::process::{Handled, Hardened, Input, Mode, Options, Outputs, Plain, Process};
use pasc_vm::recovery::{RecoverError, Recovery, RecoveryError, Released};
use pasc_vm::timer::Order;
use pasc_vm::{Program, frame};

const RELEASES: [&str; 9] = [
    "c1da7af", "02bbb64", "f4d0b75", "f147907", "7fa589d", "836a23e", "736e08d", "cbc99bf",
    "6ff2be6",
];
const SOURCE: &str = "tests/released/notes.pasc";
const TRACE: &str = "tests/released/trace.jsonl";
/// The number of commits in `state/`, the initial values included.
const EPOCH: u64 = 10;

fn path(release: &str, name: &str) -> String {
    format!("tests/released/{release}/{name}")
}

fn bytes(release: &str, name: &str) -> Vec<u8> {
    std::fs::read(root().join(path(release, name))).unwrap()
}

fn compile(source: String) -> Program {
    let source = SourceFile::new("notes.pasc", source);
    pasc_lang::compile(&source).unwrap().program
}

fn built(release: &str) -> Program {
    pasc_vm::file::read(&bytes(release, "notes.pascb")).unwrap()
}

fn recover<M: Mode>(
    program: &Program,
    snapshot: &[u8],
    records: &[u8],
) -> Result<Process<M>, RecoverError> {
    let options = Options {
        records: true,
        ..Options::new("notes", [1, 2])
    };
    let mut recovery = Recovery::new(program, &options.sealed(), snapshot)?;
    Outputs::new(records).try_for_each(|record| recovery.replay(record))?;
    recovery.finish(Released::UpTo(EPOCH))
}

fn state<M: Mode>(program: &Program, process: &mut Process<M>) -> String {
    let state = process.state().unwrap();
    state.display(&program.types, program.state_record) + "\n"
}

#[test]
fn built_programs_and_binary_traces_give_the_same_outputs_and_state() {
    let expected = content("tests/released/expected.jsonl");
    for release in RELEASES {
        let trace = path(release, "trace.frames");
        for program in [SOURCE, &path(release, "notes.pascb")] {
            for mode in crate::common::MODES {
                let run = ["run", program, "--trace", &trace, "--mode", mode];
                let ran = pasc(&[&run[..], &["--state", "--invariants"]].concat());
                assert_eq!((ran.code, &ran.out), (0, &expected), "{run:?}: {}", ran.err);
            }
        }
        assert_eq!(pasc(&["trace", "verify", SOURCE, &trace]).code, 0);
        assert_eq!(pasc(&["trace", "compare", SOURCE, TRACE, &trace]).code, 0);
    }
}

#[test]
fn a_damaged_timer_of_the_first_release_is_not_repaired() {
    let program = compile(content(SOURCE));
    let records = crate::common::records(&bytes("c1da7af", "trace.frames"));
    let inputs = records.into_iter().map(|record| record.frame);
    let timers: Vec<_> = inputs.filter(|input| input.starts_with(b"PSCT")).collect();
    assert_eq!(timers.len(), 4);
    for timer in timers {
        let converted = pasc_vm::released::firing(&program, &timer).unwrap();
        assert_eq!(pasc_vm::released::firing(&program, &converted), None);
        for bit in 0..8 * timer.len() {
            let mut damaged = timer.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(pasc_vm::released::firing(&program, &damaged), None);
        }
    }
}

#[test]
fn a_built_program_holds_what_its_release_listed() {
    for release in RELEASES {
        let kept = content(&path(release, "notes.pascb.listing"));
        let program = built(release);
        assert_eq!(program.digest, Some(program.identity()));
        let compared = listing::compare(&kept, &program, Style::short(false));
        assert_eq!(compared, Ok(None), "{release}");
        let changed = kept.replacen("load_state ", "place      ", 1);
        let compared = listing::compare(&changed, &program, Style::short(false));
        assert!(matches!(compared, Ok(Some(_))), "{release}");
    }
}

#[test]
fn snapshots_and_records_give_the_whole_state_and_take_new_records() {
    let expected = content("tests/released/state.txt");
    for release in RELEASES {
        for program in [compile(content(SOURCE)), built(release)] {
            let snapshot = bytes(release, "state/snapshot");
            let mut records = bytes(release, "state/records");
            let mut plain = recover::<Plain>(&program, &snapshot, &records).unwrap();
            assert_eq!(state(&program, &mut plain), expected, "{release}");
            let mut process = recover::<Hardened>(&program, &snapshot, &records).unwrap();
            assert_eq!(state(&program, &mut process), expected, "{release}");

            let armed = process.armed_timers().unwrap();
            let deadline = |order| Order::parse(order).unwrap().0.now.deadline;
            let deadlines: Vec<u64> = Outputs::new(&armed).map(deadline).collect();
            assert_eq!(deadlines, [1500, 10_000, 1100, 9500, 1200, 7500, 9500]);
            for (ordinal, order) in (100..).zip(Outputs::new(&armed)) {
                let handled = process.handle(&Input::new(ordinal, 10_000, order));
                assert!(matches!(handled, Ok(Handled::Done { .. })), "{handled:?}");
                records.extend(process.record());
            }
            let after = state(&program, &mut process);
            assert!(after.starts_with("state { notes: {}, "), "{after}");
            for snapshot in [snapshot, process.snapshot().unwrap()] {
                let mut again = recover::<Hardened>(&program, &snapshot, &records).unwrap();
                assert_eq!(state(&program, &mut again), after, "{release}");
            }
        }
    }
}

#[test]
fn the_files_of_the_first_example_host_hold_its_notes() {
    let program = compile(content(SOURCE));
    let options = Options::new("notes", [1, 2]);
    let snapshot = bytes("c1da7af", "host/snapshot");
    let mut recovery = Recovery::<Hardened>::new(&program, &options, &snapshot).unwrap();
    for record in Outputs::new(&bytes("c1da7af", "host/records")) {
        recovery.replay(record).unwrap();
    }
    let epoch = u64::from_le_bytes(bytes("c1da7af", "host/released").try_into().unwrap());
    let mut process = recovery.finish(Released::UpTo(epoch)).unwrap();

    let armed = process.armed_timers().unwrap();
    let (ordinal, time) = process.last_input();
    let deadline = |order| Order::parse(order).unwrap().0.now.deadline;
    let within_a_day = Outputs::new(&armed).filter(|order| deadline(order) < time + 86_400_000_000);
    for (ordinal, order) in (ordinal + 1..).zip(within_a_day) {
        let handled = process.handle(&Input::new(ordinal, deadline(order), order));
        assert!(matches!(handled, Ok(Handled::Done { .. })), "{handled:?}");
    }
    let expected = concat!(
        r#"state { notes: {"größe": Note { content: Content.Number(-42), owner: "p1", tags: {b"\xff\x00"}, urgent: false }, "#,
        r#""!words": Note { content: Content.Words(["eins", "zwei", "三"]), owner: "p1", tags: {}, urgent: true }}, "#,
        r#"history: ["début", "put größe", "put brief", "put !words", "put due"], last: some(("due", 5)), ticks: 2, "#,
        r#"timer expire: {"größe": timer { deadline: 4704067200056929us, generation: 1 }, "#,
        r#""!words": timer { deadline: 4704067201260948us, generation: 5 }}, "#,
        r#"timer untag: {b"\xff\x00": timer { deadline: 4704067201861254us, generation: 7 }}, timer tick: {} }"#,
        "\n",
    );
    assert_eq!(state(&program, &mut process), expected);
}

#[test]
fn damaged_state_of_the_first_release_is_refused() {
    let program = compile(content(SOURCE));
    let snapshot = bytes("c1da7af", "state/snapshot");
    let records = bytes("c1da7af", "state/records");
    let flipped = |bytes: &[u8], at: usize| {
        let mut bytes = bytes.to_vec();
        bytes[at] ^= 1;
        bytes
    };
    let refusal =
        |snapshot: &[u8], records: &[u8]| recover::<Plain>(&program, snapshot, records).err();
    let damaged = Some(RecoverError::Data(RecoveryError::Damaged));
    for at in [8, 16, 24, snapshot.len() - 9, snapshot.len() - 1] {
        assert_eq!(refusal(&flipped(&snapshot, at), &records), damaged, "{at}");
        assert_eq!(refusal(&snapshot[..at], &records), damaged, "{at}");
    }
    let first = frame::length(&records).unwrap();
    for at in [8, 16, 24, 28, 32, 40, 48, first - 1] {
        assert_eq!(refusal(&snapshot, &flipped(&records, at)), damaged, "{at}");
    }
    let gap = refusal(&snapshot, &records[first..]);
    assert!(matches!(
        gap,
        Some(RecoverError::Data(RecoveryError::Gap { .. }))
    ));
}

#[test]
fn state_of_the_first_release_is_refused_by_a_program_with_other_variables() {
    let source = content(SOURCE);
    let changed = |old: &str, new: &str| {
        assert!(source.contains(old), "{old}");
        source.replacen(old, new, 1)
    };
    let notes = "    notes: map<text, Note>\n";
    let others = [
        content("examples/counter/counter.pasc"),
        content("examples/lease/lease.pasc"),
        changed(
            "    ticks: int = 0\n",
            "    ticks: int = 0\n    more: int = 0\n",
        ),
        changed(notes, "").replacen(
            "    ticks: int = 0\n",
            &format!("    ticks: int = 0\n{notes}"),
            1,
        ),
        changed("urgent: bool }", "urgent: bool, more: int = 0 }"),
    ];
    let (snapshot, records) = (
        bytes("c1da7af", "state/snapshot"),
        bytes("c1da7af", "state/records"),
    );
    for (index, other) in others.into_iter().enumerate() {
        let refusal = recover::<Hardened>(&compile(other), &snapshot, &records).err();
        assert_eq!(
            refusal,
            Some(RecoverError::Data(RecoveryError::Program)),
            "{index}"
        );
    }
}
