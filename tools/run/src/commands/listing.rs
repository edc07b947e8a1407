//! `pasc listing`: whether the bytecode of programs is still what it was, in `NAME.pasc.listing` beside
//! each of them.

use crate::commands::folders::Found;
use crate::folder::programs_among;
use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::replace_file;
use pasc_console::report::{coloured, count, say};
use pasc_console::review::{Change, Review};
use pasc_snapshots::difference::Style;
use pasc_snapshots::listing::{self, Extension};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Report programs whose compiled code no longer matches their saved listing
#[derive(Args)]
pub struct ListingArgs {
    /// Program, or directory to search for programs
    #[arg(default_value = ".", value_name = "PATH")]
    folder: PathBuf,
    /// Save new listings of the compiled code, instead of reporting what has changed
    #[arg(long)]
    accept: bool,
    /// Show each difference in full, however long
    #[arg(long)]
    full: bool,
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
pub fn listing(args: &ListingArgs, extension: Extension) -> Result<Code, Failed> {
    review_all(
        &args.folder,
        extension,
        &Review::new(args.accept, args.full),
    )
}

/// Compares or accepts the listings of a program, or of those below a folder.
pub(crate) fn review_all(
    folder: &Path,
    extension: Extension,
    review: &Review,
) -> Result<Code, Failed> {
    let found = Found::below(folder)?;
    let mut tally = Tally::default();
    let mut code = Code::Done;
    let programs = match folder.is_dir() {
        true => programs_of(&found),
        false => found.programs.iter().cloned().collect(),
    };
    for program in &programs {
        if let Err(failed) = one(program, extension, review, &mut tally) {
            code = code.max(failed.report());
        }
    }
    for kept in &found.listings {
        let source = kept.with_extension("");
        if programs.contains(&source) || !is_ours(kept) {
            continue;
        }
        if !source.exists() {
            code = code.max(orphan(kept, review, &mut tally)?);
        } else if found.programs.binary_search(&source).is_ok() {
            stale(kept, review)?;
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

/// The files of a folder that get a listing. Format 1 was written for every file. So if a module has a listing in
/// a later format, somebody asked for it, because the module also runs on its own.
pub(crate) fn programs_of(found: &Found) -> BTreeSet<PathBuf> {
    let is_wanted =
        |kept: &&PathBuf| listing::read(kept).is_ok_and(|it| listing::format(&it) > Some(1));
    let listed = found.listings.iter().filter(is_wanted);
    let listed = listed.map(|kept| kept.with_extension(""));
    let listed = listed.filter(|source| found.programs.binary_search(source).is_ok());
    listed.chain(programs_among(&found.programs)).collect()
}

/// Compares or accepts the listing of a program.
fn one(
    path: &Path,
    extension: Extension,
    review: &Review,
    tally: &mut Tally,
) -> Result<(), Failed> {
    let program = crate::load::without_debug(path).inspect_err(|_| tally.broken += 1)?;
    let now = listing::text(&program);
    let kept = listing::find(path, extension);
    let shown = path.display();
    let old = match listing::read(&kept) {
        Ok(old) => Some(old),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => None,
        Err(error) => return Err(Failed::read(kept.display(), &error)),
    };
    let style = Style {
        coloured: coloured(),
        is_full: Some(review.is_full),
    };
    let is_outdated =
        review.may_accept() && old.as_deref().and_then(listing::format) != Some(listing::FORMAT);
    let (problem, lines) = match old
        .as_ref()
        .map(|old| listing::compare_in(style, old, &now))
    {
        None => ("no listing yet".to_owned(), String::new()),
        Some(Ok(None)) if is_outdated => (
            format!("listing converted to format {}", listing::FORMAT),
            String::new(),
        ),
        Some(Ok(None)) => {
            tally.same += 1;
            return Ok(());
        }
        Some(Ok(Some(changes))) => (changes.summary, changes.lines),
        Some(Err(problem)) => (problem, String::new()),
    };
    let change = Change {
        summary: format!("{shown}: {problem}"),
        lines: &lines,
        advice: format!("`pasc listing --accept {shown}` saves the current listing"),
    };
    review
        .accept(change)
        .inspect_err(|_| tally.differing += 1)?;
    let file = listing::file(
        &path.file_name().unwrap_or_default().to_string_lossy(),
        &now,
    );
    if file.len() > listing::MAX_FILE_BYTES {
        return Err(Failed::file(
            shown,
            "its listing would be too large to read again",
        ));
    }
    replace_file(&kept, file.as_bytes())?;
    if program.handlers.is_empty() {
        say(format!(
            "warning: {shown} has no handler, so its listing has no code. Its functions appear in the listings of the programs that use them"
        ));
    }
    tally.written += 1;
    say(format!(
        "{shown}: {}",
        old.map_or("listing created", |_| &problem)
    ));
    Ok(())
}

/// The crate insta also names its files `.snap`, and those must not be removed.
fn is_ours(kept: &Path) -> bool {
    kept.extension().is_some_and(|it| it == "listing")
        || listing::read(kept).is_ok_and(|file| listing::is_listing(&file))
}

/// A listing that an earlier release wrote for a module or test file. It does not fail the comparison.
fn stale(kept: &Path, review: &Review) -> Result<(), Failed> {
    let shown = kept.display();
    if review
        .accept(removal(kept, "only programs have listings"))
        .is_ok()
    {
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
fn orphan(kept: &Path, review: &Review, tally: &mut Tally) -> Result<Code, Failed> {
    if let Err(failed) = review.accept(removal(kept, "its program is gone")) {
        tally.differing += 1;
        return Ok(failed.report());
    }
    std::fs::remove_file(kept).map_err(|error| Failed::write(kept.display(), &error))?;
    say(format!(
        "{}: removed, because its program is gone",
        kept.display()
    ));
    Ok(Code::Done)
}

fn removal(kept: &Path, reason: &str) -> Change<'static> {
    Change {
        summary: format!("{}: {reason}", kept.display()),
        lines: "",
        advice: "`pasc listing --accept` removes it".to_owned(),
    }
}
