//! Extensions: an instance for each lane, with bounded work, and a gate that compares their effects.

use crate::short_or_full;
use crate::workloads::program;
use pasc_inject::{Settings, run};
use pasc_lang::SourceFile;
use pasc_vm::error::ErrorCode;
use pasc_vm::extension::{Error, Extension, register};
use pasc_vm::frame::{self, Header};
use pasc_vm::process::{Handled, Mode};
use pasc_vm::{Failure, Hardened, Input, Options, Plain, Process, Program};
use std::sync::atomic::{AtomicU8, Ordering};

/// Returns all the bytes of the current message so far.
#[derive(Default)]
struct Collect(Vec<u8>);

impl Extension for Collect {
    fn reset(&mut self) {
        self.0.clear();
    }

    fn call(&mut self, input: &[u8], fuel: &mut u64) -> Result<Vec<u8>, Error> {
        if input.is_empty() {
            return Err(Error::BadArgument);
        }
        *fuel = fuel.checked_sub(1_000).ok_or(Error::OutOfFuel)?;
        self.0.extend(input);
        Ok(self.0.clone())
    }
}

/// Breaks the rules: its result changes with every call in either lane.
struct Clock;

impl Extension for Clock {
    fn call(&mut self, _: &[u8], _: &mut u64) -> Result<Vec<u8>, Error> {
        static TICKS: AtomicU8 = AtomicU8::new(0);
        Ok(vec![TICKS.fetch_add(1, Ordering::Relaxed)])
    }
}

fn source(body: &str) -> String {
    register("collect", Collect::default);
    register("clock", || Clock);
    format!(
        "message Go {{}}\nmessage Got {{ data: bytes }}\nstate {{ last: bytes }}\non Go {{\n{body}\nreply Got {{ data: last }}\n}}"
    )
}

fn compile(body: &str) -> Program {
    let source = SourceFile::new("caller.pasc", source(body));
    pasc_lang::compile(&source).unwrap().program
}

/// Handles two messages.
fn handle<M: Mode>(body: &str) -> Result<(), Failure> {
    let program = compile(body);
    let mut process = Process::<M>::start(&program, &Options::reproducible("self")).unwrap();
    let record = program.message_record(program.find_message("Go").unwrap());
    for number in 1..=2 {
        let fingerprint = program.types.fingerprint(record.unwrap());
        let header = Header {
            fingerprint,
            incarnation: 0,
            number,
            sender: b"a",
            destination: b"self",
        };
        let frame = frame::build(&header, &[]).unwrap();
        let handled = process.handle(&Input::new(number, 0, &frame))?;
        assert!(matches!(handled, Handled::Done { .. }));
    }
    Ok(())
}

fn error_of(body: &str) -> ErrorCode {
    match handle::<Hardened>(body) {
        Err(Failure::Error(error)) => error.code,
        other => panic!("{other:?}"),
    }
}

#[test]
fn each_lane_has_an_instance_that_remembers_one_message() {
    let body = r#"
        let _ = extension("collect", b"a")
        last = extension("collect", b"b")
        assert last == b"ab" and extension("collect", b"b") == b"abb"
    "#;
    assert_eq!(handle::<Plain>(body), Ok(()));
    assert_eq!(handle::<Hardened>(body), Ok(()));
}

#[test]
fn failures_are_runtime_errors() {
    assert_eq!(
        error_of(r#"last = extension("collect", b"")"#),
        ErrorCode::BadArgument
    );
    register("spend", || Spend);
    let calls = |count| format!(r#"for _ in 0..{count} {{ last = extension("spend", b"") }}"#);
    assert_eq!(handle::<Hardened>(&calls(40_000)), Ok(()));
    assert_eq!(error_of(&calls(50_000)), ErrorCode::OutOfFuel);
}

struct Spend;

impl Extension for Spend {
    fn call(&mut self, _: &[u8], fuel: &mut u64) -> Result<Vec<u8>, Error> {
        *fuel = fuel.saturating_sub(1_000);
        Ok(Vec::new())
    }
}

#[test]
fn a_result_that_differs_between_the_lanes_traps() {
    let body = r#"last = extension("clock", b"")"#;
    assert!(matches!(handle::<Hardened>(body), Err(Failure::Trap(_))));
}

#[test]
fn a_program_that_needs_a_missing_extension_is_refused() {
    let program = compile(r#"if last == b"x" { last = extension("missing", last) }"#);
    let stored = pasc_vm::file::read(&pasc_vm::file::write(&program).unwrap()).unwrap();
    assert_eq!(Vec::from_iter(stored.extensions()), ["missing"]);
    let refusal = Process::<Hardened>::start(&stored, &Options::reproducible("self")).err();
    assert!(
        refusal
            .unwrap()
            .to_string()
            .contains("needs the extension `missing`")
    );
    assert!(!register("collect", || Clock));
}

#[test]
fn no_fault_around_a_call_is_silent() {
    let source = source(r#"for _ in 0..2 { last = extension("collect", last + b"x") }"#);
    let trace = "{\"from\": \"a\", \"type\": \"Go\", \"body\": {}}\n".repeat(2);
    let workload = program("caller", &source, &trace);
    let settings = Settings {
        samples: short_or_full(Some(5_000), None),
        ..Settings::default()
    };
    let report = run(&workload, &settings, &|_, _| {}).unwrap();
    assert_eq!(report.sdc_list, []);
    assert!(report.counts.trapped > 250, "{:?}", report.counts);
}
