//! Accepts connections, and closes those whose client takes too long.

use crate::access::{Certified, caller_name};
use crate::client::Client;
use crate::places::{IdleSince, Places};
use crate::routes::Front;
use crate::wire::{Tap, Transcript, Transport};
use crate::woken::when_woken;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use pasc_host::guard::{Damaged, both};
use pasc_node::{Claim, ClientChain, ServerTls, is_descriptor_lost};
use socket2::SockRef;
use std::cell::{Cell, RefCell};
use std::os::fd::{AsRawFd, RawFd};
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_rustls::TlsAcceptor;

/// The time for the handshake, and again for the headers of the first request.
const FIRST_REQUEST_TIME: Duration = Duration::from_secs(10);
/// The time to take a response and send the headers of the next request.
const IDLE_TIME: Duration = Duration::from_secs(75);
/// How long the rest of a refused request is read, so that closing does not reset the connection and lose the response.
const LINGER_TIME: Duration = Duration::from_secs(2);
const MAX_HEADER_BYTES: usize = 32 << 10;
const PORT_CHECK: Duration = Duration::from_secs(1);
const RETRY: Duration = Duration::from_millis(100);

/// Closes the port once the node is stopping, so that a proxy turns to another member.
pub(crate) async fn accept(
    listener: TcpListener,
    tls: Option<ServerTls>,
    most_connections: usize,
    front: Rc<Front>,
) {
    tokio::select! {
        () = keep_accepting(&listener, tls, most_connections, front.clone()) => {}
        () = lost(&listener) => drop(front.gateway.corrupted(Damaged("the descriptor of the HTTP port"))),
        () = front.health.stopping() => {}
    }
    drop(listener);
    std::future::pending().await
}

/// Returns once the descriptor is no longer that of the port. A fault in any thread's `close` can do that, and no event would follow.
async fn lost(listener: &TcpListener) {
    let address = listener.local_addr().ok();
    while listener.local_addr().ok() == address && SockRef::from(listener).peer_addr().is_err() {
        sleep(PORT_CHECK).await;
    }
}

/// While one connection waits for a place, the others wait in the system's queue.
async fn keep_accepting(
    listener: &TcpListener,
    tls: Option<ServerTls>,
    most_connections: usize,
    front: Rc<Front>,
) {
    let places = Places::new(most_connections);
    let mut is_failing = false;
    loop {
        let accepted = listener.accept().await;
        let was_failing = std::mem::replace(&mut is_failing, accepted.is_err());
        match accepted {
            Ok((stream, _)) => {
                let mut accepted = match Claim::of_socket(&stream) {
                    Ok(_claim) => Accepted { _claim, stream },
                    Err(damaged) => {
                        drop(front.gateway.corrupted(damaged));
                        continue;
                    }
                };
                let (tls, front) = (tls.clone(), front.clone());
                let serve = |idle_since| async move {
                    let _counted = Counted::new(&front);
                    greet(&mut accepted, tls, &front, &idle_since).await;
                };
                places.spawn(serve).await;
            }
            Err(error) => {
                if is_descriptor_lost(&error) {
                    drop(
                        front
                            .gateway
                            .corrupted(Damaged("a descriptor of the HTTP server")),
                    );
                } else if !was_failing {
                    log::warn!("an HTTP connection was not accepted: {error}");
                }
                sleep(RETRY).await;
            }
        }
    }
}

struct Accepted {
    _claim: Claim,
    stream: TcpStream,
}

/// Counts a connection in the metrics for as long as it is open.
struct Counted<'f>(&'f Front);

impl<'f> Counted<'f> {
    fn new(front: &'f Front) -> Self {
        front.metrics.connections.inc();
        Counted(front)
    }
}

impl Drop for Counted<'_> {
    fn drop(&mut self) {
        self.0.metrics.connections.dec();
    }
}

async fn greet(
    accepted: &mut Accepted,
    tls: Option<ServerTls>,
    front: &Front,
    idle_since: &IdleSince,
) {
    let stream = &mut accepted.stream;
    // Without it, responses are only slower.
    let _ = stream.set_nodelay(true);
    let socket = stream.as_raw_fd();
    let Some(tls) = tls else {
        return serve(stream, socket, front, idle_since, || [Ok(None), Ok(None)]).await;
    };
    let peer = stream.peer_addr();
    let config = tls.config();
    let handshake = TlsAcceptor::from(config.clone()).accept(stream);
    match (timeout(FIRST_REQUEST_TIME, handshake).await, peer) {
        (Ok(Ok(mut stream)), _) => {
            let chain = ClientChain::new(stream.get_ref().1, config);
            let name = |_| chain.name().map(|name| caller_name(&name, &front.service));
            let names = both(name).map(Option::transpose);
            let chain = RefCell::new(chain);
            let check = || tls.check_again(&mut chain.borrow_mut());
            // A flipped bit can make up a refusal, so it has to happen twice.
            let certified = || match check().or_else(|_| check()) {
                Ok(()) => names.clone(),
                Err(why) => [Err(why.clone()), Err(why)],
            };
            serve(&mut stream, socket, front, idle_since, certified).await;
        }
        (Ok(Err(error)), Ok(peer)) => tls.note_refusal(peer, &error),
        _ => {}
    }
}

/// `certified` gives the name in the client's certificate.
async fn serve(
    stream: &mut (impl AsyncRead + Transport),
    socket: RawFd,
    front: &Front,
    idle_since: &IdleSince,
    certified: impl Fn() -> Certified,
) {
    let Some(serving) = front.health.serve() else {
        return;
    };
    let transcript = &Transcript::default();
    let client = Client { transcript, socket };
    // There is no deadline while a request is handled, because each of its steps has one.
    let deadline = &Cell::new(Some(Instant::now() + FIRST_REQUEST_TIME));
    let service = service_fn(|request| {
        let certified = certified();
        async move {
            deadline.set(None);
            idle_since.set(None);
            let response = front.respond(request, certified, client).await;
            let now = Instant::now();
            deadline.set(Some(now + IDLE_TIME));
            idle_since.set(Some(now));
            response
        }
    });
    let connection = http1::Builder::new()
        .header_read_timeout(None)
        .half_close(true)
        .writev(false)
        .max_buf_size(MAX_HEADER_BYTES)
        .serve_connection(TokioIo::new(Tap { stream, transcript }), service);
    let connection = async {
        let mut connection = std::pin::pin!(connection);
        tokio::select! {
            biased;
            ended = &mut connection => return ended,
            () = when_woken(front.health.stopping()) => connection.as_mut().graceful_shutdown(),
        }
        connection.await
    };
    let expiry = async {
        while deadline.get().is_none_or(|it| it > Instant::now()) {
            sleep_until(deadline.get().unwrap_or_else(|| Instant::now() + IDLE_TIME)).await;
        }
    };
    tokio::select! {
        biased;
        // hyper has already answered a malformed request, and other errors mean that the client is gone.
        _ = connection => {}
        () = when_woken(expiry) => return,
    }
    drop(serving);
    if transcript.is_damaged() {
        front.health.damaged_requests.fetch_add(1, Ordering::SeqCst);
    }
    let linger = async {
        let _ = stream.shutdown().await;
        let mut ignored = vec![0; 16 << 10];
        while let Ok(1..) = stream.read(&mut ignored).await {}
    };
    let _ = timeout(LINGER_TIME, linger).await;
}
