//! `pasc check`: errors and warnings of programs.

use super::diagnostics;
use super::upgrade;
use crate::load::folders;
use crate::load::unloaded::Unloaded;
use crate::load::{self, Loaded};
use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::Standard;
use pasc_console::report::{count, say};
use pasc_lang::SourceFile;
use pasc_run::project::Shown;
use std::path::{Path, PathBuf};

#[derive(Args)]
pub(crate) struct CheckArgs {
    /// Programs, cluster files, or directories to search for programs
    #[arg(default_value = ".", value_name = "PATH")]
    files: Vec<PathBuf>,
    /// Print each error and warning as a JSON object on stdout
    #[arg(long)]
    json: bool,
    /// Check whether the program can replace an older version, given as source, built program or snapshot
    #[arg(long, value_name = "OLD", conflicts_with = "json")]
    upgrade: Option<PathBuf>,
}

/// Checks each file, also of folders; the first that fails does not keep the others from being looked at.
pub(crate) fn check(args: &CheckArgs) -> Result<Code, Failed> {
    if let Some(old) = &args.upgrade {
        return upgrade::check(old, &args.files);
    }
    let mut out = Standard::new();
    let files = folders::programs(&args.files)?;
    let mut code = Code::Done;
    let mut shown = Shown::default();
    for file in &files {
        if let Err(failed) = check_file(file, args.json.then_some(&mut out), &mut shown) {
            code = code.max(failed.report());
        }
    }
    out.flush()?;
    if code == Code::Done {
        say(format!("{} without errors", count(files.len(), "file")));
    }
    Ok(code)
}

/// Checks a file; findings go to `json` as objects, or to people.
fn check_file(path: &Path, json: Option<&mut Standard>, shown: &mut Shown) -> Result<(), Failed> {
    if path.extension().is_some_and(|ending| ending == "toml") {
        return load::cluster::check(path);
    }
    let source = match load::load(path).and_then(|loaded| verified(path, loaded)) {
        Ok(Some(source)) => source,
        Ok(None) => return Ok(()),
        Err(unloaded) => {
            if let Some(out) = json {
                diagnostics::write_object(&unloaded.object(), out)?;
            }
            return Err(unloaded.into());
        }
    };
    let checked = pasc_lang::check(&source);
    let (Ok(found) | Err(found)) = &checked;
    let found = &shown.select(path, &source, found);
    match json {
        Some(out) => diagnostics::write(found, &source, out)?,
        None => load::show(found, &source),
    }
    match &checked {
        Ok(_) => Ok(()),
        Err(found) => Err(load::failure(found, &source)),
    }
}

/// The source of what was loaded; nothing for a built program, which is verified.
fn verified(path: &Path, loaded: Loaded) -> Result<Option<SourceFile>, Unloaded> {
    match loaded {
        Loaded::Source(source) => Ok(Some(source)),
        Loaded::Built(program) => match pasc_vm::verify::verify(&program) {
            Ok(_) => Ok(None),
            Err(fault) => Err(Unloaded::damaged(path, format!("damaged: {fault}"))),
        },
    }
}
