//! Which member of a record fills which field of the program, and how its values are spelt.
//!
//! [`Rules`] also remember what each field has shown so far. That can lead to an error or a doubt, but never changes how a value is read.

mod absent;
pub(crate) mod malformed;
pub(crate) mod messages;
mod moved_dates;
pub(crate) mod provenance;

use crate::records::members::{Member, Raw, both_match, follow, position};
use crate::spelling::dates::{self, Date};
use crate::spelling::numbers::{Mark, Number};
use crate::spelling::times::{self, DateOrder};
use crate::spelling::{Setting, Spelling, Unreadable, cited, names};
use absent::Offered;
use pasc_vm::Program;
use pasc_vm::types::{Type, TypeId, TypeTable};
use provenance::{Fact, Provenance};
use smallvec::SmallVec;
use std::cell::{Cell, OnceCell, RefCell};

/// What the options say about fields. A field is named as `amount` or as `Payment.amount`.
#[derive(Clone, Default, Debug)]
pub struct FieldOptions {
    /// Fields, each with its column.
    pub columns: Vec<(String, String)>,
    /// Each setting is for one field, or for all.
    pub settings: Vec<(Option<String>, Setting)>,
}

/// The rules for the records of one program.
pub(crate) struct Rules {
    /// `None` over HTTP, where nobody can give options.
    options: Option<FieldOptions>,
    /// By the id of the record's type.
    tables: Vec<OnceCell<Box<Table>>>,
    pub(crate) provenance: RefCell<Provenance>,
    /// If a number of the last record was the sum of its field so far: the number of terms in that sum. The parser resets it.
    pub(crate) summed_terms: Cell<u64>,
}

/// The fields of one record type.
pub(crate) struct Table {
    pub(crate) columns: Vec<Column>,
    /// Records mostly have the same names as the one before.
    last: RefCell<Option<Binding>>,
    was_used: Cell<bool>,
    /// `None` over HTTP, which has no doubts.
    offered: Option<RefCell<Offered>>,
}

struct Binding {
    names: Vec<String>,
    /// Whether these are the columns of the present file, which all its rows share.
    is_header: bool,
    /// For each field, the index of its member.
    indexes: Vec<Option<usize>>,
}

/// One field.
#[derive(Default)]
pub(crate) struct Column {
    name: String,
    /// The member that an option gives to this field.
    pub(crate) source: Option<String>,
    pub(crate) spelling: Spelling,
    /// Set if the source is `@line` or the like.
    pub(crate) fact: Option<Fact>,
    /// Whether a record of the present file has had it.
    pub(crate) is_in_file: Cell<bool>,
    /// Whether an earlier file has had it, or a doubt has reported it.
    is_accounted_for: Cell<bool>,
    /// The sum of its numbers in the present file, and how many of them were not zero.
    sum: Cell<(f64, u64)>,
    /// How often its default took the place of an empty value.
    pub(crate) defaults: Cell<u64>,
    mark: Cell<Option<Mark>>,
    order: Cell<Option<DateOrder>>,
    /// The first plain date of the present file that its zone has moved to the day before.
    moved_date: RefCell<Option<String>>,
}

impl Rules {
    pub(crate) fn of_request(program: &Program) -> Rules {
        Rules {
            options: None,
            provenance: RefCell::default(),
            summed_terms: Cell::new(0),
            tables: (0..program.types.len()).map(|_| OnceCell::new()).collect(),
        }
    }

    pub(crate) fn of_file(program: &Program, options: &FieldOptions) -> Rules {
        let mut options = options.clone();
        // A bare name means the field of a message if there is one, and then not the fields of nested records.
        for (field, source) in std::mem::take(&mut options.columns) {
            let records = program.messages.iter().map(|message| message.record);
            let owners = records.filter(|record| {
                program
                    .types
                    .fields(*record)
                    .iter()
                    .any(|own| own.name == field)
            });
            let mut fields = Vec::from_iter(
                owners.map(|owner| format!("{}.{field}", program.types.name(owner))),
            );
            if fields.is_empty() {
                fields.push(field);
            }
            options
                .columns
                .extend(fields.into_iter().map(|field| (field, source.clone())));
        }
        Rules {
            options: Some(options),
            ..Rules::of_request(program)
        }
    }

    pub(crate) fn table(&self, types: &TypeTable, record: TypeId) -> &Table {
        self.tables[record.0 as usize].get_or_init(|| {
            let owner = types.name(record);
            let columns = types.fields(record).iter().map(|field| {
                let qualified = format!("{owner}.{}", field.name);
                self.column(&field.name, |name| name == field.name || name == qualified)
            });
            Box::new(Table {
                columns: columns.collect(),
                last: RefCell::default(),
                was_used: Cell::new(false),
                offered: self.options.is_some().then(RefCell::default),
            })
        })
    }

    pub(crate) fn column(&self, name: &str, is_meant: impl Fn(&str) -> bool) -> Column {
        let mut column = Column {
            name: name.to_owned(),
            ..Column::default()
        };
        if let Some(options) = &self.options {
            let source = options.columns.iter().rfind(|(field, _)| is_meant(field));
            column.source = source.map(|(_, source)| source.clone());
            column.fact = source.and_then(|(_, source)| Fact::of_column(source));
            column.spelling = Spelling::of_field(&options.settings, is_meant);
        }
        column
    }

    /// Adds advice about options to a problem, if there can be options.
    #[cold]
    pub(crate) fn advised(&self, problem: String, advice: Option<&str>) -> String {
        match advice.filter(|_| self.options.is_some()) {
            Some(advice) => format!("{problem}; {advice}"),
            None => problem,
        }
    }

    #[cold]
    pub(crate) fn explain(&self, text: &str, why: Unreadable) -> String {
        self.advised(format!("{} {}", cited(text), why.problem()), why.advice())
    }

    /// The fields of the record types that were read at least once.
    fn used(&self) -> impl Iterator<Item = (TypeId, &Table, &Column)> {
        let tables = (0..)
            .zip(&self.tables)
            .filter_map(|(id, table)| Some((TypeId(id), table.get()?)));
        let tables = tables.filter(|(_, table)| table.was_used.get());
        tables.flat_map(|(id, table)| {
            table
                .columns
                .iter()
                .map(move |column| (id, &**table, column))
        })
    }

    /// Another file may have other columns and spellings.
    pub(crate) fn start_file(&self) {
        for table in self.tables.iter().filter_map(OnceCell::get) {
            table.last.take();
            if let Some(offered) = &table.offered {
                offered.take();
            }
            table.columns.iter().for_each(Column::start_file);
        }
    }

    /// Adds a number to the sum of its field, which helps to recognise a line of totals.
    #[inline]
    pub(crate) fn add_up(&self, column: &Column, number: f64) {
        const TOLERANCE: f64 = 1e-9;
        let (sum, terms) = column.sum.get();
        if (number - sum).abs() < TOLERANCE * number.abs() {
            self.summed_terms.update(|most| most.max(terms));
        }
        column
            .sum
            .set((sum + number, terms + u64::from(number != 0.0)));
    }

    /// How often a default took the place of an empty value.
    pub(crate) fn defaults(&self) -> u64 {
        self.used().map(|(.., column)| column.defaults.get()).sum()
    }
}

fn is_row(members: &[Member]) -> bool {
    members
        .first()
        .is_some_and(|member| matches!(member.value, Raw::Cell { .. }))
}

impl Binding {
    fn fits(&self, members: &[Member]) -> bool {
        if is_row(members) {
            return self.is_header && self.names.len() == members.len();
        }
        !self.is_header
            && self
                .names
                .iter()
                .eq(members.iter().map(|member| &member.name))
    }
}

impl Table {
    /// The value of each field, if the record has one.
    pub(crate) fn values<'t>(
        &self,
        members: &[Member<'t>],
    ) -> Result<SmallVec<[Option<Raw<'t>>; 8]>, String> {
        let mut last = self.last.borrow_mut();
        let binding = match &mut *last {
            Some(last) if last.fits(members) => last,
            last => last.insert(self.bind(members)?),
        };
        let mut values = SmallVec::with_capacity(self.columns.len());
        for (column, index) in self.columns.iter().zip(&binding.indexes) {
            let value = match (index, &column.source) {
                (Some(index), _) => Some(members[*index].value),
                (None, Some(source)) if column.fact.is_none() => {
                    follow(members, source, |_, _| false)?
                }
                (None, _) => None,
            };
            column.is_in_file.update(|was| was || value.is_some());
            values.push(value);
        }
        Ok(values)
    }

    fn bind(&self, members: &[Member]) -> Result<Binding, String> {
        self.was_used.set(true);
        let names = members.iter().map(|member| &*member.name);
        let is_taken = |name: &str, by_source: bool| {
            self.columns
                .iter()
                .any(|column| column.wanted() == name && (by_source || column.source.is_none()))
        };
        let mut indexes: Vec<Option<usize>> = Vec::with_capacity(self.columns.len());
        for column in &self.columns {
            // The punctuation in an option counts, because `+1` is not `-1`.
            let is_close = |name: &str, wanted: &str| match column.source {
                Some(_) => name.eq_ignore_ascii_case(wanted) && !is_taken(name, true),
                None => names::alike(name, wanted) && !is_taken(name, false),
            };
            let index = match position(members, column.wanted()) {
                None => names::find(column.wanted(), names.clone(), is_close),
                numbered => Ok(numbered),
            };
            let index = index.map_err(|pair| both_match(members, pair, &column.name))?;
            let mut earlier = self.columns.iter().zip(&indexes);
            if let Some(shared) = index.filter(|_| column.source.is_none())
                && let Some((rival, _)) =
                    earlier.find(|(other, at)| **at == index && other.source.is_none())
            {
                let name = cited(&members[shared].name);
                return Err(format!(
                    "{name} matches both `{}` and `{}`",
                    rival.name, column.name
                ));
            }
            indexes.push(index);
        }
        self.note_unused(members, &indexes);
        let names = names.map(str::to_owned).collect();
        Ok(Binding {
            names,
            indexes,
            is_header: is_row(members),
        })
    }
}

impl Column {
    /// The name to look for in a record.
    pub(crate) fn wanted(&self) -> &str {
        self.source.as_deref().unwrap_or(&self.name)
    }

    pub(crate) fn start_file(&self) {
        self.is_accounted_for
            .update(|was| was | self.is_in_file.take());
        self.sum.take();
        self.mark.take();
        self.order.take();
    }

    /// `text` is that of `raw`, without the spaces around it.
    pub(crate) fn number<'t>(
        &self,
        raw: Raw,
        text: &'t str,
        ty: &Type,
    ) -> Result<Number<'t>, Unreadable> {
        if !raw.is_text() {
            return Number::plain(text);
        }
        let number = Number::parse(
            text,
            &self.spelling,
            raw.trusts_point(matches!(ty, Type::Int)),
        )?;
        agrees(&self.mark, number.mark)
            .then_some(number)
            .ok_or(Unreadable::MixedMarks)
    }

    pub(crate) fn date(&self, text: &str) -> Result<Date, Unreadable> {
        let (date, order) = dates::read(text, &self.spelling)?;
        agrees(&self.order, order)
            .then_some(date)
            .ok_or(Unreadable::MixedOrders)
    }

    pub(crate) fn micros(&self, raw: Raw, text: &str) -> Result<i64, Unreadable> {
        match times::time(text, &self.spelling) {
            Ok(time) if agrees(&self.order, time.order) => {
                if time.is_moved {
                    self.note_moved_date(text);
                }
                return Ok(time.micros);
            }
            Ok(_) => return Err(Unreadable::MixedOrders),
            Err(Unreadable::NotTime) => {}
            Err(why) => return Err(why),
        }
        match (
            self.number(raw, text, &Type::Duration),
            self.spelling.unit_nanos,
        ) {
            (Err(Unreadable::NotNumber), _) => times::span(text).ok_or(Unreadable::NotTime),
            (number, Some(unit)) => number?.micros(unit),
            (_, None) if self.spelling.date_format.is_some() => Err(Unreadable::NotTime),
            (_, None) => Err(Unreadable::NoUnit),
        }
    }
}

/// Remembers the first thing that a field shows, and tells whether a later one is the same.
fn agrees<T: Copy + PartialEq>(first: &Cell<Option<T>>, shown: Option<T>) -> bool {
    first.update(|first| first.or(shown));
    shown.is_none() || first.get() == shown
}
