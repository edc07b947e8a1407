//! A server in front of a scripted gateway, and a client that writes its requests by hand.

use pasc_core::service::Version;
use pasc_core::service::calls::{Call, DESCRIBE, Outcome};
use pasc_host::compact::Origin;
use pasc_host::config::ModeName;
use pasc_http::{Server, Settings};
use pasc_lang::SourceFile;
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::process::Outputs;
use pasc_vm::{Options, Program, Value, wire};
use serde_json::Value as Json;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::{Arc, Mutex};

const PROTOCOL: &str = "
    message PascCall { id: int, version: int, caller: address, key: bytes, checksum: int, fingerprint: int, body: bytes }
    message PascAnswer { id: int, version: int, outcome: int, fingerprint: int, body: bytes }
    on PascCall { reply PascAnswer { id: 0, version: 0, outcome: 0, fingerprint: 0, body: b\"\" } }
";

fn compile(source: &str) -> Program {
    pasc_lang::compile(&SourceFile::new("shop.pasc", source))
        .unwrap()
        .program
}

pub(crate) fn version(source: &str) -> Version {
    let origin = Origin {
        program: compile(source),
        mode: ModeName::Plain,
        options: Options::reproducible("shop1"),
    };
    pasc_core::service::offered_version(&origin).unwrap()
}

pub(crate) fn prefixed(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u32).to_le_bytes(), bytes].concat()
}

/// By default, the gateway replies with the message that it got.
#[derive(Default)]
pub(crate) struct Gateway {
    /// The active one first.
    pub(crate) versions: Vec<Version>,
    pub(crate) calls: Vec<Call>,
    /// Outcomes and bodies for the next calls; `None` loses one.
    pub(crate) script: Vec<Option<(Outcome, Vec<u8>)>>,
}

impl Gateway {
    fn answer(&mut self, call: &Call) -> Option<(Outcome, Vec<u8>)> {
        if call.fingerprint == DESCRIBE {
            let mut body = (self.versions.len() as u32).to_le_bytes().to_vec();
            body.extend(
                self.versions
                    .iter()
                    .flat_map(|it| prefixed(&it.to_bytes().unwrap())),
            );
            return Some((Outcome::Replied, body));
        }
        self.calls.push(call.clone());
        match self.script.is_empty() {
            false => self.script.remove(0),
            true if call.version != self.versions[0].id => Some((Outcome::Outdated, Vec::new())),
            true => Some((Outcome::Replied, call.body.clone())),
        }
    }

    fn handle(&mut self, protocol: &Program, frame: &[u8]) -> Option<Vec<u8>> {
        use Value::{Address, Bytes, Int, Record};
        let record = |name| {
            protocol
                .message_record(protocol.find_message(name).unwrap())
                .unwrap()
        };
        let frame = Frame::parse(frame).unwrap();
        assert_eq!(
            (frame.sender, frame.destination),
            ("shop1-http", "shop1-gateway")
        );
        let Some(Record(fields)) =
            wire::decode_value(&protocol.types, record("PascCall"), frame.body)
        else {
            panic!("not a call");
        };
        let Ok(
            [
                Int(id),
                Int(version),
                Address(caller),
                Bytes(key),
                Int(checksum),
                Int(fingerprint),
                Bytes(body),
            ],
        ) = <[Value; 7]>::try_from(fields)
        else {
            panic!("not a call");
        };
        let [id, version, checksum, fingerprint] =
            [id, version, checksum, fingerprint].map(|it| it as u64);
        let (outcome, body) = self.answer(&Call {
            id,
            version,
            caller,
            key,
            checksum,
            fingerprint,
            body,
        })?;
        let numbers = [id, self.versions[0].id, outcome as u64, fingerprint].map(u64::to_le_bytes);
        let header = Header {
            fingerprint: protocol.types.fingerprint(record("PascAnswer")),
            incarnation: 0,
            number: 0,
            sender: frame.destination.as_bytes(),
            destination: frame.sender.as_bytes(),
        };
        frame::build(&header, &[numbers.concat(), prefixed(&body)].concat()).ok()
    }
}

pub(crate) struct Service {
    pub(crate) address: SocketAddr,
    pub(crate) gateway: Arc<Mutex<Gateway>>,
}

pub(crate) fn settings() -> Settings {
    Settings::new("127.0.0.1:0".parse().unwrap(), "shop", 1)
}

impl Service {
    pub(crate) fn start(source: &str, settings: Settings) -> Service {
        let gateway = Arc::new(Mutex::new(Gateway {
            versions: vec![version(source)],
            ..Gateway::default()
        }));
        let server = Server::bind(settings, None).unwrap();
        let (address, shared) = (server.local_address().unwrap(), gateway.clone());
        let (protocol, deliver) = (compile(PROTOCOL), Mutex::new(server.deliverer()));
        let send = move |frames: &[u8]| {
            let answers =
                Outputs::new(frames).filter_map(|it| shared.lock().unwrap().handle(&protocol, it));
            deliver.lock().unwrap()(answers.flatten().collect());
        };
        server.start(send).unwrap();
        Service { address, gateway }
    }

    pub(crate) fn script(&self, outcome: Outcome, body: impl Into<Vec<u8>>) {
        self.gateway
            .lock()
            .unwrap()
            .script
            .push(Some((outcome, body.into())));
    }

    pub(crate) fn take_calls(&self) -> Vec<Call> {
        std::mem::take(&mut self.gateway.lock().unwrap().calls)
    }

    /// `line` is the method and the path.
    pub(crate) fn request(&self, line: &str, headers: &[&str], body: &str) -> Response {
        let mut head = format!("{line} HTTP/1.1\r\nConnection: close\r\n");
        head.extend(headers.iter().map(|header| format!("{header}\r\n")));
        if !head.contains("Host:") {
            head += &format!("Host: {}\r\n", self.address);
        }
        if !head.contains("Transfer-Encoding:") {
            head += &format!("Content-Length: {}\r\n", body.len());
        }
        let (mut stream, mut text) = (TcpStream::connect(self.address).unwrap(), String::new());
        stream
            .write_all(format!("{head}\r\n{body}").as_bytes())
            .unwrap();
        stream.read_to_string(&mut text).unwrap();
        let (head, body) = text.split_once("\r\n\r\n").unwrap();
        Response {
            status: head[9..12].parse().unwrap(),
            head: head.to_owned(),
            body: body.to_owned(),
        }
    }
}

#[derive(Debug)]
pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) head: String,
    pub(crate) body: String,
}

impl Response {
    pub(crate) fn json(&self) -> Json {
        serde_json::from_str(&self.body).unwrap()
    }

    #[track_caller]
    pub(crate) fn assert_problem(&self, status: u16, part: &str) {
        assert!(self.head.contains("application/problem+json"), "{self:?}");
        assert!(
            self.status == status && self.body.contains(part),
            "{self:?}"
        );
    }
}
