//! Runs nodes on this machine, each as a child process.

use pasc_console::exit::{Code, Failed};
use pasc_console::report::{count, say};
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Sender, channel};
use std::thread;

/// What the threads that watch nodes tell.
enum Event {
    /// A line that a node wrote.
    Line(usize, String),
    /// A node has ended.
    Ended(usize),
    /// Somebody pressed Ctrl-C.
    Stop,
}

/// Runs the named nodes and prints their logs, until all have ended or a signal stops them.
pub fn run_all(
    cluster: &Path,
    names: &[String],
    settings: &[String],
    insecure: bool,
) -> Result<Code, Failed> {
    let width = names.iter().map(String::len).max().unwrap_or(0);
    let (sender, events) = channel();
    stop_on_signals(sender.clone())?;
    let mut nodes: Vec<Child> = Vec::new();
    for (index, name) in names.iter().enumerate() {
        let events = sender.clone();
        let tell = move |line: Option<String>| {
            let event = line.map_or(Event::Ended(index), |line| Event::Line(index, line));
            let _ = events.send(event);
        };
        match start(names.len(), cluster, name, settings, insecure, tell) {
            Ok(node) => nodes.push(node),
            Err(error) => {
                stop(&mut nodes);
                return Err(Failed::io(format!("{name} cannot be started: {error}")));
            }
        }
    }
    say(format!(
        "{} started; stop with Ctrl-C",
        count(names.len(), "node")
    ));
    let mut is_stopping = false;
    let mut running = nodes.len();
    let mut code = Code::Done;
    while running > 0 {
        match events.recv() {
            // That the nodes lose each other is no news while they stop.
            Ok(Event::Line(..)) if is_stopping => {}
            Ok(Event::Line(index, line)) => say(format!("{:width$} | {line}", names[index])),
            Ok(Event::Ended(index)) => {
                running -= 1;
                let ended = nodes[index].wait();
                if !is_stopping {
                    let how =
                        ended.map_or_else(|error| error.to_string(), |ended| ended.to_string());
                    say(format!("{:width$} | ended: {how}", names[index]));
                    code = Code::Found;
                }
            }
            Ok(Event::Stop) => {
                is_stopping = true;
                stop(&mut nodes);
            }
            Err(_) => break,
        }
    }
    Ok(code)
}

/// Starts a node as a process of its own, which stops once its stdin is closed. `tell` gets each line that it writes,
/// and nothing at its end. The node shares its memory limit with others, and gets one part in `nodes`.
pub fn start(
    nodes: usize,
    cluster: &Path,
    name: &str,
    settings: &[String],
    insecure: bool,
    mut tell: impl FnMut(Option<String>) + Send + 'static,
) -> std::io::Result<Child> {
    let mut command = Command::new(std::env::current_exe()?);
    command
        .env(pasc_node::NODES_VARIABLE, nodes.to_string())
        .arg("node")
        .arg(cluster)
        .args(["--name", name, "--until-stdin-closes"]);
    command.args(settings.iter().flat_map(|set| ["--set", set]));
    command.args(insecure.then_some("--insecure"));
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped());
    // Ctrl-C reaches only this process, which then stops the nodes.
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut command, 0);
    let mut node = command.spawn()?;
    let lines = node.stderr.take();
    thread::spawn(move || {
        let lines = lines.into_iter().map(BufReader::new);
        for line in lines.flat_map(BufRead::lines).map_while(Result::ok) {
            tell(Some(line));
        }
        tell(None);
    });
    Ok(node)
}

/// A node whose stdin is closed stops.
fn stop(nodes: &mut [Child]) {
    nodes.iter_mut().for_each(|node| drop(node.stdin.take()));
}

#[cfg(unix)]
fn stop_on_signals(events: Sender<Event>) -> Result<(), Failed> {
    use signal_hook::consts::{SIGINT, SIGTERM};
    let signals = signal_hook::iterator::Signals::new([SIGINT, SIGTERM]);
    let unwatched = |error| Failed::io(format!("signals cannot be watched: {error}"));
    let mut signals = signals.map_err(unwatched)?;
    thread::spawn(move || {
        for _ in signals.forever() {
            let _ = events.send(Event::Stop);
        }
    });
    Ok(())
}

#[cfg(not(unix))]
fn stop_on_signals(_: Sender<Event>) -> Result<(), Failed> {
    Ok(())
}
