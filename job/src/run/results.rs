//! Takes the results from the sides to their files, or in a dry run to stdout.

use super::effects::{Commit, NewFile, Streamed};
use super::machine::ended;
use super::side::Side;
use super::{World, agreed, apply, saving};
use crate::describe::plan::{Delivery, Plan, ResultFile};
use crate::write::aligned;
use pasc_console::draft::{Destination, Draft, real_disk};
use pasc_console::duties::{self, Duty};
use pasc_console::exit::{Code, Failed, twice_with_files};
use pasc_console::report::say;
use pasc_host::guard::Damaged;
use std::io::Write;

const BUFFER_BYTES: usize = 1 << 16;

/// A draft for each result that replaces a file. The others wait in memory until the run has succeeded.
pub(super) fn drafts(plans: &[Plan; 2]) -> Result<Vec<Option<Draft>>, Failed> {
    let [first, second] = twice_with_files("a result", |side| {
        let plan = &plans[side];
        let destination = |result: &ResultFile| {
            if plan.delivery != Delivery::Commit || result.is_device() {
                return Ok(None);
            }
            result.protect(plan.replaces)?;
            Ok(Some(result.destination()))
        };
        plan.results
            .iter()
            .map(destination)
            .collect::<Result<Vec<_>, _>>()
    })?;
    let create =
        |(first, second): (&Option<Destination>, &Option<Destination>)| match (first, second) {
            (Some(first), Some(second)) => {
                Draft::create_with_folder(&real_disk()?, [first, second]).map(Some)
            }
            (None, None) => Ok(None),
            _ => Err(Damaged("a result").into()),
        };
    first.iter().zip(&second).map(create).collect()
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
        let (delivery, has_files) = agreed(&mut self.sides, "a result", |side| {
            let code = side.code();
            side.results
                .iter_mut()
                .for_each(|result| result.close(code));
            let plan = side.schedule.plan;
            Ok((plan.delivery, plan.has_files()))
        })?;
        match delivery {
            Delivery::Commit if has_files => return self.commit(),
            Delivery::Print if has_files => self.print_results()?,
            _ => {}
        }
        let sides = self.first_and_last();
        duties::tick_off_if(Duty::Results, |index| sides[index].has_no_results_left());
        Ok(())
    }

    fn print_results(&mut self) -> Result<(), Failed> {
        for (index, result) in self.schedule().plan.results.iter().enumerate() {
            self.tell(format!("== {}", result.path.display()))?;
            agreed(&mut self.sides, "a result", |side| {
                let (result, channel) =
                    (&side.schedule.plan.results[index], &mut side.results[index]);
                if side.schedule.plan.delivery != Delivery::Print {
                    return Err(Damaged("a result").into());
                }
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
        for index in 0..self.drafts.len() {
            self.write_result(index, true)?;
        }
        let saves_state = self
            .sides
            .iter()
            .any(|side| side.schedule.plan.saves_state());
        let concluded = saves_state.then(|| self.conclude()).transpose()?;
        let concluded = concluded.as_ref();
        let open = self
            .drafts
            .iter_mut()
            .flatten()
            .chain(&mut self.lock)
            .collect();
        let sides = &mut self.sides;
        let applied = apply(open, |index| {
            // In `plain` mode, one side stands for both.
            let last = sides.len() - 1;
            let side = &mut sides[index.min(last)];
            let plan = side.schedule.plan;
            let mut commit = Commit::default();
            if plan.saves_state() {
                let (saved, runs) = concluded.ok_or(Damaged("the new state"))?;
                commit = saving::commit(plan, &runs[index], saved.of_side(index))?;
            }
            side.add_results(&mut commit)?;
            Ok(commit.effects(Duty::Results))
        });
        applied.map_err(|failed| match failed.code {
            Code::Undecided => self.interrupted(),
            _ => failed,
        })
    }

    /// Says which files are new.
    pub(super) fn report_results(&self) {
        let names = |is_new: bool| {
            let drafts = self.drafts.iter().flatten();
            let drafts = drafts.chain(&self.lock);
            let drafts = drafts.filter(|draft| draft.is_installed() == Ok(is_new));
            Vec::from_iter(drafts.map(|draft| draft.path().to_string_lossy())).join(", ")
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

impl Side<'_> {
    /// A result that has no draft is still in memory.
    fn add_results(&self, commit: &mut Commit) -> Result<(), Failed> {
        self.require_completion()?;
        let plan = self.schedule.plan;
        if plan.delivery != Delivery::Commit {
            return Err(Damaged("a result").into());
        }
        for (result, channel) in plan.results.iter().zip(&self.results) {
            if !channel.packer.is_finished() {
                return Err(Damaged("a result").into());
            }
            if result.is_device() {
                commit
                    .devices
                    .push((result.path.clone(), channel.printed.clone()));
                continue;
            }
            let mut sum = channel.sum.clone();
            sum.add(&channel.printed);
            result.protect_numbered(&sum)?;
            commit
                .results
                .push(NewFile::new(result.destination(), Streamed(sum)));
        }
        Ok(())
    }

    /// Whether a run that commits nothing has printed what it should.
    fn has_no_results_left(&self) -> bool {
        let plan = self.schedule.plan;
        match plan.delivery {
            Delivery::Commit => !plan.has_files(),
            Delivery::Print => self.results.iter().all(|result| result.printed.is_empty()),
            Delivery::Withhold | Delivery::Keep => true,
        }
    }
}
