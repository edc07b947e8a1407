//! A complete host for one process: frames in over TCP, redo records to disk, outputs out.
//!
//! `host PROGRAM.pasc DIRECTORY [ADDRESS]` listens on a port of the loopback interface, which it prints.
//! A peer connects and writes frames; the sender's address in its first good frame names the
//! connection, and frames for that address go back over it. Whatever changed the state is on the disk before
//! any output leaves that may tell of it. After a crash the same command rebuilds the process and goes on.

use pasc_lang::SourceFile;
use pasc_vm::Program;
use pasc_vm::frame::{self, Frame};
use pasc_vm::process::{Batch, End, Input, Lockstep, Options, Outputs, Process};
use pasc_vm::recovery::{Recovery, Released};
use pasc_vm::timer::{self, Order, Setting};
use std::collections::BTreeMap;
use std::error::Error;
use std::fs::{self, File, OpenOptions};
use std::hash::{BuildHasher, RandomState};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::sync::mpsc;

/// How many events are handled together at the most.
const MOST_AT_ONCE: usize = 256;

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

/// What the connections tell the task that owns the process.
enum Event {
    /// A peer connected.
    Opened(u64, OwnedWriteHalf),
    /// A peer sent something in the form of a frame.
    Frame(u64, Vec<u8>),
    /// A peer is gone.
    Closed(u64),
}

/// Snapshot and redo records in a directory.
struct Store {
    records: File,
    released: File,
}

impl Store {
    /// Opens the directory: the process as it was, or a fresh one.
    fn open(
        directory: &Path,
        program: &Program,
        options: &Options,
    ) -> Result<(Store, Process<Lockstep>)> {
        fs::create_dir_all(directory)?;
        let snapshot = directory.join("snapshot");
        let records = directory.join("records");
        let released = directory.join("released");
        let process = match fs::read(&snapshot) {
            Ok(bytes) => {
                let log = fs::read(&records)?;
                let mut recovery = Recovery::<Lockstep>::new(program, options, &bytes)?;
                let mut rest = Outputs::new(&log);
                // A record that a crash cut short was not synced, so nothing of it was released.
                for record in rest.by_ref() {
                    recovery.replay(record)?;
                }
                let reached = fs::read(&released).unwrap_or_default();
                let reached = reached.try_into().map_or(0, u64::from_le_bytes);
                let whole = log.len() - rest.bytes().len();
                OpenOptions::new()
                    .write(true)
                    .open(&records)?
                    .set_len(whole as u64)?;
                recovery.finish(Released::UpTo(reached))?
            }
            Err(error) if error.kind() == ErrorKind::NotFound => {
                let mut process = Process::start(program, options)?;
                let partial = directory.join("snapshot.partial");
                fs::write(&partial, process.snapshot()?)?;
                File::open(&partial)?.sync_all()?;
                File::create(&records)?.sync_all()?;
                fs::rename(&partial, &snapshot)?;
                File::open(directory)?.sync_all()?;
                process
            }
            Err(error) => return Err(error.into()),
        };
        let records = OpenOptions::new().append(true).open(&records)?;
        let released = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(false)
            .open(&released)?;
        Ok((Store { records, released }, process))
    }

    /// Writes the records of a batch, and returns once its frames may leave.
    fn append(&mut self, batch: &Batch) -> Result<()> {
        self.records.write_all(&batch.records)?;
        if batch.needs_sync() {
            self.records.sync_data()?;
            // Recovery must come this far. A lower bound is enough, so it is not synced.
            self.released.write_all_at(&batch.epoch.to_le_bytes(), 0)?;
        }
        Ok(())
    }
}

/// Reads frames from a peer until it is gone or says what cannot be a frame.
async fn read_frames(
    peer: u64,
    mut from: OwnedReadHalf,
    events: mpsc::Sender<Event>,
    longest: usize,
) -> Result<()> {
    loop {
        let mut bytes = vec![0; 8];
        if from.read_exact(&mut bytes).await.is_err() {
            break;
        }
        let length = frame::length(&bytes).filter(|_| bytes.starts_with(&frame::MAGIC));
        let Some(length) = length.filter(|length| *length <= longest) else {
            eprintln!("peer {peer}: not a frame, the connection is closed");
            break;
        };
        bytes.resize(length, 0);
        if from.read_exact(&mut bytes[8..]).await.is_err() {
            break;
        }
        events.send(Event::Frame(peer, bytes)).await?;
    }
    events.send(Event::Closed(peer)).await?;
    Ok(())
}

/// Owns process, store and timers: handles events one by one.
struct Host {
    process: Process<Lockstep>,
    store: Store,
    batch: Batch,
    ordinal: u64,
    time: u64,
    peers: BTreeMap<u64, OwnedWriteHalf>,
    /// Addresses of processes and the connections that they speak over.
    names: BTreeMap<String, u64>,
    /// The orders for all timers that are set, as they are due.
    timers: BTreeMap<Setting, Vec<u8>>,
}

impl Host {
    fn new(mut process: Process<Lockstep>, store: Store) -> Result<Host> {
        let (ordinal, time) = process.last_input();
        let (peers, names, timers) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        let mut host = Host {
            process,
            store,
            batch: Batch::default(),
            ordinal,
            time,
            peers,
            names,
            timers,
        };
        host.keep_armed()?;
        Ok(host)
    }

    /// Keeps the orders of all timers that are set.
    fn keep_armed(&mut self) -> Result<()> {
        let armed = self.process.armed_timers()?;
        for order in Outputs::new(&armed) {
            self.keep(order);
        }
        Ok(())
    }

    /// Keeps an order about a timer, and forgets the one that it replaces.
    fn keep(&mut self, bytes: &[u8]) {
        if let Ok((order, _)) = Order::parse(bytes) {
            self.timers.remove(&order.before);
            if !order.cancels() {
                self.timers.insert(order.now, bytes.to_vec());
            }
        }
    }

    /// The orders whose deadline has come. Each fires once, whatever its handler does.
    fn due(&mut self) -> Vec<Vec<u8>> {
        let mut due = Vec::new();
        while let Some(first) = self.timers.first_entry()
            && first.key().deadline <= now()
        {
            due.push(first.remove());
        }
        due
    }

    async fn work(mut self, mut events: mpsc::Receiver<Event>) -> Result<()> {
        if !self.process.has_started() {
            self.handle(&[timer::start_input().to_vec()]).await?;
        }
        let mut waiting = Vec::new();
        loop {
            let next = self.timers.keys().next();
            let wait = next.map_or(u64::MAX >> 16, |next| next.deadline.saturating_sub(now()));
            let received = events.recv_many(&mut waiting, MOST_AT_ONCE);
            if let Ok(0) = tokio::time::timeout(Duration::from_micros(wait), received).await {
                return Ok(());
            }
            let mut inputs = self.due();
            for event in waiting.drain(..) {
                match event {
                    Event::Opened(peer, to) => {
                        self.peers.insert(peer, to);
                    }
                    Event::Closed(peer) => {
                        self.peers.remove(&peer);
                        self.names.retain(|_, named| *named != peer);
                    }
                    Event::Frame(peer, bytes) => {
                        if let Ok(frame) = Frame::parse(&bytes) {
                            self.names.insert(frame.sender.to_owned(), peer);
                        }
                        inputs.push(bytes);
                    }
                }
            }
            self.handle(&inputs).await?;
        }
    }

    /// Gives inputs to the process. What it answers leaves once the records are on the disk, all by one sync.
    async fn handle(&mut self, inputs: &[Vec<u8>]) -> Result<()> {
        self.time = self.time.max(now());
        let (before, time) = (self.ordinal, self.time);
        self.ordinal += inputs.len() as u64;
        let numbered = (before + 1..).zip(inputs);
        let inputs = numbered.map(|(ordinal, bytes)| Input::new(ordinal, time, bytes));
        let mut batch = std::mem::take(&mut self.batch);
        let whole = self.process.handle_batch(inputs, &mut batch);
        self.store.append(&batch)?;
        for end in &batch.ends {
            match end {
                End::Handled(_) | End::Unhandled(_) => {}
                End::Failed(error) => eprintln!("{error}"),
                End::Refused(refusal) => {
                    eprintln!("refused: {refusal}");
                    // Nobody else fires a timer: one that a fault had refused is still set, and fires again.
                    self.keep_armed()?;
                }
            }
        }
        for output in Outputs::new(&batch.frames) {
            self.send(output).await;
        }
        batch.clear();
        self.batch = batch;
        // Corruption: only a restart from the disk helps.
        Ok(whole?)
    }

    /// Keeps an order about a timer, or sends a frame to the peer for which it is.
    async fn send(&mut self, output: &[u8]) {
        if output.starts_with(&timer::MAGIC) {
            return self.keep(output);
        }
        let destination = Frame::parse(output).map(|frame| frame.destination);
        let names = &self.names;
        let to = destination
            .ok()
            .and_then(|name| self.peers.get_mut(names.get(name)?));
        if let Some(to) = to
            && to.write_all(output).await.is_err()
        {
            eprintln!("a peer is gone; its message is lost");
        }
    }
}

/// Microseconds since the epoch.
fn now() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |time| time.as_micros() as u64)
}

/// A key for the hashes that nobody else knows. The standard library seeds its hashers from the system's source
/// of random numbers.
fn random_key() -> [u64; 2] {
    [0, 1].map(|half| RandomState::new().hash_one(half))
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    match run().await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

async fn run() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (file, directory, address) = match arguments.as_slice() {
        [file, directory] => (file, directory, "self"),
        [file, directory, address] => (file, directory, address.as_str()),
        _ => return Err("usage: host PROGRAM.pasc DIRECTORY [ADDRESS]".into()),
    };
    let source = SourceFile::new(file.as_str(), fs::read_to_string(file)?);
    let compiled = pasc_lang::compile(&source).map_err(|diagnostics| {
        let texts: Vec<String> = diagnostics
            .iter()
            .map(|one| pasc_lang::render(one, &source))
            .collect();
        texts.join("\n")
    })?;
    let options = Options {
        records: true,
        ..Options::new(address, random_key())
    }
    .sealed();
    let (store, process) = Store::open(Path::new(directory), &compiled.program, &options)?;
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    println!("{}", listener.local_addr()?);
    let (sender, receiver) = mpsc::channel(1024);
    let longest = options.limits.message_bytes as usize;
    tokio::spawn(async move {
        for peer in 0.. {
            let Ok((stream, _)) = listener.accept().await else {
                break;
            };
            let (from, to) = stream.into_split();
            if sender.send(Event::Opened(peer, to)).await.is_err() {
                break;
            }
            tokio::spawn(read_frames(peer, from, sender.clone(), longest));
        }
    });
    Host::new(process, store)?.work(receiver).await
}
