//! Records that several files of one run have.

use super::*;

const A: &str = "id,who,amount,note\n1,ann,1.10,x\n2,bob,2,y\n";

/// The job has no state, and reads `a.csv` and `b.csv`.
fn two(name: &str, settings: &str, a: &str, b: &str) -> Desk {
    let input = "[input.pay]\nfile = '?.csv'\nas = 'Pay'";
    let desk = Desk::job(
        &format!("overlap_{name}"),
        SUMS,
        &format!("{input}\n{settings}\n{OUTPUTS}"),
    );
    desk.write("a.csv", a);
    desk.write("b.csv", b);
    desk
}

impl Desk {
    #[track_caller]
    fn counts(&self, line: &str, rows: u64) -> Ran {
        let ran = self.must(line);
        assert_eq!(
            self.text("out/count.jsonl"),
            format!("{{\"rows\": {rows}}}\n"),
            "{}",
            ran.err
        );
        ran
    }
}

#[test]
fn a_record_is_known_however_it_is_saved() {
    let json = r#"[{"note": "x", "amount": "1.1", "id": 1, "Who": "ann", "more": null}]"#;
    for b in [
        "Saved at 9\r\n\r\nNote;Amount;WHO;id\r\n\"x\";1,1;ann;1\r\n",
        json,
    ] {
        let desk = two("saved", "", A, b);
        let settings = [
            "overlap = \"skip\"",
            "key = \"COLUMN\"",
            "overlap = \"count\"",
        ];
        desk.fails("run", 1, &settings);
        desk.fails("run", 1, &["was already counted, from a.csv:2"]);
        assert_has(
            &desk.counts("run --allow overlap", 2).err,
            "skipped 1 known record in b.csv",
        );
        desk.counts("run --count b.csv", 3);
    }
    for row in [
        "3,ann,1.10,x",
        "1,ann,1.10,X",
        "1,ann,1.10,",
        "1.001,ann,1.10,x",
    ] {
        two("differs", "", A, &format!("id,who,amount,note\n{row}\n")).counts("run", 3);
    }
}

#[test]
fn numbers_that_the_program_does_not_read_survive_a_spreadsheet() {
    let table = |cell: &str| format!("who;amount;balance\nann;1;{cell}\n");
    for (before, after, rows) in [
        ("1,001.00", "1001", 1),
        ("-1.001,10", "-1001.1", 1),
        ("007", "7", 1),
        ("1,001", "1001", 2),
        ("-5", "5", 2),
        ("1.2.30", "12.30", 2),
    ] {
        two("numbers", "overlap = 'skip'", &table(before), &table(after)).counts("run", rows);
    }
}

#[test]
fn nested_keys_count_in_any_order() {
    let event = |meta: &str| format!("{{\"who\": \"a\", \"amount\": 1, \"meta\": {meta}}}\n");
    let first = event(r#"{"a": [1, 2], "b": 5.10}"#);
    for (meta, rows) in [
        (r#"{"b":5.1,"a":[1,2]}"#, 1),
        (r#"{"a": [2, 1], "b": 5.10}"#, 2),
    ] {
        two("nested", "overlap = 'skip'", &first, &event(meta)).counts("run", rows);
    }
}

#[test]
fn equal_records_of_one_file_are_separate() {
    let coffees = |count| format!("who,amount\n{}", "ann,3\n".repeat(count));
    let desk = two("coffees", "overlap = 'skip'", &coffees(2), &coffees(3));
    desk.write("c.csv", coffees(1));
    desk.counts("run", 3);
    desk.counts("run --mode plain", 3);
}

#[test]
fn a_key_notices_other_content() {
    for (rows, said) in [
        (
            "2,bob,3,y",
            "b.csv:2: another record with this key was already counted, from a.csv:3",
        ),
        ("2,bob,2,z", "from a.csv:3"),
        ("2,bob,2,y\n2,bob,2,y", "b.csv:3"),
        ("3,eve,1,\n3,eve,1,", "from b.csv:2"),
    ] {
        let desk = two(
            "key",
            "key = 'id'",
            A,
            &format!("id,who,amount,note\n{rows}\n"),
        );
        desk.fails("run", 1, &[said, "changed-record", "--count b.csv"]);
    }
    two(
        "key_new",
        "key = 'id'",
        A,
        "id,who,amount,other\n2,bob,2.0,z\n3,bob,2,z\n",
    )
    .counts("run", 3);
    two(
        "key_pair",
        "key = ['amount', 'note']",
        A,
        "id,who,amount,note\n3,a,2,\n",
    )
    .counts("run", 3);
    two("key_empty", "key = 'id'", A, "id,who,amount\n,a,2\n").fails("run", 5, &["is empty"]);
    two("key_count", "key = 'id'\noverlap = 'count'", A, A).fails("run", 2, &["keep one"]);
}

#[test]
fn counting_equal_records_still_notices_a_copy() {
    let with = |above: &str, below: &str| A.replace("note\n", &format!("note\n{above}")) + below;
    let row = "3,eve,1,z\n";
    for b in [with(row, ""), with("", row)] {
        let desk = two("copy", "overlap = 'count'", A, &b);
        desk.fails("run", 1, &["b.csv has all records of a.csv", "copied-file"]);
        desk.counts("run --allow copied-file", 3);
        desk.fails("run --allow grown-file", 2, &["the causes are"]);
        desk.counts("run --count b.csv", 5);
    }
    two("no_copy", "overlap = 'count'", A, &with(row, row)).counts("run", 6);
    let desk = two("twice", "overlap = 'count'", A, A);
    desk.fails("run --trace a.csv ./a.csv", 1, &["the same file"]);
    desk.counts("run --trace a.csv ./a.csv --allow duplicate-file", 2);
}

#[test]
fn other_columns_could_hide_an_overlap() {
    let desk = two("columns", "overlap = 'skip'", A, "who,amount\nbob,2\n");
    desk.fails("run", 5, &["b.csv:2", "a.csv:3", "different columns"]);
    desk.counts("run --count b.csv", 3);
    two("columns_apart", "", A, "who,amount\nbob,3\n").counts("run", 3);
}

#[test]
fn another_folder_or_input_needs_a_source() {
    let desk = Desk::job("overlap_sources", SUMS, "");
    for folder in ["bank", "card"] {
        desk.make_folder(folder);
        desk.write(&format!("{folder}/1.csv"), A);
    }
    let inputs = "[input.a]\nfile = 'bank/*'\n[input.b]\nfile = 'card/*'\n";
    for (inputs, separate, shared) in [
        ("[input.a]\nfile = '*/1.csv'\n", "folder", "input"),
        (inputs, "input", "job"),
    ] {
        let set = |key: &str| {
            desk.set(&format!(
                "as = 'Pay'\noverlap = 'skip'\n{key}\n{inputs}{OUTPUTS}"
            ))
        };
        let keys = [separate, shared].map(|it| format!("source = \"{it}\""));
        set("");
        desk.fails("run", 1, &[&keys[0], &keys[1]]);
        for (key, rows) in keys.iter().zip([4, 2]) {
            set(key);
            desk.counts("run", rows);
        }
    }
}

#[test]
fn a_program_that_keeps_ids_needs_no_setting_and_known_records_are_never_late() {
    let program = "message Row { id: int }\nstate { seen: set<int>, last: duration = 0s }\n\
        on Row(m) when m.id != 0 { if not seen.contains(m.id) { seen.insert(m.id); last = now; reply m } }\n";
    let input = "stdout = 'csv'\n[input.rows]\nfile = '?.csv'\nas = 'Row'\ntime-field = 'day'\n";
    let desk = Desk::job("overlap_ids", program, input);
    desk.write(
        "a.csv",
        "id,day\n0,2030-01-01\n1,2030-01-01\n2,2030-01-02\n",
    );
    desk.write("b.csv", format!("{}3,2030-01-03\n", desk.text("a.csv")));
    assert_eq!(desk.must("run").out, "id\n1\n2\n3\n");
    desk.write(
        "main.pasc",
        "message Row { id: int }\non Row(m) { reply m }\n",
    );
    desk.fails("run", 1, &["b.csv:2"]);
    assert_eq!(desk.must("run --overlap skip").out, "id\n0\n1\n2\n3\n");
    desk.fails(
        "trace convert main.pasc a.csv out.jsonl --trace b.csv --as Row",
        1,
        &["b.csv:2"],
    );
}

#[test]
fn looking_for_the_first_time_mixes_no_files() {
    let inputs =
        "[input.list]\nfile = 'list*.csv'\n[input.pay]\nfile = 'day*.csv'\ntime-field = 'day'\n";
    let top = "state = 'books.state'\nas = 'Pay'\noverlap = 'skip'\n";
    let desk = Desk::job(
        "overlap_look_ahead",
        SUMS,
        &format!("{top}{inputs}{OUTPUTS}"),
    );
    let (mut list, mut days) = ("who,amount\n".to_owned(), "day,who,amount\n".to_owned());
    for (run, options) in [(1, "--new-state"), (2, ""), (3, "")] {
        list += &format!("eve,{run}\n");
        days += &format!("2030-01-0{run},ann,1\n2030-01-0{run},ann,1\n");
        desk.write("list.csv", &list);
        desk.write(&format!("day{run}.csv"), &days);
        desk.counts(&format!("run {options}"), 3 * run);
    }
}
