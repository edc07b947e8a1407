//! `pasc listing`: whether the bytecode of programs is still what it was, in `NAME.pasc.listing` beside
//! each of them.

use crate::commands::folders::Found;
use crate::folder::programs_among;
use crate::snapshots::difference::Style;
use crate::snapshots::listing::{self, Extension};
use clap::{Args, ValueEnum};
use pasc_console::exit::{Code, Failed};
use pasc_console::output::replace_file;
use pasc_console::report::{coloured, count, say};
use pasc_console::review::{Change, Review};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Report programs whose compiled code no longer matches their saved listing
#[derive(Args)]
pub struct ListingArgs {
    /// Program, listing, or directory to search for programs
    #[arg(default_value = ".", value_name = "PATH")]
    folder: PathBuf,
    /// Save new listings of the compiled code, instead of reporting what has changed
    #[arg(long)]
    accept: bool,
    /// Show each difference in full, however long
    #[arg(long)]
    full: bool,
    /// How to save the functions of the library [default: as the listing has them, or else `digests`]
    #[arg(long, value_enum, value_name = "FORM", requires = "accept")]
    library: Option<Library>,
}

#[derive(Clone, Copy, ValueEnum)]
enum Library {
    /// One line for each function
    Digests,
    /// All their instructions
    Code,
}

/// A listing file, and what is to be checked about it.
pub(crate) struct Listing {
    pub(crate) file: PathBuf,
    subject: Subject,
}

enum Subject {
    Program(PathBuf),
    /// Its program is gone.
    Gone,
    /// An earlier release wrote it for a module or a test file. It does not fail the comparison.
    NoProgram,
}

/// What became of the listings.
#[derive(Default)]
pub(crate) struct Tally {
    same: usize,
    written: usize,
    differing: usize,
    /// Programs without bytecode: they cannot be read, or do not compile.
    broken: usize,
}

/// Compares or accepts.
pub fn listing(args: &ListingArgs, extension: Extension) -> Result<Code, Failed> {
    let review = Review::new(args.accept, args.full);
    let mut tally = Tally::default();
    let mut code = Code::Done;
    for listing in find(&args.folder, extension)? {
        if let Err(failed) = listing.review_as(args.library, &review, &mut tally) {
            code = code.max(failed.report());
        }
    }
    say(tally.summary());
    Ok(code)
}

/// Compares or accepts the listing of one program, for `assert_listing!`.
pub fn review_one(program: &Path, extension: Extension, review: &Review) -> Result<(), Failed> {
    Listing::of(program, extension).review(review, &mut Tally::default())
}

pub(crate) fn is_listing_name(path: &Path) -> bool {
    let name = path.as_os_str().as_encoded_bytes();
    name.ends_with(b".pasc.listing") || name.ends_with(b".pasc.snap")
}

/// The listings below a folder, the listing of a program, or the named listing. They need not exist yet.
pub(crate) fn find(path: &Path, extension: Extension) -> Result<Vec<Listing>, Failed> {
    if is_listing_name(path) {
        let program = path.with_extension("");
        let is_gone = !program.exists() && path.exists() && is_ours(path);
        let subject = if is_gone {
            Subject::Gone
        } else {
            Subject::Program(program)
        };
        return Ok(vec![Listing {
            file: path.to_owned(),
            subject,
        }]);
    }
    if !path.is_dir() {
        return Ok(vec![Listing::of(path, extension)]);
    }
    let found = Found::below(path)?;
    let programs = programs_of(&found);
    let mut listings = Vec::from_iter(
        programs
            .iter()
            .map(|program| Listing::of(program, extension)),
    );
    for file in &found.listings {
        let source = file.with_extension("");
        let subject = if programs.contains(&source) || !is_ours(file) {
            continue;
        } else if !source.exists() {
            Subject::Gone
        } else if found.programs.binary_search(&source).is_ok() {
            Subject::NoProgram
        } else {
            continue;
        };
        listings.push(Listing {
            file: file.clone(),
            subject,
        });
    }
    Ok(listings)
}

impl Listing {
    fn of(program: &Path, extension: Extension) -> Listing {
        Listing {
            file: listing::find(program, extension),
            subject: Subject::Program(program.to_owned()),
        }
    }

    pub(crate) fn review(&self, review: &Review, tally: &mut Tally) -> Result<(), Failed> {
        self.review_as(None, review, tally)
    }

    fn review_as(
        &self,
        library: Option<Library>,
        review: &Review,
        tally: &mut Tally,
    ) -> Result<(), Failed> {
        match &self.subject {
            Subject::Program(program) => compare(program, &self.file, library, review, tally),
            Subject::Gone => remove(&self.file, "its program is gone", review)
                .inspect_err(|_| tally.differing += 1),
            Subject::NoProgram => match remove(&self.file, "only programs have listings", review) {
                Err(failed) if failed.code == Code::Found => {
                    say(format!(
                        "note: {} is not compared, because only programs have listings; `pasc listing --accept` removes it",
                        self.file.display()
                    ));
                    Ok(())
                }
                removed => removed,
            },
        }
    }
}

impl Tally {
    pub(crate) fn summary(&self) -> String {
        let written = match self.written {
            0 => String::new(),
            written => format!(", {written} written"),
        };
        let broken = match self.broken {
            0 => String::new(),
            broken => format!(", {} with errors", count(broken, "program")),
        };
        format!(
            "{} unchanged{written}, {} changed or missing{broken}",
            count(self.same, "listing"),
            self.differing
        )
    }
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
fn compare(
    path: &Path,
    kept: &Path,
    library: Option<Library>,
    review: &Review,
    tally: &mut Tally,
) -> Result<(), Failed> {
    let program = crate::load::without_debug(path).inspect_err(|_| tally.broken += 1)?;
    let now = listing::text(&program);
    let shown = path.display();
    let old = match listing::read(kept) {
        Ok(old) => Some(old),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => None,
        // It is not text any more, and so has no header.
        Err(error) if error.kind() == std::io::ErrorKind::InvalidData => Some(String::new()),
        Err(error) => return Err(Failed::read(kept.display(), &error)),
    };
    let old_format = old.as_deref().and_then(listing::format);
    if let Some(format) = old_format.filter(|format| *format > listing::FORMAT) {
        tally.differing += 1;
        let text = format!(
            "{shown}: its format is {format}, and this version of pasc writes {}; use a newer pasc",
            listing::FORMAT
        );
        return Err(Failed::new(Code::Found, text));
    }
    let style = Style::of_command(coloured(), review.is_full);
    let format = match (library, old_format) {
        (Some(Library::Code), _) | (None, Some(..=listing::FULL_FORMAT)) => listing::FULL_FORMAT,
        _ => listing::FORMAT,
    };
    let is_outdated = review.may_accept() && old_format != Some(format);
    let compared = old.as_ref().map(|old| {
        let changes = listing::compare_in(style, old, &now)?;
        Ok(changes.filter(|_| !is_same_as_released(path, old)))
    });
    let (problem, lines) = match compared {
        None => ("no listing yet".to_owned(), String::new()),
        Some(Ok(None)) if is_outdated => (
            format!("listing converted to format {format}"),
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
    let file = listing::file_in(
        format,
        &path.file_name().unwrap_or_default().to_string_lossy(),
        &now,
    );
    if file.len() > listing::MAX_FILE_BYTES {
        return Err(Failed::file(
            shown,
            "its listing would be too large to read again",
        ));
    }
    replace_file(kept, file.as_bytes())?;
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

/// Whether a listing of an earlier release differs only because the library has become faster since.
fn is_same_as_released(path: &Path, kept: &str) -> bool {
    listing::format(kept) <= Some(listing::FULL_FORMAT)
        && crate::load::with_released_library(path).is_some_and(|program| {
            listing::compare(kept, &listing::text(&program), false) == Ok(None)
        })
}

/// The crate insta also names its files `.snap`, and those must not be removed.
fn is_ours(kept: &Path) -> bool {
    kept.extension().is_some_and(|it| it == "listing")
        || listing::read(kept).is_ok_and(|file| listing::format(&file).is_some())
}

fn remove(kept: &Path, reason: &str, review: &Review) -> Result<(), Failed> {
    let shown = kept.display();
    review.accept(Change {
        summary: format!("{shown}: {reason}"),
        lines: "",
        advice: "`pasc listing --accept` removes it".to_owned(),
    })?;
    std::fs::remove_file(kept).map_err(|error| Failed::write(&shown, &error))?;
    say(format!("{shown}: removed, because {reason}"));
    Ok(())
}
