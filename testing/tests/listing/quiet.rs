//! Typical edits mark only the lines that they change. A plain line diff judges the files, as `git diff` would.

use crate::{compile, example, file_of, moved_to_end, replaced};
use similar::{ChangeTag, TextDiff};

/// An edit, and for each old line that it may mark, a part of that line.
struct Edit {
    old: &'static str,
    new: &'static str,
    may_mark: &'static [&'static str],
}

const fn edit(old: &'static str, new: &'static str, may_mark: &'static [&'static str]) -> Edit {
    Edit { old, new, may_mark }
}

/// Fails if an edit marks an old line that it should leave alone, or marks nothing at all.
fn assert_quiet(source: &str, edits: &[Edit]) {
    let before = file_of(&compile(source));
    let mut noise = Vec::new();
    for edit in edits {
        let after = file_of(&compile(&replaced(source, edit.old, edit.new)));
        assert_ne!(before, after, "{}", edit.new);
        let difference = TextDiff::from_lines(&before, &after);
        let removed = difference
            .iter_all_changes()
            .filter(|change| change.tag() == ChangeTag::Delete);
        let needless: String = removed
            .map(|change| change.value())
            .filter(|line| !edit.may_mark.iter().any(|part| line.contains(part)))
            .collect();
        if !needless.is_empty() {
            noise.push(format!("{:?} marks:\n{needless}", edit.new));
        }
    }
    let lines: usize = noise.iter().map(|marks| marks.lines().count() - 1).sum();
    assert!(
        noise.is_empty(),
        "{}\n{} of {} edits mark {lines} lines",
        noise.join("\n"),
        noise.len(),
        edits.len()
    );
}

#[test]
fn a_new_branch_only_adds_lines() {
    let edits = [
        // After a branch, the optimiser no longer needs the copy of `hold`.
        edit(
            "    add(held, hold.payer",
            "    assert issued != 77\n    add(held, hold.payer",
            &["hold = copy", "hold#2 = copy"],
        ),
        edit(
            "    last_hold += 1\n",
            "    assert m.amount < 1000\n    last_hold += 1\n",
            &[],
        ),
        edit(
            "on Pay(m) {\n",
            "on Pay(m) {\n    if m.amount > 500 { return }\n",
            &[],
        ),
        edit(
            "    issued -= m.amount\n",
            "    if issued > 9 { last_hold += 2 } else { last_hold += 3 }\n    issued -= m.amount\n",
            &[],
        ),
        edit(
            "    holds.remove(id)\n",
            "    while issued > 99 { issued -= 7 }\n    holds.remove(id)\n",
            &[],
        ),
        edit(
            "    add(held, sender, m.amount)\n",
            "    if issued > 5 {\n        add(held, sender, m.amount)\n    }\n",
            &[],
        ),
        edit(
            "on Pay(m) {",
            "on Pay(m) when m.to == self { reply Refused { reason: \"no\" } }\non Pay(m) {",
            &[],
        ),
    ];
    assert_quiet(&example("ledger"), &edits);
}

#[test]
fn a_new_variable_only_adds_lines() {
    let edits = [
        edit(
            "    available: map",
            "    calls: int = 0\n    available: map",
            &[],
        ),
        edit(
            "    last_payout: int = 0\n",
            "    last_payout: int = 0\n    calls: int = 0\n",
            &[],
        ),
        edit("param bank", "param fee: int = 1\nparam bank", &[]),
        edit(
            "timer expiry(int)",
            "timer tick\non timer tick { issued += 0 }\ntimer expiry(int)",
            &[],
        ),
        edit(
            "    cancel expiry(m.hold)\n    settle(m.hold, sender)\n",
            "    let twice = last_payout * 2\n    cancel expiry(m.hold)\n    settle(m.hold, sender)\n    last_payout = twice\n",
            &[],
        ),
        edit(
            "on Issue or",
            "const primes: list<int> = [2, 3, 5]\nmessage Ask { n: int }\non Ask(m) { reply Ask { n: primes[m.n] + 9876543210 } }\non Issue or",
            &[],
        ),
    ];
    assert_quiet(&example("ledger"), &edits);
}

#[test]
fn a_new_field_marks_only_its_declaration() {
    let edits = [
        edit("record Hold { ", "record Hold { note: int = 0, ", &[]),
        edit("payee: address, ", "payee: address, note: int = 0, ", &[]),
        edit(
            "message Reserve { ",
            "message Reserve { note: int = 0, ",
            &["  Reserve {"],
        ),
        edit(
            "message Remit   { ",
            "message Remit { urgent: bool, ",
            &["  Remit {"],
        ),
        edit(
            "message Payout { ",
            "message Payout { kind: int = 0, ",
            &["  Payout {"],
        ),
        edit(
            "message Refused  { ",
            "message Refused { code: int = 7, ",
            &["  Refused {"],
        ),
    ];
    assert_quiet(&example("ledger"), &edits);
}

#[test]
fn a_changed_constant_or_operator_marks_only_its_instruction() {
    let edits = [
        edit(
            "issued += m.amount",
            "issued -= m.amount",
            &["| issued +=", " add "],
        ),
        edit("only {bank} may", "only {bank} can", &["may issue money"]),
        edit("duration = 7d", "duration = 8d", &["604800"]),
        edit(
            "m.seconds < 1 ",
            "m.seconds < 2 ",
            &["m.seconds < 1", "jump_less_immediate"],
        ),
    ];
    assert_quiet(&example("ledger"), &edits);
}

const SHAPES: &str = "
enum Mode { Off, Slow(int), Fast(text), Broken }
record Point { x: int, y: int }
record Line { from: Point, to: Point }
const corner: Point = Point { x: 2, y: 3 }
message Go { n: int }
state {
    mode: Mode = Mode.Off
    line: Line = Line { from: Point { x: 0, y: 0 }, to: Point { x: 0, y: 0 } }
    points: list<Point>
    named: map<text, Point>
    total: int = 0
}
fn depth(n: int) -> int { if n < 2 { return n }; depth(n - 2) + 1 }
on Go(m) {
    if m.n > 1 { total += m.n }
    if m.n > 2 { total += depth(m.n) }
    match mode {
        Mode.Broken => { total = 9 }
        Mode.Fast(name) => { total = named[name].y }
        _ => { mode = Mode.Fast(\"a\") }
    }
    for _, point in named { total += point.y }
    total += points[m.n].y
    points.push(line.to)
    var moved = named.get_or(\"b\", corner)
    moved.y += 4
    total += moved.y
}
";

#[test]
fn variants_nested_fields_loops_and_calls_are_not_renumbered() {
    let edits = [
        edit("Off, ", "Off, Idle, Paused(bool), ", &[]),
        edit("record Point { ", "record Point { z: int = 0, ", &[]),
        edit("record Line { ", "record Line { width: int = 0, ", &[]),
        edit(
            "    if m.n > 1",
            "    if m.n > 0 { total += 5 }\n    if m.n > 1",
            &[],
        ),
        edit(
            "total += m.n }",
            "total += m.n\n if m.n > 7 { total = 3 } }",
            &[],
        ),
        // With a second use of `point`, the compiler splits this load into two instructions.
        edit(
            "{ total += point.y }",
            "{ if point.x == 4 { continue }; total += point.y }",
            &["value.y]"],
        ),
        edit("{ if n < 2", "{ assert n < 99; if n < 2", &[]),
        edit(
            "    if m.n > 2 { total += depth(m.n) }",
            "    let kept = total * 3\n    if m.n > 2 { total += depth(m.n) }\n    total = kept",
            &[],
        ),
    ];
    assert_quiet(SHAPES, &edits);
}

#[test]
fn moving_a_declaration_changes_nothing() {
    let source = example("ledger");
    let before = file_of(&compile(&source));
    for words in [
        "on Show {",
        "on Pay(m) {",
        "on timer expiry",
        "proc settle",
        "invariant \"no money",
        "message Issue ",
    ] {
        assert!(
            before == file_of(&compile(&moved_to_end(&source, words))),
            "{words}"
        );
    }
}

#[test]
fn rewrapping_a_line_changes_nothing() {
    let source = example("ledger");
    let before = file_of(&compile(&source));
    for (old, new) in [
        (
            "{ reply balance(sender) }",
            "{\n    reply balance(sender)\n}",
        ),
        (
            "{ payer: sender, payee: m.to, amount: m.amount }",
            "{\n payer: sender, // who\n payee: m.to,\n amount: m.amount,\n }",
        ),
        (
            "{ hold: id, amount: hold.amount }",
            "{\n hold: id\n amount: hold.amount\n }",
        ),
        (
            "max(last_payout + 1, now / 1us)",
            "max(\n last_payout +\n 1,\n now / 1us,\n )",
        ),
        (
            "holds and holds[m.hold].payee",
            "holds\n    and holds[m.hold]\n    .payee",
        ),
        ("expiry(m.hold)\n    settle", "expiry(m.hold); settle"),
        ("issued += m.amount", "issued+=m.amount"),
    ] {
        assert!(
            before == file_of(&compile(&replaced(&source, old, new))),
            "{new}"
        );
    }
}

#[test]
fn a_long_line_is_not_repeated_in_full() {
    let size = |calls: usize| {
        let terms = Vec::from_iter((0..calls).map(|number| format!("triple(m.n + {number})")));
        let source = format!(
            "message Go {{ n: int }}\nmessage Done {{ all: list<int> }}\nfn triple(n: int) -> int {{ n * 3 }}\n\
             on Go(m) {{ reply Done {{ all: [{}] }} }}",
            terms.join(", ")
        );
        file_of(&compile(&source)).len()
    };
    assert!(size(400) < 5 * size(100));
}
