//! `pasc trace convert`: a trace in the other form, without loss, or another system's records as a trace.
//!
//! What is malformed ends the conversion, or is reported and left out.

use super::writer::Writer;
use crate::folder::canonical;
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Progress;
use pasc_console::report::{count_grouped, say};
use pasc_job::code_check;
use pasc_job::feed::{Reading, Records};
use pasc_job::read::Form;
use pasc_traces::Whose;
use pasc_vm::program::marks::Marks;
use std::path::Path;

/// Reads a trace to its end and writes it in the form that the name of the output tells, else in
/// the other one.
pub fn convert(
    whose: Whose,
    input: &Path,
    output: &Path,
    skips_malformed: bool,
) -> Result<Code, Failed> {
    convert_files(
        whose,
        &Reading::of_trace(input),
        output,
        skips_malformed,
        false,
    )
}

/// Like [`convert`], for any files that a run can read.
pub fn convert_files(
    whose: Whose,
    reading: &Reading,
    output: &Path,
    skips_malformed: bool,
    is_strict: bool,
) -> Result<Code, Failed> {
    let is_foreign = reading.is_foreign();
    // The fields that a program does not declare are lost, also in an open message.
    let is_lossless = !skips_malformed && !is_foreign && Marks::of(whose.program).open.is_empty();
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
    while let Some(records) = reader.read_or_skip(skips_malformed)? {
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
    if is_strict && reader.has_doubts() {
        let text = "the input has raised a doubt, so `--strict` fails the conversion";
        return Err(Failed::new(Code::Found, text));
    }
    code_check::check()?;
    writer.finish_and_report(output)
}
