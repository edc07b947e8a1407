//! Sets and combines options by their types. Job files and snapshots fill the structs that the command line fills.

use super::files::{Order, Overlap, Scope, TextLayout};
use super::mode::{self, ModeName};
use super::printing::{DurationForm, Format};
use super::schedule::TimersBy;
use super::{assignment, by_field};
use crate::describe::allowance::Allowance;
use clap::ValueEnum;
use pasc_traces::near::did_you_mean;

/// One option with all its values. A switch that is on has none, and one that is turned off has `false`.
#[derive(Clone, PartialEq)]
pub struct Setting {
    pub name: String,
    pub values: Vec<String>,
}

/// What the table of settings says about one of them, besides its type.
#[derive(Clone, Copy, PartialEq)]
pub enum Mark {
    /// Its values can be `NAME=VALUE`, so a job file can give them as a table.
    Pairs,
    /// The same, and a value can be a collection or a record.
    Params,
    /// One text can hold several values, with commas between them.
    Commas,
    /// A run that writes the results of its job can take it from the command line.
    ForRealRuns,
}

/// How many values a setting takes.
#[derive(Clone, Copy, PartialEq)]
pub enum Arity {
    Switch,
    One,
    Many,
}

/// One row of the table of settings.
pub struct Declaration {
    pub name: String,
    pub arity: Arity,
    pub marks: &'static [Mark],
}

fn declared(name: &str, arity: Arity, marks: &'static [Mark]) -> Vec<Declaration> {
    let name = name.to_owned();
    vec![Declaration { name, arity, marks }]
}

/// The type of an option, or a struct of options. Each method takes the name that the field has in its struct.
pub trait Field: Clone + Default {
    fn declare(name: &str, marks: &'static [Mark]) -> Vec<Declaration>;

    fn list(&self, name: &str, all: &mut Vec<Setting>);

    /// Returns `None` if the setting is for another field. The error says what is wrong with a value.
    fn take_setting(&mut self, name: &str, setting: &Setting) -> Option<Result<(), String>>;

    /// Drops whatever `upper` sets too.
    fn leave_open(&mut self, upper: &Self);

    /// Takes what `upper` sets, and keeps the rest, because a run that silently lost other settings could be wrong.
    fn overlay(&mut self, upper: &Self);
}

/// A struct of options.
pub trait Settings: Field {
    fn declarations() -> Vec<Declaration> {
        Self::declare("", &[])
    }

    /// Those that are set, in the order of their fields.
    fn settings(&self) -> Vec<Setting> {
        let mut all = Vec::new();
        self.list("", &mut all);
        all
    }

    /// Lays a setting over these. Returns `None` if there is no such option.
    fn set(&mut self, setting: &Setting) -> Option<Result<(), String>> {
        self.take_setting("", setting)
    }

    fn under(mut self, upper: &Self) -> Self {
        self.overlay(upper);
        self
    }

    fn without(mut self, upper: &Self) -> Self {
        self.leave_open(upper);
        self
    }
}

/// Declares a struct of options. A field can have another name after `as`, and its [marks](Mark) after `=>`.
macro_rules! settings {
    (
        $(#[$derive:meta])*
        $visibility:vis struct $options:ident {
            $($(#[$attribute:meta])* $field_visibility:vis $field:ident $(as $name:literal)?: $type:ty $(=> $mark:ident $(+ $further:ident)*)?,)+
        }
    ) => {
        $(#[$derive])*
        $visibility struct $options {
            $($(#[$attribute])* $field_visibility $field: $type,)+
        }

        impl $crate::describe::options::settings::Settings for $options {}

        impl $crate::describe::options::settings::Field for $options {
            fn declare(_: &str, _: &'static [$crate::describe::options::settings::Mark]) -> Vec<$crate::describe::options::settings::Declaration> {
                use $crate::describe::options::settings as table;
                let mut all = Vec::new();
                $(all.extend(<$type as table::Field>::declare(&settings!(@name $field $($name)?), &[$(table::Mark::$mark $(, table::Mark::$further)*)?]));)+
                all
            }

            fn list(&self, _: &str, all: &mut Vec<$crate::describe::options::settings::Setting>) {
                $(self.$field.list(&settings!(@name $field $($name)?), all);)+
            }

            fn take_setting(&mut self, _: &str, setting: &$crate::describe::options::settings::Setting) -> Option<Result<(), String>> {
                None$(.or_else(|| self.$field.take_setting(&settings!(@name $field $($name)?), setting)))+
            }

            fn leave_open(&mut self, upper: &Self) {
                $(self.$field.leave_open(&upper.$field);)+
            }

            fn overlay(&mut self, upper: &Self) {
                $(self.$field.overlay(&upper.$field);)+
            }
        }
    };
    (@name $field:ident) => { stringify!($field).replace('_', "-") };
    (@name $field:ident $name:literal) => { $name };
}
pub(super) use settings;

impl Field for bool {
    fn declare(name: &str, marks: &'static [Mark]) -> Vec<Declaration> {
        declared(name, Arity::Switch, marks)
    }

    fn list(&self, name: &str, all: &mut Vec<Setting>) {
        all.extend(self.then(|| listed::<String>(name, &[])));
    }

    fn take_setting(&mut self, name: &str, setting: &Setting) -> Option<Result<(), String>> {
        (setting.name == name).then(|| {
            *self = match &setting.values[..] {
                [] => true,
                [value] if value == "false" => false,
                _ => return Err("expected no value".to_owned()),
            };
            Ok(())
        })
    }

    fn leave_open(&mut self, upper: &bool) {
        *self &= !upper;
    }

    fn overlay(&mut self, upper: &bool) {
        *self |= upper;
    }
}

/// A switch whose default is neither on nor off.
impl Field for Option<bool> {
    fn declare(name: &str, marks: &'static [Mark]) -> Vec<Declaration> {
        declared(name, Arity::Switch, marks)
    }

    fn list(&self, name: &str, all: &mut Vec<Setting>) {
        let values = if *self == Some(false) {
            vec!["false".to_owned()]
        } else {
            Vec::new()
        };
        all.extend(self.map(|_| listed(name, &values)));
    }

    fn take_setting(&mut self, name: &str, setting: &Setting) -> Option<Result<(), String>> {
        let mut is_on = false;
        let taken = is_on.take_setting(name, setting)?;
        Some(taken.map(|()| *self = Some(is_on)))
    }

    fn leave_open(&mut self, upper: &Self) {
        self.take_if(|_| upper.is_some());
    }

    fn overlay(&mut self, upper: &Self) {
        *self = upper.or(*self);
    }
}

impl<T: Value> Field for Option<T> {
    fn declare(name: &str, marks: &'static [Mark]) -> Vec<Declaration> {
        declared(name, Arity::One, marks)
    }

    fn list(&self, name: &str, all: &mut Vec<Setting>) {
        all.extend(self.is_some().then(|| listed(name, self.as_slice())));
    }

    fn take_setting(&mut self, name: &str, setting: &Setting) -> Option<Result<(), String>> {
        (setting.name == name).then(|| match &setting.values[..] {
            [text] => T::read(text).map(|value| *self = Some(value)),
            _ => Err("expected one value".to_owned()),
        })
    }

    fn leave_open(&mut self, upper: &Self) {
        self.take_if(|_| upper.is_some());
    }

    fn overlay(&mut self, upper: &Self) {
        if upper.is_some() {
            self.clone_from(upper);
        }
    }
}

impl<T: Value> Field for Vec<T> {
    fn declare(name: &str, marks: &'static [Mark]) -> Vec<Declaration> {
        declared(name, Arity::Many, marks)
    }

    fn list(&self, name: &str, all: &mut Vec<Setting>) {
        all.extend((!self.is_empty()).then(|| listed(name, self)));
    }

    fn take_setting(&mut self, name: &str, setting: &Setting) -> Option<Result<(), String>> {
        (setting.name == name).then(|| {
            let values = setting.values.iter().map(|text| T::read(text));
            self.overlay(&values.collect::<Result<_, _>>()?);
            Ok(())
        })
    }

    fn leave_open(&mut self, upper: &Self) {
        self.retain(|own| upper.iter().all(|other| other.subject() != own.subject()));
    }

    fn overlay(&mut self, upper: &Self) {
        self.leave_open(upper);
        self.extend_from_slice(upper);
    }
}

fn listed<T: Value>(name: &str, values: &[T]) -> Setting {
    Setting {
        name: name.to_owned(),
        values: values.iter().map(T::text).collect(),
    }
}

/// One value of an option.
pub trait Value: Clone {
    fn read(text: &str) -> Result<Self, String>;

    fn text(&self) -> String;

    /// A value replaces the earlier ones with the same subject, such as `fee` for `fee=3`.
    fn subject(&self) -> Option<String> {
        by_field(&self.text()).0
    }
}

impl Value for String {
    fn read(text: &str) -> Result<String, String> {
        Ok(text.to_owned())
    }

    fn text(&self) -> String {
        self.clone()
    }
}

impl Value for u64 {
    fn read(text: &str) -> Result<u64, String> {
        text.parse()
            .map_err(|_| format!("expected a whole number from 0 up, found `{text}`"))
    }

    fn text(&self) -> String {
        self.to_string()
    }
}

impl Value for (String, String) {
    fn read(text: &str) -> Result<Self, String> {
        assignment(text).map_err(|expected| format!("{expected}, found `{text}`"))
    }

    fn text(&self) -> String {
        format!("{}={}", self.0, self.1)
    }
}

impl Value for Allowance {
    fn read(text: &str) -> Result<Allowance, String> {
        Allowance::parse(text).map_err(|why| format!("`{text}` cannot be allowed: {why}"))
    }

    fn text(&self) -> String {
        self.to_string()
    }

    /// Allowed doubts add up.
    fn subject(&self) -> Option<String> {
        Some(self.text())
    }
}

impl Value for ModeName {
    fn read(text: &str) -> Result<ModeName, String> {
        mode::named(text).ok_or_else(|| none_of(text, &mode::ALL))
    }

    fn text(&self) -> String {
        mode::name_of(*self).to_owned()
    }
}

/// Implements [`Value`] for enums that derive [`clap::ValueEnum`].
macro_rules! choices {
    ($($choice:ty),+) => {$(
        impl Value for $choice {
            fn read(text: &str) -> Result<Self, String> {
                Self::from_str(text, false).map_err(|_| none_of(text, Self::value_variants()))
            }

            fn text(&self) -> String {
                self.to_possible_value().unwrap_or_default().get_name().to_owned()
            }
        }
    )+};
}
choices!(
    DurationForm,
    Format,
    Order,
    Overlap,
    Scope,
    TextLayout,
    TimersBy
);

fn none_of<T: Value>(text: &str, choices: &[T]) -> String {
    let names = Vec::from_iter(choices.iter().map(T::text));
    let hint = did_you_mean(text, names.iter().map(String::as_str));
    format!(
        "expected one of `{}`, found `{text}`{hint}",
        names.join("`, `")
    )
}
