//! End-to-end tests of the `pasc` command, the examples and the documents. They are one binary, which links once.

#![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]

#[path = "../common/mod.rs"]
mod common;
#[path = "../common/expectations.rs"]
mod expectations;
#[path = "../../src/extensions.rs"]
mod extensions;
#[path = "../released/f4d0b75/api.rs"]
mod released_api;

mod aimed;
mod cluster_files;
mod command;
mod compare;
mod counts;
mod damage;
mod debugging;
mod demo;
mod examples;
mod explain;
mod explore;
mod fmt;
mod folders;
mod hardening;
mod host;
mod inject;
mod inject_expiry;
mod inject_host;
mod inject_native;
mod listing;
mod lsp;
mod model;
mod modes;
mod modules;
mod paxos;
mod profile;
mod project;
mod readme;
mod released;
mod run;
mod servers;
mod service;
mod sim;
mod sim_outages;
mod sim_service;
mod sim_small;
mod sources;
mod stdlib;
mod streams;
mod terminal;
mod tester;
mod tidy;
mod timers;
mod trace;
mod traces;
mod upgrade;
