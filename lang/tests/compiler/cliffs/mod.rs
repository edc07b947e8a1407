//! The search for cliffs: ordinary code whose cost grows faster than its author would expect. Each row of the files in this
//! folder runs at two sizes. Neither its instructions nor its temporary memory may grow faster than its label allows.
//!
//! A file starts with shared declarations, including a handler for `Fill { n }`. A row is `[label] statements`, and continues
//! on indented lines. Any declarations after a row belong to that row alone.
//!
//! | label | meaning |
//! | --- | --- |
//! | `1`, `log n`, `n`, `n log n`, `n²` | the row grows at most this fast, and gets no warning about a copy |
//! | a function, such as `list.zip` | the same, with the growth from `docs/reference/library-costs.md` |
//! | `W0006` | the row is slow, and gets this warning instead |
//!
//! A row assigns its result to `out`, or passes it to `keep`. To leave its preparations out, it runs `meter = remaining()`.

mod measure;

use std::collections::{BTreeMap, BTreeSet};

use pasc_lang::{Diagnostic, SourceFile, codes};

use self::measure::{SIZES, Used, measure};
use crate::support::{program, rendered};

const WARNING: &str = "W0006";

/// A cost may exceed its bound by this factor, which is too small to hide a logarithm.
const TOLERANCE: f64 = 1.5;

/// Lets a row that needs no memory at the small size take a few words at the large one.
const SPARE_BYTES: f64 = 64.0;

macro_rules! files {
    ($($test:ident: $file:literal,)+) => {
        const FILES: &[&str] = &[$(include_str!($file)),+];
        $(
            #[test]
            fn $test() {
                assert_no_cliffs(include_str!($file));
            }
        )+
    };
}

files! {
    consuming_a_value_from_either_end_is_linear: "consuming.txt",
    a_query_does_not_copy_what_it_does_not_read: "queries.txt",
    changing_a_growing_value_is_linear_or_gets_a_warning: "updates.txt",
    modules_for_collections_cost_what_the_reference_says: "library_collections.txt",
    modules_for_numbers_cost_what_the_reference_says: "library_numbers.txt",
    modules_for_protocols_cost_what_the_reference_says: "library_protocols.txt",
}

struct Row<'t> {
    label: &'t str,
    code: &'t str,
    declarations: &'t str,
}

/// The shared declarations of a file, and its rows.
fn parse(file: &str) -> (&str, Vec<Row<'_>>) {
    let mut parts = file.split("\n[");
    let shared = parts.next().unwrap();
    (shared, parts.map(parse_row).collect())
}

fn parse_row(text: &str) -> Row<'_> {
    let (label, rest) = text.split_once("] ").unwrap();
    let mut line_ends = rest.match_indices('\n').map(|(index, _)| index);
    let end = line_ends.find(|&index| !rest[index..].starts_with("\n "));
    let (code, declarations) = rest.split_at(end.unwrap_or(rest.len()));
    Row {
        label,
        code,
        declarations,
    }
}

/// A program in which the messages `Row0`, `Row1` and so on run the rows.
fn source(shared: &str, rows: &[Row<'_>]) -> SourceFile {
    let mut text = format!("{shared}\n{}", include_str!("meter.txt"));
    for (number, row) in rows.iter().enumerate() {
        text += &format!(
            "message Row{number}
on Row{number} {{
    var out = 0
    var meter = remaining()
    {}
    let final_meter = remaining()
    reply Used {{ instructions: meter.0 - final_meter.0, temporary_bytes: meter.1 - final_meter.1, out }}
}}{}\n",
            row.code, row.declarations
        );
    }
    SourceFile::new("cliffs.pasc", text)
}

fn copy_warnings(source: &SourceFile) -> Vec<Diagnostic> {
    let mut found =
        pasc_lang::check(source).unwrap_or_else(|errors| panic!("{}", rendered(source, &errors)));
    found.retain(|warning| warning.code == &codes::IMPLICIT_COPY);
    found
}

/// The growth that the reference states for each function, such as `n` for `list.zip`.
fn documented_growth() -> BTreeMap<String, String> {
    let page = include_str!("../../../../docs/reference/library-costs.md");
    let mut growth = BTreeMap::new();
    for line in page.lines().filter(|line| line.starts_with("| `")) {
        let plain = line.replace(['`', '*'], "");
        let cells: Vec<&str> = plain.split('|').map(str::trim).collect();
        for function in cells[2].split(", ") {
            growth.insert(format!("{}.{function}", cells[1]), cells[3].to_owned());
        }
    }
    growth
}

fn is_within(growth: &str, small: &Used, large: &Used) -> bool {
    let [few, many] = SIZES.map(|n| n as f64);
    let factor = match growth {
        "1" => 1.0,
        "log n" => many.log(few),
        "n" => many / few,
        "n²" => (many / few).powi(2),
        "n log n" => many / few * many.log(few),
        _ => panic!("`{growth}` is neither a growth class nor a function in the reference"),
    };
    let bound = |cost: i64| TOLERANCE * factor * cost as f64;
    bound(small.instructions) >= large.instructions as f64
        && bound(small.temporary_bytes) + SPARE_BYTES >= large.temporary_bytes as f64
}

fn assert_no_cliffs(file: &str) {
    let (shared, rows) = parse(file);
    let (slow, fast): (Vec<_>, Vec<_>) = rows.into_iter().partition(|row| row.label == WARNING);
    let fast_source = source(shared, &fast);
    let warnings = copy_warnings(&fast_source);
    let documented = documented_growth();
    let mut failures = Vec::new();
    for (row, costs) in fast.iter().zip(measure(&program(&fast_source), fast.len())) {
        let growth = documented.get(row.label).map_or(row.label, String::as_str);
        let problem = match costs {
            [Ok(small), Ok(large)] if is_within(growth, &small, &large) => continue,
            [Ok(small), Ok(large)] => format!("grows from {small:?} to {large:?}"),
            [Err(error), _] | [_, Err(error)] => error,
        };
        failures.push(format!("[{growth}] {}\n    {problem}", row.code));
    }
    for row in &slow {
        if copy_warnings(&source(shared, std::slice::from_ref(row))).is_empty() {
            failures.push(format!("[{WARNING}] {}\n    gets no warning", row.code));
        }
    }
    if !warnings.is_empty() {
        failures.push(rendered(&fast_source, &warnings));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// The functions of the standard library that have a comment, and no `_` in front.
fn public_functions() -> BTreeSet<String> {
    let mut functions = BTreeSet::new();
    for module in pasc_stdlib::names() {
        let text = pasc_stdlib::module(module).unwrap();
        for (above, line) in text.lines().zip(text.lines().skip(1)) {
            if let Some(("fn" | "proc", signature)) = line.split_once(' ')
                && above.starts_with("///")
                && !signature.starts_with('_')
            {
                let name = signature.split(['<', '(']).next().unwrap();
                functions.insert(format!("{module}.{name}"));
            }
        }
    }
    functions
}

#[test]
fn every_function_of_the_library_has_a_cost_and_a_row() {
    let public = public_functions();
    let documented: BTreeSet<String> = documented_growth().into_keys().collect();
    let differing = &public ^ &documented;
    assert!(
        differing.is_empty(),
        "update docs/reference/library-costs.md: {differing:?}"
    );
    let rows = FILES.iter().flat_map(|&file| parse(file).1);
    let measured: BTreeSet<String> = rows
        .filter(|row| row.code.contains(&format!("{}(", row.label)))
        .map(|row| row.label.to_owned())
        .collect();
    let missing = &public - &measured;
    assert!(missing.is_empty(), "add rows for {missing:?}");
}
