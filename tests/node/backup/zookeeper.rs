//! ZooKeeper in its three forms, and what its clients see after a restore.

use crate::common::{Cluster, PATIENCE};
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

const NODE_EXISTS: i32 = -110;

/// What a client keeps when it reconnects.
#[derive(Clone, Default)]
struct Session {
    /// As in the request and the response: the id, and the password with its length.
    credentials: Option<Vec<u8>>,
    zxid: i64,
}

struct Client {
    stream: TcpStream,
    session: Session,
}

fn exchange(stream: &mut TcpStream, packet: &[u8]) -> io::Result<Vec<u8>> {
    stream.write_all(&[&(packet.len() as u32).to_be_bytes(), packet].concat())?;
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut answer = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut answer).map(|()| answer)
}

impl Client {
    /// Tries until the server answers. Returns `None` if the session has expired.
    fn connect(cluster: &Cluster, node: u16, session: &Session) -> Option<Client> {
        let credentials = session.credentials.clone().unwrap_or(vec![0; 12]);
        let (zxid, timeout) = (session.zxid.to_be_bytes(), 40_000_u32.to_be_bytes());
        let request = [&[0; 4], &zxid[..], &timeout, &credentials].concat();
        let began = Instant::now();
        loop {
            let attempt =
                TcpStream::connect(cluster.client_address(node)).and_then(|mut stream| {
                    stream.set_read_timeout(Some(PATIENCE))?;
                    Ok((exchange(&mut stream, &request)?, stream))
                });
            if let Ok((answer, stream)) = attempt {
                let credentials = Some(answer[8..].to_vec());
                let session = Session {
                    credentials,
                    zxid: 0,
                };
                return (answer[4..8] != [0; 4]).then_some(Client { stream, session });
            }
            assert!(began.elapsed() < PATIENCE, "the client hangs");
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// Creates an empty node that is open to all, and returns the error code.
    fn create(&mut self, path: &str) -> i32 {
        let acl = b"\0\0\0\x01\0\0\0\x1f\0\0\0\x05world\0\0\0\x06anyone";
        let head = [1, 1, path.len() as u32].map(u32::to_be_bytes).concat();
        let request = [&head, path.as_bytes(), &[0; 4], acl, &[0; 4]].concat();
        let answer = exchange(&mut self.stream, &request).unwrap();
        self.session.zxid = i64::from_be_bytes(answer[4..12].try_into().unwrap());
        i32::from_be_bytes(answer[12..16].try_into().unwrap())
    }
}

/// Writes before and after a backup of the node `source`, which misses the first writes if it is not alone.
fn write_around_backup(cluster: &mut Cluster, source: usize) -> (String, Session) {
    let mut client = Client::connect(cluster, 1, &Session::default()).unwrap();
    if source > 1 {
        cluster.await_caught_up();
        cluster.kill(&[source]);
        cluster.await_caught_up();
        client = Client::connect(cluster, 1, &client.session).unwrap();
    }
    (0..20).for_each(|n| assert_eq!(client.create(&format!("/before{n}")), 0));
    if source > 1 {
        cluster.launch(&[source], "");
        cluster.node(source).wait_for("` listens on");
    }
    let backup = cluster.back_up(&format!("--name n{source}"));
    (0..20).for_each(|n| assert_eq!(client.create(&format!("/after{n}")), 0));
    (backup, client.session)
}

/// The session ends although the backup has it, and the client can open a new one without forgetting its zxid.
fn assert_restored(cluster: &Cluster, node: u16, old: &Session) {
    assert!(Client::connect(cluster, node, old).is_none());
    let (credentials, zxid) = (None, old.zxid);
    let mut client = Client::connect(cluster, node, &Session { credentials, zxid }).unwrap();
    (0..20).for_each(|n| assert_eq!(client.create(&format!("/before{n}")), NODE_EXISTS));
    assert_eq!(client.create(&format!("/after{node}")), 0);
    assert!(client.session.zxid > old.zxid);
}

fn a_lagging_member_restores_the_others(form: &str) {
    let base = format!("zookeeper/{form}");
    let mut cluster = Cluster::of_builtin(form, &base, 3, Some("server"), "");
    cluster.launch(&[1, 2, 3], "");
    let (_, session) = write_around_backup(&mut cluster, 3);
    cluster.kill(&[3]);
    cluster.lose_disks(&[1, 2]);
    cluster.expect("restore good --name n1 --name n2", 0, "the state of n3");
    cluster.launch(&[3, 1, 2], "");
    cluster.node(3).wait_for("restore n3 from that backup too");
    assert_restored(&cluster, 1, &session);

    cluster.lose_disks(&[3]);
    cluster.launch(&[3], "");
    cluster.await_caught_up();
    assert_restored(&cluster, 3, &session);
}

#[test]
#[ignore = "second tier: slow"]
fn a_lagging_member_restores_an_ensemble_that_refuses_survivors() {
    a_lagging_member_restores_the_others("cluster");
}

#[test]
#[ignore = "second tier: slow"]
fn the_same_holds_if_stores_have_the_tree() {
    a_lagging_member_restores_the_others("external");
}

#[test]
fn a_single_server_is_restored_elsewhere() {
    let more = "process = [{ name = 'server', node = 'n1' }]";
    let single = |name| Cluster::of_builtin(name, "zookeeper/single", 1, Some("server"), more);
    let (mut old, mut new) = (single("single"), single("single_new"));
    old.launch(&[1], "");
    let (backup, session) = write_around_backup(&mut old, 1);
    new.expect(&format!("restore '{backup}'"), 0, "restored");
    new.launch(&[1], "");
    assert_restored(&new, 1, &session);
}
