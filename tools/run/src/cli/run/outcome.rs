//! `--outcome`: describes a run as JSON, however it ends.

use pasc_console::draft::{Destination, Draft, real_disk};
use pasc_console::duties::{self, Duty};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::errors_of;
use pasc_job::run::apply;
use pasc_job::run::effects::{Effect, NewFile};
use pasc_job::run::summary::{self, Remark, Summary};
use pasc_traces::bounded::read_text;
use serde::{Deserialize, Serialize};
use std::io::ErrorKind;
use std::path::Path;

const FORMAT: u64 = 1;
const MAX_BYTES: usize = 1 << 28;

#[derive(Serialize, Deserialize)]
pub(super) struct Outcome {
    /// The format.
    pasc_outcome: u64,
    version: String,
    pub(super) exit_code: u8,
    #[serde(flatten)]
    pub(super) summary: Summary,
    errors: Vec<Remark>,
}

impl Outcome {
    pub(super) fn read(path: &Path) -> Result<Outcome, Failed> {
        let text = read_text(path, MAX_BYTES, "an outcome");
        let text = text.map_err(|error| Failed::read(path.display(), &error))?;
        let problem = match serde_json::from_str::<Outcome>(&text) {
            Ok(outcome) if outcome.pasc_outcome == FORMAT => return Ok(outcome),
            Ok(_) => "it has another format; use the same version of pasc everywhere".to_owned(),
            Err(error) => format!("it is damaged, or no outcome of a run: {error}"),
        };
        Err(Failed::file(path.display(), problem))
    }
}

/// Reports the failure of the run, if any. `paths` has the file as each side names it.
pub(super) fn describe(
    paths: [&Path; 2],
    run: impl FnOnce() -> Result<Code, Failed>,
) -> Result<Code, Failed> {
    let [path, _] = paths;
    if path.as_os_str() == "-" || path.exists() && !path.is_file() {
        return Err(Failed::usage("`--outcome` needs a regular file"));
    }
    let destinations = paths.map(Destination::new);
    let mut draft = Draft::create_with_folder(&real_disk()?, destinations.each_ref())?;
    // After a kill, an earlier outcome must not pass for this one.
    match std::fs::remove_file(path.canonicalize().as_deref().unwrap_or(path)) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            return Err(Failed::write(path.display(), &error));
        }
        _ => {}
    }

    let (code, errors) =
        errors_of(|| duties::code_before_outcome(run().unwrap_or_else(|failed| failed.report())));
    let texts = summary::take().map(|summary| {
        let outcome = Outcome {
            pasc_outcome: FORMAT,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            exit_code: code as u8,
            summary,
            errors: errors.iter().map(|text| Remark::of(text)).collect(),
        };
        serde_json::to_string_pretty(&outcome).unwrap_or_default() + "\n"
    });
    let written = apply(vec![&mut draft], |side| {
        // After a failure, the sides may have come to different points.
        let text = &texts[if code == Code::Done { side } else { 0 }];
        let mut effects =
            Vec::from(NewFile::new(destinations[side].clone(), text.as_bytes()).effects());
        effects.push(Effect::TickOff(Duty::Outcome));
        Ok(effects)
    });
    written.map(|()| code).map_err(|mut failed: Failed| {
        failed.text += format!(
            "\n   = the run itself has ended with exit code {}",
            code as u8
        );
        failed
    })
}
