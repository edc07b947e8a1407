//! `pasc check --upgrade`: whether a program can replace another version of itself.
//!
//! Given the other version's source or types, it says what would happen. Given saved data, it also does that, in memory.

use crate::load::{self, Build, service};
use clap::Args;
use pasc_backup::data::{self, Source};
use pasc_console::exit::{Code, Failed};
use pasc_console::output::print;
use pasc_host::compact::Origin;
use pasc_host::config::ModeName;
use pasc_run::cli::assignment;
use pasc_run::cli::process::{limits, params};
use pasc_run::upgrade::Findings;
use pasc_traces::bounded::Bounded;
use pasc_vm::record::SNAPSHOT_MAGIC;
use pasc_vm::record::contents::Contents;
use pasc_vm::upgrade::{Schema, force_rollback};
use pasc_vm::{Options, Program};
use std::path::{Path, PathBuf};

/// Room for the largest state that any limit allows, 32 GiB, and for its types.
const MAX_SNAPSHOT_BYTES: u64 = 33 << 30;

#[derive(Args, Clone)]
pub(super) struct UpgradeArgs {
    /// Check whether the program can replace another version: its source, built program or snapshot. With a backup or the directory of a stopped node, rehearse the upgrade on that data
    #[arg(long, value_name = "OLD", conflicts_with = "json")]
    pub(super) upgrade: Option<PathBuf>,
    /// In a rehearsal: the address of the process, if the data has several
    #[arg(long, value_name = "ADDRESS", requires = "upgrade")]
    of: Option<String>,
    /// In a rehearsal: set a parameter of the program [default: as in the service]
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment, requires = "upgrade")]
    param: Vec<(String, String)>,
    /// In a rehearsal: set a limit of the virtual machine [default: as in the service]
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment, requires = "upgrade")]
    limit: Vec<(String, String)>,
    /// Check going back with the option of the same name
    #[arg(long, requires = "upgrade")]
    force_rollback: bool,
}

/// Checks an upgrade.
pub(super) fn check(old: &Path, new: &[PathBuf], args: &UpgradeArgs) -> Result<Code, Failed> {
    let [path] = new.iter().filter(|new| !new.is_dir()).collect::<Vec<_>>()[..] else {
        let text = "`--upgrade` compares two versions: pasc check --upgrade OLD NEW";
        return Err(Failed::usage(text.to_owned()));
    };
    if data::is_source(path) {
        let text = "the saved data comes first: pasc check --upgrade BACKUP NEW";
        return Err(Failed::usage(text));
    }
    if data::is_source(old) {
        return rehearse(&Source::open(old, args.of.as_deref())?, path, args);
    }
    if data::is_dump(old) {
        return Err(Failed::in_file(
            old,
            "a dump has no types; rehearse on a backup, or on the directory of a stopped node",
        ));
    }
    let ((schema, program), mut new) = (read(old)?, args.prepare(load::program(path)?));
    data::without_service(&mut new, &schema);
    let mut findings = Findings::new(&schema, program.as_ref(), &new, false);
    program
        .iter()
        .for_each(|old| findings.compare_messages(old, &new));
    print(&findings.text)?;
    Ok(findings.conclude())
}

fn read(path: &Path) -> Result<(Schema, Option<Program>), Failed> {
    let unreadable = |error| Failed::read(path.display(), &error);
    let mut file = Bounded::open(path).map_err(unreadable)?;
    if !file.starts_with(&SNAPSHOT_MAGIC).map_err(unreadable)? {
        return load::program(path).map(|it| (Schema::of(&it), Some(it)));
    }
    // A later version may be only in the log beside the snapshot.
    let address = path
        .file_name()
        .and_then(|it| it.to_str()?.strip_prefix("snapshot-"));
    if let Some(state) = address.and_then(|_| {
        Source::open(&path.with_file_name("."), address)
            .ok()?
            .read()
            .ok()
    }) {
        return Ok((state.schema, None));
    }
    let limit_bytes = usize::try_from(MAX_SNAPSHOT_BYTES).unwrap_or(usize::MAX);
    let bytes = file.read(limit_bytes, "a snapshot").map_err(unreadable)?;
    Ok((
        Schema::of_snapshot(&bytes).map_err(|error| Failed::file(path.display(), error))?,
        None,
    ))
}

fn rehearse(source: &Source, path: &Path, args: &UpgradeArgs) -> Result<Code, Failed> {
    let loss = match args.force_rollback {
        true => unforced_refusal(source, path, args)?,
        false => None,
    };
    let state = source.read()?;
    let (origin, active) = (
        args.origin(source, &state, path)?,
        data::active_version(&state),
    );
    let old = active.as_ref().map(|it| &it.program);
    let mut findings = Findings::new(&state.schema, old, &origin.program, true);
    print(&findings.text)?;
    let (program, params) = (&origin.program, &origin.options.params);
    for (name, value) in params
        .iter()
        .filter(|it| args.param.iter().all(|given| given.0 != it.0))
    {
        if let Some(param) = program.params.iter().find(|it| it.name == *name) {
            let value = pasc_traces::literal::literal(&program.types, param.ty, value);
            print(format!(
                "the parameter `{name}` is {value}, as in the service\n"
            ))?;
        }
    }
    for name in &findings.parameters {
        let is_known = old.is_some_and(|it| it.params.iter().any(|it| it.name == *name));
        if !is_known && params.iter().all(|it| it.0 != *name) {
            findings.warnings.push(format!("the conversion uses the parameter `{name}`, which has its default here; if the deploy sets it, rehearse with the same `--param`"));
        }
    }
    let stored = findings.migrates.then(|| data::stored_messages(&state));
    for messages in stored.into_iter().flatten() {
        findings.warnings.push(format!(
            "no migration can reach the {messages}, so their values keep their old meaning"
        ));
    }
    match data::rehearse(state, &|| source.read(), &origin)? {
        Err(problem) if findings.errors.is_empty() => findings.errors.push(problem.to_string()),
        Err(_) => {}
        Ok(rehearsal) => {
            let megabytes = |bytes: u64| format!("{:.1} MB", bytes as f64 / 1e6);
            let ([before, after], seconds) = (
                rehearsal.state_bytes.map(megabytes),
                rehearsal.took.as_secs_f64(),
            );
            let memory = rehearsal
                .peak_bytes
                .map(|it| format!(" and {} of memory", megabytes(it)))
                .unwrap_or_default();
            let changes = if rehearsal.changes.is_empty() {
                "no value changes".to_owned()
            } else {
                rehearsal.changes.join("\n")
            };
            print(format!(
                "\n{changes}\n\nthe conversion took {seconds:.2} s{memory}; the state goes from {before} to {after}\n"
            ))?;
            let forced = loss.map(|it| format!("only `--force-rollback` allows this: {it}"));
            findings.warnings.extend(forced);
            for name in &rehearsal.broken_invariants {
                let problem = format!("afterwards, the invariant \"{name}\" does not hold");
                match active {
                    Some(_) => findings.warnings.push(format!("{problem}. That does not stop the deploy, because the old data broke it too, or no migration changes what it reads, or its check takes too long")),
                    None => findings.errors.push(format!("{problem}. Outside a service, a node would start all the same")),
                }
            }
        }
    }
    Ok(findings.conclude())
}

/// What a forced rollback loses. The examples of changed values need not show it.
fn unforced_refusal(
    source: &Source,
    path: &Path,
    args: &UpgradeArgs,
) -> Result<Option<String>, Failed> {
    let unforced = UpgradeArgs {
        force_rollback: false,
        ..args.clone()
    };
    let state = source.read()?;
    let origin = unforced.origin(source, &state, path)?;
    Ok(data::rehearse(state, &|| source.read(), &origin)?
        .err()
        .map(|it| it.to_string()))
}

impl UpgradeArgs {
    fn prepare(&self, mut program: Program) -> Program {
        if self.force_rollback {
            force_rollback(&mut program);
        }
        program
    }

    /// What a node would start the new version with.
    fn origin(&self, source: &Source, state: &Contents, path: &Path) -> Result<Origin, Failed> {
        let active = data::active_version(state);
        let program = self.prepare(if active.is_some() {
            service::build(path, Build::Optimised)?
        } else {
            load::runnable(path, Build::Optimised)?
        });
        let mut options = Options {
            params: params(&program, &self.param)?,
            limits: limits(&self.limit)?,
            ..Options::reproducible(&source.address)
        };
        active
            .iter()
            .for_each(|it| it.complete(&program, &mut options));
        Ok(Origin {
            program,
            mode: ModeName::Hardened,
            options: options.sealed(),
        })
    }
}
