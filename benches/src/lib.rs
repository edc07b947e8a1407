//! What the benchmarks share: programs, their messages, and counting under callgrind.

pub mod callgrind;
pub mod machine;
pub mod replication;
pub mod works;

use pasc_lang::SourceFile;
use pasc_vm::frame::{self, Header};
use pasc_vm::{Program, Value, wire};

/// Compiles a source that has no errors.
pub fn compile(name: &str, text: &str) -> Program {
    let source = SourceFile::new(name, text);
    match pasc_lang::compile(&source) {
        Ok(compiled) => compiled.program,
        Err(diagnostics) => {
            diagnostics
                .iter()
                .for_each(|d| eprintln!("{}", pasc_lang::render(d, &source)));
            std::process::exit(1);
        }
    }
}

/// Compiles a file of the repository that has no errors, with the files that it uses.
pub fn compile_file(path: &str) -> Program {
    let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let read = |path: &std::path::Path| {
        std::fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
    };
    let path = root.join(path);
    let text = read(&path);
    let mut wanted = pasc_lang::used_files("", &text);
    let mut modules: Vec<SourceFile> = Vec::new();
    while let Some(key) = wanted.pop() {
        if modules.iter().all(|module| module.name != key) {
            let text = read(&path.with_file_name(&key));
            wanted.extend(pasc_lang::used_files(&key, &text));
            modules.push(SourceFile::new(key, text));
        }
    }
    let name = path
        .file_name()
        .map_or_else(String::new, |name| name.to_string_lossy().into_owned());
    let source = SourceFile::new(name, text).with_modules(modules);
    match pasc_lang::compile(&source) {
        Ok(compiled) => compiled.program,
        Err(diagnostics) => panic!("{}: {:?}", path.display(), diagnostics.first()),
    }
}

/// A frame for the process `self`.
pub fn message_from(from: &str, program: &Program, name: &str, fields: Vec<Value>) -> Vec<u8> {
    let id = program
        .find_message(name)
        .expect("the program has the message");
    let record = program.message_record(id).expect("messages are records");
    let mut body = Vec::new();
    wire::encode_value(&program.types, record, &Value::Record(fields), &mut body)
        .expect("the fields have their types");
    let header = Header {
        fingerprint: program.types.fingerprint(record),
        incarnation: 0,
        number: 1,
        sender: from.as_bytes(),
        destination: b"self",
    };
    frame::build(&header, &body).expect("the addresses are short")
}
