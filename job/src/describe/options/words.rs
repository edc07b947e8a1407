//! Options as words such as `--param=fee=3`, the form in which snapshots store them.

use super::released::current_words;
use super::settings::{Setting, Settings};

pub fn of(options: &impl Settings) -> Vec<String> {
    let words = |Setting { name, values }| match &values[..] {
        [] => vec![format!("--{name}")],
        _ => Vec::from_iter(values.iter().map(|value| format!("--{name}={value}"))),
    };
    options.settings().into_iter().flat_map(words).collect()
}

/// The inverse of [`of`].
pub fn read<T: Settings>(words: &[String]) -> Result<T, String> {
    let mut settings: Vec<Setting> = Vec::new();
    for word in &current_words(words) {
        let name = super::name_in_files(name_of(word));
        let value = word.split_once('=').map(|(_, value)| value.to_owned());
        match settings.iter_mut().find(|setting| setting.name == name) {
            Some(setting) => setting.values.extend(value),
            None => settings.push(Setting {
                name: name.to_owned(),
                values: Vec::from_iter(value),
            }),
        }
    }
    let mut options = T::default();
    for setting in &settings {
        let taken = options.set(setting);
        let taken = taken.unwrap_or_else(|| Err("there is no such option".to_owned()));
        taken.map_err(|why| format!("`--{}`: {why}", setting.name))?;
    }
    Ok(options)
}

/// `seed` for `--seed=1`.
pub fn name_of(word: &str) -> &str {
    let option = word.split('=').next().unwrap_or(word);
    option.trim_start_matches('-')
}
