//! `pasc inject --load`: flips bits in a running server. Exits 1 if a client got a wrong answer.

use super::print::{exit_code, write_json};
use crate::cli::inject::InjectArgs;
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Shared;
use pasc_console::report::{aligned, say};
use pasc_inject::native::attach::{Event, Outcome, Place, Report, Settings, run};
use pasc_load::Load;
use serde_json::{Map, Value, json};

/// The default of `--samples`.
const SAMPLES: u64 = 1_000;
/// How many wrong answers and outages are printed.
const LISTED: u64 = 5;

pub(super) fn inject(args: &InjectArgs, load: &Load) -> Result<Code, Failed> {
    let place = |name: &str| {
        let found = Place::ALL.into_iter().find(|(_, known)| *known == name);
        let why = "with `--load`, `--only` is `registers` or `memory`";
        Ok::<_, Failed>(found.ok_or(Failed::usage(why))?.0)
    };
    let settings = Settings {
        load: load.clone(),
        pid: args.attach.unwrap_or(0),
        command: args.server.clone(),
        reset: args.reset.clone(),
        only: args.only.as_deref().map(place).transpose()?,
        samples: args.samples.unwrap_or(SAMPLES),
        seed: args.seed.unwrap_or(0),
    };
    let (line, mut listed) = (Shared::new(), 0);
    let report = run(&settings, &mut |event| match event {
        Event::NoExpiry => say("the server does not support TTLs, so expiry is not checked"),
        Event::Problem(_) if listed == LISTED => {}
        Event::Problem(text) => {
            listed += 1;
            say(text);
        }
        Event::Gone(faults) => say(format!(
            "the server is gone after {faults} faults; `--server` restarts it"
        )),
        Event::Injected(done) => line.show(|_| format!("{done} of {} faults", settings.samples)),
    });
    drop(line);
    let report = report.map_err(|why| Failed::new(Code::Io, why))?;

    say(table(&report));
    let median = report.median_pause().map(|pause| pause.as_secs_f64() * 1e3);
    if let Some(ms) = median {
        say(format!(
            "median pause until the server answered again: {ms:.0} ms"
        ));
    }
    let faults = Map::from_iter(Place::ALL.map(|(place, name)| {
        let counts = Outcome::ALL.map(|(outcome, name, _)| (name, report.count(place, outcome)));
        (name.to_owned(), Value::from_iter(counts))
    }));
    let json = json!({ "faults": faults, "median_pause_ms": median });
    write_json(args, &json)?;
    Ok(exit_code(report.has_wrong_answer()))
}

/// A row for each outcome, and a column for each place.
fn table(report: &Report) -> String {
    let row = |name: &str, cells: [String; 2], meaning: &str| {
        [&[name.to_owned()][..], &cells, &[meaning.to_owned()]].concat()
    };
    let mut rows = vec![row("", Place::ALL.map(|(_, name)| name.to_owned()), "")];
    for (outcome, name, meaning) in Outcome::ALL {
        let counts = Place::ALL.map(|(place, _)| report.count(place, outcome).to_string());
        rows.push(row(name, counts, meaning));
    }
    aligned(&rows, 1..=Place::ALL.len())
}
