//! An operator's commands to a running service: `pasc members` adds or removes a member, and `pasc reset-time` corrects its time.

use crate::load::cluster;
use clap::{Args, Subcommand, value_parser};
use pasc_cluster::Plan;
use pasc_cluster::remote::{Session, from_json};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::say;
use pasc_host::Span;
use pasc_host::config::check_socket;
use pasc_host::members::Member;
use pasc_service::is_replicated;
use pasc_vm::frame::Frame;
use serde_json::json;
use std::path::PathBuf;
use std::time::{Duration, Instant};

const EXAMPLES: &str = "\
Examples:
  Start a fourth member with `--id 4` and itself at the end of `--members`, then add it:
    pasc members counter-data/cluster.toml add 4 host4:18080

  Remove the second member, then stop it:
    pasc members counter-data/cluster.toml remove 2";

const PATIENCE: Duration = Duration::from_secs(2);
/// Members know of a clock that has just been corrected only after this time; see `clock.pasc`.
const READING_LIFETIME: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(100);
/// A gateway that has not answered is skipped for this many times as long as it took.
/// The others report a refusal only briefly, so they must be asked often.
const BACKOFF: u32 = 5;
/// How the answers of a gateway begin that are worth another attempt.
const PENDING: &str = "waiting";
/// Gateways of all releases answer this and change nothing, because no member has the number 0.
const PROBE: &str = r#"{"type": "Leave", "body": {"member": 0}}"#;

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
    /// Add a member that is running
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
    let plan = cluster::plan(&args.cluster, &[])?;
    std::thread::sleep(READING_LIFETIME);
    order(
        &plan,
        None,
        r#"{"type": "ResetTime", "body": {}}"#,
        args.wait,
    )?;
    say("the service's time is that of its members' clocks");
    Ok(Code::Done)
}

pub(crate) fn members(args: &MembersArgs) -> Result<Code, Failed> {
    let plan = cluster::plan(&args.cluster, &[])?;
    let (number, message, done) = match &args.change {
        Change::Add { number, address } => {
            check_socket(address).map_err(Failed::usage)?;
            let body = json!({"member": number, "place": address});
            (
                *number,
                json!({"type": "Join", "body": body}),
                "is a member",
            )
        }
        Change::Remove { number } => {
            let body = json!({"member": number});
            (
                *number,
                json!({"type": "Leave", "body": body}),
                "is no member",
            )
        }
    };
    order(&plan, Some(number.into()), &message.to_string(), args.wait)?;
    say(format!("n{number} {done}"));
    Ok(Code::Done)
}

/// Asks the gateways in turn, apart from that of the member `except`, until one has seen the change.
fn order(plan: &Plan, except: Option<u32>, message: &str, wait: Span) -> Result<(), Failed> {
    let all = &plan.members.all;
    let services = all
        .iter()
        .filter(|it| is_replicated(&plan.programs[it.kind]));
    let others = services.filter(|it| Some(it.number) != except);
    let gateway_of = |service: &Member| {
        all.iter()
            .find(|it| it.address == pasc_service::addresses::gateway_of(&service.address))
    };
    let gateways: Vec<&Member> = others.filter_map(gateway_of).collect();
    if gateways.is_empty() {
        return Err(plan.error(if except.is_some() {
            "it has no other member of a replicated service"
        } else {
            "it has no replicated service"
        }));
    }
    let silence = if except.is_some() {
        "no member answers"
    } else {
        "no member answers, or all run an earlier release"
    };
    repeat(plan, &gateways, [PROBE, message], wait, silence)
}

/// Sends the probe and the message to the processes in turn, until one answers `ok`. `silence` describes the lack of any answer.
pub(super) fn repeat(
    plan: &Plan,
    gateways: &[&Member],
    messages: [&str; 2],
    wait: Span,
    silence: &str,
) -> Result<(), Failed> {
    let until = Instant::now() + Duration::from_micros(wait.0);
    let mut last = silence.to_owned();
    let mut skipped_until = vec![Instant::now(); gateways.len()];
    for turn in (0..gateways.len())
        .cycle()
        .take_while(|_| Instant::now() < until)
    {
        let asked = Instant::now();
        if asked < skipped_until[turn] && skipped_until.iter().any(|&time| time <= asked) {
            continue;
        }
        match ask(plan, gateways[turn], messages)? {
            Some(result) if result == "ok" => return Ok(()),
            Some(result) if !result.starts_with(PENDING) => return Err(Failed::usage(result)),
            Some(result) => last = result,
            None => {
                skipped_until[turn] = Instant::now() + (asked.elapsed() + PAUSE) * BACKOFF;
            }
        }
        std::thread::sleep(PAUSE);
    }
    Err(Failed::new(
        Code::Undecided,
        format!("not done after {wait}: {last}"),
    ))
}

/// The answer of a gateway, unless it cannot be reached.
fn ask(
    plan: &Plan,
    gateway: &Member,
    [probe, message]: [&str; 2],
) -> Result<Option<String>, Failed> {
    let program = &plan.programs[gateway.kind];
    let encode = |message| from_json(program, ["pasc-members", &gateway.address], message);
    let (probe, frame) = (encode(probe)?, encode(message)?);
    let answer = plan.endpoint(gateway.node).ok().and_then(|endpoint| {
        let mut session = Session::open(&endpoint, PATIENCE).ok()?;
        // A node that hangs would act on the request when it resumes, even after a refusal.
        session.send(&probe).ok()?;
        session.receive(Instant::now() + PATIENCE).ok()?;
        session.send(&frame).ok()?;
        session.receive(Instant::now() + PATIENCE).ok()
    });
    let text = |answer: Vec<u8>| {
        String::from_utf8(Frame::parse(&answer).ok()?.body.get(4..)?.to_vec()).ok()
    };
    Ok(answer.and_then(text))
}
