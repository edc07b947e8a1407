//! The tables of costs in the language reference. Each operation in them runs on a small and on a large collection, and the
//! machine's count of its work must not grow faster than its row says.

use pasc_lang::SourceFile;
use pasc_vm::process::recovery::{Recovery, Released};
use pasc_vm::process::{Options, Process};
use pasc_vm::verify::Verified;

use crate::costs::send;
use crate::support::program;

/// The costs are averages, so the large size is not one at which a hash table needs a new block of buckets.
const SIZES: [i64; 2] = [64, 2000];

/// The names that the tables use. `x` is in no collection, and `key` is in the middle of each.
const DECLARATIONS: &str = r#"
message Fill { n: int }

state {
    xs: list<text>
    ys: list<text>
    s: ORDERset<text>
    t: ORDERset<text>
    m: ORDERmap<text, int>
    more: ORDERmap<text, int>
    x: text = "x"
    key: text
    i: int = 3
    k: int = 4
}

on Fill(fill) {
    xs = [(10_000 + j * 37 % fill.n).to_text() for j in 0..fill.n]
    ys = ["y{j}" for j in 0..k]
    s = {y for y in xs}
    t = {y for y in ys}
    m = {y: 0 for y in xs}
    more = {y: 0 for y in ys}
    key = (10_000 + fill.n / 2).to_text()
}

/// Keeps the compiler from dropping a value.
proc keep<T>(value: T, depth: int) { if depth > 0 { keep(value, depth - 1) } else { send "test", Fill { n: 0 } } }
"#;

/// The rows of the table whose header begins with `title`: the operations, and the cells after them.
fn table(title: &str) -> Vec<(Vec<&'static str>, Vec<&'static str>)> {
    include_str!("../../../../docs/reference/language.md")
        .lines()
        .skip_while(|line| !line.starts_with(title))
        .skip(2)
        .take_while(|line| line.starts_with('|'))
        .map(|line| {
            let mut cells = line.split('|').skip(1).map(str::trim);
            let operations = cells.next().unwrap().split('`').skip(1).step_by(2);
            (operations.collect(), cells.collect())
        })
        .collect()
}

const LISTS: &str = "| list | steps |";
const MAPS: &str = "| set `s` or map `m` | steps |";

/// By how much a cost grows from the small size to the large one.
fn growth(cost: &str) -> f64 {
    let [small, large] = SIZES.map(|n| n as f64);
    let logarithm = large.log2() / small.log2();
    match cost {
        "1" | "*k*" => 1.0,
        "log *n*" | "*k* log *n*" | "log *n* + *k*" | "log *n* + *k* log *k*" => logarithm,
        "*n*" => large / small,
        "*n* log *n*" => large / small * logarithm,
        _ => panic!("unknown cost: {cost}"),
    }
}

fn assert_column(title: &str, column: usize, order: &str) {
    let mut text = DECLARATIONS.replace("ORDER", order);
    let declarations = text.clone();
    let mut rows = Vec::new();
    for (operations, costs) in table(title) {
        for code in operations.into_iter().filter(|_| !costs[column].is_empty()) {
            let handler =
                |body: &str| format!("message Row{0}\non Row{0} {{ {body} }}\n", rows.len());
            let as_value = handler(&format!("keep({code}, 0)"));
            let trial = SourceFile::new("growth.pasc", format!("{declarations}{as_value}"));
            text += &pasc_lang::compile(&trial).map_or_else(|_| handler(code), |_| as_value);
            rows.push((code, costs[column]));
        }
    }
    assert!(rows.len() > 30, "{rows:?}");
    let program = program(&SourceFile::new("growth.pasc", text));
    let (verified, options) = (Verified::new(&program).unwrap(), Options::reproducible("p"));
    let filled = SIZES.map(|n| {
        let mut process = Process::start_verified(verified, &options).unwrap();
        send(&mut process, &program, "Fill", &[n]);
        process.snapshot().unwrap()
    });
    let mut too_dear = Vec::new();
    for (number, (code, cost)) in rows.into_iter().enumerate() {
        let [small, large] = filled.each_ref().map(|snapshot| {
            let recovery = Recovery::of_verified(verified, &options, snapshot).unwrap();
            let mut process = recovery.finish(Released::UpTo(0)).unwrap();
            send(&mut process, &program, &format!("Row{number}"), &[]) as f64
        });
        if large > 1.5 * growth(cost) * small {
            too_dear.push(format!("{code} costs {cost}, but took {small} and {large}"));
        }
    }
    assert!(too_dear.is_empty(), "{too_dear:#?}");
}

#[test]
fn lists_cost_what_the_reference_says() {
    assert_column(LISTS, 0, "");
}

#[test]
fn sets_and_maps_cost_what_the_reference_says() {
    assert_column(MAPS, 0, "");
}

#[test]
fn ordered_sets_and_maps_cost_what_the_reference_says() {
    assert_column(MAPS, 1, "ordered_");
}

#[test]
fn every_method_of_a_collection_has_a_cost() {
    let methods = include_str!("../../../src/typing/method_table.rs");
    let [lists, maps, options] =
        ["const LIST", "const SET", "const OPTION"].map(|name| methods.find(name).unwrap());
    for (title, rows) in [
        (LISTS, &methods[lists..maps]),
        (MAPS, &methods[maps..options]),
    ] {
        let operations: String = table(title).into_iter().flat_map(|row| row.0).collect();
        for name in rows.split('"').skip(1).step_by(2) {
            assert!(operations.contains(&format!(".{name}(")), "{name}");
        }
    }
}
