//! A run as a message-sequence chart.
//!
//! In: the log of a run. Out: a row for each thing that happened; [`text`] and [`html`] draw them.

mod causes;
mod html;
mod service;
mod text;

pub use html::html;
pub use service::without_internals;
pub use text::text;

use crate::cluster::Cluster;
use crate::log::{Entry, Log, Sort};
use std::collections::HashMap;

/// How many of its last rows a chart shows. It also shows any earlier row that a failed check is about.
pub(crate) const MOST_ROWS: usize = 600;

/// Something in a chart.
#[derive(Clone, PartialEq, Eq, Debug)]
enum What {
    /// A message came: from a column to another, sent at a time, in a row.
    Message {
        from: usize,
        to: usize,
        sent: u64,
        row: usize,
        label: String,
    },
    /// A message is lost: why.
    Lost {
        from: usize,
        to: Option<usize>,
        label: String,
        why: &'static str,
        /// Where it was sent.
        row: usize,
    },
    /// A message left.
    Sent {
        from: usize,
        to: Option<usize>,
        label: String,
    },
    /// Something at one column.
    Mark { at: usize, sort: Sort, text: String },
    /// Something of all.
    Band { sort: Sort, text: String },
}

impl What {
    /// The columns that it touches.
    fn ends(&self) -> impl Iterator<Item = usize> {
        let ends = match *self {
            What::Message { from, to, .. } => [Some(from), Some(to)],
            What::Lost { from, to, .. } | What::Sent { from, to, .. } => [Some(from), to],
            What::Mark { at, .. } => [Some(at), None],
            What::Band { .. } => [None, None],
        };
        ends.into_iter().flatten()
    }
}

/// A row.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Row {
    time: u64,
    what: What,
}

/// A chart.
pub struct Chart {
    /// What is drawn at the top of each column.
    names: Vec<String>,
    rows: Vec<Row>,
}

/// Where a message was sent: time, row, from, to, label.
type Sending = (u64, usize, u16, u16, String);

impl Chart {
    /// The chart of a log.
    pub fn new(cluster: &Cluster, log: &Log) -> Chart {
        let columns = columns(cluster, log);
        let column = |end: u16| columns.iter().position(|other| *other == end);
        let mut rows: Vec<Row> = Vec::new();
        let mut sendings: HashMap<u32, Sending> = HashMap::new();
        for (time, entry) in &log.entries {
            let what = match entry {
                Entry::Sent {
                    id,
                    from,
                    to,
                    label,
                } => {
                    sendings.insert(*id, (*time, rows.len(), *from, *to, label.clone()));
                    column(*from).map(|from| What::Sent {
                        from,
                        to: column(*to),
                        label: label.clone(),
                    })
                }
                Entry::Came { id, .. } => {
                    sendings.get(id).and_then(|(sent, row, from, to, label)| {
                        Some(What::Message {
                            from: column(*from)?,
                            to: column(*to)?,
                            sent: *sent,
                            row: *row,
                            label: label.clone(),
                        })
                    })
                }
                Entry::Lost { id, why } => {
                    sendings.get(id).and_then(|(_, row, from, to, label)| {
                        Some(What::Lost {
                            from: column(*from)?,
                            to: column(*to),
                            label: label.clone(),
                            why,
                            row: *row,
                        })
                    })
                }
                Entry::At { who, sort, text } => column(*who).map(|at| What::Mark {
                    at,
                    sort: *sort,
                    text: text.clone(),
                }),
                Entry::All { sort, text } => Some(What::Band {
                    sort: *sort,
                    text: text.clone(),
                }),
            };
            if let Some(what) = what {
                rows.push(Row { time: *time, what });
            }
        }
        Chart {
            names: columns
                .iter()
                .map(|end| cluster.address(*end as usize).to_owned())
                .collect(),
            rows,
        }
    }
}

/// The endpoints that take part, those of one node side by side, clients first.
fn columns(cluster: &Cluster, log: &Log) -> Vec<u16> {
    let mut seen: Vec<u16> = Vec::new();
    for (_, entry) in &log.entries {
        let ends = match entry {
            Entry::Sent { from, to, .. } => [Some(*from), Some(*to)],
            Entry::Came { to, .. } => [Some(*to), None],
            Entry::At { who, .. } => [Some(*who), None],
            Entry::Lost { .. } | Entry::All { .. } => [None, None],
        };
        for end in ends.into_iter().flatten() {
            if !seen.contains(&end) && usize::from(end) < cluster.endpoints() {
                seen.push(end);
            }
        }
    }
    let members = cluster.members.len();
    seen.sort_by_key(|end| {
        let end = usize::from(*end);
        (end < members, cluster.node_of(end), end)
    });
    seen
}
