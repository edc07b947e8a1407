//! `pasc dump` for the state of a job: its header, its files and its variables, as JSON Lines. It needs neither the job nor the program.

use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::target::Target;
use pasc_host::guard::Damaged;
use pasc_job::books::state;
use pasc_traces::dump_line;
use pasc_traces::json::{self, Style};
use pasc_traces::spelling::times;
use pasc_vm::record::contents::{Contents, Item};
use std::path::{Path, PathBuf};

/// Print the state of a job, and the files that it has counted
#[derive(Args)]
pub struct DumpArgs {
    /// The file that the job's `state` names
    pub source: PathBuf,
    /// The file to write; `-` writes to stdout
    #[arg(default_value = "-")]
    pub output: PathBuf,
    /// Replace the file if it exists
    #[arg(long)]
    pub replace: bool,
}

/// Reads the state twice. The last line comes only if both readings agree.
pub fn dump(args: &DumpArgs) -> Result<Code, Failed> {
    if args.output.is_file() && !args.replace {
        return Err(Failed::in_file(
            &args.output,
            "the file exists; add `--replace`",
        ));
    }
    let expected = each_line(&args.source, &mut |_| Ok(()))?;
    let mut target = Target::create(&args.output)?;
    if each_line(&args.source, &mut |line| target.write(line.as_bytes()))? != expected {
        return Err(Damaged("the dump").into());
    }
    target.write(b"{\"end\": true}\n")?;
    target.finish().map(|()| Code::Done)
}

/// Returns the checksum of the lines.
fn each_line(
    path: &Path,
    visit: &mut dyn FnMut(&str) -> Result<(), Failed>,
) -> Result<u32, Failed> {
    let (header, image) = state::read(path)?;
    let damaged = |error| Failed::file(path.display(), error);
    let contents = image.map(Contents::new).transpose().map_err(damaged)?;
    let mut crc = crc32fast::Hasher::new();
    let mut emit = |mut line: String| {
        line.push('\n');
        visit(&line).map(|()| crc.update(line.as_bytes()))
    };
    let mut time = String::new();
    times::write_for_people(header.time.cast_signed(), &mut time);
    emit(format!(
        "{{\"pasc_state\": {}, \"job\": {}, \"runs\": {}, \"time\": {}}}",
        header.format(),
        quoted(&header.job),
        header.runs,
        quoted(&time)
    ))?;
    for (name, value) in &header.params {
        emit(format!(
            "{{\"param\": {}, \"source\": {}}}",
            quoted(name),
            quoted(value)
        ))?;
    }
    for file in header.files.iter().filter(|file| file.replaced.is_none()) {
        emit(format!(
            "{{\"file\": {}, \"run\": {}, \"records\": {}, \"bytes\": {}, \"sha256\": {}}}",
            quoted(&file.file),
            file.run,
            file.records,
            file.bytes,
            quoted(&file.sha256)
        ))?;
    }
    let Some(contents) = contents else {
        return Ok(crc.finalize());
    };
    for part in contents.schema.whole_parts() {
        for item in contents.items(&part) {
            let item = item.map_err(damaged)?;
            if part.name.starts_with(crate::state::TIMER) && matches!(item, Item::Whole(_)) {
                continue;
            }
            let mut line = String::new();
            dump_line::write(
                Style::Snapshot,
                contents.schema.types(),
                &part,
                &item,
                &mut line,
            );
            emit(line)?;
        }
    }
    Ok(crc.finalize())
}

fn quoted(text: &str) -> String {
    let mut out = String::new();
    json::quote(text, &mut out);
    out
}
