//! What a command does to files, as data. Each side lists its effects by itself, and [`apply`](super::apply()) carries them out.

use pasc_console::draft::{Destination, Draft};
use pasc_console::duties::Duty;
use pasc_console::exit::Failed;
use pasc_console::sum::Sum;
use std::io::{self, Read, Write};
use std::path::PathBuf;

#[derive(PartialEq)]
pub enum Effect<'a> {
    /// Writes and syncs the draft of a file.
    Draft(NewFile<'a>),
    /// Lets the draft for this path replace its file.
    Install(PathBuf),
    Rename {
        from: PathBuf,
        to: PathBuf,
    },
    SyncFolderOf(PathBuf),
    Remove(PathBuf),
    /// Writes to a device or a pipe, which cannot be replaced. `-` is stdout.
    Send {
        device: PathBuf,
        bytes: Vec<u8>,
    },
    Say(String),
    /// Fails if the machine code has changed, or after Ctrl-C.
    CheckProcess,
    /// From here on, a signal waits for the end of the list.
    HoldSignals,
    TickOff(Duty),
}

/// One side's idea of what a file is to hold.
pub trait Content: Send + Sync {
    fn write(&self, draft: &mut Draft) -> Result<(), Failed>;

    fn is_in(&self, file: &mut dyn Read) -> io::Result<bool>;
}

impl Content for &[u8] {
    fn write(&self, draft: &mut Draft) -> Result<(), Failed> {
        draft.write_all(self).map_err(|error| draft.failed(&error))
    }

    fn is_in(&self, file: &mut dyn Read) -> io::Result<bool> {
        Sum::of(self).describes(file)
    }
}

impl Content for Vec<u8> {
    fn write(&self, draft: &mut Draft) -> Result<(), Failed> {
        Content::write(&self.as_slice(), draft)
    }

    fn is_in(&self, file: &mut dyn Read) -> io::Result<bool> {
        self.as_slice().is_in(file)
    }
}

/// The bytes that a run has written to an open draft while it ran.
pub(super) struct Streamed(pub(super) Sum);

impl Content for Streamed {
    fn write(&self, _: &mut Draft) -> Result<(), Failed> {
        Ok(())
    }

    fn is_in(&self, file: &mut dyn Read) -> io::Result<bool> {
        self.0.describes(file)
    }
}

pub struct NewFile<'a> {
    pub(super) destination: Destination,
    pub(super) content: Box<dyn Content + 'a>,
}

/// The contents are compared through the disk: the first side writes, and the second reads back.
impl PartialEq for NewFile<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.destination == other.destination
    }
}

impl<'a> NewFile<'a> {
    pub fn new(destination: Destination, content: impl Content + 'a) -> NewFile<'a> {
        NewFile {
            destination,
            content: Box::new(content),
        }
    }

    /// The effect that drafts it, and the one that installs it.
    pub fn effects(self) -> [Effect<'a>; 2] {
        let install = Effect::Install(self.destination.path.clone());
        [Effect::Draft(self), install]
    }
}

/// Files that change together.
#[derive(Default)]
pub struct Commit<'a> {
    pub results: Vec<NewFile<'a>>,
    /// The results that go to devices, each after its path.
    pub devices: Vec<(PathBuf, Vec<u8>)>,
    /// The copies and the entry of a history. They do no harm as long as no state links to them.
    pub additions: Vec<NewFile<'a>>,
    pub state: Option<NewFile<'a>>,
    /// What follows once the state is in place.
    pub sequel: Vec<Effect<'a>>,
}

impl<'a> Commit<'a> {
    /// Nothing is replaced before everything is drafted. The state comes last, so a rerun repeats whatever a kill has left undone.
    pub fn effects(self, duty: Duty) -> Vec<Effect<'a>> {
        let drafts = self.results.into_iter().map(NewFile::effects);
        let (mut effects, mut installs): (Vec<_>, Vec<_>) = drafts.map(<(_, _)>::from).unzip();
        effects.extend(self.additions.into_iter().flat_map(NewFile::effects));
        if let Some([draft, install]) = self.state.map(NewFile::effects) {
            effects.push(draft);
            installs.push(install);
        }
        if !installs.is_empty() || !self.devices.is_empty() {
            effects.push(Effect::CheckProcess);
        }
        let devices = self.devices.into_iter();
        effects.extend(devices.map(|(device, bytes)| Effect::Send { device, bytes }));
        // One rename cannot be cut in two.
        if installs.len() > 1 {
            effects.push(Effect::HoldSignals);
        }
        effects.extend(installs);
        effects.extend(self.sequel);
        effects.push(Effect::TickOff(duty));
        effects
    }
}
