//! The backup file of a program that knows nothing of backups: taken while the node compacts its log, and damaged.

use crate::common::{Cluster, assert_answer, connect, root, text};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::sync::atomic::{AtomicU32, Ordering};

/// Starts the example server for Redis clients, and returns its address.
fn start(cluster: &mut Cluster) -> String {
    cluster.launch(&[1], "");
    cluster.node(1).wait_for("` listens on ")
}

fn cluster(name: &str) -> Cluster {
    let cluster = Cluster::of_builtin(name, "", 1, None, "");
    let program = text(&root().join("examples/resp/resp.pasc"));
    let content = format!(
        "name = 'resp'\nnodes = {{ port = {}, directory = 'data' }}\n\
         process = [{{ name = 'store', node = 'n1', program = '{program}' }}]\n\
         port = [{{ listen = '127.0.0.1:0', process = 'store' }}]\n",
        cluster.port
    );
    fs::write(cluster.folder.join("cluster.toml"), content).unwrap();
    cluster
}

fn request(words: &[&str]) -> Vec<u8> {
    let bulk = |word: &&str| format!("${}\r\n{word}\r\n", word.len());
    let bulks: String = words.iter().map(bulk).collect();
    format!("*{}\r\n{bulks}", words.len()).into_bytes()
}

#[test]
#[ignore = "second tier: slow"]
fn backups_under_load_have_every_acknowledged_write() {
    // Enough for the log to be merged into the snapshot.
    const WRITES: u32 = 1200;
    let mut cluster = cluster("load");
    let mut client = connect(&start(&mut cluster));
    let (acknowledged, mut backups) = (AtomicU32::new(0), Vec::new());
    std::thread::scope(|scope| {
        let writer = scope.spawn(|| {
            for number in 1..=WRITES {
                let (key, value) = (number.to_string(), format!("{number:04}").repeat(16_000));
                let both = [
                    request(&["SET", "large", &value]),
                    request(&["SET", &key, "x"]),
                ];
                assert_answer(&mut client, &[&both.concat()], b"+OK\r\n+OK\r\n");
                acknowledged.store(number, Ordering::SeqCst);
            }
        });
        for step in 1..=4 {
            while acknowledged.load(Ordering::SeqCst) < step * WRITES / 4 && !writer.is_finished() {
                std::thread::sleep(std::time::Duration::from_millis(5));
            }
            backups.push((step, acknowledged.load(Ordering::SeqCst)));
            cluster.expect(&format!("backup {step} --no-load"), 0, "every write");
        }
    });
    for (step, last) in backups {
        cluster.lose_disks(&[1]);
        cluster.expect(&format!("restore {step}"), 0, "restored");
        let get = request(&["GET", &last.to_string()]);
        assert_answer(&mut connect(&start(&mut cluster)), &[&get], b"$1\r\nx\r\n");
    }
}

#[test]
fn damaged_backups_are_refused_and_change_nothing() {
    let mut cluster = cluster("damage");
    cluster.expect("backup none", 6, "n1: ");
    start(&mut cluster);
    let path = cluster.back_up("");
    assert_eq!(
        fs::metadata(&path).unwrap().permissions().mode() & 0o777,
        0o600
    );
    cluster.expect("backup good", 2, "the file exists");
    cluster.expect("backup missing/good", 5, "cannot be written");
    cluster.expect("backup good --verify", 0, "store loaded");
    cluster.kill(&[1]);

    let good = fs::read(&path).unwrap();
    let flipped = |at: usize| {
        let mut bytes = good.clone();
        bytes[at] ^= 2;
        bytes
    };
    let end_item = good.windows(6).rposition(|it| it == b"{\"end\"").unwrap() - 4;
    for (bytes, says) in [
        (Vec::new(), "truncated"),
        (good[..good.len() / 2].to_vec(), "truncated"),
        (good[..end_item].to_vec(), "truncated"),
        (good[..good.len() - 1].to_vec(), "truncated"),
        ([&good[..], b"\n"].concat(), "damaged"),
        ([&good[..8], &good[end_item..]].concat(), "damaged"),
        (flipped(0), "not a backup"),
        (flipped(4), "has format 3"),
        (flipped(11), "damaged"),
        (flipped(20), "damaged"),
        (flipped(good.len() / 2), "damaged"),
        (flipped(good.len() - 1), "damaged"),
    ] {
        fs::write(cluster.folder.join("bad"), bytes).unwrap();
        cluster.expect("backup bad --verify", 5, says);
        cluster.expect("restore bad --replace", 5, says);
    }
    let other = text(&root().join("examples/counter/counter.pasc"));
    let other = format!("--set process.store.program='{other}'");
    cluster.expect(
        &format!("backup good --verify {other}"),
        5,
        "another version",
    );
    cluster.expect(
        &format!("restore good --replace {other}"),
        5,
        "another version",
    );
    let names = |path| fs::read_dir(cluster.folder.join(path)).unwrap().count();
    assert_eq!((names("data"), names(".")), (1, 4));
}
