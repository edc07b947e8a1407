//! End-to-end tests, with one module for each subject. They are one binary, so that they link once.
//! CONTRIBUTING.md says what belongs where.

#![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]

mod common;
#[path = "../src/extensions.rs"]
mod extensions;

mod commands;
mod docs;
mod examples;
mod faults;
mod lsp;
mod machine;
mod node;
mod released;
mod repository;
mod robustness;
mod servers;
mod services;
mod sim;
mod stdlib;
