//! The third stage of reading: decides once which member of a record fills which field of the program, and how it is converted.
//!
//! Each record type gets a plan when it is first read: a [`Table`]. After a file's header, or the first use of a key, a record looks up
//! no name. Each side of a run builds its own plans, so a flipped bit in one makes the sides disagree.
//!
//! [`Rules`] also remember what each field has shown so far. That can lead to an error or a doubt, but never changes how a value is read.

mod absent;
pub mod binding;
pub mod choices;
mod moved_dates;
pub mod path;
mod points;
pub mod provenance;
pub mod spellings;
mod sums;
pub mod table;
pub mod target;

use crate::doubt::Doubt;
use crate::options::FieldOptions;
use crate::phrase;
use crate::phrase::Phrase;
use crate::records::SummedTerms;
use crate::records::fields::Verbatim;
use crate::records::members::Raw;
use crate::spelling::dates::{self, Date};
use crate::spelling::numbers::{Mark, Number};
use crate::spelling::short::Short;
use crate::spelling::times::{self, DateOrder};
use crate::spelling::{Spelling, Unreadable, cited};
use choices::Choices;
use pasc_vm::Program;
use pasc_vm::types::{TypeId, TypeTable};
use provenance::{Fact, Provenance};
use spellings::Clash;
use std::cell::{Cell, OnceCell, RefCell};
use std::collections::HashMap;
use sums::Sum;
use table::Table;
use target::Target;

/// The rules for the records of one program.
pub struct Rules {
    /// `None` over HTTP, where nobody can give options.
    options: Option<FieldOptions>,
    /// By the id of the record's type.
    tables: Vec<OnceCell<Box<Table>>>,
    /// By the id of the type.
    targets: Vec<OnceCell<Target>>,
    /// By the id of the enum's type.
    variants: RefCell<HashMap<u32, Choices, foldhash::fast::RandomState>>,
    pub clash: Clash,
    pub provenance: RefCell<Provenance>,
    /// For the last record. The parser resets it.
    pub summed_terms: Cell<SummedTerms>,
}

/// One field.
#[derive(Default)]
pub struct Column {
    pub name: String,
    /// The member that an option gives to this field.
    pub source: Option<String>,
    pub spelling: Spelling,
    /// Set if the source is `@line` or the like.
    pub fact: Option<Fact>,
    /// Whether a record of the present file has had it.
    pub(crate) is_in_file: Cell<bool>,
    sum: Cell<Sum>,
    /// How often its default took the place of an empty value.
    pub defaults: Cell<u64>,
    mark: Cell<Option<Mark>>,
    points: Cell<points::Points>,
    order: Cell<Option<DateOrder>>,
    last_date: Last<Date>,
    last_time: Last<i64>,
    /// The first plain date of the present file that its zone has moved to the day before.
    moved_date: RefCell<Option<String>>,
}

impl Rules {
    pub(crate) fn of_request(program: &Program) -> Rules {
        Rules {
            options: None,
            targets: vec![OnceCell::new(); program.types.len()],
            variants: RefCell::default(),
            clash: Clash::default(),
            provenance: RefCell::default(),
            summed_terms: Cell::default(),
            tables: (0..program.types.len()).map(|_| OnceCell::new()).collect(),
        }
    }

    pub fn of_file(program: &Program, options: &FieldOptions) -> Rules {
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

    #[inline]
    pub fn table(&self, types: &TypeTable, record: TypeId) -> &Table {
        self.tables[record.0 as usize].get_or_init(|| {
            let owner = types.name(record);
            let columns = types.fields(record).iter().map(|field| {
                let qualified = format!("{owner}.{}", field.name);
                self.column(&field.name, |name| name == field.name || name == qualified)
            });
            Table::new(types, record, columns.collect(), self.options.is_some()).into()
        })
    }

    /// How to convert an element of a collection.
    #[inline]
    pub(crate) fn target(&self, types: &TypeTable, ty: TypeId) -> &Target {
        self.targets[ty.0 as usize].get_or_init(|| Target::of(types, ty))
    }

    /// The tag of the variant that a text names.
    pub(crate) fn variant(
        &self,
        types: &TypeTable,
        ty: TypeId,
        text: &str,
    ) -> Result<Option<usize>, String> {
        let mut variants = self.variants.borrow_mut();
        let choices = variants.entry(ty.0).or_insert_with(|| {
            Choices::new(
                types
                    .variants(ty)
                    .iter()
                    .map(|variant| variant.name.as_str()),
            )
        });
        choices.choose(text, &self.clash)
    }

    pub fn column(&self, name: &str, is_meant: impl Fn(&str) -> bool) -> Column {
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

    pub(crate) fn is_of_request(&self) -> bool {
        self.options.is_none()
    }

    /// Adds advice about options to a problem, if there can be options.
    #[cold]
    pub(crate) fn advised(&self, problem: String, advice: Option<Phrase>) -> Phrase {
        match advice.filter(|_| self.options.is_some()) {
            Some(advice) => phrase!("{problem}; {}", advice),
            None => problem.into(),
        }
    }

    #[cold]
    pub fn explain(&self, text: &str, why: Unreadable) -> Phrase {
        self.advised(
            format!("{} {}", cited(text), why.problem()),
            why.advice(text),
        )
    }

    /// The fields of the record types that the present file has had.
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
    pub fn start_file(&self) {
        self.variants.take();
        for table in self.tables.iter().filter_map(OnceCell::get) {
            table.start_file();
        }
    }

    /// `envelope` has the names that options such as `--time-field` use.
    pub fn doubts_at_end(&self, types: &TypeTable, file: &str, envelope: &[&str]) -> Vec<Doubt> {
        let mut doubts = self.missing_fields(types, file, envelope);
        doubts.extend(self.clash.take_doubt(file));
        doubts
    }

    /// How often a default took the place of an empty value.
    pub fn defaults(&self) -> u64 {
        let tables = self.tables.iter().filter_map(OnceCell::get);
        let columns = tables.flat_map(|table| &table.columns);
        columns.map(|column| column.defaults.get()).sum()
    }
}

impl Column {
    /// The name to look for in a record.
    pub fn wanted(&self) -> &str {
        self.source.as_deref().unwrap_or(&self.name)
    }

    pub fn start_file(&self) {
        self.is_in_file.take();
        self.sum.take();
        self.mark.take();
        self.points.take();
        self.order.take();
        self.last_date.0.take();
        self.last_time.0.take();
    }

    /// `text` is that of `raw`, without the spaces around it.
    pub(crate) fn number<'t>(
        &self,
        raw: Raw,
        text: &'t str,
        is_for_int: bool,
    ) -> Result<Number<'t>, Unreadable> {
        if !raw.is_text() && !self.spelling.is_percent {
            return Number::plain(text);
        }
        let number = Number::parse(text, &self.spelling, raw.trusts_point(is_for_int))?;
        if !agrees(&self.mark, number.mark) && self.spelling.decimal_mark != Some(Mark::Either) {
            return Err(Unreadable::MixedMarks);
        }
        if number.mark == Some(Mark::Point) && self.spelling.decimal_mark.is_none() {
            self.note_point(Number::parse(text, &self.spelling, false).is_err());
        }
        Ok(number)
    }

    /// Like [`Column::number`], for a float or a `Decimal` in the usual spelling. `None` also where that has an error to give.
    #[inline]
    pub(crate) fn short_number(&self, value: Verbatim) -> Option<Short> {
        let number = Short::read(value.text).filter(|_| !self.spelling.is_percent)?;
        let is_clear = match self.spelling.decimal_mark {
            _ if !value.is_text => return Some(number),
            Some(mark) => number.mark.is_none_or(|shown| shown == mark),
            None if number.mark == Some(Mark::Point) => {
                self.note_point(number.may_be_thousands() && number.has_one_group());
                value.trusts_point || !number.may_be_thousands()
            }
            None => !number.may_be_thousands(),
        };
        (is_clear && self.spelling.symbols.is_empty() && agrees(&self.mark, number.mark))
            .then_some(number)
    }

    pub(crate) fn date(&self, text: &str) -> Result<Date, Unreadable> {
        if let Some(date) = self.last_date.get(text) {
            return Ok(date);
        }
        let (date, order) = dates::read(text, &self.spelling)?;
        if !agrees(&self.order, order) {
            return Err(Unreadable::MixedOrders);
        }
        self.last_date.set(text, date);
        Ok(date)
    }

    /// The time of the record before, if this is its text.
    #[inline]
    pub(crate) fn last_time(&self, text: &str) -> Option<i64> {
        self.last_time.get(text)
    }

    pub fn micros(&self, raw: Raw, text: &str) -> Result<i64, Unreadable> {
        if let Some(micros) = self.last_time(text) {
            return Ok(micros);
        }
        match times::time(text, &self.spelling) {
            Ok(time) if agrees(&self.order, time.order) => {
                if time.is_moved {
                    self.note_moved_date(text);
                }
                self.last_time.set(text, time.micros);
                return Ok(time.micros);
            }
            Ok(_) => return Err(Unreadable::MixedOrders),
            Err(Unreadable::NotTime) => {}
            Err(why) => return Err(why),
        }
        match (self.number(raw, text, false), self.spelling.unit_nanos) {
            (Err(Unreadable::NotNumber), _) => times::span(text).ok_or(Unreadable::NotTime),
            (number, Some(unit)) => number?.micros(unit),
            (_, None) if self.spelling.date_format.is_some() => Err(Unreadable::NotTime),
            (_, None) => Err(Unreadable::NoUnit),
        }
    }
}

/// The last text of a field, and its value. Neighbouring records often have the same date, which is costly to convert.
#[derive(Default)]
struct Last<T>(RefCell<(String, Option<T>)>);

impl<T: Copy> Last<T> {
    fn get(&self, text: &str) -> Option<T> {
        let (last, value) = &*self.0.borrow();
        if last == text { *value } else { None }
    }

    fn set(&self, text: &str, value: T) {
        let (last, last_value) = &mut *self.0.borrow_mut();
        text.clone_into(last);
        *last_value = Some(value);
    }
}

/// Remembers the first thing that a field shows, and tells whether a later one is the same.
fn agrees<T: Copy + PartialEq>(first: &Cell<Option<T>>, shown: Option<T>) -> bool {
    first.update(|first| first.or(shown));
    shown.is_none() || first.get() == shown
}
