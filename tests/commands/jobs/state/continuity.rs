//! Many runs give what one run gives.

use super::*;

/// Its outputs depend on the time, the order of timers, random numbers and messages to `self`.
const SESSIONS: &str = r#"message Visit { user: int, minutes: int }
message Echo internal { user: int }
message Seen { what: text, user: int, at: duration, luck: int }
state { starts: int = 0, visits: map<int, int> }
timer idle(int)
timer tick
proc report(what: text, user: int) { send "log", Seen { what, user, at: now, luck: random(1000) } }
on start { starts += 1; set tick in 45m }
on Visit(m) when m.user != 0 {
    visits[m.user] = visits.get_or(m.user, 0) + 1
    if m.minutes == 0 { cancel idle(m.user) } else { set idle(m.user) in m.minutes * 10m }
    send self, Echo { user: m.user }
}
on Echo(m) { report("visit", m.user) }
on timer idle(user) { visits.remove(user); report("idle", user) }
on timer tick { set tick in 45m; report("tick", visits.len()) }
"#;

/// The outputs of all runs, and the final state without its list of files.
fn outcome(desk: &Desk, files: &[&[String]], header: &str) -> (String, Vec<String>) {
    if desk.has("books.state") {
        desk.remove("books.state");
        desk.remove_history();
    }
    let mut outputs = String::new();
    for (index, lines) in files.iter().enumerate() {
        desk.write("input", header.to_owned() + &lines.concat());
        outputs += &desk
            .must(if index == 0 { "run --new-state" } else { "run" })
            .out;
    }
    desk.must("history verify");
    let dump = desk.must("dump books.state").out;
    let state = dump
        .lines()
        .skip(1)
        .filter(|line| !line.starts_with("{\"file"));
    (outputs, state.map(str::to_owned).collect())
}

fn compare_cuts(name: &str, seeds: std::ops::Range<u64>) {
    let desk = Desk::job(name, SESSIONS, "");
    desk.must("build main.pasc");
    for seed in seeds {
        let mut word = seed;
        let mut below = |bound: u64| {
            word = word
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1_442_695_040_888_963_407);
            (word >> 33) % bound
        };
        let is_table = seed % 2 == 0;
        let reading = if is_table {
            "as = 'Visit'\ntime-field = 'at'"
        } else {
            ""
        };
        let job = format!(
            "program = 'main.pascb'\nstate = 'books.state'\n[input.visits]\nfile = 'input'\nreuses-name = true\n{reading}"
        );
        desk.write("pasc.toml", job);
        let mut minute = 0;
        let mut lines = Vec::new();
        for row in 0..80 {
            minute += 10 * below(3);
            let user = below(6);
            let minutes = below(8);
            lines.push(if is_table {
                format!("2030-01-{:02}T{:02}:{:02}:00Z,{user},{minutes},{row}\n", 1 + minute / 1440, minute / 60 % 24, minute % 60)
            } else {
                format!("{{\"at\": \"{minute}m\", \"from\": \"a{row}\", \"type\": \"Visit\", \"body\": {{\"user\": {user}, \"minutes\": {minutes}}}}}\n")
            });
        }
        let header = if is_table {
            "at,user,minutes,row\n"
        } else {
            ""
        };
        let whole = outcome(&desk, &[&lines], header);
        assert!(whole.0.contains("idle") && whole.1.iter().any(|line| line.contains("\"timer\"")));
        let mut cuts = std::collections::BTreeSet::from([0, lines.len()]);
        while cuts.len() < 2 + seed as usize % 20 {
            cuts.insert(below(80) as usize);
        }
        let cuts = Vec::from_iter(cuts);
        let files = Vec::from_iter(cuts.windows(2).map(|cut| &lines[cut[0]..cut[1]]));
        assert_eq!(outcome(&desk, &files, header), whole, "seed {seed}");
    }
}

#[test]
fn a_few_runs_give_the_outputs_and_the_state_of_one() {
    compare_cuts("state_cuts", 3..5);
}

#[test]
#[ignore = "second tier: slow"]
fn up_to_twenty_runs_give_the_outputs_and_the_state_of_one() {
    compare_cuts("state_many_cuts", 0..100);
}

#[test]
fn a_file_from_before_the_state_is_late() {
    let settings =
        "state = 'books.state'\n[input.visits]\nfile = '*.csv'\nas = 'Visit'\ntime-field = 'at'";
    let desk = Desk::job("state_late", SESSIONS, settings);
    desk.write("2.csv", "at,user,minutes\n2030-01-02,1,1\n");
    desk.must("run --new-state");
    desk.write("1.csv", "at,user,minutes\n2030-01-01,1,1\n");
    desk.changes_nothing(
        "run",
        1,
        &[
            "1.csv:2: this record is 1d older",
            "take the later runs back with `pasc history undo`",
        ],
    );
    desk.must("history undo");
    desk.must("run");
}
