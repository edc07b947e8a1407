//! `pasc new`: creates a folder with a program, its tests and its listing, and either a trace or a cluster file.
//!
//! The folder is complete or not there, and replaces nothing. The templates lie beside this file; `NAME` and
//! `PORT` in them are replaced.

use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{quoted, say};
use pasc_console::unfinished::Unfinished;
use pasc_lang::SourceFile;
use pasc_testing::listing;
use std::path::{Path, PathBuf};

#[derive(Args)]
pub(crate) struct NewArgs {
    /// Directory of the project; its last part names the program: a lowercase letter, then lowercase letters, digits, `-` or `_`
    #[arg(value_name = "PATH")]
    folder: PathBuf,
    /// Create a service that runs on three nodes, with a cluster file
    #[arg(long)]
    replicated: bool,
}

/// The longest name of a project, in characters.
const MAX_NAME: usize = 40;

/// The files of a project.
const FILES: [(&str, &str); 5] = [
    ("NAME.pasc", include_str!("NAME.pasc")),
    ("trace.jsonl", include_str!("trace.jsonl")),
    ("expected.jsonl", include_str!("expected.jsonl")),
    ("README.md", include_str!("project.md")),
    (".gitignore", "*.pascb\n"),
];

/// The files of a replicated service.
const REPLICATED_FILES: [(&str, &str); 4] = [
    ("NAME.pasc", include_str!("replicated/NAME.pasc")),
    ("cluster.toml", include_str!("replicated/cluster.toml")),
    ("README.md", include_str!("replicated/project.md")),
    (".gitignore", "*.pascb\n.pasc/\n"),
];

/// The port of a service's first node. It depends on the folder, so that several services can run side by side, and
/// lies below the ports that systems assign to outgoing connections.
fn first_port(folder: &Path) -> u32 {
    let folder = std::path::absolute(folder).unwrap_or_else(|_| folder.to_owned());
    20_000 + crc32fast::hash(folder.as_os_str().as_encoded_bytes()) % 2400 * 5
}

/// Makes a project.
pub(crate) fn new(args: &NewArgs) -> Result<Code, Failed> {
    // This drops a final `/`.
    let folder = &PathBuf::from_iter(args.folder.components());
    let name = &*folder
        .file_name()
        .unwrap_or(folder.as_os_str())
        .to_string_lossy();
    let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '-' | '_');
    let starts = name.starts_with(|c: char| c.is_ascii_lowercase());
    if !starts || !name.chars().all(fits) || name.len() > MAX_NAME {
        let suggested: String = name
            .to_lowercase()
            .chars()
            .map(|c| if fits(c) { c } else { '-' })
            .skip_while(|c| !c.is_ascii_lowercase())
            .take(MAX_NAME)
            .collect();
        let hint = match suggested.as_str() {
            "" => String::new(),
            suggested => format!("; how about `{suggested}`?"),
        };
        return Err(Failed::usage(format!(
            "`{name}` cannot be the name of a project: names start with a lowercase letter and \
             contain only lowercase letters, digits, `-` and `_`, at most {MAX_NAME}{hint}"
        )));
    }
    let shown = folder.to_string_lossy();
    if folder.symlink_metadata().is_ok() {
        return Err(Failed::usage(format!(
            "`{shown}` exists already; choose another name"
        )));
    }
    let (files, command) = match args.replicated {
        true => (&REPLICATED_FILES[..], "sim cluster.toml".to_owned()),
        false => (&FILES[..], format!("run {name}.pasc --trace trace.jsonl")),
    };
    let port = format!("port = {}", first_port(folder));
    let fill = |text: &str| text.replace("NAME", name).replace("port = PORT", &port);
    let mut files = Vec::from_iter(files.iter().map(|(file, text)| (fill(file), fill(text))));
    files.push(listing_of(&files[0])?);
    let created = Unfinished::create(folder, |folder| {
        std::fs::create_dir_all(folder)?;
        files
            .iter()
            .try_for_each(|(file, text)| std::fs::write(folder.join(file), text))
    });
    created
        .and_then(|((), project)| project.finish())
        .map_err(|error| Failed::write(&shown, &error))?;
    say(format!(
        "Created the project `{name}`. Try:\n\n  cd {}\n  pasc test --all\n  pasc {command}",
        quoted(&shown)
    ));
    Ok(Code::Done)
}

/// The name and text of a program's listing.
fn listing_of((file, text): &(String, String)) -> Result<(String, String), Failed> {
    let source = SourceFile::new(file.as_str(), text.as_str());
    let (program, _) = pasc_run::load::compiled(
        Path::new(file),
        source,
        pasc_run::load::Build::Optimised,
        false,
    )?;
    Ok((
        format!("{file}.listing"),
        listing::file(file, &listing::text(&program)),
    ))
}
