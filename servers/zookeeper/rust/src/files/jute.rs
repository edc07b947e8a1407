//! Jute, the encoding of ZooKeeper's files: big-endian numbers, and a length before each string or list.

use std::io::{self, ErrorKind, Read};

/// The longest string or buffer. ZooKeeper's own limit is 1 MiB, unless the operator has raised it.
pub(crate) const LONGEST: usize = 48 << 20;

pub(crate) fn malformed(problem: impl Into<String>) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, problem.into())
}

pub(crate) trait Decode: Read + Sized {
    fn array<const N: usize>(&mut self) -> io::Result<[u8; N]> {
        let mut bytes = [0; N];
        self.read_exact(&mut bytes).map(|()| bytes)
    }

    fn flag(&mut self) -> io::Result<bool> {
        self.array().map(|[byte]| byte != 0)
    }

    fn int(&mut self) -> io::Result<i32> {
        self.array().map(i32::from_be_bytes)
    }

    fn long(&mut self) -> io::Result<i64> {
        self.array().map(i64::from_be_bytes)
    }

    fn buffer(&mut self) -> io::Result<Option<Vec<u8>>> {
        let length = self.int()?;
        if length == -1 {
            return Ok(None);
        }
        let Some(length) = usize::try_from(length).ok().filter(|it| *it <= LONGEST) else {
            let text = format!("a field has {length} bytes, but the limit is {LONGEST}");
            return Err(malformed(text));
        };
        let mut bytes = vec![0; length];
        self.read_exact(&mut bytes).map(|()| Some(bytes))
    }

    fn text(&mut self) -> io::Result<String> {
        let bytes = self.buffer()?.unwrap_or_default();
        String::from_utf8(bytes).map_err(|_| malformed("a string is not UTF-8"))
    }

    fn list<T>(&mut self, mut item: impl FnMut(&mut Self) -> io::Result<T>) -> io::Result<Vec<T>> {
        (0..self.int()?).map(|_| item(self)).collect()
    }
}

impl<R: Read> Decode for R {}

/// Nothing that is encoded comes near 2 GiB, so lengths fit into an `i32`.
#[derive(Default)]
pub(crate) struct Encoder {
    pub(crate) bytes: Vec<u8>,
}

impl Encoder {
    pub(crate) fn int(&mut self, value: i32) -> &mut Self {
        self.bytes.extend(value.to_be_bytes());
        self
    }

    pub(crate) fn long(&mut self, value: i64) -> &mut Self {
        self.bytes.extend(value.to_be_bytes());
        self
    }

    pub(crate) fn count(&mut self, count: usize) -> &mut Self {
        self.int(count as i32)
    }

    pub(crate) fn buffer(&mut self, value: Option<&[u8]>) -> &mut Self {
        let Some(value) = value else {
            return self.int(-1);
        };
        self.count(value.len()).bytes.extend_from_slice(value);
        self
    }

    pub(crate) fn text(&mut self, value: &str) -> &mut Self {
        self.buffer(Some(value.as_bytes()))
    }
}
