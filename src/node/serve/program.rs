//! Turns the options of `pasc serve PROGRAM` into a cluster file with a replicated process and an HTTP port.

use super::directory;
use super::layout::{Layout, absolute, node_port};
use super::member_list::MemberList;
use super::options::ServeArgs;
use super::owner::{Nodes, Owner, Server};
use pasc_console::exit::Failed;
use pasc_run::cli::process::{limits, params};
use pasc_traces::json;
use pasc_vm::Program;
use std::path::Path;
use toml::{Table, Value, toml};

const PORT: u16 = 8080;
/// Leaves room in an address for a member's number and a suffix such as `-gateway`.
const MAX_NAME_BYTES: usize = 48;

impl Layout {
    /// Compiles the program, so that a mistake in it leaves the data directory alone.
    pub(super) fn from_program(
        args: &ServeArgs,
        path: &Path,
        data: &Path,
    ) -> Result<Layout, Failed> {
        let program = crate::load::program(path)?;
        Layout::of_service(
            args,
            path,
            &program,
            service_name(path, directory::saved_owner(data)),
        )
    }

    fn of_service(
        args: &ServeArgs,
        path: &Path,
        program: &Program,
        name: String,
    ) -> Result<Layout, Failed> {
        let count = args.count();
        let port = args.port.unwrap_or(PORT);
        let node_port = node_port(args, port)?;
        let members = MemberList::of(args, node_port)?;
        let named = |(id, address): (&u16, &String)| (format!("n{id}"), address.as_str().into());
        let listen = Table::from_iter(members.0.iter().map(named));
        let id = args.id.unwrap_or(1);
        let (nodes, own) = if args.nodes.is_some() && count > 1 {
            (Nodes::All(count), 1..=count)
        } else {
            let member = Nodes::Member {
                id: id.into(),
                count: Some(count),
            };
            (member, id.into()..=id.into())
        };
        let mut layout = Layout {
            owner: Owner {
                nodes,
                server: Server::Service(name.clone()),
            },
            own_nodes: own.map(|number| format!("n{number}")).collect(),
            cluster_file: toml! {
                name = (name.as_str())
                nodes = { directory = ".", port = node_port, listen = listen }

                [[process]]
                name = (name.as_str())
                program = (absolute(path)?)
                replicated = true
                count = (count as i64)
                params = (param_table(args, program)?)
                limits = (limit_table(args)?)
            },
        };
        if let Some(numbers) = members.numbers() {
            layout.add(toml! { process = [{ name = (name.as_str()), numbers = numbers }] });
        }
        let mut http = layout.client_port(args, port)?;
        if !args.insecure && !args.client_tls {
            pasc_cluster::check_http_is_local((args.bind(), port).into())?;
        }
        if let Some(file) = &args.token_file {
            http.extend(toml! { tokens = (absolute(file)?) });
        }
        if !args.expose.is_empty() {
            let checked = pasc_cluster::check_exposed(program, &args.expose);
            checked.map_err(|why| Failed::usage(format!("`--expose`: {why}")))?;
            http.extend(toml! { expose = (args.expose.clone()) });
        }
        for (key, values) in [
            ("allowed_hosts", &args.allow_host),
            ("allowed_origins", &args.allow_origin),
        ] {
            if !values.is_empty() {
                http.insert(key.to_owned(), values.clone().into());
            }
        }
        layout.add(toml! { http = http });
        layout.add_security(args, &name)
    }
}

/// The name of the service, and the cluster file that `pasc serve` would write with these further options.
#[cfg(feature = "sim")]
pub(crate) fn cluster_file(
    path: &Path,
    program: &Program,
    options: &[String],
) -> Result<(String, Table), Failed> {
    use clap::{Args, Command, FromArgMatches};
    let words = ["serve", "program.pasc"]
        .into_iter()
        .chain(options.iter().map(String::as_str));
    let matches = ServeArgs::augment_args(Command::new("serve")).try_get_matches_from(words);
    let args = matches
        .and_then(|it| ServeArgs::from_arg_matches(&it))
        .map_err(|error| Failed::usage(error.to_string()))?;
    let name = service_name(path, None);
    Ok((
        name.clone(),
        Layout::of_service(&args, path, program, name)?.cluster_file,
    ))
}

/// The stored state belongs to a name, so the service keeps it when its file is renamed.
fn service_name(path: &Path, saved: Option<Owner>) -> String {
    if let Some(Server::Service(name)) = saved.map(|owner| owner.server) {
        return name;
    }
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let plain = stem.replace(|c: char| !c.is_ascii_alphanumeric() && c != '-', "_");
    let name: String = plain.chars().take(MAX_NAME_BYTES).collect();
    // The number of a member follows the name.
    match name.ends_with(|last: char| last.is_ascii_digit()) {
        true => name + "_",
        false => name,
    }
}

fn param_table(args: &ServeArgs, program: &Program) -> Result<Table, Failed> {
    let mut table = Table::new();
    for (name, value) in params(program, &args.param)? {
        let mut text = String::new();
        if let Some(param) = program.params.iter().find(|param| param.name == name) {
            json::write(&program.types, param.ty, &value, &mut text);
        }
        let value = json::parse(&text)
            .ok()
            .and_then(|json| Value::try_from(json).ok());
        let refused = || {
            Failed::usage(format!(
                "the parameter `{name}`: a cluster file cannot hold `null`"
            ))
        };
        table.insert(name.clone(), value.ok_or_else(refused)?);
    }
    Ok(table)
}

fn limit_table(args: &ServeArgs) -> Result<Table, Failed> {
    let limits = limits(&args.limit)?;
    let entries = args.limit.iter().filter_map(|(name, _)| {
        let value = i64::try_from(limits.get(name)?).unwrap_or(i64::MAX);
        Some((name.clone(), value.into()))
    });
    Ok(entries.collect())
}
