//! `pasc listing`: whether the bytecode of programs is still what it was, in `NAME.pasc.listing` beside
//! each of them.

use crate::load;
use crate::load::folders::Found;
use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::whole_file;
use pasc_console::report::{coloured, count, say};
use pasc_run::folder::programs_among;
use pasc_testing::listing::{self, Extension};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

#[derive(Args)]
pub(crate) struct ListingArgs {
    /// Program, or directory to search for programs
    #[arg(default_value = ".", value_name = "PATH")]
    folder: PathBuf,
    /// Save new listings of the compiled code, instead of reporting what has changed
    #[arg(long)]
    accept: bool,
}

/// What became of the listings.
#[derive(Default)]
struct Tally {
    same: usize,
    written: usize,
    differing: usize,
    /// Programs without bytecode: they cannot be read, or do not compile.
    broken: usize,
}

/// Compares or accepts.
pub(crate) fn listing(args: &ListingArgs, extension: Extension) -> Result<Code, Failed> {
    let found = Found::below(&args.folder)?;
    let mut tally = Tally::default();
    let mut code = Code::Done;
    let programs = match args.folder.is_dir() {
        true => programs_of(&found),
        false => found.programs.iter().cloned().collect(),
    };
    for program in &programs {
        if let Err(failed) = one(program, extension, args.accept, &mut tally) {
            code = code.max(failed.report());
        }
    }
    for kept in &found.listings {
        let source = kept.with_extension("");
        if programs.contains(&source) || !is_ours(kept) {
            continue;
        }
        if !source.exists() {
            code = code.max(orphan(kept, args.accept, &mut tally)?);
        } else if found.programs.binary_search(&source).is_ok() {
            stale(kept, args.accept)?;
        }
    }
    let written = match tally.written {
        0 => String::new(),
        written => format!(", {written} written"),
    };
    let same = count(tally.same, "listing");
    let broken = match tally.broken {
        0 => String::new(),
        broken => format!(", {} with errors", count(broken, "program")),
    };
    say(format!(
        "{same} unchanged{written}, {} changed or missing{broken}",
        tally.differing
    ));
    Ok(code)
}

/// The files of a folder that get a listing. Earlier formats were written for every file. So if a module has a listing in
/// today's format, somebody asked for it, because the module also runs on its own.
fn programs_of(found: &Found) -> BTreeSet<PathBuf> {
    let is_current = |kept: &&PathBuf| listing::read(kept).is_ok_and(|it| listing::is_current(&it));
    let listed = found.listings.iter().filter(is_current);
    let listed = listed.map(|kept| kept.with_extension(""));
    let listed = listed.filter(|source| found.programs.binary_search(source).is_ok());
    listed.chain(programs_among(&found.programs)).collect()
}

/// Compares or accepts the listing of a program.
fn one(path: &Path, extension: Extension, accept: bool, tally: &mut Tally) -> Result<(), Failed> {
    let program = load::program(path).inspect_err(|_| tally.broken += 1)?;
    let now = listing::text(&program);
    let kept = listing::find(path, extension);
    let shown = path.display();
    let old = match listing::read(&kept) {
        Ok(old) => Some(old),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => None,
        Err(error) => return Err(Failed::read(kept.display(), &error)),
    };
    let problem = match &old {
        None => "no listing yet".to_owned(),
        Some(old) => match listing::compare(old, &now, coloured()) {
            Ok(None) if accept && !listing::is_current(old) => {
                format!("listing converted to format {}", listing::FORMAT)
            }
            Ok(None) => {
                tally.same += 1;
                return Ok(());
            }
            Ok(Some(changes)) => format!("{}\n{}", changes.summary, changes.lines.trim_end()),
            Err(problem) => problem,
        },
    };
    if accept {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        whole_file(&kept, listing::file(&name, &now).as_bytes())?;
        tally.written += 1;
        let change = match old {
            Some(_) => problem.lines().next().unwrap_or(""),
            None => "listing created",
        };
        say(format!("{shown}: {change}"));
        return Ok(());
    }
    tally.differing += 1;
    let text =
        format!("{shown}: {problem}\n  `pasc listing --accept {shown}` saves the current listing");
    Err(Failed::new(Code::Found, text))
}

/// The crate insta also names its files `.snap`, and those must not be removed.
fn is_ours(kept: &Path) -> bool {
    kept.extension().is_some_and(|it| it == "listing")
        || listing::read(kept).is_ok_and(|file| listing::is_listing(&file))
}

/// A listing that an earlier release wrote for a module or test file. It does not fail the comparison.
fn stale(kept: &Path, accept: bool) -> Result<(), Failed> {
    let shown = kept.display();
    if accept {
        std::fs::remove_file(kept).map_err(|error| Failed::write(kept.display(), &error))?;
        say(format!(
            "{shown}: removed, because only programs have listings"
        ));
    } else {
        say(format!(
            "note: {shown} is not compared, because only programs have listings; `pasc listing --accept` removes it"
        ));
    }
    Ok(())
}

/// A listing whose program is gone.
fn orphan(kept: &Path, accept: bool, tally: &mut Tally) -> Result<Code, Failed> {
    let shown = kept.display();
    if accept {
        std::fs::remove_file(kept).map_err(|error| Failed::write(kept.display(), &error))?;
        say(format!("{shown}: removed, because its program is gone"));
        return Ok(Code::Done);
    }
    tally.differing += 1;
    say(format!(
        "error: {shown}: its program is gone\n  `pasc listing --accept` removes it"
    ));
    Ok(Code::Found)
}
