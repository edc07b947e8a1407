//! Reads the options that releases up to 0.2.0 have stored in expected outputs and histories, under names that no longer exist.

/// These were names of the default.
const WITHOUT_EFFECT: [&str; 2] = ["--as-service", "--strict"];
/// The doubt `copied-file` had this name.
const GROWN_FILE: &str = "--allow=grown-file";

/// The stored words as this release writes them.
pub fn current_words(stored: &[String]) -> Vec<String> {
    let effective = stored
        .iter()
        .filter(|word| !WITHOUT_EFFECT.contains(&word.as_str()));
    let rename = |word: &String| match word.strip_prefix(GROWN_FILE) {
        Some(place) => format!("--allow=copied-file{place}"),
        None => word.clone(),
    };
    effective.map(rename).collect()
}

#[cfg(test)]
mod tests {
    use crate::describe::options::{RecordedArgs, words};

    #[test]
    fn stored_options_may_have_removed_names() {
        let stored = [
            "--strict",
            "--allow=grown-file:a.csv",
            "--as-service",
            "--seed=1",
        ];
        let read = words::read::<RecordedArgs>(&stored.map(String::from));
        let current = ["--seed=1", "--allow=copied-file:a.csv"].map(String::from);
        assert_eq!(read.map(|args| words::of(&args)), Ok(current.to_vec()));
    }
}
