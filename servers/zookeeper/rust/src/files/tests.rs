//! Loads copies of files that ZooKeeper 3.8 wrote, whole and damaged.

#![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]

use super::*;

const FIXTURE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/fixture");
const SNAPSHOTS: [&str; 4] = [
    "snapshot.41.snappy",
    "snapshot.2c.gz",
    "snapshot.17",
    "snapshot.0",
];

struct Scratch(PathBuf);

impl Scratch {
    fn new(name: &str) -> Scratch {
        let copy =
            Scratch(std::env::temp_dir().join(format!("pasc-{name}-{}", std::process::id())));
        fs::create_dir_all(copy.path("")).unwrap();
        for entry in fs::read_dir(Path::new(FIXTURE).join(VERSION))
            .unwrap()
            .flatten()
        {
            fs::copy(entry.path(), copy.path("").join(entry.file_name())).unwrap();
        }
        copy
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.join(VERSION).join(name)
    }

    fn remove(&self, names: &[&str]) {
        names
            .iter()
            .for_each(|name| fs::remove_file(self.path(name)).unwrap());
    }

    fn load(&self) -> Result<Loaded, Failed> {
        DataFiles::find(&self.0, &self.0)?.load()
    }

    fn refusal(&self) -> String {
        self.load().err().unwrap().text.to_string()
    }

    /// The bytes of a log, without the zeros at its end.
    fn log(&self, name: &str) -> Vec<u8> {
        let mut bytes = fs::read(self.path(name)).unwrap();
        bytes.truncate(bytes.iter().rposition(|byte| *byte != 0).unwrap() + 1);
        bytes
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

#[test]
fn every_snapshot_leads_to_the_tree_whose_digest_zookeeper_logged() {
    let copy = Scratch::new("formats");
    let expected = copy.load().unwrap().tree;
    for name in SNAPSHOTS {
        copy.remove(&[name]);
        let loaded = copy.load().unwrap();
        assert_eq!(
            (&loaded.tree, loaded.warnings),
            (&expected, vec![]),
            "without {name}"
        );
    }
    let replay = DataFiles::find(&copy.0, &copy.0)
        .unwrap()
        .replay(Tree::new())
        .unwrap();
    assert!(replay.tree.has_digest(replay.digest.unwrap()));
}

#[test]
fn a_snapshot_may_contain_later_changes() {
    let copy = Scratch::new("fuzzy");
    let expected = copy.load().unwrap().tree;
    copy.remove(&SNAPSHOTS[1..]);
    for zxid in (0..0x41).rev() {
        let name = |zxid| copy.path(&format!("snapshot.{zxid:x}.snappy"));
        fs::rename(name(zxid + 1), name(zxid)).unwrap();
        assert_eq!(copy.load().unwrap().tree, expected, "{zxid:#x}");
    }
    copy.remove(&["log.42", "log.2d"]);
    assert!(copy.refusal().contains("after the last transaction"));
}

#[test]
fn a_damaged_snapshot_is_skipped_if_the_logs_cover_it() {
    let copy = Scratch::new("snapshot");
    let expected = copy.load().unwrap().tree;
    for name in SNAPSHOTS {
        let whole = fs::read(copy.path(name)).unwrap();
        for at in (0..whole.len()).step_by(23) {
            let mut flipped = whole.clone();
            flipped[at] ^= 0x10;
            for damaged in [&flipped, &whole[..at]] {
                fs::write(copy.path(name), damaged).unwrap();
                assert_eq!(copy.load().unwrap().tree, expected, "{name}, byte {at}");
            }
        }
        fs::write(copy.path(name), "").unwrap();
    }
    assert_eq!(copy.load().unwrap().warnings.len(), SNAPSHOTS.len());
    copy.remove(&["log.42", "log.2d"]);
    assert!(copy.refusal().contains("the logs end at 0x2c, before 0x41"));
}

#[test]
fn only_the_last_record_of_a_log_may_be_incomplete() {
    let copy = Scratch::new("torn");
    let (last, whole) = (copy.load().unwrap().tree.zxid, copy.log("log.42"));
    for (missing, zeros) in (1..60).flat_map(|missing| [(missing, 0), (missing, 500)]) {
        let torn = [&whole[..whole.len() - missing], &vec![0; zeros]].concat();
        fs::write(copy.path("log.42"), torn).unwrap();
        assert_eq!(copy.load().unwrap().tree.zxid, last - 1);
    }
    for at in 16..400 {
        let mut damaged = whole.clone();
        damaged[at] ^= 0x41;
        fs::write(copy.path("log.42"), damaged).unwrap();
        assert!(copy.refusal().contains("is damaged"), "byte {at}");
    }
}

#[test]
fn missing_and_misplaced_logs_are_noticed() {
    let copy = Scratch::new("gap");
    let misplaced = DataFiles::find(&copy.0, &copy.0.join("elsewhere"));
    assert!(
        misplaced
            .err()
            .unwrap()
            .text
            .plain()
            .contains("not in `dataLogDir`")
    );
    copy.remove(&[SNAPSHOTS[0], SNAPSHOTS[1], "log.2d"]);
    assert!(copy.refusal().contains("between 0x2c and 0x42 are missing"));
    copy.remove(&[SNAPSHOTS[2], SNAPSHOTS[3], "log.1"]);
    assert!(copy.refusal().contains("no intact snapshot"));

    let copy = Scratch::new("no-logs");
    copy.remove(&["log.1", "log.18", "log.2d", "log.42"]);
    assert!(copy.load().unwrap().warnings[0].contains("no transaction logs"));
}

/// A log with one transaction, which creates `/café`.
fn log_of_cafe(zxid: i64, digest: i64) -> Vec<u8> {
    let (mut create, mut log) = (jute::Encoder::default(), jute::Encoder::default());
    create
        .long(1)
        .int(0)
        .long(zxid)
        .long(0)
        .int(1)
        .text("/café")
        .buffer(None)
        .count(0)
        .bytes
        .push(0);
    create.int(1).int(2).long(digest);
    log.int(2)
        .long(0)
        .long(adler2::adler32_slice(&create.bytes).into())
        .buffer(Some(&create.bytes));
    [b"ZKLG", &log.bytes[..], b"B"].concat()
}

#[test]
fn a_member_without_a_snapshot_loads_whatever_its_locale_was() {
    let copy = Scratch::new("locale");
    copy.remove(&SNAPSHOTS);
    copy.remove(&["log.1", "log.18", "log.2d", "log.42"]);
    let load = |digest| {
        fs::write(
            copy.path("log.100000001"),
            log_of_cafe(0x1_0000_0001, digest),
        )
        .unwrap();
        copy.load().unwrap()
    };
    let Loaded { tree, warnings, .. } = load(0);
    assert!(warnings[0].contains("does not match"));
    for encoded in ["/café".as_bytes(), b"/caf?", b"/caf\xe9"] {
        let digest = tree.digest(|path| {
            if path.is_ascii() {
                path.into()
            } else {
                encoded.into()
            }
        });
        assert_eq!(load(digest).warnings, [""; 0]);
    }
}
