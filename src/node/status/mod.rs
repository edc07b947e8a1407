//! `pasc status` and `pasc watch`: what the nodes of a cluster tell of themselves.

mod readiness;
mod repetitions;

use super::logging::escaped;
use super::{roll, waiting_deploy};
use crate::load::cluster;
use clap::Args;
use pasc_cluster::Plan;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::{Standard, print};
use pasc_console::report::{aligned, say};
use pasc_host::Span;
use readiness::{Readiness, State, shortfall};
use repetitions::Said;
use serde_json::{Map, Value as Json, json};
use std::collections::HashMap;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// Goes to the top left corner of a terminal and clears it.
const CLEAR: &str = "\x1b[H\x1b[2J";
/// The time between two questions of `--wait`.
const PAUSE: Duration = Duration::from_millis(200);

#[derive(Args)]
pub(crate) struct StatusArgs {
    /// The cluster file
    cluster: PathBuf,
    /// Print all details that the nodes report, as a JSON array
    #[arg(long)]
    json: bool,
    /// Exit 0 only if all members are ready and all data has its copies, and otherwise 1
    #[arg(long)]
    ready: bool,
    /// Wait up to this long for all members to be ready
    #[arg(long, value_name = "DURATION", requires = "ready", value_parser = Span::parse)]
    wait: Option<Span>,
    /// Override a setting of the cluster file, such as `nodes.port=9000`
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
}

#[derive(Args)]
pub(crate) struct WatchArgs {
    /// The cluster file
    cluster: PathBuf,
    /// Time between two updates
    #[arg(long, value_name = "DURATION", default_value = "1s", value_parser = Span::parse)]
    every: Span,
    /// Stop after this many updates
    #[arg(long, value_name = "N")]
    count: Option<u64>,
    /// Override a setting of the cluster file, such as `nodes.port=9000`
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
}

/// Shows all nodes once. Exits 1 if a member does not answer or, with `--ready`, is not ready.
pub(crate) fn status(args: &StatusArgs) -> Result<Code, Failed> {
    let plan = cluster::plan_to_ask(&args.cluster, &args.set)?;
    let wait = Duration::from_micros(args.wait.map_or(0, |span| span.0));
    let began = Instant::now();
    let mut nodes = Nodes::ask(&plan)?;
    while !nodes.readiness.are_all_ready() && began.elapsed() < wait {
        std::thread::sleep(PAUSE.min(wait.saturating_sub(began.elapsed())));
        nodes = Nodes::ask(&plan)?;
    }
    let succeeds = if args.ready {
        nodes.readiness.are_all_ready()
    } else {
        let mut answers = nodes.answers.iter();
        answers.all(|(name, answer)| answer.is_ok() || nodes.outsiders.contains(name))
    };
    if args.json {
        print(format!("{:#}\n", nodes.json()))?;
        if args.ready && !succeeds {
            say(nodes.readiness.summary());
        }
    } else {
        print(nodes.describe(None))?;
    }
    Ok(if succeeds { Code::Done } else { Code::Found })
}

/// Shows all nodes again and again, with rates.
pub(crate) fn watch(args: &WatchArgs) -> Result<Code, Failed> {
    let plan = cluster::plan_to_ask(&args.cluster, &args.set)?;
    let mut out = Standard::new();
    let mut before: Option<Nodes> = None;
    let mut looks = 0;
    while args.count.is_none_or(|count| looks < count) && !out.is_closed() {
        if looks > 0 {
            std::thread::sleep(Duration::from_micros(args.every.0));
        }
        looks += 1;
        let nodes = Nodes::ask(&plan)?;
        let text = nodes.describe(before.as_ref());
        // `out` would escape it. If stdout is broken, the next write says so.
        let _ = std::io::Write::write_all(&mut std::io::stdout(), CLEAR.as_bytes());
        out.write(text.as_bytes())?;
        out.flush()?;
        before = Some(nodes);
    }
    Ok(Code::Done)
}

/// What all nodes answered, and when.
struct Nodes {
    answers: Vec<(String, Result<Json, String>)>,
    readiness: Readiness,
    /// The nodes in the cluster file that have left, or have not joined yet.
    outsiders: Vec<String>,
    at: Instant,
}

impl Nodes {
    fn ask(plan: &Plan) -> Result<Nodes, Failed> {
        let entries = roll::call(plan)?;
        let outsiders = entries.iter().filter(|entry| entry.is_outside());
        Ok(Nodes {
            readiness: Readiness::of(&entries),
            outsiders: outsiders.map(|entry| entry.node.clone()).collect(),
            answers: Vec::from_iter(entries.into_iter().map(|entry| (entry.node, entry.answer))),
            at: Instant::now(),
        })
    }

    fn json(&self) -> Json {
        let node = |(name, answer): &(String, Result<Json, String>)| match answer {
            Ok(status) => status.clone(),
            Err(error) => {
                let is_busy = self.witness_of_busy(name).is_some();
                let mut silent = json!({ "node": name, "error": error, "busy": is_busy });
                if self.outsiders.contains(name) {
                    silent["outside"] = true.into();
                }
                silent
            }
        };
        self.answers.iter().map(node).collect()
    }

    /// A node that has heard from this one that it is busy.
    fn witness_of_busy(&self, node: &str) -> Option<&str> {
        self.answers.iter().find_map(|(name, answer)| {
            let mut links = answer.as_ref().ok()?["links"].as_array()?.iter();
            let has_heard = links.any(|link| link["node"] == node && link["busy"] == true);
            has_heard.then_some(name.as_str())
        })
    }

    /// Every process: its node, address and program.
    fn processes(&self) -> impl Iterator<Item = (&str, &Map<String, Json>)> {
        self.answers.iter().flat_map(|(name, answer)| {
            let processes = answer
                .as_ref()
                .ok()
                .and_then(|status| status["processes"].as_array());
            let processes = processes.into_iter().flatten().filter_map(Json::as_object);
            processes.map(move |process| (name.as_str(), process))
        })
    }

    /// Whether the cluster serves, a table of the processes, and the health of each node.
    fn describe(&self, before: Option<&Nodes>) -> String {
        let mut text = format!("{}\n{}", self.readiness.summary(), self.table(before));
        let mut said = Said::default();
        for (name, answer) in &self.answers {
            for line in self.lines(name, answer, &mut said) {
                // Writing to a String cannot fail.
                let _ = writeln!(text, "{} {}", escaped(name), escaped(&line));
            }
        }
        let members = self
            .answers
            .iter()
            .filter(|(name, _)| !self.outsiders.contains(name));
        let members =
            Vec::from_iter(members.map(|(name, answer)| (name.as_str(), answer.as_ref().ok())));
        for line in waiting_deploy::explain(&members) {
            let _ = writeln!(text, "{}", escaped(&line));
        }
        text
    }

    /// What to say about one node, after its name.
    fn lines(&self, name: &str, answer: &Result<Json, String>, said: &mut Said) -> Vec<String> {
        let status = match answer {
            Ok(status) => status,
            Err(_) if self.outsiders.iter().any(|outsider| outsider == name) => {
                return vec!["is not a member, and is not running".to_owned()];
            }
            Err(error) => {
                return vec![match self.witness_of_busy(name) {
                    Some(peer) => format!("is too busy to answer, as it has told {peer}"),
                    None => format!("does not answer: {}", said.shorten(error)),
                }];
            }
        };
        let verdict = match self.readiness.state(name) {
            Some(State::Stranger) => {
                return vec![said.shorten(
                    "runs other processes than the cluster file lists; does another server use its port?",
                )];
            }
            Some(State::OtherNode(other)) => {
                return vec![format!("is not ready: `{other}` answers at its address")];
            }
            Some(State::OtherIdentity(other)) => Some(format!(
                "is not ready: it serves under another cluster identity than {other}"
            )),
            Some(State::Refused(other)) => Some(format!("is not ready: {other} refuses it")),
            _ => own_verdict(status, said),
        };
        verdict.into_iter().chain(warnings(status, said)).collect()
    }

    fn table(&self, before: Option<&Nodes>) -> String {
        let number = |process: &Map<String, Json>, name: &str| {
            process.get(name).and_then(Json::as_u64).unwrap_or(0)
        };
        let seconds = before.map(|before| (self.at - before.at).as_secs_f64());
        let earlier: HashMap<(&str, &Json), u64> = before
            .into_iter()
            .flat_map(Nodes::processes)
            .map(|(node, process)| ((node, &process["address"]), number(process, "handled")))
            .collect();
        let rate = if before.is_some() { "per second" } else { "" };
        let mut rows = vec![
            [
                "NODE", "PROCESS", "HANDLED", "SENT", "FAILED", rate, "OBSERVED",
            ]
            .map(str::to_owned),
        ];
        for (node, process) in self.processes() {
            let handled = number(process, "handled");
            let known = earlier.get(&(node, &process["address"]));
            let rate = known.zip(seconds).map(|(known, seconds)| {
                format!("{:.0}", handled.saturating_sub(*known) as f64 / seconds)
            });
            rows.push([
                node.to_owned(),
                process["address"].as_str().unwrap_or_default().to_owned(),
                handled.to_string(),
                number(process, "sent").to_string(),
                number(process, "failed").to_string(),
                rate.unwrap_or_default(),
                observed(process),
            ]);
        }
        aligned(&rows, ..0) + "\n"
    }
}

/// The field in which a program says why it cannot serve.
const PROBLEM: &str = "problem";
/// The field in which a program names a problem that does not keep it from serving.
const WARNING: &str = "warning";

/// Whether a node says that it is ready.
fn own_verdict(status: &Json, said: &mut Said) -> Option<String> {
    if status["ready"].as_bool()? {
        return Some("is ready".to_owned());
    }
    let problems = status["problems"].as_array().into_iter().flatten();
    let problems = problems.filter_map(Json::as_str);
    let problems = Vec::from_iter(problems.map(|problem| said.shorten(problem)));
    Some(format!("is not ready: {}", problems.join("; ")))
}

/// Whom a node refuses, and what else needs attention.
fn warnings(status: &Json, said: &mut Said) -> Vec<String> {
    let list = |name: &str| status[name].as_array().into_iter().flatten();
    let links = || list("links").filter(|link| link["outside"] != true);
    let refusals = links().filter_map(|link| {
        Some(format!(
            "refuses {}: {}",
            link["node"].as_str()?,
            link["refused"].as_str()?
        ))
    });
    let tls_problems = links().filter_map(|link| {
        let (node, problem) = (link["node"].as_str()?, link["tls_problem"].as_str()?);
        Some(format!("has no link to {node}: {problem}"))
    });
    let certificates =
        list("certificate_warnings").filter_map(|text| Some(format!("warns: {}", text.as_str()?)));
    let keyless = list("links").filter(|link| link["lacks_key"] == true).filter_map(|link| {
        let node = link["node"].as_str()?;
        Some(format!("warns: {node} lacks this node's key, which guards the node ports once all have it; give it a copy of `cluster.key`, and restart it"))
    });
    let certificates = certificates.chain(keyless);
    let warnings = list("processes")
        .filter_map(Json::as_object)
        .flat_map(Map::values)
        .filter_map(|reply| reply[WARNING].as_str())
        .filter(|text| !text.is_empty())
        .map(|text| format!("warns: {}", text.replace(char::is_control, " ")));
    let set_aside = list("set_aside").filter_map(|it| {
        let (path, bytes) = (it["path"].as_str()?, it["bytes"].as_u64()?);
        Some(format!(
            "keeps {} MiB of old files in {path}",
            bytes.div_ceil(1 << 20)
        ))
    });
    // The problems of a member that is not ready say enough.
    let missing_copies = if status["ready"] == false && is_owner(status) {
        None
    } else {
        shortfall(status).map(|text| format!("reports missing copies: {text}"))
    };
    refusals
        .chain(missing_copies)
        .chain(tls_problems)
        .chain(certificates)
        .chain(warnings)
        .map(|line| said.shorten(&line))
        .chain(set_aside)
        .collect()
}

fn is_owner(status: &Json) -> bool {
    let owners = status["placement"]["owners"].as_array();
    owners.is_some_and(|owners| owners.contains(&status["node"]))
}

/// What the program tells of itself: the fields of all objects in a process's status, without the texts that follow the table.
fn observed(process: &Map<String, Json>) -> String {
    let replies = || process.values().filter_map(Json::as_object);
    let is_ready = |reply: &Map<String, Json>| reply.get("ready").and_then(Json::as_bool);
    let cannot_serve = replies().find_map(is_ready) == Some(false);
    let follows_table = |name: &str| name == WARNING || name == PROBLEM && cannot_serve;
    let fields = replies().flatten();
    let fields = fields.filter(|(name, value)| !follows_table(name) || !value.is_string());
    let fields = fields.map(|(name, value)| format!("{name} {value}"));
    fields.collect::<Vec<_>>().join(", ")
}
