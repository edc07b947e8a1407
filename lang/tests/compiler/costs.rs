//! Code costs what it appears to cost. Each row is the body of a handler, which runs on a small and on a large state; the
//! machine's own count of its work must not grow faster than the row's table allows. No row gets a warning about a copy.

use pasc_lang::{SourceFile, codes};
use pasc_vm::frame::{self, Header};
use pasc_vm::process::recovery::{Recovery, Released};
use pasc_vm::process::{Handled, Hardened, Input, Options, Process};
use pasc_vm::verify::Verified;
use pasc_vm::{Program, Value, wire};

use crate::support::{program, rendered};

/// The sizes of the containers and texts in the two states.
const SIZES: [i64; 2] = [50, 1000];

/// What the rows use. `Fill` makes each variable with a comment as large as `n`, and `one` is 1.
pub(crate) const DECLARATIONS: &str = r#"
record Entry { items: list<int> = [], data: text = "", version: int = 0 }
record Wide { entry: Entry = Entry {}, a: int = 0, b: int = 0, c: int = 0, d: int = 0, e: int = 0, f: int = 0 }
record Store { counts: map<int, int> = {}, log: list<int> = [], other: list<int> = [], clock: int = 0 }
record Outer { store: Store = Store {}, name: text = "" }
enum Shape { Nothing, Items(list<int>) }

message Fill { n: int }
message Done { out: int }

state {
    n: int = 0
    one: int = 1
    xs: list<int>                     // its length
    ys: list<int>
    buffer: text                      // its length
    other_buffer: text
    counts: map<int, int>             // its length
    lists: map<int, list<int>>        // the values of 0 and 1
    entries: map<text, Entry>         // the fields of "a" and "b"
    archive: map<text, Entry>
    jobs: list<Entry>                 // the fields of both elements
    done: list<Entry>
    wides: list<Wide>                 // the fields of its element
    store: Store = Store {}           // `counts` and `log`
    outer: Outer = Outer {}           // `store`
    shape: Shape = Shape.Nothing      // its items
    maybe: option<list<int>>          // its value
    pair: (list<int>, int) = ([], 0)  // its list
    deadlines: ordered_map<int, list<int>>  // its length, and the value of 0
}

on Fill(m) {
    n = m.n
    let items = [i for i in 0..n]
    let entry = Entry { items, data: "12345678".repeat(n) }
    xs = items
    buffer = entry.data
    counts = {i: i for i in items}
    lists = {0: items, 1: items}
    entries = {"a": entry, "b": entry}
    jobs = [entry, entry]
    wides = [Wide { entry }]
    store = Store { counts, log: items }
    outer = Outer { store }
    shape = Shape.Items(items)
    maybe = some(items)
    pair = (items, 0)
    for i in items { deadlines[i] = [] }
    deadlines[0] = items
}

proc entry_of(key: text) -> Entry { entries[key] }
proc find_entry(key: text) -> option<Entry> { entries.get(key) }
fn scrambled(a: int) -> int { (((((a * 3 + 1) % 7 * 3 + 1) % 7 * 3 + 1) % 7 * 3 + 1) % 7 * 3 + 1) % 7 }
proc scrambled_list(a: int) -> list<int> { lists[scrambled(scrambled(scrambled(scrambled(a)))) % 2] }
proc log() -> list<int> { store.log }
proc tick() { store.clock += 1 }
proc note(items: list<int>) { store.other.push(items.len()) }
proc note_deeply(items: list<int>, depth: int) { if depth > 0 { note_deeply(items, depth - 1) } else { ys.push(items[0]) } }
proc counted(depth: int) -> int { if depth > 0 { counted(depth - 1) } else { counts.len() } }
fn fill_in(var data: text) { if data.is_empty() { data += "a" } }
fn empty_entry(depth: int) -> Entry { if depth > 0 { empty_entry(depth - 1) } else { Entry {} } }
proc put(key: text, entry: Entry) { archive[key] = entry }
proc take(key: text) -> Entry {
    let entry = entries[key]
    entries.remove(key)
    entry
}
fn items_of(entry: Entry) -> list<int> { entry.items }
fn longer(a: list<int>, b: list<int>) -> list<int> { if a.len() >= b.len() { a } else { b } }
fn ticked(old: Store) -> Store { Store { ..old, clock: old.clock + 1 } }
fn with(items: list<int>, item: int) -> list<int> {
    var result = items
    result.push(item)
    result
}
fn try_push(var items: list<int>, depth: int) {
    if depth > 0 { try_push(items, depth - 1) }
    attempt {
        items.push(1)
        assert depth == 0
    }
}
fn write(var out: bytes, depth: int) { if depth > 0 { write(out, depth - 1) } else { out += b"12345678" } }
"#;

/// Reading a part of a value.
const READS: &[&str] = &[
    "if lists.get(0).is_some() { out = 1 }",
    "out = lists.get(0).get_or([]).len()",
    "out = lists.get_or(0, []).len()",
    "out = lists.get_or(7, xs).len()",
    "let found = lists.get(0); if found.is_some() { out = found.get_or([]).len() }",
    "if let some(job) = jobs.get(1) { out = job.items.len() }",
    "if let some(job) = jobs.first() { out = job.data.len() }",
    "if let some(wide) = wides.last() { out = wide.entry.items[3] }",
    "out = jobs.get_or(0, Entry {}).items.len()",
    "if let some(job) = jobs.find(job => job.version == 0) { out = job.items.len() }",
    "out = maybe.get_or([]).len()",
    "let (items, _) = pair; out = items.len()",
    "let both = (xs, lists[0]); out = both.0.len() + both.1.len()",
    "match (shape, maybe) { (Shape.Items(a), some(b)) => { out = a.len() + b.len() }, _ => {} }",
    "out = entry_of(\"a\").items.len()",
    "if let some(entry) = find_entry(\"a\") { out = items_of(entry).len() }",
    "out = longer(log(), ys).len()",
    "out = scrambled_list(0).len() + scrambled_list(one).len()",
    "let found = lists.get(0); if let some(a) = found { out = a.len() }; if let some(b) = found { out += b[0] }",
    "var best = jobs[0]; for job in jobs { if job.version >= best.version { best = job } }; out = best.items.len()",
    "out = sum(entry.items.len() for _, entry in entries)",
    "out = [job.version for job in jobs if job.items.len() > 0].len()",
    "if any(items.len() > 0 for items in lists.values()) and all(x < 0 for x in xs) { out = 1 }",
    "let items = attempt { lists[one] } else { ys }; out = items.len()",
    "out = counts.keys().len() + lists.values().len() + entries.entries().len() + deadlines.keys().len()",
    "if not counts.keys().is_empty() and n - 1 in counts.keys() { out = 1 }",
    "out = xs[1..].len()",
    "for k in counts.keys() { out = k; break }",
    "for i, items in lists.values() { out += i + items.len() }",
    "for (_, entry) in entries.entries() { out += entry.items.len() }",
    "for x in xs[1..] { out = x; break }",
    "for x in xs.reversed() { out = x; break }",
];

/// Reading a value, and changing it or something near it.
const READS_AND_WRITES: &[&str] = &[
    "if let some(items) = lists.get(0) { if items.len() > 0 { lists[0].push(1) } }",
    "let some(entry) = entries.get(\"a\") else { return }; out = entry.items.len(); entries[\"a\"].items.push(out)",
    "let entry = entries[\"a\"]; entries[\"a\"].version += 1; out = entry.items.len()",
    "let entry = entries[\"a\"]; entries[\"a\"].items.push(1); out = entry.data.len()",
    "let old = store; store.other.push(1); out = old.log.len()",
    "let items = outer.store.log; outer.store.other.push(1); outer.name = \"x\"; out = items.len()",
    "let items = xs; if one == 0 { xs.clear(); return }; out = items.len()",
    "match shape { Shape.Items(items) if items.len() > 0 => { out = items[0]; ys.push(out) }, _ => { shape = Shape.Nothing } }",
    "if let Shape.Items(var items) = shape { items.push(1) }",
    "if let some(var items) = maybe { items.push(items.len()) }",
    "while let some(job) = jobs.last() and job.version < 2 { jobs[1].version += job.items.len() }",
    "let items = log(); tick(); out = items.len()",
    "note(store.log)",
    "note_deeply(xs, 1)",
    "xs.push(xs.len() + xs[0])",
    "lists[0].push(lists.get_or(0, []).len())",
    "store = { ..store, clock: 1 }",
    "store = Store { ..store, log: store.other, other: store.log }",
    "store = Store { counts: store.counts, log: store.log, other: [1], clock: 2 }",
    "outer = { ..outer, store: { ..outer.store, clock: 1 } }",
    "entries[\"a\"] = { ..entries[\"a\"], version: 2 }",
    "let job = jobs[one]; jobs[1] = { ..jobs[1], version: job.version + 1 }",
    "if let some(entry) = entries.get(\"a\") { entries[\"a\"] = { ..entry, version: entry.version + 1 } }",
    "store = ticked(store)",
    "xs = xs + [1]",
    "lists[0] = lists[0] + [1] + [2]",
    "xs.extend([1, 2]); xs += ys",
    "attempt { xs.push(1); store.log.push(1); fail }",
    "try_push(xs, 1)",
    "lists.entry(0, []).push(1)",
    "lists.entry(0, []) += [lists.entry(1, []).len()]",
    "entries.entry(\"a\", Entry {}).data += \"more\"",
];

/// Loops that change what they go over.
const LOOPS: &[&str] = &[
    "for k in counts { counts.remove(k); break }",
    "for k in store.counts { store.clock += k; store.other.push(k); break }",
    "for k in store.counts { tick(); break }",
    "for x in xs { if x == 2 { xs.push(x); break } }",
    "for k, v in counts { if v > 2 { break }; counts.remove(k) }",
    "for k, v in counts { if v > 2 { break }; counts[k] = v + 1 }",
    "for k in counts.keys() { if k > 2 { break }; counts.remove(k) }",
    "for i, x in xs { if x > 2 { break }; xs[i] = 0 }",
    "for k in lists { lists[k].push(1) }",
    "for k, items in lists { let length = items.len(); lists[k].push(length) }",
    "for k in lists { lists[k + 2] = [] }",
    "for key, entry in entries { entries[key].version = entry.items.len() }",
    "for k in deadlines.range(1, 4) { deadlines.remove(k) }",
    "for k, items in deadlines.before(3).reversed() { if items.is_empty() { deadlines.remove(k) } }",
    "for k in deadlines.before(3) { deadlines[k + n] = [] }",
];

/// Moving a value within the state.
const MOVES: &[&str] = &[
    "ys = xs; xs = []",
    "ys = xs; xs.clear()",
    "other_buffer = buffer; buffer = \"\"",
    "let old = xs; xs = []; ys = old",
    "let old = xs; xs = lists[0]; lists[0] = old",
    "let old = lists[0]; lists[0] = lists[1]; lists[1] = old",
    "let old = jobs[0]; jobs[0] = jobs[1]; jobs[1] = old",
    "var i = 0; i += one - 1; let old = jobs[i]; jobs[i] = jobs[i + 1]; jobs[i + 1] = old; out = old.version",
    "store.other = store.log; store.log = []",
    "archive[\"c\"] = entries[\"a\"]; entries.remove(\"a\")",
    "entries[\"c\"] = entries[\"a\"]; entries.remove(\"a\")",
    "let key = one - 1; lists.insert(5, lists[key]); lists.remove(key)",
    "let entry = entries[\"a\"]; entries.remove(\"a\"); entries[\"c\"] = entry",
    "let some(items) = lists.get(0) else { return }; lists.remove(0); lists[5] = items",
    "if let some(items) = lists.get(0) and 5 not in lists { lists[5] = items; lists.remove(0) }",
    "archive[\"c\"] = Entry { ..entries[\"a\"], version: 1 }; entries.remove(\"a\")",
    "put(\"c\", take(\"a\"))",
    "put(\"c\", entries[\"a\"]); entries.remove(\"a\")",
    "done.push(jobs.remove(0))",
    "if let some(job) = jobs.pop() { done.push(job) }",
    "while let some(job) = jobs.pop_front() { done.push_front(job); out += job.items.len() }",
    "let some(wide) = wides.pop() else { return }; archive[\"c\"] = wide.entry; out = wide.a",
    "if let some(job) = jobs.pop() { ys = job.items; other_buffer = job.data }",
    "if let some(items) = maybe { ys = items; maybe = none }",
    "done.push(Entry { items: xs }); xs = []",
    "var entry = entries[\"a\"]; entry.items.push(1); entries[\"a\"] = entry",
    "var entry = entries[\"a\"]; entry.items.push(1); note_deeply(xs, 1); entries[\"a\"] = entry",
    "var entry = entries[\"a\"]; entry.items.push(1); out = counted(1); entries[\"a\"] = entry",
    "var key = \"\"; key += \"a\"; let entry = entries[key]; entries.remove(key); archive[key] = entry",
    "var at = (0, 1); at.1 -= 1; let items = lists[at.1]; lists.remove(at.1); lists[2] = items",
    "var entry = Entry {}; for i in 0..2 { out += entry.data.len(); fill_in(entry.data); entry = empty_entry(i) }",
    "var items = lists.get_or(0, []); items.push(1); lists[0] = items",
    "var job = jobs.remove(1); job.version += 1; done.push(job)",
    "xs = with(xs, 1)",
    "attempt { ys = xs; xs = []; fail }",
];

/// Rows whose work may grow in proportion to `n`, but not faster.
const LINEAR: &[&str] = &[
    "var text = \"\"; for _ in 0..n { text += \"12345678\" }; out = text.len()",
    "var text = \"\"; for i in 0..n { text = text + \"12345678\" + i.to_text(); out += text.len() }",
    "var data = b\"\"; for _ in 0..n { write(data, 1) }; out = data.len()",
    "var entry = Entry {}; for _ in 0..n { entry.data += \"12345678\" }; out = entry.data.len()",
    "var items: list<int> = []; for i in 0..n { items = items + [i] }; out = items.len()",
    "var items: list<int> = []; for i in 0..n { items = with(items, i) }; out = items.len()",
    "var items: list<int> = []; for i in 0..n { attempt { items.push(i); assert i % 2 == 0 } }; out = items.len()",
    "var own = Store { log: [i for i in 0..n] }; for _ in 0..n { own = ticked(own); own.log.push(1) }; out = own.clock",
    "var a = [i for i in 0..n]; var b = [0]; for _ in 0..n { let old = a; a = b; b = old; a.push(1); b.push(1) }; out = a.len()",
    "for _ in 0..n { buffer = buffer + \"12345678\" }",
];

/// Sends a message whose fields are numbers. Returns the work that it took.
pub(crate) fn send(
    process: &mut Process<Hardened>,
    program: &Program,
    name: &str,
    fields: &[i64],
) -> u64 {
    let record = program
        .message_record(program.find_message(name).unwrap())
        .unwrap();
    let (value, mut body) = (
        Value::Record(fields.iter().copied().map(Value::Int).collect()),
        Vec::new(),
    );
    wire::encode_value(&program.types, record, &value, &mut body).unwrap();
    let number = process.last_input().0 + 1;
    let header = Header {
        fingerprint: program.types.fingerprint(record),
        incarnation: 0,
        number,
        sender: b"test",
        destination: b"p",
    };
    let frame = frame::build(&header, &body).unwrap();
    let handled = process.handle(&Input::new(number, 0, &frame));
    assert!(
        matches!(handled, Ok(Handled::Done { .. })),
        "{name}: {handled:?}"
    );
    process.instructions_used()
}

/// Fails unless the work of each row on the large state is at most `factor` times that on the small one.
fn assert_growth(rows: &[&str], factor: u64) {
    let mut text = DECLARATIONS.to_string();
    for (number, row) in rows.iter().enumerate() {
        text += &format!(
            "message Row{number}\non Row{number} {{\nvar out = 0\n{row}\nreply Done {{ out }}\n}}\n"
        );
    }
    let source = SourceFile::new("costs.pasc", text);
    let program = program(&source);
    let (verified, options) = (Verified::new(&program).unwrap(), Options::reproducible("p"));
    let filled = SIZES.map(|n| {
        let mut process = Process::start_verified(verified, &options).unwrap();
        send(&mut process, &program, "Fill", &[n]);
        process.snapshot().unwrap()
    });
    let mut too_dear = Vec::new();
    for (number, row) in rows.iter().enumerate() {
        let [small, large] = filled.each_ref().map(|snapshot| {
            let recovery = Recovery::of_verified(verified, &options, snapshot).unwrap();
            let mut process = recovery.finish(Released::UpTo(0)).unwrap();
            send(&mut process, &program, &format!("Row{number}"), &[])
        });
        if large > factor * small {
            too_dear.push(format!("{small} and {large} instructions: {row}"));
        }
    }
    let mut warnings = pasc_lang::check(&source).unwrap();
    warnings.retain(|warning| warning.code == &codes::IMPLICIT_COPY);
    assert!(
        too_dear.is_empty() && warnings.is_empty(),
        "{}\n{}",
        too_dear.join("\n"),
        rendered(&source, &warnings)
    );
}

#[test]
fn reading_a_part_of_a_value_does_not_copy_it() {
    assert_growth(READS, 2);
}

#[test]
fn a_change_that_no_later_use_can_see_causes_no_copy() {
    assert_growth(READS_AND_WRITES, 2);
}

#[test]
fn a_loop_copies_no_more_than_it_reads() {
    assert_growth(LOOPS, 2);
}

#[test]
fn a_value_moves_in_constant_time() {
    assert_growth(MOVES, 2);
}

#[test]
fn building_a_value_step_by_step_takes_linear_time() {
    assert_growth(LINEAR, (SIZES[1] / SIZES[0]) as u64 * 3 / 2);
}
