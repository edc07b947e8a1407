//! What a stop leaves behind: a trap or a runtime error is forced at every point of every message, in
//! every phase and between any two writes.

use crate::short_or_full;
use crate::workloads::{EXAMPLES, example};
use pasc_inject::{ModeName, force_stops};

/// Before the first log is applied the state is as it was, bit for bit. Inside of apply the copies
/// differ to be seen: their epochs or their words. After it both hold the commit.
#[test]
#[ignore = "second tier: slow"]
fn a_stop_before_apply_leaves_the_state_and_one_inside_shows() {
    for name in short_or_full(&["counter", "lease", "lww-store"][..], &EXAMPLES) {
        let stops = force_stops(&example(name), ModeName::Hardened).unwrap();
        let mut inside = 0;
        for stop in &stops {
            let (input, point, site, left) = (stop.input, stop.point, stop.site, stop.left);
            let expected: &[&str] = match site {
                "apply" => &["before", "unequal"],
                "apply_b" => &["unequal"],
                "hand_out_record" | "hand_out" | "emit" => &["after"],
                _ => &["before"],
            };
            let right = expected.contains(&left);
            assert!(
                right,
                "{name}, input {input}, point {point} ({site}): {left}"
            );
            inside += u32::from(left == "unequal");
        }
        assert!(
            stops.len() > 2_000 && inside > 20,
            "{name}: {} stops, {inside} inside",
            stops.len()
        );
    }
}
