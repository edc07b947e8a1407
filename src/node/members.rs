//! An operator's commands to a running service: `pasc members` lists, adds or removes members, and `pasc reset-time` corrects its time.

use super::logging::escaped;
use super::roll::{self, Entry};
use crate::load::cluster;
use clap::{Args, Subcommand, value_parser};
use pasc_cluster::Plan;
use pasc_cluster::orders::{Asking, Order, PAUSE, PROBE};
use pasc_cluster::remote::{Session, from_json};
use pasc_console::exit::{Code, Failed};
use pasc_console::output::print;
use pasc_console::report::{aligned, say};
use pasc_core::refusal::Refusal;
use pasc_host::Span;
use pasc_host::config::check_socket;
use pasc_host::members::Member;
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::time::{Duration, Instant, UNIX_EPOCH};

const EXAMPLES: &str = "\
Examples:
  Show the members of a service or of a ZooKeeper ensemble:
    pasc members counter-data/cluster.toml list

  Start a fourth member with `--id 4` and itself in `--members`, then add it:
    pasc members counter-data/cluster.toml add 4 host4:18080

  Remove the second member, then stop it:
    pasc members counter-data/cluster.toml remove 2";

const PATIENCE: Duration = Duration::from_secs(2);

#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct MembersArgs {
    /// The cluster file of a member that stays
    cluster: PathBuf,
    #[command(subcommand)]
    change: Change,
    /// How long to keep trying
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = Span::parse, global = true)]
    wait: Span,
}

#[derive(Subcommand)]
enum Change {
    /// Show the stored list of members, and which of them have the data
    List,
    /// Add a member that is running, or tell the others where a member has moved to
    Add {
        /// Its number, as in `--id`
        #[arg(value_parser = value_parser!(u8).range(1..))]
        number: u8,
        /// The address at which the other nodes reach it
        #[arg(value_name = "HOST:PORT")]
        address: String,
    },
    /// Remove a member
    Remove {
        /// Its number, as in `--id`
        #[arg(value_parser = value_parser!(u8).range(1..))]
        number: u8,
    },
}

#[derive(Args)]
#[command(after_help = "\
Examples:
  Correct the machines' clocks, and then a service whose `now` is in the future:
    pasc reset-time counter-data/cluster.toml")]
pub(crate) struct ResetTimeArgs {
    /// The cluster file of any member
    cluster: PathBuf,
    /// How long to keep trying
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = Span::parse)]
    wait: Span,
}

pub(crate) fn reset_time(args: &ResetTimeArgs) -> Result<Code, Failed> {
    give(
        &cluster::plan_to_ask(&args.cluster, &[])?,
        &Order::ResetTime,
        args.wait,
    )?;
    say("the service's time is that of its members' clocks");
    Ok(Code::Done)
}

pub(crate) fn members(args: &MembersArgs) -> Result<Code, Failed> {
    let plan = cluster::plan_to_ask(&args.cluster, &[])?;
    match args.change {
        Change::List => return list(&plan),
        Change::Add {
            number,
            ref address,
        } => {
            check_socket(address).map_err(Failed::usage)?;
            let address = address.clone();
            give(&plan, &Order::Add { number, address }, args.wait)?;
            say(format!("n{number} is a member"));
        }
        Change::Remove { number } => {
            give(&plan, &Order::Remove { number }, args.wait)?;
            say(format!("n{number} is no member"));
        }
    }
    Ok(Code::Done)
}

fn list(plan: &Plan) -> Result<Code, Failed> {
    let entries = roll::call(plan)?;
    let members = Vec::from_iter(
        entries
            .iter()
            .filter(|it| it.role.is_some() && !it.is_outside()),
    );
    if members.is_empty() {
        let cause = |it: &Entry| {
            Some(format!(
                "\n  {}: {}",
                it.node,
                escaped(it.answer.as_ref().err()?)
            ))
        };
        let causes = String::from_iter(entries.iter().filter_map(cause));
        let problem = match entries.iter().any(|it| it.answer.is_ok()) {
            true => {
                "no node tells its list of members. Only a service, an ensemble or SimpleKV has one, once it is founded"
            }
            false => "no node answers",
        };
        return Err(Failed::io(format!("{problem}{causes}")));
    }
    let heading = ["ID", "ADDRESS", "ROLE", "HAS DATA"].map(str::to_owned);
    let rows = Vec::from_iter([heading].into_iter().chain(members.into_iter().map(row)));
    print(aligned(&rows, ..0) + "\n")?;
    for entry in entries.iter().filter(|it| !it.is_outside()) {
        if let Err(cause) = &entry.answer {
            say(format!(
                "note: {}: {}",
                escaped(&entry.node),
                escaped(cause)
            ));
        }
    }
    Ok(Code::Done)
}

fn row(member: &Entry) -> [String; 4] {
    let number = member
        .node
        .strip_prefix('n')
        .filter(|it| it.parse::<u64>().is_ok());
    let status = member.answer.as_ref();
    let data = match status.map(|it| (it["node"] == member.node.as_str(), it["has_data"].as_bool()))
    {
        Ok((true, Some(true))) => "yes",
        Ok((true, Some(false))) => "no",
        Ok((true, None)) => "unknown",
        Ok((false, _)) => "unknown: another node answers",
        Err(_) => "unknown: it does not answer",
    };
    [
        number.unwrap_or(&member.node),
        member.place.as_deref().unwrap_or("unknown"),
        member.role.as_deref().unwrap_or_default(),
        data,
    ]
    .map(|it| escaped(it).to_string())
}

fn give(plan: &Plan, order: &Order, wait: Span) -> Result<(), Failed> {
    let asking = order.begin(plan, 0, wait)?;
    std::thread::sleep(Duration::from_micros(order.delay()));
    let run = UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64;
    repeat(plan, asking, PROBE, &order.message(run))
}

/// Sends the probe and the message to the processes in turn, until the outcome is known. The time of `asking` begins at 0.
pub(super) fn repeat(
    plan: &Plan,
    mut asking: Asking,
    probe: &str,
    message: &str,
) -> Result<(), Failed> {
    let began = Instant::now();
    let now = || began.elapsed().as_micros() as u64;
    // Why each node has not answered.
    let mut causes = BTreeMap::<&str, io::Error>::new();
    let mut may_have_acted = false;
    loop {
        let process = asking
            .next(now())
            .map_err(|mut failed| {
                if !may_have_acted {
                    failed.text = "no member answers, so nothing was changed".into();
                }
                failed.text += describe(&causes);
                failed
            })?
            .clone();
        let node = plan.members.nodes[process.node].as_str();
        let answer = match ask(plan, &asking, &process, probe, message, &mut may_have_acted)? {
            Ok(answer) => {
                causes.remove(node);
                Some(answer)
            }
            Err(cause) => {
                causes.insert(node, cause);
                None
            }
        };
        let is_refused = |it: &io::Error| it.kind() == ErrorKind::PermissionDenied;
        let refusals = causes.values().filter(|it| is_refused(it)).count();
        if !may_have_acted && refusals == plan.members.nodes.len() {
            let text = "no node can be asked, so nothing was changed";
            return Err(Failed::io(format!("{text}{}", describe(&causes))));
        }
        if asking.take_answer(answer.as_deref(), now())? {
            return Ok(());
        }
        std::thread::sleep(Duration::from_micros(PAUSE));
    }
}

fn describe(causes: &BTreeMap<&str, io::Error>) -> String {
    let line = |(node, cause): (_, &io::Error)| match cause.kind() {
        ErrorKind::WouldBlock | ErrorKind::TimedOut => format!("\n  {node}: no answer in time"),
        _ => format!("\n  {node}: {}", escaped(&cause.to_string())),
    };
    causes.iter().map(line).collect()
}

/// The answer of a process, or why there is none. `was_sent` is set once the message may have left.
fn ask(
    plan: &Plan,
    asking: &Asking,
    process: &Member,
    probe: &str,
    message: &str,
    was_sent: &mut bool,
) -> Result<io::Result<Vec<u8>>, Failed> {
    let program = &plan.programs[process.kind];
    let encode = |message: &str| from_json(program, ["pasc-members", &process.address], message);
    let exchange = |session: &mut Session, frame: &[u8]| {
        session.send(frame)?;
        session.receive(Instant::now() + PATIENCE)
    };
    let (probe, endpoint) = (encode(probe)?, plan.endpoint(process.node));
    // A node that hangs would act on the request when it resumes, even after a refusal.
    let probed = endpoint
        .map_err(|failed| io::Error::other(failed.text.plain()))
        .and_then(|it| Session::open(&it, PATIENCE))
        .and_then(|mut session| Ok((exchange(&mut session, &probe)?, session)));
    match probed {
        Ok((answer, mut session)) => {
            if !asking.takes_orders(&answer) {
                return Ok(Err(io::Error::other(Refusal::OldRelease)));
            }
            let frame = encode(message)?;
            *was_sent = true;
            Ok(exchange(&mut session, &frame))
        }
        Err(cause) => Ok(Err(cause)),
    }
}
