//! How a fault changes the machine's enums: as if each were a number of a few bits.

use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::lane::exec::Next;
use crate::program::types::{self, Type};
use crate::program::{HandlerId, HandlerKind, MessageId, TimerId};
use crate::seam::visitor::Scalar;

impl Scalar for Option<HandlerId> {
    const BITS: u8 = 33;
    fn get(&self) -> u64 {
        self.map(|id| id.0).get()
    }
    fn put(&mut self, value: u64) {
        let mut id = None;
        Scalar::put(&mut id, value);
        *self = id.map(HandlerId);
    }
}

impl Scalar for HandlerKind {
    const BITS: u8 = 35;
    fn get(&self) -> u64 {
        match *self {
            HandlerKind::Init => 0,
            HandlerKind::Message(id) => 1 | u64::from(id.0) << 3,
            HandlerKind::Timer(id) => 2 | u64::from(id.0) << 3,
            HandlerKind::Start => 3,
            HandlerKind::Invariant => 4,
            HandlerKind::Probe => 5,
            HandlerKind::Upgrade => 6,
            HandlerKind::Introduction => 7,
        }
    }
    fn put(&mut self, value: u64) {
        let id = (value >> 3) as u32;
        *self = match value & 7 {
            1 => HandlerKind::Message(MessageId(id)),
            2 => HandlerKind::Timer(TimerId(id)),
            3 => HandlerKind::Start,
            4 => HandlerKind::Invariant,
            5 => HandlerKind::Probe,
            6 => HandlerKind::Upgrade,
            7 => HandlerKind::Introduction,
            _ => HandlerKind::Init,
        };
    }
}

impl Scalar for Option<HandlerKind> {
    const BITS: u8 = 36;
    fn get(&self) -> u64 {
        self.as_ref().map_or(0, |kind| kind.get() << 1 | 1)
    }
    fn put(&mut self, value: u64) {
        let mut kind = HandlerKind::Init;
        kind.put(value >> 1);
        *self = (value & 1 == 1).then_some(kind);
    }
}

/// What a type is; the parts of one that has some are places of their own.
impl Scalar for Type {
    const BITS: u8 = 3;
    fn get(&self) -> u64 {
        let place = SIMPLE.iter().position(|simple| simple == self);
        place.unwrap_or(SIMPLE.len()) as u64
    }
    fn put(&mut self, value: u64) {
        if let Some(simple) = SIMPLE.get(value as usize) {
            *self = simple.clone();
        }
    }
}

impl Scalar for types::Kind {
    const BITS: u8 = 3;
    fn get(&self) -> u64 {
        *self as u64
    }
    fn put(&mut self, value: u64) {
        *self = match value & 7 {
            0 => types::Kind::Int,
            1 => types::Kind::Bool,
            2 => types::Kind::Bytes,
            3 => types::Kind::Text,
            4 => types::Kind::Address,
            5 => types::Kind::Container,
            6 => types::Kind::InPlace,
            _ => types::Kind::Float,
        };
    }
}

const SIMPLE: [Type; 7] = [
    Type::Int,
    Type::Bool,
    Type::Text,
    Type::Bytes,
    Type::Address,
    Type::Duration,
    Type::Float,
];

/// Where control goes on: two bits say whether to a block, to the end, or with a result.
impl Scalar for Result<Next, Stop> {
    const BITS: u8 = 34;
    fn get(&self) -> u64 {
        match self {
            Ok(Next::Block(to)) => u64::from(*to) << 2,
            Ok(Next::Halt) => 1,
            Ok(Next::Result(value)) => 2 | value << 2,
            Err(_) => 3,
        }
    }
    fn put(&mut self, value: u64) {
        *self = match value & 3 {
            0 => Ok(Next::Block((value >> 2) as u32)),
            1 => Ok(Next::Halt),
            2 => Ok(Next::Result(value >> 2)),
            _ => Err(Stop::trap(Trap::ControlFlow)),
        };
    }
}
