//! Times in a zone that is given by its name.

use super::Desk;
use crate::common::assert_has;

fn body(time: &str) -> String {
    format!("{{\"at\": \"{time}:00Z\"}}")
}

#[test]
fn a_zone_follows_the_rules_of_each_year() {
    let desk = Desk::echo("zone_rules", "at: duration");
    for (cell, zone, time) in [
        ("2030-01-31 08:00", "Europe/Berlin", "2030-01-31T07:00"),
        ("2030-07-31 08:00", "at=europe/berlin", "2030-07-31T06:00"),
        ("1975-07-31 08:00", "Europe/Berlin", "1975-07-31T07:00"),
        ("2030-10-27 03:00", "Europe/Berlin", "2030-10-27T02:00"),
        ("2030-07-31 08:00Z", "Europe/Berlin", "2030-07-31T08:00"),
        // That day started at one o'clock.
        ("2017-10-15", "America/Sao_Paulo", "2017-10-15T03:00"),
    ] {
        let options = format!("--zone {zone}");
        desk.reads(format!("at\n{cell}\n"), &options, &body(time));
    }
    for options in ["--zone EST", "--zone UTC --utc-offset +01:00"] {
        assert_eq!(desk.read("at\n", options).code, 2, "{options}");
    }
    assert_has(&desk.read("at\n", "--zone tokyo").err, "`Asia/Tokyo`");
}

#[test]
fn a_skipped_or_repeated_time_needs_a_choice() {
    let desk = Desk::echo("clock_changes", "at: duration");
    for day in ["2030-03-31", "2030-10-27"] {
        let table = format!("at\n{day} 02:30\n");
        let ran = desk.read(&table, "--zone Europe/Berlin");
        assert_eq!(ran.code, 5);
        assert_has(&ran.err, "--clock-change");
        for (choice, clock) in [("earlier", "00:30"), ("later", "01:30")] {
            let options = format!("--zone Europe/Berlin --clock-change {choice}");
            desk.reads(&table, &options, &body(&format!("{day}T{clock}")));
        }
    }
}

#[test]
fn a_date_that_a_zone_moves_is_a_doubt() {
    let desk = Desk::echo("moved_dates", "at: duration");
    let table = "at,booked\n2030-02-01,2030-02-01\n";
    for options in [
        "--zone Europe/Berlin",
        "--utc-offset +01:00",
        "--time-field booked --zone booked=Asia/Tokyo",
    ] {
        let ran = desk.read(table, options);
        assert_eq!(ran.code, 1, "{options}");
        assert_has(&ran.err, "moved-date");
    }
    let options = "--zone America/New_York";
    desk.reads(table, options, &body("2030-02-01T05:00"));
}

#[test]
fn a_program_that_names_a_zone_is_told_its_rule() {
    let program = "use std.date\nmessage Row { zone: text }\non Row(m) { assert date.offset(now, m.zone) < 1d }\n";
    let desk = Desk::new("zone_in_program", program);
    desk.write("input", "zone\nEurope/Lisbon\n");
    let ran = desk.pasc("run main.pasc --trace input --as Row");
    assert_has(&ran.err, "\"WET0WEST,M3.5.0/1,M10.5.0\"");
}
