//! Timers, messages to `self` and late inputs.

use super::Desk;
use crate::common::{assert_has, root};

const SHOP: &str = r#"
message OrderPlaced { id: int }
message Ship internal { id: int }
message Seen { what: text, second: int }
timer quiet
on OrderPlaced(m) { send self, Ship { id: m.id }; set quiet in 5s }
on Ship(m) { send "depot", Seen { what: "ship {m.id}", second: now / 1s } }
on timer quiet { send "pager", Seen { what: "quiet", second: now / 1s } }
"#;
const SEEN: &str = "what,second\nship 1,3\nship 2,3\nquiet,8\nship 3,60\n";

fn orders() -> String {
    let line = |(id, at)| {
        format!(
            "{{\"at\": \"{at}s\", \"from\": \"ann\", \"type\": \"OrderPlaced\", \"body\": {{\"id\": {id}}}}}\n"
        )
    };
    [(1, 3), (2, 1), (3, 60)].map(line).concat()
}

#[test]
fn a_trace_fires_timers_and_handles_messages_to_self() {
    let desk = Desk::new("service", SHOP);
    desk.write("trace.jsonl", orders());
    let exact =
        desk.must("run main.pasc --trace trace.jsonl --timers trace --allow refused,undelivered");
    assert_has(&exact.err, "no line for 2 messages to `self`");
    assert_eq!(
        exact.summary(),
        "handled 2, sent 2, unhandled 0, refused 1, failed 0",
        "setting a timer sends nothing"
    );
    let served = desk.must("run main.pasc --trace trace.jsonl --allow late --output csv");
    assert_eq!(served.out, SEEN);
    assert_has(&served.err, "1 timer still set");
    assert_has(
        &served.err,
        "1 input came late and ran at the latest time so far; the longest delay was 2s, at trace.jsonl:2",
    );
    assert_eq!(
        desk.must("run main.pasc --trace trace.jsonl --advance 5s --allow late --output csv")
            .out,
        format!("{SEEN}quiet,65\n")
    );
}

#[test]
fn fields_give_the_type_time_and_sender() {
    let desk = Desk::new("envelope", SHOP);
    desk.write(
        "log.csv",
        "Event,At,Id\norder.placed,3,1\nping,4,\nship,4,9\nORDER_PLACED,1,2\norder.placed,60,3\n",
    );
    let ran = desk.must("run main.pasc --trace log.csv --type-field event --time-field at --time-unit s --output csv --allow no-handler,late,pending-timer");
    assert_eq!(ran.out, SEEN);
    assert_has(&ran.err, "`ping` (1), `ship` (1)");
    assert_has(ran.summary(), "unhandled 2,");
    let desk = Desk::echo("sender", "n: int");
    desk.write("log.json", r#"{"n": 1, "actor": {"login": "ann"}}"#);
    assert_has(
        &desk
            .must("run main.pascb --trace log.json --as Row --sender-field actor.login")
            .out,
        "\"to\": \"ann\"",
    );
}

#[test]
#[ignore = "second tier: slow"]
fn a_long_gap_reaches_no_limit_but_an_endless_loop_does() {
    let desk = Desk::new(
        "gap",
        "param every: duration\nmessage Ping\ntimer tick\non Ping { set tick in every }\non timer tick { set tick in every }\n",
    );
    desk.write("log.csv", "day\n2030-01-01\n2030-01-13\n");
    let run = "run main.pasc --trace log.csv --as Ping --time-field day --allow pending-timer --param every=";
    assert_has(
        desk.must(&format!("{run}1s")).summary(),
        "handled 1036802, sent 0,",
    );
    assert_eq!(desk.pasc(&format!("{run}0s")).code, 6);
}

#[test]
fn a_failed_timer_is_tried_again_after_the_next_input() {
    let desk = Desk::new(
        "retry",
        "message Ping\ntimer check\nstate { n: int = 0 }\non Ping { n += 1; if n == 1 { set check in 1s } }\non timer check { assert n > 1 }\n",
    );
    desk.write("log.csv", "day\n2030-01-01\n2030-02-01\n2030-03-01\n");
    let ran = desk.pasc("run main.pasc --trace log.csv --as Ping --time-field day --allow failed");
    assert_eq!(
        (ran.code, ran.summary()),
        (0, "handled 4, sent 0, unhandled 0, refused 0, failed 1")
    );
}

#[test]
fn a_date_is_never_added_to_that_of_a_saved_state() {
    let released = root().join("tests/released");
    let notes = std::fs::read_to_string(released.join("notes.pasc")).unwrap();
    let desk = Desk::new(
        "from",
        &format!(
            "{notes}\nmessage Ask\nmessage Now {{ at: duration }}\non Ask {{ reply Now {{ at: now }} }}\n"
        ),
    );
    std::fs::copy(released.join("7fa589d/notes.backup"), desk.0.join("backup")).unwrap();
    for (at, day) in [
        ("\"2d\"", "2024-01-03"),
        ("\"1975-06-01\"", "2024-01-01"),
        ("1700000000000000", "2024-01-01"),
        ("\"2030-01-31\"", "2030-01-31"),
    ] {
        desk.write(
            "trace.jsonl",
            format!("{{\"at\": {at}, \"from\": \"ann\", \"type\": \"Ask\"}}"),
        );
        assert_has(
            &desk
                .must(
                    "run main.pasc --trace trace.jsonl --from backup --output bodies --allow late",
                )
                .out,
            day,
        );
    }
}
