//! `pasc sim PROGRAM`: builds a replicated service for the simulator, with the settings that `pasc serve` would give it.

use super::generated;
use crate::load::{Build, cluster, service};
use crate::node::serve::cluster_file;
use clap::Args;
use clap::builder::PossibleValuesParser;
use pasc_console::exit::Failed;
use pasc_console::report::{count, quoted, say};
use pasc_job::read::Reader;
use pasc_lang::SourceFile;
use pasc_run::cli::assignment;
use pasc_sim::Cluster;
use pasc_sim::service::{MAX_CALLS, MAX_MEMBERS, Remarks, Service, Topic, Version};
use pasc_sim::story::{count_pairs, count_round};
use pasc_traces::Whose;
use pasc_vm::Program;
use pasc_vm::frame::Frame;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

/// What the operator deploys if the user names no version: a name, and what is added to the program. `NEXT` is the number of its next
/// migration.
const VARIANTS: [(&str, &str); 5] = [
    ("a version with one more variable and a `--param`", ADDITION),
    (
        "a version whose upgrade fails",
        "state { failed_in_simulator: int = 0 }\non upgrade { assert failed_in_simulator != 0 } // intended: E0520",
    ),
    (
        // The loop is too long for a change in place.
        "a version whose migration rebuilds the state",
        "state { migrated_in_simulator: list<int> }\n\
         migration NEXT rebuilt { migrated_in_simulator.push(0); for _ in 0..500_000 { migrated_in_simulator[0] += 1 } }\n\
         invariant \"a migration runs once\" { migrated_in_simulator.len() <= 1 }",
    ),
    (
        "a version whose migration never ends",
        "migration NEXT endless { while now >= 0s {} }",
    ),
    (
        "a version with one more variable, but without its `--param`",
        ADDITION,
    ),
];
const ADDITION: &str = "state { added_by_simulator: int = 0 }\nparam given_by_simulator: int = 0";
/// The first variant gets this value for its parameter.
const GIVEN_PARAM: (&str, &str) = ("given_by_simulator", "1");

/// A replay file keeps these in its table `[service]`.
#[derive(Args, Clone, Default, PartialEq, Serialize, Deserialize)]
#[command(next_help_heading = "With a program")]
#[group(conflicts_with = "replay")]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ServiceArgs {
    /// The calls that clients make, again and again [default: generated from the program]
    #[arg(long, value_name = "FILE")]
    trace: Option<PathBuf>,
    /// Another version of the program for the operator to deploy; can be repeated
    #[arg(long, value_name = "PROGRAM")]
    upgrade: Vec<PathBuf>,
    /// The calls that clients make once such a version is active [default: those of `--trace`]
    #[arg(long, value_name = "FILE", requires = "upgrade")]
    upgrade_trace: Option<PathBuf>,
    /// What may go wrong [default: all]
    #[arg(long, value_name = "KIND,…", value_delimiter = ',')]
    #[arg(value_parser = PossibleValuesParser::new(["all", "none"].into_iter().chain(Topic::ALL.map(|it| it.0))))]
    #[serde(skip)]
    faults: Vec<String>,
    /// How many members the service starts with [default: 1 to 4, by seed]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u8).range(1..=MAX_MEMBERS as i64))]
    #[serde(skip)]
    nodes: Option<u8>,
    /// Let each seed try one pair of the operator's commands, and interrupt the first at one of its steps
    #[arg(long, conflicts_with_all = ["faults", "nodes"])]
    #[serde(skip)]
    pairs: bool,
    /// Set a parameter of the program
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment)]
    param: Vec<(String, String)>,
    /// Set a limit of the program
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment)]
    limit: Vec<(String, String)>,
}

pub(super) fn is_program(path: &Path) -> bool {
    path.extension()
        .is_some_and(|ending| ending == "pasc" || ending == "pascb")
}

impl ServiceArgs {
    pub(super) fn is_empty(&self) -> bool {
        *self == ServiceArgs::default()
    }

    pub(super) fn paths(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        self.trace
            .iter_mut()
            .chain(&mut self.upgrade)
            .chain(&mut self.upgrade_trace)
    }

    /// The options that `pasc serve` has too.
    fn shared_options(&self) -> impl Iterator<Item = String> {
        let all = [("--param", &self.param), ("--limit", &self.limit)].into_iter();
        all.flat_map(|(option, all)| {
            all.iter()
                .flat_map(move |(name, value)| [option.to_owned(), format!("{name}={value}")])
        })
    }

    /// These options for a command line, each after a space.
    pub(super) fn words(&self) -> String {
        let paths = self
            .trace
            .iter()
            .map(|it| ("--trace", it))
            .chain(self.upgrade.iter().map(|it| ("--upgrade", it)))
            .chain(self.upgrade_trace.iter().map(|it| ("--upgrade-trace", it)));
        let mut words = Vec::from_iter(
            paths.flat_map(|(option, path)| [option.to_owned(), path.display().to_string()]),
        );
        if !self.faults.is_empty() {
            words.extend(["--faults".to_owned(), self.faults.join(",")]);
        }
        words.extend(self.pairs.then(|| "--pairs".to_owned()));
        if let Some(count) = self.nodes {
            words.extend(["--nodes".to_owned(), count.to_string()]);
        }
        words
            .into_iter()
            .chain(self.shared_options())
            .map(|word| format!(" {}", quoted(&word)))
            .collect()
    }

    fn topics(&self) -> Vec<Topic> {
        let is_wanted = |(name, _): &(&str, Topic)| {
            self.faults.is_empty() || self.faults.iter().any(|it| it == name || it == "all")
        };
        Topic::ALL
            .into_iter()
            .filter(is_wanted)
            .map(|(_, topic)| topic)
            .collect()
    }

    pub(super) fn load(
        &self,
        path: &Path,
        settings: &[String],
        build: Build,
    ) -> Result<Cluster, Failed> {
        let (mut versions, mut files) = (self.versions(path, build)?, Vec::new());
        for index in 0..versions.len() {
            // A version does not get a parameter that only others have.
            let has = |version: &Version, name: &str| {
                version.ordinary.params.iter().any(|it| it.name == name)
            };
            let mut own = self.clone();
            own.param.retain(|(name, _)| {
                has(&versions[index], name) || !versions.iter().any(|it| has(it, name))
            });
            if index == 1 && self.upgrade.is_empty() {
                own.param
                    .push((GIVEN_PARAM.0.to_owned(), GIVEN_PARAM.1.to_owned()));
            }
            files.push(own.add_lists(path, &mut versions[index], settings)?);
        }
        let (config, programs) = cluster::load_unsaved(path, files.swap_remove(0), settings)?;
        let mut cluster =
            Cluster::new(config, programs).map_err(|error| Failed::in_file(path, error))?;
        let service = Service {
            versions,
            upgrades: self.upgrade.len(),
            remarks: Remarks::default(),
            topics: self.topics(),
            members: self.nodes.map(usize::from),
            tries_pairs: self.pairs,
        };
        cluster
            .serve(service)
            .map_err(|error| Failed::in_file(path, error))?;
        if self.pairs {
            say(format!(
                "note: `--seed 0 --seeds {}` tries every pair and every step, and `--seeds {}` every pair at every step",
                count_round(),
                count_pairs()
            ));
        }
        Ok(cluster)
    }

    /// Gives a version its settings for each number of members, and returns the cluster file with the most.
    fn add_lists(
        &self,
        path: &Path,
        version: &mut Version,
        settings: &[String],
    ) -> Result<toml::Table, Failed> {
        let mut longest = toml::Table::new();
        for count in 1..=MAX_MEMBERS {
            let hosts = Vec::from_iter((1..=count).map(|number| format!("host{number}"))).join(",");
            let options = ["--id=1".to_owned(), format!("--members={hosts}")]
                .into_iter()
                .chain(self.shared_options());
            let (name, file) = cluster_file(path, &version.ordinary, &Vec::from_iter(options))?;
            let short_log = [
                &[format!("process.{name}-paxos.params.recent_bytes=0")],
                settings,
            ]
            .concat();
            let parse = |settings| cluster::parse_unsaved(path, file.clone(), settings);
            version.lists.push([parse(settings)?, parse(&short_log)?]);
            longest = file;
        }
        Ok(longest)
    }

    fn versions(&self, path: &Path, build: Build) -> Result<Vec<Version>, Failed> {
        let source = service::source(path)?;
        let address = crate::load::own_address(None, path)?;
        let (ordinary, replicated) = service::build_both(path, &source, build, false)?;
        let calls = match &self.trace {
            Some(trace) => {
                let (calls, others) = read_calls(trace, &ordinary, &address)?;
                if others > 0 {
                    say(format!(
                        "note: {}: left out {} that no client can send, such as timers",
                        trace.display(),
                        count(others, "input")
                    ));
                }
                calls
            }
            None => generated::calls(path, &ordinary, &address, &self.param)?,
        };
        if calls.len() > MAX_CALLS {
            say(format!(
                "warning: a run sends only the first {MAX_CALLS} calls, unless `--for` makes it longer"
            ));
        }
        let mut versions = vec![Version {
            name: path.display().to_string(),
            ordinary,
            replicated,
            lists: Vec::new(),
            calls: calls.clone(),
        }];
        for path in &self.upgrade {
            let (ordinary, replicated) =
                service::build_both(path, &service::source(path)?, build, true)?;
            let trace = self.upgrade_trace.as_ref().or(self.trace.as_ref());
            let calls = match trace.map(|it| read_calls(it, &ordinary, &address)) {
                None => generated::calls(path, &ordinary, &address, &self.param)?,
                Some(Err(_)) if self.upgrade_trace.is_none() => {
                    let advice = "its clients keep sending the old messages; name others with `--upgrade-trace`";
                    say(format!(
                        "warning: the trace does not fit {}, so {advice}",
                        path.display()
                    ));
                    calls.clone()
                }
                Some(read) => read?.0,
            };
            versions.push(Version {
                name: path.display().to_string(),
                ordinary,
                replicated,
                lists: Vec::new(),
                calls,
            });
        }
        let steps = versions[0].ordinary.upgrade_steps();
        let (converts, next) = (
            steps.iter().any(|it| it.number == 0),
            steps.last().map_or(1, |it| it.number + 1),
        );
        // A program's own `on upgrade` would run again for a variant, and no upgrade could follow one.
        for (name, addition) in VARIANTS
            .iter()
            .filter(|_| !converts && self.upgrade.is_empty())
        {
            let (ordinary, replicated) = service::build_both(
                path,
                &extended(&source, &addition.replace("NEXT", &next.to_string())),
                build,
                false,
            )?;
            versions.push(Version {
                name: (*name).to_owned(),
                ordinary,
                replicated,
                lists: Vec::new(),
                calls: calls.clone(),
            });
        }
        // The simulator's own versions lose nothing of the user's data on the way back.
        if versions.len() > 1 + self.upgrade.len() {
            versions.push(with_forced_rollback(&versions[0]));
        }
        Ok(versions)
    }
}

fn with_forced_rollback(version: &Version) -> Version {
    let [ordinary, replicated] = [&version.ordinary, &version.replicated].map(|program| {
        let mut program = program.clone();
        pasc_vm::upgrade::force_rollback(&mut program);
        program
    });
    Version {
        name: format!("{} with `--force-rollback`", version.name),
        ordinary,
        replicated,
        lists: Vec::new(),
        calls: version.calls.clone(),
    }
}

/// Refuses the settings that describe other runs than those of a service.
pub(super) fn check_settings(settings: &[String]) -> Result<(), Failed> {
    let is_foreign = |setting: &&String| {
        let key = Vec::from_iter(
            setting
                .split('=')
                .next()
                .unwrap_or_default()
                .split('.')
                .map(str::trim),
        );
        !matches!(
            key[..],
            ["network" | "disk" | "clocks" | "nodes" | "optimise", ..]
                | ["process", _, "params" | "limits" | "mode", ..]
        )
    };
    match settings.iter().find(is_foreign) {
        Some(setting) => Err(Failed::usage(format!(
            "`--set {setting}` needs a cluster file; with a program, use `--faults`, `--nodes` and `--for`"
        ))),
        None => Ok(()),
    }
}

/// The program with one more module.
fn extended(source: &SourceFile, addition: &str) -> SourceFile {
    service::with_modules(
        source,
        vec![SourceFile::new("simulated_variant.pasc", addition)],
    )
}

/// The calls in a trace, and the number of its other inputs, such as timers.
fn read_calls(trace: &Path, program: &Program, own: &str) -> Result<(Vec<Vec<u8>>, usize), Failed> {
    let mut reader = Reader::open(trace, Whose { program, own })?.kept_in_memory();
    let (routes, mut calls, mut others) = (pasc_core::service::routes(program), Vec::new(), 0);
    let is_call = |frame: Frame| {
        !frame.sender.starts_with('#')
            && program
                .find_fingerprint(frame.fingerprint)
                .is_some_and(|it| routes.contains(&it))
    };
    while let Some(record) = reader.read()? {
        match Frame::parse(&record.frame).is_ok_and(is_call) {
            true => calls.push(record.frame),
            false => others += 1,
        }
    }
    match calls.is_empty() {
        true => Err(Failed::in_file(
            trace,
            "it has no message that the program handles",
        )),
        false => Ok((calls, others)),
    }
}

/// A sentence for each version of `--upgrade` that has not taken over in any run.
pub(super) fn untested(cluster: &Cluster) -> Vec<String> {
    cluster.service.iter().flat_map(Service::untested).collect()
}

/// Reports what the runs have shown about the program.
pub(super) fn warn(cluster: &Cluster) {
    for text in cluster.service.iter().flat_map(Service::warnings) {
        say(format!("warning: {text}"));
    }
}
