//! A fault drawn from all that can happen at a point.

use super::session::TURNS;
use super::visitor::{Change, Fault, Group, Place, Purpose, Visitor};
use crate::base::seeded::SplitMix64;

/// Draws a fault. Names are equally likely, whatever the number of places that have them: else most
/// faults would meet the program's tables.
pub(super) fn draw(reach: &mut dyn FnMut(&mut Visitor), seed: u64, phases: u32) -> Fault {
    let mut groups: Vec<Group> = Vec::new();
    reach(&mut Visitor::new(Purpose::List(&mut |group| {
        if group.count > 0 {
            groups.push(group);
        }
    })));
    let mut names: Vec<&'static str> = Vec::new();
    for group in &groups {
        if !names.contains(&group.name) {
            names.push(group.name);
        }
    }
    let mut random = SplitMix64(seed);
    let jumps = 2;
    let drawn = random.scaled(names.len() as u64 + jumps) as usize;
    let Some(name) = names.get(drawn) else {
        let runs = names.contains(&"wire") || names.contains(&"signature");
        return if runs && drawn > names.len() {
            Fault::Turn(random.scaled(u64::from(TURNS)) as u32)
        } else {
            Fault::Jump(random.scaled(u64::from(phases)) as u32)
        };
    };
    let named = || groups.iter().filter(|group| group.name == *name);
    let mut index = random.scaled(named().map(|group| group.count as u64).sum());
    for group in named() {
        if index < group.count as u64 {
            let place = Place {
                side: group.side,
                name,
                index: group.first + index as u32,
            };
            let bit = random.scaled(u64::from(group.bits)) as u8;
            return Fault::At(place, Change::Flip(bit));
        }
        index -= group.count as u64;
    }
    Fault::Jump(0)
}
