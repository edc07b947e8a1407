//! Habits of writing that have another shape here.

use super::around::{Around, is_path, is_word, word_at_end, word_at_start};
use super::edits;
use super::names::{MAKE_DECIMAL, NO_VALUE};
use super::outline::{Context, outline};
use crate::diagnostics::{Edit, Expected, Hint};
use crate::source::Span;
use crate::syntax::Token;

/// What was probably meant.
pub(super) struct Guess {
    pub(super) hint: Hint,
    /// The place where the habit shows and the sentence about it, if the parser went on beyond it.
    pub(super) instead: Option<(Span, String)>,
}

impl Guess {
    fn new(hint: impl Into<String>) -> Option<Guess> {
        Guess::with_edit(hint, None)
    }

    fn with_edit(hint: impl Into<String>, edit: Option<Edit>) -> Option<Guess> {
        Some(Guess {
            hint: Hint::new(hint, edit),
            instead: None,
        })
    }

    /// A guess about the last `length` bytes of the text before the place.
    fn before(around: &Around, length: usize, message: String, hint: Hint) -> Option<Guess> {
        let end = around.tail().len();
        let span = Span::new(end - length, end);
        Some(Guess {
            hint,
            instead: Some((span, message)),
        })
    }
}

/// The hint for a character that begins nothing.
pub(super) fn character(text: &str, around: &Around) -> Option<Hint> {
    let edit = match text {
        "&&" => edits::word_operator(around, "and"),
        "||" => edits::word_operator(around, "or"),
        "!" => edits::negation(around),
        "'" => edits::double_quotes(around),
        "≤" => around.replace("<="),
        "≥" => around.replace(">="),
        "≠" => around.replace("!="),
        _ => None,
    };
    Some(Hint::new(character_hint(text, around)?, edit))
}

fn character_hint(text: &str, around: &Around) -> Option<&'static str> {
    Some(match text {
        "\u{feff}" if around.before.is_empty() => {
            "the file starts with an invisible byte order mark; save it as UTF-8 without one"
        }
        "#" if around.before.is_empty() && around.after.starts_with("include") => USE,
        "|" | "||" | "&" | "&&" if around.first_word() == "on" && !around.line().contains('(') => {
            SEVERAL
        }
        "&" | "|" | "^" if around.after.starts_with('=') => BITS,
        "??" => "use `x.get_or(default)`",
        "&" => "use `and` for conditions, or `a.bit_and(b)` for bits",
        "&&" => "use `and`",
        "|" => "use `or` for conditions, or `a.bit_or(b)` for bits",
        "||" => "use `or`",
        "!" | "¬" => "use `not`",
        "'" | "“" | "”" | "„" | "‘" | "’" => "use double quotes: `\"ann\"`",
        "#" => "comments start with `//`",
        "≤" => "write `<=`",
        "≥" => "write `>=`",
        "≠" => "write `!=`",
        "→" if around.tail().is_empty() => return None,
        "$" | "@" => "write the name of a variable without a prefix",
        "~" | "^" => BITS,
        _ => return None,
    })
}

/// What stands for an import.
const USE: &str = "to use a module, write `use std.quorum` or `use \"./messages.pasc\"`";

/// What stands for operators on bits.
const BITS: &str = "there are no bitwise operators; use methods such as `a.bit_and(b)`";

/// What was probably meant where the text does not have the shape of a program.
pub(super) fn guess(around: &Around, expected: Expected) -> Option<Guess> {
    foreign_statement(around)
        .or_else(|| variant(around, expected))
        .or_else(|| timers(around))
        .or_else(|| arms(around))
        .or_else(|| testing(around))
        .or_else(|| bindings(around))
        .or_else(|| sending(around))
        .or_else(|| operators(around))
        .or_else(|| brackets(around))
        .or_else(|| statements(around))
        .or_else(|| calls(around))
        .or_else(|| declarations(around))
        .or_else(|| missing_part(around, expected))
        .or_else(|| late(around))
}

/// A variant without its enum, which the parser takes for the start of a record or of `Enum.Variant`.
fn variant(around: &Around, expected: Expected) -> Option<Guess> {
    let name = around.last_word();
    if expected != Expected::Dot || !name.starts_with(char::is_uppercase) {
        return None;
    }
    let mut owners = Vec::new();
    let mut owner = "";
    for pair in outline(around.file).windows(2) {
        let word = &pair[1];
        match pair[0].token {
            Token::Enum => owner = word.text,
            Token::Record | Token::Message if word.text == name => return None,
            _ if word.context == Context::Variants && word.depth == 1 && word.text == name => {
                owners.push(owner)
            }
            _ => {}
        }
    }
    let qualified = format!("{}.{name}", owners.first()?);
    let hint = format!("write the enum before its variant: `{qualified}`");
    if owners.len() > 1 {
        return Guess::new(hint);
    }
    Guess::with_edit(hint, around.replace_last(name, qualified))
}

/// A timer has one key, so several values need a tuple.
fn timers(around: &Around) -> Option<Guess> {
    let line = around.line();
    let names_timer = matches!(around.first_word(), "timer" | "set" | "cancel")
        || line.starts_with("on timer ")
        || line.starts_with("volatile timer ");
    if around.found != "," || !names_timer || innermost(line) != Some('(') {
        return None;
    }
    Guess::new("a timer has one key; for several values, make it a tuple: `name((a, b))`")
}

/// The statements that an arm of `match` cannot be, and a `send` that took the next arm for its message.
fn arms(around: &Around) -> Option<Guess> {
    let line_before = around.before.lines().rev().nth(1).unwrap_or("").trim_end();
    let sent = line_before.split_once("=> ").map_or("", |it| it.1);
    match around.found {
        "let" | "var" if around.tail().ends_with("=>") && innermost(around.line()) != Some('(') => {
            Guess::new("put the statement in braces: `=> { … }`")
        }
        _ if around.found.starts_with('"')
            && around.line().contains("=> assert ")
            && around.tail().ends_with(',') =>
        {
            Guess::new("put an `assert` with a message in braces: `=> { … }`")
        }
        "=>" if names_message_first(sent) && sent.ends_with("},") => {
            Guess::new("the `send` in the arm above has no receiver: `send address, Message { … }`")
        }
        _ => None,
    }
}

fn testing(around: &Around) -> Option<Guess> {
    Guess::new(
        match (around.first_word(), around.last_word(), around.found) {
            (_, "setup", _) | ("setup", _, "{") if around.line().starts_with("setup ") => {
                "write `setup name(parameters) { … }` with a name that is not a keyword, and call it in a test"
            }
            ("expect", _, "let" | "var") => "name the whole message: `let answer = expect Message`",
            ("", _, "skip") | ("skip", "skip", _) => {
                "in a test, write `skip all`, `skip Message` or `skip until Message`"
            }
            (_, "expect", "fail" | "failure" | "panic") => "write `expect error`",
            ("assert", _, found) if found.starts_with('"') => "put a comma before the message",
            _ => return None,
        },
    )
}

/// Statements that do not exist, with what is used instead.
pub(super) const STATEMENTS: &[(&[&str], &str)] = &[
    (&["foreach"], "use `for x in xs { … }`"),
    (
        &["switch", "case", "when"],
        "use `match`: `match x { 1 => …, _ => … }`",
    ),
    (&["debug", "print"], "write `debug(value)`"),
    (&["unless"], "use `if not`"),
    (&["until"], "use `while not`"),
    (
        &["do", "repeat"],
        "use `while`, for example `while true { … }`",
    ),
    (
        &["try", "catch"],
        "use `attempt { … } else { … }`, which undoes what failed",
    ),
    (
        &["throw", "raise"],
        "use `assert condition, \"why\"` to fail, or `fail` in an `attempt`",
    ),
    (
        &["delete", "del"],
        "use `.remove(…)`, for example `map.remove(key)`",
    ),
    (
        &["const", "val", "auto", "final"],
        "inside a handler, use `let`: `let x = …`",
    ),
];

/// A statement of another language, which the parser takes for a name.
fn foreign_statement(around: &Around) -> Option<Guess> {
    let word = around.last_word();
    let hint = match word {
        "new" => "leave it out: `Point { x: 1, y: 2 }`",
        "mut" => "use `var` instead of `let mut`",
        _ if around.line().trim_end() != word => return None,
        _ => STATEMENTS.iter().find(|row| row.0.contains(&word))?.1,
    };
    let message = format!("unexpected `{word}`");
    let edit = match word {
        "mut" => around.replace_last("let mut", "var"),
        "foreach" => around.replace_last(word, "for"),
        "switch" => around.replace_last(word, "match"),
        _ => None,
    };
    Guess::before(around, word.len(), message, Hint::new(hint, edit))
}

/// What is missing at a place where the parser expected only `expected`.
fn missing_part(around: &Around, expected: Expected) -> Option<Guess> {
    let (found, first, last) = (around.found, around.first_word(), around.last_word());
    let hint = match (expected, found) {
        (Expected::Colon, ")" | ",") => format!("add the type of the parameter: `{last}: int`"),
        (Expected::Colon, "=") => format!("add the type: `{last}: int = …`"),
        (Expected::Colon, _) if is_type(last) => {
            format!("write the name before the type: `{found}: {last}`")
        }
        (Expected::Colon, _) if is_name(found) => {
            format!("put a colon before the type: `{last}: {found}`")
        }
        (Expected::Assign, "\n" | "\r\n" | "}" | ";") if matches!(first, "let" | "var") => {
            "every variable needs an initial value; write `= …` after it".to_string()
        }
        (Expected::From, _) => "name the sender: `send Message { … } from \"ann\"`".to_string(),
        (Expected::LeftBrace, _) if first == "state" => {
            "put state variables in braces: `state { total: int = 0 }`".to_string()
        }
        (Expected::Text, _) => {
            format!("add a title: `{first} \"the total is positive\" {{ … }}`")
        }
        (Expected::Declaration, "let" | "var") => {
            "outside a handler, declare variables in `state { … }` and constants with `const`"
                .to_string()
        }
        _ => return None,
    };
    Guess::new(hint)
}

/// Messages that are sent in another way.
fn sending(around: &Around) -> Option<Guess> {
    let (found, first, line) = (around.found, around.first_word(), around.line());
    let tail = around.tail();
    let sends = matches!(first, "send" | "broadcast");
    let last_line = tail.rsplit('\n').next().unwrap_or("").trim_start();
    match found {
        "send" | "reply" | "broadcast" if tail.ends_with('.') => {
            let to = word_at_end(tail.trim_end_matches('.'));
            Guess::new(format!(
                "`{found}` is a statement: `send {to}, Message {{ … }}`"
            ))
        }
        "{" if (sends && tail.ends_with(',')) || around.last_word() == "reply" => {
            Guess::new("write the name of the message before the braces: `Message { … }`")
        }
        "," if first == "send" && line.contains('}') => {
            Guess::new("`send` has one receiver; use `broadcast` for several")
        }
        "}" if names_message_first(last_line) => {
            Guess::new("write the receiver first: `send address, Message { … }`")
        }
        _ if sends && !line.contains(',') && found.starts_with(char::is_uppercase) => {
            Guess::with_edit(
                format!("put a comma after the receiver: `{first} address, {found} {{ … }}`"),
                around.replace_last("", ","),
            )
        }
        "assert" => Guess::new(
            "`assert` is a statement of a handler, function or test; for a rule that must always hold, declare an `invariant`",
        ),
        _ => None,
    }
}

/// `send Message { … }` and `broadcast Message { … }`
fn names_message_first(line: &str) -> bool {
    let rest = line
        .strip_prefix("send ")
        .or(line.strip_prefix("broadcast "));
    rest.is_some_and(|rest| rest.starts_with(char::is_uppercase))
}

/// Functions and patterns that are written in another way.
fn bindings(around: &Around) -> Option<Guess> {
    const FUNCTION: &str = "declare functions with `fn name(x: int) -> int { … }`; `x => …` works only in methods such as `map`, `filter` and `find`";
    let (found, first, line) = (around.found, around.first_word(), around.line());
    let last = around.last_word();
    let declares = matches!(last, "let" | "var");
    match found {
        "=" | "+=" | "-=" | "*=" | "/=" if line.contains("=>") && innermost(line) == Some('(') => {
            Guess::new(
                "`x => …` can only compute a value; to change the elements, write `for var x in xs { … }`",
            )
        }
        "=>" if first != "match" => Guess::new(FUNCTION),
        "{" if line.contains("= fn(") => Guess::new(FUNCTION),
        "{" if declares => Guess::new("read the fields one by one: `let by = m.by`"),
        "[" if declares => Guess::new("read the elements by index: `let a = xs[0]`"),
        "," if matches!(first, "let" | "var") && !line.contains('=') => {
            Guess::new("put the names in parentheses: `let (a, b) = (1, 2)`")
        }
        "[" if line.contains(':') && !line.contains('=') => {
            Guess::new("write the type of a list as `list<int>`")
        }
        _ if found.starts_with('"')
            && around.before.ends_with(|c: char| c.is_ascii_lowercase()) =>
        {
            Guess::new("leave out the prefix; texts can contain values: `\"total: {total}\"`")
        }
        _ if line.contains("=>") && line.trim_end().ends_with('}') => {
            Guess::new("put each arm on its own line, or separate arms with commas")
        }
        _ => None,
    }
}

const POWER: &str = "there is no power operator; multiply, or use `x.pow(y)` on a `float`";

/// Operators that do not exist, or are written otherwise.
fn operators(around: &Around) -> Option<Guess> {
    let (tail, found) = (around.tail(), around.found);
    let adjacent = around.before.len() == tail.len();
    let name = |cut: usize| word_at_end(tail.get(..tail.len() - cut).unwrap_or("").trim_end());
    match found {
        "+" if adjacent && tail.ends_with('+') => Guess::with_edit(
            format!("write `{} += 1`", name(1)),
            edits::step_after(around, tail.len() - 1),
        ),
        "+" if around.line().is_empty() && around.after.starts_with('+') => Guess::with_edit(
            format!(
                "write `{} += 1`",
                or_a_name(word_at_start(&around.after[1..]))
            ),
            edits::step_before(around),
        ),
        "+" | "*" | "/" | "%" | "==" | "!="
            if around.line().is_empty() && around.after.starts_with(' ') =>
        {
            Guess::new("to continue a statement, put the operator at the end of the line before")
        }
        "+" | "*" | "/" | "%" if adjacent && assigns(tail) => {
            let hint = format!(
                "write the operator before the equals sign: `{} {found}= …`",
                or_a_name(name(1))
            );
            // In `n=+1`, the plus may be a sign.
            if !around.after.starts_with(' ') {
                return Guess::new(hint);
            }
            Guess::with_edit(hint, around.replace_around(1, 0, format!("{found}=")))
        }
        "+=" | "-=" if adjacent && tail.ends_with(['+', '-']) => {
            Guess::new(format!("write `{} {found} …`", name(1)))
        }
        "*=" if adjacent && tail.ends_with('*') => Guess::new(POWER),
        "=" if adjacent && tail.ends_with("==") => {
            Guess::with_edit("use `==` to compare", around.replace(""))
        }
        "." if adjacent && tail.ends_with("..") => {
            Guess::new("write a range with `..`, which excludes its end, or with `..=`")
        }
        ">" if adjacent && tail.ends_with('<') => {
            Guess::with_edit("use `!=`", around.replace_around(1, 0, "!="))
        }
        "*" if adjacent && tail.ends_with('*') => Guess::new(POWER),
        ":" if around.after.starts_with('=') => {
            let hint = format!(
                "declare a variable with `let`, or `var` if it changes: `let {} = …`",
                name(0)
            );
            let line = around.line();
            if !is_path(line.trim_end()) {
                return Guess::new(hint);
            }
            Guess::with_edit(
                hint,
                around.replace_around(line.len(), 0, format!("let {line}")),
            )
        }
        "<" | "<=" | ">" | ">=" | "==" | "!=" if compares(around.line()) => {
            Guess::new("comparisons cannot be chained; write `a < b and b < c`")
        }
        _ => None,
    }
}

/// Whether the text ends with an equals sign that assigns.
fn assigns(tail: &str) -> bool {
    let before = tail.strip_suffix('=').unwrap_or("=");
    !before.ends_with(['=', '!', '<', '>', '+', '-', '*', '/', '%'])
}

fn or_a_name(name: &str) -> &str {
    if name.is_empty() { "n" } else { name }
}

/// Slices, comprehensions and variants.
fn brackets(around: &Around) -> Option<Guess> {
    let (found, tail) = (around.found, around.tail());
    let is_open = innermost(around.line()) == Some('[');
    match found {
        ":" if is_open => Guess::new("write a slice with two dots: `xs[a..b]`"),
        "for" | "if" if is_open => {
            Guess::new("write the value first, then `for`, then `if`: `[x for x in xs if x > 0]`")
        }
        _ if is_name(found)
            && tail.ends_with('.')
            && word_at_end(tail.trim_end_matches('.')).starts_with(char::is_uppercase) =>
        {
            Guess::new("variants start with an uppercase letter")
        }
        _ => None,
    }
}

/// The bracket that is still open at the end of a part of a line.
fn innermost(line: &str) -> Option<char> {
    let mut open = Vec::new();
    for character in line.chars() {
        match character {
            '(' | '[' | '{' => open.push(character),
            ')' | ']' | '}' => drop(open.pop()),
            _ => {}
        }
    }
    open.pop()
}

/// Whether a comparison stands at the end of this part of a line.
fn compares(line: &str) -> bool {
    let last = line.trim_end().rsplit([' ', '(']).nth(1).unwrap_or("");
    matches!(last, "<" | "<=" | ">" | ">=" | "==" | "!=")
}

/// Where the brace of a body stands.
const BODY: &str = "put the body in braces, with the opening one on this line: `if c {`";

const GUARD: &str = "write the condition of a handler after `when`: `on Message(m) when m.x > 0`";

/// How one handler takes several messages.
const SEVERAL: &str = "join the messages with `or` and name them once: `on First or Second(m)`";

/// Words that begin or end statements elsewhere.
fn statements(around: &Around) -> Option<Guess> {
    let (found, first) = (around.found, around.first_word());
    let line = around.line();
    match found {
        "elif" | "elsif" | "elseif" => {
            Guess::with_edit("use `else if c { … }`", around.replace("else if"))
        }
        "elsunless" => Guess::new("use `else if not c { … }`"),
        "then" | "do" | "begin" => Guess::new("put the body in braces: `{ … }`"),
        "\n" | "\r\n"
            if !line.contains('{')
                && (matches!(first, "if" | "while" | "for")
                    || line.trim_end().ends_with("else")) =>
        {
            Guess::new(BODY)
        }
        "else" if line.is_empty() => {
            Guess::new("put `else` on the line of the closing brace: `} else {`")
        }
        "else" if matches!(first, "for" | "while") && !line.contains("if ") => {
            Guess::new("loops have no `else`; set a flag before `break`, or use `any(…)`")
        }
        "," if first == "assert" => {
            Guess::new("`assert` takes a condition and at most one message")
        }
        "or" if line.starts_with("if let ") => {
            Guess::new("only `and` can follow a `let` in a condition; use `else if` or `match`")
        }
        "to" if first == "send" => {
            Guess::new("write the receiver first: `send address, Message { … }`")
        }
        "from" if first == "expect" => {
            Guess::new("name the receiver with `to`: `expect Message to \"ann\"`")
        }
        "(" | "=" | ";" if first == "for" => loop_of_c(around),
        "in" | "of" if line.starts_with("for (") => {
            Guess::new("remove the parentheses: `for x in xs { … }`")
        }
        "of" if first == "for" => {
            Guess::with_edit("use `in`: `for x in xs { … }`", around.replace("in"))
        }
        "=" if first == "timer" => {
            Guess::new("set the delay when you start the timer: `set name in 50ms`")
        }
        "=" if first == "enum" => Guess::new("variants have no numbers; remove this one"),
        "{" if first == "on" && line.contains('{') => {
            Guess::new("name the message to read its fields: `on Message(m) { … m.field … }`")
        }
        "if" | "where" if first == "on" => Guess::with_edit(GUARD, around.replace("when")),
        "unless" | "with" if first == "on" => Guess::new(GUARD),
        "or" | "and" | "," if first == "on" && !line.contains('{') => Guess::new(SEVERAL),
        _ if around.last_word() == "return" && !line.is_empty() && found != "}" => Guess::new(
            "a handler cannot return a value; send it with `reply Message { … }`, then `return`",
        ),
        "us" | "ms" | "s" | "m" | "h" | "d" if ends_in_number(around) => {
            let number = around.last_word();
            let gap = around.before.len() - around.tail().len();
            Guess::with_edit(
                format!("write the unit without a space: `{number}{found}`"),
                around.replace_around(gap, 0, found),
            )
        }
        _ if begins_statement(found) && !line.is_empty() && !opens(line) => {
            Guess::new("put each statement on its own line, or separate them with `;`")
        }
        _ if matches!(first, "if" | "while" | "for") && is_name(found) && !line.contains('{') => {
            Guess::new("put the body in braces: `{ … }`")
        }
        "=" if is_in_braces(line) => {
            let gap = line.len() - line.trim_end().len();
            Guess::with_edit("use `:` to set a field", around.replace_around(gap, 0, ":"))
        }
        "=" if matches!(first, "if" | "while") && !line.contains('{') && !line.contains("let ") => {
            Guess::with_edit("use `==` to compare", around.replace("=="))
        }
        _ if is_type(around.last_word())
            && is_name(found)
            && line == around.last_word_of_line() =>
        {
            Guess::new(format!(
                "write the name before the type: `let {found}: {first} = …`"
            ))
        }
        _ => None,
    }
}

/// `for (i = 0; …)`: the place is the parenthesis, however far the parser came.
fn loop_of_c(around: &Around) -> Option<Guess> {
    let start = around.before.len() - around.line().len();
    let gap = around.line().strip_prefix("for").unwrap_or("");
    let at = start + 3 + (gap.len() - gap.trim_start().len());
    let is_there =
        around.found == "(" && gap.trim().is_empty() || gap.trim_start().starts_with('(');
    is_there.then(|| Guess {
        hint: "to count, write `for i in 0..n { … }`".into(),
        instead: Some((
            Span::new(at, at + 1),
            "unexpected `(` after `for`".to_string(),
        )),
    })
}

/// Parentheses where there are none, and fractions.
fn calls(around: &Around) -> Option<Guess> {
    let (found, word) = (around.found, around.last_word());
    match found {
        "(" if matches!(word, "reply" | "send" | "broadcast") => Guess::new(format!(
            "remove the parentheses; `{word}` is a statement, not a function"
        )),
        "(" if matches!(around.first_word(), "message" | "record") => Guess::new(format!(
            "declare the fields in braces: `{word} {{ name: type }}`"
        )),
        "(" if matches!(word, "Decimal" | "BigDecimal") => Guess::new(MAKE_DECIMAL),
        "(" if word.starts_with(|c: char| c.is_ascii_uppercase()) => Guess::new(format!(
            "set fields by name: `{word} {{ name: value }}`; for a variant, write its enum first: \
             `Enum.{word}(…)`"
        )),
        _ if found.starts_with(|c: char| c.is_ascii_digit())
            && around.tail().ends_with('.')
            && word_at_end(around.tail().trim_end_matches('.'))
                .chars()
                .all(|c| c.is_ascii_digit()) =>
        {
            Guess::new("write digits on both sides of the point, as in `0.5` or `5.0`")
        }
        _ => None,
    }
}

/// Declarations of other languages.
fn declarations(around: &Around) -> Option<Guess> {
    let (found, line) = (around.found, around.line());
    let begins = line.is_empty();
    match found {
        "type" if begins && around.after.contains('=') && !around.after.contains('{') => {
            Guess::new("the name of a type starts with an uppercase letter, as in `type Id = int`")
        }
        ":" if around.first_word() == "for" && !line.contains(" in ") => Guess::new(
            "a loop's variables get their types from the collection, so declare that with its type first",
        ),
        "struct" | "class" | "data" | "type" if begins => {
            Guess::new("use a record: `record Name { field: type }`")
        }
        "/" if around.after.starts_with(['*', ' ']) => {
            Guess::new("comments start with `//` and end with the line")
        }
        "def" | "function" | "func" | "fun" | "method" | "procedure" if begins => {
            let keyword = if found == "procedure" { "proc" } else { "fn" };
            Guess::with_edit(function(found, around.after), around.replace(keyword))
        }
        "import" | "include" | "require" | "using" if begins => {
            Guess::with_edit(USE, around.replace("use"))
        }
        "from" | "load" if begins => Guess::new(USE),
        "handler" | "receive" | "handle" | "upon" if begins => {
            Guess::new("to handle a message, write `on Message(m) { … }`")
        }
        ":" if around.first_word() == "on" && innermost(line) == Some('(') => {
            Guess::new("leave out the type, which is that of the message")
        }
        ":" if line.trim_end().ends_with(')') && matches!(around.first_word(), "fn" | "proc") => {
            Guess::new("write the return type after `->`")
        }
        ":" if matches!(
            around.first_word(),
            "on" | "test" | "invariant" | "if" | "else" | "while" | "for"
        ) =>
        {
            Guess::new("put the body in braces: `{ … }`")
        }
        _ if around.first_word() == "on" && is_name(found) && line.split(' ').count() == 3 => {
            let message = around.last_word();
            Guess::new(format!(
                "put the name of the message in parentheses: `on {message}({found})`"
            ))
        }
        _ => None,
    }
}

/// A function under another word: `after` follows it.
fn function(word: &str, after: &str) -> String {
    let name = word_at_start(after.trim_start());
    let name = if name.is_empty() { "name" } else { name };
    if word == "procedure" {
        return format!("use `proc`: `proc {name}(…) {{ … }}`");
    }
    format!(
        "declare it with `fn {name}(…) -> … {{ … }}`, or with `proc` if it uses the state or sends \
         messages; handlers are declared with `on Message(m)`"
    )
}

/// Mistakes that the parser meets only later, at the next token that fits nowhere.
fn late(around: &Around) -> Option<Guess> {
    let tail = around.tail();
    let line = tail.rsplit('\n').next().unwrap_or("").trim();
    if let Some(name) = tail.strip_suffix("--") {
        let name = word_at_end(name.trim_end());
        let message = "there is no operator `--`".to_string();
        let edit = edits::step_after(around, tail.len() - 2);
        return Guess::before(
            around,
            2,
            message,
            Hint::new(format!("write `{name} -= 1`"), edit),
        );
    }
    let word = word_at_end(tail);
    if matches!(word, "True" | "False") {
        let message = format!("unknown value `{word}`");
        let value = word.to_lowercase();
        let hint = Hint::new(format!("write `{value}`"), around.replace_last(word, value));
        return Guess::before(around, word.len(), message, hint);
    }
    if matches!(word, "None" | "Nil") {
        let message = format!("unknown value `{word}`");
        let hint = Hint::new(NO_VALUE, around.replace_last(word, "none"));
        return Guess::before(around, word.len(), message, hint);
    }
    let declares = line.starts_with("var ") || line.starts_with("let ");
    if declares && line.contains(':') && !line.contains('=') && around.line().is_empty() {
        let message = "this variable needs an initial value".to_string();
        let hint = format!("write `{line} = …`");
        return Guess::before(around, line.len(), message, hint.into());
    }
    None
}

fn begins_statement(word: &str) -> bool {
    const WORDS: [&str; 14] = [
        "let",
        "var",
        "if",
        "for",
        "while",
        "return",
        "break",
        "continue",
        "send",
        "reply",
        "broadcast",
        "cancel",
        "attempt",
        "fail",
    ];
    WORDS.contains(&word)
}

/// Whether a part of a line ends where a statement may begin.
fn opens(line: &str) -> bool {
    line.trim_end().ends_with(['{', ';', '=', ',', '('])
}

fn is_name(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_lowercase() || c == '_') && text.chars().all(is_word)
}

fn is_type(text: &str) -> bool {
    matches!(
        text,
        "int" | "bool" | "text" | "bytes" | "address" | "duration" | "string"
    )
}

fn ends_in_number(around: &Around) -> bool {
    let word = around.last_word();
    !word.is_empty() && word.chars().all(|c| c.is_ascii_digit() || c == '_')
}

/// Whether the line ends with the name of a field after an open brace or a comma.
fn is_in_braces(line: &str) -> bool {
    let before = line.trim_end();
    let before = before[..before.len() - word_at_end(before).len()].trim_end();
    let after_upper = before.strip_suffix('{').is_some_and(|head| {
        word_at_end(head.trim_end()).starts_with(|c: char| c.is_ascii_uppercase())
    });
    after_upper || before.ends_with(',') && before.contains('{')
}
