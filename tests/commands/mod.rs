//! The commands that work on programs and traces, without a network.

mod command;
mod compare;
mod debugging;
mod demo;
mod expected;
mod explain;
mod explore;
mod files;
mod fmt;
mod folders;
mod jobs;
mod listing;
mod overwriting;
mod profile;
mod project;
mod reviews;
mod run;
mod sources;
mod streams;
mod terminal;
mod tester;
mod timers;
mod trace;
mod traces;
mod transfers;
