//! Receives a frame whose sender has an address of up to eight ASCII letters, as the records of a file do.
//!
//! It has the whole effect and cost of the general way in `receive.rs`, or gives up without any effect.

use super::Lane;
use crate::base::barrier::opaque;
use crate::base::error::Stop;
use crate::codec::frame::{CRC_BYTES, HEADER_BYTES};
use crate::codec::wire;
use crate::memory::state::StateCopy;
use crate::memory::{LANE, Memory, Role};
use crate::program::{HandlerKind, abi};
use crate::values::short;

const NOT_ASCII: u64 = u64::from_le_bytes([0x80; 8]);

impl Lane {
    #[inline(always)]
    pub(super) fn receive_usual_frame<R: Role>(
        &mut self,
        frame: &[u8],
        own: &StateCopy,
        other: &StateCopy,
    ) -> Option<Result<(), Stop>> {
        let (header, rest) = frame.split_first_chunk::<HEADER_BYTES>()?;
        let &[.., sender_bytes @ 1..=8, destination_bytes, 0, 0] = header else {
            return None;
        };
        let sender = first_bytes(rest, sender_bytes.into())?;
        let rest = rest.get(sender_bytes.into()..)?;
        let body = rest.get(destination_bytes.into()..rest.len().checked_sub(CRC_BYTES)?)?;
        let program = &self.constants.program;
        let memory = Memory::<R>::new(&mut self.work, &self.constants.limits, own, other);
        let (words, length) = short::string(memory, self.constants.own_address)?;
        if sender & NOT_ASCII != 0 || length != u64::from(destination_bytes) {
            return None;
        }
        let mut start = 0;
        for word in words {
            let count = (length - start).min(8);
            if *word != first_bytes(rest.get(start as usize..)?, count)? {
                return None;
            }
            // The barrier keeps this short loop from being unrolled.
            start = opaque(start + 8);
        }
        let message = program.find_fingerprint(u64::from_le_bytes(*header[8..].first_chunk()?))?;
        let record = program.message_record(message)?;
        let (older, block) = memory.quick_take(2, words.len() as u32)?;
        block.copy_from_slice(&[abi::header(sender_bytes.into(), 1), sender]);
        let sender = LANE | older.len() as u64;
        let decoded = wire::decode_body(memory, &program.types, record, body);
        Some(decoded.map(|decoded| {
            self.work.sender = sender;
            self.work.message = decoded;
            self.kind = Some(HandlerKind::Message(message));
        }))
    }
}

/// One to eight bytes as a word. `None` unless eight bytes are there.
#[inline(always)]
fn first_bytes(bytes: &[u8], count: u64) -> Option<u64> {
    let word = u64::from_le_bytes(*bytes.first_chunk()?);
    Some(word & u64::MAX.wrapping_shr(64_u64.wrapping_sub(8 * count) as u32))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::codec::frame::{Header, build};
    use crate::codec::input::Input;
    use crate::lane::LaneParts;
    use crate::lane::options::Options;
    use crate::memory::Paired;
    use crate::program::tests::program;
    use crate::program::types::{Field, Type, TypeTable};

    /// Returns whether the frame is a usual one.
    fn compare(own: &str, sender: &str, destination: &str, fuel: u64) -> bool {
        let mut types = TypeTable::default();
        let (name, ty) = ("n".to_owned(), types.intern(Type::Int).unwrap());
        let mut record = |fields| {
            let name = "R".to_owned();
            types.intern(Type::Record { name, fields }).unwrap()
        };
        let [empty, record] = [Vec::new(), vec![Field { name, ty }]].map(&mut record);
        let mut program = program(types, record);
        program.params_record = empty;
        let header = Header {
            fingerprint: program.types.fingerprint(record),
            incarnation: 0,
            number: 1,
            sender: sender.as_bytes(),
            destination: destination.as_bytes(),
        };
        let frame = build(&header, &[7; 8]).unwrap();
        let parts = LaneParts {
            program: &program,
            options: &Options::reproducible(own).sealed(),
        };
        type Received = Option<Result<(), Stop>>;
        let effects = |receive: &dyn Fn(&mut Lane, &StateCopy) -> Received| {
            let (mut lane, copy) = Lane::new(&parts, !0).unwrap();
            lane.memory::<Paired>(&copy, &copy).alloc_arena(50).unwrap();
            lane.enter(&Input::new(1, 0, &frame), &copy);
            lane.work.refuel(fuel);
            let result = receive(&mut lane, &copy);
            let Lane { work, kind, .. } = lane;
            let words = [work.sender, work.message, work.tally, work.fuel.left()];
            (result, (kind, words, work.local.words))
        };
        let usual = effects(&|lane, copy| lane.receive_usual_frame::<Paired>(&frame, copy, copy));
        let expected = effects(&|lane, copy| {
            let general = || lane.receive_any_frame::<Paired>(&frame, copy, copy);
            usual.0.is_some().then(general)
        });
        assert_eq!(usual, expected, "{own} {sender} {destination} {fuel}");
        usual.0.is_some()
    }

    #[test]
    fn a_usual_frame_has_the_general_effect_and_any_other_has_none() {
        let addresses = [
            "a",
            "file",
            "filé",
            "12345678",
            "123456789",
            "123456780",
            "a longer address",
            "a longer address.",
        ];
        let mut usual = 0;
        for own in addresses {
            for (sender, destination) in addresses
                .into_iter()
                .flat_map(|it| addresses.map(|other| (it, other)))
            {
                usual += [0, 2, 3, 100]
                    .into_iter()
                    .filter(|fuel| compare(own, sender, destination, *fuel))
                    .count();
            }
        }
        assert!(usual >= 3 * addresses.len(), "{usual}");
    }
}
