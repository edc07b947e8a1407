//! A single fault, and its name in reports and for `--replay`.

use crate::setup::settings::Happening;
use pasc_vm_probed::probe::session::{Plan, TURNS};
use pasc_vm_probed::probe::{Change, Fault, Place};
use std::fmt;

/// A fault, and when it happens.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OneFault {
    /// The number of the input, 0 for the first.
    pub input: usize,
    /// The step of the input.
    pub step: u64,
    /// What happens there.
    pub fault: Fault,
    /// A second fault in the same input, with its step.
    pub second: Option<(u64, Fault)>,
}

impl OneFault {
    /// The step of the last fault.
    pub(crate) fn last_step(&self) -> u64 {
        self.second
            .map_or(self.step, |(step, _)| step.max(self.step))
    }

    /// The plan for the machine, which counts as hung after `budget` steps.
    pub(crate) fn plan(&self, happening: Happening, budget: u64) -> Plan {
        let (mut first, mut second) = ((self.step, self.fault), self.second);
        if let Some(other) = &mut second
            && other.0 < first.0
        {
            std::mem::swap(&mut first, other);
        }
        let mut faults = vec![first.1];
        if let Some((step, other)) = second
            && step == first.0
        {
            // A change of memory must come before a jump.
            let place = usize::from(matches!(first.1, Fault::At(..)));
            faults.insert(place, other);
            second = None;
        }
        if happening == Happening::Both
            && let Fault::At(place, change) = self.fault
            && place.side < 2
        {
            let side = 1 - place.side;
            faults.push(Fault::At(Place { side, ..place }, change));
        }
        Plan {
            step: first.0,
            faults,
            again: happening == Happening::Stuck,
            second,
            budget,
        }
    }
}

/// Writes the name that [`parse_fault`] reads.
impl fmt::Display for OneFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (input, step) = (self.input + 1, self.step);
        write!(f, "{input}:{step}:{}", fault_name(self.fault))?;
        match self.second {
            Some((step, second)) => write!(f, "+{step}:{}", fault_name(second)),
            None => Ok(()),
        }
    }
}

/// A fault in the words of `--replay`: `PLACE:flip:BIT`, `PLACE:set:VALUE`, `PLACE:twin`, `jump:PHASE`,
/// `turn:TURN`.
pub fn fault_name(fault: Fault) -> String {
    match fault {
        Fault::At(place, change) => {
            let Place { side, name, index } = place;
            let side = ["a", "b", "-"][usize::from(side.min(2))];
            match change {
                Change::Flip(bit) => format!("{side}.{name}[{index}]:flip:{bit}"),
                Change::Set(value) => format!("{side}.{name}[{index}]:set:{value:#x}"),
                Change::Twin => format!("{side}.{name}[{index}]:twin"),
            }
        }
        Fault::Jump(phase) => format!("jump:{phase}"),
        Fault::Turn(turn) => format!("turn:{turn}"),
        Fault::Drawn { seed, .. } => format!("drawn:{seed}"),
        Fault::Trap => "trap".to_owned(),
        Fault::Error => "error".to_owned(),
    }
}

/// Reads `INPUT:STEP:FAULT`, where the fault is `SIDE.NAME[INDEX]:flip:BIT`, `…:set:VALUE`, `…:twin` or
/// `jump:PHASE` or `turn:TURN`: the input, 1 for the first, the step and the fault. `+STEP:FAULT` may
/// follow, a second fault in the same input. The error is a sentence.
pub fn parse_fault(text: &str) -> Result<OneFault, String> {
    let read = || {
        let (input, rest) = text.split_once(':')?;
        let (first, second) = match rest.split_once('+') {
            Some((first, second)) => (first, Some(second)),
            None => (rest, None),
        };
        let (step, fault) = parse_step(first)?;
        let second = match second {
            Some(second) => Some(parse_step(second)?),
            None => None,
        };
        let input = input.parse::<usize>().ok()?.checked_sub(1)?;
        Some(OneFault {
            input,
            step,
            fault,
            second,
        })
    };
    read().ok_or_else(|| {
        format!(
            "`{text}` is not a fault; expected for example `1:20:a.register[0]:flip:3`, \
             `1:20:b.position[0]:set:0x10` or `1:20:jump:5`"
        )
    })
}

/// Reads `STEP:FAULT`.
fn parse_step(text: &str) -> Option<(u64, Fault)> {
    let parts: Vec<&str> = text.split(':').collect();
    let fault = match parts[1..] {
        ["jump", phase] => Fault::Jump(phase.parse().ok()?),
        ["turn", turn] => Fault::Turn(turn.parse().ok().filter(|turn| *turn < TURNS)?),
        [place, ref change @ ..] => Fault::At(parse_place(place)?, parse_change(change)?),
        [] => return None,
    };
    Some((parts[0].parse().ok()?, fault))
}

fn parse_change(parts: &[&str]) -> Option<Change> {
    match parts {
        ["flip", bit] => {
            let bit = u8::try_from(number(bit)?).ok()?;
            (bit < 64).then_some(Change::Flip(bit))
        }
        ["set", value] => Some(Change::Set(number(value)?)),
        ["twin"] => Some(Change::Twin),
        _ => None,
    }
}

fn number(text: &str) -> Option<u64> {
    match text.strip_prefix("0x") {
        Some(digits) => u64::from_str_radix(digits, 16).ok(),
        None => text.parse().ok(),
    }
}

fn parse_place(text: &str) -> Option<Place> {
    let (side, rest) = text.split_once('.')?;
    let side = ["a", "b", "-"].iter().position(|known| *known == side)? as u8;
    let (name, index) = rest.strip_suffix(']')?.rsplit_once('[')?;
    let index = index.parse().ok()?;
    // Names are those of the program's text for the rest of its run: there is one fault to replay.
    let name: &'static str = Box::leak(name.to_owned().into_boxed_str());
    Some(Place { side, name, index })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_report_names_is_read_back() {
        for text in [
            "a.register[7]:flip:63",
            "b.state[200]:set:0x1f",
            "-.output[3]:flip:0",
            "a.fuel[0]:twin",
            "jump:12",
            "turn:2",
        ] {
            for text in [format!("3:41:{text}"), format!("3:41:{text}+7:{text}")] {
                let fault = parse_fault(&text).unwrap_or_else(|e| panic!("{e}"));
                assert_eq!((fault.input, fault.step), (2, 41));
                assert_eq!(fault.to_string(), text);
            }
        }
    }

    #[test]
    fn anything_else_is_refused() {
        for text in [
            "",
            "1",
            "1:2",
            "1:2:x",
            "1:2:a.x[0]:flip:64",
            "1:2:c.x[0]:flip:1",
            "1:2:a.x[0]:twin:1",
            "1:2:jump:x",
            "1:2:turn:5",
            "1:2:a.x[0]:flip:1:2",
            "x:2:jump:1",
            "0:2:jump:1",
            "1:2:jump:1+",
            "1:2:jump:1+3:jump:1+4:jump:1",
        ] {
            assert!(parse_fault(text).is_err(), "{text}");
        }
    }
}
