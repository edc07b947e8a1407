//! Migrations run exactly once, and going back either keeps the meaning of the data or is refused.

use super::bench::{compile, message};
use pasc_vm::process::{Batch, End, Hardened, Input, Options, Process};
use pasc_vm::recovery::{Recovery, Released};
use pasc_vm::upgrade::force_rollback;
use pasc_vm::verify::Verified;
use pasc_vm::{Program, Value};

struct Deployed(Process<Hardened>);

fn options() -> Options {
    let mut options = Options::reproducible("self");
    options.limits.instructions = 20_000_000;
    options
}

impl Deployed {
    fn new(source: &str) -> Deployed {
        Deployed(Process::start(&compile("shop.pasc", source), &options()).unwrap())
    }

    fn send(&mut self, name: &str, fields: &[i64]) -> &mut Deployed {
        let frame = message(
            self.0.program(),
            name,
            fields.iter().copied().map(Value::Int).collect(),
        );
        let (input, mut batch) = (
            Input::new(self.0.last_input().0 + 1, 1_000_000, &frame),
            Batch::default(),
        );
        self.0.handle_batch([input], &mut batch).unwrap();
        assert!(
            matches!(batch.ends[..], [End::Handled(_)]),
            "{:?}",
            batch.ends
        );
        self
    }

    /// As a node does at its start.
    fn restart_with(&mut self, program: &Program) -> Result<(), String> {
        let recovery = Recovery::new(program, &options(), &self.0.snapshot().unwrap());
        self.0 = recovery
            .and_then(|it| it.finish(Released::Lost))
            .map_err(|it| it.to_string())?;
        assert_eq!(self.0.unowned_words(), Some(0));
        Ok(())
    }

    /// As a member of a service does. Returns the size of the record, if the switch was in place.
    fn switch_to(&mut self, program: &Program) -> Result<Option<usize>, String> {
        let (before, verified) = (self.0.snapshot().unwrap(), Verified::new(program).unwrap());
        let prepared = self.0.prepare_switch(verified, &options());
        assert!(
            self.0.snapshot().unwrap() == before,
            "preparing has changed the state"
        );
        let Some(record) = prepared.map_err(|it| it.to_string())? else {
            return self.restart_with(program).map(|()| None);
        };
        let mut merge = pasc_vm::record::Merge::new(before, u64::MAX).unwrap();
        merge.apply(&record).unwrap();
        let size = self.0.switch(verified, &options(), record).unwrap().len();
        assert!(
            merge.finish() == self.0.snapshot().unwrap(),
            "the record leads to another state"
        );
        assert_eq!(self.0.unowned_words(), Some(0));
        Ok(Some(size))
    }

    fn deploy(&mut self, source: &str) -> &mut Deployed {
        self.restart_with(&compile("shop.pasc", source)).unwrap();
        self
    }

    fn force(&mut self, source: &str) -> &mut Deployed {
        let mut program = compile("shop.pasc", source);
        force_rollback(&mut program);
        self.restart_with(&program).unwrap();
        self
    }

    #[track_caller]
    fn refuses(&mut self, source: &str, reason: &str) -> &mut Deployed {
        let problem = self
            .restart_with(&compile("shop.pasc", source))
            .unwrap_err();
        assert!(problem.contains(reason), "{problem}");
        self
    }

    #[track_caller]
    fn has(&mut self, expected: &str) -> &mut Deployed {
        let (state, program) = (self.0.state().unwrap(), self.0.program());
        let shown = state.display(&program.types, program.state_record);
        assert!(shown.contains(expected), "{shown}");
        self
    }
}

const EUROS: &str = "state { price: int = 5 }";
const CENTS: &str = "state { price: int = 500 }\nmigration 1 cents { price *= 100 }";

#[test]
fn a_migration_runs_once_whether_its_body_stays_in_the_source_or_not() {
    let (longer, without) = (
        CENTS.replace("500", "500, visits: int = 0"),
        "state { price: int = 500, visits: int = 0 }\nmigration 1 cents",
    );
    Deployed::new(EUROS)
        .deploy(CENTS)
        .deploy(CENTS)
        .deploy(&longer)
        .deploy(without)
        .deploy(&longer)
        .has("price: 500,");
    Deployed::new(CENTS)
        .deploy(without)
        .deploy(&longer)
        .has("price: 500,");
}

#[test]
fn skipping_a_version_runs_its_migration_or_names_it() {
    let tax = "\nmigration 2 tax { price += 1 }";
    Deployed::new(EUROS)
        .refuses(&format!("{EUROS}{tax}"), "first deploy a version that has migration 1")
        .refuses(&format!("{EUROS}\nmigration 1 cents"), "has not had `migration 1 cents`")
        .refuses(&format!("{CENTS}\nrecord Old {{ price: int }}\nmigration 2 tax(old: Old) {{ price = old.price + 1 }}"), "which `migration 1 cents` uses before it")
        .deploy(&format!("{tax}\n{CENTS}"))
        .has("price: 501 ")
        .refuses(&format!("{EUROS}{}", tax.replace("tax", "fee")), "give a new migration the number 3");
}

#[test]
fn going_back_past_a_migration_needs_consent_and_going_forward_converts_nothing_twice() {
    let reformatted = "// the first version\r\nstate {\r\n    price: int = 5\r\n}";
    Deployed::new(EUROS)
        .deploy(CENTS)
        .refuses(reformatted, "from before `migration 1 cents`")
        .force(EUROS)
        .deploy(EUROS)
        .deploy(CENTS)
        .has("price: 500 ");

    let renamed = "record Old { price: int }\nstate { cents: int = 0 }\ndrop price\nmigration 1 cents(old: Old) { cents = 100 * old.price }";
    Deployed::new(EUROS)
        .deploy(renamed)
        .refuses(EUROS, "restore a backup")
        .force(EUROS)
        .has("price: 5 ")
        .deploy(renamed)
        .has("cents: 500 ");

    let both =
        "state { price: int = 0, unit: text }\nmigration 1 cents { price *= 100; unit = \"cent\" }";
    Deployed::new(EUROS)
        .deploy(both)
        .force(EUROS)
        .refuses(both, "put what must be done again into migration 2");
}

#[test]
fn going_back_discards_only_what_nothing_has_used() {
    let old = "enum Kind { A }\nrecord Row { kind: Kind, n: int }\nstate { rows: list<Row> = [Row { kind: Kind.A, n: 1 }] }";
    let new = |change: &str| {
        let types =
            "enum Kind { A, B }\nrecord Row { kind: Kind, n: option<int>, open: bool = true }";
        format!(
            "{types}\nstate {{ rows: list<Row>, fee: int = 3 }}\ntimer tick\non timer tick {{}}\nmessage Use\non Use {{ {change} }}"
        )
    };
    Deployed::new(old)
        .deploy(&new("rows[0].n = some(2)"))
        .send("Use", &[])
        .deploy(old)
        .has("n: 2 }]");
    for (change, reason) in [
        ("fee = 0", "`fee` has data"),
        ("rows[0].open = false", "the field `open` of `Row`"),
        ("set tick in 1s", "`timer tick` has data"),
    ] {
        Deployed::new(old)
            .deploy(&new(change))
            .send("Use", &[])
            .refuses(old, reason)
            .force(old)
            .has("n: 1 }]");
    }
    for (change, reason) in [
        ("rows[0].kind = Kind.B", "the variant `B`"),
        ("rows[0].n = none", "`none`"),
    ] {
        Deployed::new(old)
            .deploy(&new(change))
            .send("Use", &[])
            .refuses(old, reason);
    }
}

#[test]
fn going_back_neither_repeats_nor_passes_an_upgrade_handler() {
    let second =
        "state { price: int = 0, unit: text }\non upgrade { price *= 100 } // intended: E0520";
    Deployed::new(EUROS)
        .deploy(second)
        .refuses(EUROS, "from before an `on upgrade`")
        .deploy("state { price: int = 0 }\ndrop unit")
        .deploy(second)
        .has("price: 500,");
}

#[test]
fn timers_keep_their_deadlines_when_their_keys_change() {
    let with = |key: &str, rest: &str| format!("timer hold({key})\non timer hold {{}}\n{rest}");
    let migration = "record Seat { row: int }\nrecord Old { hold: map<Key, duration> }\nrecord Key { row: int, hall: int }
        migration 1 names(old: Old) { for seat, deadline in old.hold { set hold(\"{seat.hall}/{seat.row}\") in deadline - now } }";
    Deployed::new(&with(
        "Seat",
        "record Seat { row: int }\nmessage Hold\non Hold { set hold(Seat { row: 4 }) in 8s }",
    ))
    .send("Hold", &[])
    .deploy(&with("Seat", "record Seat { hall: int = 2, row: int }"))
    .deploy(&with("text", migration))
    .has("{\"2/4\": timer { deadline: 9000000us");
}

#[test]
fn a_migration_that_fails_or_never_ends_names_its_line() {
    for (body, reason) in [
        ("price /= price - 5", "division by zero"),
        ("while price > 0 {}", "`instructions`"),
    ] {
        let source = format!("{EUROS}\nmigration 1 bad {{ {body} }}");
        Deployed::new(EUROS)
            .refuses(&source, reason)
            .refuses(&source, "shop.pasc:2");
    }
}

#[test]
fn a_switch_costs_what_it_changes() {
    let version = |variants: &str, fields: &str, variables: &str| {
        format!(
        "enum Kind {{ {variants} }}\nrecord Row {{ kind: Kind, {fields} }}\nstate {{ {variables} rows: map<int, Row> }}\nmessage Fill {{ from: int }}
        on Fill(m) {{
            assert all(key in rows for key in 0..m.from)
            for key in m.from..m.from + 50_000 {{ rows[key] = Row {{ kind: Kind.A }} }}
        }}")
    };
    let mut shop = Deployed(
        Process::start_with_room(
            Verified::new(&compile("shop.pasc", &version("A", "", ""))).unwrap(),
            &options(),
        )
        .unwrap(),
    );
    shop.send("Fill", &[0]);
    let small = version("A, B", "", "fee: int = 0, names: list<text> = [\"x\"],")
        + "\nmigration 1 fee { fee = rows.len() }";
    assert!(
        shop.switch_to(&compile("shop.pasc", &small))
            .unwrap()
            .is_some_and(|bytes| bytes < 1_000)
    );
    let large = small.replace("kind: Kind,", "kind: Kind, note: text = \"new\"");
    assert_eq!(shop.switch_to(&compile("shop.pasc", &large)), Ok(None));
    shop.send("Fill", &[50_000]).send("Fill", &[100_000]);
    assert_eq!(shop.0.variable("fee"), Ok(Some(Value::Int(50_000))));
}

#[test]
fn a_refused_rollback_names_what_forcing_it_would_discard() {
    let renamed = "state { cents: int = 0 }\nrecord Old { price: int }\ndrop price\nmigration 1 cents(old: Old) { cents = old.price * 100 }";
    Deployed::new(EUROS)
        .deploy(renamed)
        .refuses(EUROS, "discard all of `cents`");
}

#[test]
fn a_new_version_without_the_latest_migration_counts_as_going_back() {
    let fix = format!("{EUROS}\nmessage Fixed");
    Deployed::new(EUROS)
        .deploy(CENTS)
        .refuses(&fix, "That migration has changed `price`")
        .deploy("state { price: int = 500 }\nmigration 1 cents")
        .refuses(&fix, "That migration has changed `price`")
        .refuses(
            &format!("{fix}\nmigration 1 fee {{ price += 1 }}"),
            "first merge the code that expects `migration 1 cents`",
        )
        .refuses(
            &format!("{fix}\nmigration 2 fee {{ price += 1 }}"),
            "only if the code already expects that change",
        )
        .force(&fix)
        .has("price: 500 ");
}

#[test]
fn the_released_rules_let_a_program_delete_all_migrations_and_its_successors_still_deploy() {
    let mut without = compile("shop.pasc", "state { price: int = 500 }");
    pasc_vm::upgrade::keep_released_rules(&mut without);
    let mut shop = Deployed::new(EUROS);
    shop.deploy(CENTS).restart_with(&without).unwrap();
    shop.deploy("state { price: int = 500, visits: int = 0 }")
        .deploy("state { price: int = 500, visits: int = 0 }\nmigration 2 fee { price += 1 }")
        .has("price: 501,");
}

#[test]
fn going_back_obeys_no_drop() {
    let (old, new) = (
        "drop notes",
        "state { notes: list<int> }\nmessage Note\non Note { notes.push(1) }",
    );
    Deployed::new(old)
        .deploy(new)
        .deploy(old)
        .deploy(new)
        .send("Note", &[])
        .refuses(old, "`notes` has data")
        .force(old);
}

#[test]
fn a_field_that_both_versions_store_is_not_erased_by_omission() {
    let old = "record Row { euros: int, phone: text = \"\" }\nstate { rows: list<Row> = [Row { euros: 5, phone: \"555\" }] }";
    let new = |variable: &str, step: &str, work: &str| {
        let drop = if variable == "rows" { "" } else { "drop rows" };
        format!(
            "record Line {{ cents: int, phone: text = \"\" }}\nstate {{ {variable}: list<Line> }}\n{drop}\nconst blank: Line = Line {{ cents: 0 }}
            record Was {{ euros: int }}\nrecord Old {{ rows: list<Was> }}\nfn line(it: Was) -> Line {{ Line {{ cents: it.euros }} }}
            {step}(old: Old) {{ for it in old.rows {{ {work} }} }} // intended: E0520"
        )
    };
    for (variable, step) in [
        ("rows", "migration 1 cents"),
        ("lines", "migration 1 cents"),
        ("rows", "on upgrade"),
    ] {
        for value in [
            "Line { cents: it.euros }",
            "line(it)",
            "{ ..blank, cents: it.euros }",
        ] {
            let work = format!("{variable}.push({value})");
            Deployed::new(old).refuses(
                &new(variable, step, &work),
                "would erase the field `phone` of `Row` in `rows`",
            );
        }
        for work in [
            format!("{variable}.push(Line {{ phone: \"\", cents: it.euros }})"),
            format!("{variable}.push(line(it)); {variable}[0].phone = \"\""),
        ] {
            let story = Deployed::new(old)
                .deploy(&new(variable, step, &work))
                .0
                .take_story();
            assert!(
                story[0].starts_with("ran `")
                    && story[1].starts_with("discarded the field `phone`"),
                "{story:?}"
            );
        }
    }
    let unread = new("rows", "migration 1 cents", "rows.push(line(it))")
        .replace("{ euros: int }", "{ euros: int, phone: text }");
    Deployed::new(old).refuses(&unread, "it does not read that field");
    Deployed::new(old).deploy(&new(
        "rows",
        "migration 1 cents",
        "if it.euros > 0 { rows = [] }",
    ));
}

#[test]
fn a_field_is_missed_even_if_another_record_of_its_type_is_copied_whole() {
    let old = "record Place { city: text = \"\", zip: int = 0 }\nrecord User { home: Place, work: Place }\nstate { user: User = User { home: Place {}, work: Place {} } }";
    let new = "record Town { city: text }\nrecord Was { home: Town, work: Place }\nrecord Old { user: Was }
        migration 1 towns(old: Old) { user = User { home: Place { city: old.user.home.city }, work: old.user.work } }";
    Deployed::new(old).refuses(&format!("{old}\n{new}"), "would erase the field `zip`");
}

#[test]
fn a_migration_does_not_run_again_on_rows_that_a_rollback_has_kept() {
    let old =
        "record Row { price: int, note: int = 0 }\nstate { rows: list<Row> = [Row { price: 5 }] }";
    let new = "record Row { price: int }\nstate { rows: list<Row> }\nrecord Old { rows: list<Row> }
        migration 1 cents(old: Old) { rows = [Row { price: it.price * 100 } for it in old.rows] }";
    Deployed::new(old)
        .deploy(new)
        .force(old)
        .has("price: 500,")
        .refuses(new, "has already run");
}

#[test]
fn a_fix_from_an_old_branch_drops_no_variable_that_was_declared_again() {
    let used = "state { notes: list<int> }\nmessage Note\non Note { notes.push(1) }";
    Deployed::new(used)
        .send("Note", &[])
        .deploy("drop notes")
        .deploy(used)
        .send("Note", &[])
        .deploy("drop notes")
        .deploy(&format!("{used}\nmessage Third"))
        .send("Note", &[])
        .refuses("drop notes\nmessage Fixed", "`notes` has data")
        .force("drop notes\nmessage Fixed");
}

#[test]
fn keys_in_ascii_case_need_a_choice_before_all_letters_are_converted() {
    let program = |method: &str| {
        format!(
            "message Add\nstate {{ names: set<text> }}\non Add {{ names.insert(\"BÜRO\".{method}()) }}\n"
        )
    };
    let unicode = program("to_lower");
    let mut deployed = Deployed::new(&program("to_ascii_lower"));
    deployed.refuses(&unicode, "add `migration 1 unicode_case { … }`");
    deployed.refuses(
        &format!("{unicode}migration 1 other {{}}"),
        "`migration 2 unicode_case",
    );
    deployed.deploy(&format!("{unicode}migration 1 unicode_case {{}}"));
    deployed.deploy(&format!("{}migration 1 unicode_case", program("to_upper")));
    let ascii = program("to_ascii_lower") + "migration 1 unicode_case\n";
    deployed.refuses(&ascii, "`migration 2 ascii_case");
    deployed.deploy(&format!("{ascii}migration 2 ascii_case {{}}"));
    Deployed::new(&program("trim")).deploy(&unicode);
}
