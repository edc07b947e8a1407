//! Runs the real conversion on saved data, and compares the state before and after.

use super::source::active_version;
use super::{example, line};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::grouped;
use pasc_core::service::switch;
use pasc_host::compact::Origin;
use pasc_host::machine::Machine;
use pasc_vm::limits::Limits;
use pasc_vm::program::{HandlerId, HandlerKind};
use pasc_vm::record::contents::{Contents, Item, Part};
use pasc_vm::upgrade::is_own_variable;
use std::time::{Duration, Instant};

/// An invariant may look at the whole state.
const INSTRUCTIONS_PER_WORD: u64 = 1_000;

pub struct Rehearsal {
    pub took: Duration,
    /// What one copy of the state uses, before and after.
    pub state_bytes: [u64; 2],
    /// The most memory that this process has used, where the system tells.
    pub peak_bytes: Option<u64>,
    /// Lines about the variables whose values differ.
    pub changes: Vec<String>,
    pub broken_invariants: Vec<String>,
}

/// The conversion consumes `state`, so the comparison reads it again. The inner error says why the program cannot take it over.
pub fn rehearse(
    state: Contents,
    read_again: &dyn Fn() -> Result<Contents, Failed>,
    origin: &Origin,
) -> Result<Result<Rehearsal, pasc_core::service::Error>, Failed> {
    let (is_service, before, image) = (
        active_version(&state).is_some(),
        state.used_bytes(),
        state.into_image(),
    );
    let mut start = Instant::now();
    let converted = origin
        .resume(image)
        .map_err(pasc_core::service::Error::Upgrade)
        .and_then(|mut machine| {
            if is_service {
                start = Instant::now();
                switch::rehearse(&mut machine, origin)?;
            }
            Ok(machine)
        });
    let (took, peak_bytes) = (start.elapsed(), peak_memory());
    let mut machine = match converted {
        Ok(machine) => machine,
        Err(problem) => return Ok(Err(problem)),
    };
    let broken_invariants = broken_invariants(&mut machine)?;
    let trapped = |why: String| Failed::new(Code::Trap, why);
    let image = machine
        .into_image()
        .map_err(|why| trapped(why.to_string()))?;
    let new = Contents::new(image).map_err(|why| trapped(why.to_string()))?;
    Ok(Ok(Rehearsal {
        took,
        state_bytes: [before, new.used_bytes()],
        peak_bytes,
        changes: changes(&read_again()?, &new),
        broken_invariants,
    }))
}

pub(super) fn broken_invariants(machine: &mut Machine) -> Result<Vec<String>, Failed> {
    let (usual, words, mut broken) = (Limits::default(), machine.usage().used, Vec::new());
    machine.set_limits(&Limits {
        instructions: usual.instructions + INSTRUCTIONS_PER_WORD * words,
        temporary_words: 1 << 31,
        state_words: usual.state_words.max(2 * words).min(u32::MAX.into()),
        ..usual
    });
    for (index, handler) in (0..).zip(machine.program().handlers.clone()) {
        if handler.kind == HandlerKind::Invariant
            && !machine
                .holds(HandlerId(index))
                .map_err(|why| Failed::new(Code::Trap, why.to_string()))?
        {
            broken.push(handler.name);
        }
    }
    Ok(broken)
}

fn peak_memory() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let kibibytes: u64 = status
        .lines()
        .find_map(|it| it.strip_prefix("VmHWM:"))?
        .split_whitespace()
        .next()?
        .parse()
        .ok()?;
    Some(kibibytes << 10)
}

/// The lines that a dump would have for a part, without the one for an empty collection.
fn lines<'c>(
    state: &'c Contents,
    parts: &'c [Part],
    name: &str,
) -> impl Iterator<Item = String> + use<'c> {
    let types = state.schema.types();
    parts
        .iter()
        .find(|it| it.name == name)
        .into_iter()
        .flat_map(move |part| {
            let is_empty = |item: &Item| {
                matches!(
                    item,
                    Item::Whole(
                        pasc_vm::Value::List(_) | pasc_vm::Value::Set(_) | pasc_vm::Value::Map(_)
                    )
                )
            };
            state
                .items(part)
                .flatten()
                .filter(move |it| !is_empty(it))
                .map(move |item| {
                    let mut text = String::new();
                    line::write(types, part, &item, &mut text);
                    text
                })
        })
}

/// Compares entries by their position, and shows the first that differs.
fn changes(old: &Contents, new: &Contents) -> Vec<String> {
    let (parts, mut report) = ([old, new].map(|it| it.schema.parts()), Vec::new());
    let added = parts[1]
        .iter()
        .filter(|it| parts[0].iter().all(|old| old.name != it.name));
    for Part { name, .. } in parts[0]
        .iter()
        .chain(added)
        .filter(|it| !is_own_variable(old.schema.variables(), &it.name))
    {
        let mut sides = [lines(old, &parts[0], name), lines(new, &parts[1], name)];
        let (mut counts, mut different, mut example) = ([0; 2], 0, None);
        while let pair @ ([Some(_), _] | [_, Some(_)]) = sides.each_mut().map(Iterator::next) {
            counts
                .iter_mut()
                .zip(&pair)
                .for_each(|(count, line)| *count += u64::from(line.is_some()));
            if pair[0] != pair[1] {
                different += 1;
                example.get_or_insert(pair);
            }
        }
        let (Some(example), [before, after]) = (example, counts.map(grouped)) else {
            continue;
        };
        report.push(match counts {
            [0 | 1, 0 | 1] => format!("{name} changes:"),
            _ if before == after => format!(
                "{name} changes in {} of {before} entries, such as:",
                grouped(different)
            ),
            _ => format!("{name} goes from {before} to {after} entries; the first difference:"),
        });
        report.extend(example::describe(&example));
    }
    report
}
