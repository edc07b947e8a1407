//! Options as words such as `--param=fee=3`: the form in which snapshots record them, and in which their sources are combined.

use clap::error::ContextKind;
use clap::{ArgAction, Args, Command};
use pasc_console::exit::Failed;
use serde::Serialize;
use serde_json::Value;

/// The options that are set, in the order of their fields.
pub fn of(options: &impl Serialize) -> Vec<String> {
    let Ok(Value::Object(fields)) = serde_json::to_value(options) else {
        unreachable!("options are structs of texts, numbers and switches");
    };
    let mut words = Vec::new();
    for (name, value) in fields {
        let word = |value: &Value| format!("--{name}={}", text(value));
        match &value {
            Value::Null | Value::Bool(false) => {}
            Value::Bool(true) => words.push(format!("--{name}")),
            Value::Array(values) => words.extend(values.iter().map(word)),
            value => words.push(word(value)),
        }
    }
    words
}

fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(pair) => Vec::from_iter(pair.iter().map(text)).join("="),
        number => number.to_string(),
    }
}

/// The declarations of some options, as files name them.
pub(crate) fn command<T: Args>() -> Command {
    let command = Command::new("pasc").no_binary_name(true);
    T::augment_args(command.disable_help_flag(true)).mut_args(with_name_in_files)
}

/// A job file says `stdout`, because its tables are named `output`. Expected outputs record `--invariants` as `--check`.
fn with_name_in_files(option: clap::Arg) -> clap::Arg {
    match option.get_long() {
        Some("output") => option.alias("stdout"),
        Some("invariants") => option.alias("check"),
        _ => option,
    }
}

/// The inverse of [`of`]. A switch can also be turned off, as in `--as-service=false`. The error is one sentence.
pub fn parse<T: Args>(words: &[String]) -> Result<T, Failed> {
    let command = command::<T>();
    let turns_off = |word: &String| {
        let option = find(&command, name_of(word));
        word.ends_with("=false") && option.is_some_and(is_switch)
    };
    let words = Vec::from_iter(words.iter().filter(|word| !turns_off(word)));
    let matches = command.try_get_matches_from(words);
    let parsed = matches.and_then(|matches| T::from_arg_matches(&matches));
    parsed.map_err(|error| {
        let text = error.to_string();
        let lines = text.trim_start_matches("error: ").lines();
        let lines = lines.take_while(|line| !line.is_empty()).map(str::trim);
        let part = |kind| error.get(kind).map(ToString::to_string).unwrap_or_default();
        // clap gives the option with the name of its value.
        let option = part(ContextKind::InvalidArg);
        let option = name_of(option.split(' ').next().unwrap_or_default());
        Failed::usage(Vec::from_iter(lines).join(" "))
            .about(option, &part(ContextKind::InvalidValue))
    })
}

/// The option with a name or an alias.
pub(crate) fn find<'c>(command: &'c Command, name: &str) -> Option<&'c clap::Arg> {
    command.get_arguments().find(|option| {
        let aliases = option.get_all_aliases().unwrap_or_default();
        option.get_long() == Some(name) || aliases.contains(&name)
    })
}

pub(crate) fn is_switch(option: &clap::Arg) -> bool {
    matches!(option.get_action(), ArgAction::SetTrue)
}

/// The words that are options of `T`.
pub fn among<T: Args>(words: &[String]) -> Vec<String> {
    let command = command::<T>();
    let mut words = words.to_vec();
    words.retain(|word| find(&command, name_of(word)).is_some());
    words
}

/// `seed` for `--seed=1`.
pub fn name_of(word: &str) -> &str {
    let option = word.split('=').next().unwrap_or(word);
    option.trim_start_matches('-')
}

/// What a word sets: `seed` for `--seed=1`, and `--param=fee` for `--param=fee=3`. Allowed doubts add up.
fn setting_of(word: &str) -> &str {
    match word.match_indices('=').nth(1) {
        _ if name_of(word) == "allow" => word,
        Some((end, _)) => &word[..end],
        None => name_of(word),
    }
}

/// The words of `lower` whose settings `upper` leaves open.
pub fn missing(lower: &[String], upper: &[String]) -> Vec<String> {
    let mut words = lower.to_vec();
    words.retain(|word| upper.iter().all(|own| setting_of(own) != setting_of(word)));
    words
}

/// Combines sources of options. A later one replaces only its own settings, because a run that silently lost the others could be wrong.
pub(crate) fn layered(layers: &[&[String]]) -> Vec<String> {
    layers.iter().fold(Vec::new(), |lower, upper| {
        [&missing(&lower, upper), *upper].concat()
    })
}
