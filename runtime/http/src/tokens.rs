//! Bearer tokens from a file of `NAME TOKEN` lines, which is read again when it changes.
//!
//! Tokens are looked up by their SHA-256, so the time that a lookup takes says nothing about them.

use crate::access::{Name, caller_name};
use pasc_host::guard::both;
use pasc_node::watchdog;
use pasc_traces::bounded;
use sha2::{Digest, Sha256};
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

const MAX_BYTES: usize = 16 << 20;
const POLL: Duration = Duration::from_millis(500);

/// The callers' names, by the hashes of their tokens.
#[derive(Default)]
pub(crate) struct Table(HashMap<[u8; 32], Name>);

impl Table {
    pub(crate) fn name(&self, token: &str) -> Option<Name> {
        self.0.get(&hash(token)).cloned()
    }
}

pub(crate) struct Tokens {
    path: PathBuf,
    service: String,
    /// One for each side of a request. They share no pointer.
    tables: Mutex<[Arc<Table>; 2]>,
}

impl Tokens {
    /// The error is a sentence that names the file.
    pub(crate) fn watch(path: &Path, service: &str) -> Result<Arc<Tokens>, String> {
        let (tokens, text) = Tokens::open(path, service)?;
        let tokens = Arc::new(tokens);
        let weak = Arc::downgrade(&tokens);
        let started = watchdog::spawn("tokens", move || follow(&weak, text));
        started.map_err(|error| format!("tokens cannot be watched: {error}"))?;
        Ok(tokens)
    }

    /// Reads the file once, and also returns its text.
    pub(crate) fn open(path: &Path, service: &str) -> Result<(Tokens, String), String> {
        let tokens = Tokens {
            path: path.to_owned(),
            service: service.to_owned(),
            tables: Mutex::default(),
        };
        let text = tokens.read()?;
        tokens.load(&text)?;
        Ok((tokens, text))
    }

    pub(crate) fn current(&self) -> [Arc<Table>; 2] {
        let tables = self.tables.lock().unwrap_or_else(PoisonError::into_inner);
        tables.clone()
    }

    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.current()[0].0.values().any(|known| **known == *name)
    }

    fn read(&self) -> Result<String, String> {
        let text = bounded::read_text(&self.path, MAX_BYTES, "a file of tokens");
        text.map_err(|error| format!("{}: {}", self.path.display(), pasc_traces::reason(&error)))
    }

    fn load(&self, text: &str) -> Result<(), String> {
        let [first, second] = both(|_| self.parse(text));
        let tables = [first?, second?];
        if tables[0].0.is_empty() {
            log::warn!("{} has no tokens", self.path.display());
        }
        *self.tables.lock().unwrap_or_else(PoisonError::into_inner) = tables.map(Arc::new);
        Ok(())
    }

    fn parse(&self, text: &str) -> Result<Table, String> {
        let mut table = Table::default();
        for (number, line) in (1..).zip(text.lines().map(str::trim)) {
            if !line.is_empty() && !line.starts_with('#') {
                self.add(line, &mut table)
                    .map_err(|why| format!("{}:{number}: {why}", self.path.display()))?;
            }
        }
        Ok(table)
    }

    /// An error never quotes the line, which holds a secret.
    fn add(&self, line: &str, table: &mut Table) -> Result<(), String> {
        let [name, token] = line.split_whitespace().collect::<Vec<_>>()[..] else {
            return Err("expected a name and a token, with a space between them".to_owned());
        };
        if !token.is_ascii() {
            return Err("a token has only ASCII characters".to_owned());
        }
        match table
            .0
            .insert(hash(token), caller_name(name, &self.service)?)
        {
            Some(_) => Err("an earlier line has the same token".to_owned()),
            None => Ok(()),
        }
    }
}

fn hash(token: &str) -> [u8; 32] {
    Sha256::digest(token).into()
}

/// Runs until the tokens are dropped. A new file is used once it has stopped changing.
fn follow(tokens: &Weak<Tokens>, text: String) {
    let (mut handled, mut before) = (Ok(text.clone()), Ok(text));
    loop {
        watchdog::sleep(POLL);
        let Some(tokens) = tokens.upgrade() else {
            return;
        };
        let found = tokens.read();
        if found == before && found != handled {
            match found.clone().and_then(|text| tokens.load(&text)) {
                Ok(()) => log::info!("reloaded {}", tokens.path.display()),
                Err(why) => log::error!("still using the earlier tokens, because of {why}"),
            }
            handled = found.clone();
        }
        before = found;
    }
}
