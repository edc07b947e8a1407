//! What a state remembers besides its records, and what a run must not lose.

use super::*;

#[test]
fn a_parameter_is_not_dropped_by_accident() {
    let desk = Desk::books("params");
    desk.pay("in/2.csv", "bob,1");
    desk.must("run --param fee=1");
    desk.pay("in/3.csv", "bob,3");
    desk.changes_nothing("run", 1, &["`fee` was 1", "dropped-parameter"]);
    desk.changes_nothing("run --dry-run --allow dropped-parameter", 0, &["is now 0"]);
    desk.set(&format!("param = {{ fee = 1 }}\n{BOOKS}{OUTPUTS}"));
    desk.must("run");
    desk.set(&format!("{BOOKS}{OUTPUTS}"));
    desk.pay("in/4.csv", "bob,4");
    desk.must("run");
}

#[test]
fn a_table_keeps_its_columns_and_its_last_line_break() {
    let desk = Desk::books("shapes");
    desk.write("in/2.csv", "who,amount\nbob,56");
    desk.changes_nothing("run", 1, &["in/2.csv seems to be cut off"]);
    desk.write("in/2.csv", "who,fee,amount\nbob,1,5600\n");
    desk.changes_nothing("run", 1, &["has gained `fee`", "changed-columns"]);
    desk.must("run --allow changed-columns");
    desk.write("in/3.csv", "Amount,Fee,Who\n7,1,eve\n");
    desk.pay("in/4.csv", "eve,8");
    desk.must("run");
}

#[test]
fn a_finding_about_the_new_program_is_a_doubt_once() {
    let desk = Desk::books("findings");
    let timer = "timer audit\non start { set audit in 1d }\non timer audit { rows += 100 }\n";
    desk.write("main.pasc", format!("{SUMS}{timer}"));
    desk.pay("in/2.csv", "bob,1");
    desk.changes_nothing(
        "run",
        1,
        &["nothing starts the new timer `audit`", "changed-program"],
    );
    desk.must("run --allow changed-program");
    desk.pay("in/3.csv", "bob,3");
    desk.must("run");
}

#[test]
fn what_is_sent_once_needs_a_numbered_result() {
    let program = |code: &str| {
        format!(
            "message Pay {{ who: text }}\nmessage Next {{}}\nmessage Note {{ n: int }}\ntimer t\n\
            on Next {{ send \"report\", Note {{ n: 1 }} }}\n{code}\n"
        )
    };
    let set = |desk: &Desk, keys: &str| desk.set(&format!("{BOOKS}[output.Note]\n{keys}\n"));
    for (code, is_once) in [
        ("on Pay { reply Note { n: 2 } }\non timer t {}", true),
        (
            "on Pay { set t in 0s }\non timer t { send self, Next {} }",
            true,
        ),
        (
            "on Pay {}\non timer t {}\non end { send self, Next {} }",
            false,
        ),
    ] {
        let desk = Desk::job("state_sent_once", &program(code), "");
        desk.make_folder("in");
        desk.pay("in/1.csv", "ann,1");
        set(&desk, "file = 'notes.csv'");
        if is_once {
            desk.fails(
                "run --new-state",
                2,
                &["notes.csv", "{run}", "replaceable = true"],
            );
            set(&desk, "file = 'notes-{run}.csv'");
            desk.must("run --new-state --dry-run");
            set(&desk, "file = 'notes.csv'\nreplaceable = true");
        }
        desk.must("run --new-state");
    }
}

const RATES: &str = "message Rate { rate: int }
message Pay { amount: int }
message Sum { total: int, rates: int, seen_by_timer: int }
state { rates: list<int>, total: int = 0, seen_by_timer: int = 0 }
timer t
on Rate(m) { rates.push(m.rate) }
on Pay(m) { total += m.amount * rates[rates.len() - 1]; set t in 1h }
on timer t { seen_by_timer = rates.len() }
on end { send \"report\", Sum { total, rates: rates.len(), seen_by_timer } }
";

#[test]
fn a_repeated_table_starts_afresh_and_leaves_the_time_alone() {
    let table = "[input.rates]\nfile = 'rates.csv'\nas = 'Rate'\nrepeats = true\n";
    let pay = "[input.pay]\nfile = 'day*.csv'\nas = 'Pay'\n";
    let top = "state = 'books.state'\nstdout = 'bodies'\ntime-field = 'day'\n";
    let desk = Desk::job(
        "state_tables",
        RATES,
        &format!("{top}order = 'time'\n{table}{pay}"),
    );
    desk.write("rates.csv", "day,rate\n2030-01-01,2\n2030-01-09,100\n");
    desk.write("day2.csv", "day,amount\n2030-01-02,1\n");
    desk.must("run --new-state");
    desk.write("day3.csv", "day,amount\n2030-01-03,10\n");
    assert_eq!(
        desk.must("run").out,
        "{\"total\": 22, \"rates\": 2, \"seen_by_timer\": 1}\n"
    );

    desk.write("day4.csv", "day,amount\n2030-01-04,1\n");
    desk.set(&format!("{top}{pay}{table}"));
    desk.fails("run", 2, &["move `[input.rates]` above it"]);
    desk.set(&format!("{top}{table}{pay}"));
    desk.write(
        "main.pasc",
        RATES.replace("push(m.rate)", "push(if now > 0s { 1 } else { 2 })"),
    );
    desk.fails("run", 2, &["`now` is not the time of its row"]);
    desk.write("main.pasc", RATES);
    assert_eq!(
        desk.must("run").out,
        "{\"total\": 122, \"rates\": 2, \"seen_by_timer\": 2}\n"
    );
}
