//! Lets a script go on after its steps are used up, for as long as it is in a `for` loop that will end in time at its present pace.

/// A script gets this part of its steps at a time.
const PORTIONS: u64 = 64;
/// How many loops may follow the first. An endless loop around a short one looks the same.
const MAX_LATER_LOOPS: u32 = 3;

#[derive(Clone, Copy)]
struct Sample {
    fuel: u64,
    rounds_left: f64,
}

#[derive(Default)]
pub(crate) struct Overtime {
    /// The fuel at which the script stops in any case.
    end_fuel: u64,
    portion: u64,
    /// The fuel when the last portion began.
    granted_at: Option<u64>,
    first: Option<Sample>,
    latest: Option<Sample>,
    later_loops: u32,
}

impl Overtime {
    pub(crate) fn new(steps: u64, end_fuel: u64) -> Overtime {
        Overtime {
            end_fuel,
            portion: steps / PORTIONS,
            ..Overtime::default()
        }
    }

    /// Returns further steps, if any. `rounds_left` is from the start of the last portion.
    pub(crate) fn grant(&mut self, fuel: u64, rounds_left: Option<f64>) -> Option<u64> {
        let steps = self.portion.min(fuel.saturating_sub(self.end_fuel));
        let is_on_course = match self.granted_at.replace(fuel) {
            Some(fuel) => self.follow(Sample {
                fuel,
                rounds_left: rounds_left?,
            }),
            None => true,
        };
        (steps > 0 && is_on_course).then_some(steps)
    }

    /// Returns whether the loop may still end in time.
    fn follow(&mut self, now: Sample) -> bool {
        if self.later_loops < MAX_LATER_LOOPS
            && self
                .latest
                .is_some_and(|before| now.rounds_left > before.rounds_left)
        {
            self.later_loops += 1;
            (self.first, self.latest) = (None, None);
        }
        let first = *self.first.get_or_insert(now);
        self.latest.replace(now).is_none_or(|before| {
            let steps_per_round =
                first.fuel.saturating_sub(now.fuel) as f64 / (first.rounds_left - now.rounds_left);
            now.rounds_left < before.rounds_left
                && now.rounds_left * steps_per_round
                    <= now.fuel.saturating_sub(self.end_fuel) as f64
        })
    }
}
