//! `pasc trace convert`: a trace in the other form, without loss, or another system's records as a trace.
//!
//! What is malformed ends the conversion, or is reported and left out.

use super::writer::Writer;
use crate::folder::canonical;
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Progress;
use pasc_console::report::{count_grouped, say};
use pasc_traces::{Files, Form, Parser, Problem, Reader, Record, Whose};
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
        Files::new([input.to_owned()], Default::default()),
        output,
        skips_malformed,
    )
}

/// Like [`convert`], for any files that a run can read.
#[doc(hidden)]
pub fn convert_files(
    whose: Whose,
    files: Files,
    output: &Path,
    skips_malformed: bool,
) -> Result<Code, Failed> {
    let is_foreign = files.options.is_foreign();
    // The fields that a program does not declare are lost, also in an open message.
    let is_lossless = !skips_malformed && !is_foreign && Marks::of(whose.program).open.is_empty();
    let is_in_place = files
        .paths
        .iter()
        .all(|input| canonical(input) == canonical(output));
    let mut reader = Reader::open_files(files, vec![whose])?;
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
    while let Some(record) = next_record(&mut reader, skips_malformed)? {
        writer.write(&record)?;
        if writer.is_closed() {
            return Ok(Code::Done);
        }
        progress.step();
    }
    let remarks = reader.parser().remarks();
    remarks.lines.iter().for_each(say);
    if remarks.defaults > 0 {
        say(format!(
            "note: filled in the default for {}",
            count_grouped(remarks.defaults, "empty value")
        ));
    }
    writer.finish_and_report(output)
}

/// The next record, after a warning for each malformed one that may be skipped.
pub(crate) fn next_record(
    reader: &mut Reader,
    skips_malformed: bool,
) -> Result<Option<Record>, Failed> {
    loop {
        match reader.read() {
            Err(Problem::Malformed(text)) if skips_malformed => say(format!("warning: {text}")),
            read => return read.map_err(|problem| skippable(problem, Some(reader.parser()))),
        }
    }
}

/// The failure of a command that has the option `--skip-malformed`.
pub(crate) fn skippable(problem: Problem, parser: Option<&Parser>) -> Failed {
    let can_go_on = matches!(problem, Problem::Malformed(_));
    let mut failed = Failed::from(problem);
    if can_go_on {
        failed.text += "; `--skip-malformed` goes on after it";
        failed.text.extend(
            parser
                .and_then(Parser::advice)
                .map(|advice| format!("\n   = {advice}")),
        );
    }
    if parser.is_some_and(|parser| parser.is_unpacking() && parser.records() > 0) {
        failed.text += "\n   = the checksum at the end of the gzip archive has not confirmed the earlier records, so all results so far are doubtful";
    }
    failed
}
