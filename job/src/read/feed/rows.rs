//! Records that wait in memory, to be sorted or because the feed has read ahead.

use super::Position;
use crate::describe::options::files::Order;
use pasc_console::report::grouped;
use pasc_traces::Record;
use pasc_traces::doubt::{Cause, Doubt, Place};
use pasc_traces::phrase;
use pasc_traces::phrase::{option, setting};
use std::cmp::Ordering;
use std::io;

const MAX_ROWS: usize = 20_000_000;

#[derive(Default)]
pub(super) struct Rows {
    rows: Vec<Row>,
    /// The frames of all rows, so that a row needs no allocation.
    frames: Vec<u8>,
    /// The rows before this one have been taken.
    next: usize,
    /// The first row of the file that is being read.
    file_start: usize,
}

struct Row {
    time: u64,
    ordinal: u64,
    crc: u32,
    is_unsealed: bool,
    frame: std::ops::Range<u32>,
    process: u32,
    position: Position,
}

impl Rows {
    pub(super) fn push(
        &mut self,
        process: usize,
        record: &Record,
        position: Position,
    ) -> io::Result<()> {
        let start = self.frames.len();
        let end = u32::try_from(start + record.frame.len());
        let (Ok(end), ..MAX_ROWS) = (end, self.rows.len()) else {
            let most = grouped(MAX_ROWS as u64);
            let problem = phrase!(
                "too large; {} sorts at most {most} records and 4 GiB of messages, so sort this input with another tool",
                option("order")
            );
            return Err(pasc_traces::Unusable::io_error(
                io::ErrorKind::FileTooLarge,
                problem,
            ));
        };
        self.rows.try_reserve(1)?;
        self.frames.try_reserve(record.frame.len())?;
        self.frames.extend_from_slice(&record.frame);
        self.rows.push(Row {
            time: record.time,
            ordinal: record.ordinal,
            crc: record.crc,
            is_unsealed: record.is_unsealed,
            frame: start as u32..end,
            process: process as u32,
            position,
        });
        Ok(())
    }

    #[inline]
    pub(super) fn pop(&mut self, record: &mut Record) -> Option<(usize, Position)> {
        let row = self.rows.get(self.next)?;
        self.next += 1;
        record.ordinal = row.ordinal;
        record.time = row.time;
        record.crc = row.crc;
        record.is_unsealed = row.is_unsealed;
        self.frames[row.frame.start as usize..row.frame.end as usize].clone_into(&mut record.frame);
        Some((row.process as usize, row.position))
    }

    /// The time of the first row that has one.
    pub(super) fn first_time(&self) -> Option<u64> {
        let first = self
            .rows
            .iter()
            .find(|row| row.position.has_time && row.position.repeated.is_none())?;
        Some(first.time)
    }

    /// Ends a file. Sorting cannot mend the order of rows with equal times, so for those the direction of the file must be right.
    pub(super) fn end_file(&mut self, name: &str, order: Order) -> Option<Doubt> {
        let start = std::mem::replace(&mut self.file_start, self.rows.len());
        let file = &mut self.rows[start..];
        if order == Order::NewestFirst {
            file.reverse();
        }
        let times = file
            .iter()
            .filter(|row| row.position.has_time)
            .map(|row| row.time);
        let steps = times.clone().zip(times.skip(1));
        let count = |wanted: Ordering| {
            let steps = steps.clone();
            steps
                .filter(|(first, next)| next.cmp(first) == wanted)
                .count()
        };
        if count(Ordering::Equal) == 0 || count(Ordering::Less) <= 3 * count(Ordering::Greater) {
            return None;
        }
        let (direction, fitting) = match order {
            Order::Time => ("newest", "newest-first"),
            Order::NewestFirst => ("oldest", "time"),
        };
        let finding = format!(
            "{name} has its {direction} records first, so those with equal times would run backwards"
        );
        let advice = phrase!("use {}", setting("order", fitting));
        Some(Doubt::new(Cause::WrongOrder, Place::file(name), finding).with_advice(advice))
    }

    pub(super) fn sort(&mut self) {
        self.rows.sort_by_key(|row| row.time);
    }
}
