//! A program whose state is on disk. It runs in a node without ports, on a thread of its own.

mod exchange;
mod supervisor;

use crate::codec::{Codec, DEFAULT_SENDER};
use crate::error::Error;
use crate::events::Event;
use crate::program::Program;
use crate::rejection::Rejection;
use pasc_core::service::mail;
use pasc_host::guard::twice;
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
/// - A message to `self` is handled exactly once, and a letter to a `reliable mailbox` arrives at least once, also after a crash.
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
    /// Checks both types against the program, and recovers its state from the directory, which is made private and locked.
    ///
    /// It fails if the directory has no state, as when its disk is not mounted. With `PASC_THROWAWAY=1` in the environment, it acts as
    /// [`open_or_create`](Self::open_or_create).
    pub async fn open(program: Program, directory: impl AsRef<Path>) -> Result<Self, Error> {
        let directory = directory.as_ref();
        if !has_state(directory)? && !pasc_node::is_throwaway() {
            return Err(Error::Start(format!(
                "{} has no state; check the path and its disk, or start a new state with `Durable::create`",
                directory.display()
            )));
        }
        Self::open_or_create(program, directory).await
    }

    /// Starts a new state in the directory, and creates that if necessary. It fails if the directory has a state, or if `on start` fails.
    pub async fn create(program: Program, directory: impl AsRef<Path>) -> Result<Self, Error> {
        let directory = directory.as_ref();
        if has_state(directory)? {
            return Err(Error::Start(format!(
                "{} has a state already; use `Durable::open`",
                directory.display()
            )));
        }
        Self::open_or_create(program, directory).await
    }

    /// Opens the directory's state, or starts a new one. It cannot tell a first start from a missing disk.
    pub async fn open_or_create(
        program: Program,
        directory: impl AsRef<Path>,
    ) -> Result<Self, Error> {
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
        self.try_send(sender, request)
            .await?
            .map_err(Rejection::into_error)
    }

    /// Like [`call`](Self::call), but returns a rejection with its [cause](crate::Cause), apart from all other errors.
    pub async fn try_call(&self, request: &Request) -> Result<Result<Reply, Rejection>, Error> {
        let outcome = self.try_send(DEFAULT_SENDER, request).await?;
        outcome.transpose().ok_or(Error::NoReply)
    }

    /// The same for [`send`](Self::send).
    pub async fn try_send(
        &self,
        sender: &str,
        request: &Request,
    ) -> Result<Result<Option<Reply>, Rejection>, Error> {
        let exchange = &self.supervisor.exchange;
        let number = exchange.next_number();
        let frame = self.codec.encode(sender, number, request)?;
        self.codec.decode_reply(exchange.call(number, frame).await?)
    }

    /// Waits for the next event. The changes that led to it are on disk. Each event goes to only one caller, and dropping
    /// the future loses none.
    ///
    /// A letter stays in its mailbox until you [`acknowledge`](Self::acknowledge) it. Otherwise it comes again when the directory is
    /// next opened. If a timer or a message to `self` has failed, this returns [`Error::Background`], and you can call it again.
    pub async fn next_event(&self) -> Result<Event<Reply>, Error> {
        let exchange = &self.supervisor.exchange;
        let frame = exchange.next_event().await?;
        self.codec.decode(&frame).inspect_err(|error| {
            if matches!(error, Error::Interrupted(_)) {
                exchange.restart();
            }
        })
    }

    /// Removes a letter from its mailbox, and returns once that is on disk. For any other event, and for a letter that is gone
    /// already, it does nothing. The event must come from this directory.
    pub fn acknowledge(
        &self,
        event: &Event<Reply>,
    ) -> impl Future<Output = Result<(), Error>> + Send {
        let exchange = &self.supervisor.exchange;
        let number = exchange.next_number();
        let frame = event.id.map(|id| acknowledgement(number, &event.to, id));
        async move {
            if let Some(frame) = frame {
                exchange
                    .call(number, frame?)
                    .await?
                    .map_err(Rejection::into_error)?;
            }
            Ok(())
        }
    }

    /// Stops the program for all clones, and waits until the directory is unlocked. If a failure has stopped the program,
    /// returns that.
    pub async fn close(&self) -> Result<(), Error> {
        self.supervisor.exchange.stop();
        self.supervisor.exchange.ended().await
    }
}

fn has_state(directory: &Path) -> Result<bool, Error> {
    pasc_node::has_state(directory)
        .map_err(|error| Error::start(format_args!("{}: {error}", directory.display())))
}

fn acknowledgement(call: u64, owner: &str, id: u64) -> Result<Vec<u8>, Error> {
    let built = twice("an acknowledgement", |_| {
        mail::acknowledgement(call, owner, id)
    });
    built.map(|[frame, _]| frame).map_err(|_| Error::damaged())
}
