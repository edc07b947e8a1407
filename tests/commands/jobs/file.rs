//! Reading `pasc.toml`, and combining it with options.

use super::*;

#[test]
fn a_mistake_gets_its_line_and_its_cause() {
    let desk = Desk::sums("mistakes");
    for (top, end, line, cause) in [
        ("parm = {}", "", 2, "did you mean `param`"),
        ("format = 2", "", 2, "newer pasc"),
        ("param = { fea = 1 }", "", 2, "no parameter `fea`"),
        ("param = { fee = true }", "", 2, "`fee`"),
        ("limit = { outputs = 0 }", "", 2, "goes from 1"),
        ("allow = ['lat']", "", 2, "late"),
        ("advance = 'soon'", "", 2, "a duration"),
        ("until = 3", "", 2, "incomplete"),
        ("seed = ", "", 2, "seed ="),
        ("seed = -1", "", 2, "`seed`: expected a whole number"),
        ("timers = 'trase'", "", 2, "did you mean `trace`"),
        (
            "",
            "type-field = 'kind'",
            6,
            "`type-field` cannot be used with `as`",
        ),
        ("", "footer = ''", 6, "the start of a line"),
        ("", "time_field = 'day'", 6, "did you mean `time-field`"),
        ("", "no-header = 'yes'", 6, "`true` or `false`"),
        ("", "footer = ['a', 'b']", 6, "a text in quotes"),
        ("", "decimal-mark = 'dot'", 6, "found `dot`"),
        ("", "column = { amont = 'x' }", 6, "no field `amont`"),
        ("", "order = 'time'", 6, "time-field = "),
        ("", "allow = ['late']", 6, "at the top"),
        (
            "",
            "[output.Totl]\nfile = 'a.csv'",
            6,
            "did you mean `Total`",
        ),
        ("", "[output.Total]", 6, "needs the key `file`"),
        ("", "[output]\nfile = 'a.csv'", 7, "[output.MESSAGE]"),
        ("", "[output.Total]\nfile = 'a.dat'", 7, "must end in"),
        (
            "",
            "[output.Total]\nfile = 'a.xlsx'\nformat = 'csv'",
            7,
            "a workbook can have neither `format`",
        ),
        (
            "",
            "[output.Total]\nfile = 'a.csv.zst'\nformat = 'csv'",
            7,
            "does not write `.zst`",
        ),
        (
            "",
            "[output.Total]\nfile = 'a.csv'\nformat = 'bodies'",
            7,
            "another format",
        ),
        (
            "",
            "[output.Total]\nfile = '{month}.csv'",
            6,
            "cannot fill in `{month}`",
        ),
        (
            "",
            "[output.Total]\nfile = 'a.csv'\nplaces = -1",
            8,
            "from 0 to 18",
        ),
    ] {
        desk.set(&format!("{top}\n{INPUT}{end}\n"));
        desk.fails("run", 2, &[&format!("pasc.toml:{line}: "), cause]);
    }
    desk.fails("check", 2, &["pasc.toml:8: "]);
    desk.fails("test", 2, &["pasc.toml:8: "]);
    for name in ["gone.csv", "gone-*.csv"] {
        desk.set(&INPUT.replace("pay.csv", name));
        desk.fails("run", 5, &["pasc.toml:3: ", name]);
        desk.must("check");
    }
}

#[test]
fn paths_are_relative_to_the_file_and_options_win() {
    let desk = Desk::sums("paths");
    desk.make_folder("elsewhere");
    let elsewhere = Desk(desk.0.join("elsewhere"));
    elsewhere.fails("run", 2, &["no pasc.toml"]);
    elsewhere.must("run --job ../pasc.toml");
    assert_eq!(desk.text("totals.csv"), TOTALS);

    desk.set(&format!("param = {{ fee = 0.10 }}\n{INPUT}{OUTPUTS}"));
    elsewhere.write("a.csv", "who,amount\neve,1\n");
    elsewhere.write("b.csv", "who,amount\neve,2\n");
    for (options, total) in [
        ("--trace a.csv", "0.90"),
        ("--trace a.csv b.csv", "2.80"),
        ("--input pay=*.csv --param fee=1", "1.00"),
    ] {
        elsewhere.must(&format!("run --job ../pasc.toml {options}"));
        assert_eq!(
            desk.text("totals.csv"),
            format!("who,amount\neve,{total}\n")
        );
    }
    desk.must("run --trace elsewhere/a.csv elsewhere/b.csv");
    assert_has(&desk.text("totals.csv"), "2.80");
    desk.fails("run --input pai=pay.csv", 2, &["no input `pai`"]);
}

#[test]
fn a_file_from_windows_is_the_same_job() {
    let desk = Desk::sums("windows");
    let text = format!("\u{feff}{}", desk.text("pasc.toml").replace('\n', "\r\n"));
    let wide = Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
    for bytes in [text.as_bytes(), &wide] {
        desk.write("pasc.toml", bytes);
        desk.must("run");
        assert_eq!(desk.text("totals.csv"), TOTALS);
        desk.remove("totals.csv");
    }
}

#[test]
fn a_cluster_file_stays_a_cluster_file() {
    let desk = Desk::sums("cluster");
    desk.write(
        "pasc.toml",
        "name = 'one'\n[[process]]\naddress = 'main'\nprogram = 'main.pasc'\n",
    );
    desk.must("test --accept");
    desk.must("check");
    desk.fails("run", 2, &["is a cluster file"]);
}

#[test]
fn a_named_program_takes_the_parameters_of_its_job_and_writes_no_result() {
    let desk = Desk::sums("lacking");
    desk.set(&format!(
        "param = {{ fee = 1 }}\n{INPUT}null = 'NA'\n{OUTPUTS}"
    ));
    let bare = "run main.pasc --trace pay.csv --as Pay";
    let ran = desk.must(bare);
    assert_has(
        &ran.err,
        "pasc.toml has options that this run lacks: --null=NA",
    );
    assert_has(&ran.err, "pasc.toml adds --param=fee=1");
    assert_has(&ran.out, r#""who": "bob", "amount": "1""#);
    assert_has(
        &desk.must(&format!("{bare} --param fee=2")).out,
        r#""bob", "amount": "0""#,
    );
    assert!(!desk.has("totals.csv"));

    desk.remove("pasc.toml");
    desk.must(&format!(
        "{bare} --null NA --expect expected.jsonl --accept"
    ));
    assert_has(
        &desk.must(bare).err,
        "expected.jsonl has options that this run lacks: --null=NA",
    );
    assert!(!desk.must(&format!("{bare} --null x")).err.contains("lacks"));
}

#[test]
fn a_new_project_is_a_job() {
    let desk = Desk::sums("new");
    desk.write("odd [1].csv", "Who;Amount\nann;1.234,50\n");
    let sample =
        crate::common::command(&["new", "sales", "--sample", "odd [1].csv", "--copy-records"])
            .current_dir(&desk.0)
            .output();
    assert!(sample.unwrap().status.success());
    desk.must("new plain");
    for name in ["sales", "plain"] {
        let project = Desk(desk.0.join(name));
        assert!(!project.must("run").out.is_empty());
        assert_has(&project.must("test").err, "1 trace passed");
        assert!(!project.must("test --accept").err.contains("saved"));
    }
}

#[test]
fn an_error_names_the_line_of_the_setting_that_counts() {
    let desk = Desk::sums("blame");
    let input = |name: &str, more: &str| {
        format!("[input.{name}]\nfile = 'pay.csv'\nas = 'Pay'\norder = 'time'\n{more}")
    };
    desk.set(&(input("a", "time-field = 'at'\n") + &input("b", "")));
    desk.fails("run", 2, &["pasc.toml:10: `order = \"time\"` needs"]);
    desk.set(&format!("limit = {{ outputs = 'x' }}\n{INPUT}"));
    desk.fails("run --limit instructions=9000", 2, &["pasc.toml:2: "]);
    desk.fails("run --limit outputs=y", 2, &["error: the limit `outputs`"]);
    desk.must("run --limit outputs=9");
}

#[test]
fn hints_name_keys_and_leave_the_text_of_a_file_alone() {
    let desk = Desk::sums("hints");
    desk.write("pay.csv", "who,amount\nann,1.5\n--order time\n");
    let error = desk.pasc("run").err;
    assert_has(
        &error,
        "in `--order time`; if the table ends here, add `footer = \"TEXT\"`",
    );
    let error = desk.pasc("run main.pasc --trace pay.csv --as Pay").err;
    assert_has(
        &error,
        "in `--order time`; if the table ends here, add `--footer TEXT`",
    );
}

#[test]
fn a_value_with_an_equals_sign_replaces_another() {
    let desk = Desk::sums("equals");
    desk.set(&format!(
        "footer = 'a=1'\n{INPUT}footer = 'sum=3'\n{OUTPUTS}"
    ));
    desk.write("pay.csv", format!("{PAYMENTS}sum=3.8\n"));
    desk.must("run");
    assert_eq!(desk.text("totals.csv"), TOTALS);
}
