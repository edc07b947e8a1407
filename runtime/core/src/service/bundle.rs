//! Packs the calls that a front has ready into a few `PascCalls`, so that the gateway runs one handler for many calls.

use crate::service::protocol::{self, Encode, PascCall, PascCalls, PascEntry};
use pasc_host::guard::{Damaged, twice};
use pasc_vm::frame::{Frame, MAX_ADDRESS_BYTES};
use pasc_vm::process::Outputs;

/// The gateway takes or refuses a bundle as a whole, so a bundle must be much smaller than the gateway's queue.
const MAX_CALLS: u64 = 256;
const MAX_BYTES: usize = 64 << 10;

/// What the calls of a bundle have in common. The gateway needs no more to tell reads from writes.
#[derive(PartialEq)]
struct Kind<'f> {
    front: &'f str,
    gateway: &'f str,
    fingerprint: u64,
    has_keys: bool,
}

struct Bundle<'f> {
    kind: Kind<'f>,
    count: u64,
    entries: Vec<u8>,
}

/// Bundles the calls among these frames, and leaves the others as they are. It does so twice, and checks their CRCs each time.
pub fn bundle(frames: &[u8]) -> Result<Vec<u8>, Damaged> {
    const NAME: &str = "a call of a replicated service";
    let [bundled, _] = twice(NAME, |_| bundle_once(frames).ok_or(Damaged(NAME)))?;
    Ok(bundled)
}

fn bundle_once(frames: &[u8]) -> Option<Vec<u8>> {
    let (mut bundles, mut out) = (Vec::<Bundle>::new(), Vec::new());
    for bytes in Outputs::new(frames) {
        let frame = Frame::parse(bytes).ok()?;
        let Some(entry) = entry_of(&frame) else {
            out.extend_from_slice(bytes);
            continue;
        };
        let kind = Kind {
            front: frame.sender,
            gateway: frame.destination,
            fingerprint: entry.fingerprint,
            has_keys: !entry.key.is_empty(),
        };
        match bundles.iter_mut().rfind(|it| it.kind == kind) {
            Some(open) if open.count < MAX_CALLS && open.entries.len() < MAX_BYTES => {
                open.count += 1;
                entry.encode(&mut open.entries);
            }
            _ => {
                // Most often, all calls are of one kind.
                let expected = if bundles.is_empty() { frames.len() } else { 0 };
                let mut entries = Vec::with_capacity(expected.min(MAX_BYTES));
                entry.encode(&mut entries);
                bundles.push(Bundle {
                    kind,
                    count: 1,
                    entries,
                });
            }
        }
    }
    for bundle in bundles {
        out.extend(bundle.to_frame()?);
    }
    Some(out)
}

/// Reads a `PascCall`, unless it is large or the gateway has to refuse it.
fn entry_of<'f>(frame: &Frame<'f>) -> Option<PascEntry<'f>> {
    let PascCall {
        id,
        version,
        caller,
        key,
        checksum,
        fingerprint,
        body,
    } = protocol::read_gateway_frame(frame)?;
    let front = frame.sender.as_bytes();
    let entry = PascEntry {
        front,
        id,
        version,
        caller,
        key,
        checksum,
        fingerprint,
        body,
    };
    let is_valid = (1..=MAX_ADDRESS_BYTES).contains(&entry.caller.len())
        && str::from_utf8(entry.caller).is_ok_and(|caller| !caller.starts_with('#'))
        && u8::try_from(entry.key.len()).is_ok();
    (is_valid && entry.body.len() < MAX_BYTES).then_some(entry)
}

impl Bundle<'_> {
    fn to_frame(&self) -> Option<Vec<u8>> {
        let calls = PascCalls {
            fingerprint: self.kind.fingerprint,
            has_keys: self.kind.has_keys,
            count: self.count,
            entries: &self.entries,
        };
        protocol::gateway_frame(&calls, self.kind.front, self.kind.gateway).ok()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::service::calls::Call;
    use crate::service::protocol::Decode;

    fn call(id: u64, fingerprint: u64, caller: &str, key: &[u8]) -> Vec<u8> {
        let call = Call {
            id,
            version: 0,
            caller: caller.to_owned(),
            key: key.to_vec(),
            checksum: 0,
            fingerprint,
            body: vec![7],
        };
        call.to_frame("shop1-http", "shop1-gateway").unwrap()
    }

    fn ids(bundle: &[u8]) -> Vec<u64> {
        let mut body = &Frame::parse(bundle).unwrap().body[9..];
        let (count, mut entries) = (
            u64::decode(&mut body).unwrap(),
            <&[u8]>::decode(&mut body).unwrap(),
        );
        (0..count)
            .map(|_| PascEntry::decode(&mut entries).unwrap().id)
            .collect()
    }

    #[test]
    fn only_calls_of_one_kind_share_a_bundle() {
        let calls = [
            call(1, 8, "ann", b""),
            call(2, 9, "ann", b""),
            call(3, 8, "ann", b"key"),
            call(4, 8, "bob", b""),
        ];
        let bundles = bundle(&calls.concat()).unwrap();
        assert!(
            Outputs::new(&bundles)
                .map(ids)
                .eq([vec![1, 4], vec![2], vec![3]])
        );
        let bundles = bundle(&calls[0].repeat(300)).unwrap();
        assert!(Outputs::new(&bundles).map(|it| ids(it).len()).eq([256, 44]));
    }

    #[test]
    fn invalid_calls_are_left_to_the_gateway() {
        for invalid in [
            call(1, 8, "#node", b""),
            call(1, 8, "", b""),
            call(1, 8, "ann", &[0; 256]),
        ] {
            assert_eq!(bundle(&invalid), Ok(invalid));
        }
    }

    #[test]
    fn a_damaged_call_does_not_get_a_new_crc() {
        let intact = call(1, 8, "ann", b"key");
        for bit in 0..8 * intact.len() {
            let mut damaged = intact.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert!(bundle(&damaged).unwrap_or_default().is_empty(), "bit {bit}");
        }
    }
}
