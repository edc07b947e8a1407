//! A state outlives its program: other versions take it over, or say why not.

use super::bench::{compile, message};
use pasc_vm::process::{Batch, Hardened, Input, Mode, Options, Outputs, Plain, Process};
use pasc_vm::recovery::{RecoverError, Recovery, Released};
use pasc_vm::timer::Order;
use pasc_vm::upgrade::{Fate, Plan, Schema};
use pasc_vm::{Program, Value};

const FIRST: &str = "record Account { owner: text, coins: int }
enum Status { Open, Closed }
message Pay { owner: text, coins: int }
message Paid { coins: int }
timer interest(int)
state { accounts: map<text, Account>; status: Status = Status.Open; paid: int = 0; log: list<text> }
on Pay(m) {
    accounts[m.owner] = Account { owner: m.owner, coins: m.coins }
    paid += m.coins
    log.push(m.owner)
    set interest(paid) in 1h
    reply Paid { coins: paid }
}
on timer interest(at) { paid += at }
";

/// Variables, a field and a variant are new; others stand in another order.
const SECOND: &str = "record Account { coins: int, owner: text, limit: int = 100 }
enum Status { Closed, Open, Frozen(text) }
message Pay { owner: text, coins: int }
message Paid { coins: int }
timer interest(int)
state { fee: int = 7; log: list<text>; status: Status = Status.Closed; accounts: map<text, Account>; paid: int = 0 }
drop total
on Pay(m) {
    accounts[m.owner] = Account { owner: m.owner, coins: m.coins }
    paid += m.coins
    reply Paid { coins: paid + fee }
}
on timer interest(at) { paid += at }
";

/// Cents take the place of coins.
const THIRD: &str = "record Account { coins: int, owner: text, limit: int = 100 }
record Old { paid: option<int> = none, accounts: map<text, Account> }
message Pay { owner: text, coins: int }
message Paid { coins: int }
timer reminder
state { cents: int = 0; names: list<text>; fee: int = 7; log: list<text> }
drop status
drop timer interest
on upgrade(old: Old) { // intended: E0520
    if let some(paid) = old.paid { cents = paid * 100 }
    names = [name for name in old.accounts]
    set reminder in 5s
}
on Pay(m) {
    cents += m.coins * 100
    reply Paid { coins: cents }
}
on timer reminder { fee += 1 }
";

fn options() -> Options {
    Options {
        records: true,
        ..Options::reproducible("self")
    }
}

/// A snapshot of the first version, and the records of three payments.
fn history<M: Mode>(program: &Program) -> (Vec<u8>, Vec<u8>) {
    let mut process: Process<M> = Process::start(program, &options()).unwrap();
    let snapshot = process.snapshot().unwrap();
    let mut batch = Batch::default();
    for (ordinal, (owner, coins)) in [("zoe", 5), ("ann", 6), ("bob", 7)].into_iter().enumerate() {
        let fields = vec![Value::Text(owner.to_owned()), Value::Int(coins)];
        let frame = message(program, "Pay", fields);
        let input = Input::new(ordinal as u64 + 1, 1_000_000, &frame);
        assert_eq!(process.handle_batch([input], &mut batch), Ok(()));
    }
    (snapshot, batch.records)
}

/// The process after an upgrade.
fn upgraded<M: Mode>(program: &Program, snapshot: &[u8], records: &[u8]) -> Process<M> {
    let mut recovery = Recovery::<M>::new(program, &options(), snapshot).unwrap();
    assert!(recovery.is_upgrade());
    for record in Outputs::new(records) {
        recovery.replay(record).unwrap();
    }
    let epoch = recovery.epoch();
    let process = recovery.finish(Released::UpTo(epoch)).unwrap();
    assert_eq!(process.epoch(), epoch + 1);
    process
}

/// A variable as the language writes it.
fn variable<M: Mode>(program: &Program, process: &mut Process<M>, name: &str) -> String {
    let Value::Record(values) = process.state().unwrap() else {
        panic!("a record");
    };
    let fields = program.types.fields(program.state_record);
    let index = fields.iter().position(|field| field.name == name).unwrap();
    values[index].display(&program.types, fields[index].ty)
}

fn a_state_is_taken_over<M: Mode>() {
    let versions = [FIRST, SECOND, THIRD].map(|text| compile("bank.pasc", text));
    let (snapshot, records) = history::<M>(&versions[0]);
    let mut second: Process<M> = upgraded(&versions[1], &snapshot, &records);
    let mut show = |name| variable(&versions[1], &mut second, name);
    // The order of insertion stays.
    assert_eq!(show("log"), r#"["zoe", "ann", "bob"]"#);
    assert_eq!(
        show("accounts"),
        r#"{"zoe": Account { coins: 5, owner: "zoe", limit: 100 }, "ann": Account { coins: 6, owner: "ann", limit: 100 }, "bob": Account { coins: 7, owner: "bob", limit: 100 }}"#
    );
    assert_eq!(
        (show("status"), show("paid")),
        ("Status.Open".into(), "18".into())
    );
    assert_eq!(show("fee"), "7");
    // Timers are a part of the state, and the process knows which inputs it had.
    assert_eq!(Outputs::new(&second.armed_timers().unwrap()).count(), 3);
    assert_eq!(second.last_input(), (3, 1_000_000));
    let snapshot = second.snapshot().unwrap();

    let mut third: Process<M> = upgraded(&versions[2], &snapshot, &[]);
    let mut show = |name| variable(&versions[2], &mut third, name);
    assert_eq!((show("cents"), show("fee")), ("1800".into(), "7".into()));
    assert_eq!(show("names"), r#"["zoe", "ann", "bob"]"#);
    let armed = third.armed_timers().unwrap();
    let deadlines: Vec<u64> = Outputs::new(&armed)
        .map(|order| Order::parse(order).unwrap().0.now.deadline)
        .collect();
    assert_eq!(deadlines, [6_000_000]);
    // It goes on as a process of its version, also from its own snapshot.
    let snapshot = third.snapshot().unwrap();
    let recovery = Recovery::<M>::new(&versions[2], &options(), &snapshot).unwrap();
    assert!(!recovery.is_upgrade());
    let mut third = recovery.finish(Released::Lost).unwrap();
    let fields = vec![Value::Text("eve".to_owned()), Value::Int(1)];
    let pay = message(&versions[2], "Pay", fields);
    let mut batch = Batch::default();
    assert_eq!(
        third.handle_batch([Input::new(4, 1_000_001, &pay)], &mut batch),
        Ok(())
    );
    assert_eq!(variable(&versions[2], &mut third, "cents"), "1900");
}

#[test]
fn a_state_is_taken_over_in_every_mode() {
    a_state_is_taken_over::<Plain>();
    a_state_is_taken_over::<Hardened>();
}

#[test]
fn code_alone_may_change_without_an_upgrade() {
    let first = compile("bank.pasc", FIRST);
    let changed = compile("bank.pasc", &FIRST.replace("paid += at", "paid += 2 * at"));
    let (snapshot, _) = history::<Hardened>(&first);
    let recovery = Recovery::<Hardened>::new(&changed, &options(), &snapshot).unwrap();
    assert!(!recovery.is_upgrade() && recovery.finish(Released::Lost).is_ok());
}

#[test]
fn what_would_be_lost_is_refused_with_a_reason() {
    let first = compile("bank.pasc", FIRST);
    let (snapshot, _) = history::<Hardened>(&first);
    for (old, new, reason) in [
        (
            "paid",
            "total",
            "`paid` is gone; write `drop paid` if its value is not needed any more",
        ),
        (
            "accounts: map<text, Account>",
            "accounts: map<text, Account>; _x: int = 0",
            "",
        ),
        (
            "status: Status = Status.Open",
            "status: int = 0",
            "`status`: `Status` cannot become `int`",
        ),
        (
            "Open, Closed }",
            "Open }",
            "`status`: the variant `Closed` is gone",
        ),
        (
            "owner: text, coins: int }\nenum",
            "owner: text, coins: int, age: int }\nenum",
            "`accounts`: the new field `age` of `Account` has no default",
        ),
        (
            "timer interest",
            "timer yield",
            "`timer interest` is gone; write `drop timer interest`",
        ),
    ] {
        let text = FIRST.replace(old, new).replace(
            "coins: m.coins }\n    ",
            if new.contains("age") {
                "coins: m.coins, age: 3 }\n    "
            } else {
                "coins: m.coins }\n    "
            },
        );
        let text = text.replace(
            "interest(",
            if new.contains("yield") {
                "yield("
            } else {
                "interest("
            },
        );
        let program = compile("bank.pasc", &text);
        let recovery = Recovery::<Hardened>::new(&program, &options(), &snapshot);
        match recovery.err() {
            None => assert!(reason.is_empty(), "{new}"),
            Some(RecoverError::Upgrade(problems)) => {
                assert!(
                    problems.len() == 1 && problems[0].contains(reason),
                    "{problems:?}"
                );
            }
            Some(other) => panic!("{other}"),
        }
    }
}

#[test]
fn a_plan_tells_what_becomes_of_each_variable() {
    let [first, second] = [FIRST, SECOND].map(|text| compile("bank.pasc", text));
    let plan = Plan::new(&Schema::of(&first), &second).unwrap();
    let fates: Vec<(&str, Fate)> = plan
        .variables
        .iter()
        .map(|(name, fate)| (name.as_str(), *fate))
        .collect();
    let expected = [
        ("accounts", Fate::Converted),
        ("status", Fate::Converted),
        ("paid", Fate::Kept),
        ("log", Fate::Kept),
        ("timer interest", Fate::Kept),
        ("fee", Fate::New),
    ];
    assert_eq!(fates, expected);
}

const PRICES: &str = "param prices: map<text, int> = {\"tea\": 3, \"cake\": 4}
message Ask { item: text }
message Price { coins: int }
state { asked: set<text> }
on Ask(m) {
    asked.insert(m.item)
    reply Price { coins: if m.item in asked { prices[m.item] } else { 0 } }
}
";

fn maps_are_read_with_another_hash_key<M: Mode>() {
    let program = compile("prices.pasc", PRICES);
    let frame = message(&program, "Ask", vec![Value::Text("cake".to_owned())]);
    let mut first: Process<M> = Process::start(&program, &options()).unwrap();
    let mut sent = Batch::default();
    let input = |ordinal| [Input::new(ordinal, 0, &frame)];
    assert_eq!(first.handle_batch(input(1), &mut sent), Ok(()));
    let options = Options {
        hash_key: [7, 8],
        ..options()
    };
    let changed = PRICES.replace("state {", "state { rebate: int = 0;");
    for version in [&program, &compile("prices.pasc", &changed)] {
        for options in [options.clone(), options.clone().sealed()] {
            let snapshot = first.snapshot().unwrap();
            let recovery = Recovery::<M>::new(version, &options, &snapshot).unwrap();
            let mut second = recovery.finish(Released::Lost).unwrap();
            let mut again = Batch::default();
            assert_eq!(second.handle_batch(input(2), &mut again), Ok(()));
            assert_eq!((sent.ends.len(), again.ends), (1, sent.ends.clone()));
        }
    }
}

#[test]
fn maps_of_state_and_parameters_are_read_after_recovery_and_upgrade_in_every_mode() {
    maps_are_read_with_another_hash_key::<Plain>();
    maps_are_read_with_another_hash_key::<Hardened>();
}
