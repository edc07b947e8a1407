use super::writer::Receipt;
use super::{Batch, Durability, Entry, Failed, Halt, Journal};

#[test]
fn outputs_leave_only_on_a_receipt_for_their_batch() {
    let finish = |written: u64| {
        let mut journal = Journal::new(None, &[], &[]);
        let [own, written] = [1, written].map(|connection| {
            let mut batch = Batch::default();
            batch.push(0, Entry::Opened(connection));
            batch.checksum()
        });
        journal.hold(b"answer");
        journal.group.start_sync();
        journal.syncing = Some(own);
        let released = journal.finish_sync(Some(Ok(Receipt {
            checksum: written,
            is_safe: true,
            spare: Batch::default(),
        })));
        released.map_err(|failed| matches!(failed, Failed::Disk(error) if error.kind() == std::io::ErrorKind::InvalidData))
    };
    assert_eq!(finish(1), Ok(b"answer".to_vec()));
    assert_eq!(finish(2), Err(true));
}

#[test]
fn outputs_do_not_leave_if_their_records_have_no_disk() {
    let mut journal = Journal::new(None, &[], &[]);
    assert!(
        journal
            .append(0, &[0; 64], Durability::Synced, 0)
            .is_empty()
    );
    journal.hold(b"answer");
    let released = journal.commit_without_disk();
    assert!(matches!(released, Err(Halt::Corrupted(_))));
}

#[test]
fn a_wrong_decision_to_skip_a_sync_releases_nothing() {
    for (awaited, syncing) in [(0, None), (1, None), (0, Some(7))] {
        let mut journal = Journal::new(None, &[], &[]);
        (journal.awaited, journal.syncing) = (awaited, syncing);
        journal.hold(b"vote");
        let may_leave = (awaited, syncing) == (0, None);
        assert_eq!(journal.release_without_sync().is_ok(), may_leave);
    }
}

#[test]
fn a_record_that_has_lost_its_need_for_a_sync_is_not_confirmed() {
    for (flag_under_crc, is_confirmed) in [(0, true), (1, false)] {
        let mut record = vec![0; 40];
        (record[4], record[28]) = (44, flag_under_crc);
        record.extend(crc32fast::hash(&record).to_le_bytes());
        record[28] = 0;
        let mut journal = Journal::new(None, &[], &[]);
        assert!(journal.append(0, &record, Durability::Synced, 0).is_empty());
        assert_eq!(
            journal
                .confirm_appended(0, &record, Durability::Synced)
                .is_ok(),
            is_confirmed
        );
    }
}

fn record_after(epoch: u8) -> Vec<u8> {
    let mut record = vec![0; 40];
    record[..4].copy_from_slice(&pasc_vm::record::RECORD_MAGIC);
    (record[4], record[8]) = (44, epoch);
    record.extend(crc32fast::hash(&record).to_le_bytes());
    record
}

#[test]
fn a_record_is_confirmed_only_under_its_own_process() {
    for durability in [Durability::Early, Durability::Synced] {
        let mut journal = Journal::new(None, &[], &[]);
        let record = record_after(7);
        assert!(journal.confirm_appended(0, &record, durability).is_err());
        assert!(journal.append(1, &record, durability, 0).is_empty());
        assert!(journal.confirm_appended(0, &record, durability).is_err());
        assert!(journal.confirm_appended(1, &record, durability).is_ok());
    }
}

#[test]
fn the_log_refuses_a_batch_after_a_lost_or_repeated_record() {
    for (next, is_replaced, is_written) in [
        (8, false, true),
        (9, false, false),
        (7, false, false),
        (9, true, true),
    ] {
        let mut journal = Journal::new(None, &[], &[]);
        assert!(
            journal
                .append(0, &record_after(7), Durability::Early, 0)
                .is_empty()
        );
        if is_replaced {
            journal.note_replaced(0);
        }
        assert!(
            journal
                .append(0, &record_after(next), Durability::Early, 0)
                .is_empty()
        );
        let sealed = pasc_host::batch::Sealed::parse(journal.batch.seal(1));
        assert_eq!(sealed.is_some(), is_written, "{next}");
    }
}

#[test]
fn a_repair_without_a_cause_is_no_lack_of_room() {
    let mut journal = Journal::new(None, &[], &[]);
    assert_eq!(journal.confirm_lack_of_room(), Ok(false));
    journal.next_repair = Some(0);
    assert!(journal.confirm_lack_of_room().is_err());
    journal.require_snapshots();
    assert_eq!(journal.confirm_lack_of_room(), Ok(true));
}

#[test]
fn connections_do_not_pile_up_without_a_disk() {
    let mut journal = Journal::new(None, &[], &[]);
    journal.note_opened(0, 1);
    journal.note_closed(0, 1);
    assert!(journal.batch.is_empty());
}
