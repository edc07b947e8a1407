//! Moves the time of a service, and fires the timers that are due.

use super::budget::Work;
use super::{DAMAGED, OWN, Ran, Replica, Step, Stop, Turn, derive};
use crate::body::{Reader, Writer};
use crate::calls::Outcome;
use crate::schedule::{Backlog, Schedule, Setback, released};
use pasc_host::machine::Machine;
use pasc_host::revision::Revision;
use pasc_vm::timer::Setting;
use pasc_vm::{Program, Value};

/// How many timers fire before one entry of the log. The others wait for the next one.
const MOST_TIMERS: usize = 1_000;

/// The schedule of the active version's revision.
pub(super) enum Agenda {
    Released(released::Schedule),
    Current(Schedule),
}

impl Agenda {
    pub(super) fn take(&mut self, order: &[u8]) {
        match self {
            Agenda::Released(schedule) => schedule.take(order),
            Agenda::Current(schedule) => schedule.take(order),
        }
    }
}

/// Whether a switch between these programs leaves all timers as they are.
pub(super) fn keeps_timers(old: &Program, new: &Program) -> bool {
    let timers = |it: &Program| {
        Vec::from_iter(
            it.timers
                .iter()
                .map(|timer| (timer.name.clone(), it.types.fingerprint(timer.key))),
        )
    };
    let done = old.upgrade_steps().last().map_or(0, |it| it.number);
    timers(new).starts_with(&timers(old))
        && new
            .upgrade_steps()
            .iter()
            .all(|it| (1..=done).contains(&it.number))
}

impl Replica {
    pub(super) fn load_timers(&mut self, machine: &mut Machine) -> Result<(), String> {
        let armed = machine.armed_timers().map_err(|it| it.to_string())?;
        let mut failures = || match machine.variable("pasc_failures") {
            Ok(Some(Value::Bytes(bytes))) => Ok(bytes),
            other => other.map(|_| Vec::new()).map_err(|it| it.to_string()),
        };
        self.agenda = match self.names.unchecked().revision {
            Revision::SingleCalls => Agenda::Released(released::Schedule::new(&armed)),
            Revision::Batches => {
                Agenda::Current(Schedule::new(&armed, [&failures()?, &failures()?]))
            }
        };
        pasc_host::outputs::verify(&armed)
            .map(drop)
            .map_err(|it| it.to_string())
    }
}

fn setback_of(ran: &Ran) -> Option<Setback> {
    if ran.outcome == Outcome::Replied as u64 {
        return None;
    }
    let (text, lacks_room) = (
        String::from_utf8_lossy(&ran.results),
        ran.outcome == Outcome::Full as u64,
    );
    let reason = match Vec::from_iter(text.lines().take(2))[..] {
        _ if lacks_room => format!("waits until `{text}` has room for a message"),
        [code, place] => format!("keeps failing with {code} at {place}"),
        _ => "is due, but no handler takes it".to_owned(),
    };
    Some(Setback {
        reason,
        fuel: ran.fuel,
        lacks_room,
    })
}

impl Turn<'_> {
    pub(super) fn next_attempt(&mut self) -> Result<Option<(Setting, &[u8])>, Stop> {
        Ok(match &mut self.replica.agenda {
            Agenda::Released(schedule) => schedule.next(self.failed)?,
            Agenda::Current(schedule) => schedule.next()?.map(|(deadline, order)| {
                (
                    Setting {
                        deadline,
                        generation: 0,
                    },
                    order,
                )
            }),
        })
    }

    pub(super) fn backlog(&self) -> Backlog {
        match &self.replica.agenda {
            Agenda::Released(_) => Backlog::default(),
            Agenda::Current(schedule) => {
                schedule.backlog(self.machine.program(), *self.time.unchecked())
            }
        }
    }

    /// Acts on `PascAdvance`.
    pub(super) fn advance(&mut self, request: &[u8]) -> Result<(), Stop> {
        let [time, deadline, generation] = derive(request, |request| {
            let mut body = Reader(request.body);
            Some([
                body.int()?,
                body.int().unwrap_or(0),
                body.int().unwrap_or(0),
            ])
        })?;
        self.time.update(|own| *own = time.max(*own))?;
        self.failed = Setting {
            deadline,
            generation,
        };
        self.fire_until(time)
    }

    /// Acts on `PascWake`: a mailbox has room again.
    pub(super) fn wake(&mut self) -> Result<(), Stop> {
        if let Agenda::Current(schedule) = &mut self.replica.agenda {
            let failures = schedule.wake();
            self.keep_failures(failures)?;
        }
        self.fire_until(*self.time.get()?)
    }

    fn keep_failures(&mut self, failures: [Vec<u8>; 2]) -> Result<(), Stop> {
        let names = self.names();
        let [first, second] = failures.map(|it| {
            names.frame(
                names.failures,
                OWN.as_bytes(),
                &Writer::default().bytes(it).0,
            )
        });
        self.run_module(
            &first
                .filter(|it| Some(it) == second.as_ref())
                .ok_or(DAMAGED)?,
        )
        .map(drop)
    }

    fn fire_until(&mut self, time: u64) -> Result<(), Stop> {
        for _ in 0..MOST_TIMERS {
            let next = self
                .next_attempt()?
                .filter(|(attempt, _)| attempt.deadline <= time);
            let Some((attempt, order)) = next.map(|(attempt, order)| (attempt, order.to_vec()))
            else {
                break;
            };
            self.is_overdue = !self.commits;
            if self.is_overdue || self.is_spent(Work::Timers)? {
                break;
            }
            self.fire(attempt, &order)?;
        }
        Ok(())
    }

    fn fire(&mut self, attempt: Setting, order: &[u8]) -> Result<(), Stop> {
        let setback =
            setback_of(&self.run_program(Work::Timers, order, attempt, || Some(Vec::new()))?);
        match &mut self.replica.agenda {
            Agenda::Released(schedule) if setback.is_none() => schedule.complete(order),
            Agenda::Released(_) => self.failed = attempt,
            Agenda::Current(schedule) => {
                if let Some(failures) =
                    schedule.finish(order, *self.time.get()?, setback.as_ref())?
                {
                    self.keep_failures(failures)?;
                }
            }
        }
        Ok(())
    }

    /// Acts on `PascShift`.
    pub(super) fn shift(&mut self, request: &[u8]) -> Result<(), Stop> {
        let micros = || derive(request, |it| Reader(it.body).int().map(u64::cast_signed));
        let before = self.machine.last_input().1;
        self.given
            .records
            .extend(self.machine.shift_time(micros()?)?);
        let by = micros()?;
        self.time
            .update(|time| *time = time.saturating_add_signed(by))?;
        if self.machine.last_input().1 != before.saturating_add_signed(by) {
            return Err(DAMAGED.into());
        }
        if let Some(steps) = &mut self.replica.steps {
            steps.push(Step {
                call: None,
                time: *self.time.get()?,
                input: by.to_le_bytes().into(),
                commits: true,
            });
        }
        self.keep_failures(Default::default())?;
        Ok(self.replica.load_timers(self.machine)?)
    }
}
