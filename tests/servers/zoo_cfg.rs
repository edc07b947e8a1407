//! `pasc serve zookeeper --config`: ZooKeeper's settings, the data that it wrote, and the way back.

use crate::common::{
    PATIENCE, Running, assert_answer, connect, file, folder, free_ports, pasc, root, text,
};
use std::collections::BTreeMap;
use std::fs;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const CREATE: i32 = 1;
const GET_DATA: i32 = 4;
const GET_ACL: i32 = 6;
const THREE: &str =
    "server.1=127.0.0.1:2888:3888\nserver.2=127.0.0.2:2888:3888\nserver.3=127.0.0.3:2888:3888\n";

fn fixture() -> PathBuf {
    root().join("servers/zookeeper/rust/fixture")
}

fn contents(directory: &Path) -> BTreeMap<String, Vec<u8>> {
    let entries = fs::read_dir(directory).unwrap().flatten();
    let read = |entry: fs::DirEntry| {
        let name = entry.file_name().into_string().unwrap();
        (name, fs::read(entry.path()).unwrap())
    };
    entries.map(read).collect()
}

fn with_length(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u32).to_be_bytes(), bytes].concat()
}

fn from_hex(hex: &str) -> Vec<u8> {
    let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap();
    (0..hex.len()).step_by(2).map(byte).collect()
}

/// The id and the password of a session.
type Session = (Vec<u8>, Vec<u8>);

struct Client {
    stream: TcpStream,
    session: Session,
}

impl Client {
    fn new(port: u16) -> Client {
        Client::resume(port, &(vec![0; 8], vec![0; 16]))
    }

    /// Waits until the server takes clients.
    fn resume(port: u16, (id, password): &Session) -> Client {
        let timeout = 600_000u32.to_be_bytes();
        let request = [&[0; 12][..], &timeout, id, &with_length(password)].concat();
        let start = Instant::now();
        loop {
            if let Ok(mut stream) = TcpStream::connect(("127.0.0.1", port))
                && let Ok(answer) = exchange(&mut stream, &request)
            {
                let session = (answer[8..16].to_vec(), answer[20..36].to_vec());
                return Client { stream, session };
            }
            assert!(start.elapsed() < PATIENCE, "no session on port {port}");
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    fn call(&mut self, kind: i32, path: &str, rest: &[u8]) -> Vec<u8> {
        let path = with_length(path.as_bytes());
        let request = [&[0, 0, 0, 1][..], &kind.to_be_bytes(), &path, rest].concat();
        let answer = exchange(&mut self.stream, &request).unwrap();
        assert_eq!(answer[12..16], [0; 4], "the error code");
        answer[16..].to_vec()
    }

    fn create_sequential(&mut self, prefix: &str) -> String {
        let (anyone, sequential) = ([with_length(b"world"), with_length(b"anyone")], 2);
        let numbers = [0, 1, 31].map(i32::to_be_bytes);
        let rest = [numbers.concat(), anyone.concat(), vec![0, 0, 0, sequential]];
        String::from_utf8(self.call(CREATE, prefix, &rest.concat())[4..].to_vec()).unwrap()
    }
}

fn exchange(stream: &mut TcpStream, packet: &[u8]) -> std::io::Result<Vec<u8>> {
    stream.set_read_timeout(Some(PATIENCE))?;
    stream.write_all(&with_length(packet))?;
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut answer = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut answer).map(|()| answer)
}

/// A server's `zoo.cfg` and directories.
struct Site {
    folder: PathBuf,
    config: String,
    port: u16,
}

impl Site {
    fn new(folder: PathBuf, port: u16, more: &str) -> Site {
        let place = text(&folder);
        let config = format!(
            "dataDir={place}/data\ndataLogDir={place}/logs\nclientPort={port}\nclientPortAddress=127.0.0.1\n\
             tickTime=1000\nmaxSessionTimeout=600000\n{more}"
        );
        fs::create_dir_all(folder.join("data")).unwrap();
        let config = file(&folder, "zoo.cfg", config);
        Site {
            folder,
            config,
            port,
        }
    }

    /// Copies the files of the fixture that do not have one of these names.
    fn fill(&self, omitted: &[&str]) {
        for (name, bytes) in contents(&fixture().join("version-2")) {
            let kind = if name.starts_with("log") {
                "logs"
            } else {
                "data"
            };
            let directory = self.folder.join(kind).join("version-2");
            fs::create_dir_all(&directory).unwrap();
            if !omitted.contains(&name.as_str()) {
                fs::write(directory.join(name), bytes).unwrap();
            }
        }
    }

    fn files(&self, suffix: &str) -> BTreeMap<String, Vec<u8>> {
        let read = |kind| contents(&self.folder.join(format!("{kind}/version-2{suffix}")));
        read("data").into_iter().chain(read("logs")).collect()
    }

    fn serve(&self, options: &str) -> Running {
        let mut args = vec!["serve", "zookeeper", "--config", &self.config];
        args.extend(options.split_whitespace());
        Running::start(&args)
    }

    /// Runs a standalone server, with any node port.
    fn serve_alone(&self) -> Running {
        self.serve(&format!("--node-port {}", self.port + 1))
    }

    fn refusal(&self) -> String {
        let mut server = self.serve_alone();
        let line = server.wait_for("error: ");
        assert!(!server.child.wait().unwrap().success());
        line
    }

    fn export(&self) {
        let exported = pasc(&["zookeeper", "export", "--config", &self.config]);
        assert!(exported.out.contains("exported to"), "{}", exported.err);
    }

    /// Continues the session of ZooKeeper's client, and expects the answers that ZooKeeper gave it, except for one node.
    fn assert_answers(&self, changed: &str) -> Client {
        let answers = fs::read_to_string(fixture().join("answers")).unwrap();
        let mut lines = answers
            .lines()
            .map(|line| line.split(' ').collect::<Vec<_>>());
        let first = lines.next().unwrap();
        let session = (from_hex(first[0]), from_hex(first[1]));
        let mut client = Client::resume(self.port, &session);
        assert_eq!(client.session, session);
        for line in lines.filter(|line| !["/zookeeper/config", changed].contains(&line[0])) {
            let path = line[0];
            assert_eq!(
                client.call(GET_DATA, path, &[0]),
                from_hex(line[1]),
                "{path}"
            );
            assert_eq!(client.call(GET_ACL, path, &[]), from_hex(line[2]), "{path}");
        }
        client
    }
}

#[test]
fn a_server_takes_over_and_hands_back_with_all_stats_and_sessions() {
    let site = Site::new(folder("zoo_cfg_single"), free_ports(2), "");
    site.fill(&[]);
    let original = site.files("");
    // What a crash during an import leaves.
    fs::create_dir_all(site.folder.join("logs/pasc/zookeeper.importing")).unwrap();
    file(&site.folder, "logs/pasc/zookeeper.importing/synced", "");
    file(&site.folder, "data/pasc-handover", "importing 0x56\n");

    let server = site.serve_alone();
    let mut client = site.assert_answers("");
    assert_eq!(client.create_sequential("/again/n-"), "/again/n-0000000001");
    let secret = Client::new(site.port).session;
    drop(server);
    let portable = "--set process.server.params.portable_sessions=true";
    let server = site.serve(&format!("--node-port {} {portable}", site.port + 1));
    server.wait_for("` listens on ");
    let newer = Client::new(site.port).session;
    assert_eq!(
        Client::new(site.port).create_sequential("/again/n-"),
        "/again/n-0000000002"
    );
    assert_eq!(site.files(""), original);

    site.export();
    drop(server);
    assert_eq!(site.files(".old-1"), original);
    let exported = fs::metadata(site.folder.join("data/version-2")).unwrap();
    assert_eq!(std::os::unix::fs::MetadataExt::mode(&exported) & 0o077, 0);
    let server = site.serve_alone();
    server.wait_for("moved the earlier state");
    let mut client = site.assert_answers("/again");
    assert_eq!(client.create_sequential("/again/n-"), "/again/n-0000000003");
    assert_eq!(Client::resume(site.port, &newer).session, newer);
    // By default, a password does not follow from its id, which is all that an export has.
    assert_ne!(Client::resume(site.port, &secret).session, secret);
    drop(server);

    let elsewhere = text(&site.folder.join("elsewhere"));
    let exported = pasc(&[
        "zookeeper",
        "export",
        "--config",
        &site.config,
        "--to",
        &elsewhere,
    ]);
    assert!(
        exported.out.contains("ephemeral: 4, sessions: 4"),
        "{}{}",
        exported.out,
        exported.err
    );
    assert!(exported.err.contains("extendedTypesEnabled"));
}

#[test]
fn stale_data_is_never_used() {
    let site = Site::new(folder("zoo_cfg_stale"), free_ports(2), "");
    site.fill(&["log.42"]);
    let zookeeper = TcpListener::bind(("127.0.0.1", site.port)).unwrap();
    assert!(site.refusal().contains("Stop ZooKeeper"));
    drop(zookeeper);
    let site = Site::new(site.folder, free_ports(2), "");
    site.serve_alone().wait_for("` listens on ");

    let (state, aside) = (site.folder.join("logs/pasc"), site.folder.join("aside"));
    fs::rename(&state, &aside).unwrap();
    assert!(site.refusal().contains("from before pasc took over"));
    fs::remove_dir_all(&state).unwrap();
    fs::rename(&aside, &state).unwrap();

    // The disk of `dataLogDir` is not mounted, so ZooKeeper's files end earlier too.
    let logs = site.folder.join("logs");
    fs::rename(&logs, &aside).unwrap();
    assert!(site.refusal().contains("from before pasc took over"));
    fs::remove_dir_all(&logs).unwrap();
    fs::rename(&aside, &logs).unwrap();

    // ZooKeeper runs again, without an export.
    site.fill(&[]);
    assert!(
        site.refusal()
            .contains("may hold writes that the other lacks")
    );
    let exported = pasc(&["zookeeper", "export", "--config", &site.config]);
    assert!(exported.err.contains("may hold writes"), "{}", exported.err);
    fs::rename(&state, &aside).unwrap();
    let _server = site.serve_alone();
    site.assert_answers("");
}

#[test]
#[ignore = "second tier: slow"]
fn members_that_stopped_at_different_zxids_start_with_the_latest_tree_and_export_equal_ones() {
    let (folder, first) = (folder("zoo_cfg_ensemble"), free_ports(6));
    let members = [(0, first), (7, first + 1), (2000, first + 2)];
    let line = |(id, port)| format!("server.{id}=127.0.0.1:{}:1\n", port + 3);
    let lines = members.map(line).concat();
    let sites = members.map(|(id, port)| {
        let site = Site::new(folder.join(id.to_string()), port, &lines);
        file(&site.folder, "data/myid", id.to_string());
        site
    });
    sites[0].fill(&["log.42"]);
    sites[1].fill(&[]);
    let directory = text(&folder.join("tls"));
    let nodes = ["n0=127.0.0.1", "n7=127.0.0.1", "n2000=127.0.0.1"];
    pasc(&[&["cert", "init", "--dir", &directory], &nodes[..]].concat());
    let tls = format!("--tls {directory}");
    let mut servers = Vec::from(sites.each_ref().map(|site| site.serve(&tls)));
    for site in &sites {
        site.assert_answers("");
    }
    Client::new(first).create_sequential("/again/n-");

    servers.pop();
    let stopped = pasc(&["zookeeper", "export", "--config", &sites[2].config]);
    assert!(
        stopped.err.contains("may lack the last writes"),
        "{}",
        stopped.err
    );
    sites[0].export();
    servers.push(sites[2].serve(&tls));
    servers[2].wait_for("frozen for an export");
    sites[1..].iter().for_each(Site::export);
    assert!(
        sites
            .iter()
            .all(|site| site.files("") == sites[0].files(""))
    );
}

#[test]
fn settings_take_effect() {
    let port = free_ports(4);
    let more = format!(
        "4lw.commands.whitelist = conf, ruok\nmaxClientCnxns=7\nminSessionTimeout=1234\n\
         admin.serverAddress=127.0.0.1\nadmin.serverPort={}\n\
         metricsProvider.httpHost=127.0.0.1\nmetricsProvider.httpPort={}\nsnapCount=5\n",
        port + 2,
        port + 3
    );
    let site = Site::new(folder("zoo_cfg_settings"), port, &more);
    let server = site.serve_alone();
    server.wait_for("zoo.cfg:14: `snapCount` has no effect");
    Client::new(port);
    let ask = |port: u16, request: &str| {
        let mut stream = connect(&format!("127.0.0.1:{port}"));
        assert_answer(&mut stream, &[request.as_bytes()], b"");
        let mut answer = String::new();
        stream.read_to_string(&mut answer).map(|_| answer).unwrap()
    };
    let conf = ask(port, "conf");
    for line in [
        "tickTime=1000",
        "maxClientCnxns=7",
        "minSessionTimeout=1234",
        "maxSessionTimeout=600000",
    ] {
        assert!(conf.lines().any(|it| it == line), "{line}: {conf}");
    }
    assert!(ask(port, "mntr").contains("not in the whitelist"));
    let get = |path| format!("GET {path} HTTP/1.0\r\n\r\n");
    assert!(ask(port + 2, &get("/commands/ruok")).contains("\"ruok\""));
    assert!(ask(port + 3, &get("/metrics")).contains("pasc_"));
}

/// The output of `pasc zookeeper check` for member 2, or the error.
fn check(folder: &Path, config: &str) -> Result<String, String> {
    file(folder, "myid", "\u{feff}2\r\n");
    let config = file(folder, "zoo.cfg", config.replace("HERE", &text(folder)));
    let checked = pasc(&["zookeeper", "check", "--config", &config]);
    match checked.code {
        0 => Ok(checked.err + &checked.out),
        _ => Err(checked.err + &checked.out),
    }
}

#[test]
#[ignore = "second tier: slow"]
fn the_file_is_read_as_java_reads_it() {
    let folder = folder("zoo_cfg_syntax");
    let own = "server.2=127.0.0.2:2888:3888:participant";
    file(
        &folder,
        "zoo.cfg.dynamic.1a",
        THREE.replace(":3888", ":3888;2182"),
    );
    for (config, says) in [
        (
            "\u{feff}dataDir HERE\r\n! note \\\r\n  clientPort\t: 21\\\r\n   81 \r\n",
            "standalone, clients on 0.0.0.0:2181",
        ),
        (
            "# caf\u{e9}\rdataDir=HERE\rclient\\u0050ort=7\\",
            "clients on 0.0.0.0:7",
        ),
        (
            "# C:\\users\ndataDir=HERE\nclientPort=1\nclientPortAddress=\nmaxClientCnxns=-1\nmaxCnxns=\n\
             readonlymode.enabled=no\njute.maxbuffer=0XFFFFF\ninitLimit=0",
            "clients on 127.0.0.1:1",
        ),
        (
            "dataDir=HERE\nstandaloneEnabled=false\nserver.2=127.0.0.1:1:2;5",
            "the only member: server.2",
        ),
        (
            "dataDir=HERE\nclientPort=1\nclientPort=2",
            "zoo.cfg:2: `clientPort` has no effect",
        ),
        (
            "dataDir=HERE\nclientPort=1\nautopurge.purgeInterval=1",
            "`autopurge.purgeInterval` has no effect",
        ),
        (
            "dataDir=HERE\nclientPort=1\nskipACL=true",
            "`skipACL` has no effect",
        ),
        (
            "dataDir=HERE\nclientPort=1\nclientPortAddress=::1",
            "clients on [::1]:1",
        ),
        (
            "dataDir=HERE\nserver.9=a:1:2;5",
            "standalone, clients on 0.0.0.0:5",
        ),
        (
            &format!("dataDir=HERE\nclientPort=1\n{}", THREE.replace(':', "\\:")),
            own,
        ),
        (
            "dataDir=HERE\ndynamicConfigFile=HERE/zoo.cfg.dynamic.1a",
            &format!("{own};0.0.0.0:2182"),
        ),
        (
            &format!("dataDir=HERE\n{THREE}server.2=[::2]:1:2:OBSERVER;[::]:3"),
            "[::2]:1:2:observer;[::]:3",
        ),
        (
            &format!("dataDir=HERE\n{THREE}server.2=127.0.0.2:1:2|d:1:2;3"),
            "only the first is used",
        ),
    ] {
        // This machine need not have the addresses.
        let (Ok(output) | Err(output)) = check(&folder, config);
        assert!(
            output.contains("clients on") && output.contains(says),
            "{config}: {output}"
        );
    }
}

#[test]
fn mistakes_are_refused() {
    let folder = folder("zoo_cfg_mistakes");
    for (lines, says) in [
        (
            "clientPort=2181 # note",
            "zoo.cfg:3: `clientPort` is \"2181 # note\"",
        ),
        ("clientPort=0", "`clientPort` is missing"),
        ("tickTime=0", "a number from 1"),
        ("minSessionTimeout=60001", "`maxSessionTimeout` only 60000"),
        ("server.x=a:1:2", "must end with a number"),
        ("server.1=a:1", "HOST:PORT:PORT"),
        ("server.1=::1:1:2", "HOST:PORT:PORT"),
        ("server.1=a:1:2\nserver.3=b:1:2", "there is no `server.2`"),
        ("server.1=a:1:2\nserver.2=a:1:3", "the same address"),
        ("server.1=a:1:2\nserver.01=b:1:2", "ids must differ"),
        (
            "server.1=a:1:2\nserver.2=b:1:2;2182",
            "0.0.0.0:2182 in `server.N`",
        ),
        ("dynamicConfigFile=HERE/missing", "missing"),
        ("a=\\u12", "uxxxx"),
    ] {
        let error = check(&folder, &format!("dataDir=HERE\nclientPort=2181\n{lines}")).unwrap_err();
        assert!(error.contains(says), "{lines}: {error}");
    }
}

#[test]
#[cfg_attr(
    not(target_os = "linux"),
    ignore = "needs Linux, for the address 127.0.0.2"
)]
fn an_ensemble_can_have_64_servers() {
    let folder = folder("zoo_cfg_most_servers");
    let check = |count: u32| {
        let line = |id| format!("server.{id}=127.0.0.{id}:2888:3888\n");
        let lines: String = (1..=count).map(line).collect();
        check(&folder, &format!("dataDir=HERE\nclientPort=2181\n{lines}"))
    };
    check(64).unwrap();
    assert!(check(65).unwrap_err().contains("up to 64 members"));
}

#[test]
#[cfg_attr(
    not(target_os = "linux"),
    ignore = "needs Linux, for the address 127.0.0.2"
)]
fn security_settings_are_honoured_or_refused() {
    let folder = folder("zoo_cfg_security");
    let check = |lines: &str| {
        check(
            &folder,
            &format!("dataDir=HERE\nclientPort=2181\n{THREE}{lines}"),
        )
    };
    for lines in [
        "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
        "requireClientAuthScheme=sasl",
        "zookeeper.sessionRequireClientSASLAuth=true",
        "quorum.auth.enableSasl=true",
        "enforce.auth.enabled=true",
        "DigestAuthenticationProvider.enabled=false",
        "DigestAuthenticationProvider.digestAlg=SHA-256",
        "client.portUnification=true",
        "admin.forceHttps=true",
        "audit.enable=true",
        "ssl.crl=true",
        "ssl.keyStore.password=hunter2",
        "ssl.quorum.keyStore.location=a.jks\nsslQuorum=true",
        "ssl.keyStore.location=a.p12\nsecureClientPort=2",
    ] {
        let error = check(lines).unwrap_err();
        let key = lines.split('=').next().unwrap();
        assert!(
            error.contains(&format!("`{key}`")) && !error.contains("hunter2"),
            "{error}"
        );
    }
    assert!(check("sslQuorum=true").unwrap_err().contains("--tls"));
    assert!(
        check("secureClientPort=2")
            .unwrap_err()
            .contains("ssl.keyStore.location")
    );
    check("quorum.auth.enableSasl=false\nsslQuorum=false").unwrap();
    let keystore = check("ssl.keyStore.location=a.jks\nsecureClientPort=2281");
    assert!(
        keystore
            .unwrap_err()
            .contains("keytool -importkeystore -srckeystore a.jks")
    );

    file(
        &folder,
        "zoo.cfg",
        format!("dataDir={}\n{THREE}server.2=0.0.0.0:1:2;3", text(&folder)),
    );
    let open = pasc(&[
        "serve",
        "zookeeper",
        "--config",
        &text(&folder.join("zoo.cfg")),
    ]);
    assert!(
        open.code == 2 && open.err.contains("--insecure"),
        "{}",
        open.err
    );
}

#[test]
#[cfg_attr(
    not(target_os = "linux"),
    ignore = "needs Linux, for the address 127.0.0.2"
)]
fn the_check_finds_what_would_keep_an_ensemble_from_forming() {
    let folder = folder("zoo_cfg_promise");
    let tls = folder.join("tls");
    pasc(&[
        "cert",
        "init",
        "--dir",
        &text(&tls),
        "n1=127.0.0.1",
        "n2=127.0.0.2",
    ]);
    let stores = |node: &str| {
        let read = |ending| fs::read_to_string(tls.join(format!("node-{node}.{ending}"))).unwrap();
        let store = file(&folder, &format!("{node}.pem"), read("key") + &read("pem"));
        format!(
            "sslQuorum=true\nssl.quorum.keyStore.location={store}\nssl.quorum.trustStore.location=HERE/tls/ca.pem"
        )
    };
    let check = |lines: &str| {
        check(
            &folder,
            &format!("dataDir=HERE\nclientPort=2181\n{THREE}{lines}"),
        )
    };
    check(&stores("n2")).unwrap();
    for (lines, says) in [
        (stores("n1").as_str(), "is not that of n2"),
        (
            "secureClientPort=2281\nssl.keyStore.location=HERE/gone.pem\nssl.clientAuth=none",
            "gone.pem",
        ),
        (
            "clientPortAddress=203.0.113.77",
            "does not have that address",
        ),
        (
            "server.1=127.0.0.1:2888:1:observer\nserver.3=127.0.0.3:2888:1:observer",
            "--bootstrap",
        ),
        ("admin.serverPort=2181", "2181"),
        ("dataLogDir=HERE/myid", "not a directory"),
    ] {
        let error = check(lines).unwrap_err();
        assert!(error.contains(says), "{lines}: {error}");
    }
    assert!(!folder.join("pasc").exists());
}

#[test]
#[cfg_attr(
    not(target_os = "linux"),
    ignore = "needs Linux, for the address 127.0.0.2"
)]
fn clients_are_not_sent_to_names_that_only_the_members_may_know() {
    let (data, port) = (folder("zoo_cfg_names"), free_ports(2));
    let options = format!(
        "serve zookeeper --id 1 --members 127.0.0.2,localhost --bind 0.0.0.0 --insecure --port {port} --node-port {} --data",
        port + 1
    );
    let directory = text(&data);
    Running::start(&Vec::from_iter(
        options.split(' ').chain([directory.as_str()]),
    ))
    .wait_for("` listens on ");
    let cluster = fs::read_to_string(data.join("cluster.toml")).unwrap();
    assert!(
        cluster.contains(":participant\"") && !cluster.contains(":participant;"),
        "{cluster}"
    );
}
