//! The settings of a new job's input, each with a comment on what it does.

use pasc_job::describe::file::keys;
use pasc_job::describe::options::settings::Setting;

/// By the start of the line.
const COMMENTS: [(&str, &str); 20] = [
    ("as =", "the message that each record becomes"),
    ("time-field =", "sets `now`"),
    ("records =", "the path to the records"),
    ("layout = \"lines", "each line is a record"),
    ("layout = \"access", "the usual log of nginx and Apache"),
    (
        "footer =",
        "the table ends before this line, which each file must have",
    ),
    ("skip-row =", "the labels of rows that are not records"),
    ("encoding =", "of every file that has no byte order mark"),
    ("percent =", "`19%` is 0.19"),
    ("rare =", "keys that a file may lack"),
    (
        "no-header =",
        "the first row is data, and the columns are numbered",
    ),
    ("width =", "the number of columns that each file must have"),
    ("key =", "identifies a record, so that none counts twice"),
    (
        "overlap = \"count",
        "equal records in two files are separate",
    ),
    ("symbol =", "may stand beside a number"),
    ("null =", "stands for a missing value"),
    ("column =", "the columns of fields that have another name"),
    ("date-order =", "of day, month and year"),
    (
        "order = \"newest-first",
        "reverses the file, so that the oldest record runs first",
    ),
    (
        "order = \"time",
        "sorts the records, because a few are out of order",
    ),
];

/// A title's length is only a comment: a run finds the header by its names, also if the next file has a longer title.
pub(super) fn lines(options: &[Setting], title_lines: u64) -> String {
    let mut text = String::new();
    for line in keys::lines(options).lines() {
        text += line;
        if let Some((_, comment)) = COMMENTS.iter().find(|(start, _)| line.starts_with(start)) {
            text += &format!("  # {comment}");
        }
        text.push('\n');
    }
    if title_lines > 0 {
        text += &format!(
            "# skip-lines = {title_lines}  # the title; without this key, a run finds the header by its names\n"
        );
    }
    text
}
