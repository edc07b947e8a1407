//! `pasc sim --host-faults`: flips bits in the nodes' own code while a cluster runs, and reports those that do harm.

use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_sim::{Cluster, Scenario, Settings, Span};

#[derive(Args)]
#[command(next_help_heading = "Faults in the host")]
#[group(conflicts_with_all = ["seeds", "all", "shrink", "log", "chart", "json", "record", "compare"])]
pub(crate) struct HostFaultArgs {
    /// Flip this many bits in the nodes' own code around the machine, each in a copy of a run; needs Linux on x86-64
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..))]
    host_faults: Option<u64>,
    /// With `--host-faults`: stop after this much real time, such as `30m`
    #[arg(long, value_name = "DURATION", value_parser = Span::parse, requires = "host_faults")]
    stop_after: Option<Span>,
    /// Flip a bit in each operand of each instruction that one run executes in this function of the nodes, such as `Core::link_peer`; repeatable
    #[arg(long, value_name = "FUNCTION", conflicts_with = "host_faults")]
    sweep: Vec<String>,
    /// Repeat one fault that `--host-faults` or `--sweep` has reported
    #[arg(long, value_name = "FAULT", conflicts_with_all = ["host_faults", "sweep"])]
    replay_fault: Option<String>,
}

impl HostFaultArgs {
    pub(super) fn is_wanted(&self) -> bool {
        self.host_faults.is_some() || !self.sweep.is_empty() || self.replay_fault.is_some()
    }
}

/// Gives the run of each seed.
type Scenarios<'s> = &'s (dyn Fn(u64) -> Scenario + Sync);

pub(super) use campaign::run;

#[cfg(not(all(feature = "inject", target_os = "linux", target_arch = "x86_64")))]
mod campaign {
    use super::{Cluster, Code, Failed, Scenarios, Settings};

    pub(in crate::sim) fn run(
        _: &crate::sim::SimArgs,
        _: &Cluster,
        _: Scenarios,
        _: Settings,
    ) -> Result<Code, Failed> {
        Err(Failed::usage(
            "faults in the host need Linux on x86-64, and a build with the Cargo feature `inject`",
        ))
    }
}

#[cfg(all(feature = "inject", target_os = "linux", target_arch = "x86_64"))]
mod campaign {
    use super::{Cluster, Code, Failed, Scenarios, Settings};
    use crate::sim::{SimArgs, processors, report};
    use pasc_console::progress::Shared;
    use pasc_console::report::{count_grouped, grouped, say};
    use pasc_inject::native::simulated::{self, Effect, Fault, Finding, Plan, Verdict};
    use pasc_sim::{Scenario, Worker, Wrong};
    use std::collections::BTreeMap;
    use std::ops::ControlFlow;
    use std::time::Instant;

    /// A campaign passes only if at most this share of its runs has stalled or is undecided.
    const MAX_OPEN_PERCENT: u64 = 5;

    const EFFECTS: [(Effect, &str, &str); 6] = [
        (
            Effect::Masked,
            "masked",
            "the nodes sent and wrote the same as without it",
        ),
        (
            Effect::Stopped,
            "stopped",
            "the node trapped, crashed or hung before it did anything different",
        ),
        (
            Effect::Tolerated,
            "tolerated",
            "the run took another course, and all checks held",
        ),
        (
            Effect::Stalled,
            "stalled",
            "nothing was wrong, but the cluster stopped serving",
        ),
        (
            Effect::Undecided,
            "undecided",
            "the run took another course, and crashed or ended before it was judged",
        ),
        (
            Effect::Silent,
            "silent",
            "a wrong answer, a wrong state, or harm to another node",
        ),
    ];

    fn plan(args: &SimArgs) -> Result<Plan, Failed> {
        Ok(match &args.host.replay_fault {
            Some(name) => Plan::Replay(Fault::parse(name).ok_or_else(|| {
                Failed::usage(format!(
                    "`{name}` is not the name of a fault, such as `1/5210/8f3c21`"
                ))
            })?),
            None if !args.host.sweep.is_empty() => Plan::Sweep {
                seed: args.seed,
                functions: args.host.sweep.clone(),
            },
            None => Plan::Draw {
                first_seed: args.seed,
                faults: args.host.host_faults.unwrap_or(1),
                workers: args.threads.map_or_else(|| processors() as u64, u64::from),
            },
        })
    }

    fn judge(
        cluster: &Cluster,
        scenario: &Scenario,
        settings: Settings,
    ) -> Result<Verdict, String> {
        let (outcome, _) = Worker::new(cluster).run(scenario, settings)?;
        let Some(violation) = outcome.violations.first() else {
            return Ok(outcome.undecided.map_or(Verdict::Sound, Verdict::Undecided));
        };
        let text = format!("{}: {}", violation.wrong.title(), violation.text.trim_end());
        Ok(match violation.wrong {
            Wrong::Progress | Wrong::Recovery | Wrong::Available | Wrong::Sessions => {
                Verdict::Stalled(text)
            }
            _ => Verdict::Wrong(text),
        })
    }

    fn describe(finding: &Finding, number: u64) -> String {
        let row = EFFECTS.iter().find(|it| it.0 == finding.effect);
        let mut text = format!(
            "{}: fault {}, `--replay-fault {}`\n  {}",
            row.map_or("", |it| it.1),
            grouped(number),
            finding.fault,
            finding.place
        );
        text.extend(finding.problem.lines().map(|line| format!("\n  {line}")));
        text
    }

    pub(in crate::sim) fn run(
        args: &SimArgs,
        cluster: &Cluster,
        scenarios: Scenarios,
        settings: Settings,
    ) -> Result<Code, Failed> {
        let (plan, began, progress) = (plan(args)?, Instant::now(), Shared::new());
        let (mut counts, mut total) = (BTreeMap::<Effect, u64>::new(), 0);
        let least_listed = match plan {
            Plan::Draw { .. } => Effect::Stalled,
            Plan::Sweep { .. } => Effect::Tolerated,
            Plan::Replay(_) => Effect::Masked,
        };
        let mut note = |finding: Finding| {
            *counts.entry(finding.effect).or_default() += 1;
            total += 1;
            progress.show(|_| count_grouped(total, "fault"));
            if finding.effect >= least_listed {
                say(describe(&finding, total));
            }
            let is_late = |limit: pasc_sim::Span| began.elapsed().as_micros() >= limit.0.into();
            match args.host.stop_after.is_some_and(is_late) {
                true => ControlFlow::Break(()),
                false => ControlFlow::Continue(()),
            }
        };
        let run_seed = |seed| judge(cluster, &scenarios(seed), settings);
        simulated::run(&plan, &run_seed, &mut note)
            .map_err(|error| Failed::usage(error.to_string()))?;
        drop(progress);
        let count = |effect| counts.get(&effect).copied().unwrap_or(0);
        let mut text = String::from_iter(EFFECTS.map(|(effect, name, meaning)| {
            format!("  {:>9}  {name}: {meaning}\n", grouped(count(effect)))
        }));
        let silent = count(Effect::Silent);
        let open = count(Effect::Stalled) + count(Effect::Undecided);
        let (verdict, code) = conclude(total, silent, open);
        text += &verdict.line(&format!(
            "{} in the host within {:.0} s: {} silent, {} stalled or undecided",
            count_grouped(total, "fault"),
            began.elapsed().as_secs_f64(),
            grouped(silent),
            grouped(open),
        ));
        say(text);
        Ok(code)
    }

    /// `open` runs have stalled or are undecided, so any of them could hide a silent fault.
    fn conclude(total: u64, silent: u64, open: u64) -> (report::Verdict, Code) {
        if silent > 0 {
            (report::Verdict::Fail, Code::Found)
        } else if total == 0 || 100 * open > MAX_OPEN_PERCENT * total {
            (report::Verdict::Undecided, Code::Undecided)
        } else {
            (report::Verdict::Pass, Code::Done)
        }
    }

    #[test]
    fn a_campaign_passes_only_if_nearly_all_runs_were_judged() {
        for (total, silent, open, code) in [
            (100, 0, 5, Code::Done),
            (100, 0, 6, Code::Undecided),
            (0, 0, 0, Code::Undecided),
            (100, 1, 50, Code::Found),
        ] {
            assert_eq!(conclude(total, silent, open).1, code);
        }
    }
}
