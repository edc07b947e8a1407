//! Long slices share their bytes, and queries borrow their elements. Here each is followed by writes to its source, and by all kinds of reads.

use pasc_lang::SourceFile;

use crate::compare::{Builds, compare};

struct Subject {
    declarations: &'static str,
    /// The first and the last statements of each handler.
    frame: [&'static str; 2],
    /// What `$` stands for.
    places: &'static [&'static str],
    statements: &'static [&'static str],
}

const SLICES: Subject = Subject {
    declarations: r#"
record Holder { data: bytes = b"", count: int = 0 }
record Head big_endian { kind: u8, word: u32, tail: bytes }
state { one: bytes, two: bytes, holders: map<int, Holder>, hashed: set<bytes>, sorted: ordered_set<bytes>, seen: list<bytes> }
fn long(seed: int) -> bytes { "{seed} quick brown Foxes, and a lazy dog; ".repeat(14).to_bytes() }
fn behead(var data: bytes, depth: int) -> bytes { if depth > 0 { data = data[3..]; behead(data, depth - 1) } else { data[1..] } }
"#,
    frame: [
        "one = long(1); two = long(2); holders = {0: Holder { data: long(3) }}; hashed = {}; sorted = {}; seen = []
var local = long(4); local += b\"!\"; var part = $[5..]",
        "seen += [local, part]",
    ],
    places: &["one", "local", "holders[0].data"],
    statements: &[
        "$ = $[9..]",
        "$ = $[..$.len() - 3]",
        "$ = $[8..] + b\"end\"",
        "$ = part",
        "$ = long(5)",
        "$ = long(6).repeat(3)[1..]",
        "$ = b\"\"; $ += part",
        "$ += b\"more\"",
        "$ += part",
        "part = $[11..300]",
        "part = $[2..]",
        "part += b\"x\"; part += b\"y\"",
        "part = b\"<\" + part",
        "two = two[1..]",
        "two = $",
        "part = behead($, 2)",
        "if true { let old = $; $ = two; two = old }",
        "if true { let data = holders[0].data; holders.remove(0); holders[0] = Holder { data: long(7) }; part = data }",
        "attempt { $ = $[7..]; two = two[7..]; part += b\"lost\"; fail }",
        "attempt { $ = long(8); seen.push($[5..]); two = b\"\"; fail }",
        "part = attempt { $ += b\"kept\"; fail $[1..] + b\"z\" } else { b\"\" }",
        "hashed.insert($); sorted.insert(part); seen.push(encode((part in hashed, $ in sorted, $[5..] == part, part < $, $ <= two)))",
        "if true { let keys = {part, $}; seen.push(encode((keys.len(), part.repeat(1) in keys, $ in keys))) }",
        "seen.push(encode(($[17], part[255], $[3..10].be(), part.find(b\"dog\", 9), $.find_last(b\"Fox\"), part.ends_with(b\"; \"))))",
        "seen += [sha256($), part.to_text().to_upper().to_bytes(), $.to_text()[1..].trim().to_bytes(), [$, part].join(part)]",
        "if let some(head) = Head.unpack($) { seen.push(Head { ..head, tail: part }.pack()); part = head.tail }",
    ],
};

const QUERIES: Subject = Subject {
    declarations: r#"
use std.list
record Row { rank: int, name: text, items: list<int> }
state { rows: list<Row>, other: list<Row>, tables: map<int, list<Row>>, seen: list<bytes> }
fn made(seed: int) -> list<Row> { [Row { rank: (7 * i + seed) % 5, name: "row {i}", items: [seed, i] } for i in 0..6] }
fn higher(a: Row, b: Row) -> bool { a.rank > b.rank }
fn touch(var all: list<Row>, found: list<Row>, depth: int) -> bytes {
    if depth > 0 { return touch(all, found, depth - 1) }
    all[1].items.push(8)
    encode(found)
}
"#,
    frame: [
        "rows = made(1); other = []; tables = {0: made(2)}; seen = []
var local = made(3); local[1].name += \"!\"; var query = [row for row in $ if row.rank != 9]; var best = made(4)[0]",
        "seen.push(encode((local, query, best)))",
    ],
    places: &["rows", "local", "tables[0]"],
    statements: &[
        "query = $.sorted(by row => -row.rank)",
        "query = list.sort_by(query, higher)[..3]",
        "query = query.sorted() + $.reversed()",
        "query = [Row { ..row, rank: 0 } for row in query]",
        "query = [best, $[1], $[1]]",
        "query = made(5)",
        "best = query[1]",
        "$[1].rank += 1",
        "$[1].items[0] += 1",
        "$[1].items.push(7)",
        "$[1].name += \"?\"",
        "$[1] = query[0]",
        "$ = made(6)",
        "$ = query",
        "$ += query",
        "$ = $.filter(row => row.rank != 2)",
        "$.sort(by row => row.rank)",
        "$[1] = { ..$[1], items: $[1].items + [query[1].rank] }",
        "$ = if best.rank > 1 { $ + [best] } else { $ }",
        "tables[1] = tables.get_or(1, []) + query",
        "other = $; $ = made(7)",
        "if true { var row = $[1]; row.items.push(9); $[1] = row }",
        "if true { var own = query; own[1].items.push(6); other = own }",
        "for row in query { $[1].items.push(row.items.len()) }",
        "seen.push(touch($, query, 1))",
        "attempt { $[1].items.clear(); query = $[..3]; fail }",
        "query = attempt { $[1].items.push(5); fail $[..3] } else { [] }",
    ],
};

/// Runs every `step`th sequence of this length.
fn try_sequences(subject: &Subject, length: u32, step: usize) {
    let count = subject.statements.len();
    let numbers: Vec<usize> = (0..subject.places.len() * count.pow(length))
        .step_by(step)
        .collect();
    let mut errors = 0;
    for some in numbers.chunks(25) {
        let mut text = subject.declarations.to_owned();
        let mut inputs = Vec::new();
        for number in some {
            let [first, last] = subject.frame;
            let chosen: Vec<&str> = (0..length)
                .map(|digit| subject.statements[number / count.pow(digit) % count])
                .collect();
            let handler = format!(
                "message Go{number}\non Go{number} {{\n{first}\n{}\n{last}\n}}\n",
                chosen.join("\n")
            );
            text += &handler.replace('$', subject.places[number / count.pow(length)]);
            inputs.push(format!("send Go{number} from \"a\""));
        }
        let tally = compare(&SourceFile::new("shared.pasc", &text), &inputs, Builds::All)
            .unwrap_or_else(|difference| panic!("{text}\n{difference}"));
        assert_eq!(
            tally.inputs,
            inputs.len(),
            "{:?}",
            tally.unspecified.first()
        );
        errors += tally.errors;
    }
    assert!(
        errors <= numbers.len() / 10,
        "most sequences should run to their end"
    );
}

#[test]
fn a_sample_of_slices_and_queries_does_what_the_evaluator_does() {
    for subject in [SLICES, QUERIES] {
        try_sequences(&subject, 4, 20_011);
    }
}

#[test]
#[ignore = "second tier: slow"]
fn no_slice_sees_a_later_write() {
    try_sequences(&SLICES, super::longest(2), 1);
    try_sequences(&SLICES, 5, 20_011);
}

#[test]
#[ignore = "second tier: slow"]
fn no_query_sees_a_later_write() {
    try_sequences(&QUERIES, super::longest(2), 1);
    try_sequences(&QUERIES, 5, 20_011);
}
