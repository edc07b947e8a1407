//! Injects one fault, and judges its outcome.
//!
//! After the fault, the run continues with the later inputs until it equals the reference run again, so
//! that a dormant fault is followed to the end of the trace.

use super::fault::OneFault;
use super::reference::{self, Reference, budget, start_watchdog};
use super::worker::catch_quietly;
use crate::framework::outcome::Outcome;
use crate::framework::outputs::{Outputs, compare, compare_record, frames, is_intact};
use crate::setup::error::CampaignError;
use crate::setup::settings::Happening;
use pasc_vm_probed::Value;
use pasc_vm_probed::probe::{Judged, Machine, session};
use pasc_vm_probed::process::Mode;

/// The word of a copy that counts its commits.
const EPOCH: usize = 1;

/// The machine under test. It goes back to a checkpoint of the reference run before each fault.
pub(crate) struct Subject<'r, M: Mode> {
    pub(crate) reference: &'r Reference<M>,
    pub(crate) machine: Machine<M>,
    /// Whether a fault or a panic may have changed constants, so that they must be restored too.
    dirty: bool,
    /// Faults whose place did not exist. Any such fault is a bug in the campaign.
    pub(crate) missed: u64,
}

/// What one run of an input led to.
enum End {
    Judged(Judged),
    Hung,
    Crashed,
}

impl<'r, M: Mode> Subject<'r, M> {
    pub(crate) fn new(reference: &'r Reference<M>) -> Result<Subject<'r, M>, CampaignError> {
        Ok(Subject {
            reference,
            machine: reference.workload.start::<M>()?,
            dirty: true,
            missed: 0,
        })
    }

    /// Injects a fault, and returns its outcome.
    pub(crate) fn run(
        &mut self,
        fault: &OneFault,
        happening: Happening,
        changes_constants: bool,
    ) -> Outcome {
        let (input, reference) = (fault.input, self.reference);
        let checkpoint = &reference.checkpoints[input];
        self.machine.take_back(checkpoint, self.dirty);
        self.dirty = changes_constants;
        let budget = budget(reference.steps[input]);
        let fault = OneFault {
            fault: reference.workload.within_model(input, fault.fault),
            ..*fault
        };
        session::inject(fault.plan(happening, budget));
        let end = self.handle(input);
        let (hung, missed) = session::injected();
        self.missed += u64::from(missed);
        let end = if hung { End::Hung } else { end };
        let outcome = self.judge(input, &end, budget);
        if matches!(end, End::Crashed) || outcome == Outcome::Crashed {
            self.dirty = true;
        }
        outcome
    }

    /// Gives a machine the inputs from one on, as if it had handled those before: whether all it
    /// gives, and the state at the end, are as in the right run.
    pub(crate) fn go_on(&mut self, machine: Machine<M>, first: usize) -> Outcome {
        self.machine = machine;
        self.dirty = true;
        let budget = budget(self.reference.points());
        let outcome = self.later(first, Outcome::Masked, budget);
        if outcome == Outcome::Masked && !self.copies_are_equal() {
            return Outcome::Latent;
        }
        outcome
    }

    fn handle(&mut self, input: usize) -> End {
        let given = self.reference.workload.inputs[input].input();
        catch_quietly(|| self.machine.handle(&given)).map_or(End::Crashed, End::Judged)
    }

    /// Whether the copies are equal to each other, and neither as before nor as after the input.
    fn is_torn(&self, input: usize) -> bool {
        let copies = self.machine.copies();
        copies.len() == 2
            && copies[0] == copies[1]
            && !self.is_like(input)
            && !self.is_like(input + 1)
    }

    /// Whether the copies are those of the checkpoint.
    fn is_like(&self, checkpoint: usize) -> bool {
        let right = self.reference.checkpoints[checkpoint].copies();
        self.machine
            .copies()
            .iter()
            .zip(right)
            .all(|(a, b)| same_words(a, b))
    }

    /// Whether both copies have seen as many commits as those of the checkpoint: the input was not
    /// committed, even if a part of it was written.
    fn is_at_epoch_of(&self, checkpoint: usize) -> bool {
        let right = self.reference.checkpoints[checkpoint].copies();
        let copies = self.machine.copies();
        copies
            .iter()
            .zip(right)
            .all(|(a, b)| a.get(EPOCH) == b.get(EPOCH))
            && self.reference.checkpoints[checkpoint + 1].copies()[0].get(EPOCH)
                != copies[0].get(EPOCH)
    }

    fn copies_are_equal(&self) -> bool {
        let copies = self.machine.copies();
        copies.windows(2).all(|pair| pair[0] == pair[1])
    }

    fn judge(&mut self, input: usize, end: &End, budget: u64) -> Outcome {
        let expected = &self.reference.ends[input];
        let judged = match end {
            End::Judged(judged) => judged,
            _ if self.is_torn(input) => return Outcome::Sdc,
            End::Hung => return Outcome::Hung,
            End::Crashed => return Outcome::Crashed,
        };
        match (judged, expected) {
            (Judged::Trap(_), _) => {
                if self.is_torn(input) {
                    Outcome::Sdc
                } else {
                    Outcome::Trapped
                }
            }
            (judged, expected) if judged == expected => {
                let leaked = matches!(judged, Judged::Done { outputs, .. } if !outputs.is_empty());
                self.after(input, Outcome::Masked, leaked, budget)
            }
            (
                Judged::Done { outputs, record },
                Judged::Done {
                    outputs: right,
                    record: right_record,
                },
            ) => {
                let leaked = frames(outputs).0.into_iter().any(is_intact);
                let outputs = compare(outputs, right);
                let record = compare_record(record, right_record);
                let so_far = match (outputs, record) {
                    (Outputs::Wrong, _) | (_, Outputs::Wrong) => return Outcome::Sdc,
                    (Outputs::Spoilt, _) | (_, Outputs::Spoilt) => Outcome::Exposed,
                    (Outputs::Fewer, _) | (_, Outputs::Fewer) => Outcome::Omitted,
                    (Outputs::Right, Outputs::Right) => Outcome::Masked,
                };
                self.after(input, so_far, leaked, budget)
            }
            // A handler ran that should not have: nothing of it may have left under a right CRC.
            (Judged::Done { outputs, record }, _) => {
                let leaked = frames(outputs).0.into_iter().any(is_intact) || is_intact(record);
                if leaked {
                    Outcome::Sdc
                } else {
                    self.after(input, Outcome::Exposed, false, budget)
                }
            }
            // A service would send this error to its caller.
            (Judged::Error(_), _) => Outcome::Sdc,
            (Judged::Unhandled | Judged::Refused(_), _) => {
                self.without(input, Outcome::Omitted, budget)
            }
        }
    }

    /// The input was handled, with these outputs; whether one of them left under a right CRC. What of
    /// the state, and of later outputs?
    fn after(&mut self, input: usize, so_far: Outcome, leaked: bool, budget: u64) -> Outcome {
        let reference = self.reference;
        if self
            .machine
            .is_same(&reference.checkpoints[input + 1], self.dirty)
        {
            return so_far;
        }
        let committed = self.is_like(input + 1);
        // In plain a wrong word of the only copy may be one that nobody reads.
        let doubled = self.machine.copies().len() == 2;
        if !committed && doubled && (self.copies_are_equal() || self.is_at_epoch_of(input)) {
            if leaked || self.copies_are_equal() && !self.is_like(input) {
                return Outcome::Sdc;
            }
            let lost = match so_far {
                Outcome::Exposed => Outcome::Exposed,
                _ => Outcome::Omitted,
            };
            return self.without(input, lost, budget);
        }
        let sleeping = if so_far == Outcome::Masked && !committed {
            Outcome::Latent
        } else {
            so_far
        };
        self.later(input + 1, sleeping, budget)
    }

    /// The input was not handled. The state must be as before, and later outputs as if it had never
    /// come.
    fn without(&mut self, input: usize, outcome: Outcome, budget: u64) -> Outcome {
        let reference = self.reference;
        let same = matches!(
            &reference.ends[input],
            Judged::Unhandled | Judged::Refused(_) | Judged::Error(_)
        );
        if !self.is_like(input) && self.copies_are_equal() {
            // Handled, and its outputs never left: a loss.
            if self.is_like(input + 1) {
                return self.later(input + 1, Outcome::OmittedCommitted, budget);
            }
            return Outcome::Sdc;
        }
        if same
            && self
                .machine
                .is_same(&reference.checkpoints[input + 1], self.dirty)
        {
            return outcome;
        }
        let Some(omission) = reference.without(input) else {
            return outcome;
        };
        match self.later_ends(input + 1, &omission.ends, outcome, false, budget) {
            Later::Settled(outcome) => outcome,
            Later::AtTheEnd(outcome) => {
                if self.is_wrong(&omission.last, omission.state.as_ref()) {
                    Outcome::Sdc
                } else {
                    outcome
                }
            }
        }
    }

    /// Continues with the inputs from `first` on, and compares them with the reference run.
    fn later(&mut self, first: usize, outcome: Outcome, budget: u64) -> Outcome {
        let reference = self.reference;
        let (ends, last) = (&reference.ends[first..], reference.ends.len());
        match self.later_ends(first, ends, outcome, true, budget) {
            Later::Settled(outcome) => outcome,
            Later::AtTheEnd(outcome) => {
                if self.is_wrong(&reference.checkpoints[last], reference.state.as_ref()) {
                    Outcome::Sdc
                } else {
                    outcome
                }
            }
        }
    }

    /// Goes on with the inputs from one on, which should end in this way.
    fn later_ends(
        &mut self,
        first: usize,
        ends: &[Judged],
        so_far: Outcome,
        converges: bool,
        budget: u64,
    ) -> Later {
        let mut outcome = so_far;
        let worse = |outcome: Outcome, other: Outcome| match outcome {
            Outcome::Masked | Outcome::Latent => other,
            outcome => outcome,
        };
        for (index, expected) in (first..).zip(ends) {
            start_watchdog(budget.max(reference::budget(self.reference.steps[index])));
            let end = self.handle(index);
            let (hung, _) = session::injected();
            let End::Judged(judged) = end else {
                self.dirty = true;
                return Later::Settled(outcome);
            };
            if hung {
                return Later::Settled(outcome);
            }
            match (&judged, expected) {
                (Judged::Trap(_), _) => return Later::Settled(outcome),
                (judged, expected) if judged == expected => {}
                (
                    Judged::Done { outputs, record },
                    Judged::Done {
                        outputs: right,
                        record: right_record,
                    },
                ) => match (
                    compare(outputs, right),
                    compare_record(record, right_record),
                ) {
                    (Outputs::Wrong, _) | (_, Outputs::Wrong) => {
                        return Later::Settled(Outcome::Sdc);
                    }
                    (Outputs::Spoilt, _) | (_, Outputs::Spoilt) => {
                        outcome = worse(outcome, Outcome::Exposed);
                    }
                    (Outputs::Fewer, _) | (_, Outputs::Fewer) => {
                        outcome = worse(outcome, Outcome::Omitted);
                    }
                    (Outputs::Right, Outputs::Right) => {}
                },
                (Judged::Done { outputs, .. }, _) => {
                    return Later::Settled(match compare(outputs, &[]) {
                        Outputs::Spoilt => worse(outcome, Outcome::Exposed),
                        _ => Outcome::Sdc,
                    });
                }
                (Judged::Error(_), _) => return Later::Settled(Outcome::Sdc),
                // A later message was lost: what follows on it is not known, but the state is.
                (Judged::Unhandled | Judged::Refused(_), _) => {
                    let wrong = converges && self.copies_are_equal() && !self.is_like(index);
                    return Later::Settled(if wrong {
                        Outcome::Sdc
                    } else {
                        worse(outcome, Outcome::Omitted)
                    });
                }
            }
            if converges
                && self
                    .machine
                    .is_same(&self.reference.checkpoints[index + 1], self.dirty)
            {
                return Later::Settled(outcome);
            }
        }
        Later::AtTheEnd(outcome)
    }

    /// The state as a value, if it can be read before the watchdog looks: a type that a fault made a
    /// part of itself has no end.
    fn state(&mut self) -> Option<Value> {
        let right = self.reference.checkpoints[self.reference.ends.len()].copies();
        start_watchdog(budget(right[0].len() as u64));
        let state = catch_quietly(|| self.machine.state());
        session::injected();
        state.flatten()
    }

    /// At the end: whether both copies agree on a state that is wrong, or the only copy holds one.
    fn is_wrong(&mut self, right: &Machine<M>, right_state: Option<&Value>) -> bool {
        let (copies, right) = (self.machine.copies(), right.copies());
        let same = copies.iter().zip(&right).all(|(a, b)| same_words(a, b));
        if same || !self.copies_are_equal() {
            return false;
        }
        copies.len() == 2 || self.state().as_ref() != right_state
    }
}

/// Whether two copies hold the same. Room that was reserved and not used is no difference: its words
/// are zeros that nobody owns.
pub(crate) fn same_words(a: &[u64], b: &[u64]) -> bool {
    let shared = a.len().min(b.len());
    let mut rest = a[shared..].iter().chain(&b[shared..]);
    a[..shared] == b[..shared] && rest.all(|word| *word == 0)
}

/// What became of the inputs that followed.
enum Later {
    /// Nothing further can come of the fault.
    Settled(Outcome),
    /// The last input was reached; the state is to be compared.
    AtTheEnd(Outcome),
}
