//! Writes a program for the shape of a file's records.

use super::names;
use super::shape::{Object, Shape};
use super::values::{Values, Verdict, WhyText};
use indexmap::IndexMap;
use pasc_traces::options::FieldOptions;
use pasc_traces::spelling::cited;
use pasc_traces::spelling::names::alike;
use std::collections::BTreeSet;

/// Further objects stay JSON text, so that a program keeps within the language's limits on declarations and on the size of a type.
const MAX_RECORDS: usize = 600;
const MAX_MESSAGE_FIELDS: usize = 1200;

/// The types of `std.date` and `std.decimal`.
pub(super) const IMPORTED: [&str; 3] = ["Date", "Decimal", "Rounding"];

/// A field that has no parts.
pub(super) struct Leaf<'s> {
    pub(super) record: String,
    pub(super) field: String,
    pub(super) values: &'s Values,
    /// Whether every object of its record has a value for it.
    pub(super) is_always_there: bool,
    pub(super) verdict: Verdict,
}

pub(super) struct Declarations<'s> {
    pub(super) given: &'s FieldOptions,
    has_decimal_commas: bool,
    type_names: BTreeSet<String>,
    pub(super) messages: Vec<(String, String)>,
    /// The name of each record, by its fields and their options. Objects of the same shape share one.
    pub(super) records: IndexMap<(String, String), String>,
    /// The fields of the present message so far, at any depth.
    message_fields: usize,
    pub(super) leaves: Vec<Leaf<'s>>,
    /// The values for `--column`: the record, the field and the column.
    pub(super) columns: Vec<[String; 3]>,
    /// The record and the field of each key that another file may lack.
    pub(super) rare: Vec<[String; 2]>,
    warnings: Vec<String>,
}

impl<'s> Declarations<'s> {
    pub(super) fn of(
        messages: &'s IndexMap<String, Object>,
        given: &'s FieldOptions,
    ) -> Declarations<'s> {
        let first = Declarations::with(messages, given, false);
        let has_comma = |leaf: &Leaf| {
            matches!(leaf.verdict.decimal_mark, Some("comma" | "either"))
                || leaf.values.numbers.has_comma_before_unit
        };
        if first.leaves.iter().any(has_comma) {
            Declarations::with(messages, given, true)
        } else {
            first
        }
    }

    fn with(
        messages: &'s IndexMap<String, Object>,
        given: &'s FieldOptions,
        has_decimal_commas: bool,
    ) -> Declarations<'s> {
        let mut declarations = Declarations {
            given,
            has_decimal_commas,
            type_names: messages
                .keys()
                .cloned()
                .chain(IMPORTED.map(str::to_owned))
                .collect(),
            messages: Vec::new(),
            records: IndexMap::new(),
            message_fields: 0,
            leaves: Vec::new(),
            columns: Vec::new(),
            rare: Vec::new(),
            warnings: Vec::new(),
        };
        for (name, object) in messages {
            if object.has_more {
                let count = object.fields.len();
                declarations.warnings.push(format!("warning: `{name}` declares only the first {count} fields of the file; a run skips the others"));
            }
            declarations.message_fields = 0;
            let fields = declarations.fields(name, object, true);
            declarations.messages.push((name.clone(), fields));
        }
        declarations
    }

    fn fields(&mut self, record: &str, object: &'s Object, is_message: bool) -> String {
        self.message_fields += object.fields.len();
        let mut taken = BTreeSet::new();
        let mut lines = String::new();
        for (index, ((column, position), shape)) in object.fields.iter().enumerate() {
            let given = names::given(self.given, column, Some(index + 1)).filter(|_| is_message);
            let name = names::unique(
                &given.clone().unwrap_or_else(|| names::field(column)),
                "_",
                &mut taken,
            );
            let rivals = object
                .fields
                .keys()
                .filter(|(other, _)| alike(other, &name))
                .count();
            let mut comment = String::new();
            if *position > 0 || rivals > 1 || !alike(&name, column) {
                comment = format!(" // {} in the file", cited(column));
                let source = if *position > 0 {
                    position.to_string()
                } else {
                    column.clone()
                };
                self.columns.extend(
                    given
                        .is_none()
                        .then(|| [record.to_owned(), name.clone(), source]),
                );
            }
            if shape.is_rare_in(object) {
                self.rare.push([record.to_owned(), name.clone()]);
            }
            let ty = self.type_of(record, &name, shape, shape.count < object.count);
            lines += &format!("    {name}: {ty}{comment}\n");
        }
        lines
    }

    fn type_of(
        &mut self,
        record: &str,
        field: &str,
        shape: &'s Shape,
        can_be_absent: bool,
    ) -> String {
        let has_only_parts = shape.values.is_blank() && !shape.is_too_deep;
        let mut is_optional = shape.values.has_blanks();
        let ty = match (&shape.object, &shape.element) {
            (Some(object), None) if has_only_parts => self.object(record, field, object),
            (None, Some(element)) if has_only_parts => {
                let first_leaf = self.leaves.len();
                let element = self.type_of(record, field, element, false);
                for leaf in &mut self.leaves[first_leaf..] {
                    leaf.is_always_there = false;
                }
                format!("list<{element}>")
            }
            (object, element) => {
                let is_mixed = object.is_some() || element.is_some() || shape.is_too_deep;
                let verdict = if is_mixed {
                    Verdict::of_type("text")
                } else {
                    shape.values.verdict(field, self.has_decimal_commas)
                };
                is_optional = verdict.is_optional;
                let ty = verdict.ty.to_owned();
                self.leaves.push(Leaf {
                    record: record.to_owned(),
                    field: field.to_owned(),
                    values: &shape.values,
                    is_always_there: !(is_optional || can_be_absent || shape.has_null()),
                    verdict,
                });
                ty
            }
        };
        if is_optional || can_be_absent || shape.has_null() {
            format!("option<{ty}>")
        } else {
            ty
        }
    }

    fn object(&mut self, parent: &str, field: &str, object: &'s Object) -> String {
        // Names of fields reach the program, so keys that look like data, or that no two objects share, make a map.
        let is_data = |(key, _): &&(String, usize)| {
            key.starts_with(|char: char| char.is_ascii_digit()) || key.contains(['/', '@'])
        };
        let shares_none = object.count > 2 && object.fields.values().all(|shape| shape.count == 1);
        if object.has_more
            || shares_none
            || 2 * object.fields.keys().filter(is_data).count() >= object.fields.len()
        {
            return "map<text, option<text>>".to_owned();
        }
        if self.records.len() >= MAX_RECORDS
            || self.message_fields + object.fields.len() > MAX_MESSAGE_FIELDS
        {
            return "text".to_owned();
        }
        let mut name = names::capitalised(field);
        if self.type_names.contains(&name) {
            name = names::capitalised(&format!("{parent} {field}"));
        }
        let name = names::unique(&name, "", &mut self.type_names);
        let fields = self.fields(&name, object, false);
        let leaves = self.leaves.iter().filter(|leaf| leaf.record == name);
        let spellings = leaves.map(|leaf| {
            (
                leaf.verdict.decimal_mark,
                leaf.verdict.date_order,
                leaf.verdict.date_format,
                leaf.verdict.symbol,
                leaf.verdict.is_percent,
                &leaf.values.nulls,
            )
        });
        let sources = self
            .columns
            .iter()
            .filter(|[record, ..]| *record == name)
            .map(|[.., source]| source);
        let options = format!("{:?}", (Vec::from_iter(spellings), Vec::from_iter(sources)));
        let shared = self
            .records
            .entry((fields, options))
            .or_insert(name.clone())
            .clone();
        if shared != name {
            self.leaves.retain(|leaf| leaf.record != name);
            self.columns.retain(|[record, ..]| *record != name);
            for [record, _] in self.rare.iter_mut().filter(|[record, _]| *record == name) {
                record.clone_from(&shared);
            }
            self.type_names.remove(&name);
        }
        shared
    }

    /// Whether no field is mostly numbers, dates or the like.
    pub(super) fn has_only_words(&self) -> bool {
        let mut verdicts = self.leaves.iter().map(|leaf| &leaf.verdict);
        verdicts.all(|verdict| verdict.ty == "text" && verdict.why_text.is_none())
    }

    /// Says what is left out, what was concluded, and why each field that is mostly numbers or dates stays text.
    pub(super) fn notes(&self) -> Vec<String> {
        let mut notes = self.warnings.clone();
        let mut codes = Vec::new();
        for leaf in &self.leaves {
            let name = format!("`{}.{}`", leaf.record, leaf.field);
            if let Some(remark) = &leaf.verdict.remark {
                notes.push(format!("note: {name} {remark}"));
            }
            match &leaf.verdict.why_text {
                Some(WhyText::Obstacle(why)) => {
                    notes.push(format!("warning: {name} is `text`, because {why}"))
                }
                Some(WhyText::Code(why)) => {
                    notes.push(format!("note: {name} is `text`, because {why}"))
                }
                Some(WhyText::Name) => codes.push(name),
                None => {}
            }
        }
        if !codes.is_empty() {
            notes.push(format!(
                "note: `text`, because the name suggests a code: {}",
                codes.join(", ")
            ));
        }
        notes
    }

    /// The program. Its handlers count the records, and reply with each, so that a run shows how every value was read.
    pub(super) fn source(&self, file: &str) -> String {
        let mut source = format!(
            "//! Reads files like {}. Delete the fields that you do not need, here and in pasc.toml: a run skips them.\n\n",
            cited(file)
        );
        for (ty, module) in [("Date", "date"), ("Decimal", "decimal")] {
            if self.leaves.iter().any(|leaf| leaf.verdict.ty == ty) {
                source += &format!("use std.{module}\n");
            }
        }
        source.push('\n');
        for (name, fields) in &self.messages {
            source += &format!("message {name} {{\n{fields}}}\n\n");
        }
        for ((fields, _), name) in &self.records {
            source += &format!("record {name} {{\n{fields}}}\n\n");
        }
        source += "state {\n    count: int = 0\n}\n";
        for (name, _) in &self.messages {
            source += &format!(
                "\n/// The reply shows how each value was read. Put your own logic here.\non {name}(m) {{\n    count += 1\n    reply m\n}}\n"
            );
        }
        source
    }
}
