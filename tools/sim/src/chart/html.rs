//! A chart as a page that needs nothing else: no script, no network.
//!
//! The page has up to three views, from the direct causes of a violation to everything. Each opens at its end.

use super::causes::Selection;
use super::{Chart, What};
use crate::log::Sort;

/// Pixels: the height of a row, and the width of a character in a column's name.
const ROW: usize = 20;
const MIDDLE: usize = ROW / 2;
const CHARACTER: usize = 8;

const STYLE: &str = include_str!("page.css");

/// Draws a chart under a title, with the failed checks.
pub fn html(chart: &Chart, title: &str, wrong: &str) -> String {
    let views = [
        ("Direct causes", chart.direct_causes()),
        ("Possible influences", chart.influences(wrong)),
        ("Everything", Some(chart.everything())),
    ];
    let mut body = String::new();
    for (name, rows) in views {
        let Some(rows) = rows else { continue };
        let checked = if body.is_empty() { " checked" } else { "" };
        body += &format!(
            "<label><input type=\"radio\" name=\"view\"{checked}> {name}</label>\n\
             <section tabindex=\"0\" aria-label=\"{name}\">{}</section>\n",
            table(chart, &rows)
        );
    }
    let (title, wrong) = (escape(title), escape(wrong.trim_end()));
    format!(
        "<!doctype html>\n<html lang=\"en\"><head><meta charset=\"utf-8\"><title>{title}</title>\n\
         <meta name=\"viewport\" content=\"width=device-width\"><style>{STYLE}</style></head>\n\
         <body><h1>{title}</h1>\n<pre>{wrong}</pre>\n<main>{body}</main>\n\
         <p>Time runs downwards. Blue: messages, where they arrive. Orange: lost messages and partitions. \
         Red: faults, processes that are down, and failed checks.</p></body></html>\n"
    )
}

fn table(chart: &Chart, rows: &Selection) -> String {
    let shown = chart.abridge(rows);
    let mut lanes = Lanes::new(chart, &shown);
    let mut out = format!(
        "<table><thead><tr><th>seconds<th>{}<th>event</thead><tbody>\n",
        lanes.svg(&lanes.names())
    );
    if let left_out @ 1.. = rows.len() - shown.len() {
        out += &format!("<tr><td><td colspan=\"2\">{left_out} earlier rows are not shown.\n");
    }
    for (index, row) in chart.rows.iter().enumerate() {
        if let What::Mark {
            at,
            sort: sort @ (Sort::Down | Sort::Up),
            ..
        } = row.what
        {
            lanes.is_down[at] = sort == Sort::Down;
        }
        if shown.contains(&index) {
            out += &format!(
                "<tr class=\"{}\"><td>{:.6}<td>{}<td>{}\n",
                if chart.is_blamed(index) {
                    "wrong"
                } else {
                    class(&row.what)
                },
                row.time as f64 / 1e6,
                lanes.svg(&(lanes.lifelines() + &lanes.figure(&row.what))),
                describe(chart, &row.what)
            );
        }
    }
    out + "</tbody></table>"
}

fn class(what: &What) -> &'static str {
    match what {
        What::Message { .. } | What::Sent { .. } => "message",
        What::Lost { .. } => "lost",
        What::Mark { sort, .. } | What::Band { sort, .. } => match sort {
            Sort::Wrong => "wrong",
            Sort::Cut => "lost",
            Sort::Fault | Sort::Down | Sort::Error => "fault",
            _ => "note",
        },
    }
}

fn describe(chart: &Chart, what: &What) -> String {
    let names: Vec<_> = what.ends().map(|end| escape(&chart.names[end])).collect();
    let names = names.join(" → ");
    let message = |label: &str, fate: &str| {
        let (name, fields) = label.split_once(' ').unwrap_or((label, ""));
        format!("{names} <b>{}</b>{fate} {}", escape(name), escape(fields))
    };
    match what {
        What::Sent { label, .. } => message(label, ""),
        What::Message { label, sent, .. } => {
            format!("{} (sent at {:.6})", message(label, ""), *sent as f64 / 1e6)
        }
        What::Lost { label, why, .. } => message(label, &format!(" is lost ({why})")),
        What::Mark { sort, text, .. } | What::Band { sort, text } => {
            format!("{names} {}{}", sort.word(), escape(text))
        }
    }
}

/// The columns of one view.
struct Lanes<'c> {
    chart: &'c Chart,
    shown: Vec<usize>,
    /// These two have an entry for each column of the chart.
    x: Vec<usize>,
    is_down: Vec<bool>,
    width: usize,
}

impl Lanes<'_> {
    fn new<'c>(chart: &'c Chart, rows: &Selection) -> Lanes<'c> {
        let shown = Vec::from_iter(chart.columns_of(rows));
        let (mut x, mut width) = (vec![0; chart.names.len()], 0);
        for &column in &shown {
            let own = (chart.names[column].chars().count() + 1).max(4) * CHARACTER;
            x[column] = width + own / 2;
            width += own;
        }
        Lanes {
            chart,
            shown,
            is_down: vec![false; x.len()],
            x,
            width,
        }
    }

    fn svg(&self, content: &str) -> String {
        format!(
            "<svg width=\"{}\" height=\"{ROW}\">{content}</svg>",
            self.width
        )
    }

    fn text(&self, column: usize, text: &str) -> String {
        format!(
            "<text x=\"{}\" y=\"{MIDDLE}\">{}</text>",
            self.x[column],
            escape(text)
        )
    }

    fn names(&self) -> String {
        self.shown
            .iter()
            .map(|it| self.text(*it, &self.chart.names[*it]))
            .collect()
    }

    fn lifelines(&self) -> String {
        let lines = [("life", false), ("down", true)].map(|(class, is_down)| {
            let columns = self.shown.iter().filter(|it| self.is_down[**it] == is_down);
            let path: String = columns
                .map(|it| format!("M{} 0v{ROW}", self.x[*it]))
                .collect();
            format!("<path class=\"{class}\" d=\"{path}\"/>")
        });
        lines.concat()
    }

    fn figure(&self, what: &What) -> String {
        let (from, to) = match *what {
            What::Mark { at, sort, .. } => return self.text(at, &sort.sign().to_string()),
            What::Band { .. } => {
                return format!("<path class=\"line\" d=\"M0 {MIDDLE}H{}\"/>", self.width);
            }
            What::Message { from, to, .. } => (from, to),
            What::Sent { from, to, .. } | What::Lost { from, to, .. } => (from, to.unwrap_or(from)),
        };
        // A message to the sender itself comes from just beside its line.
        let (start, end) = (
            self.x[from] + usize::from(from == to) * 2 * CHARACTER,
            self.x[to],
        );
        let tip = match what {
            What::Lost { .. } => "m-4 -4l8 8m0 -8l-8 8",
            _ if start < end => "m-6 -4l6 4l-6 4",
            _ => "m6 -4l-6 4l6 4",
        };
        format!(
            "<path class=\"line\" d=\"M{start} {MIDDLE}H{end}\"/><path d=\"M{end} {MIDDLE}{tip}\"/>"
        )
    }
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace('"', "&quot;")
}
