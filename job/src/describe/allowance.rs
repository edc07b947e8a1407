//! One entry of `allow`: a cause of doubt, everywhere or only in one file or line.

use crate::read::as_seen;
use pasc_console::links::resolved;
use pasc_traces::doubt::{Cause, Doubt, Place, Reach};
use pasc_traces::near::did_you_mean;
use std::fmt::{self, Display};
use std::path::{Path, PathBuf};

#[derive(Clone, PartialEq)]
pub struct Allowance {
    pub(crate) cause: Cause,
    /// `FILE` or `FILE:LINE`.
    pub(crate) place: Option<String>,
}

/// `FILE` for `FILE:LINE`.
fn without_line(place: &str) -> Option<&str> {
    let (file, line) = place.rsplit_once(':')?;
    line.parse::<u64>().ok().map(|_| file)
}

impl Display for Allowance {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str(self.cause.name())?;
        self.place
            .iter()
            .try_for_each(|place| write!(f, ":{place}"))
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
        match cause.reach() {
            Reach::Run if place.is_some() => {
                Err(format!("`{name}` can be allowed only for the whole run"))
            }
            Reach::File if place.and_then(without_line).is_some() => Err(format!(
                "`{name}` can be allowed for a file, but not for one line"
            )),
            _ => Ok(Allowance {
                cause,
                place: place.map(str::to_owned),
            }),
        }
    }

    pub(crate) fn covers(&self, doubt: &Doubt) -> bool {
        let is_there = |allowed: &str| {
            let is_named = |place: &Place| place.file == allowed || place.to_string() == allowed;
            doubt.place.as_ref().is_some_and(is_named)
        };
        self.cause == doubt.cause && self.place.as_deref().is_none_or(is_there)
    }

    /// The same with the name by which the run knows the file, because a path has many spellings.
    pub(crate) fn respelt<'f>(
        &self,
        folder: &Path,
        mut files: impl Iterator<Item = &'f PathBuf>,
    ) -> Option<Allowance> {
        let place = self.place.as_deref()?;
        let name = without_line(place).unwrap_or(place);
        let named = [Path::new(name), &folder.join(name)].map(resolved);
        let file = files.find(|file| named.contains(&resolved(file)))?;
        Some(Allowance {
            cause: self.cause,
            place: Some(format!("{}{}", file.display(), &place[name.len()..])),
        })
    }

    /// The same with its file named as a replay names it.
    pub(crate) fn for_replay<'f>(
        &self,
        folder: &Path,
        files: impl Iterator<Item = &'f PathBuf>,
    ) -> Allowance {
        let mut exact = self.respelt(folder, files).unwrap_or_else(|| self.clone());
        if let Some(place) = &mut exact.place {
            *place = as_seen(folder, Path::new(place)).display().to_string();
        }
        exact
    }

    /// How to allow this doubt in fewer places, if that is possible.
    pub(crate) fn narrower(cause: Cause) -> &'static str {
        match cause.reach() {
            Reach::Line => "; add `:FILE` or `:FILE:LINE` to the cause to allow it only there",
            Reach::File => "; add `:FILE` to the cause to allow it only there",
            Reach::Run => "",
        }
    }
}
