//! The harness of the end-to-end tests in Rust: the real binary, folders for files, traces, and clusters of real nodes.

#![allow(
    dead_code,
    unused_imports,
    reason = "each test binary uses a part of it"
)]
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    reason = "a test may fail where it stands"
)]

mod caught_up;
mod cluster;
pub(crate) mod expectations;
mod running;
mod sockets;

pub(crate) use {caught_up::*, cluster::*, running::*, sockets::*};

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::LazyLock;

/// The modes of the command line.
pub(crate) const MODES: [&str; 2] = ["plain", "lockstep"];

/// How a command ended.
#[derive(Debug)]
pub(crate) struct Ran {
    pub(crate) code: i32,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl Ran {
    /// `out` lacks the line that ends the stdout of a failed run.
    pub(crate) fn of(output: Output) -> Ran {
        let code = output.status.code();
        let out = String::from_utf8(output.stdout).expect("the standard output is UTF-8");
        let outputs = out
            .strip_suffix(pasc_traces::FAILURE_LINE)
            .filter(|_| code != Some(0));
        Ran {
            code: code.expect("the command was not killed by a signal"),
            out: outputs.unwrap_or(&out).to_owned(),
            err: String::from_utf8(output.stderr).expect("the standard error is UTF-8"),
        }
    }

    /// The last line for people.
    pub(crate) fn summary(&self) -> &str {
        self.err.lines().last().unwrap_or("")
    }
}

#[track_caller]
pub(crate) fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "no `{part}` in: {text}");
}

/// The root of the repository.
pub(crate) fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// The path of the command under test: `PASC`, from the root of the repository, or else the one that Cargo built with this test.
pub(crate) fn executable() -> &'static str {
    static PATH: LazyLock<String> = LazyLock::new(|| {
        let Some(chosen) = std::env::var_os("PASC") else {
            return env!("CARGO_BIN_EXE_pasc").to_owned();
        };
        let path = root().join(chosen);
        // Some tests put its folder on the `PATH` of a shell.
        assert!(
            path.is_file() && path.ends_with("pasc"),
            "PASC must be a file named `pasc`, not {}",
            path.display()
        );
        text(&path)
    });
    &PATH
}

/// The command, to be run in the root of the repository.
pub(crate) fn command(args: &[&str]) -> Command {
    let mut command = Command::new(executable());
    command.args(args).current_dir(root()).stdin(Stdio::null());
    command.envs(throwaway());
    command
}

/// The environment in which servers may start without a state, and keep their keys out of the user's home.
pub(crate) fn throwaway() -> [(&'static str, &'static str); 2] {
    [
        ("PASC_THROWAWAY", "1"),
        ("XDG_STATE_HOME", env!("CARGO_TARGET_TMPDIR")),
    ]
}

/// Runs the command in the root of the repository.
pub(crate) fn pasc(args: &[&str]) -> Ran {
    Ran::of(command(args).output().expect("the command starts"))
}

/// Runs the command with bytes on its standard input.
pub(crate) fn pasc_with_input(args: &[&str], input: &[u8]) -> Ran {
    let mut child = command(args)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the command starts");
    let mut stdin = child.stdin.take().expect("there is a pipe");
    let input = input.to_vec();
    // The command may end before it has read everything.
    let feeder = std::thread::spawn(move || drop(stdin.write_all(&input)));
    let output = child.wait_with_output().expect("the command ends");
    feeder.join().expect("the input was written");
    Ran::of(output)
}

/// Whether `PASC_FULL` asks for the full form of long tests.
pub(crate) fn is_full() -> bool {
    std::env::var_os("PASC_FULL").is_some_and(|value| value == "1")
}

/// Fails a test that this system cannot run, unless `PASC_MAY_SKIP` allows that.
#[track_caller]
pub(crate) fn skip(why: &str) {
    assert!(
        std::env::var_os("PASC_MAY_SKIP").is_some(),
        "{why}. To skip the tests that this system cannot run, set PASC_MAY_SKIP=1"
    );
}

/// An empty folder for a test. The name must be unique within the caller's file.
#[track_caller]
pub(crate) fn folder(name: &str) -> PathBuf {
    let caller = Path::new(std::panic::Location::caller().file());
    let caller = caller.strip_prefix("tests").unwrap().with_extension("");
    let own = Path::new(env!("CARGO_TARGET_TMPDIR")).join(caller);
    let folder = own.join(name);
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).expect("the folder can be made");
    folder
}

/// Writes a file into a folder; its path as an argument.
pub(crate) fn file(folder: &Path, name: &str, content: impl AsRef<[u8]>) -> String {
    let path = folder.join(name);
    std::fs::write(&path, content).expect("the file can be written");
    text(&path)
}

/// Applies a `diff` block of a document, which must fit exactly one place.
pub(crate) fn patched(program: &str, diff: &str) -> String {
    let without = |sign| -> String {
        let lines = diff.lines().filter(|line| !line.starts_with(sign));
        let lines = lines.map(|line| line.get(1..).unwrap_or(""));
        lines.flat_map(|line| [line, "\n"]).collect()
    };
    let (old, new) = (without('+'), without('-'));
    assert_eq!(program.matches(&old).count(), 1, "{diff}");
    program.replace(&old, &new)
}

/// Copies a folder, without its hidden subfolders.
pub(crate) fn copy_folder(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("the folder can be made");
    for entry in std::fs::read_dir(from).expect("the example is there") {
        let name = entry.expect("an entry").file_name();
        let (from, to) = (from.join(&name), to.join(&name));
        if from.is_file() {
            std::fs::copy(from, to).expect("the file can be copied");
        } else if !name.to_string_lossy().starts_with('.') {
            copy_folder(&from, &to);
        }
    }
}

/// Splits a command line at its spaces, except within single quotes.
pub(crate) fn split_words(line: &str) -> Vec<String> {
    let mut is_quoted = false;
    let words = line.split(|character| {
        is_quoted ^= character == '\'';
        character == ' ' && !is_quoted
    });
    words
        .filter(|word| !word.is_empty())
        .map(|word| word.replace('\'', ""))
        .collect()
}

/// The names of the examples that have a file of this name.
pub(crate) fn examples_with(file: &str) -> Vec<String> {
    let entries = root()
        .join("examples")
        .read_dir()
        .expect("there are examples");
    let names = entries.map(|entry| {
        entry
            .expect("an entry")
            .file_name()
            .into_string()
            .expect("text")
    });
    let mut names = Vec::from_iter(names.filter(|name| root().join(in_home(name, file)).is_file()));
    names.sort();
    assert!(names.len() >= 12, "{names:?}");
    names
}

/// The folder of an example or a server.
pub(crate) fn home(name: &str) -> String {
    let is_server = root().join("servers").join(name).is_dir();
    format!("{}/{name}", if is_server { "servers" } else { "examples" })
}

/// The path of a file in that folder.
pub(crate) fn in_home(name: &str, file: &str) -> String {
    format!("{}/{file}", home(name))
}

/// The path of the main program in that folder.
pub(crate) fn program_of(name: &str) -> String {
    in_home(name, &format!("{name}.pasc"))
}

/// Copies an example into a folder, without the data that running it has left.
pub(crate) fn copy_example(name: &str, folder: &Path) {
    copy_folder(&root().join(home(name)), &folder.join(name));
}

/// Like [`copy_example`], for a server.
pub(crate) fn copy_server(name: &str, folder: &Path) {
    copy_folder(&root().join("servers").join(name), &folder.join(name));
}

/// A text as `>` writes it in Windows PowerShell: UTF-16 with a byte order mark and `\r\n`.
pub(crate) fn as_powershell_saves(text: &str) -> Vec<u8> {
    let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

/// A path as an argument.
pub(crate) fn text(path: &Path) -> String {
    path.to_str().expect("paths of tests are text").to_owned()
}

/// The content of a file of the repository.
pub(crate) fn content(path: &str) -> String {
    std::fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// A record of a binary trace, as `docs/reference/wire-format.md` describes it.
#[derive(Clone, Debug)]
pub(crate) struct Record {
    pub(crate) ordinal: u64,
    pub(crate) time: u64,
    pub(crate) kind: u8,
    pub(crate) frame: Vec<u8>,
    pub(crate) crc: u32,
}

/// The records of a binary trace.
pub(crate) fn records(trace: &[u8]) -> Vec<Record> {
    assert_eq!(&trace[..8], b"PSCF\x01\0\0\0", "the header");
    let mut rest = &trace[8..];
    let mut records = Vec::new();
    while !rest.is_empty() {
        let length = u32::from_le_bytes(rest[..4].try_into().unwrap()) as usize;
        let (record, after) = rest.split_at(length);
        records.push(Record {
            ordinal: u64::from_le_bytes(record[4..12].try_into().unwrap()),
            time: u64::from_le_bytes(record[12..20].try_into().unwrap()),
            kind: record[20],
            frame: record[21..length - 4].to_vec(),
            crc: u32::from_le_bytes(record[length - 4..].try_into().unwrap()),
        });
        rest = after;
    }
    records
}

/// The binary trace of records.
pub(crate) fn binary(records: &[Record]) -> Vec<u8> {
    let mut trace = b"PSCF\x01\0\0\0".to_vec();
    for record in records {
        trace.extend((25 + record.frame.len() as u32).to_le_bytes());
        trace.extend(record.ordinal.to_le_bytes());
        trace.extend(record.time.to_le_bytes());
        trace.push(record.kind);
        trace.extend(&record.frame);
        trace.extend(record.crc.to_le_bytes());
    }
    trace
}

/// The binary trace of an example.
pub(crate) fn example_records(name: &str, folder: &Path) -> Vec<Record> {
    let program = program_of(name);
    let trace = in_home(name, "trace.jsonl");
    let output = text(&folder.join(format!("{name}.frames")));
    let ran = pasc(&["trace", "convert", &program, &trace, &output]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    records(&std::fs::read(output).unwrap())
}

/// Checks that the simulator passes each story in a folder of the repository.
pub(crate) fn replay_stories(folder: &str) {
    let files = std::fs::read_dir(root().join(folder)).unwrap();
    let mut files: Vec<_> = files.map(|entry| entry.unwrap().path()).collect();
    files.sort();
    assert!(!files.is_empty());
    for file in files {
        let ran = pasc(&["sim", "--replay", &text(&file)]);
        assert_eq!(ran.code, 0, "{}: {}", file.display(), ran.err);
    }
}
