//! Errors and hints that mention settings. A command line spells one as `--order time`, and a job file as `order = "time"`.
//!
//! A [`Phrase`] has both spellings until it is printed, so nothing rewrites a finished message, or the user's text in it.

use std::fmt::{self, Display};
use std::ops::AddAssign;

/// Where the user writes settings.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Wording {
    #[default]
    Options,
    Keys,
}

/// [`Display`] gives the wording for a command line. To put one phrase into another, use [`phrase!`](crate::phrase!).
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Phrase(Box<[String; 2]>);

/// Like `format!`. Each argument after the template is a [`Phrase`]; the template names all other values in its braces.
#[macro_export]
macro_rules! phrase {
    ($template:literal $(, $part:expr)* $(,)?) => {
        $crate::phrase::Phrase::from_fn(|_wording| format!($template $(, $part.worded(_wording))*))
    };
}

impl Phrase {
    #[cold]
    pub fn from_fn(word: impl Fn(Wording) -> String) -> Phrase {
        Phrase(Box::new([Wording::Options, Wording::Keys].map(word)))
    }

    pub fn worded(&self, wording: Wording) -> &str {
        &self.0[wording as usize]
    }

    /// The wording for a command line.
    pub fn plain(&self) -> &str {
        self.worded(Wording::Options)
    }

    pub fn joined(parts: &[Phrase], separator: &str) -> Phrase {
        Phrase::from_fn(|wording| {
            Vec::from_iter(parts.iter().map(|part| part.worded(wording))).join(separator)
        })
    }
}

/// The name of a setting.
pub fn option(name: &str) -> Phrase {
    Phrase(Box::new([format!("`--{name}`"), format!("`{name}`")]))
}

/// A setting without a value, turned on.
pub fn switch(name: &str) -> Phrase {
    Phrase(Box::new([
        format!("`--{name}`"),
        format!("`{name} = true`"),
    ]))
}

/// A setting with this value.
pub fn setting(name: &str, value: impl Display) -> Phrase {
    let value = value.to_string();
    let in_file = match name {
        "allow" => format!("[{}]", quoted(&value)),
        _ => toml_value(&[&value]),
    };
    Phrase(Box::new([
        format!("`--{name} {}`", as_argument(&value)),
        format!("`{name} = {in_file}`"),
    ]))
}

/// A value as a shell takes it.
fn as_argument(value: &str) -> String {
    let is_plain = |char: char| char.is_alphanumeric() || "_-.,:=%@+/".contains(char);
    match value.chars().all(is_plain) {
        true => value.to_owned(),
        false => format!("'{}'", value.replace('\'', r"'\''")),
    }
}

/// A string that is valid in both JSON and TOML.
pub fn quoted(text: &str) -> String {
    serde_json::Value::from(text)
        .to_string()
        .replace('\u{7f}', "\\u007f")
}

/// The values of an option as a job file has them. A switch has none.
pub fn toml_value(values: &[&str]) -> String {
    let one = |text: &str| match text.parse::<u32>() {
        Ok(number) if number.to_string() == text => text.to_owned(),
        _ => quoted(text),
    };
    let is_name = |name: &str| {
        let is_unique = values
            .iter()
            .filter(|other| other.starts_with(&format!("{name}=")));
        let is_bare = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_';
        !name.is_empty() && name.bytes().all(is_bare) && is_unique.count() == 1
    };
    let pairs = values.iter().map(|text| {
        let (name, value) = text.split_once('=').filter(|(name, _)| is_name(name))?;
        Some(format!("{name} = {}", one(value)))
    });
    match (values, pairs.collect::<Option<Vec<_>>>()) {
        ([], _) => "true".to_owned(),
        (_, Some(pairs)) => format!("{{ {} }}", pairs.join(", ")),
        ([only], None) => one(only),
        (_, None) => {
            let elements = Vec::from_iter(values.iter().map(|text| one(text)));
            format!("[{}]", elements.join(", "))
        }
    }
}

impl<T: Into<String>> From<T> for Phrase {
    #[cold]
    fn from(text: T) -> Phrase {
        let text = text.into();
        Phrase(Box::new([text.clone(), text]))
    }
}

impl<T: Into<Phrase>> AddAssign<T> for Phrase {
    fn add_assign(&mut self, end: T) {
        for (own, end) in self.0.iter_mut().zip(*end.into().0) {
            *own += &end;
        }
    }
}

impl fmt::Debug for Phrase {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        fmt::Debug::fmt(self.plain(), f)
    }
}

impl Display for Phrase {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str(self.plain())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_settings_change_their_spelling() {
        let cell = "`--order time`";
        let hint = phrase!("add {}", setting("footer", "it's"));
        let whole = phrase!("found {cell}; {} or {}", hint, switch("no-header"));
        assert_eq!(
            whole.worded(Wording::Options),
            r"found `--order time`; add `--footer 'it'\''s'` or `--no-header`"
        );
        assert_eq!(
            whole.worded(Wording::Keys),
            r#"found `--order time`; add `footer = "it's"` or `no-header = true`"#
        );
    }
}
