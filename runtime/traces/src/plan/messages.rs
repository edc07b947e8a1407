//! Turns records into inputs: finds the message, time and sender of each, and builds its frame.

use super::malformed::{Malformed, MalformedAs};
use crate::convert::{Context, Origin, Typed, missing};
use crate::foreign::{Found, Member, Options, Raw, Wanted};
use crate::line::record_name;
use crate::near::did_you_mean;
use crate::plan::provenance::Fact;
use crate::plan::{Column, Rules};
use crate::record::{Record, Whose};
use crate::records::members::{follow, listed};
use crate::spelling::{cited, names};
use crate::unusable::Unusable;
use pasc_vm::Program;
use pasc_vm::frame::{self, Header, MAX_ADDRESS_BYTES};
use pasc_vm::program::marks::Marks;
use pasc_vm::types::TypeId;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The sender of a record, unless an option names a field.
const SENDER: &str = "file";
/// The most types without a message that are counted by name.
const MAX_UNKNOWN_TYPES: usize = 30;

pub(crate) struct Messages<'p> {
    whose: Whose<'p>,
    options: Options,
    /// The message of `--as`.
    fixed: Option<TypeId>,
    /// The messages that a record may name.
    public: Vec<(&'p str, TypeId)>,
    malformed_as: Option<MalformedAs>,
    /// Whether a field takes `@line` or the like, and whether one takes `@text`.
    takes_facts: bool,
    takes_text: bool,
    pub(crate) clock: Column,
    last_time: u64,
    first_ordinal: u64,
    count: u64,
    body: Vec<u8>,
    /// The records whose type has no message.
    pub(crate) unknown: u64,
    unknown_types: BTreeMap<String, u64>,
    /// The last of these types, in backticks.
    pub(crate) last_unknown: String,
}

fn messages(program: &Program) -> Vec<(&str, TypeId)> {
    let records = program.declared_messages();
    records
        .filter_map(|record| Some((record_name(program, record)?, record)))
        .collect()
}

fn choose(messages: &[(&str, TypeId)], name: &str) -> Result<Option<TypeId>, String> {
    match names::find(name, messages.iter().map(|(name, _)| *name), names::alike) {
        Ok(index) => Ok(index.map(|index| messages[index].1)),
        Err([first, second]) => Err(format!(
            "{} matches both `{}` and `{}`",
            cited(name),
            messages[first].0,
            messages[second].0
        )),
    }
}

/// The record of the message that an option names.
pub fn find_message(program: &Program, name: &str) -> Result<TypeId, String> {
    let messages = messages(program);
    choose(&messages, name)?.ok_or_else(|| {
        let names = Vec::from_iter(messages.iter().map(|(name, _)| *name));
        let hint = match did_you_mean(name, names.iter().copied()) {
            hint if hint.is_empty() && !names.is_empty() => {
                format!("; it has {}", crate::brief(&names.join(", ")))
            }
            hint => hint,
        };
        format!("the program has no message {}{hint}", cited(name))
    })
}

impl<'p> Messages<'p> {
    pub(crate) fn new(
        whose: Whose<'p>,
        options: &Options,
        rules: &Rules,
    ) -> Result<Messages<'p>, Unusable> {
        let internal = Marks::of(whose.program).internal;
        let mut public = messages(whose.program);
        public.retain(|(name, _)| !internal.contains(*name));
        let is_time = |name: &str| {
            options
                .time_fields
                .iter()
                .any(|field| names::alike(field, name))
        };
        let mut facts = options
            .fields
            .columns
            .iter()
            .filter_map(|(_, source)| Fact::of_column(source));
        Ok(Messages {
            whose,
            options: options.clone(),
            fixed: options
                .message
                .as_ref()
                .map(|name| find_message(whose.program, name))
                .transpose()
                .map_err(|why| Unusable::file("`--as`", why))?,
            malformed_as: options
                .malformed_as
                .as_ref()
                .map(|name| MalformedAs::new(whose.program, name, rules))
                .transpose()
                .map_err(|why| Unusable::file("`--malformed-as`", why))?,
            takes_facts: facts.clone().next().is_some(),
            takes_text: facts.any(|fact| fact == Fact::Text),
            last_time: 0,
            public,
            clock: rules.column("", is_time),
            first_ordinal: crate::jsonl::first_ordinal(whose.program),
            count: 0,
            body: Vec::new(),
            unknown: 0,
            unknown_types: BTreeMap::new(),
            last_unknown: String::new(),
        })
    }

    /// The columns of the message of `--as`, each with its field and whether it is required.
    fn columns<'r>(&self, rules: &'r Rules) -> Vec<(&'p str, &'r Column, bool)> {
        let Some(record) = self.fixed.filter(|_| self.options.body_field.is_none()) else {
            return Vec::new();
        };
        let types = &self.whose.program.types;
        let context = Context::of(self.whose.program, Origin::Trace);
        let fields = types
            .fields(record)
            .iter()
            .zip(&rules.table(types, record).columns)
            .enumerate();
        fields
            .filter(|(_, (_, column))| matches!(column.fact, None | Some(Fact::Reason)))
            .map(|(index, (field, column))| {
                (&*field.name, column, context.is_required(record, index))
            })
            .collect()
    }

    /// The names by which the header of a table can be recognised.
    pub(crate) fn wanted(&self, rules: &Rules) -> Vec<Wanted> {
        let envelope = self.options.envelope().map(|name| (name, true));
        let fields = self
            .columns(rules)
            .into_iter()
            .map(|(_, column, is_required)| (column.wanted(), is_required));
        let mut wanted: Vec<Wanted> = Vec::new();
        for (name, is_required) in envelope.chain(fields) {
            let is_position = name
                .trim_start_matches(crate::records::table::NUMBERED)
                .bytes()
                .all(|byte| byte.is_ascii_digit());
            if !is_position && !wanted.iter().any(|other| names::alike(&other.name, name)) {
                wanted.push(Wanted {
                    name: name.to_owned(),
                    is_required,
                });
            }
        }
        wanted
    }

    /// Starts a file. Fails if its `header` lacks a required field.
    pub(crate) fn start_file(&self, rules: &Rules, header: &[String]) -> Result<(), String> {
        self.clock.start_file();
        let value = Raw::Cell {
            text: "",
            between_commas: false,
        };
        let members = Vec::from_iter(header.iter().map(|name| Member {
            name: name.into(),
            value,
        }));
        for (field, column, is_required) in self.columns(rules) {
            let paths = [
                column.wanted(),
                column.wanted().split('.').next().unwrap_or_default(),
            ];
            let is_absent = paths
                .iter()
                .all(|path| matches!(follow(&members, path, names::alike), Ok(None)));
            if is_absent && is_required && !header.is_empty() {
                return Err(missing(rules, field, column, &members));
            }
        }
        Ok(())
    }

    /// The input for a record; `None` if the program has no message for its type.
    pub(crate) fn input(&mut self, rules: &Rules, found: &Found) -> Result<Option<Record>, String> {
        let members = found.members;
        if self.takes_facts {
            let text = if self.takes_text { found.text } else { &[] };
            rules.provenance.borrow_mut().start_record(found.line, text);
        }
        let program = self.whose.program;
        let Some(message) = self.message(members)? else {
            return Ok(None);
        };
        let time = self.time(rules, members)?;
        let sender = match &self.options.sender_field {
            Some(field) => named(members, "--sender-field", field)?.1,
            None => SENDER.into(),
        };
        if sender.len() > MAX_ADDRESS_BYTES {
            return Err(format!(
                "`--sender-field`: {} is too long; an address has at most {MAX_ADDRESS_BYTES} bytes",
                cited(&sender)
            ));
        }
        self.body.clear();
        let context = Context::of(program, Origin::Trace);
        let typed = Typed::new(&context, message, &mut self.body);
        let outcome = match &self.options.body_field {
            Some(field) => typed.open_object(rules, &named(members, "--body-field", field)?.1),
            None => typed.open_record(rules, members),
        };
        outcome.map_err(|mismatch| format!("{}{mismatch}", program.types.name(message)))?;
        self.record(message, time, &sender).map(Some)
    }

    /// The input for a malformed record, if an option names a message for it. It has the time of the input before it, or 0.
    pub(crate) fn malformed_input(&mut self, rules: &Rules, record: Malformed) -> Option<Record> {
        let malformed_as = self.malformed_as.as_mut()?;
        let message = malformed_as.message;
        let file = &rules.provenance.borrow().file;
        self.body.clear();
        malformed_as.push_body(self.whose.program, file, record, &mut self.body)?;
        self.record(message, self.last_time, SENDER).ok()
    }

    /// Wraps the present body.
    #[inline]
    fn record(&mut self, message: TypeId, time: u64, sender: &str) -> Result<Record, String> {
        // One count for all senders keeps the memory bounded.
        let header = Header {
            fingerprint: self.whose.program.types.fingerprint(message),
            incarnation: 0,
            number: self.count + 1,
            sender: sender.as_bytes(),
            destination: self.whose.own.as_bytes(),
        };
        let record = Record::new(
            self.first_ordinal + self.count,
            time,
            frame::build(&header, &self.body)?,
        );
        self.count += 1;
        self.last_time = time;
        Ok(record)
    }

    /// Names the types that have no message.
    pub(crate) fn note(&self) -> Option<String> {
        let mut types = Vec::from_iter(
            self.unknown_types
                .iter()
                .map(|(name, count)| format!("{name} ({count})")),
        );
        let others = self.unknown - self.unknown_types.values().sum::<u64>();
        types.extend((others > 0).then(|| format!("others ({others})")));
        (self.unknown > 0).then(|| {
            format!(
                "note: unhandled, because the program has no public message for their type: {}",
                types.join(", ")
            )
        })
    }

    fn message(&mut self, members: &[Member]) -> Result<Option<TypeId>, String> {
        let Some(field) = &self.options.type_field else {
            return Ok(self.fixed);
        };
        let (_, name) = named(members, "--type-field", field)?;
        let message = choose(&self.public, &name)?;
        if message.is_none() {
            self.unknown += 1;
            let name = cited(&name);
            self.last_unknown.clone_from(&name);
            if self.unknown_types.len() < MAX_UNKNOWN_TYPES
                || self.unknown_types.contains_key(&name)
            {
                *self.unknown_types.entry(name).or_default() += 1;
            }
        }
        Ok(message)
    }

    fn time(&self, rules: &Rules, members: &[Member]) -> Result<u64, String> {
        let Some((first, others)) = self.options.time_fields.split_first() else {
            return Ok(0);
        };
        let (raw, mut text) = named(members, "--time-field", first)?;
        for field in others {
            text.to_mut()
                .extend([" ", &named(members, "--time-field", field)?.1]);
        }
        let micros = self
            .clock
            .micros(raw, text.trim())
            .map_err(|why| format!("{first}: {}", rules.explain(&text, why)))?;
        u64::try_from(micros).map_err(|_| format!("{first}: {} is before 1970, so it cannot be `now`; read it as a field, without `--time-field`", cited(&text)))
    }
}

/// The value and text of the field that an option names.
pub fn named<'t>(
    members: &[Member<'t>],
    option: &str,
    path: &str,
) -> Result<(Raw<'t>, Cow<'t, str>), String> {
    let Some(raw) = follow(members, path, names::alike)? else {
        return Err(format!(
            "there is no field {} for `{option}`; the record has {}",
            cited(path),
            listed(members)
        ));
    };
    let text = raw.text()?;
    if raw.is_null() || text.is_empty() {
        return Err(format!("the field {} for `{option}` is empty", cited(path)));
    }
    Ok((raw, text))
}
