//! An operator's orders to a running service, and how a command repeats one until it knows the outcome.
//!
//! Nothing here waits or opens a connection, so the simulator gives the same orders. Times are in microseconds.

mod answer;

use crate::Plan;
use answer::Status;
use pasc_console::exit::{Code, Failed};
use pasc_core::service::addresses::gateway_of;
use pasc_core::service::is_replicated;
use pasc_host::Span;
use pasc_host::members::Member;
use pasc_vm::Program;
use serde_json::json;

/// The time between two questions.
pub const PAUSE: u64 = 100_000;
/// Members know of a clock that has just been corrected only after this time; see `clock.pasc`.
const READING_LIFETIME: u64 = 3_000_000;
/// A process that has not answered is skipped for this many times as long as it took.
/// The others report a refusal only briefly, so they must be asked often.
const BACKOFF: u64 = 5;
/// Gateways answer this with `OrderProtocol` and change nothing, because no member has the number 0.
pub const PROBE: &str = r#"{"type": "Leave", "body": {"member": 0}}"#;
/// The same for ZooKeeper servers.
pub const CONFIRMATION_PROBE: &str = r#"{"type": "ConfirmVoters", "body": {"ids": []}}"#;

/// The message of `pasc zookeeper confirm`, as JSON.
pub fn confirmation(ids: &[u32]) -> String {
    to_json("ConfirmParticipants", &json!({"ids": ids}))
}

fn to_json(name: &str, body: &serde_json::Value) -> String {
    json!({"type": name, "body": body}).to_string()
}

#[derive(Clone, PartialEq, Eq)]
pub enum Order {
    Add { number: u8, address: String },
    Remove { number: u8 },
    ResetTime,
}

impl Order {
    /// The message for a gateway, as JSON. `run` tells this run of the command from earlier ones.
    pub fn message(&self, run: u64) -> String {
        match self {
            Order::Add { number, address } => to_json(
                "AddMember",
                &json!({"member": number, "place": address, "order": run}),
            ),
            Order::Remove { number } => {
                to_json("RemoveMember", &json!({"member": number, "order": run}))
            }
            Order::ResetTime => to_json("CorrectTime", &json!({})),
        }
    }

    /// How long to wait before the first question.
    pub fn delay(&self) -> u64 {
        match self {
            Order::ResetTime => READING_LIFETIME,
            _ => 0,
        }
    }

    /// Begins to ask the gateways, apart from that of the member that the order is about.
    pub fn begin(&self, plan: &Plan, now: u64, wait: Span) -> Result<Asking, Failed> {
        let (except, none) = match self {
            Order::Add { number, .. } | Order::Remove { number } => (
                Some(u32::from(*number)),
                "it has no other member of a replicated service. For ZooKeeper, use `reconfig`",
            ),
            Order::ResetTime => (None, "it has no replicated service"),
        };
        let all = &plan.members.all;
        let is_asked =
            |it: &&Member| is_replicated(&plan.programs[it.kind]) && Some(it.number) != except;
        let gateway = |replica: &Member| {
            all.iter()
                .find(|it| it.address == gateway_of(&replica.address))
        };
        let gateways = Vec::from_iter(all.iter().filter(is_asked).filter_map(gateway).cloned());
        let Some(first) = gateways.first() else {
            return Err(plan.error(none));
        };
        let program = &plan.programs[first.kind];
        Ok(Asking::new(
            program,
            gateways,
            now,
            wait,
            "no member answers",
        ))
    }
}

/// Asks processes in turn, until one has carried out the order or refuses it.
pub struct Asking {
    /// That of the processes. It declares their answers.
    program: Box<Program>,
    /// Each with the time until which it is skipped.
    processes: Vec<(Member, u64)>,
    turn: usize,
    asked: u64,
    began: u64,
    wait: Span,
    /// Why there is no outcome yet.
    obstacle: String,
}

impl Asking {
    /// The processes run `program`. `silence` describes the lack of any answer.
    pub fn new(
        program: &Program,
        processes: Vec<Member>,
        now: u64,
        wait: Span,
        silence: &str,
    ) -> Asking {
        debug_assert!(!processes.is_empty(), "there is no process to ask");
        Asking {
            program: Box::new(program.clone()),
            turn: processes.len() - 1,
            processes: processes.into_iter().map(|it| (it, now)).collect(),
            asked: now,
            began: now,
            wait,
            obstacle: silence.to_owned(),
        }
    }

    /// Whom to ask now. Fails once the time is up.
    pub fn next(&mut self, now: u64) -> Result<&Member, Failed> {
        if now - self.began >= self.wait.0 {
            let text = format!(
                "not done after {}: {}. It may still take effect, and the command is safe to repeat",
                self.wait, self.obstacle
            );
            return Err(Failed::new(Code::Undecided, text));
        }
        let count = self.processes.len();
        let mut turns = (1..=count).map(|step| (self.turn + step) % count);
        let ready = turns.find(|it| self.processes[*it].1 <= now);
        (self.turn, self.asked) = (ready.unwrap_or((self.turn + 1) % count), now);
        Ok(&self.processes[self.turn].0)
    }

    /// Whether a process that has given this answer to a probe understands our orders.
    pub fn takes_orders(&self, answer: &[u8]) -> bool {
        answer::takes_orders(&self.program, answer)
    }

    /// Takes the frame that the process has answered with, if any. Returns whether the order has been carried out.
    pub fn take_answer(&mut self, answer: Option<&[u8]>, now: u64) -> Result<bool, Failed> {
        match answer.and_then(|frame| answer::status(&self.program, frame)) {
            Some(Status::Done) => return Ok(true),
            Some(Status::Pending(obstacle)) => self.obstacle = obstacle,
            Some(Status::Refused(reason)) => return Err(Failed::usage(reason)),
            None => self.processes[self.turn].1 = now + (now - self.asked + PAUSE) * BACKOFF,
        }
        Ok(false)
    }
}
