//! Where the demo appears: a terminal that also takes keys, or lines of text on stdout.

use crate::demo::cluster::Cluster;
use crate::demo::view;
use pasc_console::exit::Failed;
use pasc_console::output::Standard;
use ratatui::DefaultTerminal;
use ratatui::crossterm::event::{self, Event, KeyCode, KeyModifiers};
use std::io;
use std::time::Duration;

/// The view is drawn again after this time.
const FRAME: Duration = Duration::from_millis(50);

/// Where the demo is shown.
pub(crate) enum Screen {
    /// A terminal, which is as before once this is dropped.
    Terminal(DefaultTerminal),
    /// Lines of text: how many of each cluster are written.
    Text(Standard, [usize; 2]),
}

fn broken(error: io::Error) -> Failed {
    Failed::io(format!("the terminal: {error}"))
}

impl Screen {
    pub(crate) fn open(has_terminal: bool) -> Result<Screen, Failed> {
        Ok(match has_terminal {
            true => Screen::Terminal(ratatui::try_init().map_err(|error| {
                // It may be half prepared.
                ratatui::restore();
                broken(error)
            })?),
            false => Screen::Text(Standard::new(), [0; 2]),
        })
    }

    /// Whether somebody needs time to read what is shown.
    pub(crate) fn is_read(&self) -> bool {
        matches!(self, Screen::Terminal(_))
    }

    /// The key that is pressed within the time of a frame.
    pub(crate) fn key(&self) -> Result<Option<char>, Failed> {
        if !self.is_read() {
            std::thread::sleep(FRAME);
            return Ok(None);
        }
        if !event::poll(FRAME).map_err(broken)? {
            return Ok(None);
        }
        let Event::Key(key) = event::read().map_err(broken)? else {
            return Ok(None);
        };
        Ok(match key.code {
            KeyCode::Esc => Some('q'),
            KeyCode::Char('c') if key.modifiers.contains(KeyModifiers::CONTROL) => Some('q'),
            KeyCode::Char(key) => Some(key.to_ascii_lowercase()),
            _ => None,
        })
    }

    pub(crate) fn show(
        &mut self,
        caption: &[String; 2],
        clusters: &[Cluster; 2],
    ) -> Result<(), Failed> {
        match self {
            Screen::Terminal(terminal) => {
                let drawn = terminal.draw(|frame| view::draw(frame, caption, clusters));
                drawn.map(drop).map_err(broken)
            }
            Screen::Text(out, written) => {
                for (cluster, written) in clusters.iter().zip(written) {
                    for (_, line) in &cluster.lines[*written..] {
                        out.write(format!("{:18} | {line}\n", cluster.side.title).as_bytes())?;
                    }
                    *written = cluster.lines.len();
                }
                out.flush()
            }
        }
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        if self.is_read() {
            ratatui::restore();
        }
    }
}
