//! The processes of a cluster file: their addresses, nodes and options.

use crate::config::{Durability, Kind, Nodes, Port, check_socket};
use crate::values::{coerce, to_json};
use pasc_traces::json;
use pasc_traces::near::did_you_mean;
use pasc_vm::frame::MAX_ADDRESS_BYTES;
use pasc_vm::limits::Limits;
use pasc_vm::process::Options;
use pasc_vm::types::{Type, TypeId};
use pasc_vm::{Program, Value};
use serde_json::Value as Json;

/// One process.
#[derive(Clone, Debug)]
pub struct Member {
    /// Its kind, an index.
    pub kind: usize,
    /// Its number among those of the kind, from 1.
    pub number: u32,
    /// Its address.
    pub address: String,
    /// Its node, an index.
    pub node: usize,
    /// What it is started with. Hash key and random seed are the host's to choose.
    pub options: Options,
}

/// All processes, and the names of their nodes.
#[derive(Clone, Debug, Default)]
pub struct Members {
    /// The processes, kind by kind.
    pub all: Vec<Member>,
    /// The nodes in the order in which the file names them.
    pub nodes: Vec<String>,
}

impl Members {
    /// The processes of these kinds, each with its program. The error is a sentence.
    pub fn new(kinds: &[Kind], programs: &[&Program]) -> Result<Members, String> {
        let mut members = Members::default();
        for (index, (kind, program)) in kinds.iter().zip(programs).enumerate() {
            for number in kind.numbers() {
                let address = address_of(kind, number);
                check_address(&address)?;
                if members.all.iter().any(|other| other.address == address) {
                    return Err(format!("two processes have the address `{address}`"));
                }
                let node = kind.node.as_ref().map(|node| numbered(node, number));
                let node = members.node(node.as_deref().unwrap_or(&address));
                let options = options(kinds, kind, program, (&address, number))?;
                members.all.push(Member {
                    kind: index,
                    number,
                    address,
                    node,
                    options,
                });
            }
        }
        Ok(members)
    }

    /// The number of a node; a name that is new gets the next one.
    fn node(&mut self, name: &str) -> usize {
        let known = self.nodes.iter().position(|node| node == name);
        known.unwrap_or_else(|| {
            self.nodes.push(name.to_owned());
            self.nodes.len() - 1
        })
    }
}

impl Nodes {
    /// Checks the addresses of all nodes and ports, without resolving them. The error is a sentence.
    pub fn check(&self, members: &Members, kinds: &[Kind], ports: &[Port]) -> Result<(), String> {
        let nodes = &members.nodes;
        if let Some(name) = self.listen.keys().find(|name| !nodes.contains(name)) {
            let hint = did_you_mean(name, nodes.iter().map(String::as_str));
            return Err(format!("`nodes.listen`: there is no node `{name}`{hint}"));
        }
        for (index, name) in nodes.iter().enumerate() {
            self.place(index, name)?;
        }
        for Port {
            listen, process, ..
        } in ports
        {
            let kind = kinds.iter().find(|kind| kind.name == *process);
            let kind = kind.ok_or_else(|| format!("[[port]]: {}", no_kind(kinds, process)))?;
            for number in kind.numbers() {
                check_socket(&numbered(listen, number))?;
            }
        }
        Ok(())
    }
}

/// Whether an address has an allowed length. The error is a sentence.
pub fn check_address(address: &str) -> Result<(), String> {
    match address.len() {
        1..=MAX_ADDRESS_BYTES => Ok(()),
        _ => Err(format!(
            "`{address}` is no address: an address has 1 to {MAX_ADDRESS_BYTES} bytes"
        )),
    }
}

fn options(
    kinds: &[Kind],
    kind: &Kind,
    program: &Program,
    (address, number): (&str, u32),
) -> Result<Options, String> {
    let mut options = Options::reproducible(address);
    options.records = kind.durability != Durability::None;
    options.limits = Limits::default();
    for (name, value) in &kind.limits {
        let set = options.limits.set(name, *value);
        set.map_err(|error| format!("{}: {error}", kind.name))?;
    }
    for (name, value) in &kind.params {
        let ty = param_type(kind, program, name)?;
        let mut json = to_json(value)?;
        expand(kinds, &mut json, number)?;
        coerce(&program.types, ty, &mut json);
        let place = format!("{}: the parameter `{name}`", kind.name);
        let value = json::read_with_defaults(program, ty, &json, &place)?;
        options.params.push((name.clone(), value));
    }
    for name in kind.secrets.keys() {
        secret_value(kind, program, name, "")?;
    }
    Ok(options.sealed())
}

fn param_type(kind: &Kind, program: &Program, name: &str) -> Result<TypeId, String> {
    let param = program.params.iter().find(|param| param.name == name);
    param.map(|param| param.ty).ok_or_else(|| {
        let hint = did_you_mean(name, program.params.iter().map(|param| param.name.as_str()));
        let (kind, file) = (&kind.name, &kind.program);
        format!("{kind}: `{file}` has no parameter `{name}`{hint}")
    })
}

/// The value of a parameter whose file holds this secret. The error is a sentence.
pub fn secret_value(
    kind: &Kind,
    program: &Program,
    name: &str,
    secret: &str,
) -> Result<Value, String> {
    match program.types.get(param_type(kind, program, name)?) {
        Some(Type::Bytes) => Ok(Value::Bytes(secret.into())),
        Some(Type::Text) => Ok(Value::Text(secret.to_owned())),
        _ => Err(format!(
            "{}: the secret `{name}` must be a parameter of the type `text` or `bytes`",
            kind.name
        )),
    }
}

/// `{n}` in texts, and `@KIND` in lists.
fn expand(kinds: &[Kind], json: &mut Json, number: u32) -> Result<(), String> {
    match json {
        Json::String(text) => *text = numbered(text, number),
        Json::Array(items) => {
            let mut expanded = Vec::new();
            for mut item in std::mem::take(items) {
                match item.as_str().and_then(|text| text.strip_prefix('@')) {
                    Some(name) => {
                        let all = addresses(kinds, name, number)?;
                        expanded.extend(all.into_iter().map(Json::String));
                    }
                    None => {
                        expand(kinds, &mut item, number)?;
                        expanded.push(item);
                    }
                }
            }
            *items = expanded;
        }
        Json::Object(entries) => {
            for item in entries.values_mut() {
                expand(kinds, item, number)?;
            }
        }
        _ => {}
    }
    Ok(())
}

/// The addresses of the processes `KIND`, or `KIND/others` for all but the one with this number.
pub fn addresses(kinds: &[Kind], name: &str, number: u32) -> Result<Vec<String>, String> {
    let (name, without) = match name.strip_suffix("/others") {
        Some(name) => (name, Some(number)),
        None => (name, None),
    };
    let kind = kinds.iter().find(|kind| kind.name == name);
    let kind = kind.ok_or_else(|| no_kind(kinds, name))?;
    let numbers = kind.numbers().into_iter();
    let numbers = numbers.filter(|number| Some(*number) != without);
    Ok(numbers.map(|number| address_of(kind, number)).collect())
}

/// That no processes have this name, with the nearest one that there is.
pub fn no_kind(kinds: &[Kind], name: &str) -> String {
    let hint = did_you_mean(name, kinds.iter().map(|kind| kind.name.as_str()));
    format!("there is no process named `{name}`{hint}")
}

/// A text with `{n}` replaced by a number, and `{n+100}` by the sum.
pub fn numbered(text: &str, number: u32) -> String {
    let mut parts = text.split("{n+");
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let sum = part.split_once('}').and_then(|(offset, rest)| {
            let sum = number.checked_add(offset.parse().ok()?)?;
            Some(format!("{sum}{rest}"))
        });
        text += &sum.unwrap_or_else(|| format!("{{n+{part}"));
    }
    text.replace("{n}", &number.to_string())
}

fn address_of(kind: &Kind, number: u32) -> String {
    match &kind.address {
        Some(address) => numbered(address, number),
        None if kind.count <= 1 && kind.numbers.is_empty() => kind.name.clone(),
        None => format!("{}{number}", kind.name),
    }
}
