//! Turns records into inputs: finds the message, time and sender of each, and builds its frame.

mod malformed;

use crate::books::digest::{Converted, Digester};
use crate::read::records::{Malformed, Scanned, Wanted};
use malformed::MalformedAs;
use pasc_traces::convert::{Context, Origin, Typed, missing};
use pasc_traces::line::record_name;
use pasc_traces::near::did_you_mean;
use pasc_traces::options::Options;
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, option};
use pasc_traces::plan::binding::{Tolerance, position};
use pasc_traces::plan::choices::Choices;
use pasc_traces::plan::path::Path;
use pasc_traces::plan::provenance::Fact;
use pasc_traces::plan::spellings::Clash;
use pasc_traces::plan::{Column, Rules};
use pasc_traces::record::{Record, Whose};
use pasc_traces::records::fields::Fields;
use pasc_traces::records::members::{Member, Raw};
use pasc_traces::spelling::{cited, names};
use pasc_traces::unusable::Unusable;
use pasc_vm::Program;
use pasc_vm::frame::{self, Header, MAX_ADDRESS_BYTES};
use pasc_vm::program::marks::Marks;
use pasc_vm::types::{Field, Type, TypeId};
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
    choices: Choices,
    type_path: Option<Path>,
    sender_path: Option<Path>,
    body_path: Option<Path>,
    time_paths: Vec<Path>,
    /// A time that is put together from several fields.
    time_text: String,
    malformed_as: Option<MalformedAs>,
    /// Whether a field takes `@line` or the like, and whether one takes `@text`.
    takes_facts: bool,
    takes_text: bool,
    pub(crate) clock: Column,
    last_time: u64,
    first_ordinal: u64,
    count: u64,
    /// The start of the last frame, and its message if the next frame with that message starts alike.
    head: Vec<u8>,
    head_message: Option<TypeId>,
    pub(crate) digester: Option<Box<Digester>>,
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

fn choices(messages: &[(&str, TypeId)]) -> Choices {
    Choices::new(messages.iter().map(|(name, _)| *name))
}

/// The record of the message that an option names.
pub fn find_message(program: &Program, name: &str) -> Result<TypeId, String> {
    let messages = messages(program);
    let found = choices(&messages).choose(name, &Clash::default())?;
    found.map(|index| messages[index].1).ok_or_else(|| {
        let names = Vec::from_iter(messages.iter().map(|(name, _)| *name));
        let hint = match did_you_mean(name, names.iter().copied()) {
            hint if hint.is_empty() && !names.is_empty() => {
                format!("; it has {}", pasc_traces::brief(&names.join(", ")))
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
        let path = |text: &String| Path::new(text, Tolerance::CaseAndPunctuation, true);
        Ok(Messages {
            whose,
            options: options.clone(),
            fixed: options
                .message
                .as_ref()
                .map(|name| find_message(whose.program, name))
                .transpose()
                .map_err(|why| Unusable::setting("as", why))?,
            malformed_as: options
                .malformed_as
                .as_ref()
                .map(|name| MalformedAs::new(whose.program, name, rules))
                .transpose()
                .map_err(|why| Unusable::setting("malformed-as", why))?,
            takes_facts: facts.clone().next().is_some(),
            takes_text: facts.any(|fact| fact == Fact::Text),
            last_time: 0,
            choices: choices(&public),
            public,
            type_path: options.type_field.as_ref().map(path),
            sender_path: options.sender_field.as_ref().map(path),
            body_path: options.body_field.as_ref().map(path),
            time_paths: options.time_fields.iter().map(path).collect(),
            time_text: String::new(),
            clock: rules.column("", is_time),
            first_ordinal: pasc_traces::jsonl::first_ordinal(whose.program),
            count: 0,
            head: Vec::new(),
            head_message: None,
            digester: None,
            unknown: 0,
            unknown_types: BTreeMap::new(),
            last_unknown: String::new(),
        })
    }

    /// The columns of the message of `--as`, each with its field and whether it is required.
    fn columns<'r>(&self, rules: &'r Rules) -> Vec<(&'p Field, &'r Column, bool)> {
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
            .map(|(index, (field, column))| (field, column, context.is_required(record, index)))
            .collect()
    }

    /// The names by which the header of a table can be recognised.
    pub(crate) fn wanted(&self, rules: &Rules) -> Vec<Wanted> {
        let envelope = self.options.envelope().map(|name| (name, true, false));
        let types = &self.whose.program.types;
        let fields = self
            .columns(rules)
            .into_iter()
            .map(|(field, column, is_required)| {
                let is_text = matches!(
                    types.get(field.ty),
                    Some(Type::Text | Type::Address | Type::Bytes)
                );
                (column.wanted(), is_required, is_required && !is_text)
            });
        let mut wanted: Vec<Wanted> = Vec::new();
        for (name, is_required, needs_value) in envelope.chain(fields) {
            let is_position = name
                .trim_start_matches(crate::read::records::table::NUMBERED)
                .bytes()
                .all(|byte| byte.is_ascii_digit());
            if !is_position && !wanted.iter().any(|other| names::alike(&other.name, name)) {
                wanted.push(Wanted {
                    name: name.to_owned(),
                    is_required,
                    needs_value,
                });
            }
        }
        wanted
    }

    /// Starts a file. Fails if its `header` lacks a required field.
    pub(crate) fn start_file(&mut self, rules: &Rules, header: &[String]) -> Result<(), Phrase> {
        self.clock.start_file();
        self.choices = choices(&self.public);
        let single = [
            &mut self.type_path,
            &mut self.sender_path,
            &mut self.body_path,
        ];
        for path in single.into_iter().flatten().chain(&mut self.time_paths) {
            path.start_file();
        }
        let is_in_header = |path: &&str| {
            position(path).is_some_and(|index| index < header.len())
                || header.iter().any(|name| names::alike(name, path))
        };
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
            if is_required && !header.is_empty() && !paths.iter().any(is_in_header) {
                return Err(missing(rules, &field.name, column, &members));
            }
        }
        Ok(())
    }

    /// Puts the input for a record into `input`. Returns false if the program has no message for its type.
    #[inline]
    pub(crate) fn input(
        &mut self,
        rules: &Rules,
        found: &Scanned,
        input: &mut Record,
    ) -> Result<bool, Phrase> {
        let fields = &found.fields;
        if self.takes_facts {
            let text = if self.takes_text { found.text } else { &[] };
            rules.provenance.borrow_mut().start_record(found.line, text);
        }
        let program = self.whose.program;
        let message = match self.type_path {
            Some(_) => self.message(rules, fields)?,
            None => self.fixed,
        };
        let Some(message) = message else {
            return Ok(false);
        };
        let time = match self.time_paths[..] {
            [] => 0,
            _ => self.time(rules, fields)?,
        };
        let sender = match &mut self.sender_path {
            Some(path) => path.require(fields, "sender-field", &rules.clash)?.1,
            None => SENDER.into(),
        };
        if sender.len() > MAX_ADDRESS_BYTES {
            let sender = cited(&sender);
            return Err(phrase!(
                "{}: {sender} is too long; an address has at most {MAX_ADDRESS_BYTES} bytes",
                option("sender-field")
            ));
        }
        self.open(message, &sender, input)?;
        let context = Context::of(program, Origin::Trace);
        let typed = Typed::new(&context, message, &mut input.frame);
        let outcome = match &mut self.body_path {
            Some(path) => {
                let (value, text) = path.require(fields, "body-field", &rules.clash)?;
                typed.open_parts(rules, &text, value.parts)
            }
            None => typed.open_record(rules, fields),
        };
        outcome.map_err(|mismatch| {
            let name = program.types.name(message);
            phrase!("{name}{}", mismatch.0)
        })?;
        if let Some(digester) = &mut self.digester {
            let converted = Converted {
                types: &program.types,
                message,
                time,
                sender: &sender,
                body: &input.frame[self.head.len()..],
            };
            digester.take_record(rules, fields, &converted)?;
        }
        self.close(time, input)?;
        Ok(true)
    }

    /// The input for a malformed record, if an option names a message for it. It has the time of the input before it, or 0.
    pub(crate) fn malformed_input(&mut self, rules: &Rules, record: Malformed) -> Option<Record> {
        let mut input = Record::default();
        self.open(self.malformed_as.as_ref()?.message, SENDER, &mut input)
            .ok()?;
        if let Some(digester) = &mut self.digester {
            digester.take_text(&record.text);
        }
        let file = &rules.provenance.borrow().file;
        let malformed_as = self.malformed_as.as_mut()?;
        malformed_as.push_body(self.whose.program, file, record, &mut input.frame)?;
        self.close(self.last_time, &mut input).ok()?;
        Some(input)
    }

    /// Starts the frame of an input, which then gets its body.
    #[inline(always)]
    fn open(&mut self, message: TypeId, sender: &str, input: &mut Record) -> Result<(), String> {
        if self.head_message != Some(message) {
            self.renew_head(message, sender)?;
        }
        input.frame.clear();
        input.frame.extend_from_slice(&self.head);
        Ok(())
    }

    #[inline(never)]
    fn renew_head(&mut self, message: TypeId, sender: &str) -> Result<(), String> {
        let header = Header {
            fingerprint: self.whose.program.types.fingerprint(message),
            incarnation: 0,
            number: 0,
            sender: sender.as_bytes(),
            destination: self.whose.own.as_bytes(),
        };
        frame::open(&header, &mut self.head)?;
        self.head_message = self.sender_path.is_none().then_some(message);
        Ok(())
    }

    #[inline(always)]
    fn close(&mut self, time: u64, input: &mut Record) -> Result<(), String> {
        // One count for all senders keeps the memory bounded.
        input.close(self.first_ordinal + self.count, time, self.count + 1)?;
        self.count += 1;
        self.last_time = time;
        Ok(())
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

    #[inline(never)]
    fn message(&mut self, rules: &Rules, fields: &Fields) -> Result<Option<TypeId>, Phrase> {
        let Some(path) = &mut self.type_path else {
            return Ok(self.fixed);
        };
        let (_, name) = path.require(fields, "type-field", &rules.clash)?;
        let chosen = self.choices.choose(&name, &rules.clash)?;
        let message = chosen.map(|index| self.public[index].1);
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

    #[inline(never)]
    fn time(&mut self, rules: &Rules, fields: &Fields) -> Result<u64, Phrase> {
        let Some((first, others)) = self.time_paths.split_first_mut() else {
            return Ok(0);
        };
        let (value, start) = first.require(fields, "time-field", &rules.clash)?;
        let first = &first.text;
        let text = &mut self.time_text;
        start.as_ref().clone_into(text);
        for path in others {
            text.push(' ');
            text.push_str(&path.require(fields, "time-field", &rules.clash)?.1);
        }
        let micros = self
            .clock
            .micros(value.raw, text.trim())
            .map_err(|why| phrase!("{first}: {}", rules.explain(text, why)))?;
        u64::try_from(micros).map_err(|_| {
let text = cited(text);
phrase!("{first}: {text} is before 1970, so it cannot be `now`; read it as a field, without {}", option("time-field"))
})
    }
}
