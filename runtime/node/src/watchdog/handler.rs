//! The handler that the supervised loop is running. It is kept in atomics, so that a signal handler can name it.

use super::{system, threads};
use pasc_host::machine::Machine;
use pasc_vm::Program;
use pasc_vm::frame::Frame;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};

const NONE: usize = usize::MAX;
/// The kind of the input that starts a process. Messages have their fingerprint, and timers their number.
const START: u64 = u64::MAX;

/// The process, the kind of input, and the name of each handler.
static NAMES: OnceLock<Vec<(usize, u64, String)>> = OnceLock::new();
static PROCESS: AtomicUsize = AtomicUsize::new(NONE);
static KIND: AtomicU64 = AtomicU64::new(0);
static MARK: AtomicU64 = AtomicU64::new(0);
/// The address and size of the machine, which holds its registers and the instructions that it has left.
static MACHINE: [AtomicUsize; 2] = [AtomicUsize::new(0), AtomicUsize::new(0)];

/// Learns the names of the handlers from the address and the program of each process.
pub(crate) fn name_handlers<'p>(processes: impl Iterator<Item = (&'p str, &'p Program)>) {
    let mut names = Vec::new();
    for (process, (address, program)) in processes.enumerate() {
        let mut add = |kind, name: &str| {
            names.push((process, kind, format!("`on {name}` of `{address}`")));
        };
        add(START, "start");
        for (number, timer) in (0..).zip(&program.timers) {
            add(number, &format!("timer {}", timer.name));
        }
        for message in &program.messages {
            let record = message.record;
            add(
                program.types.fingerprint(record),
                &program.types.name(record),
            );
        }
    }
    if threads::is_main() {
        NAMES.get_or_init(|| names);
    }
}

/// `kind` is where a frame has its fingerprint. `length` stands for the input, because a checksum would cost too much.
pub(crate) fn enter_handler(process: usize, kind: Option<u64>, length: usize, machine: &Machine) {
    if !threads::is_main() {
        return;
    }
    let process_bytes = &**machine;
    MACHINE[0].store(std::ptr::from_ref(process_bytes).addr(), Relaxed);
    MACHINE[1].store(size_of_val(process_bytes), Relaxed);
    KIND.store(kind.unwrap_or(START), Relaxed);
    MARK.store(length as u64, Relaxed);
    PROCESS.store(process, Relaxed);
}

pub(crate) fn leave_handler() {
    if threads::is_main() {
        PROCESS.store(NONE, Relaxed);
        threads::beat();
    }
}

/// Stays in the handler after a trap that its input may have caused, and marks that input exactly.
pub(crate) fn suspect_input(input: &[u8], trap: &str) {
    let content = Frame::parse(input).map_or(input, |frame| frame.body);
    let [content, trap] = [content, trap.as_bytes()].map(crc32fast::hash);
    MARK.store(u64::from(content) << 32 | u64::from(trap), Relaxed);
}

/// The handler that is running or has trapped, and a number that is the same for the same input. A signal handler may
/// call this.
pub fn current_handler() -> Option<(&'static str, u64)> {
    let current = (PROCESS.load(Relaxed), KIND.load(Relaxed));
    let mut names = NAMES.get()?.iter();
    let (.., name) = names.find(|(process, kind, _)| (*process, *kind) == current)?;
    Some((name, MARK.load(Relaxed)))
}

pub(super) fn is_running() -> bool {
    PROCESS.load(Relaxed) != NONE
}

/// A number that changes whenever the running handler uses up instructions. Reading it costs the machine nothing.
pub(super) fn position() -> Option<u32> {
    let [address, size] = MACHINE.each_ref().map(|part| part.load(Relaxed));
    system::checksum(address as u64, size)
}

#[cfg(all(test, target_os = "linux"))]
#[allow(clippy::unwrap_used, reason = "a test may fail where it stands")]
mod tests {
    use super::*;
    use pasc_host::config::ModeName;
    use pasc_vm::frame::{self, Header};
    use pasc_vm::process::{Batch, Input, Options};
    use std::collections::BTreeSet;

    /// How many positions another thread sees during a loop that changes nothing but the instructions that are left.
    fn count_positions(mode: ModeName, instructions: u64) -> usize {
        let source = "message Spin { forever: bool }\non Spin(m) { while m.forever {} }";
        let source = pasc_lang::SourceFile::new("spin.pasc", source);
        let program = pasc_lang::compile(&source).unwrap().program;
        let header = Header {
            fingerprint: program.types.fingerprint(program.messages[0].record),
            incarnation: 0,
            number: 0,
            sender: b"a",
            destination: b"p",
        };
        let input = frame::build(&header, &[1]).unwrap();
        let mut options = Options::reproducible("p");
        options.limits.instructions = instructions;
        let mut machine = Machine::start(mode, &program, &options).unwrap();
        enter_handler(0, None, 0, &machine);
        assert!(position().is_some() && position() == position());
        std::thread::scope(|scope| {
            let run = || machine.handle(Input::new(1, 0, &input), &mut Batch::default());
            let (handler, mut seen) = (scope.spawn(run), BTreeSet::new());
            while !handler.is_finished() {
                seen.insert(position());
                std::thread::sleep(std::time::Duration::from_millis(5));
            }
            seen.len()
        })
    }

    #[test]
    fn the_position_moves_while_a_handler_uses_up_instructions() {
        threads::enrol(threads::MAIN, true);
        for mode in [ModeName::Plain, ModeName::Hardened] {
            assert!((20..32).any(|power| count_positions(mode, 1 << power) > 10));
        }
    }
}
