//! The constructs of other languages that this one lacks, with what to write instead.
//!
//! A pattern is a row of tokens with spaces between them, which must include the token at which the error is found:
//!
//! | element | matches |
//! | --- | --- |
//! | `impl`, `..`, `fn\|proc` | this token, or one of these words |
//! | `NAME`, `UPPER`, `CAPITALS`, `NUMBER` | a token of this kind |
//! | `VALUE`, `END`, `ANY` | the last token of a value; the end of a statement; any token |
//! | `(…)` | parentheses with their contents |
//! | `START` | nothing, at the start of a statement |
//! | `«`, `»` | nothing; the underlined part begins or ends here |

use super::names::{FLOAT_LIMITS, INT_LIMITS};
use super::outline::Context::{self, *};
use crate::diagnostics::{ATTRIBUTES, CAPITALIZED_OPTIONS, HASH_COMMENTS};

pub(super) struct Construct {
    /// Where its first token can stand; anywhere if this is empty.
    pub(super) contexts: &'static [Context],
    pub(super) patterns: &'static [&'static str],
    /// What follows "pasc has no".
    pub(super) name: &'static str,
    pub(super) hint: &'static str,
}

const fn row(
    (name, hint): (&'static str, &'static str),
    contexts: &'static [Context],
    patterns: &'static [&'static str],
) -> Construct {
    Construct {
        contexts,
        patterns,
        name,
        hint,
    }
}

const NAMED_FIELDS: (&str, &str) = (
    "variants with named fields",
    "list only the types, as in `Circle(int)`, or declare a record and let the variant hold it",
);
const METHODS: (&str, &str) = (
    "methods of your own",
    "declare a function that takes the value, as in `fn area(shape: Shape) -> int`, and call `area(shape)`",
);
const VISIBILITY: (&str, &str) = (
    "visibility modifiers",
    "leave the word out; a file can use every declaration of the modules that it imports",
);
const CAPITALS: (&str, &str) = (
    "constants in capitals",
    "start the name with a lowercase letter: `const max_size = 10`",
);
const REFERENCES: (&str, &str) = (
    "references or pointers",
    "pass the value itself; to let a function change it, declare the parameter with `var`",
);
const OPTIONAL_TYPES: (&str, &str) = ("`?` in types", "write `option<T>`");
const LIST_PATTERNS: (&str, &str) = (
    "list patterns",
    "check the length, and read the elements by index: `if xs.len() == 3 { debug(xs[1]) }`; in a `match`, use a guard: `_ if xs.is_empty() => …`",
);
const BARS: (&str, &str) = (
    "`|` in patterns",
    "join the patterns of an arm with `or`: `1 or 2 => …`",
);

/// The constructs that are reported only where they occur first, because one use of them takes several places.
pub(super) const REPORTED_ONCE: &[&str] = &[
    NAMED_FIELDS.0,
    METHODS.0,
    VISIBILITY.0,
    CAPITALS.0,
    REFERENCES.0,
    LIST_PATTERNS.0,
    BARS.0,
    HASH_COMMENTS.0,
    CAPITALIZED_OPTIONS.0,
];

/// The first row that matches counts.
#[rustfmt::skip]
pub(super) const CONSTRUCTS: &[Construct] = &[
    row(("single quotes", "use double quotes, also between the braces of a text: `\"{names[\"ann\"]}\"`"), &[Text], &["« ' »"]),
    row(("conversions with `!` in a text", "to show a value as code, write `\"{x:?}\"`"), &[Text], &["« ! » NAME"]),
    row(("generic enums", "declare an enum for each type that you need, or use `option<T>` or a generic record"),
        &[Top], &["enum UPPER « < ANY"]),
    row(("generic messages", "declare a message for each type; its fields can be generic records, such as `Pair<int, text>`"),
        &[Top], &["message UPPER « < ANY"]),
    row(NAMED_FIELDS, &[Variants], &["UPPER « {", "UPPER ( « NAME :"]),
    row(NAMED_FIELDS, &[], &["UPPER . UPPER « {"]),
    row(METHODS, &[Top], &["START impl", "START fn|proc|func « (", "START fn|proc « UPPER ."]),
    row(METHODS, &[Fields], &["START fn|proc|def|func NAME"]),
    row(METHODS, &[Parameters], &["self )", "self ,", "& self", "& mut self"]),
    row(("traits or interfaces", "use a record for data, an enum for alternatives, or pass a function to a generic function"),
        &[Top], &["START trait|interface|protocol"]),
    row(("generic type aliases", "declare an alias for each type that you need: `type Ids = list<int>`"),
        &[Top], &["START type UPPER « <"]),
    row(("type aliases of this form", "write `type Id = int`"),
        &[Top], &["START type UPPER int|text|string", "START typedef|alias|newtype"]),
    row(("inheritance", "give the record a field that holds the other one"),
        &[Top], &["record|message UPPER « extends|implements » UPPER", "record|message UPPER « :"]),
    row(VISIBILITY, &[Top], &["START pub|public|private|export"]),
    row(VISIBILITY, &[Fields], &["START pub|public|private|readonly » NAME"]),
    row(("module declarations", "every file is a module; import it with `use \"./name.pasc\"`"),
        &[Top], &["START mod|module|namespace|package"]),
    row(("imports of this form", "import the whole module with `use std.list`, and write its name before its functions: `list.sort_by(…)`"),
        &[Top], &["use NAME « : :", "use NAME . NAME « as", "use NAME . NAME . « {", "use NAME . NAME . « *"]),
    row(("global variables", "declare variables in `state { … }`, and constants with `const`"),
        &[Top], &["START static|global"]),
    row(ATTRIBUTES, &[Top], &["START @ NAME"]),
    row(("`where` clauses", "write the bound after the type parameter: `fn f<T: ord>(…)`"),
        &[Top], &["where UPPER"]),
    row(CAPITALS, &[], &["const « CAPITALS"]),
    row(("nested functions", "declare the function outside, and pass it the values that it needs"),
        &[Code, Arguments], &["START fn|proc|def|func|function NAME ("]),
    row(("declarations inside blocks", "move it to the top level of the file"),
        &[Code], &["START record|enum|message|struct|class UPPER", "START use std"]),
    row(("default arguments", "pass every argument, or take a record; its fields can have defaults"),
        &[Parameters], &["="]),
    row(("variadic functions", "take a list: `values: list<int>`"),
        &[Parameters], &[".. .", "* NAME", "* * NAME"]),
    row(("constants for the limits of `float`", FLOAT_LIMITS),
        &[], &["float|f64|f32|math . INFINITY|NEG_INFINITY|INF|Inf|MAX|MIN|MAX_VALUE",
            "float|f64|f32 : : INFINITY|NEG_INFINITY|MAX|MIN"]),
    row(("constants for the limits of `int`", INT_LIMITS),
        &[], &["int|i64 . MAX|MIN|MAX_VALUE|MIN_VALUE", "int|i64 : : MAX|MIN"]),
    row((CAPITALS.0, "write the name in lowercase, as in `math.pi`"),
        &[], &["math . « PI|E"]),
    row(("type arguments in calls", "leave them out; if the arguments do not decide the type, declare that of the result: `let x: list<int> = …`"),
        &[], &["NAME « : : <", "NAME « < NAME > (", "NAME « < UPPER > ("]),
    row(("slices with a colon", "write a slice with two dots, `xs[a..b]`; for a step, use a comprehension"),
        &[], &["[ « : :", "[ VALUE « : :"]),
    row(("`::` operator", "use a dot, as in `Role.Leader` or `list.sort_by(…)`; to make a record, write `Point { x: 1 }`"),
        &[], &[": :"]),
    row(("named arguments", "to sort by a key, write `xs.sorted(by y => -y)`; for the largest first, add `.reversed()`"),
        &[Arguments], &["key|reverse ="]),
    row(("ranges as values", "limit an ordered map or set with `from`, `after`, `before` or `up_to`; a slice has square brackets: `xs[..n]`"),
        &[], &["range ( « ..", "range ( « ..=", "range ( NAME « ..", "range ( NAME « ..="]),
    row(("named arguments", "pass the values in the order of the parameters, or pass a record"),
        &[Arguments], &["NAME :", "NAME ="]),
    row(REFERENCES, &[Parameters, Fields, Top, Variants], &["&", ": « *"]),
    row(REFERENCES, &[], &["( « &", ", « &", "= « &", "in « &"]),
    row(("union types", "declare an enum with a variant for each type, or use `option<T>`"),
        &[Parameters, Fields], &["NAME « |", "UPPER « |"]),
    row(OPTIONAL_TYPES, &[Parameters, Fields, Top], &["?"]),
    row(OPTIONAL_TYPES, &[], &["let|var NAME : ANY « ?"]),
    row(("`..` in patterns", "leave out the fields that you do not need, and write `_` for the other values of a tuple or variant"),
        &[Pattern], &[".. END", ", « .. » )"]),
    row(LIST_PATTERNS, &[Pattern], &["["]),
    row(("comparisons as patterns", "use a range, such as `..5 => …`, `1..=4 => …` or `5.. => …`"),
        &[Pattern], &["<", ">", "<=", ">="]),
    row(LIST_PATTERNS, &[], &["if|while let « ["]),
    row(BARS, &[Pattern], &["|"]),
    row(("`or` inside a pattern", "join whole patterns: `some(1) or some(2) => …`"),
        &[Pattern], &["or"]),
    row(("names for whole patterns", "store the value in a variable before the `match`, and use that in the arm"),
        &[Pattern], &["@", "as"]),
    row(("`case` labels", "write each arm as `pattern => …`, and the last one as `_ => …`"),
        &[Pattern], &["START case » ANY", "START default :"]),
    row(("closures", "give a method such as `map` or `filter` a function as in `xs.map(x => 2 * x)`; anywhere else, declare it with `fn name(x: int) -> int { … }` and pass its name"),
        &[Code, Arguments], &["= « |", "( « |", ", « |", "= « ||", "( « ||", ", « ||", "move |", "move ||",
            "lambda NAME", "lambda :", "(…) « =>", "( ) =>", "= NAME « =>", "fn|func|function (…) {",
            "fn|func|function (…) ->", "fn|func|function (…) NAME"]),
    row(("`?` operator", "use `let some(x) = found else { return }`, `if let` or `found.get_or(default)`"),
        &[], &["? .", "? END", "? )", "? ,", "? ]", "? ?", "? +", "? - ANY END", "? - ANY )", "? *", "? /", "? %", "? ==", "? !=", "? <", "? <=", "? >", "? >=", "? and|or|in", "? {"]),
    row(("conditional operator `? :`", "use `if c { a } else { b }`"),
        &[], &["?"]),
    row(("`a if c else b`", "use `if c { a } else { b }`"),
        &[Code, Arguments], &["VALUE « if » NAME else", "VALUE « if » NAME ANY ANY else",
            "VALUE « if » NAME . NAME (…) else"]),
    row(("endless loop statement", "use `while`, for example `while true { … }`"),
        &[Code], &["START loop » {", "START for » {"]),
    row(("loop labels", "`break` and `continue` act on the innermost loop; set a flag, or move the loops into a function and `return`"),
        &[Code], &["' NAME :", "START NAME : » for|while|loop", "break|continue « ' NAME", "break|continue « NAME"]),
    row(("`break` with a value", "assign the value to a `var` before the `break`"),
        &[Code], &["break « VALUE"]),
    row(("loops with three clauses", "to count, write `for i in 0..n { … }`; otherwise use `while`"),
        &[Code], &["for NAME : =", "for NAME =", "for « ( » let|var|int"]),
    row(("`range` clauses", "write `for i, x in xs { … }`"),
        &[Code], &["for NAME , NAME « : = range"]),
    row(("`for` with a condition", "use `while`"),
        &[Code], &["for NAME <", "for NAME <=", "for NAME >", "for NAME !="]),
    row(("ranges with a step", "use `while`, or compute the value from the counter: `2 * i`"),
        &[Code], &[".. VALUE « step|by"]),
    row(("spread operator", "join lists with `+`; to copy a record, write `{ ..old, field: value }`"),
        &[], &["[ « .. .", "{ « .. .", ", « .. .", "( « .. .", "[ « * NAME"]),
    row(("ranges as values", "`a..b` works only in loops, slices, patterns and `x in a..b`, without parentheses; write `[i for i in a..b]` for a list"),
        &[Code, Arguments], &["VALUE « .. » VALUE"]),
    row(("ranges as values", "`a..=b` works only in loops, slices, patterns and `x in a..=b`, without parentheses; write `[i for i in a..=b]` for a list"),
        &[Code, Arguments], &["VALUE « ..= » VALUE"]),
    row(("casts", "convert with a method, such as `.to_float()`, `.to_int()` or `.to_text()`"),
        &[], &["as NAME", "as UPPER", "( int|float ) VALUE"]),
    row(("macros", "write lists as `[1, 2]`, texts as `\"total: {total}\"` and checks as `assert condition`"),
        &[], &["NAME ! (", "NAME ! ["]),
    row(("`^` operator", "for a power, multiply, or use `real.pow(2.0)` on a `float`; for exclusive or, use `a.bit_xor(b)`"),
        &[Code, Arguments], &["VALUE « ^"]),
    row(("bitwise operators", "use methods such as `a.bit_and(b)`, `a.bit_or(b)`, `a.bit_xor(b)`, `a.shift_left(n)` and `a.shift_right(n)`; for conditions, use `and` and `or`"),
        &[Code, Arguments], &["VALUE « &", "VALUE « |", "~", "< <", "> >", "< <=", "> >="]),
    row(("template literals", "use double quotes; texts can contain values: `\"total: {total}\"`"),
        &[], &["`"]),
    row(("`is` operator", "compare with `==`, or use `if let` or `match`"),
        &[Code, Arguments], &["VALUE « is|instanceof"]),
    row(CAPITALIZED_OPTIONS, &[], &["Some » (", "Ok|Err » ("]),
    row(("threads or `await`", "handlers cannot wait; send a message and handle the answer in `on Message(m)`, or set a timer"),
        &[], &["async|await|yield|go|spawn » ANY"]),
    row(("`defer` or `finally`", "put the code at the end of the block; a handler that fails is undone as a whole"),
        &[Code], &["START defer|finally » ANY"]),
    row(("assignment to several variables", "assign them one by one; to declare several, write `let (a, b) = (1, 2)`"),
        &[Code], &["START NAME , NAME ="]),
    row(("free-standing blocks", "write the statements without the braces, or move them into a function"),
        &[Code], &["= « { » let|var", "START { » let|var", "START { » NAME =", "START unsafe » {"]),
    row(("functions with several results", "return a tuple: `-> (int, text)`"),
        &[], &["-> NAME « ,", "-> UPPER « ,"]),
    row(("`..` after the fields of a record", "put it first: `Point { ..old, x: 1 }`"),
        &[Code], &[", « .. NAME }"]),
    row(("unit value `()`", "leave it out; a function without `->` returns nothing"),
        &[], &["= « ( )", "return « ( )", "=> « ( )"]),
    row(("repeated list literals", "use a comprehension: `[0 for _ in 0..n]`"),
        &[Code], &["[ VALUE « ; » VALUE"]),
    row(CAPITALS, &[Code, Arguments], &["CAPITALS » END", "CAPITALS » )", "CAPITALS » ,"]),
];
