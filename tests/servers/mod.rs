//! The servers that ship in the binary: Paxos, ZooKeeper and SimpleKV.

mod asking;
mod defaults;
mod modules;
mod paxos;
mod serve;
mod simulated;
mod zoo_cfg;
