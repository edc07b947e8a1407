//! The one routine that changes the files of a job.
//!
//! Both sides must list the same [effects](Effect). The routine carries out one at a time, from the first side's list. Each side then
//! checks the outcome against its own list, and only then names its next effect. So a fault in this code can stop a commit, but cannot
//! leave a step out or change one unnoticed.

use super::code_check;
use super::effects::Effect;
use pasc_console::draft::{Disk, Draft, real_disk, rename, sync_folder_of};
use pasc_console::exit::{Code, Failed, twice_with_files};
use pasc_console::held_signals::HeldSignals;
use pasc_console::report::say;
use pasc_console::sum::Sum;
use pasc_console::target::Target;
use pasc_console::{duties, interrupt};
use pasc_host::guard::Damaged;
use std::io::ErrorKind;
use std::path::Path;

const DAMAGED: Damaged = Damaged("a result");

/// `open` are the drafts that the command already holds, and `list` gives the effects of a side.
pub fn apply<'e>(
    open: Vec<&mut Draft>,
    list: impl FnMut(usize) -> Result<Vec<Effect<'e>>, Failed> + Send,
) -> Result<(), Failed> {
    apply_on(&real_disk, open, list)
}

/// Like [`apply`], on any file system. A list without files needs none.
pub fn apply_on<'e>(
    disk: &(dyn Fn() -> Result<Disk, Failed> + Sync),
    open: Vec<&mut Draft>,
    list: impl FnMut(usize) -> Result<Vec<Effect<'e>>, Failed> + Send,
) -> Result<(), Failed> {
    let lists = twice_with_files(DAMAGED.0, list)?;
    let mut held = None;
    let mut files = Files {
        disk,
        open,
        created: Vec::new(),
        sent: None,
    };
    let mut sides = lists.each_ref().map(|list| list.iter().peekable());
    while let [Some(first), Some(second)] = sides.each_mut().map(|side| side.peek().copied()) {
        if *first == Effect::HoldSignals {
            held.get_or_insert_with(HeldSignals::begin);
        }
        files.carry_out([first, second])?;
        twice_with_files(DAMAGED.0, |side| {
            files.check(side, sides[side].next().ok_or(DAMAGED)?)
        })?;
        if let Effect::Install(path) = first {
            // A commit can have more files than a process can keep open.
            files.created.retain(|draft| draft.path() != path);
        }
    }
    if sides.iter_mut().any(|side| side.peek().is_some()) {
        return Err(DAMAGED.into());
    }
    Ok(())
}

struct Files<'f, 'd> {
    disk: &'f (dyn Fn() -> Result<Disk, Failed> + Sync),
    open: Vec<&'d mut Draft>,
    created: Vec<Draft>,
    /// The bytes that last went to a device.
    sent: Option<Sum>,
}

impl Files<'_, '_> {
    fn draft(&mut self, path: &Path) -> Result<&mut Draft, Damaged> {
        let open = self.open.iter_mut().map(|draft| &mut **draft);
        let found = open
            .chain(&mut self.created)
            .find(|draft| draft.path() == path);
        found.ok_or(DAMAGED)
    }

    fn carry_out(&mut self, effects: [&Effect; 2]) -> Result<(), Failed> {
        let unwritable = |path: &Path, error| Failed::write(path.display(), &error);
        match effects {
            [Effect::Draft(file), Effect::Draft(other)] => {
                if self.draft(&file.destination.path).is_err() {
                    let destinations = [&file.destination, &other.destination];
                    self.created
                        .push(Draft::create_with_folder(&(self.disk)()?, destinations)?);
                }
                let draft = self.draft(&file.destination.path)?;
                file.content.write(draft)?;
                draft.sync()
            }
            [Effect::Install(path), Effect::Install(_)] => self.draft(path)?.install(),
            [
                Effect::Rename { from, to },
                Effect::Rename {
                    from: other_from,
                    to: other_to,
                },
            ] => self.rename([from, to], [other_from, other_to]),
            [Effect::SyncFolderOf(path), Effect::SyncFolderOf(_)] => {
                sync_folder_of(&(self.disk)()?, path)
            }
            [Effect::Remove(path), Effect::Remove(_)] => (self.disk)()?
                .remove(path)
                .map_err(|error| unwritable(path, error)),
            [
                Effect::Send { device, bytes },
                Effect::Send { bytes: other, .. },
            ] => {
                let mut target = Target::create(device)?;
                target.write_both([bytes, other])?;
                target.finish()?;
                self.sent = Some(Sum::of(bytes));
                Ok(())
            }
            [Effect::Say(text), Effect::Say(_)] => {
                say(text);
                Ok(())
            }
            [Effect::CheckProcess, Effect::CheckProcess] => {
                code_check::check()?;
                if interrupt::is_requested() {
                    return Err(Failed::new(Code::Undecided, "interrupted"));
                }
                Ok(())
            }
            [Effect::HoldSignals, Effect::HoldSignals]
            | [Effect::TickOff(_), Effect::TickOff(_)] => Ok(()),
            _ => Err(DAMAGED.into()),
        }
    }

    #[inline(never)]
    fn rename(&self, first: [&Path; 2], second: [&Path; 2]) -> Result<(), Failed> {
        let [_, to] = first;
        match rename(&(self.disk)()?, first, second) {
            // Another command may have been faster.
            Err(error) if error.kind() == ErrorKind::NotFound && self.exists(to)? => Ok(()),
            renamed => renamed.map_err(|error| Failed::write(to.display(), &error)),
        }
    }

    /// Asks the file system whether an effect has happened, as one side has meant it.
    fn check(&mut self, side: usize, effect: &Effect) -> Result<(), Failed> {
        let has_happened = match effect {
            Effect::Draft(file) if side == 1 => {
                let draft = self.draft(&file.destination.path)?;
                return draft.confirm(|bytes| file.content.is_in(bytes));
            }
            Effect::Install(path) => self.draft(path)?.is_installed()?,
            Effect::Rename { to, .. } => self.exists(to)?,
            Effect::Remove(path) => !self.exists(path)?,
            Effect::Send { bytes, .. } => {
                self.sent.as_ref().map(Sum::value) == Some(Sum::of(bytes).value())
            }
            Effect::TickOff(duty) => {
                duties::tick_off(side, *duty);
                true
            }
            Effect::Draft(_)
            | Effect::SyncFolderOf(_)
            | Effect::Say(_)
            | Effect::CheckProcess
            | Effect::HoldSignals => true,
        };
        if !has_happened {
            return Err(DAMAGED.into());
        }
        Ok(())
    }

    fn exists(&self, path: &Path) -> Result<bool, Failed> {
        match (self.disk)()?.metadata(path) {
            Ok(_) => Ok(true),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
            Err(error) => Err(Failed::read(path.display(), &error)),
        }
    }
}
