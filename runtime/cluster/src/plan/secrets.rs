//! Parameters whose values come from files.
//!
//! Only the node that runs a process reads its secrets, so the other commands need no access to them.

use super::Plan;
use pasc_console::exit::Failed;
use pasc_host::members::{Member, secret_value};
use pasc_traces::bounded;
use pasc_vm::Value;

const MAX_BYTES: usize = 64 << 10;

/// The address of a process, the name of its parameter, and the secret.
pub(super) type Secret = (String, String, String);

impl Plan {
    /// Reads the secrets of a node's processes, which [`Plan::residents`] then passes on.
    pub fn read_secrets(&mut self, node: usize) -> Result<(), Failed> {
        let mut secrets = Vec::new();
        for (member, kind) in self.on(node) {
            for (name, path) in &kind.secrets {
                let path = self.expand(node, path);
                let text = bounded::read_text(&path, MAX_BYTES, "a secret");
                let text = text.map_err(|error| Failed::read(path.display(), &error))?;
                let secret = text.trim_end_matches(['\r', '\n']);
                if let Some(problem) = problem(secret) {
                    return Err(Failed::in_file(
                        &path,
                        format!("the secret `{name}` {problem}"),
                    ));
                }
                secrets.push((member.address.clone(), name.clone(), secret.to_owned()));
            }
        }
        self.secrets.extend(secrets);
        Ok(())
    }

    /// The parameters of a process, with its secrets in place of those of the same name.
    pub(super) fn params(&self, member: &Member) -> Vec<(String, Value)> {
        let (kind, program) = (
            &self.config.process[member.kind],
            &self.programs[member.kind],
        );
        let mut params = member.options.params.clone();
        for (_, name, secret) in self.secrets.iter().filter(|it| it.0 == member.address) {
            params.retain(|(other, _)| other != name);
            // `Members::new` has checked the parameter.
            let value = secret_value(kind, program, name, secret);
            params.extend(value.map(|value| (name.clone(), value)));
        }
        params
    }
}

/// An empty password usually means that none is needed, and nobody can tell whether a stray space is meant.
fn problem(secret: &str) -> Option<&'static str> {
    match secret.trim() {
        "" => Some("is empty"),
        trimmed if trimmed != secret => Some("begins or ends with white space; remove it"),
        _ => None,
    }
}
