//! The wire formats of Redis and ZooKeeper, behind one trait.

pub(crate) mod redis;
pub(crate) mod zookeeper;

/// How to encode requests and recognise answers.
pub(crate) trait Protocol {
    /// What a client says first.
    fn hello(&mut self, out: &mut Vec<u8>);
    /// Makes sure that a key exists. Returns false if keys need no preparation.
    fn create(&mut self, key: &str, out: &mut Vec<u8>) -> bool;
    fn write(&mut self, key: &str, value: &str, out: &mut Vec<u8>);
    fn read(&mut self, key: &str, out: &mut Vec<u8>);
    /// The answer that these bytes begin with, and its length; `None` if more has to come.
    fn answer<'b>(&mut self, to: Request, bytes: &'b [u8]) -> Option<(Answer<'b>, usize)>;
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Request {
    Hello,
    Create,
    Write,
    Read,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Answer<'b> {
    Done,
    Value(&'b [u8]),
    /// An answer that is not valid for this request.
    Wrong,
}
