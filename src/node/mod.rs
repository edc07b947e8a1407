//! `pasc node`: runs the processes of one node of a cluster on real sockets and disks.
//!
//! After corruption was detected, nothing in memory can be trusted, so the command replaces itself by a new one, which
//! recovers the processes from disk.

pub(crate) mod bench;
mod crowd;
pub(crate) mod demo;
mod logging;
mod plan;
#[cfg_attr(not(unix), path = "restart/elsewhere.rs")]
mod restart;
pub(crate) mod send;
pub(crate) mod serve;
pub(crate) mod status;
pub(crate) mod up;

use crate::exit::{Code, Failed};
use clap::Args;
use logging::LogForm;
use pasc_node::{Ended, Node};
use plan::Plan;
use std::io::{ErrorKind, Read};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  Run the node n1, then send a message to the process r1 from another terminal:
    pasc node cluster.toml --name n1
    pasc send cluster.toml r1 'Read { key: \"a\" }'";

#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct NodeArgs {
    /// The cluster file, which describes the processes, nodes and ports
    pub(crate) cluster: PathBuf,
    /// Name of the node to run; needed only if the cluster has several nodes
    #[arg(long, value_name = "NODE")]
    pub(crate) name: Option<String>,
    /// Override a setting of the cluster file, such as `nodes.port=9000`
    #[arg(long, value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Allow unencrypted and unauthenticated connections from other machines
    #[arg(long)]
    pub(crate) insecure: bool,
    /// Also serve /metrics, /ready, /health and /status at this address, which accepts no messages
    #[arg(long, value_name = "HOST:PORT")]
    pub(crate) metrics: Option<String>,
    /// Write a trace of each process to this directory, and print `pasc run` commands that replay the traces
    #[arg(long, value_name = "DIRECTORY")]
    pub(crate) record: Option<PathBuf>,
    /// Format of the log on stderr
    #[arg(long, value_enum, default_value_t = LogForm::Text, value_name = "FORMAT")]
    pub(crate) log: LogForm,
    /// Stop once stdin is closed, as it is when the parent process ends
    #[arg(long, hide = true)]
    pub(crate) until_stdin_closes: bool,
}

/// Runs a node until it is stopped.
pub(crate) fn node(args: &NodeArgs) -> Result<Code, Failed> {
    let plan = restart::prepare(|| Plan::read(&args.cluster, &args.set))?;
    let index = plan.choose(args.name.as_deref())?;
    logging::start(args.log, plan.members.nodes[index].clone());
    if args.until_stdin_closes {
        std::thread::spawn(|| {
            // Whatever comes, and errors too, mean the same as the end.
            let _ = std::io::stdin().read(&mut [0]);
            restart::stop();
        });
    }
    Ok(run(plan, index, args).unwrap_or_else(|failed| {
        log::error!("{}", failed.text);
        failed.code
    }))
}

fn run(plan: Plan, index: usize, args: &NodeArgs) -> Result<Code, Failed> {
    let restarts = restart::back_off()?;
    let (setup, mut extras) = plan::setup(plan, index, args)?;
    extras.restarts = restarts;
    let directory = setup.directory.clone();
    let is_new = !directory.exists();
    let mut node = match Node::start_with(setup, extras) {
        Err(error) if error.is_corruption() => {
            log::error!("corruption detected: {error}");
            restart::after_trap(false)
        }
        started => started.map_err(failed)?,
    };
    if is_new && directory.exists() {
        log::info!("found no saved state; created {}", directory.display());
    }
    restart::watch(&node);
    // A bit that flips in the node's own memory may make it panic, so a panic is taken for corruption.
    let ended = catch_unwind(AssertUnwindSafe(|| node.run()));
    let ended = ended.unwrap_or_else(|_| Ok(Ended::Corrupted("the node panicked".to_owned())));
    match ended.map_err(failed)? {
        Ended::Stopped => {
            log::info!("stopped");
            Ok(Code::Done)
        }
        Ended::Corrupted(why) => {
            log::error!("corruption detected: {why}");
            restart::after_trap(node.was_useful())
        }
    }
}

fn failed(failed: pasc_node::Failed) -> Failed {
    let code = match failed {
        pasc_node::Failed::Setup(_) => Code::Usage,
        _ => Code::Io,
    };
    let advice = match &failed {
        pasc_node::Failed::Network(_, error) if error.kind() == ErrorKind::AddrInUse => {
            ". Stop the other server, or choose other ports (for `pasc serve`, with `--port`)"
        }
        _ => "",
    };
    Failed::new(code, format!("{failed}{advice}"))
}
