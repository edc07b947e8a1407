//! Words, places, strings and sending.

use super::{Context, Step, type_of};
use crate::base::barrier::clear_direction;
use crate::base::error::{ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::codec::wire;
use crate::memory::state::SENT;
use crate::memory::{LANE, Role, at};
use crate::program::MessageId;
use crate::program::abi::MAX_ADDRESS_BYTES;
use crate::program::instructions::Word;
use crate::seam::touch;
use crate::values::{self, bytes, random};

impl<R: Role> Step<'_, '_, R> {
    pub(crate) fn constant(mut self, word: Word) -> Result<(), Stop> {
        let value = i64::from(word.immediate().cast_signed());
        self.set(word.a(), value.cast_unsigned())
    }

    pub(crate) fn fixed(mut self, word: Word) -> Result<(), Stop> {
        let value = self
            .context
            .memory
            .read(LANE | u64::from(word.immediate()))?;
        self.set(word.a(), value)
    }

    pub(crate) fn address(mut self, word: Word) -> Result<(), Stop> {
        self.set(word.a(), LANE | u64::from(word.immediate()))
    }

    pub(crate) fn copy(mut self, word: Word) -> Result<(), Stop> {
        self.set(word.a(), self.get(word.b()))
    }

    pub(crate) fn own_address(mut self, word: Word) -> Result<(), Stop> {
        touch(&self.context.constants.own_address);
        self.set(word.a(), self.context.constants.own_address)
    }

    pub(crate) fn sender(mut self, word: Word) -> Result<(), Stop> {
        touch(&self.context.memory.work.sender);
        self.set(word.a(), self.context.memory.work.sender)
    }

    pub(crate) fn message(mut self, word: Word) -> Result<(), Stop> {
        touch(&self.context.memory.work.message);
        self.set(word.a(), self.context.memory.work.message)
    }

    pub(crate) fn now(mut self, word: Word) -> Result<(), Stop> {
        touch(&self.context.memory.work.time);
        self.set(word.a(), self.context.memory.work.time)
    }

    pub(crate) fn random(mut self, word: Word) -> Result<(), Stop> {
        let bound = self.int(word.b());
        if bound <= 0 {
            return Err(Stop::error(ErrorCode::BadBound));
        }
        let number = random::draw(self.context.memory, bound.cast_unsigned())?;
        self.set(word.a(), number)
    }

    pub(crate) fn load(mut self, word: Word) -> Result<(), Stop> {
        let address = at(self.get(word.b()), u64::from(word.immediate()));
        let value = self.context.memory.read(address)?;
        self.set(word.a(), value)
    }

    pub(crate) fn store(self, word: Word) -> Result<(), Stop> {
        let address = at(self.get(word.a()), u64::from(word.immediate()));
        self.context.memory.write(address, self.get(word.b()))
    }

    pub(crate) fn load_state(mut self, word: Word) -> Result<(), Stop> {
        let value = self.context.memory.read(u64::from(word.immediate()))?;
        self.set(word.a(), value)
    }

    pub(crate) fn store_state(self, word: Word) -> Result<(), Stop> {
        self.context
            .memory
            .write(u64::from(word.immediate()), self.get(word.a()))
    }

    pub(crate) fn field(mut self, word: Word) -> Result<(), Stop> {
        self.set(
            word.a(),
            at(self.get(word.b()), u64::from(word.immediate())),
        )
    }

    pub(crate) fn place(mut self, word: Word) -> Result<(), Stop> {
        self.set(word.a(), u64::from(word.immediate()))
    }

    pub(crate) fn allocate(mut self, word: Word) -> Result<(), Stop> {
        let address = self
            .context
            .memory
            .alloc_arena(u64::from(word.immediate()))?;
        self.set(word.a(), address)
    }

    pub(crate) fn assign(self, word: Word) -> Result<(), Stop> {
        let (place, value) = (self.get(word.a()), self.get(word.b()));
        let types = self.types();
        values::assign(self.context.memory, types, type_of(word), place, value)
    }

    pub(crate) fn own(mut self, word: Word) -> Result<(), Stop> {
        let value = self.get(word.b());
        let types = self.types();
        let own = values::own(self.context.memory, types, type_of(word), value)?;
        self.set(word.a(), own)
    }

    pub(crate) fn bytes_len(mut self, word: Word) -> Result<(), Stop> {
        let length = bytes::len(self.context.memory, self.get(word.b()))?;
        self.set(word.a(), length)
    }

    pub(crate) fn byte_at(mut self, word: Word) -> Result<(), Stop> {
        let (bytes, index) = (self.get(word.b()), self.get(word.c()));
        let byte = bytes::byte_at(self.context.memory, bytes, index)?;
        self.set(word.a(), byte)
    }

    pub(crate) fn concat(mut self, word: Word) -> Result<(), Stop> {
        let (left, right) = (self.get(word.b()), self.get(word.c()));
        let joined = bytes::concat(self.context.memory, left, right)?;
        self.set(word.a(), joined)
    }

    pub(crate) fn append(self, word: Word) -> Result<(), Stop> {
        clear_direction();
        let (place, value) = (self.get(word.a()), self.get(word.b()));
        bytes::append(self.context.memory, place, value)
    }

    pub(crate) fn drop_front(self, word: Word) -> Result<(), Stop> {
        clear_direction();
        let (place, count) = (self.get(word.a()), self.get(word.b()));
        bytes::drop_front(self.context.memory, place, count)
    }

    pub(crate) fn send(self, word: Word) -> Result<(), Stop> {
        clear_direction();
        let (to, body) = (self.get(word.a()), self.get(word.b()));
        touch(&self.context.constants.own_address);
        touch(&self.context.constants.incarnation);
        let types = self.types();
        let record = self
            .program()
            .message_record(MessageId(word.immediate()))
            .ok_or(Trap::Code)?;
        let Context {
            constants,
            memory,
            outbox,
        } = self.context;
        if outbox.len() as u64 >= memory.limits().outputs {
            return Err(Stop::error(ErrorCode::TooManyOutputs));
        }
        // What is sent takes memory until the message is handled.
        let words = outbox.bytes().len() as u64 / 8;
        if words > memory.limits().temporary_words {
            return Err(Stop::error(ErrorCode::ArenaFull));
        }
        let lengths = [
            bytes::len(memory, constants.own_address)?,
            bytes::len(memory, to)?,
        ];
        if !(1..=MAX_ADDRESS_BYTES as u64).contains(&lengths[1]) {
            return Err(Stop::error(ErrorCode::BadAddress));
        }
        let number = memory
            .read_written(SENT)?
            .wrapping_add(outbox.len() as u64 + 1);
        let numbers = [types.fingerprint(record), constants.incarnation, number];
        let start = outbox.open(numbers, lengths.map(|length| length as usize));
        bytes::read_known(
            memory,
            constants.own_address,
            lengths[0],
            outbox.bytes_mut(),
        )?;
        bytes::read_known(memory, to, lengths[1], outbox.bytes_mut())?;
        let end = start as u64 + memory.limits().message_bytes - 4;
        wire::encode_body(memory, types, record, body, outbox.bytes_mut(), end)?;
        outbox.close(start);
        Ok(())
    }
}
