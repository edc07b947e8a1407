//! `pasc trace convert`: a trace in the other form, without loss, or another system's records as a trace.
//!
//! As in a run, a doubt that is not allowed ends it.

use super::writer::Writer;
use crate::folder::canonical;
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Progress;
use pasc_console::report::{count_grouped, say};
use pasc_job::describe::doubts::Policy;
use pasc_job::read::Form;
use pasc_job::read::feed::{Reading, Records};
use pasc_job::run::code_check;
use pasc_traces::Whose;
use pasc_traces::doubt::Cause;
use pasc_vm::program::marks::Marks;
use std::path::Path;

/// Reads files to their end, and writes them in the form that the name of the output tells, or else in the other one.
pub fn convert(
    whose: Whose,
    reading: &Reading,
    output: &Path,
    policy: &Policy,
) -> Result<Code, Failed> {
    let is_foreign = reading.is_foreign();
    // The fields that a program does not declare are lost, also in an open message.
    let is_lossless = !policy.allows_somewhere(Cause::Malformed)
        && !is_foreign
        && Marks::of(whose.program).open.is_empty();
    let is_in_place = reading
        .files()
        .all(|input| canonical(input) == canonical(output));
    let mut reader = Records::open(reading, whose)?;
    let other = if reader.form() == Form::Jsonl && !is_foreign {
        Form::Frames
    } else {
        Form::Jsonl
    };
    if is_lossless && is_in_place {
        pasc_traces::inputs::release(output);
    }
    let mut writer = Writer::create(output, whose, other)?;
    let mut progress = Progress::of("record");
    while let Some(records) = reader.read_judged(policy)? {
        writer.write_both(&records)?;
        if writer.is_closed() {
            return Ok(Code::Done);
        }
        progress.step();
    }
    let remarks = reader.feed().remarks();
    remarks.lines.iter().for_each(say);
    if remarks.defaults > 0 {
        say(format!(
            "note: filled in the default for {}",
            count_grouped(remarks.defaults, "empty value")
        ));
    }
    code_check::check()?;
    writer.finish_and_report(output)
}
