//! `pasc inject --mutate`: removes one check after the other and searches for a fault that then goes unnoticed.

use super::print::{in_each_mode, write_json};
use crate::cli::inject::InjectArgs;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::say;
use pasc_inject::{Check, ModeName, Mutation, Settings, Workload, grouped};

/// Prints a row for each check and mode.
pub(super) fn mutate(
    args: &InjectArgs,
    workload: &Workload,
    settings: &Settings,
) -> Result<Code, Failed> {
    let rows = in_each_mode(args, settings, |settings, progress| {
        pasc_inject::mutate(workload, settings, progress)
    })?
    .concat();
    say(table(&rows, &args.mode));
    let noticed = |check: &&Check| {
        let mut rows = rows.iter().filter(|row| row.check == check.label());
        rows.any(|row| row.noticed)
    };
    say(format!(
        "{} of {} checks are needed: without one of them, a fault goes unnoticed",
        Check::ALL.iter().filter(noticed).count(),
        Check::ALL.len()
    ));
    write_json(args, &rows)?;
    Ok(Code::Done)
}

/// One line for each check and mode, as Markdown.
fn table(rows: &[Mutation], modes: &[ModeName]) -> String {
    let mut lines = vec![
        "| check | mode | faults detected | if it is removed |".to_owned(),
        "| --- | --- | --- | --- |".to_owned(),
    ];
    for check in Check::ALL {
        for mode in modes {
            let mut found = rows.iter();
            let found = found.find(|row| row.check == check.label() && row.mode == mode.label());
            lines.extend(found.map(line));
        }
    }
    lines.join("\n")
}

fn line(row: &Mutation) -> String {
    let found = match &row.fault {
        Some(fault) if row.noticed => format!("**silent**: `{fault}`"),
        Some(fault) => format!(
            "also covered by {}; silent if these are removed too: `{fault}`",
            row.behind.join(", ")
        ),
        None => format!(
            "no silent fault in {} runs{}",
            grouped(row.performed),
            row.reason
                .iter()
                .map(|why| format!("; {why}"))
                .collect::<String>()
        ),
    };
    let objections = grouped(row.objections);
    format!(
        "| `{}` | {} | {objections} | {found} |",
        row.check, row.mode
    )
}
