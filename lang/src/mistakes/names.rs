//! Names that other languages have and this one does not.

use super::around::{Around, is_path, word_at_start};
use super::{edits, methods};
use crate::diagnostics::{Cause, Diagnostic, Edit, Hint, codes};

/// What stands for null.
pub(super) const NO_VALUE: &str =
    "there is no null; use an `option<T>`, which is `none` or `some(x)`";

/// What stands for a constructor of `Decimal`.
pub(crate) const MAKE_DECIMAL: &str = "write a literal, as in `let price: Decimal = 19.99`, or convert with `decimal.parse(t)` or `n.to_decimal()`";

/// What stands for constants such as `f64::MAX`.
pub(super) const FLOAT_LIMITS: &str = "write `let infinity: float = 1.0 / 0.0`, and the largest finite `float` is `1.7976931348623157e308`";
pub(super) const INT_LIMITS: &str =
    "an `int` ranges from `-9223372036854775808` to `9223372036854775807`";

/// Types under other names.
pub(super) const TYPES: &[(&[&str], &str)] = &[
    (
        &["string", "String", "str", "varchar", "char"],
        "the type for text is `text`",
    ),
    (
        &[
            "integer", "Integer", "long", "short", "i32", "i64", "u8", "u32", "u64", "int64",
            "number", "uint", "usize",
        ],
        "the type for numbers is `int`",
    ),
    (
        &["boolean", "Boolean"],
        "the type for `true` and `false` is `bool`",
    ),
    (
        &["Float", "double", "f32", "f64", "real"],
        "the type for fractions is `float`",
    ),
    (
        &["decimal", "money", "Money", "BigDecimal", "numeric"],
        "the type for exact fractions is `Decimal`, which needs `use std.decimal`",
    ),
    (
        &["deque", "Deque", "VecDeque", "queue", "Queue"],
        "use a `list<T>`, which has `push_front` and `pop_front`",
    ),
    (
        &[
            "BTreeMap",
            "TreeMap",
            "SortedMap",
            "sorted_map",
            "OrderedMap",
        ],
        "the type for maps in the order of their keys is `ordered_map<K, V>`",
    ),
    (
        &[
            "BTreeSet",
            "TreeSet",
            "SortedSet",
            "sorted_set",
            "OrderedSet",
        ],
        "the type for sets in ascending order is `ordered_set<T>`",
    ),
    (
        &[
            "array", "Array", "vec", "Vec", "vector", "List", "seq", "slice",
        ],
        "the type for sequences is `list<T>`",
    ),
    (
        &[
            "dict", "Dict", "hashmap", "HashMap", "Map", "object", "table",
        ],
        "the type for tables is `map<K, V>`",
    ),
    (
        &["Set", "hashset", "HashSet"],
        "the type for sets is `set<T>`",
    ),
    (
        &["byte", "blob", "buffer", "Bytes"],
        "the type for binary data is `bytes`",
    ),
    (
        &["time", "timestamp", "Time", "Duration", "instant", "date"],
        "the type for times is `duration`",
    ),
    (
        &["node", "pid", "process", "peer", "Address"],
        "the type for processes is `address`",
    ),
    (
        &["void", "unit"],
        "leave out `->` and the type if nothing is returned",
    ),
    (
        &["any", "Any"],
        "every value has one type; use an `enum` to allow several",
    ),
    (
        &["Option", "Optional", "optional", "maybe", "Maybe"],
        "the type for values that may be missing is `option<T>`",
    ),
];

/// Functions of other languages.
pub(super) const FUNCTIONS: &[(&[&str], &str)] = &[
    (
        &[
            "print", "println", "printf", "log", "console", "echo", "debug", "fmt", "trace", "puts",
        ],
        "write `debug(value)`, which prints in `pasc test`, `pasc run` and `pasc sim`",
    ),
    (
        &["rand", "randint", "rnd"],
        "use `random(n)` for a number from 0 to n - 1",
    ),
    (
        &["sleep", "wait", "delay", "after", "setTimeout"],
        "handlers cannot wait; set a timer with `set name in 50ms` and handle it in `on timer name`",
    ),
    (&["len", "length", "size", "count"], "use `xs.len()`"),
    (
        &["Math"],
        "use the methods of `float`, such as `real.sqrt()` and `real.max(0)`; `std.math` has `math.pi`",
    ),
    (
        &[
            "abs", "sqrt", "floor", "ceil", "exp", "ln", "log2", "log10", "sin", "cos", "tan",
            "asin", "acos", "atan",
        ],
        "this is a method, so write it after the number, as in `real.abs()`",
    ),
    (&["pow"], "this is a method of `float`: `real.pow(2.0)`"),
    (&["clamp"], "this is a method: `x.clamp(a, b)`"),
    (
        &["round"],
        "for a `Decimal`, write `amount.round(2)`; for a `float`, write `real.round()`, or `(real * 100).round() / 100` for two places",
    ),
    (
        &["range"],
        "to count up by 1, use `a..b`, which excludes `b`; for another step, use `while` or compute the values: `[10 - 2 * i for i in 0..5]`",
    ),
    (
        &["enumerate"],
        "a loop over a list can name the index: `for i, x in xs { … }`",
    ),
    (
        &["sorted"],
        "this is a method: `xs.sorted()`, or `xs.sorted(by y => -y)` with a key",
    ),
    (
        &["set", "dict", "list"],
        "write `{}` for an empty set or map, and `[]` for an empty list; to convert a list, use `xs.to_set()`",
    ),
    (&["reversed"], "this is a method: `xs.reversed()`"),
    (&["zip"], "use `list.zip(xs, more)`, from `std.list`"),
    (
        &["panic", "throw", "raise", "error", "exit"],
        "use `assert condition, \"why\"` to fail, or `return` to leave a handler early",
    ),
    (
        &["str", "String", "to_string", "toString"],
        "use `x.to_text()`, or put the value into a text: `\"total: {total}\"`",
    ),
    (
        &["int", "parseInt", "atoi", "Number"],
        "use `.parse_int()` on a text, which returns an option, or `.to_int()` on a `float`",
    ),
    (
        &["float", "float64", "parseFloat"],
        "use `.to_float()` on an `int`, or `.parse_float()` on a text",
    ),
    (
        &["format", "sprintf", "concat"],
        "put values into a text with braces: `\"total: {total}\"`",
    ),
    (
        &["map", "filter"],
        "this is a method of lists, as in `xs.map(x => 2 * x)` and `xs.filter(x => x > 0)`",
    ),
    (
        &["time", "clock", "Date", "datetime", "now"],
        "use `now` without parentheses",
    ),
];

/// The hint for a diagnostic about a name, or a value.
pub(super) fn hint(diagnostic: &Diagnostic, text: &str, around: &Around) -> Option<Hint> {
    let code = diagnostic.code;
    let in_table = |table: &[(&[&str], &'static str)]| {
        let row = table.iter().find(|row| row.0.contains(&text));
        row.map(|row| row.1)
    };
    if code.is_about_names() && text == "Math" && around.after.starts_with('.') {
        in_table(FUNCTIONS).map(Hint::from)
    } else if code == &codes::RESERVED_NAME && text == "_" && around.first_word() == "expect" {
        Some("`expect` compares whole fields; leave this one out, and test it with `if let` after `let answer = expect …`".into())
    } else if code == &codes::UNKNOWN_TYPE {
        Some(Hint::new(in_table(TYPES)?, same_type(text, around)))
    } else if code == &codes::UNKNOWN_METHOD {
        methods::hint(receiver(diagnostic), text, around)
    } else if code == &codes::UNKNOWN_FIELD {
        field(diagnostic, text, around)
            .or_else(|| methods::hint(receiver(diagnostic), text, around))
    } else if code == &codes::UNKNOWN_FUNCTION {
        // The methods without arguments share a row.
        let hint = in_table(FUNCTIONS)?.replace(".abs()", &format!(".{text}()"));
        Some(Hint::new(hint, same_function(text, around)))
    } else if code == &codes::UNKNOWN_NAME {
        variable(text, around)
            .or_else(|| in_table(FUNCTIONS).map(Hint::from))
            .or_else(|| undeclared(diagnostic, text, around))
    } else if code == &codes::NOT_CHANGEABLE && text == "self" {
        of_state(around)
    } else if text.contains("--") && (code == &codes::UNUSED_VALUE || code == &codes::NOT_A_PLACE) {
        decrement(text, around)
    } else if code == &codes::MISMATCH {
        value(diagnostic, around)
    } else {
        None
    }
}

/// The type that lacks a field or method; empty for other diagnostics.
fn receiver(diagnostic: &Diagnostic) -> &str {
    match &diagnostic.cause {
        Cause::UnknownMember(ty) => ty,
        _ => "",
    }
}

/// The edit for a type that has the same values as one of ours, unlike `u8` or `char`.
fn same_type(name: &str, around: &Around) -> Option<Edit> {
    around.replace(match name {
        "string" | "String" | "str" => "text",
        "integer" | "Integer" | "long" | "i64" | "int64" => "int",
        "boolean" | "Boolean" => "bool",
        "Float" | "double" | "f64" => "float",
        "array" | "Array" | "vec" | "Vec" | "vector" | "List" => "list",
        "dict" | "Dict" | "hashmap" | "HashMap" | "Map" => "map",
        "Set" | "hashset" | "HashSet" => "set",
        "BTreeMap" | "TreeMap" | "SortedMap" => "ordered_map",
        "BTreeSet" | "TreeSet" | "SortedSet" => "ordered_set",
        "Option" | "Optional" => "option",
        _ => return None,
    })
}

/// The edit for a function that has only one meaning, unlike `log`.
fn same_function(name: &str, around: &Around) -> Option<Edit> {
    match name {
        "print" | "println" | "puts" => around.replace("debug"),
        "len" => edits::length_method(around),
        _ => None,
    }
}

/// Names that stand for the process, or for nothing, elsewhere.
fn variable(text: &str, around: &Around) -> Option<Hint> {
    match text {
        "state" | "this" | "me" | "my" if around.after.starts_with('.') => of_state(around),
        "null" | "nil" | "None" | "NULL" | "Nil" => {
            Some(Hint::new(NO_VALUE, around.replace("none")))
        }
        "undefined" | "nothing" | "void" => Some(NO_VALUE.into()),
        "inf" | "infinity" | "math.inf" | "math.infinity" => Some(FLOAT_LIMITS.into()),
        "float" | "f64" if names_limit(around.after) => Some(FLOAT_LIMITS.into()),
        "int" | "i64" if names_limit(around.after) => Some(INT_LIMITS.into()),
        "pass" => Some("leave the block empty: `{ }`".into()),
        _ if around.after.trim_start().starts_with(':') && !around.after.contains(" for ") => Some(
            format!(
                "to create a record, write its name first: `Name {{ {text}: … }}`; as the key of a \
                 map, a text needs quotes: `\"{text}\"`"
            )
            .into(),
        ),
        _ => None,
    }
}

/// Whether the text after the name of a type is a member such as `.infinity` or `.max_value`.
fn names_limit(after: &str) -> bool {
    [".inf", ".neg_inf", ".max", ".min"]
        .iter()
        .any(|start| after.starts_with(start))
}

/// A variable whose first assignment is meant to declare it.
fn undeclared(diagnostic: &Diagnostic, text: &str, around: &Around) -> Option<Hint> {
    let assigns = around.after.trim_start().strip_prefix('=');
    let assigns = assigns.is_some_and(|rest| !rest.starts_with('='));
    (assigns && diagnostic.hint.is_none() && around.line().is_empty())
        .then(|| format!("declare it with `let`, or `var` if it changes: `let {text} = …`").into())
}

/// What is written after `state.` is a variable of its own.
fn of_state(around: &Around) -> Option<Hint> {
    let name = word_at_start(around.after.strip_prefix('.')?);
    (!name.is_empty()).then(|| without_prefix(name, around, around.replace_around(0, 1, "")))
}

fn without_prefix(name: &str, around: &Around, edit: Option<Edit>) -> Hint {
    let hint = format!("write `{name}` without a prefix");
    if edits::may_be_local(around, name) {
        return hint.into();
    }
    Hint::new(hint, edit)
}

/// A method without its parentheses, or a variable of the state after `self`.
fn field(diagnostic: &Diagnostic, text: &str, around: &Around) -> Option<Hint> {
    if around.before.ends_with("self.") {
        return Some(without_prefix(
            text,
            around,
            around.replace_last("self.", ""),
        ));
    }
    methods::exists(receiver(diagnostic), text).then(|| {
        Hint::new(
            format!("add parentheses to call the method: `{text}()`"),
            around.replace(format!("{text}()")),
        )
    })
}

/// `--n` and `n--`, which are two signs before a value.
fn decrement(text: &str, around: &Around) -> Option<Hint> {
    let (before, after) = text.split_once("--")?;
    let side = if before.is_empty() { after } else { before };
    let name = word_at_start(side);
    let edit = if before.is_empty() && is_path(after) {
        around.replace(format!("{after} -= 1"))
    } else {
        edits::step_after(around, around.before.len() + before.len())
    };
    Some(Hint::new(format!("write `{name} -= 1`"), edit))
}

/// Values of another type where a habit explains them.
fn value(diagnostic: &Diagnostic, around: &Around) -> Option<Hint> {
    let wants =
        |ty: &str| matches!(&diagnostic.cause, Cause::WrongType(expected) if **expected == *ty);
    if wants("bool") && matches!(around.last_word(), "or" | "and") && around.tail().contains("==") {
        let word = around.last_word();
        return Some(format!("write the comparison twice: `x == 1 {word} x == 2`").into());
    }
    let tail = around.tail();
    let is_text = around.found.starts_with('"') && wants("int");
    let is_joined = (wants("text") || is_text) && tail.ends_with('+');
    let is_formatted = wants("text") && tail.ends_with('%');
    (is_joined || is_formatted).then(|| "put the value into the text: `\"total: {total}\"`".into())
}
