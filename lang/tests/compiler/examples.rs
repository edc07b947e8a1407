//! The examples: each stage of the compiler as a snapshot, and their tests on the
//! machine in every mode.

use pasc_lang::dump_tokens;

use crate::runner::run;
use crate::support::{compiled, example};

/// Those of which every stage is kept.
const EXAMPLES: [&str; 3] = ["acceptor", "counter", "lease"];

/// Those besides.
const MORE: [&str; 6] = [
    "coordinator",
    "gossip",
    "lww-store",
    "participant",
    "raft",
    "resp",
];

#[test]
fn tokens_of_the_examples() {
    for name in EXAMPLES {
        insta::assert_snapshot!(format!("tokens_{name}"), dump_tokens(&example(name)));
    }
}

/// Constants and code as the machine gets them, four words a line.
#[test]
fn bytecode_of_the_examples() {
    for name in EXAMPLES {
        let program = pasc_lang::compile(&example(name)).unwrap().program;
        let words = |words: &[u64]| {
            let lines = words.chunks(4).enumerate().map(|(index, line)| {
                let line: Vec<String> = line.iter().map(|word| format!("{word:016x}")).collect();
                format!("{:>5}  {}", 4 * index, line.join(" "))
            });
            lines.collect::<Vec<String>>().join("\n")
        };
        let (constants, code) = (words(&program.constants), words(&program.code));
        let text = format!("constants\n{constants}\ncode\n{code}\n");
        insta::assert_snapshot!(format!("bytecode_{name}"), text);
    }
}

#[test]
fn the_examples_have_no_warnings_and_pass_their_tests() {
    for name in EXAMPLES.into_iter().chain(MORE) {
        let compiled = compiled(&example(name));
        assert_eq!(compiled.warnings, [], "{name}");
        assert!(!compiled.tests.is_empty());
        for test in &compiled.tests {
            let result = run(&compiled.program, test);
            assert_eq!(result, Ok(()), "{name}: {}", test.name);
        }
    }
}

#[test]
fn compiling_twice_gives_the_same_program() {
    for name in EXAMPLES.into_iter().chain(MORE) {
        let source = example(name);
        assert_eq!(compiled(&source).program, compiled(&source).program);
    }
}
