//! Reads a cluster file, the files that it extends, and its programs. Every command that takes one comes through here.

use super::builtin;
use super::sources::check_ending;
use super::{Build, compiled, directory, runnable, service};
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_console::report::say;
use pasc_core::service::addresses::gateway_of;
use pasc_core::service::module;
use pasc_host::cluster_file::merge::{merge, set};
use pasc_host::cluster_file::{self, Config, DIRECTORY_PER_FILE, EXTENDS, REPLICATED, Tls};
use pasc_host::config::Kind;
use pasc_host::members::Members;
use pasc_lang::SourceFile;
use pasc_run::load::builtin::is_builtin;
use pasc_traces::bounded;
use pasc_vm::Program;
use std::path::{Path, PathBuf};
use toml::{Table, Value};

/// How many files may extend each other.
const MAX_FILES: u32 = 8;
const MAX_BYTES: usize = 1 << 20;

/// A cluster file, and the program of each kind of process.
type Loaded = (Config, Vec<Program>);

/// Reads a cluster for the simulator, with the values of `--set`.
#[cfg(feature = "sim")]
pub(crate) fn simulated(path: &Path, settings: &[String]) -> Result<pasc_sim::Cluster, Failed> {
    let (config, programs) = load(path, settings)?;
    let cluster = pasc_sim::Cluster::new(config, programs);
    cluster.map_err(|error| Failed::in_file(path, error))
}

/// Makes the simulator compare each process with its unoptimised build.
#[cfg(feature = "sim")]
pub(crate) fn compare(path: &Path, cluster: &mut pasc_sim::Cluster) -> Result<(), Failed> {
    let kinds = cluster.config.process.iter().zip(&cluster.kinds);
    let builds = kinds.map(|(file, kind)| super::unoptimised(file.program.as_ref(), &kind.program));
    let builds = builds.collect::<Result<_, _>>()?;
    let compared = cluster.compare_with(builds);
    compared.map_err(|error| Failed::in_file(path, error))
}

/// Reads a cluster for real nodes. A mistake in the tables of the simulator must not keep a server from starting.
pub(crate) fn plan(path: &Path, settings: &[String]) -> Result<Plan, Failed> {
    plan_of(path, load(path, settings)?)
}

/// Reads a cluster in order to ask its running nodes. It opens no program's file, because the nodes may run another version than the file
/// holds by now. See [`Plan::to_ask`].
pub(crate) fn plan_to_ask(path: &Path, settings: &[String]) -> Result<Plan, Failed> {
    let mut config = read(path, settings)?;
    let services = config.process.iter().filter(|kind| kind.replicated);
    let gateways = Vec::from_iter(services.map(|kind| gateway_of(&kind.name)));
    for kind in &mut config.process {
        // An operator's orders need the gateway's messages.
        if gateways.contains(&kind.name) {
            kind.program = format!("{}/gateway.pasc", module::FOLDER);
        }
    }
    let mut programs = Vec::new();
    let mut placeholders = Vec::new();
    for (index, kind) in config.process.iter().enumerate() {
        if is_builtin(kind.program.as_ref()) {
            programs.push(program(path, &config, kind)?);
        } else {
            programs.push(placeholder(path, kind.replicated)?);
            placeholders.push(index);
        }
    }
    let mut plan = Plan::to_ask(path, config, programs, placeholders)?;
    complete(path, &mut plan.config, &plan.members)?;
    Ok(plan)
}

/// A program without handlers. It shows only whether a process is replicated.
fn placeholder(path: &Path, is_replicated: bool) -> Result<Program, Failed> {
    let text = if is_replicated {
        format!("state {{ {}: bytes }}", module::VERSION)
    } else {
        String::new()
    };
    let source = SourceFile::new("placeholder.pasc", text);
    Ok(compiled(path, source, Build::Optimised, false)?.0)
}

/// Like [`plan`], for the content of a file that has not been written.
pub(crate) fn plan_unsaved(
    path: &Path,
    content: Table,
    settings: &[String],
) -> Result<Plan, Failed> {
    plan_of(path, load_unsaved(path, content, settings)?)
}

/// Like [`load`], for the content of a file that has not been written.
pub(crate) fn load_unsaved(
    path: &Path,
    content: Table,
    settings: &[String],
) -> Result<Loaded, Failed> {
    let table = extended(path, content, MAX_FILES)?;
    compile(path, parse(path, table, settings)?)
}

/// Like [`load_unsaved`], but reads no program. So it checks neither parameters nor addresses, and `nodes.directory` gets
/// no default.
#[cfg(feature = "sim")]
pub(crate) fn parse_unsaved(
    path: &Path,
    content: Table,
    settings: &[String],
) -> Result<Config, Failed> {
    parse(path, extended(path, content, MAX_FILES)?, settings)
}

fn plan_of(path: &Path, (config, programs): Loaded) -> Result<Plan, Failed> {
    if let Err(error) = check_for_simulator(&config, &programs) {
        let path = path.display();
        say(format!(
            "warning: {path}: {error} (`pasc sim` refuses this)"
        ));
    }
    let plan = Plan::new(path, config, programs)?;
    plan.check_http()?;
    Ok(plan)
}

/// Checks all tables of a cluster file.
pub(crate) fn check(path: &Path) -> Result<(), Failed> {
    let (config, programs) = load(path, &[])?;
    check_for_simulator(&config, &programs).map_err(|error| Failed::in_file(path, error))
}

fn check_for_simulator(_config: &Config, _programs: &[Program]) -> Result<(), String> {
    #[cfg(feature = "sim")]
    pasc_sim::Cluster::new(_config.clone(), _programs.to_vec())?;
    Ok(())
}

/// The text of a cluster file on disk.
pub(crate) fn read_text(path: &Path) -> Result<String, Failed> {
    let text = bounded::read_text(path, MAX_BYTES, "a cluster file");
    text.map_err(|error| Failed::read(path.display(), &error))
}

/// Reads and checks a cluster file, and compiles the program of each kind of process. Both directories are always set.
pub(crate) fn load(path: &Path, settings: &[String]) -> Result<Loaded, Failed> {
    compile(path, read(path, settings)?)
}

fn read(path: &Path, settings: &[String]) -> Result<Config, Failed> {
    let inside = path.join("cluster.toml");
    if inside.is_file() {
        let text = format!("this is a directory; did you mean {}?", inside.display());
        return Err(Failed::file(path.display(), text));
    }
    parse(path, table(path, MAX_FILES)?, settings)
}

fn parse(path: &Path, mut table: Table, settings: &[String]) -> Result<Config, Failed> {
    if table.is_empty() {
        let error = "it is empty; a cluster has at least a `name` and a `[[process]]`";
        return Err(Failed::in_file(path, error));
    }
    let invalid = |error: String| Failed::in_file(path, error);
    // A setting can also name a process that exists only once the replicated ones are expanded.
    let mut later = settings.to_vec();
    later.retain(|assignment| set(&mut table, assignment).is_err());
    let replicated = pasc_core::service::cluster_file::expand(&mut table)
        .map_err(|error| Failed::in_file(path, error))?;
    for assignment in later {
        set(&mut table, &assignment).map_err(|error| Failed::usage(format!("`--set` {error}")))?;
    }
    let mut config = cluster_file::parse(table).map_err(invalid)?;
    // Files are merged and services expanded by now, so these two would have no effect.
    if config.extends.is_some() {
        return Err(invalid(format!("`--set` cannot change `{EXTENDS}`")));
    }
    for kind in &config.process {
        if kind.replicated && !replicated.contains(&kind.name) {
            return Err(invalid(format!("`{}` cannot be `{REPLICATED}`", kind.name)));
        }
    }
    config.check().map_err(invalid)?;
    if let Some(tls) = &mut config.tls {
        let default = || beside(path, Tls::DIRECTORY).to_string_lossy().into_owned();
        tls.directory.get_or_insert_with(default);
    }
    Ok(config)
}

/// Reads and compiles the program of one kind of process.
fn program(path: &Path, config: &Config, kind: &Kind) -> Result<Program, Failed> {
    let build = match config.optimise {
        None | Some(true) => Build::Optimised,
        Some(false) => Build::Unoptimised,
    };
    let program = Path::new(&kind.program);
    if is_builtin(program) {
        builtin::text(program)
            .map_err(|error| Failed::in_file(path, format!("{}: {error}", kind.program)))?;
    }
    check_ending(program, &["pasc", "pascb"])?;
    if kind.replicated {
        service::build(program, build)
    } else {
        runnable(program, build)
    }
}

fn compile(path: &Path, mut config: Config) -> Result<Loaded, Failed> {
    let kinds = &config.process;
    let programs = kinds.iter().map(|kind| program(path, &config, kind));
    let mut programs = programs.collect::<Result<Vec<_>, _>>()?;
    if config.force_rollback {
        programs
            .iter_mut()
            .for_each(pasc_vm::upgrade::force_rollback);
    }
    let members = Members::new(kinds, &programs.iter().collect::<Vec<_>>());
    let members = members.map_err(|error| Failed::in_file(path, error))?;
    complete(path, &mut config, &members)?;
    Ok((config, programs))
}

/// Checks the addresses of the nodes, and gives their directory its default.
fn complete(path: &Path, config: &mut Config, members: &Members) -> Result<(), Failed> {
    let sockets = config.nodes.check(members, &config.process, &config.port);
    sockets.map_err(|error| Failed::in_file(path, error))?;
    if config.nodes.directory.is_none() {
        let directory = directory::default(path, config, members);
        config.nodes.directory = Some(directory.to_string_lossy().into_owned());
    }
    Ok(())
}

/// The table of a file, merged over those of the files that it extends.
fn table(path: &Path, files: u32) -> Result<Table, Failed> {
    let Some(files) = files.checked_sub(1) else {
        return Err(Failed::in_file(
            path,
            format!("more than {MAX_FILES} files extend each other"),
        ));
    };
    let text = match is_builtin(path) {
        true if path.extension().is_none_or(|ending| ending != "toml") => {
            let text = "not a cluster file, such as `builtin:zookeeper/cluster.toml`";
            return Err(Failed::in_file(path, text));
        }
        true => builtin::text(path)
            .map_err(|error| Failed::in_file(path, error))?
            .to_owned(),
        false => read_text(path)?,
    };
    let table = toml::from_str(&text).map_err(|error| Failed::in_file(path, error))?;
    extended(path, table, files)
}

fn extended(path: &Path, mut table: Table, files: u32) -> Result<Table, Failed> {
    resolve_paths(path, &mut table);
    match table.remove(EXTENDS) {
        None => Ok(table),
        Some(Value::String(base)) => {
            let base_path = locate(path, &base);
            check_ending(&base_path, &["toml"])?;
            let mut base = self::table(&base_path, files)?;
            if base_path.parent() != path.parent() {
                // It is a rule for the files of one folder. A wrong value stays, for the schema to refuse.
                base.retain(|key, value| key != DIRECTORY_PER_FILE || !value.is_bool());
            }
            merge(&mut base, table);
            Ok(base)
        }
        Some(_) => Err(Failed::in_file(path, "`extends` is the path of a file")),
    }
}

/// Makes the paths that a cluster file contains relative to the working directory.
fn resolve_paths(file: &Path, table: &mut Table) {
    let resolve = |key: &str, value: &mut Value| {
        if let Value::String(path) = value {
            // Data and secrets stay beside a link, because several links to one file may stand for different clusters.
            let resolve = if key == "program" { locate } else { beside };
            *path = resolve(file, path).to_string_lossy().into_owned();
        }
    };
    for (name, value) in table.iter_mut() {
        let keys = cluster_file::path_keys(name);
        let items = match value {
            Value::Array(items) => items.as_mut_slice(),
            value => std::slice::from_mut(value),
        };
        let entries = items.iter_mut().filter_map(Value::as_table_mut).flatten();
        for (key, value) in entries.filter(|(key, _)| keys.contains(&key.as_str())) {
            match value {
                Value::Table(files) => files.iter_mut().for_each(|(_, file)| resolve(key, file)),
                value => resolve(key, value),
            }
        }
    }
}

/// Resolves a path that a cluster file contains.
fn beside(file: &Path, path: &str) -> PathBuf {
    match file.parent() {
        Some(folder) if !is_builtin(path.as_ref()) => folder.join(path),
        _ => path.into(),
    }
}

/// Finds a program, or the file that a cluster file extends. If the cluster file is a symbolic link, and nothing has that
/// path beside the link, the path is relative to the link's target.
fn locate(file: &Path, path: &str) -> PathBuf {
    let canonical = |path: &Path| match is_builtin(path) {
        true => builtin::canonical(path),
        false => path.canonicalize().ok(),
    };
    let near = beside(file, path);
    if canonical(&near).is_some() {
        return near;
    }
    let found = canonical(file).and_then(|target| canonical(&beside(&target, path)));
    found.unwrap_or(near)
}
