//! Flips bits in a running server, while a client that knows every correct answer talks to it.
//!
//! Unlike the other campaigns, this one also hits sockets, threads and the log. It has no reference run, and
//! a seed does not repeat it, because the timing differs each time.

mod flip;
mod server;

pub use flip::{Draw, find_word, flip_memory, flip_register, flip_word, read_word};

use pasc_load::{Client, Expiry, Load, Reply, Talk};
use pasc_traces::random::Random;
use server::Server;
use std::io;
use std::process::Command;
use std::time::{Duration, Instant};

/// How many keys the client uses, how long their values are, and the percentage of requests that write.
const KEYS: usize = 1_000;
const VALUE_BYTES: usize = 100;
const WRITES: u64 = 33;
/// A server that does not answer for this long is gone.
const PATIENCE: Duration = Duration::from_secs(20);
/// How long the client keeps the server busy around a fault.
const BUSY: Duration = Duration::from_millis(15);
/// How often in a row the server may be idle when a fault is due.
const MAX_MISSED: u32 = 200;

/// How to run a campaign.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Where the server listens, and its protocol.
    pub load: Load,
    /// The process of the server, unless there is a `command`.
    pub pid: i32,
    /// The shell command that starts the server, at first and after each failure.
    pub command: Option<String>,
    /// The shell command that deletes the server's data, after a wrong answer or a failed restart.
    pub reset: Option<String>,
    /// The only place to hit; `None` alternates between both.
    pub only: Option<Place>,
    /// How many faults to inject.
    pub samples: u64,
    /// The seed for drawing faults.
    pub seed: u64,
}

/// Where a bit is flipped.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Place {
    /// A general register of a running thread.
    Registers,
    /// A page of private memory that holds data.
    Memory,
}

impl Place {
    /// Both places, with their names in reports and on the command line.
    pub const ALL: [(Place, &str); 2] =
        [(Place::Registers, "registers"), (Place::Memory, "memory")];
}

/// What the client saw after a fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "`ALL` describes them")]
pub enum Outcome {
    NoEffect,
    Stopped,
    Gone,
    WrongAfterRestart,
    Wrong,
}

impl Outcome {
    /// Every outcome, with its name and its meaning.
    #[rustfmt::skip]
    pub const ALL: [(Outcome, &str, &str); 5] = [
        (Outcome::NoEffect, "no effect", "all answers were right"),
        (Outcome::Stopped, "stopped", "the server restarted, and all answers were right again"),
        (Outcome::Gone, "gone", "the server stopped and did not come back"),
        (Outcome::WrongAfterRestart, "wrong after restart", "the server restarted and gave a wrong answer"),
        (Outcome::Wrong, "wrong answer", "a client got a wrong answer"),
    ];
}

/// What the caller learns while a campaign runs.
#[derive(Debug)]
pub enum Event {
    /// The server does not support TTLs, so expiry is not checked.
    NoExpiry,
    /// A fault caused a wrong answer or an outage. The text describes both.
    Problem(String),
    /// The campaign ends after so many faults, because the server is gone and has no command.
    Gone(u64),
    /// So many faults are done.
    Injected(u64),
}

/// What a campaign found.
#[derive(Debug, Default)]
pub struct Report {
    counts: [[u64; Outcome::ALL.len()]; Place::ALL.len()],
    /// How long each restart kept the server from answering.
    pauses: Vec<Duration>,
}

impl Report {
    /// How many faults in this place had this outcome.
    pub fn count(&self, place: Place, outcome: Outcome) -> u64 {
        self.counts[place as usize][outcome as usize]
    }

    /// Whether the client got a wrong answer, before or after a restart.
    pub fn has_wrong_answer(&self) -> bool {
        let wrong = |place| {
            self.count(place, Outcome::Wrong) + self.count(place, Outcome::WrongAfterRestart)
        };
        Place::ALL.iter().any(|(place, _)| wrong(*place) > 0)
    }

    /// The median time until a restarted server answered again.
    pub fn median_pause(&self) -> Option<Duration> {
        let mut pauses = self.pauses.clone();
        pauses.sort_unstable();
        pauses.get(pauses.len() / 2).copied()
    }
}

/// Runs a campaign. It fails if the server cannot be started, reached or changed.
pub fn run(settings: &Settings, on_event: &mut dyn FnMut(Event)) -> Result<Report, String> {
    let load = &settings.load;
    let mut campaign = Campaign {
        load,
        server: Server::new(settings.command.as_deref(), settings.pid),
        values: Talk::new(load, Client::new(load, 0, KEYS, VALUE_BYTES, WRITES)),
        expiry: None,
        is_last_fault: false,
        random: Random(settings.seed),
        report: Report::default(),
    };
    campaign.start()?;
    if campaign.expiry.is_none() {
        on_event(Event::NoExpiry);
    }
    for (done, (place, _)) in (1..=settings.samples).zip(Place::ALL.into_iter().cycle()) {
        let place = settings.only.unwrap_or(place);
        let (fault, reply) = campaign.inject(place, done == settings.samples)?;
        let (outcome, problem) = campaign.judge(reply)?;
        campaign.report.counts[place as usize][outcome as usize] += 1;
        if let Some(problem) = problem {
            on_event(Event::Problem(format!("{fault}: {problem}")));
            if outcome == Outcome::Gone && !campaign.server.can_restart() {
                on_event(Event::Gone(done));
                break;
            }
            // The damage must not count for the next fault.
            campaign.server.stop();
            settings.reset.as_deref().map_or(Ok(()), reset)?;
            campaign.start()?;
        }
        on_event(Event::Injected(done));
    }
    Ok(campaign.report)
}

fn reset(command: &str) -> Result<(), String> {
    match Command::new("sh").args(["-c", command]).status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("{command}: {status}")),
        Err(error) => Err(format!("{command}: {error}")),
    }
}

/// The server, and the clients that check it.
struct Campaign<'c> {
    load: &'c Load,
    server: Server<'c>,
    values: Talk,
    expiry: Option<Expiry>,
    /// After the last fault, no later check would notice a lease that does not end.
    is_last_fault: bool,
    random: Random,
    report: Report,
}

impl Campaign<'_> {
    /// Starts the server, and writes every key.
    fn start(&mut self) -> Result<(), String> {
        self.server.start()?;
        let filled = self.values.fill(PATIENCE);
        let expiry = filled.and_then(|()| Expiry::start(self.load, PATIENCE));
        let explain = |error| (self.server).explain(&format!("{}: {error}", self.load.address));
        self.expiry = expiry.map_err(explain)?;
        Ok(())
    }

    /// Checks every key and lease.
    fn check(&mut self) -> Reply {
        match (self.values.check(), &mut self.expiry) {
            (Reply::Right, Some(expiry)) if self.is_last_fault => expiry.settle(),
            (Reply::Right, Some(expiry)) => expiry.check(),
            (reply, _) => reply,
        }
    }

    /// Injects one fault, and tries again if the server was idle. Returns the fault's description, and how
    /// the server answered afterwards.
    fn inject(&mut self, place: Place, is_last: bool) -> Result<(String, Reply), String> {
        for _ in 0..=MAX_MISSED {
            let (fault, mut reply) = self.flip_under_load(place);
            self.is_last_fault = is_last && !matches!(fault, Ok(None));
            if reply == Reply::Right {
                reply = self.check();
            }
            match fault {
                Ok(Some(fault)) => return Ok((fault, reply)),
                // A server that has just stopped has no memory to flip a bit in.
                _ if reply != Reply::Right => return Ok(("an earlier fault".to_owned(), reply)),
                Ok(None) => {}
                Err(error) => return Err(format!("process {}: {error}", self.server.pid)),
            }
        }
        Err("the server has no memory or thread to inject a fault into".to_owned())
    }

    /// Flips a bit from another thread, while this one sends requests.
    fn flip_under_load(&mut self, place: Place) -> (io::Result<Option<String>>, Reply) {
        let (pid, mut random) = (self.server.pid, Random(self.random.word()));
        std::thread::scope(|scope| {
            let flip = scope.spawn(move || {
                std::thread::sleep(Duration::from_micros(random.below(5_000)));
                let draw = &mut |bound| random.below(bound);
                match place {
                    Place::Registers => flip_register(pid, draw),
                    Place::Memory => flip_memory(pid, draw),
                }
            });
            let since = Instant::now();
            let mut reply = Reply::Right;
            while reply == Reply::Right && (since.elapsed() < BUSY || !flip.is_finished()) {
                reply = self.values.work();
            }
            let panicked = |_| Err(io::Error::other("it panicked"));
            (flip.join().unwrap_or_else(panicked), reply)
        })
    }

    /// The outcome of a fault, and the problem if there is one. Waits for a server that has stopped.
    fn judge(&mut self, reply: Reply) -> Result<(Outcome, Option<String>), String> {
        match reply {
            Reply::Right => return Ok((Outcome::NoEffect, None)),
            Reply::Wrong(text) => return Ok((Outcome::Wrong, Some(text))),
            Reply::Lost => {}
        }
        let since = Instant::now();
        loop {
            if self.values.connect() {
                let pause = since.elapsed();
                let reply = self.check();
                if reply != Reply::Lost {
                    self.report.pauses.push(pause);
                    return Ok(match reply {
                        Reply::Wrong(text) => (Outcome::WrongAfterRestart, Some(text)),
                        _ => (Outcome::Stopped, None),
                    });
                }
            }
            let has_exited = self.server.has_exited();
            if since.elapsed() > PATIENCE || has_exited && !self.server.can_restart() {
                let text = self.server.explain("the server no longer answers");
                return Ok((Outcome::Gone, Some(text)));
            }
            // A server can take a while to exit after a fault, for example to write a crash report.
            if has_exited {
                self.server.start()?;
            }
            std::thread::sleep(Duration::from_millis(1));
        }
    }
}
