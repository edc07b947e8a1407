//! `pasc check --upgrade`: whether a program can replace an older version of itself.
//!
//! In: the older version, as a program or as a snapshot of its state, and the new one. Out: what becomes of each variable,
//! and every reason why the state would be lost or nodes of both versions could not run together.

use crate::load;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::Standard;
use pasc_console::report::{count, say};
use pasc_traces::bounded::Bounded;
use pasc_vm::Program;
use pasc_vm::peers::unreadable;
use pasc_vm::record::SNAPSHOT_MAGIC;
use pasc_vm::upgrade::{Fate, Plan, Schema};
use std::path::{Path, PathBuf};

/// Room for the largest state that any limit allows, 32 GiB, and for its types.
const MAX_SNAPSHOT_BYTES: u64 = 33 << 30;

/// The older version.
enum Old {
    Program(Box<Program>),
    State(Schema),
}

/// Checks an upgrade.
pub(crate) fn check(old: &Path, new: &[PathBuf]) -> Result<Code, Failed> {
    let [new] = new.iter().filter(|new| !new.is_dir()).collect::<Vec<_>>()[..] else {
        let text = "`--upgrade` compares two versions: pasc check --upgrade OLD NEW";
        return Err(Failed::usage(text.to_owned()));
    };
    let (old, new) = (read(old)?, load::program(new)?);
    let (schema, mut problems) = match old {
        Old::State(schema) => (schema, Vec::new()),
        Old::Program(old) => (Schema::of(&old), messages(&old, &new)),
    };
    let mut out = Standard::new();
    match Plan::new(&schema, &new) {
        Ok(plan) => {
            for (name, fate) in &plan.variables {
                out.write(format!("{name}: {}\n", words(*fate)).as_bytes())?;
            }
        }
        Err(found) => problems.splice(..0, found).for_each(drop),
    }
    out.flush()?;
    for problem in &problems {
        say(format!("error: {problem}"));
    }
    if problems.is_empty() {
        return Ok(Code::Done);
    }
    say(count(problems.len(), "problem"));
    Ok(Code::Found)
}

/// Reads the older version.
fn read(path: &Path) -> Result<Old, Failed> {
    let unreadable = |error| Failed::read(path.display(), &error);
    let mut file = Bounded::open(path).map_err(unreadable)?;
    if !file.starts_with(&SNAPSHOT_MAGIC).map_err(unreadable)? {
        return Ok(Old::Program(load::program(path)?.into()));
    }
    let limit_bytes = usize::try_from(MAX_SNAPSHOT_BYTES).unwrap_or(usize::MAX);
    let bytes = file.read(limit_bytes, "a snapshot").map_err(unreadable)?;
    let schema = Schema::of_snapshot(&bytes);
    schema
        .map(Old::State)
        .map_err(|error| Failed::file(path.display(), error))
}

fn words(fate: Fate) -> &'static str {
    match fate {
        Fate::Kept => "kept",
        Fate::Converted => "converted",
        Fate::HandedOver => "passed to `on upgrade`",
        Fate::Dropped => "dropped",
        Fate::New => "new",
    }
}

/// What nodes of the two versions could not tell each other.
fn messages(old: &Program, new: &Program) -> Vec<String> {
    let unread = |sender, receiver, from: &str, to: &str| {
        let found = unreadable(sender, receiver).into_iter();
        let sentence = |(name, problem)| {
            format!("the {to} version cannot read `{name}` from the {from} one: {problem}")
        };
        found.map(sentence).collect::<Vec<String>>()
    };
    [
        unread(old, new, "old", "new"),
        unread(new, old, "new", "old"),
    ]
    .concat()
}
