//! What the simulator reads from the machine of a replica, in order to recognise its state.

use pasc_core::service::saved::Advance;
use pasc_core::service::{Version, module};
use pasc_host::compact::RANDOM;
use pasc_host::machine::Machine;
use pasc_inject::framework::watch;
use pasc_vm::trap::Trap;
use pasc_vm::{Failure, Value};

/// The program's own variables, by name.
pub(crate) type Data = Vec<(String, Value)>;

pub(crate) fn data_of(machine: &mut Machine) -> Option<Data> {
    let Value::Record(values) = machine.state().ok()? else {
        return None;
    };
    let program = machine.program();
    let fields = program.types.fields(program.state_record);
    let variables = fields.iter().map(|field| field.name.clone()).zip(values);
    let mut data = Vec::from_iter(variables.filter(|(name, _)| !name.starts_with(module::PREFIX)));
    data.sort();
    Some(data)
}

pub(crate) fn number(machine: &mut Machine, name: &str) -> Option<u64> {
    match machine.variable(name) {
        Ok(Some(Value::Int(value) | Value::Duration(value))) => Some(value as u64),
        // A fault has damaged a name that only the simulator looks up. The node goes on, but the simulator cannot follow it.
        Err(Failure::Trap(Trap::Constant))
            if watch::victim().is_some() && machine.trap().is_none() =>
        {
            std::process::abort()
        }
        _ => None,
    }
}

/// Why the latest version could not take over, for people.
pub(crate) fn refusal(machine: &mut Machine) -> Option<String> {
    let Value::Tuple(parts) = machine.variable(module::REFUSAL).ok()?? else {
        return None;
    };
    parts.into_iter().find_map(|part| match part {
        Value::Text(why) => Some(why),
        _ => None,
    })
}

/// The position and the time of the log.
pub(crate) fn position(machine: &mut Machine) -> Option<[u64; 2]> {
    Some([
        number(machine, module::POSITION)?,
        number(machine, module::TIME)?,
    ])
}

/// What places a state in the history.
pub(crate) struct Marks {
    pub(crate) digest: u64,
    pub(crate) position: [u64; 2],
    /// If it waits for a switch, the time of its last commit.
    pub(crate) waits_since: Option<u64>,
}

impl Marks {
    pub(crate) fn of(machine: &mut Machine, digest: u64) -> Option<Marks> {
        let next = machine.variable(module::NEXT_VERSION);
        let is_waiting = matches!(next, Ok(Some(Value::Bytes(next))) if !next.is_empty());
        Some(Marks {
            digest,
            position: position(machine)?,
            waits_since: is_waiting.then(|| machine.last_input().1),
        })
    }
}

/// One state of a command such as a dump or a restore, and how the command has reached it.
pub(crate) struct Sample {
    pub(crate) advance: Advance,
    pub(crate) marks: Marks,
    pub(crate) has_version: bool,
    /// Unless it has only executed a slot.
    pub(crate) active: Option<Version>,
    /// If it was built from a dump: its data, and its random generator.
    pub(crate) built: Option<(Data, [u64; 4])>,
}

impl Sample {
    pub(crate) fn take(advance: Advance, machine: &mut Machine) -> Option<Sample> {
        let digest = machine.digest().ok()?;
        let mut active = None;
        let mut built = None;
        if matches!(advance, Advance::Loaded | Advance::Switched { .. }) {
            active = pasc_core::service::active_version(machine).ok()?;
        } else if matches!(advance, Advance::Built) {
            let generator = machine.words()?[RANDOM].try_into().ok()?;
            built = Some((data_of(machine)?, generator));
        }
        Some(Sample {
            advance,
            marks: Marks::of(machine, digest)?,
            has_version: number(machine, module::VERSION_ID)? != 0,
            active,
            built,
        })
    }
}
