//! The network of a cluster. Each node reaches each other one through a port of the demo, which passes the bytes on
//! until one of the two nodes is cut off.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU16, Ordering};
use std::thread;

const CHUNK: usize = 64 << 10;

/// How a node is connected.
#[derive(Default)]
pub(crate) struct Plug {
    /// Where it listens, on the loopback interface.
    pub(crate) port: AtomicU16,
    pub(crate) is_cut: AtomicBool,
}

/// A connection from one node to another.
type Route = [Arc<Plug>; 2];

pub(crate) struct Network {
    pub(crate) plugs: Vec<Arc<Plug>>,
    /// For each node, the ports through which it reaches the others.
    ports: Vec<Vec<u16>>,
}

impl Network {
    pub(crate) fn new(nodes: usize) -> io::Result<Network> {
        let plugs: Vec<Arc<Plug>> = (0..nodes).map(|_| Arc::default()).collect();
        let mut ports = vec![vec![0; nodes]; nodes];
        for (from, ports) in ports.iter_mut().enumerate() {
            for (to, port) in ports.iter_mut().enumerate().filter(|(to, _)| *to != from) {
                let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
                *port = listener.local_addr()?.port();
                let route = [plugs[from].clone(), plugs[to].clone()];
                thread::spawn(move || connect(&listener, &route));
            }
        }
        Ok(Network { plugs, ports })
    }

    /// The settings with which a node finds the others, and listens on any free port.
    pub(crate) fn settings(&self, names: &[String], node: usize) -> Vec<String> {
        let ports = names.iter().zip(&self.ports[node]);
        ports
            .map(|(name, port)| format!("nodes.listen.{name}=127.0.0.1:{port}"))
            .collect()
    }
}

fn is_cut(route: &Route) -> bool {
    route.iter().any(|plug| plug.is_cut.load(Ordering::Relaxed))
}

/// Connects whoever comes with the node at the end of the route. Nodes try again if that fails.
fn connect(listener: &TcpListener, route: &Route) {
    for near in listener.incoming().flatten() {
        let port = route[1].port.load(Ordering::Relaxed);
        if is_cut(route) {
            continue;
        }
        let Ok(far) = TcpStream::connect((Ipv4Addr::LOCALHOST, port)) else {
            continue;
        };
        if let (Ok(back), Ok(forth)) = (near.try_clone(), far.try_clone()) {
            for (from, to) in [(near, forth), (far, back)] {
                let route = route.clone();
                thread::spawn(move || pass(from, to, &route));
            }
        }
    }
}

fn pass(mut from: TcpStream, mut to: TcpStream, route: &Route) {
    let _ = to.set_nodelay(true);
    let mut buffer = vec![0; CHUNK];
    while let Ok(count @ 1..) = from.read(&mut buffer)
        && !is_cut(route)
        && to.write_all(&buffer[..count]).is_ok()
    {}
    // One of them may be closed already.
    let _ = from.shutdown(Shutdown::Both);
    let _ = to.shutdown(Shutdown::Both);
}
