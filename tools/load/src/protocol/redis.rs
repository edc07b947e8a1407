//! The protocol of Redis.

use super::{Answer, Protocol, Request};

/// No valid answer has a longer line.
const LONGEST_LINE: usize = 32;

/// Values pass through Lua's memory and its libraries.
const WRITE_SCRIPT: &str = "return redis.call('SET', KEYS[1], cjson.decode(cjson.encode(ARGV))[1])";
const READ_SCRIPT: &str = "return cmsgpack.unpack(cmsgpack.pack(redis.call('GET', KEYS[1])))";

pub(crate) struct Redis {
    /// How long values are.
    pub(crate) size: usize,
    pub(crate) uses_scripts: bool,
}

pub(crate) fn command(words: &[&str], out: &mut Vec<u8>) {
    out.extend(format!("*{}\r\n", words.len()).bytes());
    for word in words {
        out.extend(format!("${}\r\n{word}\r\n", word.len()).bytes());
    }
}

impl Protocol for Redis {
    fn hello(&mut self, out: &mut Vec<u8>) {
        command(&["PING"], out);
    }

    fn create(&mut self, _: &str, _: &mut Vec<u8>) -> bool {
        false
    }

    fn write(&mut self, key: &str, value: &str, out: &mut Vec<u8>) {
        match self.uses_scripts {
            true => command(&["EVAL", WRITE_SCRIPT, "1", key, value], out),
            false => command(&["SET", key, value], out),
        }
    }

    fn read(&mut self, key: &str, out: &mut Vec<u8>) {
        match self.uses_scripts {
            true => command(&["EVAL", READ_SCRIPT, "1", key], out),
            false => command(&["GET", key], out),
        }
    }

    fn answer<'b>(&mut self, to: Request, bytes: &'b [u8]) -> Option<(Answer<'b>, usize)> {
        let Some(end) = bytes.windows(2).position(|two| two == b"\r\n") else {
            return (bytes.len() > LONGEST_LINE).then_some((Answer::Wrong, 0));
        };
        let (line, start) = (&bytes[..end], end + 2);
        match (to, line) {
            (Request::Hello, b"+PONG") | (Request::Write, b"+OK") => Some((Answer::Done, start)),
            (Request::Read, [b'$', length @ ..]) if length == self.size.to_string().as_bytes() => {
                let value = bytes.get(start..start + self.size)?;
                match bytes.get(start + self.size..start + self.size + 2)? {
                    b"\r\n" => Some((Answer::Value(value), start + self.size + 2)),
                    _ => Some((Answer::Wrong, 0)),
                }
            }
            _ => Some((Answer::Wrong, 0)),
        }
    }
}
