//! A process on a disk that is cut, flipped and fails: every answer that left is remembered, or the log is refused.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    reason = "a test may fail where it stands"
)]

use pasc_host::batch::{Batch, Entry};
use pasc_host::compact::{Lost, Origin, check_snapshot, check_snapshots_reach, load};
use pasc_host::config::ModeName;
use pasc_host::disk::Disk;
use pasc_host::log::{Log, MARK, SPARE, Unusable, name, number_of};
use pasc_host::machine::{End, Machine};
use pasc_host::mark::{Cache, is_end_certain};
use pasc_host::memory::Memory;
use pasc_host::merge::{self, Merge};
use pasc_host::process::Hosted;
use pasc_host::salvage::{Salvage, is_damage};
use pasc_host::store::{Beginning, Run, Store};
use pasc_lang::SourceFile;
use pasc_vm::Value;
use pasc_vm::frame::{Header, build};
use pasc_vm::process::{self, Options};
use pasc_vm::record::stream::Image;
use std::error::Error;
use std::io;

const SOURCE: &str = "
message Add {}
message Sum { sum: int }
state { sum: int = 0, sums: list<int> }
on Add { sum += 1; sums.push(sum); reply Sum { sum } }
";

fn origin() -> Origin {
    let source = SourceFile::new("sum.pasc", SOURCE);
    let program = pasc_lang::compile(&source).unwrap().program;
    let mut options = Options::reproducible("sum");
    options.records = true;
    Origin {
        program,
        mode: ModeName::Hardened,
        options: options.sealed(),
    }
}

/// A host that writes a batch for each message.
struct Host {
    process: Hosted,
    store: Store<Memory>,
}

impl Host {
    /// Begins, or goes on where the last one ended. The error is what a user is told.
    fn start(disk: &Memory, origin: &Origin) -> Result<Host, String> {
        Host::start_in(disk, origin, None).map_err(|error| error.to_string())
    }

    /// With a cache, it keeps the mark of a running host.
    fn start_in(
        disk: &Memory,
        origin: &Origin,
        cache: Option<Cache>,
    ) -> Result<Host, Box<dyn Error>> {
        let mut log = Log::outline(disk)?;
        if log.segments.is_empty() {
            log = Log::new(u64::MAX);
        }
        let machine = if log.knows("sum") {
            load(disk, &log, origin)?.0
        } else {
            let mut machine =
                Machine::start(origin.mode, &origin.program, &origin.options).unwrap();
            disk.replace("snapshot-sum", &machine.snapshot().unwrap())?;
            machine
        };
        let addresses = vec!["sum".to_owned()];
        let is_end_certain = log.segments.is_empty() || is_end_certain(disk, &log, cache);
        let run = cache.map(|_| Run {
            cache,
            is_end_certain,
        });
        let beginning = Beginning::new(&log, addresses, Vec::new(), run, (log.newest() + 1, 0))?;
        let is_right = |file: &mut dyn io::Read| beginning.is_right(disk, file);
        disk.replace_checked(&beginning.name(), &beginning.bytes, &is_right)?;
        disk.replace(MARK, &beginning.mark())?;
        Ok(Host {
            process: Hosted::new(machine).unwrap(),
            store: beginning.open(disk.clone())?,
        })
    }

    /// Adds one. An answer leaves only if the record is on the disk.
    fn add(&mut self, origin: &Origin) -> io::Result<()> {
        let types = &origin.program.types;
        let mut records = origin.program.messages.iter().map(|message| message.record);
        let add = records.find(|record| types.name(*record) == "Add").unwrap();
        let header = Header {
            fingerprint: types.fingerprint(add),
            incarnation: 0,
            number: 0,
            sender: b"ann",
            destination: b"sum",
        };
        let mut given = process::Batch::default();
        let end = self
            .process
            .handle(&build(&header, &[]).unwrap(), 0, &mut given);
        assert_eq!(end, End::Done);
        let mut batch = Batch::default();
        batch.push(0, Entry::Record(&given.records));
        self.store.commit(&mut batch)
    }

    fn sum(&mut self) -> i64 {
        sum_of(self.process.machine())
    }
}

/// Merges the log's files before `before` into the snapshot, in the steps that a node takes. The last of them is kept for reuse.
fn compact(disk: &Memory, origin: &Origin, before: u64) -> Result<(), Box<dyn Error>> {
    disk.replace("snapshot-sum", &merged(disk, origin, before)?)?;
    check_snapshot(disk, "sum")?;
    check_snapshots_reach(disk, before)?;
    for file in disk.list()? {
        if number_of(&file).is_some_and(|number| number < before) {
            disk.rename(&file, SPARE)?;
        }
    }
    Ok(())
}

fn merged(disk: &Memory, origin: &Origin, before: u64) -> Result<Vec<u8>, Lost> {
    let origins = std::slice::from_ref(origin);
    let planned = merge::plan(disk, origins, before)?[0];
    let merge = Merge::of_all(disk, origins, before)?.remove(0);
    let mut snapshot = Vec::new();
    merge.write(&mut snapshot, planned)?;
    Ok(snapshot)
}

fn sum_of(machine: &mut Machine) -> i64 {
    match machine.state().unwrap() {
        Value::Record(variables) => match variables[0] {
            Value::Int(sum) => sum,
            _ => panic!("no sum"),
        },
        _ => panic!("no state"),
    }
}

/// A disk after two runs, with so many answers.
fn used() -> (Origin, Memory, i64) {
    let (origin, disk) = (origin(), Memory::default());
    for _ in 0..2 {
        let mut host = Host::start(&disk, &origin).unwrap();
        for _ in 0..3 {
            host.add(&origin).unwrap();
        }
    }
    (origin, disk, 6)
}

#[test]
fn a_process_goes_on_where_it_ended() {
    let (origin, disk, answered) = used();
    for _ in 0..3 {
        assert_eq!(Host::start(&disk, &origin).unwrap().sum(), answered);
    }
}

#[test]
fn a_log_that_is_cut_is_refused_where_answers_had_left() {
    let (origin, disk, answered) = used();
    let files = disk.files();
    let whole = files[&name(2)].len();
    for length in 0..whole {
        let mut files = files.clone();
        files.get_mut(&name(2)).unwrap().truncate(length);
        let started = Host::start(&Memory::of(files.clone()), &origin);
        assert!(
            started.is_err_and(|error| error.contains("`log-2`")),
            "{length}"
        );
        // Without the mark, the last batch may be what a crash left of it; all before it were synced.
        files.remove(MARK);
        if let Ok(mut host) = Host::start(&Memory::of(files), &origin) {
            assert!(host.sum() >= 3, "{length}");
        }
    }
    // What a crash leaves behind the last batch does no harm.
    for rest in [&b"PSCB"[..], &[0; 100], &files[&name(2)][..whole - 1]] {
        let mut files = files.clone();
        files.get_mut(&name(2)).unwrap().extend(rest);
        let mut host = Host::start(&Memory::of(files), &origin).unwrap();
        assert_eq!(host.sum(), answered);
        host.add(&origin).unwrap();
    }
}

#[test]
fn no_flipped_bit_makes_a_process_forget() {
    let (origin, disk, answered) = used();
    let files = disk.files();
    for has_mark in [true, false] {
        let mut refused = 0;
        for (name, content) in &files {
            for at in 0..content.len() {
                let mut files = files.clone();
                files.get_mut(name).unwrap()[at] ^= 1 << (at % 8);
                if !has_mark {
                    files.remove(MARK);
                }
                match Host::start(&Memory::of(files), &origin) {
                    Ok(mut host) => {
                        // Nothing but the mark tells that the very last batch was synced.
                        let least = if has_mark { answered } else { answered - 1 };
                        assert!(host.sum() >= least, "{name}, byte {at}");
                    }
                    Err(_) => refused += 1,
                }
            }
        }
        assert!(refused > 1000);
    }
}

#[test]
fn a_disk_that_fails_once_costs_no_answer() {
    let origin = origin();
    let mut failures = 0;
    for after in 0..40 {
        for loses_power in [false, true] {
            let disk = Memory::default();
            disk.fail_after(Some(after));
            let mut answered = 0;
            for _ in 0..2 {
                // One that cannot start, or write, ends.
                let Ok(mut host) = Host::start(&disk, &origin) else {
                    failures += 1;
                    break;
                };
                while answered < 8 && host.add(&origin).is_ok() {
                    answered += 1;
                }
            }
            if loses_power {
                disk.lose_power();
            }
            let disk = Memory::of(disk.files());
            let mut host = Host::start(&disk, &origin).unwrap();
            assert!(
                host.sum() >= answered,
                "{after}: {} of {answered}",
                host.sum()
            );
            host.add(&origin).unwrap();
        }
    }
    assert!(failures > 0);
}

#[test]
fn a_missing_file_is_named() {
    let (origin, disk, _) = used();
    for (missing, named) in [
        ("log-1", "follows on epoch"),
        ("log-2", "a later file"),
        ("snapshot-sum", "snapshot-sum"),
    ] {
        let mut files = disk.files();
        files.remove(missing);
        let error = Host::start(&Memory::of(files), &origin).err().unwrap();
        assert!(error.contains(named), "{error}");
    }
}

#[test]
fn a_log_is_compacted_while_the_process_goes_on() {
    let (origin, disk, answered) = used();
    let mut host = Host::start(&disk, &origin).unwrap();
    host.add(&origin).unwrap();
    let file = host.store.rotate(Vec::new()).unwrap();
    host.add(&origin).unwrap();
    compact(&disk, &origin, file).unwrap();
    let left = disk.list().unwrap();
    assert_eq!(left, [&name(file), "snapshot-sum", SPARE, MARK]);
    host.add(&origin).unwrap();
    assert_eq!(Host::start(&disk, &origin).unwrap().sum(), answered + 3);
}

#[test]
fn compaction_writes_the_snapshot_that_the_process_would_write() {
    let (origin, disk, _) = used();
    let mut host = Host::start(&disk, &origin).unwrap();
    // The list outgrows the old snapshot.
    for _ in 6..512 {
        host.add(&origin).unwrap();
    }
    let old = disk.read("snapshot-sum").unwrap();
    let file = host.store.rotate(Vec::new()).unwrap();
    let new = merged(&disk, &origin, file).unwrap();
    let words = |mut snapshot: &[u8]| Image::read(&mut snapshot).unwrap().words.to_vec();
    assert!(words(&new).len() > words(&old).len());
    assert_eq!(
        words(&new),
        words(&host.process.machine().snapshot().unwrap())
    );
}

#[test]
fn a_merge_names_a_damaged_file() {
    let (origin, disk, _) = used();
    for damaged in [name(1), "snapshot-sum".to_owned()] {
        for at in 0..disk.files()[&damaged].len() {
            let mut files = disk.files();
            files.get_mut(&damaged).unwrap()[at] ^= 1 << (at % 8);
            let disk = Memory::of(files);
            let error = merged(&disk, &origin, 2).unwrap_err();
            assert!(error.to_string().contains(&damaged), "{error}");
        }
    }
}

#[test]
fn compaction_can_be_repeated_after_a_crash() {
    let (origin, disk, answered) = used();
    let log = disk.read(&name(1)).unwrap();
    compact(&disk, &origin, 2).unwrap();
    // The snapshot was replaced, but the log was not removed yet.
    disk.replace(&name(1), &log).unwrap();
    compact(&disk, &origin, 2).unwrap();
    assert_eq!(Host::start(&disk, &origin).unwrap().sum(), answered);
}

/// Writes four files of the log, each shorter than the one that it overwrites. Counts the answers.
fn reuse_files(disk: &Memory, origin: &Origin, answered: &mut i64) -> Option<()> {
    let mut host = Host::start(disk, origin).ok()?;
    for count in [6, 5, 3, 2] {
        for _ in 0..count {
            host.add(origin).ok()?;
            *answered += 1;
        }
        if count > 2 {
            let file = host.store.rotate(Vec::new()).ok()?;
            compact(disk, origin, file).ok()?;
        }
    }
    Some(())
}

#[test]
fn reusing_files_costs_no_answer_wherever_the_disk_fails() {
    let origin = origin();
    for loses_power in [false, true] {
        for after in 0.. {
            let (disk, mut answered) = (Memory::default(), 0);
            disk.fail_after(Some(after));
            let finished = reuse_files(&disk, &origin, &mut answered);
            disk.fail_after(None);
            if loses_power {
                disk.lose_power();
            }
            for _ in 0..2 {
                let sum = Host::start(&disk, &origin).unwrap().sum();
                assert!(
                    sum == answered || sum == answered + 1,
                    "{after}: {sum} of {answered}"
                );
            }
            if finished.is_some() {
                break;
            }
        }
    }
}

#[test]
fn damage_in_a_reused_file_matters_only_in_the_new_part() {
    let (origin, disk, mut answered) = (origin(), Memory::default(), 0);
    reuse_files(&disk, &origin, &mut answered).unwrap();
    let new = Log::outline(&disk).unwrap().length() as usize;
    let whole = disk.files()[&name(4)].len();
    assert!(whole > new);
    for at in 0..whole {
        let mut files = disk.files();
        files.get_mut(&name(4)).unwrap()[at] ^= 1;
        let sum = Host::start(&Memory::of(files), &origin).map(|mut host| host.sum());
        assert_eq!(sum.ok(), (at >= new).then_some(answered), "byte {at}");
    }
}

fn is_certain(disk: &Memory, cache: Option<Cache>) -> bool {
    is_end_certain(disk, &Log::outline(disk).unwrap(), cache)
}

#[test]
fn the_end_of_a_log_is_in_doubt_exactly_if_the_cache_was_lost_while_its_host_ran() {
    let (origin, disk) = (origin(), Memory::default());
    let (cache, next_boot) = (Cache::new(1), Cache::new(2));
    let mut host = Host::start_in(&disk, &origin, cache).unwrap();
    host.add(&origin).unwrap();
    host.store.sync_mark().unwrap();
    assert!(is_certain(&disk, cache) && !is_certain(&disk, next_boot));
    disk.lose_power();
    assert!(!is_certain(&disk, cache));

    // The doubt outlasts crashes and stops, until a batch can hold what the processes make of it.
    Host::start_in(&disk, &origin, cache).unwrap();
    let mut host = Host::start_in(&disk, &origin, cache).unwrap();
    host.store.stop().unwrap();
    assert!(!is_certain(&disk, cache));
    let mut host = Host::start_in(&disk, &origin, cache).unwrap();
    host.add(&origin).unwrap();
    assert!(is_certain(&disk, cache));
    host.store.stop().unwrap();
    disk.lose_power();
    assert!(is_certain(&disk, next_boot));
}

#[test]
fn a_lost_end_is_refused_or_doubted_after_a_power_cut() {
    let (origin, disk, cache) = (origin(), Memory::default(), Cache::new(1));
    let mut host = Host::start_in(&disk, &origin, cache).unwrap();
    (0..3).for_each(|_| host.add(&origin).unwrap());
    host.store.sync_mark().unwrap();
    let marked = host.store.length() as usize;
    (0..3).for_each(|_| host.add(&origin).unwrap());
    disk.lose_power();
    for length in 0..host.store.length() as usize {
        let mut files = disk.files();
        files.get_mut(&name(1)).unwrap()[length..].fill(0);
        let disk = Memory::of(files);
        let is_certain = Log::outline(&disk).map(|log| is_end_certain(&disk, &log, cache));
        assert_eq!(is_certain.ok(), (length >= marked).then_some(false));
    }
}

#[test]
fn salvage_keeps_every_batch_before_the_damage() {
    let origin = origin();
    let disk = Memory::default();
    // The file and the offset at which each batch ends.
    let mut ends = Vec::new();
    for _ in 0..2 {
        let mut host = Host::start(&disk, &origin).unwrap();
        for _ in 0..3 {
            host.add(&origin).unwrap();
            ends.push((host.store.file(), host.store.length() as usize));
        }
    }
    let answered = ends.len() as i64;
    let files = disk.files();
    for file in [1, 2] {
        let name = name(file);
        for at in 0..files[&name].len() {
            let expected = ends.iter().filter(|end| **end <= (file, at)).count() as i64;
            let mut files = files.clone();
            files.get_mut(&name).unwrap()[at] ^= 1 << (at % 8);
            let disk = Memory::of(files);
            let mut salvage = Salvage::outline(&disk).unwrap();
            let mut machines = salvage.load(&disk, &[("sum", origin.clone())]).unwrap();
            assert_eq!(sum_of(&mut machines[0]), expected, "{name}, byte {at}");
            let lost = salvage.lost_batches().unwrap_or(answered as u64);
            assert_eq!(lost as i64, answered - expected, "{name}, byte {at}");
        }
    }
}

#[test]
fn any_flipped_bit_of_a_snapshot_counts_as_damage() {
    let (origin, disk, _) = used();
    let (files, log) = (disk.files(), Log::outline(&disk).unwrap());
    for bit in 0..8 * files["snapshot-sum"].len() {
        let mut files = files.clone();
        files.get_mut("snapshot-sum").unwrap()[bit / 8] ^= 1 << (bit % 8);
        let lost = load(&Memory::of(files), &log, &origin).err().unwrap();
        assert!(is_damage(&lost), "bit {bit}: {lost}");
    }
}

#[test]
fn the_log_is_needed_until_the_snapshot_was_really_replaced() {
    let (origin, disk, _) = used();
    let mut host = Host::start(&disk, &origin).unwrap();
    let before = host.store.rotate(Vec::new()).unwrap();
    let snapshot = merged(&disk, &origin, before).unwrap();
    assert!(check_snapshots_reach(&disk, before).is_err());
    disk.replace("snapshot-sum", &snapshot).unwrap();
    assert!(check_snapshots_reach(&disk, before).is_ok());
}

#[test]
fn a_log_is_compacted_right_after_a_start_that_repeats_a_batch() {
    let (origin, disk, answered) = used();
    let mut host = Host::start(&disk, &origin).unwrap();
    // The host dies between writing a batch and marking it.
    let mark = disk.read(MARK).unwrap();
    host.add(&origin).unwrap();
    disk.replace(MARK, &mark).unwrap();
    let file = Host::start(&disk, &origin).unwrap().store.file();
    compact(&disk, &origin, file).unwrap();
    assert_eq!(Host::start(&disk, &origin).unwrap().sum(), answered + 1);
}

#[test]
fn an_error_of_the_whole_directory_names_no_file() {
    let text =
        |file: &str| Unusable::Io(file.to_owned(), io::Error::other("no access")).to_string();
    assert_eq!(text("."), "no access");
    assert_eq!(text("manifest"), "`manifest`: no access");
}
