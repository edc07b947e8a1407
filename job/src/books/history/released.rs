//! History 1, as 0.2.0 wrote it. There, an allowance for `may` also covered `may 2`, so a replay needs that file named too.

use super::Run;

const RELEASE: &str = "0.2.0";

/// Gives a run of 0.2.0 an allowance for each further file that its own have covered.
pub(super) fn name_allowed_files(run: &mut Run) {
    if run.pasc != RELEASE {
        return;
    }
    let mut further = Vec::new();
    for word in &run.settings {
        let allowance = word.strip_prefix("--allow=");
        let Some((cause, place)) = allowance.and_then(|allowance| allowance.split_once(':')) else {
            continue;
        };
        for file in run.all_files() {
            let name = file.path().to_string_lossy();
            if name
                .strip_prefix(place)
                .is_some_and(|rest| rest.starts_with([':', ' ']))
            {
                further.push(format!("--allow={cause}:{name}"));
            }
        }
    }
    further.retain(|word| !run.settings.contains(word));
    run.settings.extend(further);
}
