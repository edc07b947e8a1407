//! `pasc demo`: two clusters with the same accounts, of which one is hardened. The viewer causes the same faults in
//! both, and sees what follows.

mod cluster;
pub(crate) mod command;
mod customer;
mod network;
mod screen;
mod view;

use cluster::{CUT, Cluster, DOWN, Fault, Side};
use customer::CUSTOMERS;
use network::Network;
use pasc_cluster::Plan;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{grouped, say};
use screen::Screen;
#[cfg(unix)]
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use std::fs;
use std::io::{self, IsTerminal};
use std::iter::Peekable;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// How long somebody needs to read what is shown at first, and what follows a key.
const INTRODUCTION: Duration = Duration::from_secs(4);
const SCENE: Duration = Duration::from_secs(10);
/// If the servers are not ready for the next key by then, they never are.
const PATIENCE: Duration = Duration::from_secs(120);

/// Shows both clusters until the viewer, or the script of keys, quits. `read_plan` loads a cluster file.
pub(crate) fn run(
    script: Option<&str>,
    read_plan: fn(&Path) -> Result<Plan, Failed>,
) -> Result<Code, Failed> {
    let has_terminal = io::stdout().is_terminal();
    if !has_terminal && script.is_none() {
        let text =
            "`pasc demo` needs a terminal; `pasc demo --script f` also prints to files and pipes";
        return Err(Failed::usage(text));
    }
    let is_over = Arc::new(AtomicBool::new(false));
    #[cfg(unix)]
    for signal in [SIGHUP, SIGINT, SIGTERM] {
        // Without it, files of the demo stay behind after a signal.
        let _ = signal_hook::flag::register(signal, is_over.clone());
    }
    let folder = create_folder().map_err(|error| Failed::write("a temporary folder", &error))?;
    let file = folder.path().join("demo.toml");
    let plan = Arc::new(read_plan(&file)?);
    let side = |title, mode| -> Result<Side, Failed> {
        let network = Network::new(plan.members.nodes.len()).map_err(Failed::io)?;
        Ok(Side {
            title,
            mode,
            network,
        })
    };
    let sides = [
        side("without protection", "plain")?,
        side("protected by pasc", "hardened")?,
    ];
    let mut screen = Screen::open(has_terminal)?;
    let mut keys = script.iter().flat_map(|keys| keys.chars()).peekable();
    loop {
        let [plain, hardened] = &sides;
        let mut clusters = [
            Cluster::start(plain, &plan, &file)?,
            Cluster::start(hardened, &plan, &file)?,
        ];
        if play(&mut screen, &mut clusters, &mut keys, &is_over)? {
            drop(screen);
            for cluster in &clusters {
                let [answers, wrong] = [cluster.answers, cluster.wrong].map(grouped);
                say(format!(
                    "{}: {wrong} of {answers} answers were wrong",
                    cluster.side.title
                ));
            }
            return Ok(Code::Done);
        }
    }
}

/// Does what the viewer asks for, or what the next key of a script does. False if the viewer wants to start again.
fn play(
    screen: &mut Screen,
    clusters: &mut [Cluster; 2],
    script: &mut Peekable<impl Iterator<Item = char>>,
    is_over: &AtomicBool,
) -> Result<bool, Failed> {
    let mut caption = [
        "Two clusters, each with three servers, store the same bank accounts.",
        "Press f to flip one bit in a server's memory, as defective hardware does.",
    ]
    .map(str::to_owned);
    let (mut last, mut pause) = (Instant::now(), INTRODUCTION);
    let mut flipped = 0;
    while !is_over.load(Ordering::Relaxed) {
        for cluster in clusters.iter_mut() {
            cluster.update()?;
        }
        screen.show(&caption, clusters)?;
        let is_calm = clusters.iter().all(Cluster::is_calm);
        let mut key = screen.key()?;
        if is_calm && (last.elapsed() > pause || !screen.is_read()) {
            key = key.or_else(|| script.next());
        } else if script.peek().is_some() && last.elapsed() > PATIENCE {
            let text = "the servers were not ready for the next key in time";
            return Err(Failed::new(Code::Undecided, text));
        }
        let fault = match key {
            Some('q') => return Ok(true),
            Some('r') => return Ok(false),
            Some('f' | 'k' | 'c') if !is_calm => {
                caption[1] = "Press the key again when all servers are running.".to_owned();
                continue;
            }
            Some('f') if flipped == CUSTOMERS.len() => {
                caption[1] =
                    "A bit of each balance has flipped. Press r to start again.".to_owned();
                continue;
            }
            Some('f') => Fault::Flip(flipped),
            Some('k') => Fault::Kill,
            Some('c') => Fault::Cut,
            _ => continue,
        };
        flipped += usize::from(matches!(fault, Fault::Flip(_)));
        clusters
            .iter_mut()
            .for_each(|cluster| cluster.inject(fault));
        caption = explain(fault);
        (last, pause) = (Instant::now(), SCENE);
    }
    Ok(true)
}

fn explain(fault: Fault) -> [String; 2] {
    let (first, second) = match fault {
        Fault::Flip(customer) => (
            format!(
                "One bit flips in the memory of both leaders, in {}'s balance.",
                CUSTOMERS[customer].0
            ),
            "Left: customers get a wrong answer. Right: the server repairs the bit.",
        ),
        Fault::Kill => (
            format!(
                "The leaders of both clusters crash, and restart after {} seconds.",
                DOWN.as_secs()
            ),
            "Both clusters elect a new leader and go on: this is what replication is for.",
        ),
        Fault::Cut => (
            format!(
                "The leaders of both clusters lose their network for {} seconds.",
                CUT.as_secs()
            ),
            "Both clusters elect a new leader and go on: this is what replication is for.",
        ),
    };
    [first, second.to_owned()]
}

/// A temporary folder with the file of the cluster.
fn create_folder() -> io::Result<TempDir> {
    let folder = TempDir::with_prefix("pasc-demo-")?;
    fs::write(folder.path().join("demo.toml"), include_str!("demo.toml"))?;
    Ok(folder)
}
