//! Writes a program for the shape of a file's records, and works out the options that it needs to read them.

use super::names;
use super::shape::{Object, Shape};
use super::values::{Evidence, Values, Verdict};
use crate::cli::files::FileArgs;
use indexmap::IndexMap;
use pasc_traces::foreign::FieldOptions;
use pasc_traces::spelling::cited;
use pasc_traces::spelling::names::alike;
use std::collections::{BTreeMap, BTreeSet};

/// Further objects stay JSON text, so that a program keeps within the language's limits on declarations and on the size of a type.
const MAX_RECORDS: usize = 600;
const MAX_MESSAGE_FIELDS: usize = 1200;

/// The types of `std.decimal`.
pub(super) const IMPORTED: [&str; 2] = ["Decimal", "Rounding"];

/// A field that has no parts.
struct Leaf<'s> {
    record: String,
    field: String,
    values: &'s Values,
    verdict: Verdict,
}

pub(super) struct Declarations<'s> {
    given: &'s FieldOptions,
    evidence: Evidence,
    type_names: BTreeSet<String>,
    messages: Vec<(String, String)>,
    /// The name of each record, by its fields and their options. Objects of the same shape share one.
    records: IndexMap<(String, String), String>,
    /// The fields of the present message so far, at any depth.
    message_fields: usize,
    leaves: Vec<Leaf<'s>>,
    /// The values for `--column`: the record, the field and the column.
    columns: Vec<[String; 3]>,
    pub(super) warnings: Vec<String>,
}

impl<'s> Declarations<'s> {
    pub(super) fn of(
        messages: &'s IndexMap<String, Object>,
        given: &'s FieldOptions,
    ) -> Declarations<'s> {
        let mut evidence = Evidence::default();
        for leaf in Declarations::with(messages, given, Evidence::default()).leaves {
            evidence.marks.extend(leaf.verdict.decimal_mark);
            evidence.orders.extend(leaf.verdict.date_order);
        }
        Declarations::with(messages, given, evidence)
    }

    fn with(
        messages: &'s IndexMap<String, Object>,
        given: &'s FieldOptions,
        evidence: Evidence,
    ) -> Declarations<'s> {
        let mut declarations = Declarations {
            given,
            evidence,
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
                format!("list<{}>", self.type_of(record, field, element, false))
            }
            (object, element) => {
                let is_mixed = object.is_some() || element.is_some() || shape.is_too_deep;
                let verdict = if is_mixed {
                    Verdict {
                        ty: "text",
                        ..Verdict::default()
                    }
                } else {
                    shape.values.verdict(field, &self.evidence)
                };
                if let Some((value, option)) = &verdict.doubt {
                    self.warnings.push(format!(
                        "warning: `{record}.{field}` is `text`, because {} can be read in two ways; to convert it, delete the project and create it again with {option}",
                        cited(value)
                    ));
                }
                is_optional = verdict.is_optional;
                let ty = verdict.ty.to_owned();
                self.leaves.push(Leaf {
                    record: record.to_owned(),
                    field: field.to_owned(),
                    values: &shape.values,
                    verdict,
                });
                ty
            }
        };
        if is_optional || can_be_absent || shape.has_null {
            format!("option<{ty}>")
        } else {
            ty
        }
    }

    fn object(&mut self, parent: &str, field: &str, object: &'s Object) -> String {
        let is_data = |(key, _): &&(String, usize)| {
            key.starts_with(|char: char| char.is_ascii_digit()) || key.contains('/')
        };
        if object.has_more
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
                leaf.verdict.symbol,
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
            self.type_names.remove(&name);
        }
        shared
    }

    /// A field as an option names it.
    fn path(&self, record: &str, field: &str) -> String {
        if self.messages.len() + self.records.len() == 1 {
            field.to_owned()
        } else {
            format!("{record}.{field}")
        }
    }

    /// Adds the options that the declarations need. An option names its fields only if it could be wrong for others.
    pub(super) fn add_options(&self, args: &mut FileArgs) {
        let for_field =
            |leaf: &Leaf, value: &str| format!("{}={value}", self.path(&leaf.record, &leaf.field));
        let values = |of: fn(&Verdict) -> Option<&'static str>, must_name: bool| {
            let needed = Vec::from_iter(
                self.leaves
                    .iter()
                    .filter_map(|leaf| Some((leaf, of(&leaf.verdict)?))),
            );
            match needed.first() {
                Some((_, first))
                    if !must_name && needed.iter().all(|(_, value)| value == first) =>
                {
                    vec![(*first).to_owned()]
                }
                _ => needed
                    .iter()
                    .map(|(leaf, value)| for_field(leaf, value))
                    .collect(),
            }
        };
        if self
            .leaves
            .iter()
            .any(|leaf| leaf.verdict.decimal_mark.is_some() && leaf.values.needs_mark())
        {
            args.decimal_mark
                .extend(values(|verdict| verdict.decimal_mark, false));
        }
        let has_other_dates = self
            .leaves
            .iter()
            .any(|leaf| leaf.verdict.ty == "duration" && leaf.verdict.date_order.is_none());
        args.date_order
            .extend(values(|verdict| verdict.date_order, has_other_dates));
        args.symbol.extend(values(|verdict| verdict.symbol, false));
        let mut holders = BTreeMap::<&str, Vec<&Leaf>>::new();
        for leaf in &self.leaves {
            leaf.values
                .nulls
                .iter()
                .for_each(|null| holders.entry(null).or_default().push(leaf));
        }
        for (null, leaves) in holders {
            let typed = Vec::from_iter(
                leaves
                    .iter()
                    .filter(|leaf| leaf.verdict.ty != "text")
                    .map(|leaf| for_field(leaf, null)),
            );
            args.null
                .extend(if typed.len() == leaves.len() && self.records.is_empty() {
                    vec![null.to_owned()]
                } else {
                    typed
                });
        }
        args.column.extend(
            self.columns
                .iter()
                .map(|[record, field, source]| format!("{}={source}", self.path(record, field))),
        );
    }

    /// The program. Its handlers count the records, and reply with each, so that a run shows how every value was read.
    pub(super) fn source(&self, file: &str) -> String {
        let mut source = format!(
            "//! Reads files like {}. Delete the fields that you do not need: a run skips them.\n\n",
            cited(file)
        );
        if self.leaves.iter().any(|leaf| leaf.verdict.ty == "Decimal") {
            source += "use std.decimal\n\n";
        }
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
