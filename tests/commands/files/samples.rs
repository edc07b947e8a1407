//! `pasc new --sample`, and other systems' files in `pasc test`.

use super::{Desk, gzip};
use crate::common::assert_has;

/// Creates a project, and checks that its snapshots pass and that its program declares these fields.
#[track_caller]
fn project(name: &str, sample: &str, options: &str, fields: &[&str]) -> Desk {
    let desk = Desk::new(name, "");
    desk.write("sample", sample);
    assert_has(
        &desk
            .must(&format!(
                "new totals --sample sample --copy-records {options}"
            ))
            .err,
        "check both for private data",
    );
    let project = Desk(desk.0.join("totals"));
    assert_has(&project.must("test").err, "1 trace passed");
    let source = Vec::from_iter(project.text("totals.pasc").split_whitespace()).join(" ");
    for field in fields {
        assert_has(&source, &format!(" {field} "));
    }
    project
}

#[test]
fn a_decimal_comma_before_a_unit_makes_a_point_before_three_digits_unclear() {
    for (name, cell) in [
        ("percent", "1,73%"),
        ("millions", "7,42M"),
        ("euros", "1.200,5 €"),
    ] {
        let table = format!("Close,Change\n\"127.594\",\"{cell}\"\n\"125.428\",\"{cell}\"\n");
        project(
            &format!("sample_{name}"),
            &table,
            "--as Quote",
            &["close: text"],
        );
    }
    let table = "Close,Change\n127.594,\"1,730%\"\n125.428,1.5%\n";
    project("sample_points", table, "--as Quote", &["close: Decimal"]);
}

#[test]
fn the_declarations_fit_the_whole_table() {
    let table = format!(
        "Holder;private\n\nNo;Größe;Amount;Day;Count;If;X;X\n{}007;2,5;-0,29;31/01/2030;NA;FALSE;b;2\n",
        "1;2;1.250;01/02/2030;3;true;a;1\n".repeat(1200)
    );
    let fields = [
        "no: text",
        "grosse: Decimal",
        "amount: Decimal",
        "day: Date",
        "count: option<int>",
        "if_: bool",
        "x: text",
        "x_2: int",
    ];
    let project = project("sample_table", &table, "--as Payment", &fields);
    assert_eq!(project.text("trace.csv").lines().count(), 6);
    assert_has(&project.text("expected.jsonl"), "\"amount\": \"1250\"");
    project.must("fmt --check");

    std::fs::create_dir(project.0.join("traces")).unwrap();
    project.write("traces/week.csv.gz", gzip(project.text("trace.csv")));
    assert_eq!(project.pasc("test").code, 1);
    project.must("test --accept");
    assert_eq!(
        project.text("traces/week.expected.jsonl"),
        project.text("expected.jsonl")
    );
    project.write(
        "trace.csv",
        project.text("trace.csv").replace("1.250", "1.251"),
    );
    assert_has(&project.pasc("test").err, "1 trace passed, 1 failed");
    assert_has(
        &project
            .pasc("run totals.pasc --trace trace.csv --as Payment")
            .err,
        "--decimal-mark=comma",
    );
}

#[test]
fn what_the_whole_file_leaves_unclear_stays_text() {
    let table = "01/02/2030;1.250;a\n03/04/2030;2.500;b\n";
    project(
        "sample_unclear",
        table,
        "",
        &["column_1: text", "column_2: text"],
    );
    project(
        "sample_settled",
        table,
        "--date-order mdy --decimal-mark point --column sum=2",
        &["column_1: Date", "sum: Decimal"],
    );
}

/// What `pasc new` says about a file, and the project.
#[track_caller]
fn explained(name: &str, file: &str, sample: &str) -> (String, Desk) {
    let desk = Desk::new(name, "");
    desk.write(file, sample);
    let said = desk.must(&format!("new rows --sample {file}")).err;
    (said, Desk(desk.0.join("rows")))
}

#[test]
fn the_job_file_has_the_layout_the_order_and_the_footer() {
    let statement = "Statement\n\nBooked;Payee;\"Amount\n(USD)\"
12.03.2030.;Total Garage;- $40.00\n09.03.2030.;Baker;- $2.50\n01.03.2030.;Office;+ $1,000.00
Total;;$957.50\n\nPrinted on 1 April 2030\n";
    let (said, project) = explained("sample_statement", "march.csv", statement);
    assert_has(&said, "the lines from `Total` on");
    for setting in [
        "delimiter = \"semicolon\"",
        "footer = \"Total\"",
        "time-field = \"booked\"",
        "order = \"newest-first\"",
        "skip-lines = 2",
    ] {
        assert_has(&project.text("pasc.toml"), setting);
    }
    assert_eq!(
        project.must("run --output csv").out,
        "booked,payee,amount_usd\n2030-03-01,Office,1000\n2030-03-09,Baker,-2.5\n2030-03-12,Total Garage,-40\n"
    );
    project.must("test");
}

#[test]
fn a_footer_never_takes_records_with_it() {
    for table in [
        "payee,n,amount\na,1,5\nb,7,6\nTotal,,11\nc,2,4\n",
        "payee,amount\nTotal,15\na,5\nb,6\nc,4\n",
    ] {
        let (said, project) = explained("sample_subtotal", "sums.csv", table);
        assert_has(&said, "`skip-row`");
        assert_has(project.must("run").summary(), "handled 3,");
    }

    let desk = Desk::new("sample_cut_off", "");
    desk.write("sample", "name,amount\nann,1\nbob,2\ncy");
    assert_eq!(desk.pasc("new rows --sample sample").code, 5);
}

#[test]
fn a_column_that_stays_text_names_the_value() {
    let table = "paid,amount,weight,item,slot,branch
2030-01-05,4.50,2 kg,17,2030-01-05 08:00-09:00,11-15-22
pending,1.25,3 kg,18,2030-01-05 09:00-10:00,11-15-22
2030-01-07,3.10 CR,1 kg,019,2030-01-05 10:00-11:00,11-15-22\n";
    let (said, _) = explained("sample_reasons", "rows.csv", table);
    for (field, value) in [
        ("paid", "`pending` in line 3"),
        ("amount", "`3.10 CR` in line 4"),
        ("weight", "`2 kg` in line 2"),
        ("item", "`019` in line 4"),
        ("slot", "`2030-01-05 08:00-09:00` in line 2"),
        ("branch", "`11-15-22` in line 2"),
    ] {
        assert_has(&said, &format!("`Row.{field}` is `text`, because {value}"));
    }
}

#[test]
fn a_value_that_could_lose_its_sign_or_size_stays_text() {
    let table = "booking,price,pesos\n7.50 DR,€2,$2.500\n3.00,$3,$800\n";
    let (said, _) = explained("sample_signs", "rows.csv", table);
    assert_has(&said, "`7.50 DR` in line 2 may have a mark of debit");
    assert_has(&said, "`$3` in line 3 is not in `€`");
    assert_has(&said, "`$2.500` in line 2 can be read in two ways");
    assert_has(&said, "`--symbol '€' --symbol '$'`, if another column");
    assert_eq!(said.matches("--symbol").count(), 2, "{said}");
}

#[test]
fn a_header_that_no_value_confirms_is_reported() {
    let warning = "line 1 may be a record";
    assert_has(&explained("sample_words", "a.txt", "ash\nelm\n").0, warning);
    let (said, _) = explained("sample_names", "a.txt", "height\n12\n");
    assert!(!said.contains(warning), "{said}");
}

#[test]
fn another_column_raises_a_doubt_but_never_settles_one() {
    let table = "booked;due;net;gross\n25/01/2030;02/03/2030;2,5;1.250\n";
    let fields = ["booked: Date", "due: text", "net: Decimal", "gross: text"];
    project("sample_neighbours", table, "", &fields);
    let table = "count,price\n4.000,\"7,25\"\n";
    project("sample_thousands", table, "", &["count: text"]);
}

#[test]
fn a_column_may_mix_marks_if_each_value_is_clear() {
    let table = "clear;unclear\n1,5;1,5\n2,000.25;2.5\n-0.75;1.250\n";
    let (said, project) = explained("sample_mixed_marks", "joined.csv", table);
    assert_has(&said, "`Row.clear` has both decimal marks");
    assert_has(&said, "`Row.unclear` is `text`, because `1.250` in line 4");
    assert_eq!(
        project.must("run --output csv").out,
        "clear,unclear\n1.5,\"1,5\"\n2000.25,2.5\n-0.75,1.250\n"
    );
}

#[test]
fn a_column_can_show_that_its_commas_separate_thousands() {
    let table = r#"clear,no_zero,small,ungrouped
"1,570","1,571","1,570","1,570"
776,776,2,776
"6,718","6,718","6,718",6718
"#;
    let (said, rows) = explained("sample_grouped", "counts.csv", table);
    assert_has(&said, "`Row.clear` has commas between thousands");
    assert_has(
        &rows.must("run").out,
        r#"{"clear": 1570, "no_zero": "1,571", "small": "1,570", "ungrouped": "1,570"}"#,
    );
    for doubtful in ["n;m\n1,570;1\n776;2\n", "n,m\n\"1,570\",\"1,5\"\n776,2\n"] {
        project("sample_grouped_doubtful", doubtful, "", &["n: text"]);
    }
}

#[test]
fn dates_and_times_around_1970_stay_what_they_are() {
    let table = "day,trade_date,at\n1970-03-01,19691231,1970-03-01T08:00:00Z\n";
    let (_, project) = explained("sample_1970", "old.csv", table);
    assert_eq!(
        project.must("run").out,
        "{\"day\": \"1970-03-01\", \"trade_date\": \"1969-12-31\", \"at\": \"1970-03-01T08:00:00Z\"}\n"
    );
    project.must("test");
}

#[test]
fn logs_are_recognised() {
    let request =
        "192.0.2.7 - 42 [31/Jan/2030:08:00:00 +0100] \"GET /a HTTP/1.1\" 200 5 \"-\" \"a, b\"\n";
    let fields = ["user: text", "time: duration", "status: int"];
    let project = project("sample_access_log", &request.repeat(2), "", &fields);
    assert_eq!(project.must("run").out.lines().count(), 2);

    let log = "08:00:00,120 started\n08:00:01,500 stopped\n";
    let (_, project) = explained("sample_lines", "app.log", log);
    assert_has(
        &project.must("run").out,
        "{\"text\": \"08:00:00,120 started\"}",
    );
}

#[test]
fn the_header_is_found_without_a_program() {
    for table in [
        "name,note,\na,b,c\nd,e,f\n",
        "name,amount,\na,1,c\nd,2,f\n",
        "Account,123,\nOwner,Shop,Private\n\nday,name,amount\n2030-01-01,a,5\n2030-01-02,b,6\n",
    ] {
        assert_eq!(
            project("sample_header", table, "", &["name: text"])
                .text("trace.csv")
                .lines()
                .count(),
            3
        );
    }
}

#[test]
fn a_converted_table_gets_expected_outputs_of_its_own() {
    let project = project("sample_converted", "a,b\n1,2\n", "", &[]);
    project.must("trace convert totals.pasc trace.csv trace.jsonl --as Row");
    assert_has(&project.must("test --accept").err, "2 traces passed");
}

#[test]
fn the_declarations_fit_nested_events() {
    let events = r#"{"Records": [
        {"kind": "push", "id": "12", "price": "19.99", "user": {"+1": 1, "-1": 2}, "tags": [], "any": 1, "tiny": 1e-30},
        {"kind": "decimal", "id": "13", "price": 5, "user": null, "tags": [1, null], "any": {}, "at": "2030-01-31T08:00:00Z"}]}"#;
    let fields = [
        "id: text",
        "price: Decimal",
        "user: option<User>",
        "plus_1: int",
        "tags: list<option<int>>",
        "any: text",
        "tiny: option<float>",
        "at: option<duration>",
    ];
    project("sample_events", events, "", &fields);
    project(
        "sample_types",
        events,
        "--type-field kind",
        &["message Push", "message Decimal_", "at: duration"],
    );
}

#[test]
fn a_broken_sample_leaves_no_project() {
    let desk = Desk::new("sample_broken", "");
    for sample in [
        "",
        "a,b\n",
        "a,b\nc,d\ne,f,g\nh,i,j\nk,l,m\n",
        "a,b,c\n1,2,3\n4,5\n6,7\n8,9\n1,2\n3,4\n",
        "a,b\n1,2\n3,4\n5\n",
    ] {
        desk.write("sample", sample);
        assert_eq!(desk.pasc("new totals --sample sample").code, 5);
        assert!(!desk.0.join("totals").exists());
    }
}

#[test]
fn a_new_project_runs_further_traces_and_ignores_other_tables() {
    let desk = Desk::new("new_default", "");
    desk.must("new adder");
    std::fs::create_dir(desk.0.join("adder/traces")).unwrap();
    desk.write("adder/traces/week.jsonl", desk.text("adder/trace.jsonl"));
    desk.write("adder/traces/week.csv", "notes\n");
    desk.must("test adder --accept");
    assert_has(
        &desk.text("adder/traces/week.expected.jsonl"),
        "\"type\": \"Total\"",
    );
    assert_has(&desk.must("test adder").err, "2 traces passed");
}

#[test]
fn keys_that_are_data_stay_out_of_the_program() {
    let record =
        |name| format!("{{\"owed\":{{\"{name}\":1}},\"mail\":{{\"ann@example.org\":2}}}}\n");
    let sample = ["ann", "bob", "cyd"].map(record).concat();
    let project = project(
        "sample_keys",
        &sample,
        "",
        &["owed: map<text,", "mail: map<text,"],
    );
    assert!(!project.text("totals.pasc").contains("ann"));
}

#[test]
fn balances_and_headings_are_left_out_and_widen_no_type() {
    let statement = "Date,Payee,Reference,Amount\nOpening balance,,,5000.00\nBooked payments
2030-01-14,Grocer,r1,-12.50\n2030-01-15,Employer,r2,900.00\nLoppusumma 31.1.2030,,,5887.50\n";
    let (_, project) = explained("sample_balances", "a.csv", statement);
    assert_has(&project.text("rows.pasc"), "date: Date");
    assert_has(&project.text("pasc.toml"), "footer = \"Loppusumma\"");
    assert_has(project.must("run").summary(), "handled 2,");

    let pending =
        "Date,Payee,Amount\n,Kiosk,$3.00\n2030-01-14,Grocer,$12.50\n2030-01-15,Baker,$9.00\n";
    let (said, project) = explained("sample_pending", "a.csv", pending);
    assert_has(&said, "`undated-row`");
    assert_eq!(project.pasc("run").code, 1);
}

#[test]
fn a_sample_gets_its_encoding_percentages_codes_and_rare_keys() {
    let desk = Desk::new("sample_encoding", "");
    let table =
        "name,vat,diagnosis\nLech Wałęsa płaci za książki,19%,003.0\nZażółć gęślą jaźń,7%,250.00\n";
    desk.write("a.csv", encoding_rs::WINDOWS_1250.encode(table).0);
    assert_has(
        &desk.must("new rows --sample a.csv --copy-records").err,
        "`Wałęsa`",
    );
    let rows = Desk(desk.0.join("rows"));
    assert_has(&rows.text("pasc.toml"), "encoding = \"windows-1250\"");
    assert_eq!(
        rows.must("run --output csv").out,
        table.replace("19%", "0.19").replace("7%", "0.07")
    );
    rows.must("test");

    let events = "{\"n\": 1}\n".repeat(6) + "{\"n\": 2, \"note\": \"a\"}\n";
    let project = project("sample_rare", &events, "", &["note: option<text>"]);
    assert_has(&project.text("pasc.toml"), "rare = \"note\"");
}

#[test]
fn a_sample_with_balances_or_subtotals_gives_only_its_payments() {
    let rows = "14.01.2030;A;-12,50\n15.01.2030;B;-8,00\n";
    for (name, above, below, footer) in [
        (
            "short",
            "",
            "\nAlter Kontostand;50,00\nNeuer Kontostand;29,50\n",
            "Alter",
        ),
        ("sums", "", "Subtotal;;-20,50\nTotal;;-20,50\n", "footer"),
        (
            "dated",
            "01.01.2030;Previous balance;50,00\n",
            "31.01.2030;New balance;29,50\n",
            "New balance",
        ),
    ] {
        let sample = format!("Datum;Text;Betrag\n{above}{rows}{below}");
        let project = project(
            &format!("sample_ends_{name}"),
            &sample,
            "",
            &["betrag: Decimal"],
        );
        assert_has(&project.text("pasc.toml"), footer);
        let read = "datum,text,betrag\n2030-01-14,A,-12.5\n2030-01-15,B,-8\n";
        assert_eq!(project.must("run --output csv").out, read);
    }
}

#[test]
fn a_sample_says_what_identifies_its_records() {
    let settings = |name, sample: &str| project(name, sample, "", &[]).text("pasc.toml");
    let ids = settings("sample_key", "Transaction ID,amount\na1,5\na2,5\n");
    assert_has(&ids, "key = \"Transaction ID\"");
    let equal = settings(
        "sample_equal",
        &format!("item,cents\n{}", "tea,3\n".repeat(4)),
    );
    assert_has(&equal, "overlap = \"count\"");
    let fares = "2030-01-14,3\n2030-01-15,3\n".repeat(4);
    assert!(!settings("sample_dated", &format!("day,cents\n{fares}")).contains("overlap ="));
    let neither = settings("sample_no_key", "customer_id,id,cents\n1,7,5\n2,7,5\n");
    assert!(!neither.contains("key =") && !neither.contains("overlap ="));

    let project = project("sample_width", "2030-01-14,a,5\n2030-01-15,b,6\n", "", &[]);
    project.write("wider.csv", "2030-01-16,c,1,7\n");
    assert_has(
        &project.pasc("run --trace wider.csv").err,
        "it has 4 columns",
    );
}
