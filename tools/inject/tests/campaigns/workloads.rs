//! Workloads for the tests: the repository's examples, and programs in a few lines.

use pasc_inject::{Workload, WorkloadInput, read_inputs};
use pasc_lang::SourceFile;
use pasc_vm::Program;
use pasc_vm::process::Options;
use std::path::{Path, PathBuf};

/// The examples of the repository.
pub(crate) const EXAMPLES: [&str; 9] = [
    "acceptor",
    "coordinator",
    "counter",
    "gossip",
    "lease",
    "lww-store",
    "participant",
    "raft",
    "resp",
];

/// What a workload is made of.
type Parts = (Program, Options, Vec<WorkloadInput>);

/// An example with its trace.
pub(crate) fn example(name: &str) -> Workload {
    workload(example_parts(name))
}

pub(crate) fn example_parts(name: &str) -> Parts {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../examples")
        .join(name);
    let source = std::fs::read_to_string(folder.join(format!("{name}.pasc"))).unwrap();
    parts(name, &source, &folder.join("trace.jsonl"))
}

/// A program of the tests' own with its trace.
pub(crate) fn own_program(name: &str) -> Workload {
    workload(own_program_parts(name))
}

pub(crate) fn own_program_parts(name: &str) -> Parts {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs");
    let source = std::fs::read_to_string(folder.join(format!("{name}.pasc"))).unwrap();
    parts(name, &source, &folder.join(format!("{name}.jsonl")))
}

/// A program with the lines of a trace.
pub(crate) fn program(name: &str, source: &str, trace: &str) -> Workload {
    // Tests that run at the same time use the same names.
    let path = scratch(&format!("{name}-{:?}.jsonl", std::thread::current().id()));
    std::fs::write(&path, trace).unwrap();
    workload(parts(name, source, &path))
}

/// A file of the test's own.
pub(crate) fn scratch(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(std::process::id().to_string());
    std::fs::create_dir_all(&folder).unwrap();
    folder.join(name)
}

fn workload((program, options, inputs): Parts) -> Workload {
    Workload::new(&program, &options, inputs).unwrap()
}

fn parts(name: &str, source: &str, trace: &Path) -> Parts {
    let beside = |key: &str| std::fs::read_to_string(trace.with_file_name(key)).ok();
    let source = SourceFile::new(format!("{name}.pasc"), source).with_used_files(beside);
    let program = pasc_lang::compile(&source)
        .unwrap_or_else(|e| panic!("{e:?}"))
        .program;
    let options = Options::reproducible(name);
    let inputs = read_inputs(&program, &options, trace).unwrap();
    (program, options, inputs)
}

/// A program that a campaign goes through in a moment.
pub(crate) const ADDER: &str = "
message Add { by: int }
message Sum { sum: int }
state { sum: int = 0 }
on Add(m) {
    if m.by > 0 {
        sum += m.by
    }
    reply Sum { sum }
}
";

/// Two messages for it.
pub(crate) const ADDER_TRACE: &str = r#"{"from": "a", "type": "Add", "body": {"by": 7}}
{"from": "a", "type": "Add", "body": {"by": -1}}
"#;
