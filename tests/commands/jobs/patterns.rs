//! Which files a pattern finds, and in which order.

use super::{Desk, SUMS};
use crate::common::assert_has;

const NAMES: &str = "message Row { file: text }\non Row(m) { reply m }\n";

fn desk(name: &str, files: &[&str]) -> Desk {
    let desk = Desk::job(name, NAMES, "");
    for file in files {
        desk.make_folder(file.rsplit_once('/').map_or("", |(folder, _)| folder));
        desk.write(file, format!("file\n{file}\n"));
    }
    desk
}

fn look_for(desk: &Desk, pattern: &str) {
    desk.set(&format!(
        "stdout = 'lines'\n[input.rows]\nas = 'Row'\nfile = '{pattern}'\n"
    ));
}

#[test]
fn a_pattern_means_what_it_does_in_bash_and_names_sort_by_their_numbers() {
    let desk = desk(
        "patterns",
        &[
            "day10.csv",
            "day2.csv",
            "_draft.csv",
            ".hidden.csv",
            "a/day1.csv",
        ],
    );
    for pattern in ["[^_]*.csv", "[!_]*.csv", "day?*.csv", "./d[a-c]y*.csv"] {
        look_for(&desk, pattern);
        assert_eq!(desk.must("run").out, "day2.csv\nday10.csv\n", "{pattern}");
    }
    look_for(&desk, "*/day1.csv");
    assert_eq!(desk.must("run").out, "a/day1.csv\n");
    for pattern in ["**/*.csv", "*.{csv,tsv}", "day[[:digit:]].csv", "!(_)*.csv"] {
        look_for(&desk, pattern);
        desk.fails("run", 5, &["a pattern cannot have"]);
    }
}

#[test]
fn a_name_that_differs_only_in_case_is_a_doubt() {
    let desk = desk("patterns_case", &["01.csv", "02.CSV"]);
    look_for(&desk, "*.csv");
    desk.fails("run", 1, &["02.CSV", "other-case"]);
    assert_eq!(desk.must("run --allow other-case:02.CSV").out, "01.csv\n");
    look_for(&desk, "*.[cC][sS][vV]");
    assert_eq!(desk.must("run").out, "01.csv\n02.CSV\n");
    look_for(&desk, "02*.csv");
    desk.fails("run", 5, &["02.CSV differs in the case"]);
}

#[test]
#[cfg(target_os = "linux")]
fn only_what_could_hide_a_match_stops_the_job() {
    use std::os::unix::ffi::OsStrExt;
    use std::os::unix::fs::PermissionsExt;
    let desk = desk("patterns_folders", &["north/a.csv", "south/a.csv"]);
    std::fs::write(
        desk.0.join(std::ffi::OsStr::from_bytes(b"notes\xff.txt")),
        "",
    )
    .unwrap();
    look_for(&desk, "*/a.csv");
    assert_has(desk.must("run").summary(), "handled 2,");
    let set_mode = |mode| {
        std::fs::set_permissions(desk.0.join("south"), PermissionsExt::from_mode(mode)).unwrap()
    };
    set_mode(0o000);
    let is_locked = !desk.has("south/a.csv");
    let ran = desk.pasc("run");
    set_mode(0o755);
    // Root may enter any folder.
    assert_eq!(
        ran.err.contains("south/a.csv: permission denied"),
        is_locked,
        "{}",
        ran.err
    );
}

#[test]
fn time_must_not_go_back_even_if_the_program_ignores_it() {
    let input = "[input.pay]\nfile = 'pay.csv'\nas = 'Pay'\ntime-field = 'day'\n";
    let desk = Desk::job("patterns_time", SUMS, input);
    desk.write(
        "pay.csv",
        "day,who,amount\n2030-01-03,a,1\n2030-01-02,a,2\n",
    );
    desk.fails("run", 1, &["pay.csv:3", "newest-first"]);
    desk.must("run --order newest-first");
}
