//! Durable writes of 100 bytes to clusters of three: pasc, etcd, and a small server on OmniPaxos.

use crate::args::Args;
use crate::load::{Client, load};
use crate::pasc::Cluster;
use crate::processes::Processes;
use crate::sample::{Sample, median};
use crate::{Failed, etcd, omni};
use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::time::{Duration, Instant};
use tokio::runtime::{Builder, Runtime};

const SIZE: usize = 100;
const KEYS: usize = 1000;
const NAMES: [&str; 3] = ["hardened Paxos", "etcd", "OmniPaxos"];
const PORT: usize = 24_500;
/// How long the clusters may take to start.
const PATIENCE: Duration = Duration::from_secs(20);

pub fn run(args: &Args) -> Result<(), Failed> {
    let contenders = Contenders::start(&args.directory)?;
    let counts = match args.clients.as_slice() {
        [] => &[128],
        given => given,
    };
    let mut samples = Vec::new();
    for &clients in counts {
        for round in 0..args.rounds {
            let sync_ms = sync_ms(&args.directory)?;
            for turn in 0..NAMES.len() {
                let index = (turn + round) % NAMES.len();
                let sample = contenders.measure(index, clients, args)?;
                let mut sample = sample.json("on disk", NAMES[index], clients);
                sample["sync_ms"] = sync_ms.into();
                samples.push(sample);
            }
            eprintln!("{clients} clients: round {} of {}", round + 1, args.rounds);
        }
    }
    args.save(&samples)
}

/// All clusters run at the same time, but only one of them has clients.
struct Contenders {
    pasc: Cluster,
    etcd: Processes,
    omni: Processes,
    /// For the clients of etcd and OmniPaxos.
    runtime: Runtime,
}

impl Contenders {
    fn start(directory: &Path) -> Result<Contenders, Failed> {
        let value = "x".repeat(SIZE);
        let put = format!(
            r#"clients.operation=[{{ kind = "other", send = "Call", body = {{ number = "$seq", command = ["put", "$key", "{value}"] }} }}]"#
        );
        let settings = [put.as_str(), &format!("clients.keys={KEYS}")];
        let own = directory.join("pasc");
        let contenders = Contenders {
            pasc: Cluster::start("servers/paxos/three.toml", 3, PORT, &own, &settings)?,
            etcd: etcd::start(&directory.join("etcd"))?,
            omni: omni::start(&directory.join("omnipaxos"))?,
            runtime: Builder::new_current_thread().enable_all().build()?,
        };
        let start = Instant::now();
        while let Err(error) = contenders.try_others() {
            if start.elapsed() > PATIENCE {
                return Err(error);
            }
            std::thread::sleep(Duration::from_millis(200));
        }
        Ok(contenders)
    }

    /// Fails until etcd and OmniPaxos have elected leaders.
    fn try_others(&self) -> Result<(), Failed> {
        let time = Duration::from_millis(300);
        self.runtime.block_on(async {
            load(
                connect(3, etcd::Etcd::connect).await?,
                KEYS,
                SIZE,
                time,
                time,
            )
            .await?;
            load(
                connect(3, omni::Omni::connect).await?,
                KEYS,
                SIZE,
                time,
                time,
            )
            .await?;
            Ok(())
        })
    }

    fn measure(&self, index: usize, clients: usize, args: &Args) -> Result<Sample, Failed> {
        match index {
            0 => self.pasc.measure(clients, args.warmup(), args.time),
            1 => self.write(&self.etcd, connect(clients, etcd::Etcd::connect), args),
            _ => self.write(&self.omni, connect(clients, omni::Omni::connect), args),
        }
    }

    fn write<C: Client>(
        &self,
        servers: &Processes,
        clients: impl Future<Output = Result<Vec<C>, Failed>>,
        args: &Args,
    ) -> Result<Sample, Failed> {
        let (warmup, time) = (args.warmup(), args.time);
        self.runtime.block_on(async {
            let clients = clients.await?;
            let before = servers.cpu_seconds()?;
            let (per_second, latency_ms) = load(clients, KEYS, SIZE, warmup, time).await?;
            let cpu = servers.cpu_seconds()? - before;
            Ok(Sample {
                per_second,
                latency_ms,
                cpu_us: cpu * 1e6 / (per_second * (warmup + time).as_secs_f64()),
            })
        })
    }
}

async fn connect<C>(
    clients: usize,
    one: impl AsyncFn(usize) -> Result<C, Failed>,
) -> Result<Vec<C>, Failed> {
    let mut connected = Vec::new();
    for index in 0..clients {
        connected.push(one(index).await?);
    }
    Ok(connected)
}

/// How long the disk takes to sync 4 KiB at the end of a file: the median of 50.
pub fn sync_ms(directory: &Path) -> Result<f64, Failed> {
    let path = directory.join("sync");
    let mut file = File::create(&path)?;
    let mut times = Vec::new();
    for _ in 0..50 {
        file.write_all(&[0; 4096])?;
        let start = Instant::now();
        file.sync_data()?;
        times.push(start.elapsed().as_secs_f64() * 1e3);
    }
    std::fs::remove_file(&path)?;
    Ok(median(times))
}
