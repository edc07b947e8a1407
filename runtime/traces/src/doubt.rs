//! Reasons why the result of a run may be incomplete or wrong. Readers and the driver raise them, and the run decides whether they fail it.

macro_rules! causes {
    ($($(#[$meaning:meta])* $variant:ident = $name:literal,)*) => {
        /// The kind of a doubt. Each is narrow, because a false alarm teaches people to allow everything.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum Cause {
            $($(#[$meaning])* $variant,)*
        }

        impl Cause {
            pub const ALL: &[Cause] = &[$(Cause::$variant,)*];

            /// The entry of `allow` that accepts this cause.
            pub fn name(self) -> &'static str {
                match self {
                    $(Cause::$variant => $name,)*
                }
            }
        }
    };
}

causes! {
    /// A handler ended with a runtime error.
    Failed = "failed",
    /// The machine refused an input.
    Refused = "refused",
    /// A record cannot be read.
    Malformed = "malformed",
    /// The program has no handler for a record's type.
    NoHandler = "no-handler",
    /// The lines that were skipped as a title form a table.
    SkippedTable = "skipped-table",
    /// A file has no bytes.
    EmptyFile = "empty-file",
    /// A table ends inside a line, and without its footer.
    CutOff = "cut-off",
    /// A file with checksums was changed or cut off.
    WrongChecksum = "wrong-checksum",
    /// A message to `self` was not delivered.
    Undelivered = "undelivered",
    /// A row looks like the total of the rows above it.
    TotalsRow = "totals-row",
    /// A cell goes on after its closing quote.
    BrokenQuotes = "broken-quotes",
    /// The lines of a quoted cell look like rows.
    RowsInCell = "rows-in-cell",
    /// A row has more cells than the table has columns, and `--short-rows` allows uneven rows.
    LongRow = "long-row",
    /// Two spellings that may mean different things match one name.
    AmbiguousName = "ambiguous-name",
    /// The points of a field could mark thousands, and its table has decimal commas.
    AmbiguousNumber = "ambiguous-number",
    /// An input has the same file or content twice.
    DuplicateFile = "duplicate-file",
    /// The state has a file's content under another name.
    CopiedFile = "copied-file",
    /// The state has other content under a file's name.
    ChangedFile = "changed-file",
    /// A file is one that the state has, with more records.
    GrownFile = "grown-file",
    /// A run that was taken back had counted a file that is now gone.
    MissingFile = "missing-file",
    /// The state has all files already.
    NothingNew = "nothing-new",
    /// A record is older than the one before it, and the program depends on the time.
    Late = "late",
    /// A zone has moved a plain date to the day before, because it is read as a time.
    MovedDate = "moved-date",
    /// The program reads `now`, but no input has a time.
    NoTime = "no-time",
    /// A timer is still set at the end.
    PendingTimer = "pending-timer",
    /// A file has equal times, and mostly runs against its `order`.
    WrongOrder = "wrong-order",
    /// A file lacks a field that the program declares.
    MissingField = "missing-field",
    /// An `attempt` caught a limit of the machine.
    CaughtLimit = "caught-limit",
    /// A result has a `Date` that does not exist.
    InvalidDate = "invalid-date",
    /// An invariant is false at the end.
    BrokenInvariant = "broken-invariant",
    /// An invariant reached a limit at the end.
    UncheckedInvariant = "unchecked-invariant",
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Doubt {
    pub cause: Cause,
    /// Where it arose, what happened, and which setting removes the cause.
    pub text: String,
}

impl Doubt {
    pub fn new(cause: Cause, text: impl Into<String>) -> Doubt {
        Doubt {
            cause,
            text: text.into(),
        }
    }
}
