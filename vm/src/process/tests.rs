//! Starting and recovering a process with sealed options, and how it fails.

use super::*;
use crate::base::error::ErrorCode;
use crate::base::limits::Limits;
use crate::lane::{Lane, LaneParts};
use crate::process::recovery::{RecoverError, Recovery, Released};
use crate::program::types::{Field, Type, TypeTable};
use crate::program::{Debug, Lifetime, Param};

/// A program with a parameter and a variable, and nothing to do.
pub(crate) fn program() -> Program {
    let mut types = TypeTable::default();
    let int = types.intern(Type::Int).expect("a word");
    let mut record = |name: &str, field: &str| {
        let fields = vec![Field {
            name: field.to_owned(),
            ty: int,
        }];
        let name = name.to_owned();
        types
            .intern(Type::Record { name, fields })
            .expect("a record")
    };
    let params_record = record("Params", "weight");
    let state_record = record("State", "sum");
    Program {
        name: "p".to_owned(),
        types,
        params_record,
        params: vec![Param {
            name: "weight".to_owned(),
            ty: int,
            default: None,
        }],
        state_record,
        messages: Vec::new(),
        timers: Vec::new(),
        handlers: Vec::new(),
        functions: Vec::new(),
        packings: Vec::new(),
        constants: Vec::new(),
        code: Vec::new(),
        lifetime: Lifetime::default(),
        debug: Debug::default(),
        digest: None,
    }
}

pub(crate) fn options() -> Options {
    Options {
        params: vec![("weight".to_owned(), Value::Int(3))],
        ..Options::reproducible("self")
    }
}

type Change = fn(&mut Options);

/// A change of each part that the digest is over; none makes options that are wrong by themselves.
const CHANGES: [(&str, Change); 15] = [
    ("own_address", |o| o.own_address = "sely".to_owned()),
    ("its length", |o| o.own_address = "sel".to_owned()),
    ("incarnation", |o| o.incarnation ^= 1 << 63),
    ("a parameter", |o| o.params[0].1 = Value::Int(3 ^ 1 << 40)),
    ("parameters", |o| o.params.push(o.params[0].clone())),
    ("instructions", |o| o.limits.instructions ^= 1),
    ("call_depth", |o| o.limits.call_depth ^= 1),
    ("message_bytes", |o| o.limits.message_bytes ^= 1),
    ("outputs", |o| o.limits.outputs ^= 1),
    ("temporary_words", |o| o.limits.temporary_words ^= 1 << 20),
    ("state_words", |o| o.limits.state_words ^= 1 << 20),
    ("hash_key", |o| o.hash_key[0] ^= 1),
    ("the other half", |o| o.hash_key[1] ^= 1 << 63),
    ("random_seed", |o| o.random_seed ^= 1 << 17),
    ("records", |o| o.records = !o.records),
];

fn start<M: Mode>(options: &Options) -> Result<Process<M>, StartError> {
    Process::start(&program(), options)
}

fn recover<M: Mode>(options: &Options, snapshot: &[u8]) -> Result<Process<M>, RecoverError> {
    Recovery::new(&program(), options, snapshot)?.finish(Released::UpTo(1))
}

fn snapshot<M: Mode>(options: &Options) -> Vec<u8> {
    let mut process = start::<M>(options).expect("it starts");
    process.snapshot().expect("its copies are equal")
}

fn what_changed_since_is_refused<M: Mode>() {
    let snapshot = snapshot::<M>(&options().sealed());
    assert!(recover::<M>(&options().sealed(), &snapshot).is_ok());
    let trap = || StartError::Init(Failure::Trap(Trap::Constant));
    for (part, change) in CHANGES {
        let mut changed = options().sealed();
        change(&mut changed);
        assert_eq!(start::<M>(&changed).err(), Some(trap()), "{part}");
        let refused = recover::<M>(&changed, &snapshot).err();
        assert_eq!(refused, Some(RecoverError::Start(trap())), "{part}");
        assert!(start::<M>(&changed.sealed()).is_ok(), "{part}");
    }
    for bit in 0..32 {
        let mut changed = options().sealed();
        changed.digest = changed.digest.map(|digest| digest ^ 1 << bit);
        assert_eq!(start::<M>(&changed).err(), Some(trap()), "bit {bit}");
        let refused = recover::<M>(&changed, &snapshot).err();
        assert_eq!(refused, Some(RecoverError::Start(trap())), "bit {bit}");
    }
}

#[test]
fn what_changed_since_it_was_sealed_is_refused_in_every_mode() {
    what_changed_since_is_refused::<Plain>();
    what_changed_since_is_refused::<Hardened>();
}

#[test]
fn every_limit_is_sealed() {
    let sealed = options().sealed();
    for (name, default, ..) in Limits::TABLE {
        let mut changed = sealed.clone();
        changed.limits.set(name, default - 1).expect("a limit");
        assert!(sealed.is_as_sealed() && !changed.is_as_sealed(), "{name}");
    }
}

#[test]
fn bytes_that_go_from_one_part_to_the_next_change_the_digest() {
    let of = |address: &str, name: &str, value: &str| Options {
        params: vec![(name.to_owned(), Value::Text(value.to_owned()))],
        ..Options::reproducible(address)
    };
    let digests = [
        of("ab", "c", "d").sealed().digest,
        of("a", "bc", "d").sealed().digest,
        of("ab", "cd", "").sealed().digest,
    ];
    assert!(digests.iter().all(Option::is_some));
    assert!(digests[0] != digests[1] && digests[0] != digests[2] && digests[1] != digests[2]);
}

#[test]
fn the_heartbeat_is_not_sealed() {
    let mut options = options().sealed();
    options.heartbeat = Some(Arc::default());
    assert!(start::<Hardened>(&options).is_ok());
}

#[test]
fn options_that_no_host_sealed_are_taken_as_they_are() {
    let mut process = start::<Hardened>(&options()).expect("it starts");
    let snapshot = process.snapshot().expect("its copies are equal");
    assert!(recover::<Hardened>(&options(), &snapshot).is_ok());
}

/// Key and seed are of the state: a recovery has them from the snapshot, each copy its own.
#[test]
fn a_snapshot_goes_on_under_other_options_with_its_own_key_and_seed() {
    let words = |mut process: Process<Hardened>| {
        let copies = process.copies();
        copies.into_iter().map(<[u64]>::to_vec).collect::<Vec<_>>()
    };
    let before = start::<Hardened>(&options().sealed()).expect("it starts");
    let snapshot = snapshot::<Hardened>(&options().sealed());
    let mut other = options();
    other.params[0].1 = Value::Int(4);
    other.hash_key = [1, 2];
    other.random_seed = 3;
    let other = other.sealed();
    let after = recover::<Hardened>(&other, &snapshot).expect("it goes on");
    assert_eq!(words(after), words(before));
}

fn fail<M: Mode>(code: ErrorCode) -> Failure {
    let mut process = Process::<M>::start(&program(), &options()).expect("it starts");
    process.fail_input(code.into())
}

#[test]
fn an_error_that_the_lanes_have_not_met_is_a_trap() {
    let trap = Failure::Trap(Trap::Error);
    for code in ErrorCode::ALL {
        assert_eq!(fail::<Hardened>(*code), trap);
    }
    assert!(matches!(
        fail::<Plain>(ErrorCode::BadBound),
        Failure::Error(_)
    ));
}

#[test]
fn lanes_whose_memory_was_overwritten_alike_do_not_have_the_same_input() {
    let (program, options) = (program(), options().sealed());
    let parts = LaneParts {
        program: &program,
        options: &options,
    };
    for poison in [0, !0] {
        let [mut a, mut b] = [0, !0].map(|own| Lane::new(&parts, own).expect("a lane").0);
        assert!(a.has_same_input(&b));
        a.work.local.words.fill(poison);
        b.work.local.words.fill(poison);
        assert!(!a.has_same_input(&b));
    }
}

#[test]
fn a_wrong_request_to_reclaim_misleads_only_one_lane() {
    use crate::memory::{reclaim::Reclaim, state::SPARE_WORDS};
    let [eager, patient] = [0, 5_000].map(|least_words| Reclaim {
        least_words,
        is_urgent: true,
        merges: true,
    });
    let reclaim = |requests| {
        let mut process = Process::<Hardened>::start(&program(), &options()).expect("it starts");
        for copy in process.gate.parts_mut().1 {
            copy.overwrite(SPARE_WORDS as usize, &1_000u64.to_le_bytes());
        }
        assert_eq!(process.is_reclaim_due(&eager), Ok(true));
        process.reclaim(requests)
    };
    assert_eq!(reclaim([&patient; 2]), Ok(None));
    for requests in [[&eager, &patient], [&patient, &eager]] {
        assert_eq!(reclaim(requests), Err(Failure::Trap(Trap::State)));
    }
}
