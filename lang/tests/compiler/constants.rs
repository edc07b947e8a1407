//! Constants are built once, and are neither parameters nor state.

use pasc_lang::SourceFile;
use pasc_vm::process::recovery::{Recovery, Released};
use pasc_vm::process::{Hardened, Options, Process};
use pasc_vm::verify::{Verified, verify};
use pasc_vm::{Program, Value, file};

use crate::costs::send;
use crate::support::program;

/// Uses whose cost must not depend on the size of the constants.
const READS: &[&str] = &[
    "out = rates[7]",
    "out = rates.get_or(-1, 0) + rates.len()",
    "if let some(rate) = rates.get(7) { out = rate }",
    "if 7 in lib.ids { out = 1 }",
    "out = items[7] + items[2..4].len()",
    "for item in items { out = item; break }",
    "for key in rates.keys() { out = key; break }",
    "out = sorted.first().get_or(0)",
    "out = config.items[7] + config.inner.1[7]",
    "let own = config; out = own.items.len()",
    "let own = if out == 0 { items } else { lib.items }; out = own[7]",
    "if let some(inner) = maybe { out = inner[7] }",
    "out = look_up(1) + length(items, 1) + all_rates()[7]",
    "out = Config { inner: (1, {}) }.items[7]",
    "attempt { out = rates[-1] } else { out = rates[7] }",
];

/// A program whose constants have `size` elements, in descending order, and whose handler `Run` has this body.
fn with_tables(size: usize, body: &str, more_state: &str) -> Program {
    let list = |item: fn(usize) -> String| (0..size).rev().map(item).collect::<Vec<_>>().join(", ");
    let (items, entries) = (list(|i| i.to_string()), list(|i| format!("{i}: {i}")));
    let lib = format!("const ids: set<int> = {{{items}}}\nconst items: list<int> = [{items}]");
    let main = format!(
        "use \"./lib.pasc\"
        param scale: int = 1
        const rates: map<int, int> = {{{entries}}}
        const sorted: ordered_set<int> = {{{items}}}
        const items: list<int> = lib.items + [0]
        const maybe: option<list<int>> = some(items)
        record Config {{ items: list<int> = items, inner: (int, map<int, int>) }}
        const config: Config = Config {{ inner: (1, rates) }}
        fn look_up(depth: int) -> int {{ if depth > 0 {{ look_up(depth - 1) }} else {{ rates[7] }} }}
        fn length(xs: list<int>, depth: int) -> int {{ if depth > 0 {{ length(xs, depth - 1) }} else {{ xs.len() }} }}
        fn all_rates() -> map<int, int> {{ rates }}
        state {{ out: int = rates[0], {more_state} }}
        message Run
        on Run {{ {body} }}
        on upgrade {{ out = 100 * rates[16] }} // intended: E0520"
    );
    program(
        &SourceFile::new("main.pasc", main).with_modules(vec![SourceFile::new("lib.pasc", lib)]),
    )
}

fn start(program: &Program) -> Process<Hardened> {
    Process::start(program, &Options::reproducible("p")).unwrap()
}

fn cost(program: &Program) -> u64 {
    send(&mut start(program), program, "Run", &[])
}

fn numbers(values: &[i64]) -> Value {
    Value::Record(values.iter().copied().map(Value::Int).collect())
}

#[test]
fn reading_a_constant_does_not_build_it() {
    for body in READS {
        let [small, large] = [20, 500].map(|size| cost(&with_tables(size, body, "")));
        assert!(large < 2 * small, "{small} and {large}: {body}");
    }
}

#[test]
fn a_small_constant_costs_no_more_than_its_literal() {
    let uses = [
        "saved = VALUE",
        "reply Out { value: VALUE }",
        "var own = VALUE; change(own, 0)",
        "var own = (VALUE, 1); change(own.0, 0)",
        "saved = give(0)",
    ];
    for (ty, literal, more) in [
        ("list<int>", "[1]", Some("saved += VALUE")),
        ("set<int>", "{2, 1}", None),
        ("(int, int)", "(1, 2)", Some("saved.0 = VALUE.1")),
        ("(list<int>, int, int, text)", "([1], 0, 0, \"\")", None),
    ] {
        for body in uses.into_iter().chain(more) {
            let text = format!(
                "const small: {ty} = {literal}
                state {{ saved: {ty} = {literal} }}
                message Run
                message Out {{ value: {ty} }}
                fn change(var value: {ty}, depth: int) {{ if depth > 0 {{ change(value, depth - 1) }} }}
                fn give(depth: int) -> {ty} {{ if depth > 0 {{ return give(depth - 1) }}; return VALUE }}
                on Run {{ {body} }}"
            );
            let [named, written] = ["small", literal].map(|value| {
                cost(&program(&SourceFile::new(
                    "p.pasc",
                    text.replace("VALUE", value),
                )))
            });
            assert!(named <= written, "{named} and {written}: {ty}, {body}");
        }
    }
}

#[test]
fn a_constant_counts_towards_no_limit_and_cannot_be_set() {
    let program = with_tables(2000, "out = rates[7]", "");
    let mut options = Options::reproducible("p");
    for (name, value) in [
        ("instructions", 100),
        ("temporary_words", 50),
        ("state_words", 500),
    ] {
        options.limits.set(name, value).unwrap();
    }
    let mut process = Process::start(&program, &options).unwrap();
    send(&mut process, &program, "Run", &[]);
    assert_eq!(process.state().unwrap(), numbers(&[7]));

    options.params = vec![("rates".to_owned(), Value::Map(Vec::new()))];
    let error = Process::<Hardened>::start(&program, &options)
        .err()
        .unwrap()
        .to_string();
    assert!(error.ends_with("the program has scale"), "{error}");
}

#[test]
fn a_changed_constant_takes_effect_and_is_no_upgrade() {
    let snapshot = start(&with_tables(20, "", "")).snapshot().unwrap();
    let state_after_restart = |more_state: &str| {
        let program = with_tables(30, "out += rates[25]", more_state);
        // The state keeps its own hash key, and the constants must use that one.
        let options = Options::new("p", [3, 4]);
        let recovery = Recovery::of_verified(Verified::new(&program).unwrap(), &options, &snapshot);
        let mut process = recovery.unwrap().finish(Released::UpTo(0)).unwrap();
        send(&mut process, &program, "Run", &[]);
        process.state().unwrap()
    };
    assert_eq!(state_after_restart(""), numbers(&[25]));
    assert_eq!(
        state_after_restart("added: int = rates[27]"),
        numbers(&[1625, 27])
    );
}

/// Members of a service write their program into their state, whatever their release.
#[test]
fn only_a_program_with_prebuilt_constants_needs_format_7() {
    let plain = program(&SourceFile::new("p.pasc", "param items: list<int> = [1]"));
    for (program, version) in [(plain, 6), (with_tables(20, "", ""), 7)] {
        let bytes = file::write(&program).unwrap();
        assert_eq!(bytes[4], version);
        assert_eq!(file::read(&bytes), Ok(program));
    }
}

#[test]
fn the_verifier_refuses_a_constant_without_its_value() {
    let mut program = with_tables(20, "", "");
    program.lifetime.defaults.last_mut().unwrap().value = Value::Int(1);
    assert!(verify(&program).is_err());
    program.lifetime.defaults.pop();
    assert!(verify(&program).is_err());
}

#[test]
fn a_constant_that_does_not_fit_beside_the_others_is_written_out() {
    let tuple = |part: &str| format!("({})", [part; 8].join(", "));
    let wide = format!("(list<int>, option<{}>)", tuple(&tuple(&tuple("int"))));
    let mut text = "message Run\nstate { out: int = 0 }\n".to_owned();
    let mut body = String::new();
    for n in 1..=10 {
        text += &format!("const c{n}: {wide} = ([{n}], none)\n");
        body += &format!("out += c{n}.0[0]\n");
    }
    let program = program(&SourceFile::new(
        "p.pasc",
        format!("{text}on Run {{ {body} }}"),
    ));
    let mut process = start(&program);
    send(&mut process, &program, "Run", &[]);
    assert_eq!(process.state().unwrap(), numbers(&[55]));
}
