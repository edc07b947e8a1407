//! `pasc inject --attach`: flips bits in a running server while a client that knows every right answer talks to it.

use super::table::aligned;
use crate::cli::inject::InjectArgs;
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Shared;
use pasc_console::report::say;
use pasc_inject_native::attach::{flip_memory, flip_register};
use pasc_load::{Client, Expiry, Load, Reply, Talk};
use pasc_traces::random::Random;
use serde_json::json;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Faults, if nothing is said.
const SAMPLES: u64 = 1_000;
/// How many keys the client uses, how long their values are, and the percentage of requests that write.
const KEYS: usize = 1_000;
const VALUE_BYTES: usize = 100;
const WRITES: u64 = 33;
/// A server that does not answer for so long is gone.
const PATIENCE: Duration = Duration::from_secs(20);
/// How long a server is asked around a fault.
const BUSY: Duration = Duration::from_millis(15);
/// How often in a row a server may do nothing when a fault is due.
const MOST_MISSED: u32 = 200;
/// How many wrong answers and outages are shown.
const SHOWN: u64 = 5;

/// What came of a fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Outcome {
    Nothing,
    Stopped,
    WrongLater,
    Wrong,
    Gone,
}

const OUTCOMES: [(Outcome, &str, &str); 5] = [
    (Outcome::Nothing, "no effect", "all answers were right"),
    (
        Outcome::Stopped,
        "stopped",
        "the server restarted, and all answers were right again",
    ),
    (
        Outcome::Gone,
        "gone",
        "the server stopped and did not come back",
    ),
    (
        Outcome::WrongLater,
        "wrong after restart",
        "the server restarted and gave a wrong answer",
    ),
    (
        Outcome::Wrong,
        "wrong answer",
        "a client got a wrong answer",
    ),
];

/// The server under test.
struct Server<'a> {
    /// The command that starts it, if that is for us to do.
    command: Option<&'a str>,
    child: Option<Child>,
    pid: i32,
    /// The last line that it wrote to standard error.
    last_line: Arc<Mutex<String>>,
}

impl Server<'_> {
    fn start(&mut self) -> Result<(), Failed> {
        let Some(command) = self.command else {
            return Ok(());
        };
        self.stop();
        // The process under test must be the server, not the shell around it.
        let exec = if command.contains("exec ") {
            ""
        } else {
            "exec "
        };
        let mut shell = Command::new("sh");
        shell.arg("-c").arg(format!("{exec}{command}"));
        let child = shell
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn();
        let mut child =
            child.map_err(|error| Failed::new(Code::Io, format!("{command}: {error}")))?;
        if let Some(errors) = child.stderr.take() {
            let last = self.last_line.clone();
            std::thread::spawn(move || {
                for line in BufReader::new(errors).split(b'\n').map_while(Result::ok) {
                    *last.lock().unwrap_or_else(PoisonError::into_inner) =
                        String::from_utf8_lossy(&line).into_owned();
                }
            });
        }
        self.pid = child.id().cast_signed();
        self.child = Some(child);
        Ok(())
    }

    /// Whether the process still exists; one that was killed by a signal does not.
    fn is_there(&mut self) -> bool {
        match &mut self.child {
            Some(child) => matches!(child.try_wait(), Ok(None)),
            None => std::path::Path::new(&format!("/proc/{}", self.pid)).exists(),
        }
    }

    /// Adds the server's last message to the description of a problem.
    fn explain(&self, problem: &str) -> String {
        match self.last_line.lock() {
            Ok(line) if !line.is_empty() => format!("{problem}; its last message was: {line}"),
            _ => problem.to_owned(),
        }
    }

    fn stop(&mut self) {
        if let Some(mut child) = self.child.take() {
            // It may have ended already.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

impl Drop for Server<'_> {
    fn drop(&mut self) {
        self.stop();
    }
}

/// The clients that check the server.
struct Clients {
    values: Talk,
    expiry: Option<Expiry>,
    /// After the last fault, no later check would notice a lease that does not end.
    is_last_fault: bool,
}

impl Clients {
    fn fill(&mut self, load: &Load) -> std::io::Result<()> {
        self.values.fill(PATIENCE)?;
        self.expiry = Expiry::start(load, PATIENCE)?;
        Ok(())
    }

    fn check(&mut self) -> Reply {
        match (self.values.check(), &mut self.expiry) {
            (Reply::Right, Some(expiry)) if self.is_last_fault => expiry.settle(),
            (Reply::Right, Some(expiry)) => expiry.check(),
            (reply, _) => reply,
        }
    }
}

/// How often each outcome happened, for one kind of fault.
#[derive(Default)]
struct Counts {
    name: &'static str,
    of: [u64; OUTCOMES.len()],
}

/// Runs the campaign. Exits 1 if there was a wrong answer.
pub(super) fn attach(args: &InjectArgs, load: &Load) -> Result<Code, Failed> {
    let mut server = Server {
        command: args.server.as_deref(),
        child: None,
        pid: args.attach.unwrap_or(0),
        last_line: Arc::default(),
    };
    server.start()?;
    let mut random = Random(args.seed.unwrap_or(0));
    let mut clients = Clients {
        values: Talk::new(load, Client::new(load, 0, KEYS, VALUE_BYTES, WRITES)),
        expiry: None,
        is_last_fault: false,
    };
    let unusable = |server: &Server, error| {
        Failed::new(
            Code::Io,
            server.explain(&format!("{}: {error}", load.address)),
        )
    };
    clients
        .fill(load)
        .map_err(|error| unusable(&server, error))?;
    if clients.expiry.is_none() {
        say("the server does not support TTLs, so expiry is not checked");
    }
    let mut counts = [
        Counts {
            name: "registers",
            ..Counts::default()
        },
        Counts {
            name: "memory",
            ..Counts::default()
        },
    ];
    let wanted = match args.only.as_deref() {
        None => vec![0, 1],
        Some("registers") => vec![0],
        Some("memory") => vec![1],
        Some(_) => {
            return Err(Failed::usage(
                "with `--load`, `--only` is `registers` or `memory`",
            ));
        }
    };
    let samples = args.samples.unwrap_or(SAMPLES);
    let (mut pauses, mut shown) = (Vec::new(), 0);
    let told = Shared::new();
    let (mut sample, mut missed) = (0, 0);
    while sample < samples {
        let kind = wanted[sample as usize % wanted.len()];
        clients.is_last_fault = sample + 1 == samples;
        let struck = strike(&mut server, &mut clients, kind, &mut random, &mut pauses)?;
        let Some((fault, outcome, text)) = struck else {
            missed += 1;
            if missed > MOST_MISSED {
                let text = "the server has no memory or thread to inject a fault into";
                return Err(Failed::new(Code::Io, text));
            }
            continue;
        };
        (sample, missed) = (sample + 1, 0);
        let place = OUTCOMES
            .iter()
            .position(|(known, ..)| *known == outcome)
            .unwrap_or(0);
        counts[kind].of[place] += 1;
        if let Some(text) = text
            && shown < SHOWN
        {
            shown += 1;
            say(format!("{fault}: {text}"));
        }
        if matches!(
            outcome,
            Outcome::Wrong | Outcome::WrongLater | Outcome::Gone
        ) {
            if server.command.is_none() && outcome == Outcome::Gone {
                say(format!(
                    "the server is gone after {} faults; `--server` restarts it",
                    sample
                ));
                break;
            }
            // Whatever is wrong in it must not count for the next fault.
            server.stop();
            args.reset.as_deref().map_or(Ok(()), reset)?;
            server.start()?;
            clients
                .fill(load)
                .map_err(|error| unusable(&server, error))?;
        }
        told.show(|_| format!("{sample} of {samples} faults"));
    }
    drop(told);
    report(args, &counts, &mut pauses)
}

fn reset(command: &str) -> Result<(), Failed> {
    match Command::new("sh").args(["-c", command]).status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(Failed::new(Code::Io, format!("{command}: {status}"))),
        Err(error) => Err(Failed::new(Code::Io, format!("{command}: {error}"))),
    }
}

/// Injects one fault while the client is busy: what it was, what came of it, and the first wrong answer. Nothing if the
/// server did not compute at that moment.
fn strike(
    server: &mut Server,
    clients: &mut Clients,
    kind: usize,
    random: &mut Random,
    pauses: &mut Vec<Duration>,
) -> Result<Option<(String, Outcome, Option<String>)>, Failed> {
    let (pid, seed) = (server.pid, random.word());
    let (fault, reply) = std::thread::scope(|scope| {
        let flip = scope.spawn(move || {
            let mut random = Random(seed);
            std::thread::sleep(Duration::from_micros(random.below(5_000)));
            let mut draw = |most| random.below(most);
            match kind {
                0 => flip_register(pid, &mut draw),
                _ => flip_memory(pid, &mut draw),
            }
        });
        let since = Instant::now();
        let mut reply = Reply::Right;
        while reply == Reply::Right && (since.elapsed() < BUSY || !flip.is_finished()) {
            reply = clients.values.work();
        }
        let fault = flip
            .join()
            .unwrap_or_else(|_| Err(std::io::Error::other("it panicked")));
        (fault, reply)
    });
    // A fault that missed is tried again.
    clients.is_last_fault &= !matches!(fault, Ok(None));
    let reply = if reply == Reply::Right {
        clients.check()
    } else {
        reply
    };
    let fault = match fault {
        Ok(Some(fault)) => fault,
        // A server that has just stopped has no memory to flip a bit in.
        Ok(None) | Err(_) if reply != Reply::Right => "an earlier fault".to_owned(),
        Ok(None) => return Ok(None),
        Err(error) => return Err(Failed::new(Code::Io, format!("process {pid}: {error}"))),
    };
    match reply {
        Reply::Right => return Ok(Some((fault, Outcome::Nothing, None))),
        Reply::Wrong(text) => return Ok(Some((fault, Outcome::Wrong, Some(text)))),
        Reply::Lost => {}
    }
    let since = Instant::now();
    loop {
        if clients.values.connect() {
            let pause = since.elapsed();
            let reply = clients.check();
            if reply != Reply::Lost {
                pauses.push(pause);
                return Ok(Some(match reply {
                    Reply::Wrong(text) => (fault, Outcome::WrongLater, Some(text)),
                    _ => (fault, Outcome::Stopped, None),
                }));
            }
        }
        let has_exited = !server.is_there();
        if since.elapsed() > PATIENCE || has_exited && server.command.is_none() {
            let text = server.explain("the server no longer answers");
            return Ok(Some((fault, Outcome::Gone, Some(text))));
        }
        // A server can take a while to exit after a fault, for example to write a crash report.
        if has_exited {
            server.start()?;
        }
        std::thread::sleep(Duration::from_millis(1));
    }
}

fn report(args: &InjectArgs, counts: &[Counts], pauses: &mut [Duration]) -> Result<Code, Failed> {
    pauses.sort_unstable();
    let median = pauses
        .get(pauses.len() / 2)
        .map(|pause| pause.as_secs_f64() * 1e3);
    let mut rows = vec![vec![String::new()]];
    rows[0].extend(counts.iter().map(|counts| counts.name.to_owned()));
    rows[0].push(String::new());
    for (index, (_, name, meaning)) in OUTCOMES.iter().enumerate() {
        let mut row = vec![(*name).to_owned()];
        row.extend(counts.iter().map(|counts| counts.of[index].to_string()));
        row.push((*meaning).to_owned());
        rows.push(row);
    }
    say(aligned(&rows, 1..=counts.len()));
    if let Some(median) = median {
        say(format!(
            "median pause until the server answered again: {median:.0} ms"
        ));
    }
    let outcomes = |counts: &Counts| {
        let named = OUTCOMES
            .iter()
            .zip(counts.of)
            .map(|((_, name, _), count)| ((*name).to_owned(), json!(count)));
        serde_json::Value::Object(named.collect())
    };
    let result: serde_json::Map<_, _> = counts
        .iter()
        .map(|counts| (counts.name.to_owned(), outcomes(counts)))
        .collect();
    super::write_json(
        args,
        &json!({ "faults": result, "median_pause_ms": median }),
    )?;
    let wrong = counts
        .iter()
        .map(|counts| counts.of[3] + counts.of[4])
        .sum::<u64>();
    Ok(if wrong > 0 { Code::Found } else { Code::Done })
}
