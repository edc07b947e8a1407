//! What a scheduler needs: a folder for the data, and the outcome of a run.

use super::{Desk, INPUT, OUTPUTS, PAYMENTS, SUMS, TOTALS};
use crate::common::assert_has;
use serde_json::{Value, json};

/// As `sha256sum` prints them for the payments and their totals.
const PAYMENTS_SHA256: &str = "3dc2397f328f40e7458ca50676a0afcade0dcff2553d2469f3e2cc7d08842b03";
const TOTALS_SHA256: &str = "d52c09e9786de25f8c536dd4a77abdee90dc8948c988b4ed244f3bae703f8d02";

fn outcome(desk: &Desk, options: &str, code: i32) -> Value {
    desk.fails(&format!("run --outcome o.json {options}"), code, &[]);
    let outcome: Value = serde_json::from_str(&desk.text("o.json")).unwrap();
    assert_eq!(outcome["exit_code"], code);
    outcome
}

#[test]
fn an_outcome_lists_the_files_with_their_digests() {
    let desk = Desk::sums("outcome_files");
    for options in ["", "--mode plain"] {
        let found = outcome(&desk, options, 0);
        let input =
            json!({"input": "pay", "file": "pay.csv", "sha256": PAYMENTS_SHA256, "records": 3});
        let result = json!({"message": "Total", "file": "totals.csv", "sha256": TOTALS_SHA256});
        assert_eq!(
            (&found["inputs"], &found["results"][0]),
            (&json!([input]), &result)
        );
        assert_eq!(
            (&found["counts"]["sent"], &found["errors"]),
            (&json!(3), &json!([]))
        );
    }
    assert_eq!(outcome(&desk, "--dry-run", 0)["results"], json!([]));
    desk.assert_no_draft();
}

#[test]
fn an_outcome_has_the_place_of_each_failure() {
    let desk = Desk::sums("outcome_failures");
    let place = |remark: &Value| (remark["file"].clone(), remark["line"].clone());
    desk.write("pay.csv", "who,amount\nann,1\nnobody,2\n");
    let found = outcome(&desk, "", 3);
    assert_eq!(place(&found["errors"][0]), (json!("pay.csv"), json!(3)));
    assert_eq!(
        (&found["doubts"][0]["cause"], &found["results"]),
        (&json!("failed"), &json!([]))
    );
    let found = outcome(&desk, "--allow failed", 0);
    assert_eq!(
        (&found["doubts"][0]["allowed"], &found["errors"]),
        (&json!(true), &json!([]))
    );
    desk.write("pay.csv", "who,amount\nann,x\n");
    assert_eq!(
        place(&outcome(&desk, "", 5)["errors"][0]),
        (json!("pay.csv"), json!(2))
    );
    desk.write("main.pasc", "\nmessage Pay { who: txt }\n");
    assert_eq!(
        place(&outcome(&desk, "", 1)["errors"][0]),
        (json!("main.pasc"), json!(2))
    );
    desk.set("stat = 1");
    assert_eq!(
        place(&outcome(&desk, "", 2)["errors"][0]),
        (json!("pasc.toml"), json!(2))
    );
}

#[test]
fn an_outcome_replaces_no_other_file() {
    let desk = Desk::sums("outcome_others");
    for name in ["pay.csv", "pasc.toml", "totals.csv"] {
        assert_ne!(
            desk.pasc(&format!("run --outcome {name}")).code,
            0,
            "{name}"
        );
    }
    assert_eq!(desk.text("pay.csv"), PAYMENTS);
}

#[test]
fn each_data_folder_has_its_own_inputs_state_and_results() {
    let desk = Desk::job(
        "data",
        SUMS,
        &format!("state = 'a.state'\n{INPUT}{OUTPUTS}"),
    );
    for (folder, rows) in [("one", PAYMENTS), ("two", "who,amount\neve,4\n")] {
        desk.make_folder(folder);
        desk.write(&format!("{folder}/pay.csv"), rows);
        assert_eq!(
            outcome(&desk, &format!("--data {folder} --new-state"), 0)["run"],
            1
        );
    }
    assert_eq!(desk.text("one/totals.csv"), TOTALS);
    assert!(!desk.has("a.state") && !desk.has("totals.csv") && desk.has("two/a.history"));
    // The names in a state do not depend on where the folder is.
    std::fs::rename(desk.0.join("one"), desk.0.join("moved")).unwrap();
    desk.fails("run --data moved", 1, &["nothing new"]);
    desk.write("moved/pay.csv", "who,amount\nann,7\n");
    desk.fails("run --data moved", 1, &["--recount"]);
    desk.must("run --data moved --recount");
    assert_has(&desk.text("moved/totals.csv"), "ann,7.00");
    desk.must("history verify --data moved");
    desk.fails("run --data one", 2, &["one is not a folder"]);
    desk.fails(
        "run main.pasc --data two",
        2,
        &["the job file names the program"],
    );
}

#[test]
fn json_can_stand_in_for_a_table_of_any_layout() {
    let layout = "delimiter = ';'\nskip-lines = 1\ndecimal-mark = 'comma'\nfooter = 'Sum'\n";
    let desk = Desk::job("json_input", SUMS, &format!("{INPUT}{layout}{OUTPUTS}"));
    desk.write("rows.json", r#"[{"who": "ann", "amount": 1.250}]"#);
    desk.must("run --json-input pay=rows.json");
    assert_eq!(desk.text("totals.csv"), "who,amount\nann,1.25\n");
}
