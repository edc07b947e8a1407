//! Every way to take a part out of an empty literal and then change it.
//!
//! This code never runs, but the verifier must accept it. Otherwise the compiler falls back to unoptimised code.

use pasc_lang::SourceFile;

use crate::compare::{Builds, compare};

const DECLARATIONS: &str = "
fn set_of(value: ordered_set<(text, text)>) -> ordered_set<(text, text)> { value }
fn map_of(value: ordered_map<(text, text), (text, text)>) -> ordered_map<(text, text), (text, text)> { value }
fn sets_of(value: list<set<(text, text)>>) -> list<set<(text, text)>> { value }
";

/// Each declares `empty`, and then binds `part` in the block that `$` stands for.
const SOURCES: &[&str] = &[
    "empty = set_of({}); for part in empty $",
    "empty = set_of({}); for part in empty.reversed() $",
    "empty = set_of({}); for part in empty.skip(1).up_to((\"k\", \"k\")) $",
    "empty = set_of({}); for part in empty.to_list() $",
    "empty = map_of({}); for part, _ in empty.reversed() $",
    "empty = map_of({}); for _, part in empty.reversed() $",
    "empty = map_of({}); for part in empty.keys() $",
    "empty = map_of({}); for part in empty.values() $",
    "empty = map_of({}); if let some(part) = empty.get(pair) $",
    "empty = sets_of([]); for inner in empty { for part in inner $ }",
];

const CHANGES: &[&str] = &[
    "{ pair = part; pair.1 = pair.0 }",
    "{ var own = part; own.1 = own.0; pair = own }",
];

#[test]
fn changing_a_part_of_an_empty_literal_passes_the_verifier() {
    for source in SOURCES {
        for (keyword, change) in ["let", "var"]
            .iter()
            .flat_map(|it| CHANGES.iter().map(move |change| (it, change)))
        {
            let statements = source.replace('$', change);
            let text = format!(
                "{DECLARATIONS}
message Go {{ n: int }}
on Go(m) {{
    var pair = (m.n.to_text(), \"b\")
    {keyword} {statements}
}}
"
            );
            let inputs = ["send Go { n: 1 } from \"a\"".to_string()];
            let tally = compare(&SourceFile::new("empty.pasc", &text), &inputs, Builds::All)
                .unwrap_or_else(|it| panic!("{text}\n{it}"));
            assert_eq!((tally.inputs, tally.errors), (1, 0), "{text}");
        }
    }
}
