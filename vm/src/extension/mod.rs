//! Functions in Rust that a host offers to programs, which call them with `extension("name", input)`.
//!
//! Each lane has its own instance, and the gate compares what the lanes make of the results. So a fault inside an
//! extension is caught like any other, and so is a result that depends on a clock, an address or an earlier message.

pub mod observer;

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};

/// One lane's instance of an extension.
///
/// The result and the fuel that a call takes may depend only on the inputs and the fuel since the last
/// [`reset`](Extension::reset). A cache may last longer, if it changes neither. A failed `attempt` does not undo a call.
pub trait Extension: Send {
    /// Forgets the calls of earlier messages. Runs before the first call of each message.
    fn reset(&mut self) {}

    /// Computes a result. `fuel` is what is left of the limit `instructions`. Take about a step for every 10 ns of
    /// work, and stop when none is left.
    fn call(&mut self, input: &[u8], fuel: &mut u64) -> Result<Vec<u8>, Error>;
}

/// Why a call has no result. The handler gets the runtime error of the same name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Error {
    /// The input is invalid.
    BadArgument,
    /// The work needs more fuel than is left.
    OutOfFuel,
    /// The operating system has refused memory.
    OutOfMemory,
}

type Factory = Arc<dyn Fn() -> Box<dyn Extension> + Send + Sync>;

static REGISTERED: RwLock<BTreeMap<String, Factory>> = RwLock::new(BTreeMap::new());

/// Offers an extension to all processes of this host. `make` creates an instance when a lane first needs one.
///
/// Returns false, and changes nothing, if the name is taken: running processes may depend on the first extension.
pub fn register<E: Extension + 'static>(
    name: &str,
    make: impl Fn() -> E + Send + Sync + 'static,
) -> bool {
    let mut registered = REGISTERED.write().unwrap_or_else(PoisonError::into_inner);
    let is_new = !registered.contains_key(name);
    if is_new {
        registered.insert(name.to_owned(), Arc::new(move || Box::new(make())));
    }
    is_new
}

/// Whether programs can call an extension of this name.
pub fn is_registered(name: &str) -> bool {
    factory(name).is_some()
}

/// A new instance, if the name is registered.
pub fn instantiate(name: &str) -> Option<Box<dyn Extension>> {
    factory(name).map(|make| make())
}

fn factory(name: &str) -> Option<Factory> {
    let registered = REGISTERED.read().unwrap_or_else(PoisonError::into_inner);
    registered.get(name).cloned()
}
