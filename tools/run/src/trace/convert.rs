//! `pasc trace convert`: a trace in the other form, without loss.
//!
//! What is malformed ends the conversion, or is reported and left out.

use super::writer::Writer;
use crate::folder::canonical;
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Progress;
use pasc_console::report::say;
use pasc_traces::{Form, Problem, Reader, Whose};
use std::path::Path;

/// Reads a trace to its end and writes it in the form that the name of the output tells, else in
/// the other one.
pub fn convert(
    whose: Whose,
    input: &Path,
    output: &Path,
    skips_malformed: bool,
) -> Result<Code, Failed> {
    let mut reader = Reader::open(input, whose)?;
    let other = match reader.form() {
        Form::Jsonl => Form::Frames,
        Form::Frames => Form::Jsonl,
    };
    // Such a conversion loses nothing, so it may replace its input.
    if !skips_malformed && canonical(input) == canonical(output) {
        pasc_traces::inputs::release(output);
    }
    let mut writer = Writer::create(output, whose, other)?;
    let mut progress = Progress::of("record");
    loop {
        let record = match reader.read() {
            Ok(Some(record)) => record,
            Ok(None) => break,
            Err(Problem::Malformed(text)) if skips_malformed => {
                say(format!("warning: {text}"));
                continue;
            }
            Err(problem) => return Err(skippable(problem)),
        };
        writer.write(&record)?;
        if writer.is_closed() {
            return Ok(Code::Done);
        }
        progress.step();
    }
    writer.finish_and_report(output)
}

/// The failure of a command that has the option `--skip-malformed`.
pub(crate) fn skippable(problem: Problem) -> Failed {
    let can_go_on = matches!(problem, Problem::Malformed(_));
    let mut failed = Failed::from(problem);
    if can_go_on {
        failed.text += "; `--skip-malformed` goes on after it";
    }
    failed
}
