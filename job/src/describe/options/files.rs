//! The options for reading other systems' files. Each input of a job has its own.

use super::settings::{Settings, settings};
use super::values::{
    CLOCK_CHANGES, MARKS, ORDERS, UNITS, check_fields, date_format, delimiter, encoding, one_of,
    wrong,
};
use crate::read::find_message;
use clap::{Args, ValueEnum};
use pasc_console::exit::Failed;
use pasc_traces::options::{FieldOptions, Options, TableOptions, Text};
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, option, setting, switch};
use pasc_traces::spelling::times;
use pasc_traces::spelling::zones::Zone;
use pasc_traces::spelling::{Setting, names};
use pasc_vm::Program;
use pasc_vm::program::marks::Marks;
use pasc_vm::types::Type;

const FILES: &str = "Options for other systems' files";
const OVERLAPS: &str = "Options for files that overlap";

/// Options that exclude each other.
const RIVALS: [[&str; 2]; 9] = [
    ["as", "type-field"],
    ["layout", "records"],
    ["layout", "sheet"],
    ["layout", "delimiter"],
    ["layout", "footer"],
    ["layout", "skip-row"],
    ["layout", "no-header"],
    ["layout", "short-rows"],
    ["no-quotes", "backslash-escapes"],
];
/// How to put the records of an input in order.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Order {
    /// Sort the records of all files by time; equal times keep their order
    Time,
    /// Reverse each file, and then sort by time
    NewestFirst,
}

/// What a record means if an equal one from another file has counted.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Overlap {
    /// It is the same record, so leave it out
    Skip,
    /// It is a separate record, so count it
    Count,
}

/// Which files are exports of the same records.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Scope {
    /// Those in one folder of an input
    Folder,
    /// Those of one input
    Input,
    /// Those of all inputs
    Job,
}

/// How to read a file of plain text.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum TextLayout {
    /// Each line is a record with the column `text`
    Lines,
    /// The `combined` or `common` log of nginx and Apache
    AccessLog,
}

// The values stay text, so that a snapshot can record them as they were given.
settings! {
    #[derive(Args, Clone, Default, PartialEq)]
    pub struct FileArgs {
        /// Read each record of a table, a workbook, JSON or XML as this message
        #[arg(long = "as", value_name = "MESSAGE", help_heading = FILES)]
        pub message as "as": Option<String>,
        /// Instead of `--as`: take each record's message from this field
        #[arg(long, value_name = "COLUMN", help_heading = FILES)]
        pub type_field: Option<String>,
        /// Take `now` from this field; repeat the option for a date and a time of day in two columns
        #[arg(long, value_name = "COLUMN", help_heading = FILES)]
        pub time_field: Vec<String>,
        /// Take `sender` from this field [default: the sender is `file`]
        #[arg(long, value_name = "COLUMN", help_heading = FILES)]
        sender_field: Option<String>,
        /// Take the message's fields from this object inside each record
        #[arg(long, value_name = "COLUMN", help_heading = FILES)]
        pub body_field: Option<String>,
        /// Read the records from this array inside a JSON object, such as `data.items`, or from these elements of XML
        #[arg(long, value_name = "PATH", help_heading = FILES)]
        pub records: Option<String>,
        /// Read this sheet of a workbook [default: the only one that has values]
        #[arg(long, value_name = "NAME", help_heading = FILES)]
        pub sheet: Option<String>,
        /// Read plain text [default: detect a table or JSON]
        #[arg(long, value_enum, help_heading = FILES)]
        pub layout: Option<TextLayout>,
        /// Character between columns, or `tab` [default: detect a comma, semicolon, tab or bar]
        #[arg(long, value_name = "CHARACTER", help_heading = FILES)]
        pub delimiter: Option<String>,
        /// Skip exactly this many lines at the top [default: find the header]
        #[arg(long, value_name = "COUNT", help_heading = FILES)]
        pub skip_lines: Option<u64>,
        /// End the table before the line that starts with this text, or has it in this column; each file must have that line
        #[arg(long, value_name = "[COLUMN=]TEXT", help_heading = FILES)]
        pub footer: Option<String> => Pairs,
        /// Leave out each row without a date that starts with this label, or each row that has it in this column; can be repeated
        #[arg(long, value_name = "[COLUMN=]TEXT", help_heading = FILES)]
        pub skip_row: Vec<String> => Pairs,
        /// Read the first row as data; the columns are named `column_1`, `column_2` and so on
        #[arg(long, help_heading = FILES)]
        pub no_header: bool,
        /// With `--no-header`: refuse a table that has another number of columns
        #[arg(long, value_name = "COUNT", help_heading = FILES)]
        pub width: Option<u64>,
        /// Read quotes in a table as ordinary characters
        #[arg(long, help_heading = FILES)]
        no_quotes: bool,
        /// In a quoted cell, read `\"` as a quote and `\\` as a backslash
        #[arg(long, help_heading = FILES)]
        backslash_escapes: bool,
        /// Keep the spaces around cells that are not in quotes
        #[arg(long, help_heading = FILES)]
        keep_spaces: bool,
        /// Remove a `'` in front of a formula's sign, as in `'+north`
        #[arg(long, help_heading = FILES)]
        pub unescape: bool,
        /// Read the cells that a short row lacks as empty
        #[arg(long, help_heading = FILES)]
        short_rows: bool,
        /// Encoding, such as `windows-1252` [default: UTF-8, or what a byte order mark says]
        #[arg(long, value_name = "NAME", help_heading = FILES)]
        pub encoding: Option<String>,
        /// Decimal mark of numbers such as `1,250`: `point` or `comma`; `either` lets a field mix `1.5` and `1,5`
        #[arg(long, value_name = "[FIELD=]MARK", help_heading = FILES)]
        pub decimal_mark: Vec<String> => Pairs,
        /// Allow this currency or unit before or after a number; a field can have several
        #[arg(long, value_name = "[FIELD=]TEXT", help_heading = FILES)]
        pub symbol: Vec<String> => Pairs,
        /// Read `19%` in this field as 0.19
        #[arg(long, value_name = "FIELD", help_heading = FILES)]
        pub percent: Vec<String>,
        /// Accept a JSON file in which no record has this field
        #[arg(long, value_name = "FIELD", help_heading = FILES)]
        pub rare: Vec<String>,
        /// Order of dates such as `03/04/2030`: `dmy`, `mdy` or `ymd`
        #[arg(long, value_name = "[FIELD=]ORDER", help_heading = FILES)]
        pub date_order: Vec<String> => Pairs,
        /// Also read times in this `strftime` format, such as `%Y%m%d`
        #[arg(long, value_name = "[FIELD=]FORMAT", help_heading = FILES)]
        pub date_format: Vec<String> => Pairs,
        /// Unit of a bare number for a time or duration: `d`, `h`, `m`, `s`, `ms`, `us` or `ns`
        #[arg(long, value_name = "[FIELD=]UNIT", help_heading = FILES)]
        time_unit: Vec<String> => Pairs,
        /// Zone of times that name none, such as `Europe/Berlin` [default: UTC]
        #[arg(long, value_name = "[FIELD=]NAME", help_heading = FILES)]
        pub zone: Vec<String> => Pairs,
        /// Which time is meant where that zone's clocks skip or repeat one: `earlier` or `later`
        #[arg(long, value_name = "[FIELD=]CHOICE", help_heading = FILES)]
        clock_change: Vec<String> => Pairs,
        /// Instead of `--zone`: a fixed offset, such as `+01:00`
        #[arg(long, value_name = "[FIELD=]OFFSET", allow_hyphen_values = true, help_heading = FILES)]
        pub utc_offset: Vec<String> => Pairs,
        /// Read this text as a missing value, such as `NA`
        #[arg(long, value_name = "[FIELD=]TEXT", allow_negative_numbers = true, help_heading = FILES)]
        pub null: Vec<String> => Pairs,
        /// Fill a field from this column: a name, a number from 1, a path such as `data.object.id`, or `@file`, `@line` or `@text`
        #[arg(long, value_name = "FIELD=COLUMN", help_heading = FILES)]
        pub column: Vec<String> => Pairs,
        /// Put the records in order before they run, in memory
        #[arg(long, value_enum, help_heading = FILES)]
        pub order: Option<Order>,
        /// Pass each malformed record to this message, whose fields `file`, `line`, `text` and `reason` describe it
        #[arg(long, value_name = "MESSAGE", help_heading = FILES)]
        malformed_as: Option<String>,
        /// What to do with a record that an earlier file had too [default: fail]
        #[arg(long, value_enum, help_heading = OVERLAPS)]
        pub overlap: Option<Overlap>,
        /// Identify a record by this column, and leave out the known ones; can be repeated
        #[arg(long, value_name = "COLUMN", help_heading = OVERLAPS)]
        pub key: Vec<String>,
        /// Which files are exports of the same records [default: fail if it matters]
        #[arg(long, value_enum, help_heading = OVERLAPS)]
        pub source: Option<Scope>,
        /// Count all records of this file, even if some look like known ones; can be repeated
        #[arg(long, value_name = "FILE", help_heading = OVERLAPS)]
        pub count: Vec<String> => ForRealRuns,
    }
}

/// An option about values: its name, what was given, and how to read that.
type ValueOption<'a> = (
    &'static str,
    &'a [String],
    fn(&str) -> Result<Setting, Phrase>,
);

impl FileArgs {
    pub fn is_foreign(&self) -> bool {
        self.message.is_some() || self.type_field.is_some()
    }

    /// For JSON in place of the files that these options describe. Its folder says nothing about its source.
    pub(crate) fn drop_layout(&mut self) {
        self.source.get_or_insert(Scope::Input);
        self.sheet = None;
        (self.records, self.layout, self.encoding) = (None, None, None);
        (self.delimiter, self.skip_lines, self.footer) = (None, None, None);
    }

    fn value_options(&self) -> [ValueOption<'_>; 9] {
        [
            ("decimal-mark", &self.decimal_mark, |text| {
                one_of(&MARKS, text).map(Setting::DecimalMark)
            }),
            ("symbol", &self.symbol, |text| {
                Ok(Setting::Symbol(text.to_owned()))
            }),
            ("date-order", &self.date_order, |text| {
                one_of(&ORDERS, text).map(Setting::DateOrder)
            }),
            ("date-format", &self.date_format, |text| {
                date_format(text).map(Setting::DateFormat)
            }),
            ("time-unit", &self.time_unit, |text| {
                one_of(&UNITS, text).map(Setting::UnitNanos)
            }),
            ("zone", &self.zone, |text| {
                Ok(Setting::Zone(Zone::named(text)?))
            }),
            ("clock-change", &self.clock_change, |text| {
                one_of(&CLOCK_CHANGES, text).map(Setting::ClockChange)
            }),
            ("utc-offset", &self.utc_offset, |text| {
                times::offset(text)
                    .map(Setting::UtcOffsetSeconds)
                    .ok_or_else(|| {
                        phrase!(
                            "an offset such as `+01:00` ({} takes a name)",
                            option("zone")
                        )
                    })
            }),
            ("null", &self.null, |text| {
                Ok(Setting::Null(text.to_owned()))
            }),
        ]
    }

    /// The options that only name a field: each with its name, the field and its setting.
    fn field_switches(&self) -> impl Iterator<Item = (&'static str, &String, Setting)> {
        let percent = self
            .percent
            .iter()
            .map(|field| ("percent", field, Setting::Percent));
        percent.chain(self.rare.iter().map(|field| ("rare", field, Setting::Rare)))
    }

    /// Refuses an option that could have no effect.
    fn refuse_unusable(&self, programs: &[&Program]) -> Result<(), Failed> {
        if self.is_foreign() {
            if self.order == Some(Order::Time) && self.time_field.is_empty() {
                return Err(Failed::usage(phrase!(
                    "{} needs {}",
                    setting("order", "time"),
                    setting("time-field", "COLUMN")
                ))
                .about("order", ""));
            }
            return Ok(());
        }
        let mut usable = vec!["encoding", "order", "overlap", "source", "count"];
        if programs
            .iter()
            .any(|program| !Marks::of(program).open.is_empty())
        {
            usable.extend(["column", "percent"]);
            usable.extend(self.value_options().map(|(option, ..)| option));
        }
        let settings = self.settings();
        let mut names = settings.iter().map(|setting| &*setting.name);
        let Some(name) = names.find(|name| !usable.contains(name)) else {
            return Ok(());
        };
        let text = phrase!(
            "{} is for other systems' files, so it needs {} or {}",
            option(name),
            setting("as", "MESSAGE"),
            setting("type-field", "COLUMN")
        );
        Err(Failed::usage(text).about(name, ""))
    }

    /// The options, checked against the programs of a run.
    pub fn options_for(&self, programs: &[&Program]) -> Result<Options, Failed> {
        self.refuse_unusable(programs)?;
        for (key, name) in [("as", &self.message), ("malformed-as", &self.malformed_as)] {
            if let Some((name, program)) = name.as_ref().zip(programs.first()) {
                find_message(program, name).map_err(|why| {
                    Failed::usage(phrase!("{}: {why}", option(key))).about(key, name)
                })?;
            }
        }
        let mut options = self.options()?;
        options.lists = Vec::from_iter(programs.first().map(|it| lists(it, &options))).concat();
        let is_time = |field: &String| self.time_field.iter().any(|time| names::alike(time, field));
        let mut fields = Vec::new();
        for (option, given, _) in self.value_options() {
            let named = given.iter().filter_map(|text| super::by_field(text).0);
            fields.extend(
                named
                    .filter(|field| !is_time(field))
                    .map(|field| (option, field)),
            );
        }
        fields.extend(
            self.field_switches()
                .map(|(option, field, _)| (option, field.clone())),
        );
        let columns = options
            .fields
            .columns
            .iter()
            .map(|(field, _)| ("column", field));
        let fields = fields.iter().map(|(option, field)| (*option, field));
        check_fields(programs, fields.chain(columns))?;
        Ok(options)
    }

    pub fn options(&self) -> Result<Options, Failed> {
        super::refuse_rivals(self, &RIVALS)?;
        let field_of = |text: &String| super::by_field(text).0;
        let has_offset = |field| self.utc_offset.iter().any(|text| field_of(text) == field);
        if self.zone.iter().map(field_of).any(has_offset) {
            return Err(Failed::usage(phrase!(
                "{} and {} apply to the same times; keep one of them",
                option("zone"),
                option("utc-offset")
            ))
            .about("utc-offset", ""));
        }
        if self.overlap == Some(Overlap::Count) && !self.key.is_empty() {
            let (key, count) = (option("key"), setting("overlap", "count"));
            let text = phrase!(
                "{} leaves out known records, but {} counts them; keep one of them",
                key,
                count
            );
            return Err(Failed::usage(text).about("overlap", ""));
        }
        if self.width.is_some() && !self.no_header {
            let text = phrase!("{} needs {}", option("width"), switch("no-header"));
            return Err(Failed::usage(text).about("width", ""));
        }
        if self.footer.as_deref() == Some("") {
            return Err(wrong("footer", "", "the start of a line".into()));
        }
        if let Some(text) = self
            .skip_row
            .iter()
            .find(|text| text.is_empty() || text.ends_with('='))
        {
            return Err(wrong("skip-row", text, "the label of a row".into()));
        }
        let mut fields = FieldOptions::default();
        let switches = self
            .field_switches()
            .map(|(_, field, setting)| (Some(field.clone()), setting));
        fields.settings.extend(switches);
        for (option, given, read) in self.value_options() {
            for text in given {
                let (field, value) = super::by_field(text);
                fields.settings.push((
                    field,
                    read(&value)
                        .map_err(|expected| wrong(option, &value, expected).about(option, text))?,
                ));
            }
        }
        for text in &self.column {
            fields.columns.push(
                super::assignment(text)
                    .map_err(|_| wrong("column", text, "FIELD=COLUMN".into()))?,
            );
        }
        Ok(Options {
            message: self.message.clone(),
            type_field: self.type_field.clone(),
            time_fields: self.time_field.clone(),
            sender_field: self.sender_field.clone(),
            body_field: self.body_field.clone(),
            records: self.records.clone(),
            lists: Vec::new(),
            sheet: self.sheet.clone(),
            key: self.key.clone(),
            malformed_as: self.malformed_as.clone(),
            encoding: self.encoding.as_deref().map(encoding).transpose()?,
            text: self.layout.map(|layout| match layout {
                TextLayout::Lines => Text::Lines,
                TextLayout::AccessLog => Text::AccessLog,
            }),
            table: TableOptions {
                is_sheet: false,
                delimiter: self.delimiter.as_deref().map(delimiter).transpose()?,
                skipped_lines: self.skip_lines,
                has_no_header: self.no_header,
                width: self.width,
                has_no_quotes: self.no_quotes,
                has_backslash_escapes: self.backslash_escapes,
                keeps_spaces: self.keep_spaces,
                unescapes: self.unescape,
                has_short_rows: self.short_rows,
                footer: self.footer.clone(),
                skipped_rows: self.skip_row.clone(),
            },
            fields,
        })
    }
}

/// The names in the file of all list and set fields of the messages that it can produce.
fn lists(program: &Program, options: &Options) -> Vec<String> {
    let types = &program.types;
    let named = options
        .message
        .as_ref()
        .and_then(|name| find_message(program, name).ok());
    let messages = program
        .declared_messages()
        .filter(|it| named.is_none_or(|named| named == *it));
    let is_list = |mut ty| loop {
        match types.get(ty) {
            Some(Type::Option { value }) => ty = *value,
            ty => {
                break matches!(
                    ty,
                    Some(Type::List { .. } | Type::Set { .. } | Type::OrderedSet { .. })
                );
            }
        }
    };
    let last = |path: &str| path.rsplit('.').next().unwrap_or_default().to_owned();
    let records = types.records_within(messages).into_iter();
    let fields = records
        .flat_map(|record| types.fields(record))
        .filter(|it| is_list(it.ty));
    let names = fields.map(|field| {
        let mut columns = options.fields.columns.iter();
        let column = columns.find(|(name, _)| last(name) == field.name);
        last(column.map_or(&field.name, |(_, column)| column))
    });
    names.collect()
}
