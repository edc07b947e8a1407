//! Builds a [`Cluster`]: every name in the cluster file is resolved, or reported.

use super::template::{self, Path, Received, Template};
use super::{
    AgreeOf, ClientsOf, Cluster, InputOf, KindOf, LeaderOf, MAX_ENDPOINTS, OperationOf, SessionsOf,
    StaleOf, Stream,
};
use crate::config::{Config, Kind, Sessions, Suspect};
use crate::service::Service;
use pasc_core::service::addresses::replica_of_server;
use pasc_host::members::{self, Members, check_address, numbered};
use pasc_traces::near::did_you_mean;
use pasc_vm::Program;
use pasc_vm::program::{HandlerId, HandlerKind};
use pasc_vm::types::Type;
use pasc_vm::verify::Verified;
use std::collections::BTreeMap;

impl Cluster {
    /// Makes it the cluster of a service, whose leader is the Paxos server that proposes. The error is a sentence.
    pub fn serve(&mut self, service: Service) -> Result<(), String> {
        let is_server =
            |kind: &KindOf| !kind.is_replicated && replica_of_server(&kind.name).is_some();
        let kind = self
            .kinds
            .iter()
            .position(is_server)
            .ok_or("the service has no Paxos server")?;
        let mut message = Received::new(std::iter::once(&self.kinds[kind].program), "Accept")?;
        message.kind = kind;
        let term = Some(self.place(&message, "ballot")?);
        self.leader = Some(LeaderOf { message, term });
        self.service = Some(service);
        Ok(())
    }

    /// Takes the programs of the kinds, in their order. The error is a sentence.
    pub fn new(config: Config, programs: Vec<Program>) -> Result<Cluster, String> {
        let mut cluster = Cluster {
            kinds: Vec::new(),
            members: Vec::new(),
            nodes: Vec::new(),
            served: 0,
            at_risk: Vec::new(),
            service: None,
            clients: None,
            leader: None,
            sessions: None,
            drained: None,
            agree: Vec::new(),
            agree_messages: Vec::new(),
            stale: Vec::new(),
            eager: Vec::new(),
            named: None,
            messages: Vec::new(),
            inputs: Vec::new(),
            directory: BTreeMap::new(),
            config: config.clone(),
        };
        config.check()?;
        if config.process.len() != programs.len() {
            return Err("each [[process]] has a program".to_owned());
        }
        for (kind, program) in config.process.iter().zip(programs) {
            cluster.add_kind(kind, program)?;
        }
        cluster.add_members()?;
        cluster.served = cluster.nodes.len();
        cluster.add_clients()?;
        cluster.find_names()?;
        Ok(cluster)
    }

    fn add_kind(&mut self, kind: &Kind, program: Program) -> Result<(), String> {
        Verified::new(&program).map_err(|fault| format!("{}: {fault}", kind.program))?;
        let bytes = postcard::to_vec(&program).map_err(|error| error.to_string())?;
        let probed = postcard::from_bytes(&bytes).map_err(|error| error.to_string())?;
        let handlers = program.handlers.iter().enumerate();
        let invariants = handlers
            .filter(|(_, handler)| handler.kind == HandlerKind::Invariant)
            .map(|(index, handler)| (HandlerId(index as u32), handler.name.clone()));
        let faults = &self.config.faults;
        let named = |names: &[String]| names.contains(&kind.name);
        let is_replicated = pasc_core::service::is_replicated(&program);
        self.kinds.push(KindOf {
            is_replicated,
            name: kind.name.clone(),
            probed,
            unoptimised: None,
            mode: kind.mode,
            durability: kind.durability,
            snapshot_every: kind.snapshot_every.max(1),
            anew: kind.anew,
            defer_volatile: kind.defer_volatile,
            takes: kind.takes.0,
            asc: kind.asc && faults.asc_in.as_deref().is_none_or(named),
            corrupt: named(&faults.corrupt_in),
            starts: !is_replicated && pasc_traces::jsonl::starts(&program),
            invariants: invariants.collect(),

            stream: Stream::of(&program),
            program,
        });
        Ok(())
    }

    fn add_members(&mut self) -> Result<(), String> {
        let programs: Vec<&Program> = self.kinds.iter().map(|kind| &kind.program).collect();
        let members = Members::new(&self.config.process, &programs)?;
        (self.members, self.nodes) = (members.all, members.nodes);
        for place in 0..self.members.len() {
            let address = self.members[place].address.clone();
            self.list(&address, place)?;
        }
        Ok(())
    }

    /// The number of a node; a name that is new gets the next one.
    fn node(&mut self, name: &str) -> usize {
        match self.nodes.iter().position(|node| node == name) {
            Some(index) => index,
            None => {
                self.nodes.push(name.to_owned());
                self.nodes.len() - 1
            }
        }
    }

    fn list(&mut self, address: &str, place: usize) -> Result<(), String> {
        check_address(address)?;
        if place >= MAX_ENDPOINTS {
            return Err(format!(
                "a cluster has at most {MAX_ENDPOINTS} processes and clients"
            ));
        }
        match self.directory.insert(address.to_owned(), place) {
            None => Ok(()),
            Some(_) => Err(format!(
                "two processes or clients have the address `{address}`"
            )),
        }
    }

    /// Replaces each `@KIND` in a list of addresses with the addresses of that kind.
    fn expand(&self, list: &[String]) -> Result<Vec<String>, String> {
        let mut addresses = Vec::new();
        for text in list {
            match text.strip_prefix('@') {
                Some(kind) => addresses.extend(members::addresses(&self.config.process, kind, 0)?),
                None => addresses.push(text.clone()),
            }
        }
        Ok(addresses)
    }

    /// The indices of the processes in a list of addresses.
    fn processes(&self, list: &[String]) -> Result<Vec<usize>, String> {
        let known = || self.members.iter().map(|member| member.address.as_str());
        let find = |address: &String| {
            known().position(|own| own == address).ok_or_else(|| {
                let hint = did_you_mean(address, known());
                format!("no process has the address `{address}`{hint}")
            })
        };
        self.expand(list)?.iter().map(find).collect()
    }

    fn kind(&self, name: &str) -> Result<usize, String> {
        let mut kinds = self.kinds.iter();
        let found = kinds.position(|kind| kind.name == name);
        found.ok_or_else(|| members::no_kind(&self.config.process, name))
    }

    fn add_clients(&mut self) -> Result<(), String> {
        let Some(written) = self.config.clients.clone() else {
            return Ok(());
        };
        if written.operation.is_empty() {
            return Err("[clients] needs a [[clients.operation]]".to_owned());
        }
        let mut targets = Vec::new();
        for number in 1..=written.count {
            let to: Vec<String> = written.to.iter().map(|to| numbered(to, number)).collect();
            targets.push(self.processes(&to)?);
        }
        let first = targets.first().and_then(|of| of.first());
        let kind = first.map(|first| self.members[*first].kind);
        let kind = kind.ok_or("[clients]: `to` names no process")?;
        let mut operations = Vec::new();
        for operation in &written.operation {
            let template =
                Template::new(&self.kinds[kind].program, &operation.send, &operation.body)?;
            operations.push(OperationOf {
                written: operation.clone(),
                template,
            });
        }
        let of = &written.reply;
        let message = self.received(&of.receive)?;
        let result = self.maybe(&message, &of.result)?;
        let digest = self.maybe(&message, &of.digest)?.or_else(|| result.clone());
        let seq = self.maybe(&message, &of.seq)?;
        let reply = (message, seq, result, digest);
        let redirect = match &written.redirect {
            Some(of) => {
                let message = self.received(&of.receive)?;
                let (seq, to) = (
                    self.maybe(&message, &of.seq)?,
                    self.place(&message, &of.to)?,
                );
                Some((message, seq, to))
            }
            None => None,
        };
        let busy = match &written.busy {
            Some(of) => {
                let message = self.received(&of.receive)?;
                let seq = self.maybe(&message, &of.seq)?;
                Some((message, seq))
            }
            None => None,
        };
        let suspect = match &written.suspect {
            Some(suspect) => Some(self.suspect(suspect)?),
            None => None,
        };
        let weights: u64 = operations.iter().map(OperationOf::weight).sum();
        if weights == 0 && written.operations > 0 {
            let why =
                "one [[clients.operation]] needs a `weight` above 0 and no `after`, to be drawn";
            return Err(why.to_owned());
        }
        let fewest = targets.iter().map(Vec::len).min().unwrap_or(0);
        if !(1..=fewest).contains(&(written.votes as usize)) {
            return Err(format!(
                "`clients.votes` is {}, but must be from 1 to {fewest}, the number of processes in `to`",
                written.votes
            ));
        }
        let mut clients = ClientsOf {
            addresses: Vec::new(),
            nodes: Vec::new(),
            targets,
            kind,
            operations,
            reply,
            redirect,
            busy,
            suspect,
            written,
        };
        for number in 1..=clients.written.count {
            let address = numbered(&clients.written.address, number);
            let node = clients
                .written
                .on
                .as_ref()
                .map(|node| numbered(node, number));
            clients
                .nodes
                .push(self.node(node.as_deref().unwrap_or(&address)));
            self.list(&address, self.members.len() + clients.addresses.len())?;
            clients.addresses.push(address);
        }
        self.clients = Some(clients);
        Ok(())
    }

    fn suspect(&self, suspect: &Suspect) -> Result<(Template, usize, Vec<String>), String> {
        let has = |kind: &KindOf| template::message(&kind.program, &suspect.send).is_some();
        let kind = self.kinds.iter().position(has);
        let kind =
            kind.ok_or_else(|| format!("the programs have no message `{}`", suspect.send))?;
        let template = Template::new(&self.kinds[kind].program, &suspect.send, &suspect.body)?;
        Ok((template, kind, self.expand(&suspect.to)?))
    }

    fn received(&self, name: &str) -> Result<Received, String> {
        Received::new(self.kinds.iter().map(|kind| &kind.program), name)
    }

    /// A place in a message that is received.
    fn place(&self, message: &Received, text: &str) -> Result<Path, String> {
        message.place(&self.kinds[message.kind].program.types, text)
    }

    /// The same if a place is given.
    fn maybe(&self, message: &Received, text: &Option<String>) -> Result<Option<Path>, String> {
        let text = text.as_deref();
        text.map(|text| self.place(message, text)).transpose()
    }

    /// A kind of processes, and the place of a variable of theirs.
    fn place_of(&self, process: &str, variable: &str) -> Result<(usize, usize), String> {
        let kind = self.kind(process)?;
        let program = &self.kinds[kind].program;
        let fields = program.types.fields(program.state_record);
        let place = fields.iter().position(|field| field.name == variable);
        let place = place.ok_or_else(|| {
            let hint = did_you_mean(variable, fields.iter().map(|field| field.name.as_str()));
            format!("`{process}` has no variable `{variable}`{hint}")
        })?;
        Ok((kind, place))
    }

    fn find_sessions(&self, written: &Sessions) -> Result<SessionsOf, String> {
        let Sessions {
            process, variable, ..
        } = written;
        let (server, client) = (self.kind(process)?, self.kind(&written.client)?);
        let (of_server, of_client) = (&self.kinds[server].program, &self.kinds[client].program);
        let open = Path::within(&of_server.types, of_server.state_record, variable)?;
        let Some(&(Type::Map { key, .. } | Type::OrderedMap { key, .. })) =
            of_server.types.get(open.ty)
        else {
            return Err(format!(
                "`checks.sessions`: `{variable}` of `{process}` is not a map"
            ));
        };
        let id = Path::within(&of_client.types, of_client.state_record, &written.id)?;
        Ok(SessionsOf {
            server,
            open,
            key,
            client,
            id,
            within: written.within.0,
        })
    }

    fn find_drained(&self, written: &str) -> Result<(usize, Path), String> {
        let (process, variable) = written
            .split_once('.')
            .ok_or("expected a process and its variable, as in `store.table`")?;
        let kind = self.kind(process)?;
        let program = &self.kinds[kind].program;
        let path = Path::within(&program.types, program.state_record, variable)?;
        Ok((kind, path))
    }

    fn find_names(&mut self) -> Result<(), String> {
        if let Some(written) = &self.config.faults.drain_until_equal {
            let found = self.find_drained(written);
            self.drained = Some(found.map_err(|why| format!("`faults.drain_until_equal`: {why}"))?);
        }
        if let Some(written) = &self.config.checks.sessions {
            self.sessions = Some(self.find_sessions(written)?);
        }
        if let Some(leader) = &self.config.leader {
            let message = self.received(&leader.message)?;
            let term = self.maybe(&message, &leader.term)?;
            self.leader = Some(LeaderOf { message, term });
        }
        for agree in self.config.checks.agree.clone() {
            let (kind, place) = self.place_of(&agree.process, &agree.variable)?;
            let program = &self.kinds[kind].program;
            let types = &program.types;
            let variable = types.fields(program.state_record).get(place);
            let Some(Type::Map { value, .. } | Type::OrderedMap { value, .. }) =
                variable.and_then(|of| types.get(of.ty))
            else {
                let (process, variable) = (&agree.process, &agree.variable);
                return Err(format!(
                    "`checks.agree` compares maps, but `{variable}` of `{process}` is none"
                ));
            };
            let part = Path::within(types, *value, agree.part.as_deref().unwrap_or(""))?;
            self.agree.push(AgreeOf {
                kind,
                place,
                part,
                variable: agree.variable,
                when: agree.when,
            });
        }
        for agree in self.config.checks.agree_messages.clone() {
            let message = self.received(&agree.message)?;
            let key = self.place(&message, &agree.key)?;
            self.agree_messages.push((message, key));
        }
        for name in self.config.model.eager.clone() {
            self.eager.push(self.received(&name)?);
        }
        for within in &self.config.model.within {
            self.place_of(&within.process, &within.variable)?;
        }
        for stale in self.config.model.stale.clone() {
            let (kind, place) = self.place_of(&stale.process, &stale.below)?;
            let program = &self.kinds[kind].program;
            let variable = program.types.fields(program.state_record).get(place);
            let ty = variable.and_then(|variable| program.types.get(variable.ty));
            if !matches!(ty, Some(Type::Int)) {
                let (process, below) = (&stale.process, &stale.below);
                return Err(format!("`{below}` of `{process}` is not an `int`"));
            }
            let message = self.received(&stale.message)?;
            if !message.has_int(&self.kinds[message.kind].program.types, &stale.field) {
                let (message, field) = (&stale.message, &stale.field);
                return Err(format!("`{message}` has no `int` named `{field}`"));
            }
            let field = self.place(&message, &stale.field)?;
            self.stale.push(StaleOf {
                kind,
                message,
                field,
                place,
                text: format!(
                    "`{}` has no effect on `{}` if `{}` is below `{}`",
                    stale.message, stale.process, stale.field, stale.below
                ),
            });
        }
        if let Some(named) = &self.config.named {
            let message = self.received(&named.message)?;
            let process = self.place(&message, &named.process)?;
            self.named = Some((message, process));
        }
        for kind in &self.kinds {
            let types = &kind.program.types;
            let messages = kind.program.messages.iter();
            self.messages.extend(messages.map(|message| {
                (
                    types.fingerprint(message.record),
                    types.name(message.record),
                )
            }));
        }
        self.messages.sort();
        self.messages.dedup();
        if self.config.faults.shapes.is_empty() {
            return Err("`faults.shapes` needs at least one shape".to_owned());
        }
        self.at_risk = match &self.config.faults.nodes {
            None => (0..self.served).collect(),
            Some(names) => {
                let find = |name: &String| self.nodes.iter().position(|node| node == name);
                let found = names
                    .iter()
                    .map(|name| find(name).ok_or_else(|| format!("there is no node `{name}`")));
                found.collect::<Result<_, _>>()?
            }
        };
        for name in self
            .config
            .faults
            .asc_in
            .iter()
            .flatten()
            .chain(&self.config.faults.corrupt_in)
        {
            self.kind(name)?;
        }
        for name in self.config.clocks.rate.keys() {
            if !self.nodes.contains(name) {
                return Err(format!("[clocks]: there is no node `{name}`"));
            }
        }
        self.find_inputs()
    }

    fn find_inputs(&mut self) -> Result<(), String> {
        for (number, input) in (1..).zip(self.config.model.inputs.clone()) {
            let to = self.processes(std::slice::from_ref(&input.to))?;
            for to in to {
                let program = &self.kinds[self.members[to].kind].program;
                let template = Template::new(program, &input.send, &input.body)?;
                let body = template.fill(program, &|_| None)?;
                let address = &self.members[to].address;
                let frame = template.frame(&body, number, &input.from, address)?;
                self.inputs.push(InputOf {
                    from: input.from.clone(),
                    frame,
                });
            }
        }
        Ok(())
    }
}
