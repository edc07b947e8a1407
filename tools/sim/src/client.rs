//! Clients: they ask one thing at a time, repeat it until it is answered, and count votes.
//!
//! In: what comes for a client, and that its time has come. Out: frames to send, the history, and who
//! was named because its reply differs from what was accepted.

use crate::check::history::Done;
use crate::cluster::template::{Path, Received};
use crate::cluster::{ClientsOf, Cluster, OperationOf};
use crate::config::{Ask, Draw, Meaning};
use crate::random::Random;
use pasc_core::service::calls::{Answer, Call, Outcome};
use pasc_vm::frame::Frame;
use serde_json::Value as Json;
use std::collections::{BTreeMap, VecDeque};

/// So many answered operations are remembered, to judge replies that come late.
const REMEMBERED: usize = 64;

/// A reply that counts.
struct Vote {
    from: usize,
    digest: Option<String>,
    result: Option<String>,
}

/// An operation that is not answered yet.
struct Open {
    /// Its place in the history.
    place: usize,
    operation: usize,
    body: Vec<u8>,
    votes: Vec<Vote>,
}

/// A client.
pub(crate) struct Client {
    index: usize,
    random: Random,
    left: u32,
    seq: u64,
    /// The first of its keys.
    first_key: u32,
    number: u64,
    /// Whom it asks, a place among the targets.
    target: usize,
    open: Option<Open>,
    /// What it knows of each key.
    known: BTreeMap<u32, String>,
    answered: VecDeque<(u64, Option<String>)>,
    /// Keys to be read at the end.
    finals: VecDeque<u32>,
    /// Operations that are asked once.
    once: Vec<usize>,
    /// How many operations of all clients are answered.
    pub(crate) answers: u64,
    /// What it waits for; older wakes are stale.
    pub(crate) token: u32,
    /// Frames to send: to whom.
    pub(crate) sends: Vec<(usize, Vec<u8>)>,
    /// Processes named since this was last looked at.
    pub(crate) named: Vec<usize>,
}

impl Client {
    /// A client with so many operations.
    pub(crate) fn new(index: usize, operations: u32, seed: u64) -> Client {
        Client {
            index,
            random: Random::new(seed, 0x100 + index as u64),
            left: operations,
            seq: 0,
            first_key: 1,
            number: 0,
            target: index,
            open: None,
            known: BTreeMap::new(),
            answered: VecDeque::new(),
            finals: VecDeque::new(),
            once: Vec::new(),
            answers: 0,
            token: 0,
            sends: Vec::new(),
            named: Vec::new(),
        }
    }

    /// Uses other numbers and keys than clients before it, so that processes take it for a new one.
    pub(crate) fn begin_at(&mut self, seq: u64, first_key: u32) {
        (self.seq, self.first_key) = (seq, first_key);
    }

    /// Whether it has nothing more to ask.
    pub(crate) fn is_done(&self) -> bool {
        self.open.is_none() && self.left == 0 && self.finals.is_empty() && self.once.is_empty()
    }

    /// The place in the history of what it waits for.
    pub(crate) fn waits_for(&self) -> Option<usize> {
        self.open.as_ref().map(|open| open.place)
    }

    /// Asks what is asked once.
    pub(crate) fn ask_once(&mut self, clients: &ClientsOf) {
        let operations = clients.operations.iter().enumerate();
        let once = operations.filter(|(_, of)| of.written.after.is_some());
        self.once = once.map(|(index, _)| index).collect();
    }

    /// An operation that is asked once and is due.
    fn due(&mut self, clients: &ClientsOf, answers: u64) -> Option<usize> {
        let is_due = |index: &usize| {
            let after = clients.operations[*index].written.after.unwrap_or(0);
            self.left == 0 || answers >= u64::from(after)
        };
        let place = self.once.iter().position(is_due)?;
        Some(self.once.remove(place))
    }

    /// Makes sure that it has another operation.
    pub(crate) fn keep_going(&mut self) {
        self.left = self.left.max(1);
    }

    /// Reads all keys at the end.
    pub(crate) fn read_all(&mut self, keys: u32) {
        self.finals = (1..=keys).collect();
    }

    /// Time to think before the next operation.
    pub(crate) fn thinks(&mut self, clients: &ClientsOf) -> u64 {
        clients.written.think.draw(&mut self.random)
    }

    /// Time until a request is repeated.
    pub(crate) fn patience(&mut self, clients: &ClientsOf) -> u64 {
        clients.written.retry.draw(&mut self.random).max(1)
    }

    /// Its time has come: asks the next thing, or the same again. Whether it waits for an answer. The
    /// error is a sentence.
    pub(crate) fn wake(
        &mut self,
        cluster: &Cluster,
        history: &mut Vec<Done>,
        now: u64,
    ) -> Result<bool, String> {
        let Some(clients) = &cluster.clients else {
            return Ok(false);
        };
        if self.open.is_some() {
            self.target += 1;
        } else if !self.begin(cluster, clients, history, now)? {
            return Ok(false);
        }
        self.send(cluster, clients)?;
        Ok(true)
    }

    /// Begins an operation; whether there is one.
    fn begin(
        &mut self,
        cluster: &Cluster,
        clients: &ClientsOf,
        history: &mut Vec<Done>,
        now: u64,
    ) -> Result<bool, String> {
        let (operation, key) = if let Some(operation) = self.due(clients, self.answers) {
            (operation, 1)
        } else if self.left > 0 {
            self.left -= 1;
            let key = self.first_key + self.random.below(u64::from(clients.written.keys)) as u32;
            (self.choose(clients), key)
        } else {
            let Some(key) = self.finals.pop_front() else {
                return Ok(false);
            };
            let is_read = |of: &OperationOf| of.written.kind == Meaning::Read;
            match clients.operations.iter().position(is_read) {
                Some(read) => (read, key),
                None => return Ok(false),
            }
        };
        self.seq += 1;
        let written = &clients.operations[operation].written;
        let unique = (self.seq - 1) * u64::from(clients.written.count) + self.index as u64 + 1;
        let value = match written.kind {
            Meaning::Append => format!("{unique},"),
            Meaning::Add => written.amount.to_string(),
            _ => unique.to_string(),
        };
        let old = self.known.get(&key).cloned().unwrap_or_default();
        let body = self.body(cluster, clients, operation, (key, &value, &old))?;
        let done = Done {
            client: self.index as u32,
            seq: self.seq,
            kind: written.kind,
            key,
            value,
            old,
            asked: now,
            answered: None,
            result: None,
        };
        self.open = Some(Open {
            place: history.len(),
            operation,
            body,
            votes: Vec::new(),
        });
        history.push(done);
        Ok(true)
    }

    fn choose(&mut self, clients: &ClientsOf) -> usize {
        let all: u64 = clients.operations.iter().map(OperationOf::weight).sum();
        let mut place = self.random.below(all);
        for (index, of) in clients.operations.iter().enumerate() {
            let weight = of.weight();
            if place < weight {
                return index;
            }
            place -= weight;
        }
        0
    }

    fn body(
        &self,
        cluster: &Cluster,
        clients: &ClientsOf,
        operation: usize,
        (key, value, old): (u32, &str, &str),
    ) -> Result<Vec<u8>, String> {
        let number = |text: &str| {
            text.trim_end_matches(',')
                .parse::<i64>()
                .ok()
                .map(Json::from)
        };
        let values = |name: &str| match name {
            "$client" => Some(Json::from(clients.addresses[self.index].clone())),
            "$client:int" => Some(Json::from(self.index + 1)),
            "$seq" => Some(Json::from(self.seq)),
            "$key" => Some(Json::from(format!("k{key}"))),
            "$key:int" => Some(Json::from(key)),
            "$value" => Some(Json::from(value)),
            "$value:int" => number(value),
            "$old" => Some(Json::from(old)),
            "$old:int" => Some(number(old).unwrap_or(Json::from(0))),
            _ => None,
        };
        let program = &cluster.kinds[clients.kind].program;
        clients.operations[operation]
            .template
            .fill(program, &values)
    }

    fn send(&mut self, cluster: &Cluster, clients: &ClientsOf) -> Result<(), String> {
        let Some(open) = &self.open else {
            return Ok(());
        };
        let template = &clients.operations[open.operation].template;
        let targets = &clients.targets[self.index];
        let all = targets.len();
        let to = match clients.written.ask {
            Ask::One => self.target % all..self.target % all + 1,
            Ask::All => 0..all,
        };
        for target in to {
            let to = targets[target];
            self.number += 1;
            let address = &cluster.members[to].address;
            let own = &clients.addresses[self.index];
            if !cluster.kind_of(to).is_replicated {
                let frame = template.frame(&open.body, self.number, own, address)?;
                self.sends.push((to, frame));
                continue;
            }
            // Like a client over HTTP, it gives each write an idempotency key.
            let is_read = clients.operations[open.operation].written.kind == Meaning::Read;
            let call = Call {
                id: self.seq,
                version: 0,
                caller: own.clone(),
                key: if is_read {
                    Vec::new()
                } else {
                    self.seq.to_string().into()
                },
                checksum: 0,
                fingerprint: template.fingerprint,
                body: open.body.clone(),
            };
            self.sends.push((
                to,
                call.to_frame(own, &pasc_core::service::addresses::gateway_of(address))
                    .map_err(|it| it.to_string())?,
            ));
        }
        Ok(())
    }

    /// Takes a frame. If that completes the open operation, returns its place in the history.
    pub(crate) fn receive(
        &mut self,
        cluster: &Cluster,
        history: &mut [Done],
        frame: &Frame,
        now: u64,
    ) -> Option<usize> {
        let Some(answer) = Answer::of(frame) else {
            return self.receive_reply(cluster, history, frame, now);
        };
        let reply = Frame {
            fingerprint: answer.fingerprint,
            body: answer.body,
            ..*frame
        };
        match answer.id == self.seq && answer.outcome == Outcome::Replied {
            true => self.receive_reply(cluster, history, &reply, now),
            false => None,
        }
    }

    fn receive_reply(
        &mut self,
        cluster: &Cluster,
        history: &mut [Done],
        frame: &Frame,
        now: u64,
    ) -> Option<usize> {
        let clients = cluster.clients.as_ref()?;
        let from = *cluster.directory.get(frame.sender)?;
        let (reply, seq, result, digest) = &clients.reply;
        if frame.fingerprint != reply.fingerprint {
            self.target = self.redirected(cluster, clients, frame)?;
            // The request was built once before, so this cannot fail.
            let _ = self.send(cluster, clients);
            return None;
        }
        let types = &cluster.kinds[reply.kind].program.types;
        let value = reply.decode(types, frame.body)?;
        let at = |path: &Option<Path>| reply.at(types, &value, path.as_ref()?);
        let vote = Vote {
            from,
            digest: at(digest),
            result: at(result),
        };
        let seq = match seq {
            Some(_) => at(seq)?.parse().ok()?,
            None => self.seq,
        };
        if seq == self.seq && self.open.is_some() {
            return self.count(clients, history, vote, now);
        }
        // A late reply can still differ from the accepted one.
        let accepted = self.answered.iter().find(|(answered, _)| *answered == seq);
        if clients.written.votes > 1 && accepted?.1 != vote.digest {
            self.named.push(from);
        }
        None
    }

    /// The target to ask next, if the frame redirects or refuses the open operation.
    fn redirected(&self, cluster: &Cluster, clients: &ClientsOf, frame: &Frame) -> Option<usize> {
        self.open.as_ref()?;
        let own = Some(self.seq.to_string());
        let is_current = |message: &Received, seq: &Option<Path>| {
            let is_own = |seq| cluster.field(message, seq, frame) == own;
            frame.fingerprint == message.fingerprint && seq.as_ref().is_none_or(is_own)
        };
        if let Some((redirect, seq, to)) = &clients.redirect
            && is_current(redirect, seq)
        {
            let process = cluster
                .directory
                .get(&cluster.field(redirect, to, frame)?)?;
            let targets = &clients.targets[self.index];
            let target = targets.iter().position(|target| target == process)?;
            return (target != self.target % targets.len()).then_some(target);
        }
        let (busy, seq) = clients.busy.as_ref()?;
        is_current(busy, seq).then_some(self.target + 1)
    }

    /// Counts a vote for the open operation, and completes it if enough votes agree.
    fn count(
        &mut self,
        clients: &ClientsOf,
        history: &mut [Done],
        vote: Vote,
        now: u64,
    ) -> Option<usize> {
        let open = self.open.as_mut()?;
        open.votes.retain(|other| other.from != vote.from);
        open.votes.push(vote);
        let newest = &open.votes[open.votes.len() - 1];
        let agree = open
            .votes
            .iter()
            .filter(|other| other.digest == newest.digest);
        if agree.count() < clients.written.votes.max(1) as usize {
            return None;
        }
        let (from, digest, result) = (newest.from, newest.digest.clone(), newest.result.clone());
        let differ = open.votes.iter().filter(|other| other.digest != digest);
        self.named.extend(differ.map(|other| other.from));
        let place = open.place;
        let done = &mut history[place];
        done.answered = Some(now);
        done.result = result;
        let known = match done.kind {
            Meaning::Read => Some(done.result.clone().unwrap_or_default()),
            Meaning::Write => Some(done.value.clone()),
            Meaning::Cas if done.result.as_deref() == Some("true") => Some(done.value.clone()),
            _ => None,
        };
        if let Some(known) = known {
            self.known.insert(done.key, known);
        }
        if let Some(target) = clients.targets[self.index]
            .iter()
            .position(|target| *target == from)
            && clients.written.votes <= 1
        {
            self.target = target;
        }
        self.answered.push_back((self.seq, digest));
        if self.answered.len() > REMEMBERED {
            self.answered.pop_front();
        }
        self.open = None;
        Some(place)
    }

    /// The frames that tell about a process whose reply differed. The error is a sentence.
    pub(crate) fn suspects(&mut self, cluster: &Cluster, process: usize) -> Result<(), String> {
        let Some(clients) = &cluster.clients else {
            return Ok(());
        };
        let (Some((template, kind, to)), Some(member)) =
            (&clients.suspect, cluster.members.get(process))
        else {
            return Ok(());
        };
        let values = |name: &str| match name {
            "$process" => Some(Json::from(member.address.clone())),
            "$number" => Some(Json::from(member.number)),
            "$client" => Some(Json::from(clients.addresses[self.index].clone())),
            "$seq" => Some(Json::from(self.seq)),
            _ => None,
        };
        let body = template.fill(&cluster.kinds[*kind].program, &values)?;
        for text in to {
            let number = member.number.to_string();
            let address = text
                .replace("$process", &member.address)
                .replace("$number", &number);
            let Some(to) = cluster.directory.get(&address) else {
                return Err(format!(
                    "[clients.suspect]: nobody has the address `{address}`"
                ));
            };
            self.number += 1;
            let own = &clients.addresses[self.index];
            self.sends
                .push((*to, template.frame(&body, self.number, own, &address)?));
        }
        Ok(())
    }
}
