//! The faults of one instruction: its condition is inverted, or a bit flips in a value that it is about to read.

use crate::tracee::{Processor, read_memory, write_memory};
use iced_x86::{ConditionCode, Instruction, InstructionInfoFactory, OpAccess, Register};
use nix::libc::user_regs_struct;
use nix::unistd::Pid;
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};

const CARRY: u64 = 1;
const PARITY: u64 = 1 << 2;
const ZERO: u64 = 1 << 6;
const SIGN: u64 = 1 << 7;
const OVERFLOW: u64 = 1 << 11;

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Fault {
    Flags(u64),
    Register(Register, u32),
    Memory(u64, u32),
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        match self {
            Fault::Flags(_) => write!(f, "inverted"),
            Fault::Register(register, bit) => write!(f, "bit {bit} of {register:?}"),
            Fault::Memory(_, bit) => write!(f, "bit {bit} in memory"),
        }
    }
}

/// `seed` decides the bits.
pub(crate) fn of(
    instruction: &Instruction,
    thread: Pid,
    processor: &Processor,
    seed: u64,
) -> Vec<Fault> {
    let mut registers = processor.registers;
    let condition = instruction.condition_code();
    let changes = [
        CARRY,
        ZERO,
        SIGN,
        OVERFLOW,
        PARITY,
        CARRY | ZERO,
        ZERO | SIGN,
    ];
    let inverts = |change: &u64| {
        holds(condition, registers.eflags ^ change) != holds(condition, registers.eflags)
    };
    let mut faults = Vec::from_iter(changes.into_iter().find(inverts).map(Fault::Flags));
    let mut factory = InstructionInfoFactory::new();
    let info = factory.info(instruction);
    let is_read = |access| {
        matches!(
            access,
            OpAccess::Read | OpAccess::CondRead | OpAccess::ReadWrite | OpAccess::ReadCondWrite
        )
    };
    let bit =
        |value, bytes, operand: usize| choose_bit(value, bytes, seed, (instruction.ip(), operand));
    for used in info
        .used_registers()
        .iter()
        .filter(|used| is_read(used.access()))
    {
        let register = used.register();
        let value = match slot(&mut registers, register) {
            // Nearly every instruction with a variable reads the stack pointer, so it gets a fault only where it is an operand.
            Some(_) if register == Register::RSP && instruction.op0_register() != register => {
                continue;
            }
            Some(value) => *value,
            None if register.is_vector_register() && register.number() < 16 => {
                processor.vector(register.number())
            }
            None => continue,
        };
        let fault = Fault::Register(register, bit(value, register.size(), register as usize));
        if !faults.contains(&fault) {
            faults.push(fault);
        }
    }
    for used in info
        .used_memory()
        .iter()
        .filter(|used| is_read(used.access()))
    {
        let address = used.virtual_address(0, |register, _, _| match register {
            Register::FS => Some(registers.fs_base),
            register if register.is_segment_register() => Some(0),
            register => slot(&mut registers, register).copied(),
        });
        let mut value = [0; 8];
        let bytes = used.memory_size().size().clamp(1, 8);
        // The check of the machine code guards the constants, which cannot be written.
        if let Some(address) = address
            && read_memory(thread, address, &mut value[..bytes])
            && write_memory(thread, address, &value[..bytes])
        {
            faults.push(Fault::Memory(
                address,
                bit(u64::from_le_bytes(value), bytes, 0),
            ));
        }
    }
    faults
}

/// Most wrong pointers only crash, so this prefers low bits. With seed 0, a flag is toggled and a small count shrinks.
fn choose_bit(value: u64, bytes: usize, seed: u64, operand: impl Hash) -> u32 {
    let bits = 8 * bytes.min(8) as u32;
    let value = value & (u64::MAX >> (64 - bits));
    if seed == 0 && value < 1 << 16 {
        return value.checked_ilog2().unwrap_or(0);
    }
    let mut hasher = DefaultHasher::new();
    (seed, operand).hash(&mut hasher);
    hasher.finish() as u32 % bits.min(12)
}

impl Fault {
    pub(crate) fn apply(self, thread: Pid, processor: &mut Processor) {
        match self {
            Fault::Flags(change) => processor.registers.eflags ^= change,
            Fault::Register(register, bit) => match slot(&mut processor.registers, register) {
                Some(value) if (Register::AH..=Register::BH).contains(&register) => {
                    *value ^= 256 << bit
                }
                Some(value) => *value ^= 1 << bit,
                None => processor.flip_vector(register.number(), bit),
            },
            Fault::Memory(address, bit) => {
                let address = address + u64::from(bit / 8);
                let mut byte = [0];
                assert!(read_memory(thread, address, &mut byte));
                assert!(write_memory(thread, address, &[byte[0] ^ 1 << (bit % 8)]));
            }
        }
    }
}

fn slot(all: &mut user_regs_struct, register: Register) -> Option<&mut u64> {
    Some(match register.full_register() {
        Register::RAX => &mut all.rax,
        Register::RBX => &mut all.rbx,
        Register::RCX => &mut all.rcx,
        Register::RDX => &mut all.rdx,
        Register::RSI => &mut all.rsi,
        Register::RDI => &mut all.rdi,
        Register::RBP => &mut all.rbp,
        Register::RSP => &mut all.rsp,
        Register::R8 => &mut all.r8,
        Register::R9 => &mut all.r9,
        Register::R10 => &mut all.r10,
        Register::R11 => &mut all.r11,
        Register::R12 => &mut all.r12,
        Register::R13 => &mut all.r13,
        Register::R14 => &mut all.r14,
        Register::R15 => &mut all.r15,
        _ => return None,
    })
}

/// A condition and its opposite count as one, because only a change matters.
fn holds(condition: ConditionCode, flags: u64) -> bool {
    let has = |flag| flags & flag != 0;
    match condition {
        ConditionCode::None => false,
        ConditionCode::o | ConditionCode::no => has(OVERFLOW),
        ConditionCode::b | ConditionCode::ae => has(CARRY),
        ConditionCode::e | ConditionCode::ne => has(ZERO),
        ConditionCode::be | ConditionCode::a => has(CARRY | ZERO),
        ConditionCode::s | ConditionCode::ns => has(SIGN),
        ConditionCode::p | ConditionCode::np => has(PARITY),
        ConditionCode::l | ConditionCode::ge => has(SIGN) != has(OVERFLOW),
        ConditionCode::le | ConditionCode::g => has(ZERO) || has(SIGN) != has(OVERFLOW),
    }
}
