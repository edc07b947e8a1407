//! Serves a replicated program over HTTP: each message with a handler is a route that takes and returns JSON.
//!
//! The server runs on one thread beside the node, and exchanges frames with the service's gateway. It is outside the two
//! lanes, so `routes` makes each decision and each conversion between JSON and a frame twice, and `wire` checks hyper's work against
//! a second copy of the bytes.
//! `docs/reference/http.md` describes what clients see.
//!
//! This crate is internal to pasc, and has no stable API.

mod access;
mod body;
mod catalog;
mod client;
mod connections;
mod digest;
mod failures;
mod gateway;
mod headers;
mod health;
mod metrics;
mod openapi;
mod places;
mod problem;
mod render;
mod routes;
mod schemas;
mod sites;
mod tokens;
mod wire;
mod woken;

use access::Access;
use gateway::Gateway;
use health::{Health, Watch};
use metrics::Metrics;
use pasc_node::{ServerTls, listen, watchdog};
use routes::Front;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use tokens::Tokens;
use tokio::sync::mpsc;

pub use sites::Sites;

const HEARTBEAT: Duration = Duration::from_millis(100);

type SendFrames = Box<dyn Fn(&[u8]) + Send>;

/// What a server needs to know.
pub struct Settings {
    /// Where it listens.
    pub listen: SocketAddr,
    /// The name of the service.
    pub service: String,
    /// The address from which it sends its calls.
    pub address: String,
    /// The address of the gateway that takes them.
    pub gateway: String,
    /// The file of the callers' tokens. Without one, callers need none.
    pub tokens: Option<PathBuf>,
    /// The messages that callers may send, if not all.
    pub expose: Option<Vec<String>>,
    /// Whether a service that has answered with records for decimals and dates goes on doing so.
    pub keeps_records: bool,
    pub sites: Sites,
    /// The callers that must have a token, because they own a reliable mailbox.
    pub workers: Vec<String>,
    /// How many connections it serves at once.
    pub most_connections: usize,
    /// Is told about corrupted memory, and should restart the node. If it returns, the request fails.
    pub on_corruption: fn(&str),
}

impl Settings {
    /// The defaults for the member of a service with this number.
    pub fn new(listen: SocketAddr, service: &str, member: u32) -> Settings {
        Settings {
            listen,
            service: service.to_owned(),
            address: pasc_core::service::addresses::front_of(&format!("{service}{member}")),
            gateway: pasc_core::service::addresses::gateway_of(&format!("{service}{member}")),
            tokens: None,
            expose: None,
            keeps_records: true,
            sites: Sites::default(),
            workers: Vec::new(),
            most_connections: 4096,
            on_corruption: |what| log::error!("corruption detected: {what}"),
        }
    }

    /// Fails with a sentence if the file of tokens cannot be used.
    pub fn check_tokens(&self) -> Result<(), String> {
        let mut files = self.tokens.iter();
        files.try_for_each(|path| Tokens::open(path, &self.service).map(drop))
    }
}

/// A server that listens, but does not answer yet.
pub struct Server {
    settings: Settings,
    listener: TcpListener,
    access: Access,
    tokens: Option<Arc<Tokens>>,
    health: Arc<Health>,
    tls: Option<ServerTls>,
    answers: (
        mpsc::UnboundedSender<Vec<u8>>,
        mpsc::UnboundedReceiver<Vec<u8>>,
    ),
}

impl Server {
    /// Reads the tokens and opens the port. The error is a sentence.
    pub fn bind(mut settings: Settings, tls: Option<ServerTls>) -> Result<Server, String> {
        let tokens = settings.tokens.as_ref();
        let tokens = tokens.map(|path| Tokens::watch(path, &settings.service));
        let tokens = tokens.transpose()?;
        let access = Access {
            needs_token: tokens.is_some(),
            sites: std::mem::take(&mut settings.sites),
            checks_host: tls.is_none()
                && settings.tokens.is_none()
                && settings.listen.ip().to_canonical().is_loopback(),
        };
        for worker in settings
            .workers
            .iter()
            .filter(|name| tokens.as_ref().is_none_or(|it| !it.has_name(name)))
        {
            log::warn!(
                "nobody can read the reliable mailbox of `{}`, because no token has that name",
                worker.escape_debug()
            );
        }
        let listener = listen(settings.listen)
            .map_err(|error| format!("cannot listen on {}: {error}", settings.listen))?;
        Ok(Server {
            settings,
            listener,
            access,
            tokens,
            tls,
            health: Arc::default(),
            answers: mpsc::unbounded_channel(),
        })
    }

    /// The address of its port.
    pub fn local_address(&self) -> io::Result<SocketAddr> {
        self.listener.local_addr()
    }

    /// A function that takes the gateway's frames. It never blocks. The server stops once all of them are dropped.
    pub fn deliverer(&self) -> impl FnMut(Vec<u8>) + Send + use<> {
        let answers = self.answers.0.clone();
        move |frames| drop(answers.send(frames))
    }

    /// What the node asks before it reports that it is ready, and before it stops.
    pub fn health(&self) -> Box<dyn pasc_node::FrontHealth> {
        Box::new(Watch(self.health.clone()))
    }

    /// Starts the server's thread. `send` passes a batch of frames to the gateway, and must not block.
    pub fn start(self, send: impl Fn(&[u8]) + Send + 'static) -> io::Result<()> {
        self.start_boxed(Box::new(send))
    }

    /// Has no type parameter, so that hyper and the routes are compiled here and not in the unoptimised `pasc` crate.
    #[inline(never)]
    fn start_boxed(self, send: SendFrames) -> io::Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let Server {
            settings,
            listener,
            access,
            tokens,
            tls,
            health,
            answers,
        } = self;
        let listener = {
            let _context = runtime.enter();
            tokio::net::TcpListener::from_std(listener)?
        };
        let (metrics, answers) = (Metrics::register().map_err(io::Error::other)?, answers.1);
        let started = watchdog::spawn("http", move || {
            let most_connections = settings.most_connections;
            let is_attended = Arc::strong_count(&health) > 1;
            let front = Rc::new(Front {
                access: [access.clone(), access],
                usual_hosts: Default::default(),
                tokens,
                metrics,
                health,
                failures: Default::default(),
                service: settings.service.clone(),
                room: body::Room::new(),
                requests: Default::default(),
                gateway: Gateway::new(settings),
            });
            tokio::task::LocalSet::new().block_on(&runtime, async {
                let sender = front.clone();
                let sending = tokio::task::spawn_local(async move {
                    sender.gateway.send_batches(send).await;
                });
                tokio::select! {
                    _ = sending => {}
                    () = front.gateway.run(answers) => {}
                    () = connections::accept(listener, tls, most_connections, front.clone()) => {}
                    () = front.gateway.probe(&front.health), if is_attended => {}
                    () = keep_beating() => {}
                }
            });
        });
        started.map(drop)
    }
}

async fn keep_beating() {
    loop {
        watchdog::beat_between_tasks();
        tokio::time::sleep(HEARTBEAT).await;
    }
}
