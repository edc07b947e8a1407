//! The programs that people wrote for this project, on the evaluator: their tests pass there too, and the machine agrees
//! after every input. This shows that the evaluator covers the language as it is used.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use pasc_lang::SourceFile;
use pasc_traces::Whose;
use pasc_traces::jsonl::{self, Codec};
use pasc_vm::extension::{self, Extension};
use pasc_vm::frame::Frame;
use pasc_vm::wire;

use crate::compare::{Difference, Kind, Tally, compare_tests, with_test};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// The files below a folder whose names end in this way.
fn files(folder: &Path, ending: &str) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).unwrap();
    let mut paths: Vec<PathBuf> = entries.map(|it| it.unwrap().path()).collect();
    paths.retain(|path| !path.is_symlink());
    paths.sort();
    let found = paths.into_iter().flat_map(|path| match path.is_dir() {
        true => files(&path, ending),
        false => vec![path],
    });
    let found = found.filter(|path| path.to_string_lossy().ends_with(ending));
    found.collect()
}

fn read(path: &Path) -> SourceFile {
    let name = path.strip_prefix(root()).unwrap().to_string_lossy();
    let source = SourceFile::new(name, std::fs::read_to_string(path).unwrap());
    source.with_used_files(|used| std::fs::read_to_string(path.with_file_name(used)).ok())
}

fn programs(folder: &str) -> impl Iterator<Item = SourceFile> {
    let paths = files(&root().join(folder), ".pasc");
    paths.into_iter().map(|path| read(&path))
}

/// Compares all tests of these programs. At least `least` of them must have a specified result, which must be to pass
/// if `must_pass` is set.
fn check(sources: impl Iterator<Item = SourceFile>, must_pass: bool, least: usize) {
    let (mut total, mut specified, mut problems) = (Tally::default(), 0, Vec::new());
    for source in sources.filter(|it| it.text.lines().any(|line| line.starts_with("test \""))) {
        match compare_tests(&source) {
            Ok(tests) => {
                for (number, (tally, passes)) in (1..).zip(tests) {
                    if must_pass && passes == Some(false) {
                        problems.push(format!("{}: test {number} fails", source.name));
                    }
                    specified += usize::from(tally.unspecified.is_empty());
                    total.add(tally);
                }
            }
            Err(Difference { kind, .. }) if kind == Kind::Refused && !must_pass => {}
            Err(difference) => problems.push(format!("{}: {difference}", source.name)),
        }
    }
    let mut reasons = BTreeMap::new();
    for reason in total.unspecified {
        *reasons.entry(reason).or_insert(0) += 1;
    }
    let inputs = total.inputs;
    println!("{specified} whole tests and {inputs} inputs compared; inputs left out: {reasons:?}");
    assert!(problems.is_empty(), "{}", problems.join("\n\n"));
    assert!(specified >= least, "only {specified} tests were compared");
}

#[test]
fn the_tests_of_the_language_pass_on_the_evaluator() {
    let language = programs("tests/language").filter(|it| it.text.contains("// expect tests pass"));
    let others = programs("lang/tests/programs").chain(programs("stdlib"));
    check(language.chain(others), true, 300);
}

#[test]
fn the_programs_of_the_manual_pass_on_the_evaluator() {
    let pages = files(&root().join("docs"), ".md");
    let blocks = pages.iter().flat_map(|path| {
        let page = std::fs::read_to_string(path).unwrap();
        let blocks = page.split("```pasc\n").skip(1);
        let blocks =
            blocks.map(|rest| SourceFile::new("page.pasc", rest.split("```").next().unwrap()));
        blocks.collect::<Vec<_>>()
    });
    // Some blocks are only a part of a program.
    check(blocks.filter(|it| pasc_lang::trees(it).is_ok()), true, 15);
}

/// Lets SimpleKV start. The evaluator leaves out the inputs that run a script.
struct NoScripts;

impl Extension for NoScripts {
    fn call(&mut self, _: &[u8], _: &mut u64) -> Result<Vec<u8>, extension::Error> {
        panic!("the machine runs a script, but the evaluator does not")
    }
}

/// The servers take minutes to compile, so they need `PASC_FULL=1`.
#[test]
#[ignore = "second tier: slow"]
fn the_tests_of_the_examples_pass_on_the_evaluator() {
    extension::register("lua", || NoScripts);
    let is_full = std::env::var("PASC_FULL").is_ok_and(|value| value == "1");
    let is_server = |it: &SourceFile| it.name.contains("simplekv") || it.name.contains("zookeeper");
    let examples = programs("examples")
        .chain(programs("servers"))
        .filter(|it| is_full || !is_server(it));
    check(examples, true, 50);
}

#[test]
#[ignore = "second tier: slow"]
fn the_evaluator_has_the_runtime_errors_of_the_machine() {
    let traced = programs("tests/language").filter_map(|source| {
        let steps = steps_of_trace(&source)?;
        Some(with_test(&source, &steps))
    });
    check(traced, false, 40);
}

/// The messages in the `// input` lines of a file, as the steps of a test.
fn steps_of_trace(source: &SourceFile) -> Option<Vec<String>> {
    source.text.find("// input ")?;
    let program = &pasc_lang::compile_once(source, true).ok()?;
    let mut codec = Codec::new(Whose { program, own: "p" });
    let mut steps = Vec::from_iter(jsonl::starts(program).then(|| "start".to_string()));
    let mut time = 0;
    let lines = source.text.lines();
    for line in lines.filter_map(|line| line.strip_prefix("// input ")) {
        let Ok(Some(record)) = codec.read(line.as_bytes()) else {
            continue;
        };
        steps.push(format!("advance {}us", record.time.saturating_sub(time)));
        time = record.time;
        if let Ok(frame) = Frame::parse(&record.frame) {
            let ty = program.message_record(program.find_fingerprint(frame.fingerprint)?)?;
            let message = wire::decode_value(&program.types, ty, frame.body)?;
            let message = message.display(&program.types, ty);
            steps.push(format!("send {message} from {:?}", frame.sender));
        }
    }
    Some(steps)
}
