//! Damage at rest for campaigns with repair, so that each new fault meets a repair, or damage that is still there.
//!
//! A random word is seldom one that an input uses, so half of the inputs get damage in a word that they write.

use super::error::CampaignError;
use super::workload::Workload;
use pasc_vm::seeded::SplitMix64;
use pasc_vm_probed::probe::{Change, Fault, OldDamage, Place};
use pasc_vm_probed::process::Plain;
use std::collections::BTreeMap;

impl Workload {
    /// The same workload for a process that repairs and scrubs. Before most inputs, one bit of its state has flipped.
    pub fn with_repair(self, seed: u64) -> Result<Workload, CampaignError> {
        let mut random = SplitMix64(seed);
        let mut machine = self.start::<Plain>()?;
        let mut old_damage = BTreeMap::new();
        for input in &self.inputs {
            let before = machine.copies()[0].to_vec();
            machine.handle(&input.input());
            let after = machine.copies()[0];
            let written = (0..before.len()).filter(|word| before[*word] != after[*word]);
            let written: Vec<usize> = written.collect();
            let kind = random.below(8);
            let word = match kind {
                0 => continue,
                1..=5 if !written.is_empty() => {
                    written[random.below(written.len() as u64) as usize]
                }
                _ => random.below(before.len() as u64) as usize,
            };
            let damage = OldDamage {
                copy: random.below(2) as usize,
                word,
                in_checksum: kind == 1,
                bit: random.below(64) as u32,
            };
            old_damage.insert(input.ordinal, damage);
        }
        Ok(Workload {
            old_damage: Some(old_damage),
            ..self
        })
    }

    /// The bit that has flipped before the input with this ordinal.
    pub(crate) fn old_damage(&self, ordinal: u64) -> Option<OldDamage> {
        self.old_damage.as_ref()?.get(&ordinal).copied()
    }

    /// The same damage to both copies is outside the fault model, so a fault that would repeat the old damage in the other copy
    /// flips the bit next to it.
    pub(crate) fn within_model(&self, input: usize, fault: Fault) -> Fault {
        let (Some(old), Fault::At(place, change)) =
            (self.old_damage(self.inputs[input].ordinal), fault)
        else {
            return fault;
        };
        let twin = Place {
            side: 1 - old.copy as u8,
            name: "state",
            index: old.word as u32,
        };
        let bit = old.bit as u8;
        match place == twin && [Change::Twin, Change::Flip(bit)].contains(&change) {
            true => Fault::At(place, Change::Flip(bit ^ 1)),
            false => fault,
        }
    }
}
