//! What the viewer sees: both clusters side by side, in a terminal of 80 columns and 24 rows or more.

use crate::demo::cluster::{Cluster, SERVERS, State, Tone, money};
use crate::demo::customer::CUSTOMERS;
use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::{Color, Modifier, Style, Stylize};
use ratatui::text::Line;
use ratatui::widgets::{Block, Padding, Paragraph, Sparkline};

const COLUMNS: u16 = 80;
const ROWS: u16 = 24;
const KEYS: [(&str, &str); 5] = [
    ("f", "flip a bit"),
    ("k", "kill the leader"),
    ("c", "cut it off"),
    ("r", "start again"),
    ("q", "quit"),
];

pub(crate) fn draw(frame: &mut Frame, caption: &[String; 2], clusters: &[Cluster; 2]) {
    let area = frame.area();
    if area.width < COLUMNS || area.height < ROWS {
        let text = format!("Please enlarge this window to {COLUMNS} columns and {ROWS} rows.");
        return frame.render_widget(Paragraph::new(text).wrap(Default::default()), area);
    }
    let rows = [
        Constraint::Length(2),
        Constraint::Fill(1),
        Constraint::Length(1),
    ];
    let [top, middle, bottom] = Layout::vertical(rows).areas(area);
    let caption = [
        Line::from(caption[0].as_str()).bold(),
        Line::from(caption[1].as_str()),
    ];
    frame.render_widget(Paragraph::new(caption.to_vec()), top);
    let halves: [Rect; 2] = Layout::horizontal([Constraint::Fill(1); 2]).areas(middle);
    for ((half, cluster), colour) in halves
        .into_iter()
        .zip(clusters)
        .zip([Color::Red, Color::Green])
    {
        panel(frame, half, cluster, colour);
    }
    let keys = KEYS
        .iter()
        .flat_map(|(key, does)| [format!(" {key} ").reversed(), format!(" {does}  ").into()]);
    frame.render_widget(Line::from_iter(keys), bottom);
}

fn panel(frame: &mut Frame, area: Rect, cluster: &Cluster, colour: Color) {
    let block = Block::bordered()
        .title(format!(" {} ", cluster.side.title).bold())
        .border_style(colour)
        .padding(Padding::horizontal(1));
    let inner = block.inner(area);
    frame.render_widget(block, area);
    let rows = [3, 1, 1, 1, 3, 1, 1].map(Constraint::Length);
    let rows = rows.into_iter().chain([Constraint::Fill(1)]);
    let [servers, speed, chart, _, accounts, wrong, _, log] = Layout::vertical(rows).areas(inner);

    let states = (0..SERVERS).map(|server| {
        let (text, style) = match cluster.nodes[server].state {
            State::Running if cluster.leader == Some(server) => ("leader", Style::new().bold()),
            State::Running => ("running", Style::new()),
            State::Starting => ("starting", Color::Yellow.into()),
            State::Down => ("crashed", Color::Red.into()),
            State::CutOff => ("cut off", Color::Red.into()),
        };
        Line::styled(format!("server {}  {text}", server + 1), style)
    });
    frame.render_widget(Paragraph::new(Vec::from_iter(states)), servers);

    let (rate, latency) = cluster.speed();
    let latency = latency.as_secs_f64() * 1e3;
    frame.render_widget(
        Line::from(format!("{rate} requests/s, latency {latency:.1} ms")),
        speed,
    );
    let bars = cluster.bars.len().saturating_sub(chart.width.into());
    let bars = Sparkline::default().data(cluster.bars.range(bars..));
    frame.render_widget(bars.style(Style::new().add_modifier(Modifier::DIM)), chart);

    let told = CUSTOMERS
        .iter()
        .zip(&cluster.told)
        .map(|((name, _), told)| match told {
            Some(told) if told.is_wrong() => {
                Line::from(format!("{name}{:>14}  WRONG", money(&told.got)))
                    .red()
                    .bold()
            }
            Some(told) => Line::from(format!("{name}{:>14}", money(&told.got))),
            None => Line::from(format!("{name}{:>14}", "…")),
        });
    frame.render_widget(Paragraph::new(Vec::from_iter(told)), accounts);
    let style = match cluster.wrong {
        0 => Color::Green.into(),
        _ => Style::new().red().bold(),
    };
    let text = format!(
        "{} wrong answers",
        pasc_console::report::grouped(cluster.wrong)
    );
    frame.render_widget(Line::styled(text, style), wrong);

    let first = cluster.lines.len().saturating_sub(log.height.into());
    let lines = cluster.lines[first..]
        .iter()
        .map(|(tone, text)| match tone {
            Tone::Neutral => Line::from(text.as_str()),
            Tone::Good => Line::from(text.as_str()).green(),
            Tone::Bad => Line::from(text.as_str()).red(),
        });
    frame.render_widget(Paragraph::new(Vec::from_iter(lines)), log);
}
