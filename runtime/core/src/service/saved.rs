//! Brings the replica of a stopped member up to date with the log of its Paxos server, for a dump or a restore.
//!
//! A replica saves its state after it has answered, so its files can lack acknowledged writes that the server's files have. The server
//! may not even know yet that they were decided. So every vote that follows the replica's position without a gap counts as decided.
//!
//! In a running member, the gateway does this work (`follower.pasc` and `switching.pasc`). The simulator checks that both ways lead to
//! the same states. The result depends only on the files and the program, so every machine gets the same one.

use crate::service::protocol::{PascApply, PascRequest};
use crate::service::switch::{self, Action, Order, PendingSwitch, Rule};
use crate::service::{Error, Replica, Step, active_version, module, offered_version};
use pasc_host::compact::Origin;
use pasc_host::control::HOST;
use pasc_host::guard::Damaged;
use pasc_host::machine::Machine;
use pasc_vm::Value;
use pasc_vm::record::contents::{Contents, Item};
use std::collections::BTreeMap;

/// The `kind` of the request that a restored cluster begins with.
pub(crate) const RESTORED: u64 = 4;

/// How a replica outside any cluster has reached its present state. Only the simulator wants to know.
pub enum Advance {
    /// It was read from files.
    Loaded,
    /// It was built from a dump.
    Built,
    /// It has executed a slot, in which the program took these steps.
    Executed(Vec<Step>),
    /// A switch was committed or aborted. `time` is that of the last input before it.
    Switched { time: u64 },
}

pub type Observer<'o> = &'o dyn Fn(Advance, &mut Machine);

/// What a Paxos server has saved from some slot on.
#[derive(Default)]
pub struct SavedLog {
    slots: BTreeMap<u64, Vec<Command>>,
    /// The server knew that all earlier slots are decided.
    decided: u64,
}

struct Command {
    client: String,
    number: u64,
    body: Vec<u8>,
}

enum Decision {
    Commit,
    /// With the reason.
    Abort(String),
}

/// The slot that a replica needs next.
pub fn position(machine: &mut Machine) -> Result<u64, Error> {
    module::number(machine, module::POSITION)
}

/// Whether a replica has a version, without which it has no data either.
pub(crate) fn has_data(machine: &mut Machine) -> Result<bool, Error> {
    Ok(module::number(machine, module::VERSION_ID)? != 0)
}

impl SavedLog {
    /// Reads the slots from `first` on out of a server's state.
    pub fn read(server: &Contents, first: u64) -> Result<SavedLog, Error> {
        let (parts, mut log) = (server.schema.whole_parts(), SavedLog::default());
        let part = |name| {
            let found = parts.iter().find(|it| it.name == name);
            found.ok_or(Error::MissingVariable(name))
        };
        for item in server.items(part("log")?) {
            match item.map_err(|_| Error::MissingVariable("log"))? {
                Item::Entry(Value::Int(slot), vote) if slot as u64 >= first => {
                    let commands = commands_of(vote).ok_or(Error::MissingVariable("log"))?;
                    log.slots.insert(slot as u64, commands);
                }
                _ => {}
            }
        }
        if let Some(Ok(Item::Whole(Value::Int(decided)))) = server.items(part("decided")?).next() {
            log.decided = decided as u64;
        }
        Ok(log)
    }

    /// Lets a replica execute all slots that it can. Returns false if the server knew of later decisions, which the log lacks.
    pub fn execute(
        &self,
        machine: &mut Machine,
        origin: &Origin,
        observe: Observer,
    ) -> Result<bool, Error> {
        observe(Advance::Loaded, machine);
        loop {
            if let Some(pending) = switch::pending(machine)? {
                let time = machine.last_input().1;
                self.end_switch(machine, origin, pending)?;
                observe(Advance::Switched { time }, machine);
            }
            let next = position(machine)?;
            if !self.slots.contains_key(&next) {
                return Ok(next >= self.decided);
            }
            self.execute_until_switch(machine, origin, observe)?;
            if position(machine)? <= next {
                return Err(Error::ModuleRefused);
            }
        }
    }

    fn execute_until_switch(
        &self,
        machine: &mut Machine,
        origin: &Origin,
        observe: Observer,
    ) -> Result<(), Error> {
        let mut replica = Replica::new(machine, origin)?;
        replica.take_steps();
        // The module of 0.1.0-d knows neither this message nor restores.
        let knows_restores = machine.program().find_message("PascReport").is_some();
        for slot in position(machine)?.. {
            let Some(commands) = self.slots.get(&slot) else {
                break;
            };
            let restores = commands
                .iter()
                .filter(|_| knows_restores)
                .filter_map(Command::restore);
            let requests = restores
                .chain(commands.iter().filter_map(Command::request))
                .collect();
            replica.execute(machine, &PascApply { slot, requests })?;
            observe(Advance::Executed(replica.take_steps()), machine);
            if switch::pending(machine)?.is_some() {
                break;
            }
        }
        Ok(())
    }

    /// No member goes on before the log has decided a switch, so it is safe to abort one that has no decision here.
    fn end_switch(
        &self,
        machine: &mut Machine,
        origin: &Origin,
        pending: PendingSwitch,
    ) -> Result<(), Error> {
        let later = (pending.slot..).map_while(|slot| self.slots.get(&slot));
        let decision = later.flatten().find_map(|it| it.decision(pending.slot));
        let version = module::bytes(machine, module::NEXT_VERSION)?;
        let mut commit = || switch::switch_alone(machine, &version, origin.mode).map(drop);
        let problem = match (decision, pending.rule) {
            (Some(Decision::Commit), _) | (None, Rule::Certain) => return commit(),
            (Some(Decision::Abort(problem)), _) => problem,
            (None, Rule::Log) => "the switch was not decided when the state was saved".to_owned(),
            // That release switches whenever it can.
            (None, Rule::Released) => match commit() {
                Err(problem @ Error::Upgrade(_)) => problem.to_string(),
                committed => return committed,
            },
        };
        let order = Order {
            replica: &origin.options.own_address,
            slot: pending.slot,
            action: Action::Abort(&problem),
        };
        switch::abort(machine, [Some(order); 2]).map(drop)
    }
}

/// Makes the version that `origin` would offer active, unless it is already. Returns whether it has switched.
pub fn convert(machine: &mut Machine, origin: &Origin, observe: Observer) -> Result<bool, Error> {
    let (Some(active), Some(mut next)) = (active_version(machine)?, offered_version(origin)) else {
        return Ok(false);
    };
    if next.id == active.id {
        return Ok(false);
    }
    // Each machine has drawn its own, and they become part of the state.
    (next.hash_key, next.random_seed) = (active.hash_key, active.random_seed);
    let (version, time) = (next.to_bytes(), machine.last_input().1);
    switch::switch_alone(
        machine,
        &version.ok_or(Damaged("the program"))?,
        origin.mode,
    )?;
    observe(Advance::Switched { time }, machine);
    Ok(true)
}

/// Takes a `Vote<Decree>` of the server apart.
fn commands_of(vote: Value) -> Option<Vec<Command>> {
    let field = |record, index| match record {
        Value::Record(fields) => fields.into_iter().nth(index),
        _ => None,
    };
    let Value::List(commands) = field(field(vote, 1)?, 0)? else {
        return None;
    };
    let command = |command| match command {
        Value::Record(fields) => match <[Value; 4]>::try_from(fields).ok()? {
            [
                Value::Address(client),
                Value::Int(number),
                Value::Bytes(body),
                _,
            ] => Some(Command {
                client,
                number: number as u64,
                body,
            }),
            _ => None,
        },
        _ => None,
    };
    commands.into_iter().map(command).collect()
}

impl Command {
    /// The body is the log time, the kind, and the request's own body.
    fn request(&self) -> Option<PascRequest<'_>> {
        let (time, rest) = self.body.split_first_chunk()?;
        let (kind, body) = rest.split_first().filter(|_| self.client != HOST)?;
        Some(PascRequest {
            gateway: self.client.as_bytes(),
            number: self.number,
            time: u64::from_le_bytes(*time),
            kind: (*kind).into(),
            body,
        })
    }

    /// The first command of a restored cluster. Its number is a time in seconds.
    fn restore(&self) -> Option<PascRequest<'_>> {
        (self.client == HOST && self.body == b"restored").then(|| PascRequest {
            gateway: HOST.as_bytes(),
            number: self.number.saturating_mul(1_000_000),
            time: 0,
            kind: RESTORED,
            body: &[],
        })
    }

    /// What this command says about the switch at this slot; `switching.pasc` has its layout.
    fn decision(&self, slot: u64) -> Option<Decision> {
        let (own_slot, rest) = self.body.split_first_chunk()?;
        let (digest, problem) = rest.split_first_chunk::<8>()?;
        match (digest, problem) {
            _ if self.client != HOST || u64::from_le_bytes(*own_slot) != slot => None,
            ([0, 0, 0, 0, 0, 0, 0, 0], []) => None,
            (_, []) => Some(Decision::Commit),
            _ => Some(Decision::Abort(
                String::from_utf8_lossy(problem).into_owned(),
            )),
        }
    }
}
