//! A bit flips while a command copies a text: in one copy, or on a defective core in every copy from some moment on.
//!
//! `copies.c` imitates both. A sweep starts the damage at each copy in turn, so it reaches every stage that the text passes.

use crate::common::{Ran, command, copy_folder, file, folder, root, skip};
use flate2::write::GzEncoder;
use std::fs;
use std::io::Write;
use std::path::PathBuf;
use std::process::Command;

/// Each text in capitals enters the run at another stage.
const PROGRAM: &str = r#"message Row { name: text }
message Seen { name: text, notes: text }
message Total { names: text }
param from_job: text = ""
param from_argument: text = ""
state { names: text = "" }
on Row(m) {
    names += m.name
    reply Seen { name: m.name, notes: "IN-SOURCE {from_job} {from_argument}" }
}
on end { send "report", Total { names: names + "in-handler".to_upper() } }
"#;
const JOB: &str = r#"program = "main.pasc"
state = "books.state"
param = { from_job = "IN-JOB-FILE" }
stdout = "csv"

[input.rows]
file = "*.in.csv"
as = "Row"
time-field = "time"
order = "time"

[input.events]
file = "*.jsonl.gz"
as = "Row"

[output.Total]
file = "total.csv"
checksums = true
"#;
const ROWS: &str = "time,name\n2030-01-03,IN-TABLE\n2030-01-02,ann\n";
const RUN: &str = "run main.pasc --trace 2.in.csv --as Row";
/// The files that a command may write.
const RESULTS: [&str; 3] = ["total.csv", "books.state", "written.jsonl"];

#[derive(Clone, Copy, Debug)]
enum Fault {
    OneCopy,
    /// The core of this lane.
    Core(u8),
}

/// What a user has after a command.
#[derive(PartialEq, Debug)]
struct Outcome {
    stdout: String,
    results: [Option<String>; RESULTS.len()],
}

#[derive(Default, Debug)]
struct Sweep {
    stopped: usize,
    wrong: Vec<String>,
}

/// A job that has run once, and has new files to read.
struct Project(PathBuf);

impl Project {
    fn new(name: &str) -> Project {
        let project = Project(folder(&format!("copies_{name}")));
        let mut cc = Command::new("cc");
        cc.args(["-shared", "-fPIC", "-O1", "-fno-builtin", "-o", "copies.so"]);
        cc.arg(root().join("tests/faults/run/copies.c"));
        assert!(cc.current_dir(&project.0).status().unwrap().success());
        let start = project.0.join("start");
        fs::create_dir(&start).unwrap();
        let events = |file_name: &str, name: &str| {
            let mut archive = GzEncoder::new(Vec::new(), Default::default());
            writeln!(archive, r#"{{"name": "{name}"}}"#).unwrap();
            file(&start, file_name, archive.finish().unwrap());
        };
        file(&start, "main.pasc", PROGRAM);
        file(&start, "pasc.toml", JOB);
        file(&start, "1.in.csv", "time,name\n2030-01-01,IN-STATE\n");
        events("1.jsonl.gz", "bob");
        project.must("start", "run --new-state");
        project.must("start", "build main.pasc");
        file(&start, "2.in.csv", ROWS);
        events("2.jsonl.gz", "IN-ARCHIVE");
        let checked = project.must("start", &format!("{RUN} --output bodies --checksums"));
        file(&start, "checked.jsonl", checked);
        project
    }

    fn command(&self, place: &str, line: &str) -> Command {
        let mut command = command(&Vec::from_iter(line.split(' ')));
        command.current_dir(self.0.join(place));
        command
    }

    fn must(&self, place: &str, line: &str) -> String {
        let ran = Ran::of(self.command(place, line).output().unwrap());
        assert_eq!(ran.code, 0, "{line}: {}", ran.err);
        ran.out
    }

    /// Runs in a fresh copy of the project. Stdin has the new rows.
    fn run(&self, line: &str, environment: &[(&str, String)]) -> (Ran, Outcome) {
        let work = self.0.join("work");
        let _ = fs::remove_dir_all(&work);
        copy_folder(&self.0.join("start"), &work);
        let mut command = self.command("work", line);
        let (pipe, mut writer) = std::io::pipe().unwrap();
        writer.write_all(ROWS.as_bytes()).unwrap();
        drop(writer);
        command.stdin(pipe);
        let ran = Ran::of(command.envs(environment.to_vec()).output().unwrap());
        let outcome = Outcome {
            stdout: ran.out.clone(),
            results: self.results("work"),
        };
        (ran, outcome)
    }

    fn results(&self, place: &str) -> [Option<String>; RESULTS.len()] {
        RESULTS.map(|name| match name {
            // The bytes of a state differ from run to run.
            "books.state" => Some(self.must(place, "dump books.state")),
            _ => fs::read_to_string(self.0.join(place).join(name)).ok(),
        })
    }

    fn sweep(&self, line: &str, text: &str, fault: Fault) -> Sweep {
        let old = self.results("start");
        let (ran, right) = self.run(line, &[]);
        assert_eq!(ran.code, 0, "{line}: {}", ran.err);
        let mut sweep = Sweep::default();
        for copy in 0.. {
            let mut environment = vec![
                // A path in `LD_PRELOAD` cannot have spaces.
                ("LD_PRELOAD", "../copies.so".to_owned()),
                ("FLIP_TEXT", text.to_owned()),
                ("FLIP_FIRST", copy.to_string()),
            ];
            if let Fault::Core(lane) = fault {
                environment.push(("FLIP_CORE", lane.to_string()));
            }
            let (ran, got) = self.run(line, &environment);
            if !ran.err.contains("<flip>") {
                assert_eq!((ran.code, got), (0, right), "{line}: {}", ran.err);
                break;
            }
            let is_old_or_right =
                |index: usize| [&old[index], &right.results[index]].contains(&&got.results[index]);
            let has_stopped_in_time = ran.code != 0
                && right.stdout.starts_with(&got.stdout)
                && (0..RESULTS.len()).all(is_old_or_right);
            if has_stopped_in_time {
                sweep.stopped += 1;
            } else if got != right {
                sweep
                    .wrong
                    .push(format!("copy {copy}, exit code {}: {got:?}", ran.code));
            }
        }
        sweep
    }

    #[track_caller]
    fn assert_caught(&self, line: &str, text: &str, fault: Fault) {
        let sweep = self.sweep(line, text, fault);
        assert!(
            sweep.wrong.is_empty() && sweep.stopped > 0,
            "{line}, {text}, {fault:?}: {sweep:#?}"
        );
    }

    fn assert_either_core_is_caught(&self, line: &str, texts: &[&str]) {
        let (ran, _) = self.run("run --two-cores", &[]);
        if ran.err.contains("`--two-cores` is not possible here") {
            return skip("this test needs two cores");
        }
        for text in texts {
            self.assert_caught(line, text, Fault::Core(0));
            self.assert_caught(line, text, Fault::Core(1));
        }
    }
}

#[test]
#[ignore = "second tier: slow"]
fn a_defective_core_fools_a_job_on_one_core() {
    let sweep =
        Project::new("control").sweep("run --two-cores=false", "IN-JOB-FILE", Fault::Core(0));
    assert!(!sweep.wrong.is_empty(), "{sweep:?}");
}

#[test]
#[ignore = "second tier: slow"]
fn a_defective_core_changes_no_setting_of_a_job_on_two_cores() {
    Project::new("settings").assert_either_core_is_caught(
        "run --two-cores --param from_argument=IN-ARGUMENT",
        &["IN-ARGUMENT", "IN-JOB-FILE", "IN-SOURCE"],
    );
}

#[test]
#[ignore = "second tier: slow"]
fn a_defective_core_changes_no_result_or_state_of_a_job() {
    let project = Project::new("job");
    project
        .assert_either_core_is_caught("run", &["IN-TABLE", "IN-ARCHIVE", "IN-STATE", "IN-HANDLER"]);
    project.assert_either_core_is_caught("run --input rows=-", &["IN-TABLE"]);
    project.assert_either_core_is_caught(&RUN.replace("2.in.csv", "-"), &["IN-TABLE"]);
    project.assert_either_core_is_caught("run --dry-run", &["IN-HANDLER"]);
}

#[test]
#[ignore = "second tier: slow"]
fn a_defective_core_changes_no_printed_state_built_program_or_accepted_file() {
    let project = Project::new("others");
    for options in [
        "--state=changes --checksums",
        "--state",
        "--expect written.jsonl --accept",
    ] {
        project
            .assert_either_core_is_caught(&format!("{RUN} --two-cores {options}"), &["IN-TABLE"]);
    }
    let built = RUN.replace("main.pasc", "main.pascb");
    project.assert_either_core_is_caught(&format!("{built} --two-cores"), &["IN-SOURCE"]);
}

#[test]
#[ignore = "second tier: slow"]
fn one_damaged_copy_changes_nothing_that_verify_convert_or_accept_passes_on() {
    let project = Project::new("commands");
    let convert = "trace convert main.pasc --as Row";
    for line in [
        "verify checked.jsonl --print",
        &format!("{convert} 2.in.csv written.jsonl"),
        &format!("{convert} - -"),
        &format!("{RUN} --expect written.jsonl --accept"),
    ] {
        project.assert_caught(line, "IN-TABLE", Fault::OneCopy);
    }
}
