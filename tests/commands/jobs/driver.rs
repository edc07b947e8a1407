//! Every command gives the machine the same inputs.

use super::*;

/// `digest` depends on every input, with its time and its place. One more input follows if it ends up as `wanted`.
const WITNESS: &str = r#"param wanted: int = 0
param is_forbidden: bool = false
message Row { value: int }
message Event { value: int }
message Echo internal { value: int }
message Matched internal {}
message Digest { digest: int }
state { digest: int = 1, has_matched: bool = false }
timer later(int)
proc mix(value: int) { digest = (digest * 1009 + value + now / 1s) % 1000000007 }
on start { mix(1) }
on Row(m) { mix(m.value); set later(m.value) in 1h }
on Event(m) { mix(100 + m.value); send self, Echo { value: m.value } }
on Echo(m) { mix(200 + m.value) }
on timer later(value) { mix(300 + value) }
on end { mix(2); send "out", Digest { digest }; if digest == wanted { send self, Matched } }
on Matched(_) { has_matched = true }
invariant "no match" { not (is_forbidden and has_matched) }
"#;

#[test]
fn run_test_profile_shrink_and_inject_see_the_same_inputs() {
    let settings = "advance = '2h'\nstdout = 'csv'\ntime-field = 'at'\n\
        [input.rows]\nfile = 'rows.csv'\nas = 'Row'\norder = 'newest-first'\n\
        [input.events]\nfile = 'events.json'\nas = 'Event'\norder = 'time'\n[test.all]\n";
    let desk = Desk::job("same_inputs", WITNESS, settings);
    desk.write("rows.csv", "at,value\n2030-01-03,7\n2030-01-01,5\n");
    desk.write("events.json", r#"[{"at": "2030-01-02", "value": 6}]"#);
    let ran = desk.must("run");
    assert_has(&ran.err, "handled 8,");
    let digest = ran.out.lines().last().unwrap();

    desk.must("test --accept");
    assert_has(
        &desk.text("tests/all.expected.jsonl"),
        &format!("{{\"digest\": {digest}}}"),
    );
    for (wanted, inputs) in [("0", 8), (digest, 9)] {
        desk.must(&format!(
            "profile --param wanted={wanted} --report profile.json"
        ));
        let report: serde_json::Value = desk.text("profile.json").parse().unwrap();
        assert_eq!(report["inputs"], inputs);
        let ran = desk.pasc(&format!(
            "inject --param wanted={wanted} --replay 50:2:a.register[3]:flip:4"
        ));
        assert_has(&ran.err, &format!(" {inputs}"));
    }
    desk.must("inject --samples 20");
    assert_has(&desk.must("trace verify").err, "3 records, no problems");
    let shrunk = desk.must(&format!(
        "trace shrink small.jsonl --param wanted={digest} --param is_forbidden=true"
    ));
    assert_has(&shrunk.err, "3 records of 3");
    assert_eq!(
        desk.must("run main.pasc --trace small.jsonl --advance 2h --output csv")
            .out,
        ran.out
    );
}

#[test]
fn tools_take_the_options_of_a_run_or_those_of_the_snapshot() {
    let desk = Desk::new("job_tools", SUMS);
    desk.write("trace.csv", format!("{PAYMENTS}nobody,1\n"));
    let tools = [
        "profile main.pasc --trace trace.csv",
        "inject main.pasc --trace trace.csv --samples 10",
        "trace verify main.pasc trace.csv",
        "trace shrink main.pasc trace.csv small.jsonl --replace",
    ];
    desk.fails(tools[0], 5, &["--as MESSAGE"]);
    for tool in tools {
        desk.must(&format!("{tool} --as Pay"));
    }
    desk.must("run main.pasc --trace trace.csv --as Pay --expect expected.jsonl --accept");
    for tool in tools {
        assert_has(&desk.must(tool).err, "the options are --as=Pay");
    }
    assert_eq!(desk.text("small.jsonl").lines().count(), 1);
}
