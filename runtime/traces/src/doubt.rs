//! Reasons why the result of a run may be incomplete or wrong. Readers and the driver raise them, and the run decides whether they fail it.

use crate::phrase::Phrase;

macro_rules! causes {
    ($($(#[$meaning:meta])* $variant:ident = $name:literal, $effect:literal;)*) => {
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

            /// What a run does if this cause is allowed.
            pub fn effect(self) -> &'static str {
                match self {
                    $(Cause::$variant => $effect,)*
                }
            }
        }
    };
}

causes! {
    /// A handler ended with a runtime error.
    Failed = "failed", "goes on without the work of such inputs";
    /// The machine refused an input.
    Refused = "refused", "leaves such inputs out";
    /// A record cannot be read.
    Malformed = "malformed", "leaves such records out";
    /// The program has no handler for a record's type.
    NoHandler = "no-handler", "leaves such records out";
    /// The lines that were skipped as a title form a table.
    SkippedTable = "skipped-table", "leaves those lines out";
    /// A file has nothing but white space.
    EmptyFile = "empty-file", "takes it as a file without records";
    /// A table ends without its footer, or a log inside a line.
    CutOff = "cut-off", "counts the records that are there";
    /// A file with checksums was changed or cut off.
    WrongChecksum = "wrong-checksum", "counts the file as it is";
    /// A message to `self` was not delivered.
    Undelivered = "undelivered", "leaves such messages out";
    /// A row looks like the total of the rows above it.
    TotalsRow = "totals-row", "counts such a row as a record";
    /// A row lacks the date or id of the others.
    UndatedRow = "undated-row", "counts such a row as a record";
    /// A file is valid UTF-8, but a setting names another encoding.
    WrongEncoding = "wrong-encoding", "reads the file in that encoding";
    /// A file would match a pattern but for the case of its letters.
    OtherCase = "other-case", "leaves the file out";
    /// A cell goes on after its closing quote.
    BrokenQuotes = "broken-quotes", "keeps the quotes in such a cell";
    /// The lines of a quoted cell look like rows.
    RowsInCell = "rows-in-cell", "keeps those lines in one cell";
    /// A row has more cells than the table has columns, and `--short-rows` allows uneven rows.
    LongRow = "long-row", "drops the further cells";
    /// A cell has a `'` in front of a formula's sign.
    EscapedFormula = "escaped-formula", "keeps the `'` in the text";
    /// Two spellings that may mean different things match one name.
    AmbiguousName = "ambiguous-name", "takes both spellings for that name";
    /// The points of a field could mark thousands, and its table has decimal commas.
    AmbiguousNumber = "ambiguous-number", "takes the points for decimal points";
    /// A run has the same file twice.
    DuplicateFile = "duplicate-file", "reads it only once";
    /// An equal record from another file has counted.
    Overlap = "overlap", "leaves such records out";
    /// A file starts or ends with all records of another.
    CopiedFile = "copied-file", "leaves those records out";
    /// Another record with the same key has counted.
    ChangedRecord = "changed-record", "keeps the first record, and leaves such later ones out";
    /// A file lacks a record that has counted under its name.
    ChangedFile = "changed-file", "counts its new records, and takes none back, so a corrected record counts twice, in its old and its new form";
    /// The digests of a file's records are outdated, and the file is gone.
    UnlearnedFile = "unlearned-file", "forgets their records, so a file that overlaps with them would count them twice";
    /// A table has other columns than the earlier ones of its input.
    ChangedColumns = "changed-columns", "accepts these columns from now on";
    /// The last run had a parameter on its command line that this one lacks.
    DroppedParameter = "dropped-parameter", "uses the default from now on";
    /// A changed program would lose data, or leave something undone.
    ChangedProgram = "changed-program", "lets the program take the state over all the same";
    /// A repeated table lacks entries that the state has kept so far.
    DroppedEntries = "dropped-entries", "drops them";
    /// A required input has brought nothing new.
    QuietInput = "quiet-input", "goes on with the other inputs";
    /// A run that was taken back had counted a file that is now gone.
    MissingFile = "missing-file", "goes on without its records";
    /// Nothing is new, but a table, a parameter or the program has changed.
    OutdatedResult = "outdated-result", "leaves the results as they are until a run has new records";
    /// The state has all files already.
    NothingNew = "nothing-new", "lets such a run succeed without writing anything";
    /// A record is older than the one before it.
    Late = "late", "runs such records at the latest time so far";
    /// A zone has moved a plain date to the day before, because it is read as a time.
    MovedDate = "moved-date", "keeps the day before";
    /// The program reads `now`, but no input has a time.
    NoTime = "no-time", "runs all records at one time";
    /// A timer is still set at the end.
    PendingTimer = "pending-timer", "ends the run without the work of such timers";
    /// A file has equal times, and mostly runs against its `order`.
    WrongOrder = "wrong-order", "runs the records in this order";
    /// A file lacks a field that the program declares.
    MissingField = "missing-field", "gives such a field its default, or `none`";
    /// No record of a JSON file has a key that the program declares.
    AbsentKey = "absent-key", "gives such a field its default, or `none`";
    /// An `attempt` caught a limit of the machine.
    CaughtLimit = "caught-limit", "goes on without that work";
    /// A result has a `Date` that does not exist.
    InvalidDate = "invalid-date", "writes such a date as a record";
    /// An invariant is false at the end.
    BrokenInvariant = "broken-invariant", "delivers the results all the same";
    /// An invariant reached a limit at the end.
    UncheckedInvariant = "unchecked-invariant", "delivers the results without that check";
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Doubt {
    pub cause: Cause,
    /// What happened, and which setting removes the cause. If it is about a file, it starts with `FILE` or `FILE:LINE`.
    pub text: Phrase,
}

impl Doubt {
    pub fn new(cause: Cause, text: impl Into<Phrase>) -> Doubt {
        Doubt {
            cause,
            text: text.into(),
        }
    }
}
