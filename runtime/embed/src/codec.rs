//! Turns requests into frames, and frames into replies.
//!
//! Everything is converted twice, with two copies of the program's types. If the results differ, both copies are loaded
//! afresh for one more attempt.

use crate::convert::{Direction, Messages};
use crate::error::Error;
use crate::events::Event;
use crate::lock;
use crate::program::Program;
use crate::rejection::{Outcome, Rejection};
use pasc_host::embedded::{MAIL_ADDRESS, PROGRAM_ADDRESS};
use pasc_host::guard::{Damaged, twice};
use pasc_vm::frame::{self, Frame, Header};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::marker::PhantomData;
use std::sync::{Arc, Mutex};

/// The `sender` of a call that names none.
pub(crate) const DEFAULT_SENDER: &str = "host";

pub(crate) struct Codec<Request, Reply> {
    program: Program,
    schemas: Mutex<Arc<[Schema; 2]>>,
    types: PhantomData<fn(Request) -> Reply>,
}

struct Schema {
    program: pasc_vm::Program,
    requests: Messages,
    replies: Messages,
}

impl<Request: Serialize + DeserializeOwned, Reply: DeserializeOwned + PartialEq>
    Codec<Request, Reply>
{
    /// Checks both types against the program.
    pub(crate) fn new(program: &Program) -> Result<Self, Error> {
        Ok(Codec {
            schemas: Mutex::new(Self::load(program)?),
            program: program.clone(),
            types: PhantomData,
        })
    }

    fn load(program: &Program) -> Result<Arc<[Schema; 2]>, Error> {
        let schema = || {
            let program = program.load()?;
            Ok(Schema {
                requests: Messages::of::<Request>(&program, Direction::Request)
                    .map_err(mismatch)?,
                replies: Messages::of::<Reply>(&program, Direction::Reply).map_err(mismatch)?,
                program,
            })
        };
        Ok(Arc::new([schema()?, schema()?]))
    }

    pub(crate) fn encode(
        &self,
        sender: &str,
        number: u64,
        request: &Request,
    ) -> Result<Vec<u8>, Error> {
        if [PROGRAM_ADDRESS, MAIL_ADDRESS].contains(&sender) || sender.starts_with('#') {
            return Err(mismatch(format!("the address `{sender}` is reserved")));
        }
        self.convert(|schema| {
            let encoded = schema.requests.encode(&schema.program, request);
            let (fingerprint, body) = encoded.map_err(mismatch)?;
            let header = Header {
                fingerprint,
                incarnation: 0,
                number,
                sender: sender.as_bytes(),
                destination: PROGRAM_ADDRESS.as_bytes(),
            };
            frame::build(&header, &body).map_err(mismatch)
        })
    }

    pub(crate) fn decode(&self, bytes: &[u8]) -> Result<Event<Reply>, Error> {
        self.convert(|schema| {
            let frame = Frame::parse(bytes).map_err(|_| Error::damaged())?;
            let message = schema.replies.decode(&schema.program, &frame);
            Ok(Event {
                to: frame.destination.to_owned(),
                id: (frame.sender == MAIL_ADDRESS).then_some(frame.number),
                message: message.map_err(|misfit| Error::UnexpectedReply(misfit.to_string()))?,
            })
        })
    }

    pub(crate) fn decode_reply(
        &self,
        outcome: Outcome,
    ) -> Result<Result<Option<Reply>, Rejection>, Error> {
        Ok(match outcome {
            Ok(Some(frame)) => Ok(Some(self.decode(&frame)?.message)),
            Ok(None) => Ok(None),
            Err(rejection) => Err(rejection),
        })
    }

    /// Converts with each copy of the schema. If the results differ, it loads the schemas again and tries once more.
    fn convert<T: PartialEq>(
        &self,
        convert: impl Fn(&Schema) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let attempt = || {
            let schemas = lock(&self.schemas).clone();
            let [converted, _] = twice("a message", |side| {
                Ok::<_, Damaged>(convert(&schemas[side]))
            })
            .ok()?;
            Some(converted)
        };
        attempt().unwrap_or_else(|| {
            log::warn!("two conversions of a message differ; converting it again");
            *lock(&self.schemas) = Self::load(&self.program).map_err(|_| Error::damaged())?;
            attempt().unwrap_or_else(|| Err(Error::damaged()))
        })
    }
}

fn mismatch(cause: impl ToString) -> Error {
    Error::Mismatch(cause.to_string())
}
