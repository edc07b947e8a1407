//! The options that a data directory remembers. A start that omits one keeps its value, because losing it could drop a password or data.
//!
//! Options that override a guard, or that only concern the process, such as `--insecure` and `--log`, are never remembered.

use super::directory::{FILE as CLUSTER_FILE, stored_nodes};
use super::options::{ServeArgs, Server};
use super::released;
use crate::load::cluster::read_text;
use crate::node::credential;
use pasc_console::exit::Failed;
use pasc_console::report::say;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use toml::{Table, Value};

const FILE: &str = "options.toml";
const FORMAT: i64 = 1;
const HEADING: &str =
    "# `pasc serve` keeps its options here. To drop one, start it with `--forget OPTION`.";
/// The checksum of the program that was last started with `--force-rollback`.
const FORCED: &str = "forced";
/// These settings of the cluster file override guards.
const ONE_TIME_SETTINGS: [&str; 2] = ["nodes.bootstrap", "force_rollback"];
const CREDENTIALS: [&str; 4] = [
    "password-file",
    "token-file",
    "client-certificates",
    "client-authority",
];
/// Giving one of these options replaces the others that choose the nodes and ports in another way.
const RIVALS: [(&str, &[&str]); 3] = [
    ("nodes", &["members", "id", "metrics", "config"]),
    ("members", &["nodes", "config"]),
    (
        "config",
        &["nodes", "members", "id", "port", "bind", "client-tls"],
    ),
];

/// The options by their names, without those that are not set.
pub(super) struct Remembered(Table);

/// The type of an option.
trait Stored {
    fn stored(&self) -> Option<Value>;
    /// Returns `None` if the value has another type.
    fn load(&mut self, value: &Value) -> Option<()>;
}

macro_rules! options {
    ($args:ident: $($field:ident),+) => {
        [$((stringify!($field).replace('_', "-"), &mut $args.$field as &mut dyn Stored)),+]
    };
}

fn fields(args: &mut ServeArgs) -> Vec<(String, &mut dyn Stored)> {
    Vec::from(options!(
        args: port, bind, metrics, two_cores, param, limit, token_file, expose, allow_host, allow_origin, config, reconfig,
        super_digest_file, password_file, nodes, members, id, node_port, tls, tls_optional, client_tls, client_certificates,
        client_authority
    ))
}

impl Remembered {
    /// Adds what the directory remembers to the given options.
    pub(super) fn complete(args: &mut ServeArgs, data: &Path) -> Result<Remembered, Failed> {
        let (given, mut all) = (table_of(args), read(data, args.config.is_some())?);
        let forced = all.remove(FORCED);
        for name in &args.forget.clone() {
            check_name(name, args)?;
            forget(&mut all, name.trim_start_matches('-'));
        }
        for (_, replaced) in RIVALS.iter().filter(|(name, _)| given.contains_key(*name)) {
            all.retain(|name, _| !replaced.contains(&name));
        }
        // Turning TLS on for good means giving `--tls` without it.
        if args.tls.is_some() {
            all.remove("tls-optional");
        }
        let given_names = names(&given);
        let kept = names(&all)
            .into_iter()
            .filter(|it| !given_names.contains(it));
        let kept = Vec::from_iter(kept).join(", ");
        if !kept.is_empty() {
            say(format!(
                "note: keeping these options of the last start, until `--forget` drops one: {kept}"
            ));
        }
        pasc_host::cluster_file::merge::merge(&mut all, given);
        apply(&all, args).ok_or_else(|| {
            Failed::file(
                data.join(FILE).display(),
                "an option has a wrong value; correct it there",
            )
        })?;
        all.extend(forced_program(args, forced)?.map(|checksum| (FORCED.to_owned(), checksum)));
        Ok(Remembered(all))
    }

    pub(super) fn save(&self, data: &Path) -> Result<(), Failed> {
        let (text, path) = (
            format!("{HEADING}\nformat = {FORMAT}\n{}", self.0),
            data.join(FILE),
        );
        if std::fs::read(&path).is_ok_and(|found| found == text.as_bytes()) {
            return Ok(());
        }
        pasc_node::replace_file(data, FILE, text.as_bytes())
            .map_err(|error| Failed::write(path.display(), &error))?;
        super::give_to_owner(data, &path)
    }
}

fn read(data: &Path, has_zoo_cfg: bool) -> Result<Table, Failed> {
    let path = data.join(FILE);
    if stored_nodes(data).is_ok_and(|nodes| nodes.is_empty()) && !path.exists() || !data.is_dir() {
        return Ok(Table::new());
    }
    if !path.exists() {
        let cluster_file = read_text(&data.join(CLUSTER_FILE)).unwrap_or_default();
        return Ok(released::options(
            &cluster_file.parse().unwrap_or_default(),
            has_zoo_cfg,
        ));
    }
    let mut all: Table = read_text(&path)?.parse().unwrap_or_default();
    match all.remove("format") {
        Some(Value::Integer(FORMAT)) => Ok(all),
        _ => Err(Failed::file(
            path.display(),
            "it is damaged, or from a newer pasc; move it away, and give all options again",
        )),
    }
}

fn table_of(args: &mut ServeArgs) -> Table {
    let settings = args
        .set
        .iter()
        .filter_map(|setting| setting.split_once('='));
    let lasting = settings.filter(|(key, _)| !ONE_TIME_SETTINGS.contains(key));
    let settings = Vec::from_iter(lasting.map(|(key, value)| (key.to_owned(), value.to_owned())));
    let others = fields(args)
        .into_iter()
        .map(|(name, field)| (name, field.stored()));
    let all = others.chain([("set".to_owned(), settings.stored())]);
    all.filter_map(|(name, value)| Some((name, value?)))
        .collect()
}

fn apply(all: &Table, args: &mut ServeArgs) -> Option<()> {
    for (name, field) in fields(args) {
        all.get(&name).map_or(Some(()), |value| field.load(value))?;
    }
    let mut settings: Vec<(String, String)> = Vec::new();
    all.get("set")
        .map_or(Some(()), |value| settings.load(value))?;
    // A later setting wins, so the given ones keep their order, after the remembered ones.
    let mut settings = Vec::from_iter(settings.iter().map(|(key, value)| format!("{key}={value}")));
    settings.retain(|setting| !args.set.contains(setting));
    args.set.splice(..0, settings);
    Some(())
}

/// As `--forget` takes them.
fn names(options: &Table) -> Vec<String> {
    let of_option = |(name, value): (&String, &Value)| match value {
        Value::Table(entries) => Vec::from_iter(entries.keys().map(|key| format!("{name}.{key}"))),
        _ => vec![name.clone()],
    };
    options.iter().flat_map(of_option).collect()
}

/// Whether forgetting this option can open a server to all.
pub(super) fn is_credential(name: &str) -> bool {
    let name = name.trim_start_matches('-');
    CREDENTIALS.contains(&name)
        || [credential::NAME, "set"].contains(&name)
        || name.ends_with(".password")
}

fn check_name(name: &str, args: &mut ServeArgs) -> Result<(), Failed> {
    let option = name
        .trim_start_matches('-')
        .split('.')
        .next()
        .unwrap_or_default();
    let known = fields(args).into_iter().map(|(name, _)| name);
    let known = Vec::from_iter(known.chain(["set", credential::NAME].map(String::from)));
    if known.iter().any(|it| it == option) {
        return Ok(());
    }
    Err(Failed::usage(format!(
        "`--forget` knows no option `{option}`; choose from: {}",
        known.join(", ")
    )))
}

/// An option that is not remembered is no error, so that the same command can run twice.
fn forget(options: &mut Table, name: &str) {
    match name.split_once('.') {
        Some((option, key)) => {
            _ = options
                .get_mut(option)
                .and_then(|it| it.as_table_mut()?.remove(key))
        }
        None if name == credential::NAME => options.retain(|it, _| !CREDENTIALS.contains(&it)),
        None => _ = options.remove(name),
    }
}

/// `--force-rollback` must not stay in a script, where it would let every later program discard data.
fn forced_program(args: &ServeArgs, last: Option<Value>) -> Result<Option<Value>, Failed> {
    let (Server::Program(path), true) = (&args.server, args.force_rollback) else {
        return Ok(None);
    };
    let own = Value::from(format!("{:?}", crate::load::program(path)?.identity()));
    if last.is_some_and(|last| last != own) {
        return Err(Failed::usage(
            "the last start had `--force-rollback` for another program, and the option applies once. Start without it; if this program needs it too, add it again afterwards",
        ));
    }
    Ok(Some(own))
}

impl Stored for bool {
    fn stored(&self) -> Option<Value> {
        self.then_some(Value::Boolean(true))
    }

    fn load(&mut self, value: &Value) -> Option<()> {
        value.as_bool().map(|it| *self = it)
    }
}

macro_rules! plain {
    ($($type:ty),+) => {$(
        impl Stored for $type {
            fn stored(&self) -> Option<Value> {
                Value::try_from(self).ok().filter(|_| *self != <$type>::default())
            }

            fn load(&mut self, value: &Value) -> Option<()> {
                value.clone().try_into().ok().map(|it| *self = it)
            }
        }
    )+};
}
plain!(Option<u16>, Option<IpAddr>, Option<String>, Vec<String>);

/// The next start may have another working directory.
impl Stored for Option<PathBuf> {
    fn stored(&self) -> Option<Value> {
        super::layout::absolute(self.as_ref()?).ok()
    }

    fn load(&mut self, value: &Value) -> Option<()> {
        value
            .as_str()
            .map(|path| _ = self.get_or_insert_with(|| path.into()))
    }
}

impl Stored for Vec<(String, String)> {
    fn stored(&self) -> Option<Value> {
        let entries = self
            .iter()
            .map(|(name, text)| (name.clone(), text.as_str().into()));
        (!self.is_empty()).then(|| Value::Table(entries.collect()))
    }

    fn load(&mut self, value: &Value) -> Option<()> {
        let entries: BTreeMap<String, String> = value.clone().try_into().ok()?;
        *self = entries.into_iter().collect();
        Some(())
    }
}
