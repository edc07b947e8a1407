//! `pasc run --checksums`, `pasc verify`, and the checker in the manual.

use super::{Desk, gzip};
use crate::common::{Ran, assert_has, content};
use std::fs::File;
use std::process::Command;

const PROGRAM: &str = "message Row { name: text, parts: int }
state { total: int = 0 }
on Row(m) { total += 60 / m.parts; reply m }
";
const RUN: &str = "run main.pasc --trace rows.csv --as Row";
const FORMATS: [&str; 3] = [
    "--state --stats=json",
    "--output bodies --state=changes",
    "--output csv",
];

fn desk(name: &str) -> Desk {
    let desk = Desk::new(name, PROGRAM);
    desk.write(
        "rows.csv",
        "name,parts\nann,1\nann,1\nann,1\n\"two\nlines, \"\"ö\"\"\",3\n",
    );
    desk
}

/// Copies of an output, each with what is wrong with it.
fn damaged(output: &str) -> [(String, &'static str); 4] {
    let lines = Vec::from_iter(output.split_inclusive('\n'));
    let with_third = |line: &str| lines[..2].concat() + line + &lines[3..].concat();
    [
        (
            with_third(&lines[2].replacen('n', "o", 1)),
            "line 3 is changed",
        ),
        (with_third(""), "line 3 is missing"),
        (with_third(lines[1]), "line 3 is repeated"),
        (lines[..3].concat(), "line 4 is missing"),
    ]
}

#[test]
fn verified_lines_are_those_of_a_run_without_checksums_and_damage_is_named() {
    let desk = desk("checksums");
    for format in FORMATS {
        let output = desk.must(&format!("{RUN} {format} --checksums")).out;
        desk.write("output", gzip(&output));
        assert_eq!(
            desk.must("verify output --print").out,
            desk.must(&format!("{RUN} {format}")).out
        );
        for (text, problem) in damaged(&output)
            .into_iter()
            .chain([(output.replace('\n', "\r\n"), "line endings")])
        {
            desk.write("output", text);
            let ran = desk.pasc("verify output");
            assert_eq!(ran.code, 1, "{format}: {problem}");
            assert_has(&ran.err, problem);
        }
    }
}

#[test]
fn the_output_of_a_failed_run_does_not_pass() {
    let desk = desk("checksums_failed");
    for parts in ["0", "x"] {
        desk.write("rows.csv", format!("name,parts\nann,1\nbob,{parts}\n"));
        desk.write("output", desk.pasc(&format!("{RUN} --checksums")).out);
        let ran = desk.pasc("verify output");
        assert_eq!(ran.code, 1);
        assert_has(&ran.err, "no closing line");
    }
}

#[test]
fn an_output_that_could_not_be_verified_is_refused() {
    let desk = Desk::new(
        "checksums_refused",
        "message Row { pasc_check: int }\non Row(m) { reply m }\n",
    );
    for options in [
        "--output frames",
        "--output bodies",
        "--output csv",
        "--lcov -",
        "--mode plain --mode hardened",
        "--expect x",
    ] {
        let ran = desk.pasc(&format!("{RUN} --checksums {options}"));
        assert_eq!(ran.code, 2, "{options}");
        assert_has(&ran.err, "--checksums");
    }
}

#[test]
fn a_wrong_gzip_checksum_makes_the_earlier_lines_doubtful() {
    let desk = desk("checksums_gzip");
    let mut archive = gzip(desk.text("rows.csv"));
    *archive.iter_mut().nth_back(6).unwrap() ^= 1;
    desk.write("rows.csv", archive);
    let ran = desk.pasc(&format!("{RUN} --skip-malformed --checksums"));
    assert!(ran.code == 5 && !ran.out.contains("exit-"), "{}", ran.err);
    assert_has(&ran.err, "error: rows.csv");
    assert_has(&ran.err, "doubtful");
}

#[test]
#[ignore = "second tier: needs Python"]
fn the_checker_in_the_manual_agrees() {
    let page = content("docs/reference/checksums.md");
    let checker = page
        .split("```")
        .find_map(|block| block.strip_prefix("python"))
        .unwrap();
    let desk = desk("checksums_python");
    let check = |text: &str| {
        desk.write("output", text);
        let input = File::open(desk.0.join("output")).unwrap();
        Ran::of(
            Command::new("python3")
                .args(["-c", checker])
                .stdin(input)
                .output()
                .unwrap(),
        )
    };
    for format in FORMATS {
        let output = desk.must(&format!("{RUN} {format} --checksums")).out;
        assert_eq!(check(&output).code, 0, "{format}");
        assert_eq!(check(&output.repeat(2)).code, 1, "{format}");
        for (text, problem) in damaged(&output) {
            let ran = check(&text);
            assert!(
                ran.code == 1 && ran.err.contains("line 3"),
                "{format}: {problem}: {}",
                ran.err
            );
        }
    }
}
