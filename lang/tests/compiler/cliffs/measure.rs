//! Runs each row on a fresh copy of the small and of the large state, and reads what it used from its reply.

use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::process::recovery::{Recovery, Released};
use pasc_vm::process::{Handled, Hardened, Input, Options, Process};
use pasc_vm::verify::Verified;
use pasc_vm::{Program, Value, wire};

use crate::costs::send;

/// Recursive rows must stay within the limit `call_depth` at the large size.
pub(super) const SIZES: [i64; 2] = [32, 512];

#[derive(Debug)]
pub(super) struct Used {
    pub(super) instructions: i64,
    pub(super) temporary_bytes: i64,
}

/// For each row and size, the cost or the runtime error.
pub(super) fn measure(program: &Program, rows: usize) -> Vec<[Result<Used, String>; 2]> {
    let verified = Verified::new(program).unwrap();
    let options = Options::reproducible("p");
    let filled = SIZES.map(|n| {
        let mut process = Process::start_verified(verified, &options).unwrap();
        send(&mut process, program, "Fill", &[n]);
        process.snapshot().unwrap()
    });
    let mut costs = Vec::new();
    for row in 0..rows {
        costs.push(filled.each_ref().map(|snapshot| {
            let recovery = Recovery::of_verified(verified, &options, snapshot).unwrap();
            let mut process = recovery.finish(Released::UpTo(0)).unwrap();
            run(&mut process, program, row)
        }));
    }
    costs
}

fn run(process: &mut Process<Hardened>, program: &Program, row: usize) -> Result<Used, String> {
    let record = |name: &str| {
        let message = program.find_message(name).unwrap();
        program.message_record(message).unwrap()
    };
    let request = record(&format!("Row{row}"));
    let mut body = Vec::new();
    wire::encode_value(
        &program.types,
        request,
        &Value::Record(Vec::new()),
        &mut body,
    )
    .unwrap();
    let number = process.last_input().0 + 1;
    let header = Header {
        fingerprint: program.types.fingerprint(request),
        incarnation: 0,
        number,
        sender: b"test",
        destination: b"p",
    };
    let frame = frame::build(&header, &body).unwrap();
    let input = Input::new(number, 0, &frame);
    let reply = match process.handle(&input) {
        Ok(Handled::Done { outputs, .. }) => Frame::parse(outputs.last().unwrap()).unwrap(),
        other => return Err(format!("{other:?}")),
    };
    let value = wire::decode_value(&program.types, record("Used"), reply.body).unwrap();
    if let Value::Record(fields) = &value
        && let [Value::Int(instructions), Value::Int(temporary_bytes), _] = fields[..]
    {
        return Ok(Used {
            instructions,
            temporary_bytes,
        });
    }
    Err(format!("unexpected reply {value:?}"))
}
