//! A program whose state is on disk. It runs in a node without ports, on a thread of its own.

mod exchange;
mod supervisor;

use crate::codec::{Codec, DEFAULT_SENDER};
use crate::error::Error;
use crate::events::Event;
use crate::program::Program;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::path::Path;
use std::sync::Arc;
use supervisor::Supervisor;

/// A program whose state survives crashes. The [front page](crate) has an example.
///
/// - A call returns once its changes are on disk, except those to `volatile` variables.
/// - Concurrent calls share one sync. Clone the handle for each task.
/// - Timers fire by themselves, also after a restart.
/// - In the background, the log is shortened, and memory and files are checked for damage.
/// - After a trap, the program recovers from its files. The calls that were under way fail with [`Error::Interrupted`], and new
///   ones wait. After ten traps in quick succession, the handle stops.
/// - While the disk is full, calls wait.
/// - A new version of the program converts the state when it opens the directory. If it cannot, the files stay as they are.
///
/// The handle works with any executor. Dropping its last clone blocks until the directory is closed; [`close`](Self::close)
/// waits without blocking.
pub struct Durable<Request, Reply> {
    codec: Arc<Codec<Request, Reply>>,
    supervisor: Arc<Supervisor>,
}

impl<Request, Reply> Clone for Durable<Request, Reply> {
    fn clone(&self) -> Self {
        Durable {
            codec: self.codec.clone(),
            supervisor: self.supervisor.clone(),
        }
    }
}

impl<Request: Serialize + DeserializeOwned, Reply: DeserializeOwned + PartialEq>
    Durable<Request, Reply>
{
    /// Checks both types against the program, and recovers its state from the directory. The directory is created if
    /// necessary, made private, and locked.
    pub async fn open(program: Program, directory: impl AsRef<Path>) -> Result<Self, Error> {
        let codec = Arc::new(Codec::new(&program)?);
        let directory = std::path::absolute(directory).map_err(Error::start)?;
        let supervisor = Arc::new(Supervisor::spawn(program, directory)?);
        supervisor.exchange.opened().await?;
        Ok(Durable { codec, supervisor })
    }

    /// Sends a request from the address `host`, and returns the reply. If you drop the future, the call may still take effect.
    pub async fn call(&self, request: &Request) -> Result<Reply, Error> {
        self.send(DEFAULT_SENDER, request)
            .await?
            .ok_or(Error::NoReply)
    }

    /// Sends a request from this address, and returns the handler's first message to it. All other messages become
    /// [events](Self::next_event).
    pub async fn send(&self, sender: &str, request: &Request) -> Result<Option<Reply>, Error> {
        let exchange = &self.supervisor.exchange;
        let number = exchange.next_number();
        let frame = self.codec.encode(sender, number, request)?;
        let reply = exchange.call(number, frame).await?;
        reply
            .map(|it| Ok(self.codec.decode(&it)?.message))
            .transpose()
    }

    /// Waits for the next event. The changes that led to it are on disk. Each event goes to only one caller, and dropping
    /// the future loses none.
    pub async fn next_event(&self) -> Result<Event<Reply>, Error> {
        self.codec
            .decode(&self.supervisor.exchange.next_event().await?)
    }

    /// Stops the program for all clones, and waits until the directory is unlocked. If a failure has stopped the program,
    /// returns that.
    pub async fn close(&self) -> Result<(), Error> {
        self.supervisor.exchange.stop();
        self.supervisor.exchange.ended().await
    }
}
