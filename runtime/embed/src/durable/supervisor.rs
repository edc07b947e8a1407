//! The thread that runs the node, and starts it again from its files after a trap.

use super::exchange::Exchange;
use crate::error::Error;
use crate::program::Program;
use pasc_core::options::SavedOptions;
use pasc_core::service::mail;
use pasc_core::settings::{LOG_BYTES, Resident, Settings};
use pasc_core::system::Level;
use pasc_host::config::{Durability, Nodes};
use pasc_host::guard::{Damaged, Guarded};
use pasc_node::{CallReceipt, Ended, Node, Restarts, Setup};
use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

const STACK_BYTES: usize = 64 << 20;
/// It gives up after this many runs in a row that were short and handled little.
const MAX_FUTILE_RUNS: u32 = 10;
const SHORT_RUN: Duration = Duration::from_secs(10);
const PANIC: &str = "the program's thread panicked";

pub(super) struct Supervisor {
    pub(super) exchange: Arc<Exchange>,
    thread: Option<JoinHandle<()>>,
}

impl Supervisor {
    pub(super) fn spawn(program: Program, directory: PathBuf) -> Result<Supervisor, Error> {
        let settings = Guarded::new("a setting of the program", (program, directory));
        let exchange = Arc::new(Exchange::new());
        let shared = exchange.clone();
        let builder = thread::Builder::new().name("pasc".to_owned());
        let thread = builder.stack_size(STACK_BYTES).spawn(move || {
            let result = catch_unwind(AssertUnwindSafe(|| supervise(&settings, &shared)));
            let result = result.unwrap_or_else(|_| Err(PANIC.into()));
            shared.end(result.map_err(|error| error.to_string()));
        });
        Ok(Supervisor {
            exchange,
            thread: Some(thread.map_err(Error::start)?),
        })
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        self.exchange.stop();
        // Waking a task can drop it, and with it the last handle.
        let other = self
            .thread
            .take_if(|it| it.thread().id() != thread::current().id());
        let _ = other.map(JoinHandle::join);
    }
}

type Fatal = Box<dyn std::error::Error>;

fn supervise(
    settings: &Guarded<(Program, PathBuf)>,
    exchange: &Arc<Exchange>,
) -> Result<(), Fatal> {
    let mut futile_runs = 0;
    loop {
        let (program, directory) = settings.get().map_err(|damaged| damaged.to_string())?;
        let mut node = start(program, directory)?;
        let receiver = exchange.clone();
        let inlet = node.attach(CallReceipt::ADDRESS, move |frames| {
            receiver.receive(&frames)
        });
        let listener = exchange.clone();
        node.on_background_failure(move |text| listener.note_failure(text));
        exchange.connect(inlet, node.stopper());

        let started = Instant::now();
        let ended = catch_unwind(AssertUnwindSafe(|| node.run()));
        let ended = ended.unwrap_or_else(|_| Ok(Ended::Corrupted(PANIC.to_owned())));
        let ended = ended.map(|ended| match ended {
            Ended::Stopped if !exchange.is_stopping() => {
                Ended::Corrupted(Damaged("an output").to_string())
            }
            ended => ended,
        });
        if let Ok(Ended::Corrupted(why)) = &ended {
            exchange.disconnect(why);
        }
        let was_futile = !node.was_useful() && started.elapsed() < SHORT_RUN;
        node.close();
        let Ended::Corrupted(why) = ended? else {
            return Ok(());
        };
        futile_runs = if was_futile { futile_runs + 1 } else { 0 };
        if futile_runs == MAX_FUTILE_RUNS {
            return Err(format!("{MAX_FUTILE_RUNS} traps in a row; the last was {why}").into());
        }
        // A restart must not silently begin with empty state.
        if !pasc_node::has_state(directory)? {
            return Err(format!("{} was deleted or moved", directory.display()).into());
        }
        log::error!("{why}; recovering from {}", directory.display());
    }
}

fn start(program: &Program, directory: &Path) -> Result<Node, Fatal> {
    let origin = program.origin(true)?;
    if !pasc_node::has_state(directory)? {
        pasc_core::recovery::try_start(&origin)?;
    }
    let mail = mail::origin(origin.mode)?;
    let resident = |origin| Resident {
        origin,
        durability: Durability::Synced,
        anew: false,
    };
    let defaults = Nodes::default();
    // An embedded node does not listen.
    let listen = SocketAddr::from(([127, 0, 0, 1], 0));
    let setup = Setup {
        settings: Settings {
            cluster: String::new(),
            // As in a cluster file, so that `pasc restore` can work on the directory.
            node: "n1".to_owned(),
            place: listen.to_string(),
            directory: directory.to_owned(),
            peers: Vec::new(),
            deferring: Vec::new(),
            heals: false,
            bootstrap: false,
            has_addresses: false,
            repairs: program.repairs,
            scrub_files: Duration::from_micros(defaults.scrub_files.0),
            log_bytes: LOG_BYTES,
            is_embedded: true,
            options: SavedOptions::default(),
        },
        residents: vec![resident(origin), resident(mail)],
        listen,
        peer_places: Vec::new(),
        tls: None,
        key: None,
        ports: Vec::new(),
        metrics: None,
        scrub_memory: Duration::from_micros(defaults.scrub.0),
        max_faults: defaults.max_faults as usize,
        restarts: Restarts::default(),
        commit: None,
        record: None,
        report: Box::new(|level, text| match level {
            Level::Info => log::info!("{text}"),
            Level::Warning => log::warn!("{text}"),
            Level::Error => log::error!("{text}"),
        }),
    };
    Node::start(setup).map_err(|failed| pasc_node::explain(&failed).into())
}
