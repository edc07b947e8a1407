//! The functions behind the macros. They call the commands, and turn what those say into the message of a failed test.

use pasc_console::exit::{Code, Failed};
use pasc_console::report::record;
use pasc_console::review::Review;
use pasc_run::cli::run::SavedTrace;
use pasc_run::commands::listing::review_one;
use pasc_run::snapshots::listing::{self, Library};
use std::path::{MAIN_SEPARATOR, Path};

/// Compares the bytecode of a program with its listing; with `PASC_ACCEPT=1` in the environment the listing is written instead. The error
/// says what differs and what to do.
pub fn check_listing(folder: &str, program: &str) -> Result<(), String> {
    quietly(folder, || {
        review_one(&Path::new(folder).join(program), &review())
    })
}

/// Runs a program on a trace, in every mode, and compares the run with a file of expected outputs. It also compares the program with its
/// unoptimised build. With `PASC_ACCEPT=1` in the environment, the file is written instead. The error shows the difference, or what else
/// went wrong.
pub fn check_trace(folder: &str, program: &str, trace: &str, expected: &str) -> Result<(), String> {
    let [program, trace, expected] =
        &[program, trace, expected].map(|file| Path::new(folder).join(file));
    let saved = SavedTrace {
        program,
        trace,
        expected,
        job: None,
    };
    quietly(folder, || match saved.check_thoroughly(&review())? {
        Code::Done => Ok(()),
        code => Err(Failed::new(code, format!("{} has failed", trace.display()))),
    })
}

/// The listing of a program without the header that its file would have.
pub fn listing_of(folder: &str, program: &str) -> Result<String, String> {
    let program = quietly(folder, || {
        pasc_run::load::without_debug(&Path::new(folder).join(program))
    })?;
    Ok(listing::text(&program, Library::Digests))
}

/// The expected outputs of a run with these options, without the first line.
pub fn outputs_of(
    folder: &str,
    program: &str,
    trace: &str,
    options: &[&str],
) -> Result<String, String> {
    // Paths in the options are relative to the file of expected outputs, which is not read.
    let [program, trace, expected] =
        &[program, trace, "expected.jsonl"].map(|file| Path::new(folder).join(file));
    let options = Vec::from_iter(options.iter().map(ToString::to_string));
    quietly(folder, || {
        SavedTrace {
            program,
            trace,
            expected,
            job: None,
        }
        .transcript(&options)
    })
}

fn review() -> Review {
    let value = std::env::var("PASC_ACCEPT")
        .unwrap_or_default()
        .to_lowercase();
    let accepts = !["", "0", "false", "no", "n", "off"].contains(&value.trim());
    let mut review = Review::new(accepts, false);
    review.project_command = Some("PASC_ACCEPT=1 cargo test".to_owned());
    review
}

/// What a command says goes into its error, or else where the test harness can capture it. Paths in it start at `folder`.
fn quietly<T>(folder: &str, run: impl FnOnce() -> Result<T, Failed>) -> Result<T, String> {
    let (result, mut said) = record(false, || run().map_err(|failed| failed.report()));
    if Path::new(folder).file_name().is_some() {
        said = said.replace(&format!("{folder}{MAIN_SEPARATOR}"), "");
    }
    result.inspect(|_| eprint!("{said}")).map_err(|_| said)
}
