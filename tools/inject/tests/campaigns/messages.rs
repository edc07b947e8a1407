//! Frames that are damaged, repeated or misdirected on their way between processes.

use crate::workloads::own_program;
use pasc_inject::{Check, ModeName, run_messages};

#[test]
fn a_damaged_frame_is_refused_because_of_its_checksum() {
    let workload = own_program("mixed");
    let report = run_messages(&workload, ModeName::Hardened, &[]).unwrap();
    assert_eq!(report.counts.sdc, 0, "{:?}", report.sdc_list);
    assert!(report.counts.omitted > 0);
    let unchecked = run_messages(&workload, ModeName::Hardened, &[Check::FrameCrc]).unwrap();
    assert!(unchecked.counts.sdc > 0);
}
