//! A program whose state is on disk. It runs in a node without ports, on a thread of its own.

mod exchange;
mod letters;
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
    link: Link,
}

/// What one clone of the handle has of the node.
struct Link {
    supervisor: Arc<Supervisor>,
    reader: letters::Reader,
}

impl Link {
    fn new(supervisor: Arc<Supervisor>) -> Link {
        let reader = supervisor.exchange.next_number();
        Link { supervisor, reader }
    }

    fn exchange(&self) -> &exchange::Exchange {
        &self.supervisor.exchange
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        self.exchange()
            .with_taken(|taken| taken.drop_reader(self.reader, std::thread::panicking()));
    }
}

impl<Request, Reply> Clone for Durable<Request, Reply> {
    fn clone(&self) -> Self {
        Durable {
            codec: self.codec.clone(),
            link: Link::new(self.link.supervisor.clone()),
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
        let link = Link::new(Arc::new(Supervisor::spawn(program, directory)?));
        link.exchange().opened().await?;
        Ok(Durable { codec, link })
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
        let exchange = self.link.exchange();
        let number = exchange.next_number();
        let frame = self.codec.encode(sender, number, request)?;
        self.codec.decode_reply(exchange.call(number, frame).await?)
    }

    /// Waits for the next event. The changes that led to it are on disk. Each event goes to only one caller, and dropping
    /// the future loses none.
    ///
    /// If the event may be a letter, call [`keep`](Self::keep) at once, and [`acknowledge`](Self::acknowledge) when the work is done.
    ///
    /// Without `keep`, the next call on the same clone acknowledges the letter, and so does closing or dropping that clone. An early
    /// return or a cancelled task then loses the letter. It comes again only after a crash, or a panic of the task that owns the clone.
    pub async fn next_event(&self) -> Result<Event<Reply>, Error> {
        let exchange = self.link.exchange();
        let frame = exchange.next_event(self.link.reader).await?;
        let event = self.codec.decode(&frame).inspect_err(|error| {
            if matches!(error, Error::Interrupted(_)) {
                exchange.restart();
            }
        })?;
        if let Some(id) = event.id {
            let acknowledgement = acknowledgement(exchange.next_number(), &event.to, id)?;
            exchange.with_taken(|taken| taken.add(id, self.link.reader, acknowledgement));
        }
        Ok(event)
    }

    /// Removes a letter from its mailbox, and returns once that is on disk. For any other event, and for a letter that is gone
    /// already, it does nothing. The event must come from this directory.
    pub fn acknowledge(
        &self,
        event: &Event<Reply>,
    ) -> impl Future<Output = Result<(), Error>> + Send {
        let exchange = self.link.exchange();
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

    /// Keeps a letter in its mailbox until you call [`acknowledge`](Self::acknowledge). If you never do, the letter comes again when
    /// the directory is next opened. Call this right after [`next_event`](Self::next_event), whose next call would acknowledge it.
    pub fn keep(&self, event: &Event<Reply>) {
        if let Some(id) = event.id {
            self.link.exchange().with_taken(|taken| taken.forget(id));
        }
    }

    /// Stops the program for all clones, and waits until the directory is unlocked. If a failure has stopped the program,
    /// returns that. It acknowledges the last letter of this clone, but none that another clone is still working on.
    pub async fn close(&self) -> Result<(), Error> {
        self.link.exchange().stop(Some(self.link.reader));
        self.link.exchange().ended().await
    }
}

fn acknowledgement(call: u64, owner: &str, id: u64) -> Result<Vec<u8>, Error> {
    let built = twice("an acknowledgement", |_| {
        mail::acknowledgement(call, owner, id)
    });
    built.map(|[frame, _]| frame).map_err(|_| Error::damaged())
}
