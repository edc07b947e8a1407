//! A chart as text: a column for each process and client, time goes down.

use super::{Chart, What};
use crate::log::Sort;
use std::fmt::Write;

/// Characters of a column.
const WIDTH: usize = 9;

/// Stands above each chart.
const LEGEND: &str = "\
Time goes down. --> message  --x lost message  ? request  ! answer  t timer  L new leader
                % fault  X process goes down  ^ and is up again  : it is down  * error
                |< message from the process itself, or from outside the cluster

";

/// Draws a chart.
pub fn text(chart: &Chart) -> String {
    let mut out = LEGEND.to_owned() + &headings(&chart.names);
    let mut down = vec![false; chart.names.len()];
    let rows = chart.everything();
    let shown = chart.abridge(&rows);
    let mut left_out = 0;
    for index in rows {
        let row = &chart.rows[index];
        if let What::Mark {
            at,
            sort: sort @ (Sort::Down | Sort::Up),
            ..
        } = row.what
        {
            down[at] = sort == Sort::Down;
        }
        if !shown.contains(&index) {
            left_out += 1;
            continue;
        }
        if left_out > 0 {
            // Writing to a String cannot fail.
            let _ = writeln!(out, "({left_out} earlier rows are not shown)");
            left_out = 0;
        }
        let seconds = row.time as f64 / 1e6;
        let (cells, note) = match &row.what {
            What::Sent { from, to, label } => {
                let note = format!("{} sends {label}", chart.names[*from]);
                (arrow(&down, *from, to.unwrap_or(*from), false), note)
            }
            What::Message {
                from,
                to,
                sent,
                label,
                ..
            } => {
                let note = format!("{label}  (sent at {:.6})", *sent as f64 / 1e6);
                (arrow(&down, *from, *to, false), note)
            }
            What::Lost {
                from,
                to,
                label,
                why,
                ..
            } => {
                let to = to.unwrap_or(*from);
                (
                    arrow(&down, *from, to, true),
                    format!("{label}  LOST: {why}"),
                )
            }
            What::Mark { at, sort, text } => {
                let mut cells = lifelines(&down);
                cells[*at * WIDTH + WIDTH / 2] = sort.sign();
                (cells, format!("{} {}{text}", chart.names[*at], sort.word()))
            }
            What::Band { sort, text } => {
                let cells = vec!['='; chart.names.len() * WIDTH];
                (cells, format!("{}{text}", sort.word()))
            }
        };
        let cells: String = cells.into_iter().collect();
        let _ = writeln!(out, "{seconds:>12.6} {cells} {}", note.trim_end());
    }
    out
}

/// A name that is too long for its column continues on the next line.
fn headings(names: &[String]) -> String {
    let mut rests: Vec<_> = names.iter().map(|name| name.chars()).collect();
    let (mut out, mut margin) = (String::new(), "seconds");
    while rests.iter().any(|rest| !rest.as_str().is_empty()) {
        let pieces = rests
            .iter_mut()
            .map(|rest| String::from_iter(rest.take(WIDTH - 1)));
        let line: String = pieces.map(|piece| format!("{piece:^WIDTH$}")).collect();
        out += &format!("{margin:>12} {}\n", line.trim_end());
        margin = "";
    }
    out
}

/// The lines of all columns: nothing where one is down.
fn lifelines(down: &[bool]) -> Vec<char> {
    let mut cells = vec![' '; down.len() * WIDTH];
    for (column, down) in down.iter().enumerate() {
        cells[column * WIDTH + WIDTH / 2] = if *down { ':' } else { '|' };
    }
    cells
}

fn arrow(down: &[bool], from: usize, to: usize, lost: bool) -> Vec<char> {
    let mut cells = lifelines(down);
    let place = |column: usize| column * WIDTH + WIDTH / 2;
    let (start, end) = (place(from), place(to));
    if start < end {
        cells[start + 1..end].fill('-');
        cells[end - 1] = if lost { 'x' } else { '>' };
    } else if end < start {
        cells[end + 1..start].fill('-');
        cells[end + 1] = if lost { 'x' } else { '<' };
    } else {
        cells[start + 1] = if lost { 'x' } else { '<' };
    }
    cells
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chart::{MOST_ROWS, Row};

    #[test]
    fn a_long_chart_keeps_contradicting_messages_and_early_crashes() {
        let mark = |at, sort| What::Mark {
            at,
            sort,
            text: String::new(),
        };
        let sent = |label: &str| What::Sent {
            from: 0,
            to: Some(1),
            label: label.to_owned(),
        };
        let mut events = vec![mark(2, Sort::Down), sent("First"), mark(0, Sort::Wrong)];
        events.extend(vec![mark(0, Sort::Timer); MOST_ROWS + 10]);
        events.extend([sent("Harmless"), sent("Second"), mark(0, Sort::Wrong)]);
        let drawn = text(&Chart {
            names: ["a", "b", "c"].map(String::from).into(),
            rows: events
                .into_iter()
                .map(|what| Row { time: 0, what })
                .collect(),
        });
        let lines: Vec<&str> = drawn.lines().map(str::trim).collect();
        let marked = lines.windows(2).filter(|it| it[1].contains("VIOLATION"));
        assert_eq!(
            Vec::from_iter(marked.map(|it| it[0])),
            [
                "0.000000     |------->|        :     a sends First",
                "0.000000     |------->|        :     a sends Second"
            ]
        );
        assert!(
            lines.contains(&"(12 earlier rows are not shown)"),
            "{drawn}"
        );
        assert!(!drawn.contains("Harmless"), "{drawn}");
    }
}
