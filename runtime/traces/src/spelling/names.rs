//! Matches the names in a file with those of a program: an exact name wins, and otherwise case and punctuation do not count.

/// The letters and digits of a name, in lower case.
fn essence(name: &str) -> impl Iterator<Item = char> {
    let kept = name.chars().filter(|char| char.is_alphanumeric());
    kept.flat_map(char::to_lowercase)
}

/// A text that is the same for names that are [`alike`].
pub fn folded(name: &str) -> String {
    essence(name).collect()
}

/// Whether two names differ at most in case and punctuation.
pub fn alike(left: &str, right: &str) -> bool {
    essence(left).eq(essence(right)) && (essence(left).next().is_some() || left == right)
}

/// Whether two names are at most one slip apart. Names such as `line1` and `line2`, or `date` and `data`, differ on purpose,
/// but a plural is a slip at any length.
pub(crate) fn is_misspelling(left: &str, right: &str) -> bool {
    const MIN_CHARS: usize = 5;
    let [left, right] = [left, right].map(folded);
    let is_plural =
        |plural: &str, name: &str| plural.strip_suffix('s') == Some(name) && name.len() > 1;
    left == right
        || is_plural(&left, &right)
        || is_plural(&right, &left)
        || left.chars().count().max(right.chars().count()) >= MIN_CHARS
            && left
                .matches(char::is_numeric)
                .eq(right.matches(char::is_numeric))
            && strsim::osa_distance(&left, &right) == 1
}

/// The index of the name that stands for `wanted`. The error has the indexes of two names that fit equally well.
pub(crate) fn find<'n>(
    wanted: &str,
    names: impl Iterator<Item = &'n str> + Clone,
    is_close: impl Fn(&str, &str) -> bool,
) -> Result<Option<usize>, [usize; 2]> {
    match only(names.clone().map(|name| name == wanted))? {
        None => only(names.map(|name| is_close(name, wanted))),
        exact => Ok(exact),
    }
}

fn only(fits: impl Iterator<Item = bool>) -> Result<Option<usize>, [usize; 2]> {
    let mut indexes = fits
        .enumerate()
        .filter_map(|(index, fits)| fits.then_some(index));
    match (indexes.next(), indexes.next()) {
        (Some(first), Some(second)) => Err([first, second]),
        (first, _) => Ok(first),
    }
}
