//! The table of diagnostic codes. Each has a page in `docs/errors/`, which `pasc explain` shows.
//!
//! A code never changes its meaning, and is never reused.

/// How bad it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The program cannot be run.
    Error,
    /// The program gives the right results, but is untidy or slow.
    Warning,
}

/// One row of the table.
#[derive(Debug)]
pub struct Code {
    /// The stable number, `E` or `W` and four digits.
    pub number: &'static str,
    /// Whether the program can still be run.
    pub severity: Severity,
    /// The kind of mistake, in a few words.
    pub title: &'static str,
}

impl Code {
    /// Whether the parser has had to skip or invent tokens.
    pub(crate) fn breaks_structure(&self) -> bool {
        [&BAD_CHARACTER, &OPEN_LITERAL, &UNBALANCED, &SYNTAX].contains(&self)
    }

    /// Whether the code is valid, and a comment can say that it is intended.
    pub(crate) fn is_likely_mistake(&self) -> bool {
        self.number.starts_with("E05")
    }

    /// Whether it reports an unknown name.
    pub(crate) fn is_about_names(&self) -> bool {
        [
            &UNKNOWN_NAME,
            &UNKNOWN_TYPE,
            &UNKNOWN_MESSAGE,
            &UNKNOWN_FIELD,
            &UNKNOWN_METHOD,
            &UNKNOWN_FUNCTION,
            &UNKNOWN_PARAMETER,
            &UNKNOWN_RECORD,
            &UNKNOWN_TIMER,
            &UNKNOWN_VARIANT,
            &UNKNOWN_MODULE,
        ]
        .contains(&self)
    }
}

impl PartialEq for Code {
    fn eq(&self, other: &Self) -> bool {
        self.number == other.number
    }
}

impl Eq for Code {}

macro_rules! codes {
    ($($name:ident = $number:literal $severity:ident $title:literal)*) => {
        $(
            #[doc = $title]
            pub static $name: Code = Code {
                number: $number,
                severity: Severity::$severity,
                title: $title,
            };
        )*

        /// All codes, in the order of their numbers.
        pub static CODES: &[&Code] = &[$(&$name),*];
    };
}

codes! {
    // Characters and tokens.
    BAD_CHARACTER = "E0001" Error "unexpected character"
    OPEN_LITERAL = "E0002" Error "missing closing quote"
    BAD_ESCAPE = "E0003" Error "invalid escape"
    BAD_NUMBER = "E0004" Error "malformed number"
    NUMBER_TOO_LARGE = "E0005" Error "number too large"
    UNBALANCED = "E0006" Error "unbalanced bracket"
    BRACE_IN_TEXT = "E0007" Error "single brace in a text"
    NON_ASCII_BYTES = "E0008" Error "non-ASCII character in bytes"
    BAD_FORMAT = "E0009" Error "invalid format"

    // The shape of the program.
    SYNTAX = "E0020" Error "syntax error"
    SOURCE_TOO_LONG = "E0021" Error "source file too long"
    TOO_DEEP = "E0022" Error "nested too deeply"

    // Names.
    UNKNOWN_NAME = "E0100" Error "unknown name"
    UNKNOWN_TYPE = "E0101" Error "unknown type"
    UNKNOWN_MESSAGE = "E0102" Error "unknown message"
    UNKNOWN_FIELD = "E0103" Error "unknown field"
    UNKNOWN_METHOD = "E0104" Error "unknown method"
    UNKNOWN_FUNCTION = "E0105" Error "unknown function"
    UNKNOWN_PARAMETER = "E0106" Error "unknown parameter"
    UNKNOWN_RECORD = "E0107" Error "unknown record"
    DECLARED_TWICE = "E0108" Error "declared twice"
    FIELD_MISSING = "E0109" Error "missing field"
    GIVEN_TWICE = "E0110" Error "set twice"
    RESERVED_NAME = "E0111" Error "reserved name"
    UNKNOWN_TIMER = "E0112" Error "unknown timer"

    UNKNOWN_VARIANT = "E0113" Error "unknown variant"

    UNKNOWN_MODULE = "E0114" Error "unknown module"

    // Types.
    MISMATCH = "E0200" Error "wrong type"
    BAD_OPERAND = "E0201" Error "operator not defined for this type"
    NO_INITIAL_VALUE = "E0202" Error "missing initial value"
    RECURSIVE_RECORD = "E0203" Error "recursive record"
    UNTYPED_BRACES = "E0204" Error "type cannot be inferred"
    NOT_A_COLLECTION = "E0205" Error "not a collection"
    WRONG_COUNT = "E0206" Error "wrong number of arguments"
    BAD_KEY = "E0207" Error "type cannot be a key"
    NO_VALUE = "E0208" Error "missing value"
    UNUSED_VALUE = "E0209" Error "unused value"

    BAD_ELEMENT = "E0210" Error "type cannot be a list element"

    NOT_EXHAUSTIVE = "E0211" Error "values not covered"
    BAD_PATTERN = "E0212" Error "invalid pattern"
    BAD_PACKING = "E0213" Error "invalid packed layout"

    // Meaning.
    NOT_CHANGEABLE = "E0300" Error "cannot be changed"
    NOT_A_PLACE = "E0301" Error "not a variable"
    NOT_CONSTANT = "E0302" Error "not a constant"
    CONSTANT_FAILS = "E0303" Error "constant cannot be computed"
    NO_SENDER = "E0304" Error "no sender"
    OUTSIDE_LOOP = "E0305" Error "outside a loop"
    NO_EFFECTS = "E0306" Error "side effect not allowed here"
    BAD_ADDRESS = "E0307" Error "invalid address"
    STATE_TOO_EARLY = "E0308" Error "state used before it is initialized"

    TIMER_WITHOUT_HANDLER = "E0309" Error "timer without handler"
    GUARD_WITHOUT_MESSAGE = "E0310" Error "guard not allowed here"
    NO_TIME = "E0311" Error "no time here"

    ELSE_GOES_ON = "E0312" Error "`else` must leave"

    NOT_PURE = "E0313" Error "not allowed in a `fn`"
    CHANGED_TWICE = "E0314" Error "variable changed in two ways"
    OUTSIDE_ATTEMPT = "E0315" Error "outside an attempt"

    BAD_REGEX = "E0316" Error "invalid regular expression"
    BAD_MIGRATION = "E0320" Error "invalid migration"
    BAD_MARK = "E0321" Error "invalid status or mailbox"

    // Limits of the machine.
    TOO_MANY_REGISTERS = "E0400" Error "handler too large"
    TOO_MANY_DECLARATIONS = "E0401" Error "too many declarations"

    TYPE_TOO_LARGE = "E0402" Error "type too large"

    // Likely mistakes. They would give a wrong result, but a program can say that it means them.
    UNREACHABLE = "E0501" Error "unreachable code"
    HANDLER_UNREACHABLE = "E0502" Error "unreachable handler"
    LOST_CHANGE = "E0507" Error "change to a copy is lost"
    DROPPED_VALUE = "E0509" Error "value is not used"
    CONSTANT_IN_PATTERN = "E0510" Error "constant looks like a new variable"
    STALE_COPY = "E0512" Error "old copy undoes a change"
    REMOVAL_IN_LOOP = "E0513" Error "collection changed inside a loop over it"
    REPEATED_KEY = "E0514" Error "repeated key"
    LOST_FRACTION = "E0516" Error "quotient loses its fraction"
    INVALID_DATE = "E0517" Error "date may not exist"
    TIME_OR_DELAY = "E0518" Error "time and delay are mixed up"
    EMPTY_RANGE = "E0519" Error "empty range"
    UPGRADE_HANDLER = "E0520" Error "`on upgrade` may run twice, or never"
    LETTER_AS_ANSWER = "E0521" Error "letter can become the answer"
    MISSPELT_RECEIVER = "E0522" Error "receiver is almost a reliable mailbox"
    OUTDATED_READ = "E0523" Error "variable is read before a call changes it"
    UNTYPED_FRACTION = "E0524" Error "fraction has no type"
    COUNT_IN_PATTERN = "E0525" Error "count in a pattern is inserted as a value"

    // Warnings, which are only about tidiness and speed.
    UNUSED_VARIABLE = "W0003" Warning "unused variable"
    UNUSED_DECLARATION = "W0004" Warning "unused declaration"
    GUARD_NEVER_HOLDS = "W0005" Warning "guard is always false"
    IMPLICIT_COPY = "W0006" Warning "container copied implicitly"
    PART_MAY_BE_REPLACED = "W0011" Warning "matched value may be replaced"
    ALWAYS_FAILS = "W0015" Warning "operation always fails"
}
