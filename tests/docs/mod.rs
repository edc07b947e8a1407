//! The programs and commands that the README and the manual show.

mod pages;
mod tutorial;
