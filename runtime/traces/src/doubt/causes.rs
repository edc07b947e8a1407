//! The table of all causes of doubt.

use crate::Code;

/// The smallest place for which a cause can be allowed. One doubt of a file must not hide another that nobody has seen.
#[derive(Clone, Copy, PartialEq)]
pub enum Reach {
    Line,
    File,
    Run,
}

macro_rules! causes {
    ($($(#[$meaning:meta])* $variant:ident = $name:literal, $reach:ident, $code:ident, $effect:literal;)*) => {
        /// The kind of a doubt. Each is narrow, because a false alarm teaches people to allow everything.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum Cause {
            $($(#[$meaning])* $variant,)*
        }

        impl Cause {
            pub const ALL: &[Cause] = &[$(Cause::$variant,)*];

            /// The entry of `allow` that accepts this cause.
            pub fn name(self) -> &'static str {
                [$($name,)*][self as usize]
            }

            pub fn reach(self) -> Reach {
                [$(Reach::$reach,)*][self as usize]
            }

            /// The exit code of a run that this cause has failed.
            pub fn code(self) -> Code {
                [$(Code::$code,)*][self as usize]
            }

            /// What a run does if this cause is allowed.
            pub fn effect(self) -> &'static str {
                [$($effect,)*][self as usize]
            }
        }
    };
}

causes! {
    /// A handler ended with a runtime error.
    Failed = "failed", Line, Runtime, "goes on without the work of such inputs";
    /// The machine refused an input.
    Refused = "refused", Line, Io, "leaves such inputs out";
    /// A record cannot be read.
    Malformed = "malformed", Line, Io, "leaves such records out";
    /// The program has no handler for a record's type.
    NoHandler = "no-handler", Line, Found, "leaves such records out";
    /// The lines that were skipped as a title form a table.
    SkippedTable = "skipped-table", File, Found, "leaves those lines out";
    /// A file has nothing but white space.
    EmptyFile = "empty-file", File, Found, "takes it as a file without records";
    /// A table ends without its footer, or a log inside a line.
    CutOff = "cut-off", File, Found, "counts the records that are there";
    /// A file with checksums was changed or cut off.
    WrongChecksum = "wrong-checksum", File, Found, "counts the file as it is";
    /// A message to `self` was not delivered.
    Undelivered = "undelivered", Run, Found, "leaves such messages out";
    /// A row looks like the total of the rows above it.
    TotalsRow = "totals-row", File, Found, "counts such a row as a record";
    /// A row lacks the date or id of the others.
    UndatedRow = "undated-row", File, Found, "counts such a row as a record";
    /// A file is valid UTF-8, but a setting names another encoding.
    WrongEncoding = "wrong-encoding", File, Found, "reads the file in that encoding";
    /// A file would match a pattern but for the case of its letters.
    OtherCase = "other-case", File, Found, "leaves the file out";
    /// A cell goes on after its closing quote.
    BrokenQuotes = "broken-quotes", File, Found, "keeps the quotes in such a cell";
    /// The lines of a quoted cell look like rows.
    RowsInCell = "rows-in-cell", File, Found, "keeps those lines in one cell";
    /// A row has more cells than the table has columns, and `--short-rows` allows uneven rows.
    LongRow = "long-row", File, Found, "drops the further cells";
    /// A cell has a `'` in front of a formula's sign.
    EscapedFormula = "escaped-formula", File, Found, "keeps the `'` in the text";
    /// Two spellings that may mean different things match one name.
    AmbiguousName = "ambiguous-name", File, Found, "takes both spellings for that name";
    /// The points of a field could mark thousands, and its table has decimal commas.
    AmbiguousNumber = "ambiguous-number", File, Found, "takes the points for decimal points";
    /// A run has the same file twice.
    DuplicateFile = "duplicate-file", File, Found, "reads it only once";
    /// An equal record from another file has counted.
    Overlap = "overlap", Line, Found, "leaves such records out";
    /// A file starts or ends with all records of another.
    CopiedFile = "copied-file", File, Found, "leaves those records out";
    /// Another record with the same key has counted.
    ChangedRecord = "changed-record", Line, Found, "keeps the first record, and leaves such later ones out";
    /// A file lacks a record that has counted under its name.
    ChangedFile = "changed-file", File, Found, "counts its new records, and takes none back, so a corrected record counts twice, in its old and its new form";
    /// The digests of a file's records are outdated, and the file is gone.
    UnlearnedFile = "unlearned-file", Run, Found, "forgets their records, so a file that overlaps with them would count them twice";
    /// A table has other columns than the earlier ones of its input.
    ChangedColumns = "changed-columns", File, Found, "accepts these columns from now on";
    /// The last run had a parameter on its command line that this one lacks.
    DroppedParameter = "dropped-parameter", Run, Found, "uses the default from now on";
    /// A changed program would lose data, or leave something undone.
    ChangedProgram = "changed-program", Run, Found, "lets the program take the state over all the same";
    /// A repeated table lacks entries that the state has kept so far.
    DroppedEntries = "dropped-entries", Run, Found, "drops them";
    /// A required input has brought nothing new.
    QuietInput = "quiet-input", Run, Found, "goes on with the other inputs";
    /// A run that was taken back had counted a file that is now gone.
    MissingFile = "missing-file", Run, Found, "goes on without its records";
    /// Nothing is new, but a table, a parameter or the program has changed.
    OutdatedResult = "outdated-result", Run, Found, "leaves the results as they are until a run has new records";
    /// The state has all files already.
    NothingNew = "nothing-new", Run, Found, "lets such a run succeed without writing anything";
    /// A record is older than the one before it.
    Late = "late", Line, Found, "runs such records at the latest time so far";
    /// A zone has moved a plain date to the day before, because it is read as a time.
    MovedDate = "moved-date", File, Found, "keeps the day before";
    /// The program reads `now`, but no input has a time.
    NoTime = "no-time", Run, Found, "runs all records at one time";
    /// A timer is still set at the end.
    PendingTimer = "pending-timer", Run, Found, "ends the run without the work of such timers";
    /// A file has equal times, and mostly runs against its `order`.
    WrongOrder = "wrong-order", File, Found, "runs the records in this order";
    /// A file lacks a field that the program declares.
    MissingField = "missing-field", File, Found, "gives such a field its default, or `none`";
    /// No record of a JSON file has a key that the program declares.
    AbsentKey = "absent-key", File, Found, "gives such a field its default, or `none`";
    /// An `attempt` caught a limit of the machine.
    CaughtLimit = "caught-limit", Line, Found, "goes on without that work";
    /// A result has a `Date` that does not exist.
    InvalidDate = "invalid-date", Run, Found, "writes such a date as a record";
    /// An invariant is false at the end.
    BrokenInvariant = "broken-invariant", Run, Found, "delivers the results all the same";
    /// An invariant reached a limit at the end.
    UncheckedInvariant = "unchecked-invariant", Run, Found, "delivers the results without that check";
}
