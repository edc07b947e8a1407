//! Reads the TOML of a job file, and checks its keys and the types of their values.

use super::{Entry, FORMAT, Files, JobFile, Table, Test, keys};
use crate::describe::options::printing::OutputArgs;
use crate::describe::options::settings::{Declaration, Settings};
use crate::describe::options::{InputArgs, JobArgs, RecordedArgs, name_for_users};
use crate::read::intake::command::Command as InputCommand;
use pasc_console::exit::Failed;
use pasc_traces::near::did_you_mean;
use pasc_traces::spelling::times;
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::time::Duration;
use toml::Spanned;
use toml::de::{DeString, DeTable, DeValue};

type Key<'t> = Spanned<DeString<'t>>;

/// The keys at the top that are not options.
const OWN_KEYS: [&str; 8] = [
    "format",
    "program",
    "state",
    "keep-history",
    "input",
    "output",
    "test",
    "ignore",
];

/// The same for an `[input]`.
const INPUT_KEYS: [&str; 4] = ["file", "command", "timeout", "parts-of"];

/// The members of a table, as they stand in the file.
pub(super) fn in_order<'a, 't>(
    table: &'a DeTable<'t>,
) -> impl Iterator<Item = (&'a Key<'t>, &'a DeValue<'t>)> {
    let mut members = Vec::from_iter(table.iter().map(|(key, value)| (key, value.get_ref())));
    members.sort_by_key(|(key, _)| key.span().start);
    members.into_iter()
}

/// Returns `None` for a cluster file.
pub(super) fn parse(path: &Path, text: &str) -> Result<Option<JobFile>, Failed> {
    let reader = Reader { path, text };
    let top = DeTable::parse(text).map_err(|error| {
        let line = reader.line_at(error.span().map_or(0, |span| span.start));
        let written = text.lines().nth(line - 1).unwrap_or_default();
        let written = pasc_traces::brief(written.trim());
        super::at(path, line, format!("{}\n   | {written}", error.message()))
    })?;
    let top = top.get_ref();
    let has_any = |names: &[&str]| names.iter().any(|name| top.contains_key(*name));
    if has_any(&["name", "extends", "process"]) && !has_any(&OWN_KEYS) {
        return Ok(None);
    }
    // A newer format may have keys that this version does not know.
    if let Some((key, value)) = top.get_key_value("format") {
        reader.check_format(key, value.get_ref())?;
    }
    reader.job(top).map(Some)
}

struct Reader<'a> {
    path: &'a Path,
    text: &'a str,
}

impl Reader<'_> {
    fn job(&self, top: &DeTable) -> Result<JobFile, Failed> {
        let mut job = JobFile {
            path: self.path.to_owned(),
            ..JobFile::default()
        };
        let options = JobArgs::declarations();
        for (key, value) in in_order(top) {
            match &**key.get_ref() {
                "format" => {}
                "program" => {
                    job.program = self.program(key, value)?;
                    job.program_line = self.line(key);
                }
                "state" => job.state = Some((self.file_name(key, value)?, self.line(key))),
                "keep-history" if !top.contains_key("state") => {
                    return Err(self.wrong(key, "only a job with a `state` has a history"));
                }
                "keep-history" => job.keeps_history = Some(self.duration(key, value)?),
                "ignore" => {
                    let names = self.files(key, value)?.names;
                    job.ignored = names.iter().map(|name| self.beside(name)).collect();
                }
                "input" => job.inputs = self.tables::<InputArgs>(key, value)?,
                "output" if !value.is_str() => {
                    job.outputs = self.tables::<OutputArgs>(key, value)?;
                }
                "test" => {
                    for (name, table) in self.named_tables(key, value)? {
                        job.tests.push(self.test(name, table)?);
                    }
                }
                "until" => {
                    let problem =
                        "`until` would leave the results incomplete; only a `[test]` can have it";
                    return Err(self.wrong(key, problem));
                }
                _ => job
                    .entries
                    .push(self.entry::<JobArgs>(key, value, &options, &OWN_KEYS)?),
            }
        }
        let lacks = |what: &str| Err(super::at(self.path, 1, format!("a job needs {what}")));
        if job.program.as_os_str().is_empty() {
            return lacks("a program, as in `program = \"billing.pasc\"`");
        }
        if job.inputs.is_empty() {
            return lacks("an input: a table such as `[input.sales]`, with `file = \"sales.csv\"`");
        }
        Ok(job)
    }

    fn check_format(&self, key: &Key, value: &DeValue) -> Result<(), Failed> {
        let number = value
            .as_integer()
            .and_then(|number| number.as_str().parse().ok());
        let problem = match number {
            Some(FORMAT) => return Ok(()),
            Some(newer @ 1..) => format!(
                "its format is {newer}, and this version of pasc knows only {FORMAT}; use a newer pasc"
            ),
            _ => format!("`format` is the version of this file, and must be the number {FORMAT}"),
        };
        Err(self.wrong(key, problem))
    }

    fn duration(&self, key: &Key, value: &DeValue) -> Result<Duration, Failed> {
        let micros = value.as_str().and_then(times::span);
        let problem = format!(
            "`{}`: expected a duration in quotes, such as \"90d\"",
            key.get_ref()
        );
        let micros = micros.and_then(|micros| u64::try_from(micros).ok());
        micros
            .map(Duration::from_micros)
            .ok_or_else(|| self.wrong(key, problem))
    }

    fn program(&self, key: &Key, value: &DeValue) -> Result<PathBuf, Failed> {
        let program = self.one_file(key, value)?;
        if program
            .extension()
            .is_some_and(|extension| extension == "toml")
        {
            return Err(self.wrong(key, "`program` must name a program, such as `billing.pasc`"));
        }
        Ok(program)
    }

    fn tables<T: Settings>(&self, kind: &Key, value: &DeValue) -> Result<Vec<Table>, Failed> {
        let options = &T::declarations();
        let mut tables = Vec::new();
        for (name, table) in self.named_tables(kind, value)? {
            let (mut files, mut command, mut parts_of) = (None, None, None);
            let mut entries = Vec::new();
            let is_input = kind.get_ref() == "input";
            let own_keys = if is_input { &INPUT_KEYS[..] } else { &["file"] };
            for (key, value) in in_order(table) {
                match &**key.get_ref() {
                    "file" => files = Some(self.files(key, value)?),
                    "command" if is_input && !table.contains_key("file") => {
                        command = Some(self.command(key, value, table)?);
                        let (line, names) = (self.line(key), vec!["-".to_owned()]);
                        files = Some(Files { line, names });
                    }
                    "command" if is_input => {
                        return Err(
                            self.wrong(key, "an input has a `file` or a `command`, but not both")
                        );
                    }
                    "timeout" if table.contains_key("command") => {}
                    "timeout" => {
                        return Err(self.wrong(
                            key,
                            "`timeout` needs a `command` in the same `[input.NAME]`",
                        ));
                    }
                    "parts-of" if is_input => parts_of = Some(self.one_file(key, value)?),
                    _ => entries.push(self.entry::<T>(key, value, options, own_keys)?),
                }
            }
            tables.push(Table {
                name: name.get_ref().to_string(),
                line: self.line(name),
                files: files.ok_or_else(|| self.wrong(name, "this table needs the key `file`"))?,
                command,
                parts_of,
                entries,
            });
        }
        Ok(tables)
    }

    /// The job fills in its folder.
    fn command(&self, key: &Key, value: &DeValue, table: &DeTable) -> Result<InputCommand, Failed> {
        let words = value.as_array().and_then(|words| {
            let words = words
                .iter()
                .map(|word| Some(word.get_ref().as_str()?.to_owned()));
            words.collect::<Option<Vec<_>>>()
        });
        let Some([program, arguments @ ..]) = words.as_deref() else {
            let problem = "`command`: no shell runs it, so write a list of words in quotes, such as `[\"sqlite3\", \"-csv\", \"shop.db\"]`";
            return Err(self.wrong(key, problem));
        };
        let timeout = table.get_key_value("timeout");
        Ok(InputCommand {
            program: match program.contains(std::path::is_separator) {
                true => std::path::absolute(self.beside(program))
                    .map_err(|error| self.wrong(key, error))?,
                false => program.into(),
            },
            arguments: arguments.to_vec(),
            folder: PathBuf::new(),
            timeout: timeout
                .map(|(key, value)| self.duration(key, value.get_ref()))
                .transpose()?,
        })
    }

    fn test(&self, name: &Key, table: &DeTable) -> Result<Test, Failed> {
        if name.get_ref().contains(['/', '\\']) {
            return Err(self.wrong(name, "the name of a test cannot contain a slash"));
        }
        let own = self.path.file_name().unwrap_or_default().to_string_lossy();
        let job = own.strip_suffix(super::NAME).unwrap_or_default();
        let mut test = Test {
            expected: self.beside(&format!("tests/{job}{}.expected.jsonl", name.get_ref())),
            inputs: Vec::new(),
            entries: Vec::new(),
        };
        let options = RecordedArgs::declarations();
        for (key, value) in in_order(table) {
            match (&**key.get_ref(), value) {
                ("expect", _) => test.expected = self.one_file(key, value)?,
                ("input", DeValue::Table(inputs)) => {
                    for (input, value) in in_order(inputs) {
                        let name = input.get_ref().to_string();
                        test.inputs.push((Some(name), self.files(input, value)?));
                    }
                }
                ("input" | "trace", _) => test.inputs.push((None, self.files(key, value)?)),
                _ => test.entries.push(self.entry::<RecordedArgs>(
                    key,
                    value,
                    &options,
                    &["input", "expect"],
                )?),
            }
        }
        Ok(test)
    }

    fn named_tables<'a, 't>(
        &self,
        kind: &Key,
        value: &'a DeValue<'t>,
    ) -> Result<Vec<(&'a Key<'t>, &'a DeTable<'t>)>, Failed> {
        let wrong = |key: &Key| {
            let kind = kind.get_ref();
            let name = if kind == "output" { "MESSAGE" } else { "NAME" };
            self.wrong(
                key,
                format!("each {kind} is a table of its own, under a line `[{kind}.{name}]`"),
            )
        };
        in_order(value.as_table().ok_or_else(|| wrong(kind))?)
            .map(|(name, value)| Ok((name, value.as_table().ok_or_else(|| wrong(name))?)))
            .collect()
    }

    fn entry<T: Settings>(
        &self,
        key: &Key,
        value: &DeValue,
        options: &[Declaration],
        own_keys: &[&str],
    ) -> Result<Entry, Failed> {
        let name = &**key.get_ref();
        let Some(option) = keys::find(options, name) else {
            return Err(self.wrong(key, unknown(name, options, own_keys)));
        };
        let mut setting = keys::setting_of(option, value).map_err(|expected| {
            let found = value.type_str();
            self.wrong(
                key,
                format!("`{name}`: expected {expected}, found a value of type {found}"),
            )
        })?;
        if let Some(Err(why)) = T::default().set(&setting) {
            return Err(self.wrong(key, format!("`{name}`: {why}")));
        }
        if name == "process" {
            for value in &mut setting.values {
                if let Some((address, program)) = value.split_once('=') {
                    *value = format!("{address}={}", self.beside(program).display());
                }
            }
        }
        Ok(Entry {
            line: self.line(key),
            setting,
        })
    }

    fn files(&self, key: &Key, value: &DeValue) -> Result<Files, Failed> {
        let names = match value {
            DeValue::Array(names) if !names.is_empty() => {
                Vec::from_iter(names.iter().map(|name| self.file_name(key, name.get_ref())))
            }
            name => vec![self.file_name(key, name)],
        };
        Ok(Files {
            line: self.line(key),
            names: names.into_iter().collect::<Result<_, _>>()?,
        })
    }

    fn one_file(&self, key: &Key, value: &DeValue) -> Result<PathBuf, Failed> {
        Ok(self.beside(&self.file_name(key, value)?))
    }

    fn file_name(&self, key: &Key, value: &DeValue) -> Result<String, Failed> {
        match value.as_str() {
            None | Some("") => {
                let problem = format!("`{}`: expected a file name in quotes", key.get_ref());
                Err(self.wrong(key, problem))
            }
            Some(name) => Ok(name.to_owned()),
        }
    }

    fn beside(&self, name: &str) -> PathBuf {
        self.path.with_file_name(name)
    }

    fn line(&self, key: &Key) -> usize {
        self.line_at(key.span().start)
    }

    fn line_at(&self, offset: usize) -> usize {
        let before = self.text.bytes().take(offset);
        1 + before.filter(|byte| *byte == b'\n').count()
    }

    fn wrong(&self, key: &Key, problem: impl Display) -> Failed {
        super::at(self.path, self.line(key), problem)
    }
}

/// In TOML, a key that is added at the end of the file lands in the last table.
fn unknown(name: &str, options: &[Declaration], own_keys: &[&str]) -> String {
    let is_in = |options: Vec<Declaration>| keys::find(&options, name).is_some();
    if ["file", "trace"].contains(&name) {
        "name an input's file with `file` under `[input.NAME]`, or with `input` in a test"
            .to_owned()
    } else if is_in(InputArgs::declarations()) || INPUT_KEYS.contains(&name) {
        format!("`{name}` belongs under an `[input.NAME]`")
    } else if is_in(OutputArgs::declarations()) {
        format!("`{name}` belongs under an `[output.MESSAGE]`, or above the first table")
    } else if is_in(JobArgs::declarations()) || OWN_KEYS.contains(&name) {
        format!("`{name}` belongs at the top of the file, above the first table")
    } else {
        let known = options.iter().map(|option| name_for_users(&option.name));
        let hint = did_you_mean(name, known.chain(own_keys.iter().copied()));
        format!("unknown key `{name}`{hint}")
    }
}
