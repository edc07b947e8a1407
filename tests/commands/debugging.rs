//! `debug`, the call sites of runtime errors, coverage, and times as people write them.

use crate::common::{Ran, command, content, file, folder};

const SHOP: &str = r#"message Buy { item: text }
message Sold { cents: int, at: duration }
param delay: duration = 0s
state { prices: map<text, int> = {"tea": 3} }
proc price(item: text) -> int { prices[item] }
proc taxed(item: text, depth: int) -> int {
    if depth > 0 { return taxed(item, depth - 1) }
    2 * price(item)
}
proc total(item: text) -> int { 1 + taxed(item, 1) }
on Buy(m) {
    debug(m, prices["none"], "at {now / 1s}")
    if m.item == "" { return }
    reply Sold { cents: total(m.item), at: now + delay }
}
on Sold {
    prices.clear()
}
fn _spare() -> int { 1 }
test "tea" {
    send Buy { item: "tea" } from "ann"
    debug(prices)
}
"#;

const DEBUGGED: &str = "debug: shop.pasc:12: m = Buy { item: \"tea\" }
debug: shop.pasc:12: prices[\"none\"] fails with a runtime error
debug: shop.pasc:12: \"at 0\"
";

/// Returns a function that runs a command beside `shop.pasc` and the trace `t` of these times and items.
fn shop(name: &str, purchases: &[(&str, &str)]) -> impl Fn(&str) -> Ran + use<> {
    let folder = folder(name);
    let line = |(at, item): &(&str, &str)| serde_json::json!({"at": at, "from": "ann", "type": "Buy", "body": {"item": item}});
    let lines = purchases.iter().map(|it| format!("{}\n", line(it)));
    file(&folder, "shop.pasc", SHOP);
    file(&folder, "t", String::from_iter(lines));
    move |line| {
        Ran::of(
            command(&Vec::from_iter(line.split(' ')))
                .current_dir(&folder)
                .output()
                .unwrap(),
        )
    }
}

#[test]
fn debug_prints_each_value_once_and_changes_nothing() {
    let pasc = shop("debugging_values", &[("0s", "tea")]);
    let tested = pasc("test shop.pasc").err;
    assert!(
        tested.starts_with(&format!(
            "{DEBUGGED}debug: shop.pasc:22: prices = {{\"tea\": 3}}\nok"
        )),
        "{tested}"
    );
    assert_eq!(pasc("build shop.pasc").code, 0);
    let [source, built] =
        ["pasc", "pascb"].map(|it| pasc(&format!("run shop.{it} --trace t --state --compare")));
    assert_eq!(
        (source.out, source.err),
        (
            built.out,
            DEBUGGED.replace('\n', "  [Buy at t:1]\n") + &built.err
        )
    );
}

#[test]
fn a_runtime_error_shows_the_same_calls_with_and_without_inlining() {
    let pasc = shop("debugging_calls", &[("0s", "gin")]);
    assert_eq!(pasc("build shop.pasc").code, 0);
    for program in ["shop.pasc", "shop.pasc --no-optimise", "shop.pascb"] {
        let error = pasc(&format!("run {program} --trace t")).err;
        let calls = error.split("called from shop.pasc:").skip(1);
        let calls = Vec::from_iter(calls.filter_map(|it| it.split(": ").next()));
        assert_eq!(calls, ["8:9", "7:27", "10:37", "14:25"], "{error}");
    }
}

#[test]
fn tests_and_runs_report_the_lines_that_never_ran() {
    let pasc = shop("debugging_coverage", &[("0s", "tea")]);
    for command in ["test", "run shop.pasc --trace t"] {
        let ran = pasc(&format!("{command} --lcov -"));
        assert!(
            ran.err.contains(
                "shop.pasc: 8 of 11 lines ran (72 %)\n  never ran: 16-19\n  ran in part: 13\n"
            ),
            "{}",
            ran.err
        );
        assert!(
            ran.out.contains("SF:shop.pasc\nDA:5,1\nDA:7,2\n")
                && ran.out.ends_with("DA:19,0\nLF:11\nLH:8\nend_of_record\n"),
            "{}",
            ran.out
        );
    }
    assert_eq!(pasc("test --lcov shop.pasc").code, 2);
}

#[test]
fn parameters_and_traces_take_durations_and_dates() {
    let times = [
        "1.5s",
        "+1m30s",
        "1970-01-02",
        "1970-01-02T03:00:00+02:00",
        "soon",
    ];
    let pasc = shop("debugging_times", &times.map(|it| (it, "tea")));
    let ran = pasc("run shop.pasc --trace t --param delay=1d");
    let found = ran
        .out
        .split("\"at\": ")
        .filter_map(|it| it.split('}').next()?.parse::<u64>().ok());
    assert_eq!(
        Vec::from_iter(found.map(|it| it / 1000 - 86_400_000)),
        [1500, 91_500, 86_400_000, 90_000_000]
    );
    assert!(
        ran.err.contains("`at`: expected a duration such as"),
        "{}",
        ran.err
    );
    for wrong in ["3x", "1M", "1ns", "999999999d", "2023-02-29", "1970-01-0é"] {
        assert_eq!(
            pasc(&format!("run shop.pasc --trace t --param delay={wrong}")).code,
            2,
            "{wrong}"
        );
    }
}

#[test]
fn the_guide_shows_what_its_commands_print() {
    let (page, folder) = (
        content("docs/learning/testing-programs.md"),
        folder("debugging_guide"),
    );
    let blocks = |kind| {
        page.split(kind)
            .skip(1)
            .filter_map(|it: &str| it.split("```").next())
    };
    file(
        &folder,
        "bills.pasc",
        String::from_iter(blocks("```pasc\n")),
    );
    assert_eq!(blocks("```console\n$ pasc ").count(), 2);
    for (line, shown) in blocks("```console\n$ pasc ").filter_map(|it| it.split_once('\n')) {
        let ran = Ran::of(
            command(&Vec::from_iter(line.split(' ')))
                .current_dir(&folder)
                .output()
                .unwrap(),
        );
        let printed = ran.err + &ran.out;
        assert!(printed.ends_with(shown), "{printed}");
    }
}

#[test]
#[ignore = "second tier: slow"]
fn a_simulated_service_generates_its_calls_and_prints_debug_values() {
    let ran = shop("debugging_sim", &[])("sim shop.pasc --faults none --nodes 2");
    assert!(
        ran.code == 0 && ran.err.contains("debug: shop.pasc:12: m = Buy { item: "),
        "{}",
        ran.err
    );
}
