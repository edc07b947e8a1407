//! Checks the table of messages, and the other names and numbers that both halves know, against the `.pasc` files.
#![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]

use crate::service::calls::{ACKNOWLEDGE, DESCRIBE, MAILBOX, Outcome};
use crate::service::protocol::*;
use crate::service::switch::{ACTIONS, Rule};
use crate::service::{is_reserved, module};
use pasc_lang::SourceFile;
use pasc_vm::Program;
use pasc_vm::error::ErrorCode;
use pasc_vm::types::TypeId;
use std::path::Path;

#[expect(
    clippy::disallowed_methods,
    reason = "these tests compare the two halves"
)]
fn read(file: &str) -> Option<String> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../servers/paxos/service");
    std::fs::read_to_string(folder.join(file)).ok()
}

fn compile(text: String) -> Program {
    let source = SourceFile::new("main.pasc", text).with_used_files(read);
    pasc_lang::compile_once(&source, false).unwrap()
}

fn module() -> Program {
    compile(module::with_use("", module::FILES[0]))
}

fn assert_fields(program: &Program, record: TypeId, row: &Row) {
    let declared = program.types.fields(record).iter();
    let declared = declared.map(|it| format!("{}: {}", it.name, program.types.name(it.ty)));
    let listed = row.fields.iter().map(|(name, ty)| {
        let ty = ty
            .replace("short_", "")
            .replace('[', "list<")
            .replace(']', ">");
        format!("{name}: {ty}")
    });
    assert_eq!(
        Vec::from_iter(listed),
        Vec::from_iter(declared),
        "{}",
        row.name
    );
}

fn assert_declares(program: &Program, rows: &[Row]) {
    for row in rows {
        let message = program.find_message(row.name).expect(row.name);
        if row.usage != "named" {
            assert_fields(program, program.message_record(message).unwrap(), row);
        }
    }
}

#[test]
fn the_module_declares_its_messages_and_records_as_the_table_does() {
    let module = module();
    assert_declares(&module, ModuleMessage::ROWS);
    for row in RECORDS {
        let mut types = (0..module.types.len() as u32).map(TypeId);
        let record = types.find(|it| module.types.name(*it) == row.name);
        assert_fields(&module, record.expect(row.name), row);
    }
    for index in 0..module.messages.len() as u32 {
        let name = module.message_name(pasc_vm::program::MessageId(index));
        assert!(is_reserved(&name), "callers could send `{name}`");
    }
}

#[test]
fn the_gateway_declares_its_messages_as_the_table_does() {
    let gateway = compile(read("gateway.pasc").unwrap());
    assert_declares(&gateway, GatewayMessage::ROWS);
    for row in GatewayMessage::ROWS {
        assert!(
            gateway.find_fingerprint(row.fingerprint()).is_some(),
            "{}",
            row.name
        );
    }
}

#[test]
fn the_built_mail_program_is_current_and_declares_its_messages_as_the_table_does() {
    let name = "embedded_mail.pasc";
    let source = SourceFile::new(name, read(name).unwrap()).with_used_files(read);
    let compiled = pasc_lang::compile(&source).unwrap().program;
    let built = pasc_vm::file::read(crate::service::mail::BUILT).unwrap();
    assert!(
        built.identity() == compiled.identity(),
        "run `pasc build servers/paxos/service/{name} -o runtime/core/src/service/mail/mail.pascb`"
    );
    assert_declares(&built, MailMessage::ROWS);
}

#[test]
fn the_module_packs_a_ticket_as_the_table_does() {
    let entry = PascEntry {
        front: b"front",
        id: 1,
        version: 2,
        caller: b"ann",
        key: b"key",
        checksum: 3,
        fingerprint: 4,
        body: b"body",
    };
    let gateway = b"gateway";
    let packed = PascTicket { entry, gateway }.to_body();
    let text = format!(
        r#"invariant "packs alike" {{
            let entry = PascEntry {{ front: "front", id: 1, version: 2, caller: "ann", key: b"key", checksum: 3, fingerprint: 4, body: b"body" }}
            PascTicket {{ entry, gateway: "gateway" }}.pack() == b"{}"
        }}"#,
        String::from_iter(packed.iter().map(|it| format!("\\x{it:02x}")))
    );
    let program = compile(module::with_use(&text, module::FILES[0]));
    let options = pasc_vm::Options::reproducible("shop");
    let mode = pasc_host::config::ModeName::Plain;
    let mut machine = pasc_host::machine::Machine::start(mode, &program, &options).unwrap();
    let invariant = program
        .handlers
        .iter()
        .position(|it| it.name == "packs alike");
    assert_eq!(
        machine.holds(pasc_vm::program::HandlerId(invariant.unwrap() as u32)),
        Ok(true)
    );
}

#[test]
fn the_module_has_the_variables_that_rust_code_names() {
    let module = module();
    let variables = Vec::from_iter(
        module
            .types
            .fields(module.state_record)
            .iter()
            .map(|it| it.name.as_str()),
    );
    assert!(variables.iter().all(|it| it.starts_with(module::PREFIX)));
    for name in module::named_variables() {
        assert!(variables.contains(&name), "{name}");
    }
    assert!(crate::service::is_replicated(&module));
}

#[test]
fn both_halves_have_the_same_constants() {
    let assert_has = |file: &str, declaration: String| {
        let is_it = |line: &str| line.split("//").next().unwrap().trim_end() == declaration;
        assert!(
            read(file).unwrap().lines().any(is_it),
            "{file}: {declaration}"
        );
    };
    for (name, address) in [("host", HOST), ("own_gateway", OWN_GATEWAY)] {
        assert_has(
            "pasc_service.pasc",
            format!("const {name}: address = {address:?}"),
        );
    }
    let actions = ACTIONS
        .iter()
        .zip(0..)
        .map(|(name, number)| ("switching.pasc", *name, number));
    let numbers = [
        ("pasc_calls.pasc", "replied", Outcome::Replied as u64),
        ("pasc_calls.pasc", "silent", Outcome::Silent as u64),
        ("pasc_calls.pasc", "failed", Outcome::Failed as u64),
        ("pasc_calls.pasc", "refused", Outcome::Refused as u64),
        ("pasc_calls.pasc", "key_reused", Outcome::KeyReused as u64),
        ("pasc_calls.pasc", "outdated", Outcome::Outdated as u64),
        ("pasc_calls.pasc", "busy", Outcome::Busy as u64),
        ("pasc_calls.pasc", "full", Outcome::Full as u64),
        (
            "pasc_calls.pasc",
            "restored",
            crate::service::saved::RESTORED,
        ),
        ("pasc_calls.pasc", "describe", DESCRIBE),
        ("pasc_calls.pasc", "mailbox", MAILBOX),
        ("pasc_calls.pasc", "acknowledge", ACKNOWLEDGE),
        ("pasc_service.pasc", "needs_log", NEEDS_LOG),
        (
            "pasc_service.pasc",
            "out_of_fuel",
            ErrorCode::OutOfFuel as u64,
        ),
        (
            "pasc_service.pasc",
            "state_full",
            ErrorCode::StateFull as u64,
        ),
        ("switching.pasc", "certain", Rule::Certain as u64),
        ("switching.pasc", "released", Rule::Released as u64),
    ];
    for (file, name, number) in numbers.into_iter().chain(actions) {
        assert_has(file, format!("const {name}: int = {number}"));
    }
}
