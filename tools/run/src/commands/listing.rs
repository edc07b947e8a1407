//! `pasc listing`: whether the bytecode of programs is still what it was, in `NAME.pasc.listing` beside
//! each of them.

use crate::commands::folders::{Found, PathArgs, program_of_job};
use crate::folder::programs_among;
use crate::snapshots::difference::Style;
use crate::snapshots::listing::{self, Library};
use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{coloured, count, say};
use pasc_console::review::{Change, Review};
use pasc_console::target::replace_file;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Report programs whose compiled code no longer matches their saved listing
#[derive(Args)]
pub struct ListingArgs {
    #[command(flatten)]
    paths: PathArgs,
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

/// A listing file, and what is to be checked about it.
pub(crate) struct Listing {
    pub(crate) file: PathBuf,
    /// `None` if the program is gone.
    program: Option<PathBuf>,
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
pub fn listing(args: &ListingArgs) -> Result<Code, Failed> {
    let review = Review::new(args.accept, args.full);
    let mut tally = Tally::default();
    let mut code = Code::Done;
    let found: Result<Vec<_>, _> = args.paths.all().iter().map(|path| find(path)).collect();
    for listing in found?.into_iter().flatten() {
        if let Err(failed) = listing.review_as(args.library, &review, &mut tally) {
            code = code.max(failed.report());
        }
    }
    say(tally.summary());
    Ok(code)
}

/// Compares or accepts the listing of one program, for `assert_listing!`.
pub fn review_one(program: &Path, review: &Review) -> Result<(), Failed> {
    Listing::of(program).review(review, &mut Tally::default())
}

pub(crate) fn is_listing_name(path: &Path) -> bool {
    path.as_os_str()
        .as_encoded_bytes()
        .ends_with(b".pasc.listing")
}

/// The listings below a folder, the listing of a program, or the named listing. They need not exist yet.
pub(crate) fn find(path: &Path) -> Result<Vec<Listing>, Failed> {
    if is_listing_name(path) {
        let program = path.with_extension("");
        return Ok(vec![Listing {
            file: path.to_owned(),
            program: (!is_orphan(path)).then_some(program),
        }]);
    }
    if !path.is_dir() {
        return Ok(vec![Listing::of(
            program_of_job(path)?.as_deref().unwrap_or(path),
        )]);
    }
    let found = Found::below(path)?;
    let programs = programs_of(&found);
    let mut listings = Vec::from_iter(programs.iter().map(|program| Listing::of(program)));
    let orphans = found.listings.into_iter().filter(|file| is_orphan(file));
    listings.extend(orphans.map(|file| Listing {
        file,
        program: None,
    }));
    Ok(listings)
}

impl Listing {
    fn of(program: &Path) -> Listing {
        Listing {
            file: program.with_added_extension("listing"),
            program: Some(program.to_owned()),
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
        match &self.program {
            Some(program) => compare(program, &self.file, library, review, tally),
            None => remove_orphan(&self.file, review).inspect_err(|_| tally.differing += 1),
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

/// The files of a folder that get a listing. If a module has one, somebody asked for it, because the module also runs on its own.
pub(crate) fn programs_of(found: &Found) -> BTreeSet<PathBuf> {
    let listed = found.listings.iter().map(|kept| kept.with_extension(""));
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
    let shown = path.display();
    let old = match listing::read(kept) {
        Ok(old) => Some(old),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => None,
        // It is not text any more, and so has no header.
        Err(error) if error.kind() == std::io::ErrorKind::InvalidData => Some(String::new()),
        Err(error) => return Err(Failed::read(kept.display(), &error)),
    };
    // Not even `--accept` may replace a listing in another format, because nothing has been compared with it.
    let old_format = old.as_deref().and_then(listing::format);
    let old_library = old_format
        .map(Library::of_format)
        .transpose()
        .map_err(|problem| {
            tally.differing += 1;
            Failed::new(Code::Found, format!("{}: {problem}", kept.display()))
        })?;
    let library = library.or(old_library).unwrap_or(Library::Digests);
    let program = crate::load::without_debug(path).inspect_err(|_| tally.broken += 1)?;
    let style = Style::of_command(coloured(), review.is_full);
    let compared = old
        .as_ref()
        .map(|old| listing::compare(old, &program, style));
    let (problem, lines) = match compared {
        None => ("no listing yet".to_owned(), String::new()),
        Some(Ok(None)) if old_library != Some(library) => (
            format!("listing converted to format {}", library.format()),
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
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let file = listing::file(&name, &program, library);
    if file.len() > listing::MAX_FILE_BYTES {
        return Err(Failed::file(
            shown,
            "its listing would be too large to read again",
        ));
    }
    replace_file(kept, file.as_bytes())?;
    if program.handlers.is_empty() {
        say(format!(
            "note: {shown} has no handler, so its listing has no code. Its functions appear in the listings of the programs that use them"
        ));
    }
    tally.written += 1;
    say(format!(
        "{shown}: {}",
        old.map_or("listing created", |_| &problem)
    ));
    Ok(())
}

fn is_orphan(kept: &Path) -> bool {
    !kept.with_extension("").exists() && kept.exists()
}

fn remove_orphan(kept: &Path, review: &Review) -> Result<(), Failed> {
    let shown = kept.display();
    review.accept(Change {
        summary: format!("{shown}: its program is gone"),
        lines: "",
        advice: "`pasc listing --accept` removes it".to_owned(),
    })?;
    std::fs::remove_file(kept).map_err(|error| Failed::write(&shown, &error))?;
    say(format!("{shown}: removed, because its program is gone"));
    Ok(())
}
