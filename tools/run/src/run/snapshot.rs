//! Compares a run with the file of `--expect`, and replaces that file if the change is accepted.
//!
//! Like a result, the new file gets the first side's lines, and must have the checksum of the second side's when it is read back.

use super::input::PresentInput;
use crate::snapshots::difference::Style;
use crate::snapshots::expected::{
    Cause, Difference, Exact, FORMAT, Failure, Header, Kind, Loose, Source, Verdict,
};
use pasc_console::exit::{Code, Failed};
use pasc_console::file_kind::FileKind;
use pasc_console::report::{coloured, quoted, say};
use pasc_console::review::{Change, Review};
use pasc_console::target::{Target, protect_inputs};
use pasc_host::sides::{on_second_core, twice};
use pasc_job::describe::options::released::current_words;
use pasc_job::describe::options::words;
use pasc_job::run::World;
use pasc_job::schedule::Schedule;
use pasc_traces::{Problem, Whose, inputs, invisible, json, jsonl};
use std::cell::RefCell;
use std::path::Path;

/// What happens to the lines of a run that has a file of expected outputs.
pub(crate) struct Snapshots<'a> {
    pub(crate) review: &'a Review,
    /// The options that a later run of the trace needs.
    pub(crate) options: Vec<String>,
    /// The command that runs only this trace, if it is not the one that the user has typed.
    pub(crate) command: Option<String>,
    /// Gets the lines below the header instead of the file, which is then not opened.
    pub(crate) transcript: Option<&'a RefCell<String>>,
}

enum Comparison<'a> {
    Exact(Box<Exact<'a>>),
    /// With the input at which the first difference has shown.
    Loose(Box<Loose<'a>>, Option<Cause>),
    /// There is only a new file to write.
    None,
}

pub(super) struct Snapshot<'a> {
    name: String,
    settings: &'a Snapshots<'a>,
    comparison: Comparison<'a>,
    /// Why the file would be written even if the outputs are the same.
    other_change: Option<String>,
    /// The new file, if it may be accepted.
    new: Option<Target>,
    /// The options that the file records, if they are not those of this run.
    other_options: Option<String>,
    /// Each side's line of an event, which waits for its first effect.
    event: Option<[String; 2]>,
    has_added_inputs: bool,
}

/// How a comparison has ended, unless it has failed.
#[derive(PartialEq)]
pub(super) enum Ending {
    /// The file is loose, so it has not decided on the errors that it does not mention.
    Passed,
    /// The file has all errors of the run.
    Complete,
}

impl<'a> Snapshot<'a> {
    pub(super) fn open(
        path: &Path,
        processes: Vec<Whose<'a>>,
        settings: &'a Snapshots<'a>,
    ) -> Result<Self, Failed> {
        let review = settings.review;
        let mut snapshot = Snapshot {
            name: path.display().to_string(),
            settings,
            comparison: Comparison::None,
            other_change: None,
            new: None,
            other_options: None,
            event: None,
            has_added_inputs: false,
        };
        if settings.transcript.is_some() {
            return Ok(snapshot);
        }
        if review.may_accept() {
            protect_inputs(path)?;
        }
        if (review.may_accept() || review.project_command.is_some()) && !path.exists() {
            snapshot.other_change = Some("does not exist yet".to_owned());
            snapshot.comparison = Comparison::Exact(Box::new(Exact::new(
                Source::empty(&snapshot.name),
                processes,
            )));
        } else {
            snapshot.read(path, processes)?;
        }
        if review.may_accept() {
            snapshot.new = Some(Target::replace(path)?);
            let options = &settings.options;
            snapshot.write(|_| Ok(Header::line(options)))?;
        } else {
            inputs::note(path);
        }
        Ok(snapshot)
    }

    /// Chooses the comparison by the header of the file.
    fn read(&mut self, path: &Path, processes: Vec<Whose<'a>>) -> Result<(), Failed> {
        let name = &self.name.clone();
        let may_accept = self.settings.review.may_accept();
        if may_accept && !path.is_file() {
            return Err(Failed::usage(format!(
                "{name}: `--accept` needs a regular file"
            )));
        }
        let mut source = Source::open(path, name)?;
        let header = match source.header().cloned() {
            Ok(header) => header,
            Err(problem) if may_accept && FileKind::ExpectedOutputs.protect(path).is_ok() => {
                Header::salvage(path).map_or(Ok(()), |header| self.check_header(&header))?;
                self.other_change = Some(format!("is damaged: {problem}"));
                return Ok(());
            }
            Err(problem) => return Err(damaged(problem, !may_accept)),
        };
        self.check_header(&header)?;
        if may_accept && source.holds_inputs() {
            return Err(Failed::usage(format!(
                "{name}: this is a trace, which `--accept` would overwrite; name a file of expected outputs"
            )));
        }
        if may_accept {
            FileKind::ExpectedOutputs.protect(path)?;
        }
        self.comparison = if header.is_exact() {
            Comparison::Exact(Box::new(Exact::new(source, processes)))
        } else {
            self.other_change = may_accept.then(|| {
                format!("is not in format {FORMAT}, which also has the inputs and the final state")
            });
            Comparison::Loose(Box::new(Loose::new(source, processes)), None)
        };
        Ok(())
    }

    /// Refuses another format, and notes options that are not those of this run.
    fn check_header(&mut self, header: &Header) -> Result<(), Failed> {
        header
            .check_format()
            .map_err(|problem| Failed::file(&self.name, problem))?;
        if effective(&header.options) != effective(&self.settings.options) {
            let remark = if header.is_exact() {
                ""
            } else {
                "; `pasc run` ignores those of a file in this older format, and `pasc test` keeps them"
            };
            self.other_options =
                (!header.options.is_empty()).then(|| header.options.join(" ") + remark);
            self.other_change = self
                .settings
                .review
                .may_accept()
                .then(|| "records other options".to_owned());
        }
        Ok(())
    }

    pub(super) fn may_accept(&self) -> bool {
        self.new.is_some()
    }

    /// Whether the run is compared or saved with its inputs and its state.
    pub(super) fn is_exact(&self) -> bool {
        self.may_accept() || !matches!(self.comparison, Comparison::Loose(..))
    }

    /// Takes the input that is about to run.
    pub(super) fn input(&mut self, world: &mut World) -> Result<(), Failed> {
        self.has_added_inputs |= world.schedule().is_added();
        if !self.is_exact() {
            return Ok(());
        }
        let (kind, line) = world.schedule().input_line();
        // Only a new file needs the second side's line.
        let mut lines = [line, String::new()];
        if self.may_accept() {
            (_, lines[1]) = world.on_last_side(|second| second.input_line());
        }
        match kind {
            Kind::Event => self.event = Some(lines),
            kind => self.take_input(kind, &lines, world.schedule())?,
        }
        Ok(())
    }

    fn take_input(
        &mut self,
        kind: Kind,
        lines: &[String; 2],
        schedule: &Schedule,
    ) -> Result<(), Failed> {
        self.event = None;
        let line = &self.write(|side| Ok(&lines[side]))?;
        self.compare(schedule, |comparison| match comparison {
            Comparison::Exact(exact) => exact.input(kind, line, schedule.cause()),
            _ => Ok(()),
        })
    }

    fn begin_effect(&mut self, schedule: &Schedule) -> Result<(), Failed> {
        self.event.take().map_or(Ok(()), |lines| {
            self.take_input(Kind::Event, &lines, schedule)
        })
    }

    pub(super) fn output(&mut self, frames: [&[u8]; 2], schedule: &Schedule) -> Result<(), Failed> {
        self.begin_effect(schedule)?;
        let (whose, has_several) = (schedule.whose(), schedule.members.len() > 1);
        let lines_as = |style| {
            twice("an output", |side| {
                Ok::<_, Failed>(jsonl::output_line_as(
                    style,
                    whose,
                    frames[side],
                    has_several,
                ))
            })
        };
        let mut exact_lines = <[String; 2]>::default();
        if self.is_exact() {
            exact_lines = lines_as(json::Style::Snapshot)?;
            self.write(|side| Ok(&exact_lines[side]))?;
        }
        let mut plain_lines = <[String; 2]>::default();
        if matches!(self.comparison, Comparison::Loose(..)) {
            plain_lines = lines_as(json::Style::Plain)?;
        }
        self.compare(schedule, |comparison| match comparison {
            Comparison::Exact(exact) => exact.output(exact_lines[0].trim_end()),
            Comparison::Loose(loose, _) => loose.take(plain_lines[0].trim_end()),
            Comparison::None => Ok(()),
        })
    }

    /// Returns whether the file expects the failure.
    pub(super) fn failure(
        &mut self,
        failure: &Failure,
        schedule: &Schedule,
    ) -> Result<bool, Failed> {
        self.begin_effect(schedule)?;
        self.write(|_| Ok(failure.line()))?;
        self.compare(schedule, |comparison| match comparison {
            Comparison::Exact(exact) => exact.failure(failure),
            Comparison::Loose(loose, _) => loose.take_failure(failure),
            Comparison::None => Ok(false),
        })
    }

    /// Takes the lines of the final states. Each side calls `lines`.
    pub(super) fn states(
        &mut self,
        mut lines: impl FnMut() -> Result<String, Failed> + Send,
    ) -> Result<(), Failed> {
        let lines = self.write(|_| lines())?;
        let Comparison::Exact(exact) = &mut self.comparison else {
            return Ok(());
        };
        let compared = lines.lines().try_for_each(|line| exact.state(line));
        compared.or_else(|problem| self.give_up(problem))
    }

    /// `lines` makes the lines of a side. Returns those of the first side.
    fn write<T: AsRef<str>>(
        &mut self,
        mut lines: impl FnMut(usize) -> Result<T, Failed> + Send,
    ) -> Result<T, Failed> {
        let written = |lines: &T| {
            let mut text = String::with_capacity(lines.as_ref().len() + 1);
            for line in lines.as_ref().lines() {
                text.extend([&invisible::escaped(line), "\n"]);
            }
            text
        };
        let compared = lines(0)?;
        if let Some(transcript) = self.settings.transcript {
            *transcript.borrow_mut() += &written(&compared);
        }
        if let Some(new) = &mut self.new {
            let first = written(&compared);
            let second = on_second_core(|| lines(1).map(|lines| written(&lines)))?;
            new.write_both([first.as_bytes(), second.as_bytes()])?;
        }
        Ok(compared)
    }

    fn compare<T: Default>(
        &mut self,
        schedule: &Schedule,
        step: impl FnOnce(&mut Comparison) -> Result<T, Problem>,
    ) -> Result<T, Failed> {
        let result = step(&mut self.comparison);
        if let Comparison::Loose(loose, first @ None) = &mut self.comparison
            && loose.differs()
        {
            *first = Some(schedule.cause());
        }
        result.or_else(|problem| self.give_up(problem).map(|()| T::default()))
    }

    /// A damaged file cannot be compared, but it can be replaced.
    fn give_up(&mut self, problem: Problem) -> Result<(), Failed> {
        self.comparison = Comparison::None;
        self.other_change = Some(format!("is damaged: {problem}"));
        if self.may_accept() {
            Ok(())
        } else {
            Err(damaged(problem, true))
        }
    }

    /// The file is never replaced after a run that was cut off, of which nothing further is expected.
    pub(super) fn finish(mut self, is_cut_off: bool) -> Result<Ending, Failed> {
        let ending = if self.is_exact() && !is_cut_off {
            Ending::Complete
        } else {
            Ending::Passed
        };
        let difference = self
            .difference(is_cut_off)
            .or_else(|problem| self.give_up(problem).map(|()| None))?;
        let name = &self.name;
        let summary = match (&difference, &self.other_change) {
            (None, None) => return Ok(ending),
            (_, Some(_)) if is_cut_off && self.may_accept() => {
                say(format!(
                    "note: saved nothing in {name}, because the run stopped early"
                ));
                return Ok(ending);
            }
            (None, Some(_)) if is_cut_off => return Ok(ending),
            (_, Some(change)) => format!("{name} {change}"),
            (Some(_), None) => format!("the run differs from {name} (- expected, + got)"),
        };
        if let Some(options) = &self.other_options {
            say(format!(
                "note: {name} was recorded with other options: {options}"
            ));
        }
        let lines = difference
            .map(|difference| self.with_hints(difference))
            .unwrap_or_default();
        if is_cut_off {
            return Err(Failed::new(
                Code::Found,
                format!("{summary}\n{lines}").trim_end(),
            ));
        }
        self.settings.review.accept(Change {
            summary,
            lines: &lines,
            advice: "if this is right, `--accept` saves it".to_owned(),
        })?;
        self.new.map(Target::finish).transpose()?;
        let options =
            Vec::from_iter(self.settings.options.iter().map(|option| quoted(option))).join(" ");
        say(match options.as_str() {
            "" => format!("{name}: saved the outputs"),
            _ => format!("{name}: saved the outputs, with {options}"),
        });
        Ok(Ending::Complete)
    }

    fn difference(&mut self, is_cut_off: bool) -> Result<Option<Difference>, Problem> {
        let style = Style::of_command(coloured(), self.settings.review.is_full);
        match std::mem::replace(&mut self.comparison, Comparison::None) {
            Comparison::Exact(exact) => match exact.finish(is_cut_off, style)? {
                Verdict::Differs(difference) => return Ok(Some(difference)),
                Verdict::OtherInputs if self.may_accept() => {
                    _ = self
                        .other_change
                        .get_or_insert("has other inputs".to_owned())
                }
                Verdict::OtherInputs if self.other_change.is_none() => say(format!(
                    "note: the inputs differ from those in {}, but have the same effects; `--accept` updates them",
                    self.name
                )),
                Verdict::OtherInputs | Verdict::Same => {}
            },
            Comparison::Loose(loose, first) => {
                let place = first
                    .as_ref()
                    .map(|cause| format!("the first difference shows at {}\n", cause.place));
                return Ok(loose.finish(is_cut_off, style)?.map(|lines| Difference {
                    lines: lines + &place.unwrap_or_default(),
                    first_input: first.map(|cause| cause.selector),
                    first_path: None,
                }));
            }
            Comparison::None => {}
        }
        Ok(None)
    }

    /// The lines of a difference, and the commands that lead to its cause.
    fn with_hints(&self, difference: Difference) -> String {
        let mut lines = difference.lines;
        if self.other_change.is_none() {
            lines.extend(difference.first_input.map(|input| {
                format!(
                    "  {} shows what the first of these inputs did\n",
                    self.command("--explain", &input)
                )
            }));
            lines.extend(difference.first_path.map(|path| {
                format!(
                    "  {} lists the inputs that changed this part of the state\n",
                    self.command("--changes", &path)
                )
            }));
            if self.has_added_inputs {
                lines += "  the run has fired timers or handled messages to `self`; with `--timers trace`, it replays only the trace's lines\n";
            }
        }
        lines
    }

    /// How to run this trace again with a further option.
    pub(super) fn command(&self, option: &str, value: &str) -> String {
        match &self.settings.command {
            Some(command) => format!("`{command} {option} {}`", quoted(value)),
            None => format!("`{option} {}`", quoted(value)),
        }
    }
}

/// Only the order of options with the same name matters.
fn effective(options: &[String]) -> Vec<String> {
    let mut options = current_words(options);
    options.sort_by(|a, b| words::name_of(a).cmp(words::name_of(b)));
    options
}

fn damaged(problem: Problem, advises_accept: bool) -> Failed {
    let is_malformed = matches!(problem, Problem::Malformed(_));
    let mut failed = Failed::from(problem);
    if is_malformed && advises_accept {
        failed.text +=
            "\n   = restore the file from version control, or let `--accept` write it again";
    }
    failed
}
