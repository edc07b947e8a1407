//! Measures clusters on this machine, each command in several short rounds in which all contenders take turns.
//!
//! `cluster latency` measures latency over throughput for Paxos, hardened and plain, and for PBFT. `cluster writes` compares
//! durable writes with etcd and with a small server built on OmniPaxos. `cluster failover` kills leaders. All need `pasc` in
//! the PATH. The first two write raw samples, which `benches/plots` draws.

mod args;
mod etcd;
mod failover;
mod latency;
mod load;
mod omni;
mod pasc;
mod processes;
mod sample;
mod writes;

use args::Args;
use std::process::ExitCode;

/// An error message for people.
type Failed = Box<dyn std::error::Error>;

const USAGE: &str = "\
usage: cluster latency [OPTIONS]    latency over throughput: Paxos, hardened and plain, and PBFT
       cluster writes [OPTIONS]     durable writes: pasc, etcd and OmniPaxos
       cluster failover [OPTIONS]   how long clients wait when the leader is killed, once per round

  --rounds N         how often each is measured [default: 5]
  --seconds N        how long a measurement takes [default: 2]
  --clients N,N…     the numbers of clients [default: 1 to 256 for latency, 128 for writes]
  --directory DIR    where the servers keep their files [default: benches/cluster/.pasc]
  --json FILE        write the samples to this file";

fn main() -> ExitCode {
    let given: Vec<String> = std::env::args().skip(1).collect();
    let given: Vec<&str> = given.iter().map(String::as_str).collect();
    let result = match given.as_slice() {
        ["latency", rest @ ..] => Args::read(rest).and_then(|args| latency::run(&args)),
        ["writes", rest @ ..] => Args::read(rest).and_then(|args| writes::run(&args)),
        ["failover", rest @ ..] => Args::read(rest).and_then(|args| failover::run(&args)),
        ["omnipaxos", number, directory] => omni::serve(number, directory),
        _ => {
            eprintln!("{USAGE}");
            return ExitCode::from(2);
        }
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}
