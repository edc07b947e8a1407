//! One real core on a simulated computer, without a cluster around it.

#![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]

mod changes;
mod damage;
mod drafts;
mod outcomes;
mod retirement;
mod space;

use super::{Computer, Disk, Jobs, Os, Site, lock};
use crate::random::Random;
use pasc_core::copy::CopyFailure;
use pasc_core::copy::wire::Ask;
use pasc_core::copy::{Connect, Inquiry, respond};
use pasc_core::error::{Failed, Halt};
use pasc_core::instance::Instance;
use pasc_core::logbook::Logbook;
use pasc_core::membership::Membership;
use pasc_core::node::{BackupRequest, Core, Driver, LinkChange, Occurrence, Output, Phase};
use pasc_core::processes::{Input, Processes};
use pasc_core::recovery::Peers;
use pasc_core::routes::{Route, Routes};
use pasc_core::settings::{LOG_BYTES, Peer, Resident, Settings};
use pasc_core::storage::files::Files;
use pasc_host::compact::Origin;
use pasc_host::config::{Durability, ModeName};
use pasc_host::disk::Disk as _;
use pasc_host::guard::{Damaged, Guarded};
use pasc_host::machine::End;
use pasc_vm::frame::{self, Header};
use pasc_vm::{Batch, Options, Value};
use std::collections::BTreeMap;
use std::io::Cursor;
use std::sync::mpsc::channel;
use std::sync::{Arc, Mutex};
use std::time::Duration;

const PROGRAM: &str = r##"
message Add { count: int, length: int }
message Drop { one_in: int }
message Tick {}
message Pull {}
message Vote {}
message CopyState { source: address, note: bytes, reseeds: bool }
message CopyWanted { receiver: address, note: bytes }
message Copied { source: address, note: bytes }
message CopyVerdict { problem: text }
on Add(m) { for _ in 0..m.count { added += 1; values[added] = "x".repeat(m.length) } }
on Drop(m) { for key in values.keys() { if key % m.one_in == 0 { values.remove(key) } } }
on Tick { ticks += 1 }
on Vote { added += 1; send "far", Tick {} }
on Pull { send "#node", CopyState { source: "far", note: b"", reseeds: false } }
on CopyWanted or Copied { reply CopyVerdict { problem: "" } }
"##;
const VOTER: &str = "
message DataLost { is_certain: bool }
on DataLost(m) when m.is_certain { losses += 1 }
";
const STATE: &str =
    "state { values: map<int, text>, added: int = 0, losses: int = 0, volatile ticks: int = 0";
// These end the state of the old and of the new version.
const OLD: &str = " }";
const NEW: &str =
    ", upgrades: int = 0 }\non upgrade { upgrades += 1; added *= 100 } // intended: E0520";

/// How a node is started. It has the `synced` process `votes`, and the `early` process `data`.
#[derive(Clone)]
struct Launch {
    settings: Settings,
    residents: Vec<Resident>,
    peers: Peers,
}

impl Launch {
    fn new() -> Launch {
        Launch::with([OLD, OLD])
    }

    /// With a version for each process.
    fn with(versions: [&str; 2]) -> Launch {
        let resident = |address, source: &[&str], durability| {
            let program =
                pasc_lang::compile(&pasc_lang::SourceFile::new("test.pasc", source.concat()))
                    .unwrap()
                    .program;
            let options = Options {
                records: true,
                ..Options::reproducible(address)
            }
            .sealed();
            Resident {
                origin: Origin {
                    program,
                    mode: ModeName::Hardened,
                    options,
                },
                durability,
                anew: false,
            }
        };
        let settings = Settings {
            place: String::new(),
            options: Default::default(),
            cluster: "test".to_owned(),
            node: "n1".to_owned(),
            directory: "n1".into(),
            peers: vec![Peer {
                name: "n2".to_owned(),
                processes: vec!["far".to_owned()],
                has_disk: true,
            }],
            deferring: Vec::new(),
            heals: false,
            bootstrap: false,
            has_addresses: false,
            repairs: true,
            scrub_files: Duration::ZERO,
            log_bytes: LOG_BYTES,
            is_embedded: false,
        };
        let votes = resident(
            "votes",
            &[PROGRAM, VOTER, STATE, versions[0]],
            Durability::Synced,
        );
        Launch {
            settings,
            residents: vec![
                votes,
                resident("data", &[PROGRAM, STATE, versions[1]], Durability::Early),
            ],
            peers: Peers::Silent,
        }
    }

    fn healing(mut self) -> Launch {
        self.settings.heals = true;
        self
    }
}

struct Rig(Arc<Mutex<Computer>>);

impl Rig {
    fn new(disk: Disk, seed: u64) -> Rig {
        Rig(Arc::new(Mutex::new(Computer {
            disk,
            ..Computer::new([1, 1], Random::new(seed, 0))
        })))
    }

    /// A stopped node whose processes have each added this many values in each of two runs.
    fn filled(count: i64) -> Rig {
        let (rig, launch) = (Rig::new(Disk::default(), count as u64), Launch::new());
        for _ in 0..2 {
            let mut node = rig.start(&launch).unwrap();
            (0..2 * count as usize).for_each(|turn| assert!(node.send(turn % 2, "Add", &[1, 20])));
            node.stop();
        }
        rig
    }

    fn disk(&self) -> Disk {
        lock(&self.0).disk.clone()
    }

    fn os(&self) -> Os {
        let os = Os::new(
            &self.0,
            &Arc::new(Site {
                addresses: Vec::new(),
                states: None,
                trail: Default::default(),
            }),
        );
        advance(&os, 1_000_000);
        os
    }

    fn files(&self) -> Files {
        Files::new(&self.os().system(), "n1".as_ref())
    }

    fn contents(&self) -> BTreeMap<String, Vec<u8>> {
        let files = self.files();
        files
            .list()
            .unwrap()
            .into_iter()
            .map(|name| (name.clone(), files.read(&name).unwrap()))
            .collect()
    }

    fn flip(&self, name: &str) {
        let mut bytes = self.files().read(name).unwrap();
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        self.files().replace(name, &bytes).unwrap();
    }

    fn start(&self, launch: &Launch) -> Result<Node, String> {
        let (os, mut residents) = (self.os(), launch.residents.clone());
        let jobs = Jobs::new(&os);
        let core = Core::start(
            os.system(),
            &launch.settings,
            &mut residents,
            launch.settings.checksum(&launch.residents),
            Logbook::new(os.system()),
            &|| launch.peers,
        );
        let core = core.map_err(|failed| match failed {
            Failed::Lost(_, lost) => lost.to_string(),
            other => format!("{other:?}"),
        })?;
        let wires = Wires {
            routes: launch.settings.routes(&residents),
            ..Wires::default()
        };
        Ok(Node {
            jobs,
            core,
            wires,
            os,
        })
    }
}

fn advance(os: &Os, micros: u64) -> u64 {
    let time = os.computer().time + micros;
    os.set_clocks(time, time, time);
    time
}

/// Dropping it kills the node.
struct Node {
    jobs: Jobs,
    core: Core,
    wires: Wires,
    os: Os,
}

impl Node {
    /// Runs for this many microseconds, and returns whether the node is still up.
    fn run(&mut self, micros: u64) -> bool {
        let (
            Node {
                jobs,
                core,
                wires,
                os,
            },
            mut pause,
        ) = (self, 0);
        let end = advance(os, 0) + micros;
        while advance(os, pause) < end {
            let now = advance(os, 0);
            if !os.is_alive()
                || core
                    .begin_turn(wires)
                    .and_then(|_| core.run_due(wires))
                    .and_then(|()| core.end_turn(wires))
                    .is_err()
            {
                return false;
            }
            let next = jobs.run(now).unwrap().min(end);
            pause = if os.take_wake() {
                1
            } else {
                (next - now).min(core.idle_time().as_micros() as u64).max(1)
            };
        }
        true
    }

    /// Returns whether the message has been handled, and the node is still up.
    fn send(&mut self, process: usize, message: &str, fields: &[i64]) -> bool {
        self.run(1) && self.deliver(process, message, fields).is_ok_and(|it| it) && self.run(30_000)
    }

    fn deliver(&mut self, process: usize, message: &str, fields: &[i64]) -> Result<bool, Halt> {
        let (program, address) = (
            self.core.processes[process].program(),
            self.core.processes[process].address(),
        );
        let fingerprint = program.types.fingerprint(
            program
                .message_record(program.find_message(message).unwrap())
                .unwrap(),
        );
        let header = Header {
            fingerprint,
            incarnation: 0,
            number: 0,
            sender: b"test",
            destination: address.as_bytes(),
        };
        let frame = frame::build(
            &header,
            &Vec::from_iter(fields.iter().flat_map(|it| it.to_le_bytes())),
        )
        .unwrap();
        self.core.deliver(&mut self.wires, process, &frame)
    }

    fn stop(mut self) {
        while self.core.stop(&mut self.wires).ok().unwrap() != Phase::Stopped {
            self.jobs.run(advance(&self.os, 1_000)).unwrap();
        }
    }

    fn states(&mut self) -> [Value; 2] {
        [0, 1].map(|process| self.core.processes.machine(process).state().unwrap())
    }

    fn number(&mut self, process: usize, variable: &str) -> i64 {
        match self.core.processes.machine(process).variable(variable) {
            Ok(Some(Value::Int(number))) => number,
            other => panic!("{other:?}"),
        }
    }

    /// What it sends to a node that asks for a copy of `data`.
    fn offer(&mut self) -> Vec<u8> {
        let ((sender, decision), mut bytes) = (channel(), Vec::new());
        let [to, source, receiver] = ["n1", "data", "far"].map(str::to_owned);
        let ask = Ask {
            identity: self.core.membership.identity().unwrap().clone(),
            to,
            source,
            receiver,
            note: Vec::new(),
            takes_sparse: true,
        };
        self.wires.inquiries.push(Inquiry {
            ask,
            trust: Ok(()),
            decide: Box::new(move |it| sender.send(it).unwrap()),
        });
        self.run(100_000);
        respond(decision.try_recv().unwrap(), "data", &mut bytes).unwrap();
        bytes
    }
}

#[derive(Default)]
struct Wires {
    routes: Routes,
    inquiries: Vec<Inquiry>,
    /// The answer to a request for a copy.
    offer: Vec<u8>,
    /// Changes what the next handler has returned.
    fault: Option<Fault>,
    /// How many frames have left the node.
    sent: usize,
}

type Fault = Box<dyn FnOnce(&mut End, &mut Batch)>;

impl Driver for Wires {
    fn execute(
        &mut self,
        _: usize,
        hosted: &mut Instance,
        input: &[u8],
        now: u64,
        results: &mut Batch,
    ) -> Result<End, Halt> {
        let mut end = hosted.handle(input, now, results);
        if let Some(fault) = self.fault.take() {
            fault(&mut end, results);
        }
        Ok(end)
    }
    fn routes(&mut self) -> &mut Routes {
        &mut self.routes
    }
    fn connector(&mut self, _: usize) -> Result<Connect, CopyFailure> {
        let offer = self.offer.clone();
        Ok(Box::new(move |_| Ok(Box::new(Cursor::new(offer)))))
    }
    fn take_inquiries(&mut self) -> Vec<Inquiry> {
        std::mem::take(&mut self.inquiries)
    }
    fn may_reclaim(&self, _: usize) -> bool {
        true
    }
    fn expect(&mut self, _: &Output) -> bool {
        false
    }
    fn is_connected(&self, _: usize) -> bool {
        false
    }
    fn is_linked(&self, _: usize) -> bool {
        false
    }
    fn send(&mut self, _: Route, _: &[u8], _: bool) {
        self.sent += 1;
    }
    fn clients_of(&self, _: usize) -> Vec<usize> {
        Vec::new()
    }
    fn hang_up(&mut self, _: usize, _: &Processes) -> (Option<Input>, Vec<u8>) {
        (None, Vec::new())
    }
    fn set_link(&mut self, _: &Guarded<LinkChange>, _: &Processes) -> Result<(), Damaged> {
        Ok(())
    }
    fn announce_identity(&mut self, _: &Membership) -> Result<(), Damaged> {
        Ok(())
    }
    fn take_backup_requests(&mut self) -> Vec<BackupRequest> {
        Vec::new()
    }
    fn note(&mut self, _: usize, _: Occurrence) {}
}
