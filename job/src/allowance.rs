//! One entry of `allow`: a cause of doubt, everywhere or only in one file or line.

use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::near::did_you_mean;
use std::path::Path;

#[derive(Clone)]
pub(crate) struct Allowance {
    pub(crate) cause: Cause,
    /// `FILE` or `FILE:LINE`.
    pub(crate) place: Option<String>,
}

/// The smallest place for which a cause can be allowed. One doubt of a file must not hide another that nobody has seen.
#[derive(PartialEq)]
enum Reach {
    Line,
    File,
    Run,
}

fn reach(cause: Cause) -> Reach {
    use Cause::*;
    match cause {
        Failed | Refused | Malformed | NoHandler | Late | CaughtLimit => Reach::Line,
        Undelivered | MissingFile | NothingNew | NoTime | PendingTimer | AbsentKey
        | InvalidDate | BrokenInvariant | UncheckedInvariant => Reach::Run,
        _ => Reach::File,
    }
}

impl Allowance {
    /// Reads `CAUSE`, `CAUSE:FILE` or `CAUSE:FILE:LINE`.
    pub(crate) fn parse(text: &str) -> Result<Allowance, String> {
        let (name, place) = text
            .split_once(':')
            .map_or((text, None), |(name, place)| (name, Some(place)));
        let names = || Cause::ALL.iter().map(|cause| cause.name());
        let Some(&cause) = Cause::ALL.iter().find(|cause| cause.name() == name) else {
            let known = Vec::from_iter(names()).join(", ");
            return Err(format!(
                "the causes are {known}{}",
                did_you_mean(name, names())
            ));
        };
        let line = place.and_then(|place| place.rsplit_once(':')?.1.parse::<u64>().ok());
        match reach(cause) {
            Reach::Run if place.is_some() => {
                Err(format!("`{name}` can be allowed only for the whole run"))
            }
            Reach::File if line.is_some() => Err(format!(
                "`{name}` can be allowed for a file, but not for one line"
            )),
            _ => Ok(Allowance {
                cause,
                place: place.map(str::to_owned),
            }),
        }
    }

    /// A file can be named as messages do, or relative to the job's folder.
    pub(crate) fn covers(&self, doubt: &Doubt, folder: &Path) -> bool {
        let starts_with = |place: &str| {
            doubt
                .text
                .strip_prefix(place)
                .is_some_and(|rest| rest.starts_with([':', ' ']))
        };
        let is_there = |place: &String| {
            starts_with(place) || starts_with(&folder.join(place).to_string_lossy())
        };
        self.cause == doubt.cause && self.place.as_ref().is_none_or(is_there)
    }

    /// How to allow this doubt in fewer places, if that is possible.
    pub(crate) fn narrower(cause: Cause) -> &'static str {
        match reach(cause) {
            Reach::Line => "; add `:FILE` or `:FILE:LINE` to the cause to allow it only there",
            Reach::File => "; add `:FILE` to the cause to allow it only there",
            Reach::Run => "",
        }
    }
}
