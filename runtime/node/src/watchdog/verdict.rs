//! Decides whether a thread hangs, from one look at it after another.
//!
//! Elapsed time proves nothing on a loaded machine. A thread that makes no progress hangs once it has been found asleep
//! often enough, or has used more processor time than its work can take.

use super::system::{Activity, Sample};
use std::time::Duration;

/// The time between two looks.
pub(super) const PERIOD: Duration = Duration::from_millis(250);
/// For how long a thread with work may sleep, and how many looks that takes.
const MAX_SECONDS: u32 = 10;
const MAX_SLEEPS: u32 = MAX_SECONDS * 1000 / PERIOD.as_millis() as u32;
/// A thread that has used this much between two looks was not asleep all the time.
const AWAKE_TIME: Duration = Duration::from_millis(100);
/// A virtual machine may charge the time for which it was suspended to the thread that was running.
const MAX_TIME_PER_LOOK: Duration = Duration::from_secs(1);
/// A thread that has read or written this much has made progress.
const PROGRESS_BYTES: u64 = 16 << 20;
/// The scheduler leaves a thread that computes on its processor for longer than this, on average over this many turns.
const SHORTEST_TURN: Duration = Duration::from_micros(100);
const MIN_TURNS: u32 = 1000;

/// What a thread that gives no sign of life is doing.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum State {
    Computing,
    /// For something that is allowed to take any time.
    Waiting,
    /// It may be waiting for a thread that is judged by itself.
    Excused,
    Asleep,
}

impl State {
    /// `may_block` says whether the thread's work includes calls that wait.
    pub(super) fn of(activity: Activity, may_block: bool) -> State {
        match activity {
            Activity::Running => State::Computing,
            Activity::Disk => State::Waiting,
            Activity::Call if may_block => State::Waiting,
            Activity::Call | Activity::Lock | Activity::Parked => State::Asleep,
        }
    }
}

/// What a thread has done since it last made progress.
#[derive(Default)]
pub(super) struct Stall {
    first: Option<Sample>,
    last: Option<Sample>,
    computed: Duration,
    sleeps: u32,
}

impl Stall {
    /// Whether the thread gives up the processor as soon as it has it, as one does that polls a damaged queue. On a loaded
    /// machine, it would take many minutes to use up its allowance.
    pub(super) fn only_yields(&self, sample: Sample) -> bool {
        self.first.is_some_and(|first| {
            let [sleeps, turns] =
                [0, 1].map(|it| sample.switches[it].saturating_sub(first.switches[it]));
            let turns = u32::try_from(turns).unwrap_or(u32::MAX);
            let used = sample.processor_time.saturating_sub(first.processor_time);
            sleeps == 0 && turns >= MIN_TURNS && used < SHORTEST_TURN * turns
        })
    }

    /// Says how the thread hangs, if it does. Its work may take `allowance` of processor time.
    pub(super) fn judge(
        &mut self,
        state: State,
        sample: Sample,
        allowance: Duration,
    ) -> Option<String> {
        let is_same = |first: Sample| sample.bytes.abs_diff(first.bytes) < PROGRESS_BYTES;
        if !self.first.is_some_and(is_same) {
            *self = Stall {
                first: Some(sample),
                ..Stall::default()
            };
        }
        let last = self.last.replace(sample).unwrap_or(sample);
        let mut used = sample.processor_time.saturating_sub(last.processor_time);
        if sample.activity == Activity::Lock {
            used += sample.helper_time.saturating_sub(last.helper_time);
        }
        if matches!(state, State::Computing | State::Asleep) {
            self.computed += used.min(MAX_TIME_PER_LOOK);
        }
        match state {
            State::Excused => {}
            State::Asleep if used < AWAKE_TIME => self.sleeps += 1,
            State::Computing if used < AWAKE_TIME => {}
            _ => self.sleeps = 0,
        }
        if self.sleeps >= MAX_SLEEPS {
            return Some(format!("slept for {MAX_SECONDS} s although it had work"));
        }
        let seconds = self.computed.as_secs();
        (self.computed > allowance).then(|| format!("computed for {seconds} s without progress"))
    }
}

/// The loop's wait for a job that it has given to another thread.
#[derive(Default)]
pub(super) struct Wait {
    job: u64,
    empty_rests: u64,
    idle_ticks: u32,
}

impl Wait {
    /// Whether the thread keeps finding its queue empty. Only the loop's own ticks count: during a long handler, the thread
    /// is idle because it has done the job, and its answer is still unread.
    pub(super) fn is_in_vain(&mut self, job: u64, empty_rests: u64) -> bool {
        self.idle_ticks = match job == self.job {
            true => self.idle_ticks + u32::from(empty_rests > self.empty_rests),
            false => 0,
        };
        (self.job, self.empty_rests) = (job, empty_rests);
        self.idle_ticks > MAX_SECONDS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_job_is_a_hang_but_long_handlers_and_slow_jobs_are_not() {
        let mut wait = Wait::default();
        for job in 0..50 {
            assert!(!wait.is_in_vain(job, 0) && !wait.is_in_vain(job, 60));
        }
        assert!((0..50).all(|_| !wait.is_in_vain(50, 0)));
        assert_eq!((0..50).find(|&rests| wait.is_in_vain(51, rests)), Some(11));
    }

    /// After how many looks a thread hangs that repeats these states, each with its milliseconds on a processor.
    fn looks_until_hang(pattern: &[(State, u64)], bytes_per_look: u64) -> Option<usize> {
        let mut stall = Stall::default();
        let mut sample = Sample {
            id: 0,
            activity: Activity::Running,
            processor_time: Duration::ZERO,
            helper_time: Duration::ZERO,
            bytes: 0,
            switches: [0; 2],
        };
        pattern
            .iter()
            .cycle()
            .take(100_000)
            .position(|(state, ms)| {
                sample.processor_time += Duration::from_millis(*ms);
                sample.bytes += bytes_per_look;
                let allowance = Duration::from_secs(5);
                stall.judge(*state, sample, allowance).is_some()
            })
    }

    #[test]
    fn yielding_differs_from_computing_and_from_short_calls() {
        let sample = |ms, switches| Sample {
            id: 0,
            activity: Activity::Running,
            processor_time: Duration::from_millis(ms),
            helper_time: Duration::ZERO,
            bytes: 0,
            switches,
        };
        let mut stall = Stall::default();
        stall.judge(State::Computing, sample(500, [70, 9000]), Duration::MAX);
        assert!(stall.only_yields(sample(530, [70, 11_000])));
        assert!(!stall.only_yields(sample(2500, [70, 11_000])));
        assert!(!stall.only_yields(sample(530, [5000, 11_000])));
        assert!(!stall.only_yields(sample(500, [70, 9010])));
    }

    #[test]
    fn only_sleep_and_wasted_processor_time_count() {
        use State::{Asleep, Computing, Waiting};
        assert_eq!(looks_until_hang(&[(Asleep, 0)], 0), Some(39));
        assert_eq!(
            looks_until_hang(&[(Computing, 0), (Asleep, 0)], 0),
            Some(79)
        );
        assert_eq!(looks_until_hang(&[(Computing, 250)], 0), Some(21));
        // A tenth of a processor makes the same spin last ten times as long.
        assert_eq!(looks_until_hang(&[(Computing, 25)], 0), Some(201));
        assert_eq!(looks_until_hang(&[(Computing, 0)], 0), None);
        assert_eq!(looks_until_hang(&[(Waiting, 1), (Asleep, 0)], 0), None);
        assert_eq!(looks_until_hang(&[(Computing, 250)], 1 << 20), None);
    }
}
