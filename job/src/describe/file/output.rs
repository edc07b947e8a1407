//! The file and the format of an `[output]`. A result is what its name says, or is refused.

use super::{JobFile, Table, at};
use crate::describe::job::{Job, Output, RUN, history_of, numbered};
use crate::describe::options::printing::{Format, OutputArgs};
use pasc_console::exit::Failed;
use pasc_console::file_kind::check_name;
use pasc_console::links::resolved;
use std::path::Path;

impl JobFile {
    pub(super) fn output(
        &self,
        table: &Table,
        args: OutputArgs,
        job: &Job,
    ) -> Result<Output, Failed> {
        let wrong = |problem: &str| Err(at(&self.path, table.files.line, problem));
        let output = match &table.files.names[..] {
            [name] if name == "-" => {
                return wrong("to print a message on stdout, give it no `[output]`");
            }
            [name] => match Output::new(&table.name, (self.folder(), name), args, job) {
                Ok(output) => output,
                Err(problem) => return wrong(&problem),
            },
            _ => return wrong("an output has one file"),
        };
        let file = &output.file;
        let place = resolved(file);
        let mut states = (job.state.iter()).flat_map(|file| [file.clone(), history_of(file)]);
        if states.any(|state| place.starts_with(resolved(&state))) {
            return wrong(
                "this file holds the job's state or history; choose another name for the result",
            );
        }
        if job.state.is_none() && table.files.names[0].contains(RUN) {
            return wrong(
                "only a job with a `state` counts its runs, so the name cannot have `{run}`",
            );
        }
        if self.is_used(job, &numbered(file, 1)) {
            return wrong(&format!(
                "{} is also an input of this job, or matches an input's pattern; choose another name or folder for the result",
                file.display()
            ));
        }
        let is_device = file.exists() && !file.is_file();
        if !is_device
            && job
                .outputs
                .iter()
                .any(|other| resolved(&other.file) == place)
        {
            return wrong("another output has the same file; each type of message needs its own");
        }
        Ok(Output {
            line: table.line,
            ..output
        })
    }
}

impl Output {
    /// `name` is relative to `folder`, and can have placeholders. The error says what is wrong with it.
    pub(crate) fn new(
        message: &str,
        (folder, name): (&Path, &str),
        mut args: OutputArgs,
        job: &Job,
    ) -> Result<Output, String> {
        let declared = (name.to_owned(), args.clone());
        let file = folder.join(with_params(name, job)?);
        let is_gzipped = has_extension(&file, "gz");
        let content = if is_gzipped {
            file.with_extension("")
        } else {
            file.clone()
        };
        let is_workbook = has_extension(&file, "xlsx");
        if is_workbook {
            if cfg!(not(feature = "workbooks")) {
                return Err(crate::NO_WORKBOOKS.to_owned());
            } else if args.format.is_some() || args.print.checksums {
                return Err("a workbook can have neither `format` nor `checksums`".to_owned());
            }
            args.format = Some(Format::Bodies);
        } else if !has_extension(&content, "tsv") {
            check_name(&content)?;
        } else if !["tab", "\t", "\\t"]
            .contains(&&**args.table.delimiter.get_or_insert("tab".to_owned()))
        {
            return Err("a `.tsv` file has tabs between its columns; change the name, or remove `delimiter`".to_owned());
        }
        let is_text = has_extension(&content, "txt");
        let format = args.format.or(Format::of_name(&content));
        let format = format.or(is_text.then_some(Format::Lines)).ok_or(
            "the name must end in `.csv`, `.tsv`, `.jsonl`, `.xlsx` or `.txt`, unless the table has a key such as `format = \"csv\"`",
        )?;
        if !format.fits(&content) || is_gzipped && format == Format::Frames {
            return Err(
                "this name says another format than the key `format`; change one of them"
                    .to_owned(),
            );
        }
        Ok(Output {
            line: 0,
            message: message.to_owned(),
            file,
            declared,
            format,
            args: args.print,
            table: args.table,
            is_gzipped,
            is_workbook,
            is_replaceable: args.replaceable,
            lacking: lacking(name, job),
        })
    }
}

/// Puts the value of each parameter in place of `{NAME}`. Later, the plan checks what is left.
fn with_params(name: &str, job: &Job) -> Result<String, String> {
    let mut name = name.to_owned();
    for (param, value) in job.args.recorded.program.param.iter().rev() {
        let placeholder = format!("{{{param}}}");
        if placeholder == RUN || !name.contains(&placeholder) {
            continue;
        }
        let is_unfit = |char: char| char.is_control() || "/\\{}".contains(char);
        if value.contains(is_unfit) || value.trim_matches('.').is_empty() {
            let value = pasc_traces::spelling::cited(value);
            return Err(format!(
                "the parameter `{param}` is {value}, which cannot be part of a file's name"
            ));
        }
        name = name.replace(&placeholder, value);
    }
    Ok(name)
}

fn has_extension(file: &Path, extension: &str) -> bool {
    file.extension()
        .is_some_and(|own| own.eq_ignore_ascii_case(extension))
}

fn lacking(name: &str, job: &Job) -> Vec<String> {
    let given = &job.args.recorded.program.param;
    let name = name.replace(RUN, "");
    let names = name
        .split('{')
        .skip(1)
        .filter_map(|part| Some(part.split_once('}')?.0));
    names
        .filter(|name| given.iter().all(|(param, _)| param != name))
        .map(str::to_owned)
        .collect()
}
