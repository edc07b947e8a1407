//! A cluster with its programs: everything that does not depend on the seed.
//!
//! In: the file's content and a program for each kind. Out: a [`Cluster`] in which every name was
//! found, or a sentence that says which was not.

mod resolve;
pub(crate) mod template;

pub use pasc_host::cluster_file::{MAX_ENDPOINTS, parse};
pub use pasc_host::members::Member;

use crate::config::{Clients, Config, Durability, Meaning, ModeName, Operation, When};
use crate::service::Service;
use pasc_run::compare::Builds;
use pasc_vm::frame::Frame;
use pasc_vm::program::HandlerId;
use pasc_vm::types::{Type, TypeId};
use pasc_vm::verify::Verified;
use pasc_vm::{Program, Value};
use pasc_vm_probed as probed;
use std::collections::BTreeMap;
use template::{Path, Received, Template};

/// A kind of process with its program.
pub struct KindOf {
    /// Its name.
    pub name: String,
    /// The program.
    pub program: Program,
    /// The same for the probed machine.
    pub(crate) probed: probed::Program,
    /// Whether its processes are the members of a replicated service.
    pub(crate) is_replicated: bool,
    /// The build that every step is compared with.
    pub(crate) unoptimised: Option<Program>,
    /// The mode.
    pub mode: ModeName,
    /// What is kept.
    pub durability: Durability,
    /// Roughly how many commits lie between two compactions.
    pub snapshot_every: u32,
    /// Whether one that stopped by itself begins without memory.
    pub anew: bool,
    /// Whether its volatile changes wait in memory for its next other change.
    pub defer_volatile: bool,
    /// How long it takes to handle a message, in microseconds.
    pub takes: u64,
    /// Whether faults may happen inside.
    pub asc: bool,
    /// Whether words of its state may be changed.
    pub corrupt: bool,
    /// Whether it has something to do at the start.
    pub(crate) starts: bool,
    /// The invariants: handler and name.
    pub(crate) invariants: Vec<(HandlerId, String)>,

    /// Its messages from connections.
    pub(crate) stream: Option<Stream>,
}

impl KindOf {
    /// The program, which was verified.
    pub(crate) fn verified(&self) -> Verified<'_> {
        // It was verified when the cluster was made, and nothing has changed it since.
        pasc_host::known::verify(&self.program).unwrap_or_else(|fault| unreachable!("{fault}"))
    }

    /// Both builds, if they are compared. [`Cluster::compare_with`] has checked them.
    pub(crate) fn builds(&self) -> Option<Builds<'_>> {
        Builds::new(&self.program, self.unoptimised.as_ref()?).ok()
    }
}

/// The fingerprints of the messages that a program gets from a connection.
#[derive(Clone, Copy)]
pub(crate) struct Stream {
    pub(crate) received: u64,
    pub(crate) closed: Option<u64>,
}

impl Stream {
    /// Returns `None` if the program takes no bytes from clients.
    fn of(program: &Program) -> Option<Stream> {
        let find = |name: &str, wanted: &[Type]| {
            let types = &program.types;
            let record = program.message_record(template::message(program, name)?)?;
            let fields = types
                .fields(record)
                .iter()
                .filter_map(|field| types.get(field.ty));
            fields.eq(wanted).then(|| types.fingerprint(record))
        };
        Some(Stream {
            received: find("Received", &[Type::Bytes])?,
            closed: find("Closed", &[]),
        })
    }
}

/// A `[[clients.operation]]`, with its message resolved.
pub(crate) struct OperationOf {
    pub(crate) written: Operation,
    pub(crate) template: Template,
}

impl OperationOf {
    /// How often it is drawn. One that is asked only once never is.
    pub(crate) fn weight(&self) -> u64 {
        self.written.after.map_or(self.written.weight.into(), |_| 0)
    }
}

/// `[clients]`, with its names resolved.
pub(crate) struct ClientsOf {
    pub(crate) written: Clients,
    pub(crate) addresses: Vec<String>,
    pub(crate) nodes: Vec<usize>,
    /// The processes that each client asks.
    pub(crate) targets: Vec<Vec<usize>>,
    /// The kind of process whose program declares the requests.
    pub(crate) kind: usize,
    pub(crate) operations: Vec<OperationOf>,
    /// The answer, and the paths of its sequence number, result and digest.
    pub(crate) reply: (Received, Option<Path>, Option<Path>, Option<Path>),
    /// A redirection, and the paths of its sequence number and address.
    pub(crate) redirect: Option<(Received, Option<Path>, Path)>,
    /// A refusal, and the path of its sequence number.
    pub(crate) busy: Option<(Received, Option<Path>)>,
    /// The report about an outvoted process, the kind that declares it, and its receivers.
    pub(crate) suspect: Option<(Template, usize, Vec<String>)>,
}

/// `[leader]`, with its names resolved.
pub(crate) struct LeaderOf {
    pub(crate) message: Received,
    pub(crate) term: Option<Path>,
}

/// A variable whose maps agree in all processes of a kind.
pub(crate) struct AgreeOf {
    pub(crate) kind: usize,
    /// The index of the variable.
    pub(crate) place: usize,
    pub(crate) variable: String,
    /// The part of each value that is compared.
    pub(crate) part: Path,
    pub(crate) when: When,
}

impl AgreeOf {
    pub(crate) fn applies(&self, now: When) -> bool {
        self.when != When::End || now == When::End
    }
}

/// `checks.sessions`, with its names resolved.
pub(crate) struct SessionsOf {
    pub(crate) server: usize,
    /// The servers' map of sessions.
    pub(crate) open: Path,
    /// The type of its keys.
    pub(crate) key: TypeId,
    pub(crate) client: usize,
    pub(crate) id: Path,
    pub(crate) within: u64,
}

/// A rule of `model.stale`, with its names resolved.
#[derive(Clone, Debug)]
pub(crate) struct StaleOf {
    /// The kind of the receiver.
    pub(crate) kind: usize,
    pub(crate) message: Received,
    pub(crate) field: Path,
    /// The index of the variable.
    pub(crate) place: usize,
    /// For people.
    pub(crate) text: String,
}

/// A message of `model.inputs`.
pub(crate) struct InputOf {
    pub(crate) from: String,
    pub(crate) frame: Vec<u8>,
}

/// A cluster.
pub struct Cluster {
    /// As it is written.
    pub config: Config,
    /// The kinds.
    pub kinds: Vec<KindOf>,
    /// The processes.
    pub members: Vec<Member>,
    /// The nodes, by name; those without processes come last.
    pub nodes: Vec<String>,
    /// How many nodes have processes.
    pub served: usize,
    /// The nodes that may crash or be cut off.
    pub(crate) at_risk: Vec<usize>,
    /// Present if an operator runs it as a service, in place of clients and planned faults.
    pub service: Option<Service>,
    pub(crate) clients: Option<ClientsOf>,
    pub(crate) leader: Option<LeaderOf>,
    pub(crate) sessions: Option<SessionsOf>,
    /// `faults.drain_until_equal`: a kind, and a variable of its state.
    pub(crate) drained: Option<(usize, Path)>,
    pub(crate) agree: Vec<AgreeOf>,
    /// Messages that agree, by what.
    pub(crate) agree_messages: Vec<(Received, Path)>,
    /// A message that names a process.
    pub(crate) named: Option<(Received, Path)>,
    /// All messages: what stands in frames, and the name.
    pub(crate) messages: Vec<(u64, String)>,
    /// For `pasc model`: messages that do nothing any more.
    pub(crate) stale: Vec<StaleOf>,
    /// For `pasc model`: messages that come at once.
    pub(crate) eager: Vec<Received>,
    /// For `pasc model`.
    pub(crate) inputs: Vec<InputOf>,
    /// Processes and clients by address.
    pub directory: BTreeMap<String, usize>,
}

impl Cluster {
    /// From now on, runs compare every step with the unoptimised build of its program. Takes these builds in the order of
    /// the kinds. The error is a sentence.
    pub fn compare_with(&mut self, unoptimised: Vec<Program>) -> Result<(), String> {
        if unoptimised.len() != self.kinds.len() {
            return Err("each [[process]] needs an unoptimised build".to_owned());
        }
        for (kind, program) in self.kinds.iter_mut().zip(unoptimised) {
            Builds::new(&kind.program, &program).map_err(|why| format!("{}: {why}", kind.name))?;
            kind.unoptimised = Some(program);
        }
        Ok(())
    }

    /// The entries of a map that must agree: key, and the text of what is compared.
    pub(crate) fn agreeing<'v>(
        &self,
        agree: &AgreeOf,
        state: &'v Value,
    ) -> Vec<(&'v Value, String)> {
        let types = &self.kinds[agree.kind].program.types;
        let Some((ty, Value::Map(entries))) = self.variable(agree.kind, agree.place, state) else {
            return Vec::new();
        };
        let Some(Type::Map { value: ty, .. } | Type::OrderedMap { value: ty, .. }) = types.get(ty)
        else {
            return Vec::new();
        };
        let text = |value| agree.part.look(types, *ty, value).unwrap_or_default();
        entries
            .iter()
            .map(|(key, value)| (key, text(value)))
            .collect()
    }

    /// Whether there are clients.
    pub fn has_clients(&self) -> bool {
        self.clients.is_some() || self.service.is_some()
    }

    /// How many keys are read at the end: all, unless no client can read.
    pub(crate) fn keys_to_read(&self) -> u32 {
        let reads = |of: &&ClientsOf| {
            let mut operations = of.operations.iter();
            operations.any(|operation| operation.written.kind == Meaning::Read)
        };
        let clients = self.clients.as_ref().filter(reads);
        let clients = clients.filter(|_| self.config.checks.final_reads);
        clients.map_or(0, |of| of.written.keys)
    }

    /// The text at a path in a frame, if the frame holds this message.
    pub(crate) fn field(&self, message: &Received, path: &Path, frame: &Frame) -> Option<String> {
        if frame.fingerprint != message.fingerprint {
            return None;
        }
        let types = &self.kinds[message.kind].program.types;
        message.at(types, &message.decode(types, frame.body)?, path)
    }

    /// A message as people read it.
    pub(crate) fn label(&self, bytes: &[u8]) -> String {
        let frame = Frame::parse(bytes);
        frame.map_or_else(
            |_| "a damaged frame".to_owned(),
            |frame| self.label_of(&frame),
        )
    }

    pub(crate) fn label_of(&self, frame: &Frame) -> String {
        let mut kinds = self.kinds.iter();
        let label = kinds.find_map(|kind| crate::label::of_program(&kind.program, frame));
        label.unwrap_or_else(|| "an unknown message".to_owned())
    }

    /// The kind of a process.
    pub(crate) fn kind_of(&self, member: usize) -> &KindOf {
        &self.kinds[self.members[member].kind]
    }

    /// How many clients there are.
    pub fn clients(&self) -> usize {
        self.clients.as_ref().map_or(0, |of| of.addresses.len())
    }

    /// The address of a process or client.
    pub fn address(&self, endpoint: usize) -> &str {
        match endpoint.checked_sub(self.members.len()) {
            None => &self.members[endpoint].address,
            Some(client) => self
                .clients
                .as_ref()
                .and_then(|clients| clients.addresses.get(client))
                .map_or("an unknown address", String::as_str),
        }
    }

    /// The node of a process or client.
    pub(crate) fn node_of(&self, endpoint: usize) -> usize {
        match endpoint.checked_sub(self.members.len()) {
            None => self.members[endpoint].node,
            Some(client) => self
                .clients
                .as_ref()
                .map_or(0, |clients| clients.nodes[client]),
        }
    }

    /// How many processes and clients there are.
    pub(crate) fn endpoints(&self) -> usize {
        self.members.len() + self.clients()
    }

    /// The type and value of a variable in a state.
    pub fn variable<'v>(
        &self,
        kind: usize,
        place: usize,
        state: &'v Value,
    ) -> Option<(TypeId, &'v Value)> {
        let program = &self.kinds[kind].program;
        let field = program.types.fields(program.state_record).get(place)?;
        match state {
            Value::Record(values) => Some((field.ty, values.get(place)?)),
            _ => None,
        }
    }
}
