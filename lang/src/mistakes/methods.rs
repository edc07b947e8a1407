//! Methods that other languages have under other names. The right hint depends on the receiver's type.

use super::around::{Around, is_word};
use crate::diagnostics::{Edit, Hint};

const LISTS: &[&str] = &["list"];
const SETS: &[&str] = &["set", "ordered_set"];
const MAPS: &[&str] = &["map", "ordered_map"];
const OPTIONS: &[&str] = &["option"];
const TEXTS: &[&str] = &["text"];
const STRINGS: &[&str] = &["text", "bytes"];
const LISTS_AND_SETS: &[&str] = &["list", "set", "ordered_set"];
const SETS_AND_MAPS: &[&str] = &["set", "ordered_set", "map", "ordered_map"];
const COLLECTIONS: &[&str] = &["list", "set", "ordered_set", "map", "ordered_map"];
const SIZED: &[&str] = &[
    "list",
    "set",
    "ordered_set",
    "map",
    "ordered_map",
    "text",
    "bytes",
];
const SLICED: &[&str] = &["list", "text", "bytes"];
const FRACTIONS: &[&str] = &["float", "Decimal"];
const EXACT: &[&str] = &["int", "Decimal"];
const DURATIONS: &[&str] = &["duration"];
const PRINTED: &[&str] = &["int", "float", "Decimal", "bool", "duration", "address"];

type Row = (&'static [&'static str], &'static str, &'static str);

/// The types of the receiver, the foreign names with spaces between them, and the hint. In a hint, `xs` is the receiver.
#[rustfmt::skip]
pub(super) const METHODS: &[Row] = &[
    (SIZED, "length size count Len len_ Length Count", "use `.len()` for the number of elements"),
    (SIZED, "isEmpty empty is_none", "use `.is_empty()`"),
    (LISTS, "add push_back Add", "use `.push(x)`"),
    (SETS, "append push push_back Add put", "use `.insert(x)`"),
    (MAPS, "put set store add push", "use `.insert(key, value)`, or assign to the entry: `xs[key] = value`"),
    (LISTS, "put set", "assign to the element: `xs[i] = x`"),
    (STRINGS, "append push push_str concat add", "use `xs += more`"),
    (COLLECTIONS, "append_all addAll add_all update merge concat", "use `.extend(more)`"),
    (LISTS_AND_SETS, "has includes exists", "use `.contains(x)`, or `x in xs`"),
    (MAPS, "contains has includes containsKey exists has_key", "use `.contains_key(key)`, or `key in xs`"),
    (STRINGS, "has includes", "use `.contains(more)`"),
    (SETS_AND_MAPS, "delete erase del discard unset", "use `.remove(key)`"),
    (LISTS, "delete erase del discard remove_at remove_all", "use `xs.retain(y => y != x)` to remove a value, or `xs.remove(i)` to remove by index"),
    (MAPS, "take remove_entry", "use `.pop(key)`, which removes the entry and returns its value"),
    (LISTS, "sort_by sort_by_key sortBy Sort order", "use `xs.sort()` or `xs.sort(by y => -y)`; `xs.sorted()` returns a new list"),
    (LISTS, "sorted_by sortedBy", "use `xs.sorted(by y => -y)`"),
    (SETS, "sort Sort order", "use `xs.sorted()`, which returns a list"),
    (MAPS, "sorted sort sorted_by sort_by", "use `xs.entries().sorted()` for the pairs by key, or `xs.entries().sorted(by pair => pair.1)` by value"),
    (LISTS, "min_by min_by_key minBy max_by max_by_key maxBy", "use `xs.min(by y => -y)` or `xs.max(by y => -y)`"),
    (LISTS, "reverse", "write `xs = xs.reversed()`"),
    (LISTS, "indexOf index position", "use `.index_of(x)`, which returns an option"),
    (LISTS, "flat_map flatMap collect select where", "use a comprehension: `[2 * y for y in xs if y > 0]`"),
    (SETS, "map filter flat_map flatMap collect select where", "use a comprehension: `{2 * y for y in xs if y > 0}`"),
    (MAPS, "map filter map_values select where", "use a comprehension: `{k: 2 * v for k, v in xs if v > 0}`"),
    (LISTS_AND_SETS, "reduce fold foldl inject aggregate", "use `sum(2 * y for y in xs)`, or a `for` loop that updates a `var`"),
    (LISTS_AND_SETS, "for_each forEach each iter into_iter", "use a loop: `for y in xs { … }`"),
    (LISTS, "enumerate", "use a loop: `for index, y in xs { … }`"),
    (MAPS, "for_each forEach each iter into_iter items iteritems", "loop over the map: `for k, v in xs { … }`"),
    (LISTS_AND_SETS, "any some all every", "use `any(y > 0 for y in xs)` or `all(y > 0 for y in xs)`"),
    (SETS, "sum", "use `sum(xs)`"),
    (SETS, "min max", "use `min(xs)` or `max(xs)`"),
    (SLICED, "substring substr slice", "use a slice: `xs[a..b]`, which fails if an index is past the end"),
    (LISTS, "limit head", "use `.take(n)`"),
    (LISTS, "skip drop", "use `list.drop(xs, n)`, from `std.list`"),
    (TEXTS, "take", "use `text.take(xs, n)`, from `std.text`"),
    (TEXTS, "skip drop", "use `text.drop(xs, n)`, from `std.text`"),
    (&["bytes"], "take", "use a slice: `xs[..min(n, xs.len())]`"),
    (&["bytes"], "skip drop", "use a slice: `xs[min(n, xs.len())..]`"),
    (OPTIONS, "or_else getOrElse value_or", "use `.get_or(default)`"),
    (OPTIONS, "expect get", "use `xs.unwrap()`, which fails for `none`, or `if let some(y) = xs { … }`"),
    (OPTIONS, "is_empty isEmpty", "use `.is_none()`"),
    (MAPS, "getOrDefault get_or_default", "use `.get_or(key, default)`"),
    (MAPS, "setdefault or_insert computeIfAbsent putIfAbsent getOrPut", "use `.entry(key, default)`"),
    (PRINTED, "to_string toString to_str str String", "use `.to_text()`"),
    (STRINGS, "to_int toInt parse to_i", "use `.parse_int()`, which returns an option"),
    (STRINGS, "to_float toFloat to_f", "use `.parse_float()`, which returns an option"),
    (TEXTS, "upper to_uppercase toUpperCase", "use `.to_upper()`"),
    (TEXTS, "lower to_lowercase toLowerCase", "use `.to_lower()`"),
    (&["bytes"], "upper lower to_uppercase to_lowercase", "use `.to_ascii_upper()` or `.to_ascii_lower()`"),
    (TEXTS, "is_match test search regex like", r#"use `.matches(r"\d+")`, or `.captures(r"(\d+)")` for the groups"#),
    (TEXTS, "casefold fold_case eq_ignore_case equalsIgnoreCase", "to ignore case, compare `.to_upper()`, which also turns `ß` into `SS`"),
    (&["Date"], "strftime format", "put its fields into a text: `\"{xs.year}-{xs.month:02}\"`"),
    (TEXTS, "strip", "use `.trim()`"),
    (TEXTS, "format", "put values into a text with braces: `\"total: {total}\"`"),
    (TEXTS, "pad_left pad_right padStart padEnd ljust rjust zfill center", "use a format: `\"{xs:>8}\"` or `\"{xs:<8}\"`"),
    (FRACTIONS, "toFixed to_fixed format", "use a format: `\"{xs:.2}\"`"),
    (&["float"], "to_radians radians", "use `math.to_radians(xs)`, from `std.math`"),
    (&["float"], "to_degrees degrees", "use `math.to_degrees(xs)`, from `std.math`"),
    (&["float"], "log", "use `.ln()`, or `.log10()`"),
    (&["float"], "powf powi", "use `.pow(2.0)`"),
    (FRACTIONS, "trunc", "use `.to_int()`, which drops the fraction"),
    (&["int"], "floor ceil round trunc", "an `int` has no fraction; declare the variable as in `var amount: Decimal = 0`, or convert before you divide: `a.to_decimal() / b`"),
    (EXACT, "pow powi powf", "multiply for an exact result, as in `xs * xs`, or use `xs.to_float().pow(2.0)`"),
    (EXACT, "sqrt exp ln log2 log10 sin cos tan asin acos atan atan2", "only `float` has this method; convert the number first, as in `x.to_float().sqrt()`"),
    (TEXTS, "to_decimal parse_decimal toDecimal to_d", "use `decimal.parse(xs)`, from `std.decimal`, which returns an option"),
    (DURATIONS, "to_seconds seconds secs as_secs as_secs_f64 total_seconds toSeconds to_float to_int", "divide by a unit: `xs / 1s` gives whole seconds, and `(xs / 1us).to_float() / 1e6` keeps the fraction"),
    (DURATIONS, "to_millis millis as_millis to_milliseconds milliseconds toMillis to_ms", "divide by the unit: `xs / 1ms`"),
    (DURATIONS, "to_micros micros as_micros to_microseconds microseconds", "divide by the unit: `xs / 1us`"),
    (DURATIONS, "to_minutes minutes toMinutes", "divide by the unit: `xs / 1m`"),
    (DURATIONS, "to_hours hours toHours", "divide by the unit: `xs / 1h`"),
    (DURATIONS, "to_days days toDays", "divide by the unit: `xs / 1d`"),
    (DURATIONS, "abs", "use `max(xs, -xs)`"),
];

/// The receivers, the foreign names that mean exactly the same, and our method. The length of a text counts other units elsewhere.
#[rustfmt::skip]
const SYNONYMS: &[Row] = &[
    (COLLECTIONS, "length size Length", "len"),
    (SIZED, "isEmpty", "is_empty"),
    (LISTS, "add push_back Add", "push"),
    (SETS, "append push Add", "insert"),
    (LISTS_AND_SETS, "has includes", "contains"),
    (MAPS, "has containsKey has_key", "contains_key"),
    (MAPS, "getOrDefault", "get_or"),
    (OPTIONS, "getOrElse value_or", "get_or"),
    (TEXTS, "strip", "trim"),
];

fn synonym(receiver: &str, name: &str, around: &Around) -> Option<Edit> {
    let (_, _, method) = row(SYNONYMS, receiver, name)?;
    let call = if around.after.starts_with('(') {
        ""
    } else {
        "()"
    };
    around.replace(format!("{method}{call}"))
}

fn row(table: &'static [Row], receiver: &str, name: &str) -> Option<&'static Row> {
    let mut rows = table.iter();
    rows.find(|row| row.0.contains(&receiver) && row.1.split(' ').any(|it| it == name))
}

/// If the receiver is a variable or a field, the hint names it.
pub(super) fn hint(receiver: &str, name: &str, around: &Around) -> Option<Hint> {
    let (_, _, hint) = row(METHODS, receiver, name)?;
    let before = around.before;
    let start = before.trim_end_matches(|c| is_word(c) || c == '.');
    let written = before[start.len()..].trim_end_matches('.');
    let is_name = written.starts_with(|c: char| c.is_ascii_lowercase());
    let placeholder = if SIZED.contains(&receiver) { "xs" } else { "x" };
    let hint = hint.replace("xs", if is_name { written } else { placeholder });
    Some(Hint::new(hint, synonym(receiver, name, around)))
}

/// Whether this is one of the methods without arguments that people take for a field.
pub(super) fn exists(receiver: &str, name: &str) -> bool {
    let receivers = match name {
        "len" | "is_empty" => SIZED,
        "clear" => COLLECTIONS,
        "keys" | "values" | "entries" => MAPS,
        "sorted" => LISTS_AND_SETS,
        "first" | "last" | "pop" | "sum" => LISTS,
        "is_some" | "is_none" | "unwrap" => OPTIONS,
        "to_text" => PRINTED,
        _ => return false,
    };
    receivers.contains(&receiver)
}
