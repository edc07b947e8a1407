//! Names that a program can declare, made from the names in a file.

use deunicode::deunicode;
use heck::{ToSnakeCase, ToUpperCamelCase};
use pasc_lang::SourceFile;
use pasc_traces::options::FieldOptions;
use std::collections::BTreeSet;
use std::sync::LazyLock;

const MAX_CHARS: usize = 80;

/// The words that the parser does not accept as the name of a field.
static RESERVED: LazyLock<BTreeSet<&str>> = LazyLock::new(|| {
    let is_refused = |word: &&str| {
        pasc_lang::format(&SourceFile::new(
            "field",
            format!("record R {{ {word}: int }}\nfn f(r: R) -> int {{ r.{word} }}\n"),
        ))
        .is_err()
    };
    pasc_lang::editor::keywords().filter(is_refused).collect()
});

fn ascii(name: &str) -> String {
    let mut text = deunicode(&String::from_iter(name.chars().take(MAX_CHARS)));
    text.truncate(MAX_CHARS);
    text
}

pub(super) fn field(column: &str) -> String {
    let name = ascii(column).to_snake_case();
    if !name.starts_with(char::is_alphabetic) {
        let prefix = match column.chars().next() {
            Some('+') => "plus",
            Some('-') => "minus",
            _ => "field",
        };
        return format!("{prefix} {name}").to_snake_case();
    }
    if RESERVED.contains(&*name) {
        name + "_"
    } else {
        name
    }
}

/// The field that the user's `--column` gives to a column, by its name or its position.
pub(super) fn given(
    options: &FieldOptions,
    column: &str,
    position: Option<usize>,
) -> Option<String> {
    let position = position.or_else(|| column.strip_prefix("column_")?.parse().ok());
    let is_source = |source: &str| {
        source.eq_ignore_ascii_case(column)
            || position.is_some_and(|position| source == position.to_string())
    };
    let (field, _) = options
        .columns
        .iter()
        .find(|(_, source)| is_source(source))?;
    field.rsplit('.').next().map(str::to_owned)
}

/// The name of a record or message.
pub(super) fn capitalised(name: &str) -> String {
    ascii(name).to_upper_camel_case()
}

/// Adds a name to those that are taken, with a number if it needs one.
pub(super) fn unique(name: &str, separator: &str, taken: &mut BTreeSet<String>) -> String {
    let mut candidate = name.to_owned();
    for number in 2.. {
        if taken.insert(candidate.clone()) {
            break;
        }
        candidate = format!("{}{separator}{number}", name.trim_end_matches('_'));
    }
    candidate
}
