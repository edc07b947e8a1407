//! An operator's orders to a running service, and how a command repeats one until it knows the outcome.
//!
//! Nothing here waits or opens a connection, so the simulator gives the same orders. Times are in microseconds.

use crate::Plan;
use pasc_console::exit::{Code, Failed};
use pasc_host::Span;
use pasc_host::members::Member;
use pasc_service::addresses::gateway_of;
use pasc_service::is_replicated;
use pasc_vm::frame::Frame;
use serde_json::json;

/// The time between two questions.
pub const PAUSE: u64 = 100_000;
/// Members know of a clock that has just been corrected only after this time; see `clock.pasc`.
const READING_LIFETIME: u64 = 3_000_000;
/// A process that has not answered is skipped for this many times as long as it took.
/// The others report a refusal only briefly, so they must be asked often.
const BACKOFF: u64 = 5;
/// How the answers begin that are worth another attempt.
const PENDING: &str = "waiting";
/// Gateways of all releases answer this and change nothing, because no member has the number 0.
pub const PROBE: &str = r#"{"type": "Leave", "body": {"member": 0}}"#;

/// What earlier releases answer to it.
const RELEASED_ANSWER: &str = "members have the numbers 1 to 9";

/// Whether the gateway that has given this answer to [`PROBE`] tells the runs of a command apart.
pub fn knows_runs(answer: &[u8]) -> bool {
    text_of(answer) != Some(RELEASED_ANSWER)
}

fn text_of(answer: &[u8]) -> Option<&str> {
    str::from_utf8(Frame::parse(answer).ok()?.body.get(4..)?).ok()
}

#[derive(Clone, PartialEq, Eq)]
pub enum Order {
    Add { number: u8, address: String },
    Remove { number: u8 },
    ResetTime,
}

impl Order {
    /// The message for a gateway, as JSON. `run` tells this run of the command from earlier ones, if the gateway [`knows_runs`].
    pub fn message(&self, run: Option<u64>) -> String {
        let (name, body) = match (self, run) {
            (Order::Add { number, address }, None) => {
                ("Join", json!({"member": number, "place": address}))
            }
            (Order::Add { number, address }, Some(run)) => (
                "JoinInRun",
                json!({"member": number, "place": address, "order": run}),
            ),
            (Order::Remove { number }, None) => ("Leave", json!({"member": number})),
            (Order::Remove { number }, Some(run)) => {
                ("LeaveInRun", json!({"member": number, "order": run}))
            }
            (Order::ResetTime, _) => ("ResetTime", json!({})),
        };
        json!({"type": name, "body": body}).to_string()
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
        let (except, none, silence) = match self {
            Order::Add { number, .. } | Order::Remove { number } => (
                Some(u32::from(*number)),
                "it has no other member of a replicated service. For ZooKeeper, use `reconfig`",
                "no member answers",
            ),
            Order::ResetTime => (
                None,
                "it has no replicated service",
                "no member answers, or all run an earlier release",
            ),
        };
        let all = &plan.members.all;
        let is_asked =
            |it: &&Member| is_replicated(&plan.programs[it.kind]) && Some(it.number) != except;
        let gateway = |replica: &Member| {
            all.iter()
                .find(|it| it.address == gateway_of(&replica.address))
        };
        let gateways = Vec::from_iter(all.iter().filter(is_asked).filter_map(gateway).cloned());
        match gateways.is_empty() {
            true => Err(plan.error(none)),
            false => Ok(Asking::new(gateways, now, wait, silence)),
        }
    }
}

/// Asks processes in turn, until one answers `ok` or refuses.
pub struct Asking {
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
    /// There must be at least one process. `silence` describes the lack of any answer.
    pub fn new(processes: Vec<Member>, now: u64, wait: Span, silence: &str) -> Asking {
        Asking {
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

    /// Takes the frame that the process has answered with, if any. Returns whether the order has been carried out.
    pub fn take_answer(&mut self, answer: Option<&[u8]>, now: u64) -> Result<bool, Failed> {
        match answer.and_then(text_of) {
            Some("ok") => return Ok(true),
            Some(text) if text.starts_with(PENDING) => self.obstacle = text.to_owned(),
            Some(refusal) => return Err(Failed::usage(refusal)),
            None => self.processes[self.turn].1 = now + (now - self.asked + PAUSE) * BACKOFF,
        }
        Ok(false)
    }
}
