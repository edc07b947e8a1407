//! Takes the results from the sides to their files, or in a dry run to stdout.

use super::{World, agreed};
use crate::describe::plan::{Delivery, Plan};
use crate::run::code_check;
use crate::run::machine::ended;
use crate::write::aligned;
use pasc_console::draft::{Draft, create_folder_of};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::say;
use pasc_console::target::whole_file;
use pasc_host::guard::Damaged;
use pasc_host::sides::twice;
use std::io::Write;

const BUFFER_BYTES: usize = 1 << 16;

/// A draft for each result that replaces a file. The others wait in memory until the run has succeeded.
pub(super) fn drafts(plans: &[Plan; 2]) -> Result<Vec<Option<Draft>>, Failed> {
    let [wanted, _] = twice("a result", |side| {
        let plan = &plans[side];
        let is_wanted = plan
            .results
            .iter()
            .map(|result| plan.delivery == Delivery::Commit && !result.is_device());
        Ok::<_, Failed>(Vec::from_iter(is_wanted))
    })?;
    let mut drafts = Vec::new();
    for (index, is_wanted) in wanted.into_iter().enumerate() {
        let paths = plans.each_ref().map(|plan| &*plan.results[index].path);
        let create = || {
            let result = &plans[0].results[index];
            result.protect(plans[0].replaces)?;
            create_folder_of(&result.path)?;
            let mut draft = Draft::create(paths, false)?;
            draft.model = result.predecessor.clone();
            Ok::<_, Failed>(draft)
        };
        drafts.push(is_wanted.then(create).transpose()?);
    }
    Ok(drafts)
}

impl World<'_> {
    #[inline]
    pub(super) fn write_full_buffers(&mut self) -> Result<(), Failed> {
        for index in 0..self.drafts.len() {
            if self.sides[0].results[index].printed.len() >= BUFFER_BYTES {
                self.write_result(index, false)?;
            }
        }
        Ok(())
    }

    /// Turns what the sides have printed for a result into the bytes of its file.
    pub(super) fn pack(&mut self, index: usize, is_last: bool) -> Result<(), Failed> {
        agreed(&mut self.sides, "a result", |side| {
            let result = &mut side.results[index];
            let packed = result.packer.pack(&mut result.printed, is_last);
            packed.map_err(|why| side.schedule.plan.results[index].unwritable(&why))
        })
    }

    fn write_result(&mut self, index: usize, is_last: bool) -> Result<(), Failed> {
        if is_last || self.drafts[index].is_some() {
            self.pack(index, is_last)?;
        }
        if let Some(draft) = &mut self.drafts[index] {
            let written = draft.write_all(&self.sides[0].results[index].printed);
            written.map_err(|error| draft.failed(&error))?;
            agreed(&mut self.sides, "a result", |side| {
                let result = &mut side.results[index];
                result.sum.add(&result.printed);
                result.printed.clear();
                Ok(())
            })?;
        }
        Ok(())
    }

    /// Hands the results over. The run must have reached its end without a failure.
    pub(super) fn deliver(&mut self) -> Result<(), Failed> {
        let delivery = agreed(&mut self.sides, "a result", |side| {
            let code = side.code();
            side.results
                .iter_mut()
                .for_each(|result| result.close(code));
            let plan = side.schedule.plan;
            Ok((
                plan.delivery,
                !side.results.is_empty() || plan.saves_state(),
            ))
        })?;
        match delivery {
            (Delivery::Withhold | Delivery::Keep, _) | (_, false) => Ok(()),
            (Delivery::Print, _) => self.print_results(),
            (Delivery::Commit, _) => self.commit(),
        }
    }

    fn take_result(&mut self, index: usize) -> Result<Vec<u8>, Failed> {
        agreed(&mut self.sides, "a result", |side| {
            Ok(std::mem::take(&mut side.results[index].printed))
        })
    }

    fn print_results(&mut self) -> Result<(), Failed> {
        for (index, result) in self.schedule().plan.results.iter().enumerate() {
            self.tell(format!("== {}", result.path.display()))?;
            agreed(&mut self.sides, "a result", |side| {
                let (result, channel) =
                    (&side.schedule.plan.results[index], &mut side.results[index]);
                let text = std::mem::take(&mut channel.printed);
                // A dry run fails where a real one would.
                if result.printing.packing.can_fail() {
                    channel
                        .packer
                        .pack(&mut text.clone(), true)
                        .map_err(|why| result.unwritable(&why))?;
                }
                side.stdout
                    .printed
                    .extend(match result.printing.is_aligned {
                        true => aligned(&String::from_utf8_lossy(&text)).into_bytes(),
                        false => text,
                    });
                Ok(())
            })?;
            self.pass_on()?;
        }
        self.flush()
    }

    fn commit(&mut self) -> Result<(), Failed> {
        if self.out.lock().is_closed() {
            return Err(Failed::io("stdout was closed before the run had ended"));
        }
        for machine in &mut self.machines {
            machine
                .vm
                .scrub(0..usize::MAX)
                .map_err(|failure| ended("the final state", &failure))?;
        }
        let mut devices = Vec::new();
        for (index, result) in self.schedule().plan.results.iter().enumerate() {
            self.write_result(index, true)?;
            match (&mut self.drafts[index], self.sides.last()) {
                (Some(draft), Some(side)) => {
                    draft.seal(&side.results[index].sum)?;
                    result.protect_numbered(&side.results[index].sum)?;
                }
                _ => devices.push((index, &result.path)),
            }
        }
        let saves_state = self
            .sides
            .iter()
            .any(|side| side.schedule.plan.saves_state());
        if saves_state {
            self.draft_state()?;
        }
        code_check::check()?;
        self.stop_if_interrupted()?;
        for (index, path) in devices {
            whole_file(path, &self.take_result(index)?)?;
        }
        for side in &self.sides {
            let is_written = side.results.iter().all(|result| result.printed.is_empty());
            let is_sound = !side.schedule.has_failed && side.code() == Code::Done;
            if !(side.schedule.is_complete() && is_sound && is_written) {
                return Err(Damaged("the end of the run").into());
            }
        }
        self.drafts.iter().flatten().try_for_each(Draft::install)?;
        if saves_state {
            self.install_state()?;
        }
        Ok(())
    }

    /// Asks the file system whether each result is in place, because a flipped bit can skip any step that led there.
    pub(super) fn confirm_results(&self) -> Result<(), Failed> {
        for plan in self.sides.iter().map(|side| side.schedule.plan) {
            for (index, result) in plan.results.iter().enumerate() {
                let is_in_place = match self.drafts.get(index) {
                    Some(Some(draft)) => draft.is_installed()?,
                    _ => plan.delivery != Delivery::Commit || result.is_device(),
                };
                if !is_in_place {
                    return Err(Damaged("a result").into());
                }
            }
        }
        Ok(())
    }

    /// Says which files are new.
    pub(super) fn report_results(&self) {
        let names = |is_new: bool| {
            let drafts = self.drafts.iter().flatten();
            let drafts = drafts.chain(self.commit.as_ref().map(|commit| &commit.state));
            let drafts = drafts.filter(|draft| draft.is_installed() == Ok(is_new));
            Vec::from_iter(drafts.map(|draft| draft.shown.as_str())).join(", ")
        };
        match (names(true).as_str(), names(false).as_str()) {
            ("", "") => {}
            (new, "") => say(format!("wrote {new}")),
            ("", old) => say(format!("note: did not write {old}")),
            (new, old) => say(format!(
                "note: wrote {new}, but not {old}; run the command again to finish"
            )),
        }
    }
}
