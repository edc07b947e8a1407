//! Rust types against those of a program.

use crate::program;
use pasc_embed::{Error, Process, Program};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{HashMap, HashSet};
use std::fmt::Debug;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

const TYPES: &str = "record Peer { host: text, port: int, weight: int = 7 }
enum Link { Down, Up(Peer), Slow(int, text) }";

#[derive(Serialize, Deserialize, PartialEq, Debug)]
struct Echo<T> {
    value: T,
}

#[derive(Serialize, Deserialize, PartialEq, Debug)]
struct Peer<Port> {
    port: Port,
    host: Ipv4Addr,
}

#[derive(Serialize, Deserialize, PartialEq, Debug)]
enum Link<Port> {
    Slow(i8, String),
    Up(Peer<Port>),
    Down,
}

fn echo(ty: &str) -> Program {
    program(&format!(
        "{TYPES}\nmessage Echo {{ value: {ty} }}\non Echo(m) {{ reply m }}"
    ))
}

fn round_trip<T: Serialize + DeserializeOwned + PartialEq + Debug>(ty: &str, value: T) {
    let message = Echo { value };
    assert_eq!(
        Process::start(echo(ty)).unwrap().call(&message),
        Ok(message)
    );
}

fn refusal<Request: Serialize + DeserializeOwned, Reply: DeserializeOwned + PartialEq>(
    program: Program,
) -> String {
    Process::<Request, Reply>::start(program)
        .err()
        .unwrap()
        .to_string()
}

#[test]
fn every_type_comes_back_unchanged() {
    #[derive(Serialize, Deserialize, PartialEq, Debug)]
    struct Id(u64);
    round_trip(
        "(int, int, bool, float)",
        (i64::MIN, Id(3), true, f64::INFINITY),
    );
    round_trip("(text, address)", ("größe\0".to_owned(), "a".to_owned()));
    round_trip("(bytes, bytes)", (vec![0u8, 255], [1u8, 2, 3]));
    round_trip(
        "(duration, duration)",
        (Duration::from_micros(1_000_001), -5),
    );
    round_trip(
        "list<option<option<int>>>",
        vec![None, Some(None), Some(Some(1))],
    );
    round_trip("ordered_set<int>", (0..1000).collect::<HashSet<_>>());
    round_trip(
        "map<(int, bool), list<int>>",
        HashMap::from([((2, true), vec![1]), ((1, false), vec![])]),
    );
    let peer = Peer {
        port: 80,
        host: Ipv4Addr::LOCALHOST,
    };
    round_trip(
        "list<Link>",
        vec![Link::Down, Link::Up(peer), Link::Slow(-1, "x".to_owned())],
    );
}

#[test]
fn a_type_that_does_not_fit_is_refused_at_the_start() {
    #[derive(Serialize, Deserialize, PartialEq)]
    struct Typo {
        hosts: Option<String>,
    }
    #[derive(Serialize, Deserialize, PartialEq)]
    enum Few {
        Down,
    }
    #[derive(Serialize, Deserialize, PartialEq)]
    enum Any {
        Echo,
    }
    for (found, expected) in [
        (
            refusal::<Echo<HashMap<Ipv4Addr, (i64, Option<Link<bool>>)>>, Any>(echo(
                "map<text, (int, option<Link>)>",
            )),
            "Echo.value.Up.port: the program has `int`, but Rust has a bool",
        ),
        (
            refusal::<Echo<Peer<u16>>, Echo<Typo>>(echo("Peer")),
            "Echo.value: the program has no field `hosts`; did you mean `host`?",
        ),
        (
            refusal::<Echo<Few>, Echo<Few>>(echo("Link")),
            "Echo.value: Rust lacks the variant `Up`",
        ),
        (
            refusal::<Echo<Any>, Any>(echo("Link")),
            "Echo.value: the program has no variant `Echo`",
        ),
        (
            refusal::<Echo<Vec<i64>>, Any>(echo("bytes")),
            "Echo.value: the program has `bytes`, but Rust has a sequence",
        ),
        (
            refusal::<Any, Any>(echo("int")),
            "Echo: Rust lacks the field `value`",
        ),
        (
            refusal::<Few, Any>(echo("int")),
            "the program has no message `Down`",
        ),
        (
            refusal::<i64, Any>(echo("int")),
            "i64: messages need a struct with named fields, or an enum",
        ),
        (
            refusal::<Echo<i64>, Any>(echo("int").param("size", 1)),
            "the program has no parameter `size`",
        ),
    ] {
        assert_eq!(found, expected);
    }
    assert!(refusal::<Any, Any>(Program::from_bytes(vec![1; 99])).starts_with("cannot load"));
}

#[test]
fn a_value_that_does_not_fit_names_its_field() {
    let mut process = Process::<Echo<u64>, Echo<u8>>::start(echo("int")).unwrap();
    let mut call = |value| process.call(&Echo { value });
    assert!(matches!(call(u64::MAX), Err(Error::Mismatch(it)) if it.starts_with("Echo.value: ")));
    assert!(matches!(call(256), Err(Error::UnexpectedReply(it)) if it.starts_with("Echo.value: ")));
    assert_eq!(call(255), Ok(Echo { value: 255 }));
    for sender in ["", "#node", "pasc-embed", &"a".repeat(64)] {
        assert!(matches!(
            process.send(sender, &Echo { value: 1 }),
            Err(Error::Mismatch(_))
        ));
    }
}

#[test]
fn a_fault_during_a_conversion_does_not_reach_the_caller() {
    static FAULT: AtomicI64 = AtomicI64::new(0);
    #[derive(Deserialize, PartialEq)]
    #[serde(from = "i64")]
    struct Fragile(i64);
    impl From<i64> for Fragile {
        fn from(value: i64) -> Fragile {
            Fragile(value ^ FAULT.swap(0, Ordering::SeqCst))
        }
    }
    let mut process = Process::<_, Echo<Fragile>>::start(echo("int")).unwrap();
    FAULT.store(16, Ordering::SeqCst);
    assert_eq!(process.call(&Echo { value: 1 }).unwrap().value.0, 1);
    assert_eq!(FAULT.load(Ordering::SeqCst), 0);
}

#[test]
fn a_process_starts_fires_timers_and_talks_to_itself() {
    let source = "param first: int\nmessage Echo { value: int }\ntimer soon
        on start { set soon in 0s }
        on timer soon { send self, Echo { value: first } }
        on Echo(m) { send \"ann\", m }";
    let mut process =
        Process::<Echo<i64>, Echo<i64>>::start(program(source).param("first", 9)).unwrap();
    assert_eq!(process.idle_time(), Some(Duration::ZERO));
    assert_eq!(process.call(&Echo { value: 1 }), Err(Error::NoReply));
    let values = [(); 3].map(|()| Some(process.poll_event().unwrap()?.message.value));
    assert_eq!(
        (values, process.idle_time()),
        ([Some(9), Some(1), None], None)
    );
}
