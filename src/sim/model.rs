//! `pasc model`: checks a small cluster for every order in which its messages can arrive.
//!
//! Exits 1 if a check fails, and 6 if there are more states than the cluster file allows.

use super::one;
use super::report::Verdict;
use crate::load::cluster;
use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Shared;
use pasc_console::report::{count_grouped, quoted, say};
use pasc_console::target::whole_file;
use pasc_sim::model::Network;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

#[derive(Args)]
pub(crate) struct ModelArgs {
    /// The cluster file, whose table `[model]` lists the messages to start with
    pub(crate) cluster: PathBuf,
    /// Override a setting of the cluster file, such as `model.states=1000`
    #[arg(long, value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Number of threads; with more than one, each run may show different messages that lead to a failure
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=256))]
    pub(crate) threads: u16,
    /// Draw a diagram of the messages that lead to a failure: a web page if FILE ends in `.html`, otherwise text
    #[arg(long, value_name = "FILE")]
    pub(crate) chart: Vec<PathBuf>,
    /// Write the results as JSON; `-` writes to stdout
    #[arg(long = "report", value_name = "FILE")]
    pub(crate) json: Option<PathBuf>,
}

/// Searches.
pub(crate) fn model(args: &ModelArgs) -> Result<Code, Failed> {
    let cluster = Arc::new(cluster::simulated(&args.cluster, &args.set)?);
    let since = Instant::now();
    let shown = Shared::new();
    let progress = move |states: u64| {
        shown.show(|seconds| {
            let rate = states as f64 / seconds;
            format!("{}, {rate:.0} a second", count_grouped(states, "state"))
        });
    };
    let network = Network::new(cluster.clone(), Box::new(progress)).map_err(Failed::usage)?;
    let searched = network.search(args.threads.into());
    if searched.violation.is_none() && searched.exhausted && searched.states <= 1 {
        let text = format!(
            "{}: no message changes any state, so there is nothing to check: list the first messages in `model.inputs`",
            args.cluster.display()
        );
        return Err(Failed::usage(text));
    }
    if let Some((text, log)) = &searched.violation {
        say(text.trim_end());
        for path in &args.chart {
            one::draw_log(&cluster, &cluster.config.name, text, log, path)?;
        }
    }
    if let Some(path) = &args.json {
        let json = serde_json::json!({
            "cluster": cluster.config.name,
            "states": searched.states,
            "steps": searched.steps,
            "process_states": searched.parts.0,
            "messages": searched.parts.1,
            "exhausted": searched.exhausted,
            "violation": searched.violation.as_ref().map(|(text, _)| text),
        });
        whole_file(path, format!("{json:#}\n").as_bytes())?;
    }
    say(format!(
        "  {} of the cluster, from {} of its processes and {}, in {:.1} s",
        count_grouped(searched.states, "state"),
        count_grouped(searched.parts.0, "state"),
        count_grouped(searched.parts.1, "different message"),
        since.elapsed().as_secs_f64()
    ));
    let (verdict, text, code) = match (&searched.violation, searched.exhausted) {
        (Some((_, log)), _) if args.chart.is_empty() && !log.entries.is_empty() => {
            (Verdict::Fail, failed(args), Code::Found)
        }
        (Some(_), _) => (Verdict::Fail, "a check fails".to_owned(), Code::Found),
        (None, true) => {
            let text = "every order of messages: no violations";
            (Verdict::Pass, text.to_owned(), Code::Done)
        }
        (None, false) => {
            let most = cluster.config.model.states;
            let text = format!(
                "no violation in {most} states, the limit `model.states`, but there are more"
            );
            (Verdict::Undecided, text, Code::Undecided)
        }
    };
    say(verdict.line(&text));
    Ok(code)
}

/// What to do after a failure.
fn failed(args: &ModelArgs) -> String {
    let mut command = format!("pasc model {}", quoted(&args.cluster.display().to_string()));
    for assignment in &args.set {
        command += &format!(" --set {}", quoted(assignment));
    }
    format!("a check fails\n  to see the messages that lead there:  {command} --chart -")
}
