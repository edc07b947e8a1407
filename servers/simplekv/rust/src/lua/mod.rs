//! Redis's Lua scripts as the extension `lua`, which `servers/simplekv/clients/scripts.pasc` calls.
//!
//! The extension knows no commands. When a script calls one, it returns the command to the program, and the program
//! calls it again with the reply. A request begins with a letter, followed by values in RESP:
//!
//! | request | values |
//! | --- | --- |
//! | `C` compile | steps allowed, source |
//! | `S` start | steps allowed, source, name, the client's protocol, random seed, keys, arguments |
//! | `L` long start | steps allowed with overtime for a `for` loop or much data, and the values of `S` |
//! | `R` resume | the reply to a command |
//! | `A` again | further steps allowed; the result is the command that the script waits for |
//!
//! A result starts with a one-letter tag and the number of steps so far (eight bytes, big-endian). The rest depends on the tag:
//!
//! | result | bytes |
//! | --- | --- |
//! | `C` command | the version of RESP for the reply in one byte, and the command |
//! | `D` done | the reply for the client; nothing after compiling without an error |
//! | `F` failed | an error reply; the script has reached a limit, and its commands should be undone |
//!
//! The steps include those that the program takes for the commands.

mod bulk;
mod libraries;
mod overtime;
mod resp;
mod sandbox;
mod script;
mod settings;

use bulk::Bulk;
use overtime::Overtime;
use pasc_vm::extension::{Error, Extension};
use resp::Reader;
use sandbox::{Image, Limit, Progress, Sandbox};
use std::collections::HashMap;

/// This many of Lua's basic blocks take about as long as a step of the machine.
const BLOCKS_PER_STEP: u64 = 2;
/// The cache of compiled scripts starts over at this size.
const CACHE_BYTES: usize = 32 << 20;

/// Offers the extension `lua` to the processes of this host.
pub fn register() {
    pasc_vm::extension::register("lua", Scripts::default);
}

/// One lane's instance of the extension.
#[derive(Default)]
pub(crate) struct Scripts {
    /// Created for the first script.
    interpreter: Option<Interpreter>,
    /// The lane's fuel when the current script started, and the fuel at which it must stop.
    start_fuel: u64,
    end_fuel: u64,
    overtime: Overtime,
    bulk: Bulk,
    /// The lane's fuel when the script last asked for a command, and the size of that command.
    command: (u64, usize),
    is_paused: bool,
}

impl Extension for Scripts {
    fn reset(&mut self) {
        self.is_paused = false;
    }

    fn call(&mut self, input: &[u8], fuel: &mut u64) -> Result<Vec<u8>, Error> {
        let (request, mut values) = match input {
            [request @ (b'C' | b'S' | b'L'), rest @ ..] => (*request, Reader(rest)),
            [request @ (b'R' | b'A'), rest @ ..] if self.is_paused => (*request, Reader(rest)),
            _ => return Err(Error::BadArgument),
        };
        let interpreter = match &mut self.interpreter {
            Some(interpreter) => interpreter,
            empty => empty.insert(Interpreter::new().ok_or(Error::OutOfMemory)?),
        };
        if matches!(request, b'C' | b'S' | b'L') {
            // The program needs some fuel to finish the message.
            let mut next_steps = || values.integer().min(*fuel / 2);
            let most_steps = if request == b'L' { next_steps() } else { 0 };
            let steps = next_steps();
            self.start_fuel = *fuel;
            self.end_fuel = *fuel - steps;
            self.overtime = Overtime::new(steps, *fuel - most_steps);
            self.bulk = Bulk::new(most_steps.saturating_sub(steps));
        }
        let source = match request {
            b'A' | b'R' => &[][..],
            _ => values.bulk(),
        };
        let (asked_at, command_bytes) = self.command;
        let further_steps = match request {
            b'A' => values.integer(),
            b'R' => {
                let bytes = command_bytes + values.0.len();
                self.bulk.earn(bytes, asked_at.saturating_sub(*fuel))
            }
            _ => self.bulk.earn(values.0.len(), 0),
        };
        self.end_fuel = self
            .end_fuel
            .saturating_sub(further_steps)
            .max(self.start_fuel / 2);
        let mut allowed = fuel
            .saturating_sub(self.end_fuel)
            .saturating_mul(BLOCKS_PER_STEP);
        let mut blocks = allowed;
        let mut progress = match request {
            b'A' => Ok(Progress::Paused),
            b'R' => interpreter.sandbox.resume(values.0, &mut blocks),
            _ => interpreter.start(source, (request != b'C').then_some(values.0), &mut blocks),
        };
        while progress == Err(Limit::Time) && interpreter.has_started {
            let left = *fuel - allowed / BLOCKS_PER_STEP;
            let Some(steps) = self.overtime.grant(left, interpreter.sandbox.rounds_left()) else {
                break;
            };
            self.end_fuel = left - steps;
            blocks = steps * BLOCKS_PER_STEP;
            allowed += blocks;
            progress = interpreter.sandbox.prolong(&mut blocks);
        }
        let (letter, bytes) = match progress {
            Ok(Progress::Paused) => (b'C', interpreter.sandbox.output()),
            Ok(Progress::Done) => (b'D', interpreter.sandbox.output()),
            Err(limit) => (b'F', error_reply(limit)),
        };
        // Where exactly a script runs out depends on the cache.
        let used = if progress == Err(Limit::Time) {
            allowed
        } else {
            allowed - blocks
        };
        *fuel -= used.div_ceil(BLOCKS_PER_STEP);
        let steps = self.start_fuel.saturating_sub(*fuel).to_be_bytes();
        let result = [&[letter][..], &steps, bytes].concat();
        self.command = (*fuel, bytes.len());
        self.is_paused = progress == Ok(Progress::Paused);
        if !self.is_paused {
            interpreter.sandbox.clear();
        }
        Ok(result)
    }
}

fn error_reply(limit: Limit) -> &'static [u8] {
    match limit {
        Limit::Time => {
            b"-ERR The script took too long for `script_steps`. It was stopped, and has changed nothing\r\n"
        }
        Limit::Memory => {
            b"-ERR The script needed too much memory. It was stopped, and has changed nothing\r\n"
        }
        Limit::Stack => {
            b"-ERR The script nested too deeply. It was stopped, and has changed nothing\r\n"
        }
    }
}

struct Interpreter {
    sandbox: Sandbox,
    /// With the libraries, and no script.
    blank: Image,
    /// By source. A script pays for its compilation each time, so the cache cannot change a result.
    compiled: HashMap<Vec<u8>, Compiled>,
    cached_bytes: usize,
    /// Whether the current script is past its compilation.
    has_started: bool,
}

struct Compiled {
    image: Image,
    blocks: u64,
}

impl Interpreter {
    fn new() -> Option<Interpreter> {
        let (mut sandbox, empty) = Sandbox::new()?;
        sandbox.start(&empty, script::set_up);
        let mut unlimited = u64::MAX;
        sandbox.resume(&[], &mut unlimited).ok()?;
        Some(Interpreter {
            blank: sandbox.save(),
            sandbox,
            compiled: HashMap::new(),
            cached_bytes: 0,
            has_started: false,
        })
    }

    /// Compiles a script, and runs it if there is an input for it.
    fn start(
        &mut self,
        source: &[u8],
        input: Option<&[u8]>,
        blocks: &mut u64,
    ) -> Result<Progress, Limit> {
        self.sandbox.clear();
        self.has_started = false;
        let compiled = match self.compiled.get(source) {
            Some(compiled) => {
                *blocks = blocks.checked_sub(compiled.blocks).ok_or(Limit::Time)?;
                compiled
            }
            None => {
                let before = *blocks;
                self.sandbox.start(&self.blank, script::compile);
                self.sandbox.resume(source, blocks)?;
                if !self.sandbox.output().is_empty() {
                    return Ok(Progress::Done);
                }
                self.remember(source, before - *blocks);
                &self.compiled[source]
            }
        };
        let Some(input) = input else {
            return Ok(Progress::Done);
        };
        self.has_started = true;
        self.sandbox.start(&compiled.image, script::run);
        self.sandbox.resume(input, blocks)
    }

    fn remember(&mut self, source: &[u8], blocks: u64) {
        let image = self.sandbox.save();
        let size = source.len() + image.size();
        self.cached_bytes += size;
        if self.cached_bytes > CACHE_BYTES {
            self.compiled.clear();
            self.cached_bytes = size;
        }
        self.compiled
            .insert(source.to_vec(), Compiled { image, blocks });
    }
}

#[cfg(test)]
mod tests;
