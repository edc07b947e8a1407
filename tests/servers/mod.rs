//! The servers that ship in the binary: Paxos, ZooKeeper and SimpleKV.

mod asking;
mod modules;
mod paxos;
mod serve;
mod simulated;
mod zoo_cfg;
