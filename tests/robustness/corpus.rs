//! Where mutations start: programs that the compiler makes, and frames that they understand.

use super::dice::Dice;
use pasc_lang::SourceFile;
use pasc_traces::random::{Random, Values};
use pasc_vm::frame::{self, Header};
use pasc_vm::types::{TypeId, TypeTable};
use pasc_vm::verify::Verified;
use pasc_vm::{Program, Value, file, wire};
use std::sync::LazyLock;

/// The sources of the examples, of the language's tests, and one with containers in containers.
const SOURCES: [(&str, &str); 17] = [
    (
        "acceptor.pasc",
        include_str!("../../examples/acceptor/acceptor.pasc"),
    ),
    (
        "counter.pasc",
        include_str!("../../examples/counter/counter.pasc"),
    ),
    (
        "lease.pasc",
        include_str!("../../examples/lease/lease.pasc"),
    ),
    (
        "coordinator.pasc",
        include_str!("../../examples/coordinator/coordinator.pasc"),
    ),
    (
        "gossip.pasc",
        include_str!("../../examples/gossip/gossip.pasc"),
    ),
    (
        "lww-store.pasc",
        include_str!("../../examples/lww-store/lww-store.pasc"),
    ),
    (
        "participant.pasc",
        include_str!("../../examples/participant/participant.pasc"),
    ),
    ("raft.pasc", include_str!("../../examples/raft/raft.pasc")),
    ("resp.pasc", include_str!("../../examples/resp/resp.pasc")),
    (
        "control.pasc",
        include_str!("../../lang/tests/programs/control.pasc"),
    ),
    (
        "durations.pasc",
        include_str!("../../lang/tests/programs/durations.pasc"),
    ),
    (
        "effects.pasc",
        include_str!("../../lang/tests/programs/effects.pasc"),
    ),
    (
        "expressions.pasc",
        include_str!("../../lang/tests/programs/expressions.pasc"),
    ),
    (
        "lists.pasc",
        include_str!("../../lang/tests/programs/lists.pasc"),
    ),
    (
        "sets.pasc",
        include_str!("../../lang/tests/programs/sets.pasc"),
    ),
    (
        "values.pasc",
        include_str!("../../lang/tests/programs/values.pasc"),
    ),
    ("nested.pasc", include_str!("nested.pasc")),
];

/// The address of the processes that are tested.
pub(crate) const OWN_ADDRESS: &str = "self";

/// The programs, with the invariants and tests of their sources; their source texts are left out.
static PROGRAMS: LazyLock<Vec<Program>> = LazyLock::new(|| {
    let compiled = SOURCES.iter().map(|(name, text)| {
        let source = SourceFile::new(*name, *text);
        let compiled = pasc_lang::compile_with(&source, pasc_lang::Options::with_tests)
            .unwrap_or_else(|errors| {
                let shown = errors.iter().map(|error| pasc_lang::render(error, &source));
                panic!("{}", shown.collect::<String>())
            });
        let mut program = compiled.program;
        program.debug.source_text.clear();
        program.debug.names.clear();
        // What is changed on purpose must not be refused at the start.
        program.digest = None;
        program
    });
    compiled.collect()
});

/// What the cases start from.
pub(crate) struct Corpus {
    programs: Vec<Verified<'static>>,
    files: Vec<Vec<u8>>,
}

impl Corpus {
    /// The files of the programs are made anew, the programs once for all.
    pub(crate) fn new() -> Corpus {
        let programs: Vec<Verified> = PROGRAMS
            .iter()
            .map(|program| Verified::new(program).expect("it is verified"))
            .collect();
        let files = programs
            .iter()
            .map(|program| file::write(program.program()).expect("memory"))
            .collect();
        Corpus { programs, files }
    }

    /// One of the programs.
    pub(crate) fn program(&self, dice: &mut Dice) -> Verified<'static> {
        self.programs[dice.below(self.programs.len() as u64) as usize]
    }

    /// The file of one of the programs.
    pub(crate) fn file(&self, dice: &mut Dice) -> &[u8] {
        &self.files[dice.below(self.files.len() as u64) as usize]
    }

    /// The files of all programs.
    pub(crate) fn files(&self) -> &[Vec<u8>] {
        &self.files
    }

    /// One of the sources.
    pub(crate) fn text(&self, dice: &mut Dice) -> &'static str {
        SOURCES[dice.below(SOURCES.len() as u64) as usize].1
    }
}

/// A frame with random fields for a random message of the program.
pub(crate) fn frame(program: &Program, dice: &mut Dice) -> Vec<u8> {
    let Some(message) = dice.pick(&program.messages) else {
        return Vec::new();
    };
    let mut body = Vec::new();
    let value = value(&program.types, message.record, dice);
    wire::encode_value(&program.types, message.record, &value, &mut body)
        .expect("the value is small and has the type of the message");
    let header = Header {
        fingerprint: program.types.fingerprint(message.record),
        incarnation: 0,
        number: 1,
        sender: dice
            .pick(&[&b"ann"[..], b"bob", b"self"])
            .unwrap_or(&&b"ann"[..]),
        destination: OWN_ADDRESS.as_bytes(),
    };
    frame::build(&header, &body).expect("the parts are small")
}

/// A random value of this type.
pub(crate) fn value(types: &TypeTable, ty: TypeId, dice: &mut Dice) -> Value {
    let addresses = ["ann", "bob", OWN_ADDRESS].map(str::to_owned);
    let values = Values {
        types,
        addresses: &addresses,
    };
    values.of(ty, &mut Random(dice.word()))
}
