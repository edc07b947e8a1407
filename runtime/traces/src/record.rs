//! One input of a process, in whichever form a trace holds it.

use pasc_vm::Program;
use pasc_vm::frame::{self, Header};
use pasc_vm::process::Input;

/// The greatest time of an input in microseconds since the epoch: `now` is a duration of the language, which
/// has a sign.
pub const MAX_TIME: u64 = i64::MAX.cast_unsigned();

/// One input of a process.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Record {
    /// The place among the inputs.
    pub ordinal: u64,
    /// Microseconds since the epoch.
    pub time: u64,
    /// The bytes of the frame, which may be damaged.
    pub frame: Vec<u8>,
    /// The CRC of the record, which may not match.
    pub crc: u32,
    /// Whether both CRCs are still to be computed. A batch needs neither.
    pub is_unsealed: bool,
}

impl Record {
    /// A record whose CRC matches.
    pub fn new(ordinal: u64, time: u64, frame: Vec<u8>) -> Record {
        let mut record = Record {
            ordinal,
            time,
            frame,
            crc: 0,
            is_unsealed: false,
        };
        record.crc = record.matching_crc();
        record
    }

    /// Makes this the record of a new frame, without allocating.
    #[inline]
    pub fn fill(
        &mut self,
        ordinal: u64,
        time: u64,
        header: &Header,
        body: &[u8],
    ) -> Result<(), String> {
        frame::open(header, &mut self.frame)?;
        self.frame.extend_from_slice(body);
        Ok(self.close(ordinal, time, header.number)?)
    }

    /// Makes this the record of its frame, which was [opened](frame::open) and has got its body.
    #[inline(always)]
    pub fn close(&mut self, ordinal: u64, time: u64, number: u64) -> Result<(), &'static str> {
        frame::close(&mut self.frame, number)?;
        self.ordinal = ordinal;
        self.time = time;
        self.is_unsealed = true;
        Ok(())
    }

    /// Computes the CRCs that [`Record::fill`] has left out.
    #[inline]
    pub fn seal(&mut self) {
        if std::mem::take(&mut self.is_unsealed) {
            frame::seal(&mut self.frame);
            self.crc = self.matching_crc();
        }
    }

    /// Takes a record that was just [closed](Record::close), and gives it a buffer in return. Swapping whole records would stall the processor.
    #[inline(always)]
    pub fn take_closed(&mut self, other: &mut Record, time: u64) {
        std::mem::swap(&mut self.frame, &mut other.frame);
        (self.ordinal, self.time, self.is_unsealed) = (other.ordinal, time, true);
    }

    /// The record must be intact.
    #[inline]
    pub fn set_time(&mut self, time: u64) {
        if std::mem::replace(&mut self.time, time) != time && !self.is_unsealed {
            self.crc = self.matching_crc();
        }
    }

    /// The CRC that an intact record carries.
    #[inline(never)]
    pub fn matching_crc(&self) -> u32 {
        Input::new(self.ordinal, self.time, &self.frame).crc
    }

    /// Whether the record is as it was made. What a damaged one says of the time, and of which input it is,
    /// may be anything: it is for the machine to refuse and for nothing else.
    pub fn is_intact(&self) -> bool {
        self.is_unsealed || self.crc == self.matching_crc()
    }

    /// The record, unless it is intact and its time is none; the error is a sentence.
    pub(crate) fn in_time(self) -> Result<Record, String> {
        if self.time > MAX_TIME && self.is_intact() {
            return Err(format!(
                "the time {} is too large; the maximum is {MAX_TIME} microseconds",
                self.time
            ));
        }
        Ok(self)
    }

    /// The record under another ordinal. A damaged record stays damaged.
    pub fn renumbered(mut self, ordinal: u64) -> Record {
        self.renumber(ordinal);
        self
    }

    #[inline(always)]
    pub fn renumber(&mut self, ordinal: u64) {
        if self.is_unsealed {
            self.ordinal = ordinal;
        } else if self.ordinal != ordinal {
            self.crc ^= self.matching_crc();
            self.ordinal = ordinal;
            self.crc ^= self.matching_crc();
        }
    }

    /// The record in today's format: the first release wrote timers differently.
    pub fn converted(self, program: &Program) -> Record {
        match pasc_vm::released::firing(program, &self.frame) {
            Some(firing) if self.is_intact() => Record::new(self.ordinal, self.time, firing),
            _ => self,
        }
    }

    /// The record as the machine takes it; whether it is intact is for the machine to find out.
    #[inline]
    pub fn input(&self) -> Input<'_> {
        Input {
            ordinal: self.ordinal,
            time: self.time,
            frame: &self.frame,
            crc: self.crc,
        }
    }
}

/// Whose trace it is.
#[derive(Clone, Copy)]
pub struct Whose<'p> {
    /// What the process runs.
    pub program: &'p Program,
    /// The address of the process.
    pub own: &'p str,
}
