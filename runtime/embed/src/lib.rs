//! Runs a pasc program inside your application, and protects its state from silent data corruption.
//!
//! Each handler runs twice, on two copies of the state. A flipped bit is repaired, or stops the program before anything
//! wrong is saved or sent.
//!
//! With a clone of pasc beside your project:
//!
//! ```toml
//! [dependencies]
//! pasc-embed = { path = "../pasc/runtime/embed", features = ["macros"] }
//! serde = { version = "1", features = ["derive"] }
//! tokio = { version = "1", features = ["macros", "rt"] }
//! ```
//!
//! Put this `counter.pasc` beside your `Cargo.toml`:
//!
//! ```text
#![doc = include_str!("../counter.pasc")]
//! ```
//!
//! Then call it with your own types. The total survives a restart:
//!
//! ```
//! use pasc_embed::{Durable, Error, include_program};
//!
//! #[derive(serde::Serialize, serde::Deserialize)]
//! struct Increment { by: i64 }
//! #[derive(serde::Deserialize, PartialEq)]
//! struct Count { total: i64 }
//!
//! #[tokio::main(flavor = "current_thread")]
//! async fn main() -> Result<(), Error> {
//! #   let scratch = std::env::temp_dir().join(format!("pasc-doc-{}", std::process::id()));
//! #   std::fs::create_dir(&scratch).and_then(|()| std::env::set_current_dir(&scratch)).unwrap();
//!     let counter = Durable::open_or_create(include_program!("counter.pasc"), "counter-data").await?;
//!     let Count { total } = counter.call(&Increment { by: 2 }).await?;
//!     println!("{total}");
//! #   assert_eq!(total, 2);
//! #   counter.close().await?;
//! #   std::fs::remove_dir_all(scratch).unwrap();
//!     Ok(())
//! }
//! ```
//!
//! [`Durable`] keeps the state on disk. [`Process`] keeps it in memory, and needs neither threads nor `async`.
//!
//! # Messages
//!
//! A handle has one type for requests and one for replies. A struct stands for the message with the same name. For several
//! messages, use an enum with a variant for each; [`Process`] has an example.
//!
//! | pasc | Rust |
//! | --- | --- |
//! | `int` | any integer of up to 64 bits; a value that does not fit is an error |
//! | `float`, `bool` | `f64`, `bool` |
//! | `text`, `address` | `String` |
//! | `bytes` | `Vec<u8>`; for large values, `serde_bytes` is much faster |
//! | `duration` | [`Duration`](std::time::Duration), rounded down to microseconds, or `i64` microseconds |
//! | lists, sets and maps | `Vec`, `HashSet`, `BTreeMap` and the like |
//! | `option`, tuples | `Option`, tuples |
//! | records | structs, with their fields in any order |
//! | enums | enums with unit and tuple variants |
//!
//! Both types are checked against the program when it loads, which is why requests need `Deserialize` too. A request may leave
//! out a field that has a default, and a reply may leave out any field. An error names the field:
//!
//! ```
//! # use pasc_embed::{Process, include_program};
//! # #[derive(serde::Deserialize, PartialEq)] struct Count { total: i64 }
//! #[derive(serde::Serialize, serde::Deserialize)]
//! struct Increment { by: String }
//!
//! let error = Process::<Increment, Count>::start(include_program!("counter.pasc")).err().unwrap();
//! assert_eq!(error.to_string(), "Increment.by: the program has `int`, but Rust has a string");
//! ```
//!
//! Newtypes and serde's `rename` work. `alias`, `flatten`, `tag` and `untagged` do not. The check cannot see past an element of
//! a tuple that rejects an empty value; a mismatch there fails the call instead.
//!
//! # Where the protection ends
//!
//! A request is encoded twice, and then travels under a checksum. A reply comes back under a checksum, and is decoded twice;
//! that is what `PartialEq` is for. These things are not protected:
//!
//! - **Your own values**: a request before the call, a parameter before the start, and a reply after the call. To cover the
//!   way to your clients, put a checksum into the message, and let the handler verify or compute it.
//! - **Crashes and hangs.** A fault can still end or block your application, so run it under a supervisor. Unlike `pasc node`,
//!   this crate has no watchdog, and does not check its machine code.
//! - **A defective core** that computes the same wrong result twice.
//! - **The disk.** Damaged files are detected, but there is no replica to get them from after a restart.
//!
//! Repairs and restarts are reported through the `log` crate.
//!
//! # Features
//!
//! | feature | adds | default |
//! | --- | --- | --- |
//! | `durable` | [`Durable`], which needs Unix | on |
//! | `macros` | [`include_program!`]; without it, use `pasc build` and [`Program::from_bytes`] | off |
//! | `compiler` | [`Program::from_file`] and [`Program::from_source`], which compile while the application runs | off |
#![warn(missing_docs)]

mod codec;
mod convert;
#[cfg(feature = "durable")]
mod durable;
mod error;
mod events;
mod process;
mod program;
mod rejection;

#[cfg(feature = "durable")]
pub use durable::Durable;
pub use error::Error;
pub use events::Event;
#[cfg(feature = "macros")]
#[doc(hidden)]
pub use pasc_embed_macros::build as __build;
pub use pasc_vm::extension;
pub use process::Process;
pub use program::Program;
pub use rejection::{Cause, Rejection};

/// Compiles a `.pasc` file and its modules into a [`Program`] at build time.
///
/// The path is relative to your `Cargo.toml`. A mistake in the program is a build error that shows its file and line.
/// Use `pasc check` to see warnings.
#[cfg(feature = "macros")]
#[macro_export]
macro_rules! include_program {
    ($path:literal $(,)?) => {
        $crate::Program::from_bytes($crate::__build!($path) as &[u8])
    };
}

/// Ignores poisoning, because no lock here is held while the application's code runs.
fn lock<T>(mutex: &std::sync::Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex
        .lock()
        .unwrap_or_else(std::sync::PoisonError::into_inner)
}

#[cfg(doctest)]
#[doc = include_str!("../../../docs/learning/embedding.md")]
struct Manual;
