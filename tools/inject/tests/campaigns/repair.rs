//! Repair: every bit of the state at rest, and new faults that meet old damage.

use crate::short_or_full;
use crate::workloads::{ADDER, ADDER_TRACE, example, example_parts, own_program, program};
use pasc_inject::{Change, Check, OldDamage, Place, Settings, is_intact, run};
use pasc_vm::process::{Batch, Hardened, Input, Location, Options, Owner, Process};
use pasc_vm::program::abi::ROOT;
use pasc_vm_probed as probed;
use pasc_vm_probed::probe::{Judged, Machine, Plan, session};

type Fault<'f> = &'f dyn Fn(&mut Process<Hardened>);

/// Runs an example with one fault before each input, and returns all that it sends and saves.
fn run_damaged(name: &str) -> impl FnMut(Fault, bool) -> (Batch, Vec<u8>) {
    let (program, options, inputs) = example_parts(name);
    let options = Options {
        records: true,
        ..options
    };
    let program = Box::leak(Box::new(program));
    let program = pasc_vm::verify::Verified::new(program).unwrap();
    move |damage, is_damaged| {
        let mut process = Process::<Hardened>::start_verified(program, &options).unwrap();
        process.enable_repair();
        let mut batch = Batch::default();
        for input in &inputs {
            damage(&mut process);
            let input = Input::new(input.ordinal, input.time, &input.frame);
            process.handle_batch([input], &mut batch).unwrap();
            process.scrub(0..usize::MAX).unwrap();
            let found = process.take_damage();
            assert!(found.len() <= usize::from(is_damaged), "{found:?}");
        }
        (batch, process.snapshot().unwrap())
    }
}

#[test]
#[ignore = "second tier: slow"]
fn any_bit_of_the_state_or_its_checksums_can_flip_before_each_input() {
    for name in ["acceptor", "lww-store", "participant"] {
        let mut run = run_damaged(name);
        let (right, snapshot) = run(&|_| {}, false);
        let words = u64::from_le_bytes(snapshot[16..24].try_into().unwrap()) as usize;
        let mut check = |what: String, damage: Fault| {
            let (batch, state) = run(damage, true);
            let is_right = batch.frames == right.frames && batch.records == right.records;
            assert!(is_right && state == snapshot, "{name}: {what}");
        };
        for copy in 0..2 {
            for word in 0..words {
                let first = (word * 7 + copy) as u32 % short_or_full(32, 1);
                for bit in (first..64).step_by(short_or_full(32, 1)) {
                    check(format!("copy {copy}, word {word}, bit {bit}"), &|process| {
                        process.flip(Location::State { copy, word }, bit);
                    });
                }
            }
            for (page, bit) in (0..words / 64).flat_map(|page| (0..64).map(move |bit| (page, bit)))
            {
                check(format!("copy {copy}, sum {page}, bit {bit}"), &|process| {
                    process.flip_checksum(copy, page, bit);
                });
            }
        }
    }
}

#[test]
fn damage_is_reported_with_its_variable_copy_and_bit() {
    let source = "
state {
    count: int = 7
    names: map<int, text> = {i: \"name {i}\" for i in 0..1000}
    notes: list<bytes> = [b\"abcdefgh\".repeat(40)]
}";
    let source = pasc_lang::SourceFile::new("owners.pasc", source);
    let program = pasc_lang::compile(&source).unwrap().program;
    let mut process = Process::<Hardened>::start(&program, &Options::reproducible("p")).unwrap();
    process.enable_repair();
    let words = process.copies()[0].to_vec();
    let holding = |bytes: &[u8; 8]| {
        words
            .iter()
            .rposition(|word| *word == u64::from_le_bytes(*bytes))
            .unwrap()
    };
    let variable = |name: &str| Owner::Variable(name.to_owned());
    for (word, owner) in [
        (4, Owner::Machine),
        (192, variable("count")),
        (holding(b"name 999"), variable("names")),
        (holding(b"abcdefgh"), variable("notes")),
        (words.len() - 1, Owner::Free),
    ] {
        process.flip(Location::State { copy: 1, word }, 13);
        process.scrub(0..usize::MAX).unwrap();
        let [damage] = process.take_damage()[..] else {
            panic!("one word is damaged");
        };
        assert_eq!((damage.word, damage.copy, damage.bit), (word, Some(1), 13));
        assert_eq!(process.owner(word, 100_000), owner);
    }
    let unsearched = Owner::OneOf(vec!["names".to_owned()]);
    assert_eq!(process.owner(holding(b"name 999"), 100), unsearched);

    // The same flip in both copies is noticed too, and stops the process.
    for copy in 0..2 {
        process.flip(Location::State { copy, word: 192 }, 0);
    }
    assert!(process.scrub(0..usize::MAX).is_err());
    assert_eq!(process.take_damage()[0].copy, None);
}

#[test]
#[ignore = "second tier: slow"]
fn no_new_fault_is_silent_after_old_damage_or_during_its_repair() {
    let workloads = [
        example("acceptor"),
        example("lww-store"),
        own_program("containers"),
    ];
    for (workload, seed) in workloads.into_iter().zip(0..) {
        let workload = workload.with_repair(seed).unwrap();
        let settings = Settings {
            samples: Some(short_or_full(2_000, 100_000)),
            ..Settings::default()
        };
        let report = run(&workload, &settings, &|_, _| {}).unwrap();
        assert_eq!(report.sdc_list, []);
        assert_eq!((report.missed, report.strangers), (0, Vec::new()));
    }
}

#[test]
#[ignore = "second tier: slow"]
fn every_fault_in_a_repair_is_caught() {
    let only = ["repair.", "checksum", "apply.", "value.read"];
    let settings = Settings {
        only: only.map(str::to_owned).to_vec(),
        ..Settings::default()
    };
    for seed in 0..short_or_full(4, 40) {
        let workload = program("adder", ADDER, ADDER_TRACE)
            .with_repair(seed)
            .unwrap();
        let report = run(&workload, &settings, &|_, _| {}).unwrap();
        assert_eq!(report.sdc_list, [], "seed {seed}");
        assert!(report.by_site.contains_key("repair"), "seed {seed}");
    }
}

#[test]
fn old_damage_and_the_same_flip_in_the_other_lane_need_the_comparison_of_reads() {
    let (program, options, inputs) = example_parts("counter");
    let program = postcard::from_bytes(&postcard::to_vec(&program).unwrap()).unwrap();
    let options = probed::Options::reproducible(&options.own_address);
    let input = probed::Input::new(inputs[0].ordinal, inputs[0].time, &inputs[0].frame);
    let start = || Machine::<probed::Hardened>::start(&program, &options).unwrap();
    let right = start().handle(&input);
    let (word, bit) = (ROOT as usize, 4);
    let old = OldDamage {
        copy: 0,
        word,
        in_checksum: false,
        bit,
    };
    let read = Place {
        side: 1,
        name: "value.read",
        index: 0,
    };
    for without in [None, Some(Check::StateRead)] {
        session::remove(without);
        let is_silent = |step| {
            let mut machine = start();
            machine.enable_repair([(input.ordinal, old)].into());
            let flip = pasc_inject::Fault::At(read, Change::Flip(bit as u8));
            session::inject(Plan::once(step, flip, 100_000));
            let end = machine.handle(&input);
            session::injected();
            matches!(&end, Judged::Done { record, .. } if end != right && is_intact(record))
        };
        assert_eq!((0..1000).any(is_silent), without.is_some());
    }
}
