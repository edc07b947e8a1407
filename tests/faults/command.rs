//! `pasc inject` as a command: what it refuses and how, what it writes, and what an interruption leaves.

use crate::common::{Ran, assert_has, command, folder, pasc, text};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

const PROGRAM: &str = "tools/inject/tests/programs/mixed.pasc";
const TRACE: &str = "tools/inject/tests/programs/mixed.jsonl";

fn inject(options: &[&str]) -> Ran {
    pasc(&[&["inject", PROGRAM, "--trace", TRACE], options].concat())
}

fn file(folder: &str, name: &str, content: &str) -> PathBuf {
    let path = crate::common::folder(folder).join(name);
    std::fs::write(&path, content).expect("written");
    path
}

#[test]
fn a_program_with_a_bug_and_traces_that_are_none_are_refused_with_their_place() {
    let bug = text(&file("inject_bug", "bug.pasc", "on X {"));
    let ran = pasc(&["inject", &bug, "--trace", TRACE]);
    assert_eq!(ran.code, 1);
    assert!(
        ran.err.contains("error[E0006]") && ran.err.contains("bug.pasc:1:6"),
        "{}",
        ran.err
    );
    let ran = pasc(&["inject", PROGRAM, "--trace", "none.jsonl"]);
    assert_eq!(ran.code, 5);
    assert!(
        ran.err.contains("none.jsonl: cannot be read"),
        "{}",
        ran.err
    );
    let bad = text(&file("inject_bad", "bad.jsonl", "garbage\n"));
    let ran = pasc(&["inject", PROGRAM, "--trace", &bad]);
    assert_eq!(ran.code, 5);
    assert!(
        ran.err.contains("bad.jsonl:1: malformed JSON"),
        "{}",
        ran.err
    );
    let empty = text(&file("inject_empty", "empty.jsonl", "\n"));
    let ran = pasc(&["inject", PROGRAM, "--trace", &empty]);
    assert_eq!(ran.code, 5);
    assert!(ran.err.contains("the trace has no inputs"), "{}", ran.err);
}

#[test]
fn options_with_wrong_values_are_refused_and_say_what_is_right() {
    for (options, says) in [
        (vec!["--samples", "x"], "invalid value 'x'"),
        (vec!["--samples", "0"], "invalid value '0'"),
        (vec!["--threads", "0"], "0 is not in 1..=256"),
        (vec!["--threads", "257"], "257 is not in 1..=256"),
        (
            vec!["--samples", "100000001"],
            "100000001 is not in 1..=100000000",
        ),
        (vec!["--mode", "fast"], "possible values: hardened, plain"),
        (vec!["--param", "q=1"], "there is no parameter `q`"),
        (
            vec!["--campaign", "wire"],
            "the campaigns are skipped-lane, code, bases",
        ),
        (vec!["--without", "bass"], "did you mean `bases`?"),
        (
            vec!["--without", "bases", "--without", "ends"],
            "only `--replay` takes several `--without`",
        ),
        (
            vec!["--only", "nosuch"],
            "the program uses no place with `nosuch` in its name",
        ),
        (vec!["--replay", "1:2"], "`1:2` is not a fault"),
        (
            vec!["--replay", "9:9:jump:0"],
            "the trace has inputs 1 to 4",
        ),
        (
            vec!["--replay", "1:99999:jump:0"],
            "error: input 1 has only ",
        ),
        (
            vec!["--replay", "1:0:a.nosuch[0]:flip:1"],
            "does not use this place at step 0",
        ),
    ] {
        let ran = inject(&options);
        assert_eq!(ran.code, 2, "{options:?}: {}", ran.err);
        assert!(ran.err.contains(says), "{options:?}: {}", ran.err);
    }
    let ran = inject(&["--samples", "9", "--resume", "/nowhere/x"]);
    assert_eq!(ran.code, 5);
    assert!(ran.err.contains("/nowhere/x: "), "{}", ran.err);
}

/// Options, and why they are refused together.
const IN_VAIN: &[(&[&str], &str)] = &[
    (
        &["--replay", "1:2:jump:0"],
        "has no effect with `--replay`, which injects a single fault",
    ),
    (
        &["--level", "native", "--replay", "1:2:rax:3"],
        "has no effect with `--replay`, which injects a single fault",
    ),
    (
        &["--level", "native", "--campaign", "targeted"],
        "has no effect with this campaign, which chooses the places itself",
    ),
];

#[test]
fn an_option_that_would_be_given_in_vain_is_refused() {
    // For each row of the table above, by its place, what has no effect with it.
    for (option, rows) in [
        (&["--samples", "5"][..], &[0, 1][..]),
        (&["--only", "register"], &[0, 1, 2]),
        (&["--within", "interpreter"], &[1, 2]),
        (&["--code"], &[1, 2]),
        (&["--campaign", "code"], &[0]),
        (&["--resume", "kept"], &[0, 1]),
        (&["--report", "x.json"], &[0, 1]),
        (&["--html", "x.html"], &[0, 1]),
    ] {
        for row in rows {
            let (with, says) = IN_VAIN[*row];
            let ran = inject(&[option, with].concat());
            assert_eq!(ran.code, 2, "{option:?} {with:?}: {}", ran.err);
            let says = format!("`{}` {says}", option[0]);
            assert!(ran.err.contains(&says), "{option:?} {with:?}: {}", ran.err);
        }
    }
    // Options that change no result are always accepted.
    let ran = inject(&["--seed", "3", "--threads", "1", "--samples", "9"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

#[test]
fn the_report_has_the_fields_that_readers_count_on() {
    let json = folder("inject_json").join("report.json");
    let ran = inject(&["--samples", "500", "--report", &text(&json)]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    let report = std::fs::read_to_string(&json).expect("written");
    let report: serde_json::Value = serde_json::from_str(&report).expect("JSON");
    for field in [
        "level",
        "mode",
        "steps",
        "locations",
        "injected",
        "performed",
        "masked",
        "trapped",
        "latent",
        "exposed",
        "omitted",
        "omitted_committed",
        "runtime_error",
        "crashed",
        "hung",
        "sdc",
    ] {
        assert!(report.get(field).is_some(), "{field}");
    }
    let number = |field: &str| report[field].as_u64().expect("a number");
    assert_eq!(number("injected"), 500);
    let outcomes = [
        "masked", "trapped", "latent", "exposed", "omitted", "crashed", "hung", "sdc",
    ];
    assert_eq!(outcomes.map(number).iter().sum::<u64>(), 500);
    assert!(number("omitted") >= number("omitted_committed") + number("runtime_error"));
}

#[test]
fn a_silent_corruption_is_listed_with_a_command_that_shows_it_again() {
    let place = folder("inject again").join("it's mixed.pasc");
    let source = std::fs::read_to_string(crate::common::root().join(PROGRAM)).expect("read");
    std::fs::write(&place, source).expect("written");
    let options = [
        "--self",
        "mixed",
        "--limit",
        "call_depth=9",
        "--only",
        "region",
    ];
    let own = text(&place);
    let ran = pasc(
        &[
            &["inject", &own, "--trace", TRACE, "--without", "borders"],
            &options[..],
        ]
        .concat(),
    );
    assert_eq!(ran.code, 1, "{}", ran.err);
    let line = ran
        .err
        .lines()
        .find(|line| line.contains("--replay"))
        .expect("a command");
    let line = line.trim().strip_prefix("pasc ").expect("of this program");
    assert!(line.contains("--self mixed --limit call_depth=9"), "{line}");
    let shell = format!("\"{}\" {line}", crate::common::executable());
    let mut again = std::process::Command::new("sh");
    let again = again
        .args(["-c", &shell])
        .current_dir(crate::common::root())
        .output();
    let again = again.expect("the shell starts");
    assert_eq!(again.status.code(), Some(1), "{again:?}");
    let said = String::from_utf8_lossy(&again.stderr);
    assert!(said.contains("hardened: silent"), "{said}");
}

#[test]
#[ignore = "second tier: slow"]
fn a_run_that_is_too_long_to_record_can_still_be_sampled() {
    let program = "
message Go { times: int }
state { sum: int = 0 }
on Go(m) {
    var i = 0
    while i < m.times {
        sum += i
        i += 1
    }
}
";
    let program = text(&file("inject_long", "long.pasc", program));
    let lines = |times| {
        format!("{{\"from\": \"a\", \"type\": \"Go\", \"body\": {{\"times\": {times}}}}}\n")
    };
    let (short, long) = (lines(10), lines(30_000));
    let trace = text(&file(
        "inject_long_trace",
        "long.jsonl",
        &(short.clone() + &long),
    ));
    let inject = |more: &[&str]| pasc(&[&["inject", &program, "--trace", &trace], more].concat());
    let ran = inject(&[]);
    assert_eq!(ran.code, 6, "{}", ran.err);
    let says = "the reference run takes more than 300,000 steps, which is the maximum, at input 2; use a shorter \
        trace or smaller inputs, or inject random faults with `--samples`";
    assert!(ran.err.contains(says), "{}", ran.err);

    let json = text(&folder("inject_long_report").join("report.json"));
    for (more, places) in [
        (&[][..], ""),
        (&["--only", "apply."], "apply."),
        (&["--campaign", "state"], "state"),
    ] {
        let ran = inject(&[&["--samples", "40", "--report", &json], more].concat());
        assert_eq!(ran.code, 0, "{}", ran.err);
        assert!(
            ran.err.contains("No silent corruption in 40 random faults"),
            "{}",
            ran.err
        );
        let report: serde_json::Value =
            serde_json::from_str(&std::fs::read_to_string(&json).unwrap()).unwrap();
        assert_eq!(report["stratified"], true);
        let mut names = report["by_place"].as_object().unwrap().keys();
        assert!(names.all(|name| name.contains(places)), "{report}");
    }
    let ran = inject(&["--samples", "1", "--only", "nowhere"]);
    assert!(
        ran.code == 2 && ran.err.contains("no place with `nowhere`"),
        "{}",
        ran.err
    );

    let ran = inject(&["--samples", "200", "--mode", "plain"]);
    let fault = ran
        .err
        .split("--replay '")
        .nth(1)
        .and_then(|rest| rest.split('\'').next());
    let again = inject(&["--mode", "plain", "--replay", fault.expect(&ran.err)]);
    assert!(again.err.contains("plain: silent"), "{}", again.err);

    let trace = text(&file("inject_short_trace", "short.jsonl", &short));
    let ran = pasc(&["inject", &program, "--trace", &trace, "--samples", "1"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

#[test]
#[ignore = "second tier: slow"]
fn both_servers_can_be_sampled() {
    for server in ["zookeeper", "simplekv"] {
        let (program, trace) = (
            format!("servers/{server}/{server}.pasc"),
            format!("servers/{server}/trace.jsonl"),
        );
        let ran = pasc(&["inject", &program, "--trace", &trace, "--samples", "30"]);
        assert_eq!(ran.code, 0, "{}", ran.err);
        assert_has(&ran.err, "No silent corruption in 30 random faults");
    }
}

#[test]
fn a_fault_in_a_module_is_listed_at_its_own_line() {
    let folder = folder("inject_module");
    let module =
        "// Doubles.\nfn twice(n: int) -> int { if n == 0 { 0 } else { 2 + twice(n - 1) } }\n";
    crate::common::file(&folder, "sums.pasc", module);
    let main = "use \"./sums.pasc\"\nmessage Go { n: int }\non Go(m) { reply Go { n: sums.twice(m.n) } }\n";
    let program = crate::common::file(&folder, "main.pasc", main);
    let line = "{\"from\": \"a\", \"type\": \"Go\", \"body\": {\"n\": 9}}\n";
    let trace = crate::common::file(&folder, "trace.jsonl", line);
    let html = text(&folder.join("report.html"));
    let options = [
        "--samples",
        "500",
        "--mode",
        "plain",
        "--only",
        "register",
        "--html",
        &html,
    ];
    let ran = pasc(&[&["inject", &program, "--trace", &trace][..], &options].concat());
    assert_eq!(ran.code, 1, "{}", ran.err);
    let page = std::fs::read_to_string(html).unwrap();
    let row = page
        .split(">sums.pasc:2</th>")
        .nth(1)
        .expect("a row for the function");
    assert!(
        row.trim_start()
            .starts_with("<td class=\"text\"><code>fn twice"),
        "{row}"
    );
    assert!(page.contains(">sums.pasc:2</a>"));
}

/// Starts a campaign from its beginning and interrupts it once some pieces are done; whether more were
/// left then.
fn interrupt_half_way(options: &[&str], kept: &Path) -> bool {
    if kept.exists() {
        std::fs::remove_file(kept).expect("removed");
    }
    let mut started = command(&["inject", PROGRAM, "--trace", TRACE]);
    started.args(options).arg("--resume").arg(kept);
    let mut child = started
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("starts");
    let long = Instant::now();
    while std::fs::read_to_string(kept).map_or(0, |kept| kept.lines().count()) < 4 {
        assert!(long.elapsed() < Duration::from_secs(120), "nothing is kept");
        std::thread::sleep(Duration::from_millis(2));
    }
    child.kill().expect("it can be killed");
    !child.wait().expect("it ends").success()
}

#[test]
#[ignore = "second tier: slow"]
fn a_run_that_was_interrupted_goes_on_to_the_same_totals() {
    let folder = folder("inject_interrupted");
    let (whole, rest) = (
        text(&folder.join("whole.json")),
        text(&folder.join("rest.json")),
    );
    let kept = folder.join("kept");
    let options = ["--samples", "300000", "--threads", "1"];
    assert_eq!(
        inject(&[&options[..], &["--report", &whole]].concat()).code,
        0
    );
    // On a busy machine the signal may come after the end. (Another signal than this one is ignored where
    // the tests run in the background of a shell.)
    let interrupted = (0..20).any(|_| interrupt_half_way(&options, &kept));
    assert!(interrupted, "each of 20 runs ended before the signal came");
    let resumed = inject(&[&options[..], &["--resume", &text(&kept), "--report", &rest]].concat());
    assert_eq!(resumed.code, 0, "{}", resumed.err);
    let read = |path: &str| std::fs::read_to_string(path).expect("written");
    assert_eq!(read(&whole), read(&rest));
}
