//! `pasc fmt`: programs in the layout that all programs have.
//!
//! A file is written only if its layout changes, whole or not at all. It keeps its encoding, its byte order mark and
//! the ending of its first line.

use crate::commands::folders;
use crate::load::{self, SavedSource};
use crate::snapshots::difference;
use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{coloured, count, say};
use pasc_console::target::{replace_file, whole_file};
use pasc_lang::{SourceFile, Unformatted};
use pasc_traces::bounded::Bounded;
use std::path::{Path, PathBuf};

/// Format source files
#[derive(Args)]
pub struct FmtArgs {
    /// Programs, or directories to search for programs
    #[arg(default_value = ".", value_name = "PATH")]
    files: Vec<PathBuf>,
    /// Show the changes without writing them; exit 1 if there are any
    #[arg(long)]
    check: bool,
    /// Read a program from stdin, format it and print the result
    #[arg(long, conflicts_with = "files")]
    stdin: bool,
}

/// Formats files, or the standard input.
pub fn fmt(args: &FmtArgs) -> Result<Code, Failed> {
    if args.stdin {
        return standard_input(args.check);
    }
    let programs = folders::programs(&args.files)?;
    let (mut code, mut changed, mut left) = (Code::Done, 0, 0);
    for program in &programs {
        match file(program, args.check) {
            Ok(false) => {}
            Ok(true) => changed += 1,
            Err(failed) => {
                code = code.max(failed.report());
                left += 1;
            }
        }
    }
    let files = count(programs.len(), "file");
    let left = match left {
        0 => String::new(),
        left => format!(", {left} with errors"),
    };
    if args.check {
        say(format!("{files}, {changed} not formatted{left}"));
    } else {
        say(format!("{files}, {changed} changed{left}"));
    }
    Ok(if args.check && changed > 0 {
        code.max(Code::Found)
    } else {
        code
    })
}

/// Formats a file, or shows what would change; whether it is in another layout.
fn file(path: &Path, check: bool) -> Result<bool, Failed> {
    let unreadable = |error| Failed::read(path.display(), &error);
    let mut file = Bounded::open(path).map_err(unreadable)?;
    if file
        .starts_with(&pasc_vm::file::MAGIC)
        .map_err(unreadable)?
    {
        let text = format!(
            "{}: this is a compiled program; format its source instead",
            path.display()
        );
        return Err(Failed::usage(text));
    }
    let (bytes, has_changed) = formatted_bytes(path, file, check)?;
    if has_changed && !check {
        replace_file(path, &bytes)?;
    }
    Ok(has_changed)
}

fn standard_input(check: bool) -> Result<Code, Failed> {
    let input = Bounded::stream(std::io::stdin());
    let (bytes, has_changed) = formatted_bytes(Path::new("stdin"), input, check)?;
    match (check, has_changed) {
        (true, true) => Ok(Code::Found),
        (true, false) => Ok(Code::Done),
        (false, _) => whole_file(Path::new("-"), &bytes).map(|()| Code::Done),
    }
}

/// The formatted file, and whether it differs from the input. `check` shows the difference.
fn formatted_bytes(path: &Path, input: Bounded, check: bool) -> Result<(Vec<u8>, bool), Failed> {
    let SavedSource { bytes, text, style } = load::read_source(path, input)?;
    let source = SourceFile::new(path.display().to_string(), text);
    let formatted = formatted(&source)?;
    let encoded = style.encode(&formatted);
    let has_changed = encoded != bytes;
    if has_changed && check {
        let shown = shown(&source.text, &formatted);
        say(format!("{} is not formatted\n{shown}", source.name));
    }
    Ok((encoded, has_changed))
}

fn formatted(source: &SourceFile) -> Result<String, Failed> {
    pasc_lang::format(source).map_err(|unformatted| match unformatted {
        Unformatted::Errors(diagnostics) => load::refused(&diagnostics, source),
        Unformatted::Changed => Failed::new(
            Code::Found,
            format!(
                "{}: left unchanged, because formatting would change its meaning; this is a bug in \
                 pasc",
                source.name
            ),
        ),
    })
}

/// The lines that change.
fn shown(before: &str, after: &str) -> String {
    let lines = |text| str::lines(text).collect::<Vec<_>>();
    let shown = difference::between(&lines(before), &lines(after), 1, coloured());
    let shown = shown.unwrap_or_else(|| "      only line endings change\n".to_owned());
    shown.trim_end().to_owned()
}
