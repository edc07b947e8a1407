//! Workloads for the tests: the repository's examples, and programs in a few lines.

use pasc_inject::{Workload, read_inputs};
use pasc_lang::SourceFile;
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

/// An example with its trace.
pub(crate) fn example(name: &str) -> Workload {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../examples")
        .join(name);
    let source = std::fs::read_to_string(folder.join(format!("{name}.pasc"))).unwrap();
    workload(name, &source, &folder.join("trace.jsonl"))
}

/// A program of the tests' own with its trace.
pub(crate) fn own_program(name: &str) -> Workload {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs");
    let source = std::fs::read_to_string(folder.join(format!("{name}.pasc"))).unwrap();
    workload(name, &source, &folder.join(format!("{name}.jsonl")))
}

/// A program with the lines of a trace.
pub(crate) fn program(name: &str, source: &str, trace: &str) -> Workload {
    // Tests that run at the same time use the same names.
    let path = scratch(&format!("{name}-{:?}.jsonl", std::thread::current().id()));
    std::fs::write(&path, trace).unwrap();
    workload(name, source, &path)
}

/// A file of the test's own.
pub(crate) fn scratch(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(std::process::id().to_string());
    std::fs::create_dir_all(&folder).unwrap();
    folder.join(name)
}

fn workload(name: &str, source: &str, trace: &Path) -> Workload {
    let beside = |key: &str| std::fs::read_to_string(trace.with_file_name(key)).ok();
    let source = SourceFile::new(format!("{name}.pasc"), source).with_used_files(beside);
    let program = pasc_lang::compile(&source)
        .unwrap_or_else(|e| panic!("{e:?}"))
        .program;
    let options = Options::reproducible(name);
    let inputs = read_inputs(&program, &options, trace).unwrap();
    Workload::new(&program, &options, inputs).unwrap()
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
