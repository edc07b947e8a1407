//! Checks are taken out of the machine: each that a fault then gets past is noticed, and of every other
//! it is known what stands behind it.

use crate::short_or_full;
use crate::workloads::own_program;
use pasc_inject::{
    Check, Happening, ModeName, Mutation, Outcome, Settings, Workload, mutate, parse_fault, replay,
    run,
};

/// Checks without which a fault gets through: the check, and the places of the faults.
const NOTICED: [(Check, &str); 8] = [
    (Check::RecordCrc, "input."),
    (Check::FrameCrc, "input.frame"),
    (Check::Bases, "wire"),
    (Check::Trail, "result"),
    (Check::Borders, "region"),
    (Check::Progress, "phase"),
    (Check::Stages, "phase"),
    (Check::OtherCrc, "outbox"),
];

fn settings(only: &str) -> Settings {
    Settings {
        only: vec![only.to_owned()],
        until_sdc: true,
        ..Settings::default()
    }
}

#[test]
#[ignore = "second tier: slow"]
fn the_campaign_notices_each_check_that_is_missing_and_nothing_while_it_is_there() {
    let workload = own_program("mixed");
    for (check, only) in NOTICED {
        let whole = Settings {
            samples: short_or_full(Some(2_000), None),
            ..settings(only)
        };
        let without = Settings {
            without: Some(check),
            ..settings(only)
        };
        let what = check.label();
        let right = run(&workload, &whole, &|_, _| {}).unwrap();
        assert_eq!(right.sdc_list, [], "{what}");
        let wrong = run(&workload, &without, &|_, _| {}).unwrap();
        assert!(wrong.counts.sdc > 0, "{what}");
    }
}

fn once(workload: &Workload, without: &[Check], fault: &str) -> Outcome {
    let fault = parse_fault(fault).unwrap();
    replay(
        workload,
        ModeName::Hardened,
        without,
        &fault,
        Happening::Once,
    )
    .unwrap()
}

/// The checks of a row: that which was taken out, then those behind it.
fn checks(row: &Mutation) -> Vec<Check> {
    let labels = std::iter::once(&row.check).chain(&row.behind);
    let named = |label: &String| Check::ALL.iter().find(|check| check.label() == label);
    labels.map(|label| *named(label).unwrap()).collect()
}

#[test]
#[ignore = "second tier: slow"]
fn what_the_table_says_of_a_check_is_shown_by_its_fault() {
    let workload = own_program("mixed");
    let (samples, least) = short_or_full((10_000, 4), (200_000, 10));
    let settings = Settings {
        samples: Some(samples),
        ..Settings::default()
    };
    let rows = mutate(&workload, &settings, &|_, _| {}).unwrap();
    assert_eq!(rows.len(), Check::ALL.len());
    let mut shown = 0;
    for row in &rows {
        let Some(fault) = &row.fault else {
            assert!(!row.noticed && row.behind.is_empty(), "{row:?}");
            continue;
        };
        let all = checks(row);
        assert_eq!(row.noticed, all.len() == 1, "{row:?}");
        assert_eq!(once(&workload, &all, fault), Outcome::Sdc, "{row:?}");
        let others = once(&workload, &all[1..], fault);
        assert_ne!(others, Outcome::Sdc, "{row:?}");
        shown += 1;
    }
    assert!(shown > least, "{shown}");
}
