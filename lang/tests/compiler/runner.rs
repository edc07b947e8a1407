//! Runs compiled programs and their tests on the machine. This runner shares no code with that of `pasc test`, and knows only the
//! simple steps.

use pasc_host::timers;
use pasc_lang::testing::{Action, Assertion, Expected, Operand, ProbeId, Script};
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::process::{Failure, Handled, Hardened, Input, Mode, Options, Plain, Process};
use pasc_vm::program::{HandlerId, HandlerKind};
use pasc_vm::timer::start_input;
use pasc_vm::{Program, Value, wire};

const OWN_ADDRESS: &str = "process";

/// A process under test and the frames that it sent and nobody expected yet.
struct Runner<'p, M: Mode> {
    program: &'p Program,
    test: &'p Script,
    own: &'p str,
    process: Process<M>,
    sent: Vec<Vec<u8>>,
    inputs: u64,
    time: u64,
    timers: timers::Timers,
}

/// Runs one test in every mode, all of which must agree. The error says what went wrong and on which line.
pub(crate) fn run(program: &Program, test: &Script) -> Result<(), String> {
    let plain = run_in::<Plain>(program, test);
    assert_eq!(plain, run_in::<Hardened>(program, test), "{}", test.name);
    plain
}

/// Runs one test in one mode.
pub(crate) fn run_in<M: Mode>(program: &Program, test: &Script) -> Result<(), String> {
    let own = test.own.as_deref().unwrap_or(OWN_ADDRESS);
    let mut options = Options::reproducible(own);
    options.params = test.params.clone();
    let process = Process::start(program, &options).map_err(|error| error.to_string())?;
    let mut runner: Runner<'_, M> = Runner {
        program,
        test,
        own,
        process,
        sent: Vec::new(),
        inputs: 0,
        time: 0,
        timers: timers::Timers::default(),
    };
    for step in &test.steps {
        let before = &program.debug.source_text[..step.span.start as usize];
        let line = 1 + before.matches('\n').count();
        runner
            .step(&step.action)
            .map_err(|error| format!("line {line}: {error}"))?;
    }
    Ok(())
}

impl<M: Mode> Runner<'_, M> {
    fn step(&mut self, step: &Action) -> Result<(), String> {
        match step {
            Action::Start => self.handle(&start_input())?,
            Action::Advance(Operand::Constant(micros)) => self.advance(*micros)?,
            Action::Send(probe, Operand::Constant(from)) => self.send(*probe, from)?,
            Action::Expect(expected, None) => self.expect(expected)?,
            Action::ExpectUnordered(all) => {
                for expected in all {
                    let sent = self.sent.clone();
                    let fits = (0..sent.len()).any(|at| {
                        self.sent = sent.clone();
                        let frame = self.sent.remove(at);
                        self.sent.insert(0, frame);
                        self.expect(expected).is_ok()
                    });
                    if !fits {
                        return Err(format!("nothing like {expected:?} was sent"));
                    }
                }
            }
            Action::ExpectNothing => {
                if let Some(frame) = self.sent.first() {
                    return Err(format!("expected nothing, found {}", self.show(frame)));
                }
            }
            Action::Assert(Assertion { probe, text, .. }) => self.holds(*probe, text)?,
            // The probe results in `true` unless it fails.
            Action::Evaluate(name, probe) => self.holds(*probe, &format!("let {name}"))?,
            other => return Err(format!("only `pasc test` runs {other:?}")),
        }
        Ok(())
    }

    fn holds(&mut self, probe: ProbeId, text: &str) -> Result<(), String> {
        let probed = self.process.probe(self.test.handler(probe));
        let (result, _) = probed.map_err(|error| error.to_string())?;
        if result != Some(1) {
            return Err(format!("`{text}` does not hold"));
        }
        Ok(())
    }

    /// The frame that a probe sends to the process itself.
    fn probed(&mut self, probe: ProbeId) -> Result<Vec<u8>, Failure> {
        let (_, mut outputs) = self.process.probe(self.test.handler(probe))?;
        Ok(outputs.next().unwrap().to_vec())
    }

    fn send(&mut self, probe: ProbeId, from: &str) -> Result<(), String> {
        let frame = self.probed(probe).map_err(|error| error.to_string())?;
        let parsed = Frame::parse(&frame).unwrap();
        let header = Header {
            fingerprint: parsed.fingerprint,
            incarnation: 0,
            number: self.inputs + 1,
            sender: from.as_bytes(),
            destination: self.own.as_bytes(),
        };
        let frame = frame::build(&header, parsed.body).unwrap();
        self.handle(&frame)
    }

    /// Lets time pass; what becomes due fires at its deadline.
    fn advance(&mut self, micros: u64) -> Result<(), String> {
        let end = self.time + micros;
        while let Some((deadline, order)) = self.timers.due(end) {
            let order = order.to_vec();
            self.timers.fired(&order);
            self.time = self.time.max(deadline);
            self.handle(&order)?;
        }
        self.time = end;
        Ok(())
    }

    fn handle(&mut self, bytes: &[u8]) -> Result<(), String> {
        self.inputs += 1;
        let input = Input::new(self.inputs, self.time, bytes);
        match self
            .process
            .handle(&input)
            .map_err(|error| error.to_string())?
        {
            Handled::Done { outputs, .. } => {
                for output in outputs {
                    if timers::Timers::is_order(output) {
                        self.timers.take(output);
                    } else {
                        self.sent.push(output.to_vec());
                    }
                }
            }
            Handled::Unhandled(_) => {}
            Handled::Refused(refusal) => return Err(refusal.to_string()),
        }
        for (index, handler) in self.program.handlers.iter().enumerate() {
            if handler.kind == HandlerKind::Invariant {
                let result = self.process.probe(HandlerId(index as u32));
                let (result, _) = result.map_err(|error| error.to_string())?;
                if result != Some(1) {
                    return Err(format!("the invariant \"{}\" does not hold", handler.name));
                }
            }
        }
        Ok(())
    }

    fn expect(&mut self, expected: &Expected) -> Result<(), String> {
        let Expected {
            message,
            probe,
            fields,
            to,
        } = expected;
        let message = *message;
        let to = match to {
            Some(Operand::Computed(_)) => {
                return Err("only `pasc test` computes a receiver".to_string());
            }
            Some(Operand::Constant(to)) => Some(to.as_str()),
            None => None,
        };
        if self.sent.is_empty() {
            return Err("expected a message, found nothing".to_string());
        }
        let frame = self.sent.remove(0);
        let found = Frame::parse(&frame).unwrap();
        let shown = self.show(&frame);
        if self.program.find_fingerprint(found.fingerprint) != Some(message) {
            return Err(format!("expected another message than {shown}"));
        }
        if to.is_some_and(|to| to != found.destination) {
            return Err(format!("expected another destination than that of {shown}"));
        }
        let Some(probe) = *probe else { return Ok(()) };
        let wanted = self.probed(probe).map_err(|error| error.to_string())?;
        let record = self.program.message_record(message).unwrap();
        let wanted = Frame::parse(&wanted).unwrap().body;
        let decode = |body| wire::decode_value(&self.program.types, record, body).unwrap();
        let (Value::Record(found), Value::Record(wanted)) = (decode(found.body), decode(wanted))
        else {
            unreachable!("messages are records");
        };
        if fields.iter().any(|&field| found[field] != wanted[field]) {
            return Err(format!("expected other fields than those of {shown}"));
        }
        Ok(())
    }

    fn show(&self, frame: &[u8]) -> String {
        let frame = Frame::parse(frame).unwrap();
        let message = self.program.find_fingerprint(frame.fingerprint).unwrap();
        let record = self.program.message_record(message).unwrap();
        let value = wire::decode_value(&self.program.types, record, frame.body).unwrap();
        format!(
            "{} to {}",
            value.display(&self.program.types, record),
            frame.destination
        )
    }
}
