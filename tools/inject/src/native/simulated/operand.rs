//! Finds the values that an instruction is about to read, and flips a bit of one.
//!
//! The draw prefers numbers to pointers and low bits to high ones, because a wild pointer or length mostly just crashes the node.

use super::code::Code;
use crate::native::tracer::code::flags;
use iced_x86::{
    Instruction, InstructionInfoFactory, Mnemonic, OpAccess, OpKind, Register, UsedMemory,
};
use libc::mcontext_t;
use pasc_vm::seeded::SplitMix64;

/// One in this many pointers is considered at all.
const POINTER_ODDS: u64 = 8;

/// The general registers in the order of their encoding, as indices into a signal's context.
const GENERAL: [i32; 16] = {
    use libc::*;
    [
        REG_RAX, REG_RCX, REG_RDX, REG_RBX, REG_RSP, REG_RBP, REG_RSI, REG_RDI, REG_R8, REG_R9,
        REG_R10, REG_R11, REG_R12, REG_R13, REG_R14, REG_R15,
    ]
};

/// One bit, in memory or in the saved registers of a signal.
pub(super) struct Bit {
    byte: *mut u8,
    mask: u8,
    pub(super) name: String,
}

struct Operand {
    start: *mut u8,
    bytes: usize,
    name: String,
}

/// Pushes and pops carry registers of the caller, which may be the simulator. Other instructions read those values later.
pub(super) fn may_read(instruction: &Instruction) -> bool {
    let kinds = || instruction.op_kinds();
    let has_value = kinds().any(|it| matches!(it, OpKind::Register | OpKind::Memory));
    (has_value || instruction.rflags_read() != 0)
        && !instruction.is_stack_instruction()
        && instruction.mnemonic() != Mnemonic::Nop
}

fn is_read(access: OpAccess) -> bool {
    use OpAccess::{CondRead, Read, ReadCondWrite, ReadWrite};
    matches!(access, Read | CondRead | ReadWrite | ReadCondWrite)
}

fn general(context: &mut mcontext_t, register: Register) -> Option<&mut i64> {
    let index = GENERAL.get(register.full_register().number());
    Some(&mut context.gregs[*index.filter(|_| register.is_gpr())? as usize])
}

fn in_register(context: &mut mcontext_t, register: Register) -> Option<Operand> {
    let (start, bytes) = if register.is_vector_register() {
        // SAFETY: the kernel has saved the vector registers with the signal.
        let saved = unsafe { &mut (*context.fpregs)._xmm };
        (
            std::ptr::from_mut(saved.get_mut(register.number())?).cast(),
            16,
        )
    } else {
        let is_high = (Register::AH..=Register::BH).contains(&register);
        let word = general(context, register).filter(|_| register != Register::RSP)?;
        let start = std::ptr::from_mut(word).cast::<u8>();
        (start.wrapping_add(is_high.into()), register.size())
    };
    let name = format!("{register:?}").to_lowercase();
    Some(Operand { start, bytes, name })
}

fn in_memory(code: &Code, context: &mut mcontext_t, memory: &UsedMemory) -> Option<Operand> {
    let address = memory.virtual_address(0, |register, _, _| match register {
        Register::DS | Register::ES | Register::SS => Some(0),
        _ => general(context, register).map(|it| it.cast_unsigned()),
    })?;
    // An address without a register was relative to the instruction, and so is in the executable.
    let is_own = memory.base() != Register::None && !code.is_shared(address);
    let bytes = memory.memory_size().size();
    (is_own && bytes > 0).then(|| Operand {
        start: address as *mut u8,
        bytes,
        name: "its memory".to_owned(),
    })
}

impl Operand {
    /// Whether it looks like an address in the executable, the heap or a stack.
    fn is_pointer(&self) -> bool {
        // SAFETY: the instruction is about to read these eight bytes.
        let word = || unsafe { self.start.cast::<u64>().read_unaligned() };
        self.bytes == 8 && (0x5000_0000_0000..0x8000_0000_0000).contains(&word())
    }
}

fn operands(code: &Code, instruction: &Instruction, context: &mut mcontext_t) -> Vec<Operand> {
    let mut factory = InstructionInfoFactory::new();
    let info = factory.info(instruction);
    let mut operands = Vec::new();
    for used in info
        .used_registers()
        .iter()
        .filter(|it| is_read(it.access()))
    {
        operands.extend(in_register(context, used.register()));
    }
    for used in info.used_memory().iter().filter(|it| is_read(it.access())) {
        operands.extend(in_memory(code, context, used));
    }
    operands
}

fn flag(context: &mut mcontext_t, bit: u16) -> Bit {
    let start = std::ptr::from_mut(&mut context.gregs[libc::REG_EFL as usize]);
    Bit::new(start.cast(), bit.into(), "the flags")
}

/// One bit of each value that the instruction reads, and each flag that it reads, which inverts a branch.
///
/// A number changes by one, and a pointer by one word. These are the changes that are least likely to crash the node.
pub(super) fn each(code: &Code, instruction: &Instruction, context: &mut mcontext_t) -> Vec<Bit> {
    let mut bits = Vec::new();
    for operand in operands(code, instruction, context) {
        let bit = if operand.is_pointer() { 3 } else { 0 };
        bits.push(Bit::new(operand.start, bit, &operand.name));
    }
    let flags = flags(instruction.rflags_read());
    bits.extend(flags.into_iter().map(|bit| flag(context, bit)));
    bits
}

/// A random bit. `None` if the instruction reads nothing that suits.
pub(super) fn pick(
    code: &Code,
    instruction: &Instruction,
    context: &mut mcontext_t,
    random: &mut SplitMix64,
) -> Option<Bit> {
    if !may_read(instruction) {
        return None;
    }
    let mut operands = operands(code, instruction, context);
    let takes_pointers = random.below(POINTER_ODDS) == 0;
    operands.retain(|it| takes_pointers || !it.is_pointer());
    let flags = flags(instruction.rflags_read());
    let choices = operands.len() + usize::from(!flags.is_empty());
    let Some(operand) = operands.get(random.below(choices as u64) as usize) else {
        let bit = *flags.get(random.below(flags.len() as u64) as usize)?;
        return Some(flag(context, bit));
    };
    let reach = random.pick(&[1, 1, 8, 8 * operand.bytes as u64]);
    let bit = random.below(reach) as usize;
    Some(Bit::new(operand.start, bit, &operand.name))
}

impl Bit {
    fn new(start: *mut u8, bit: usize, owner: &str) -> Bit {
        Bit {
            byte: start.wrapping_add(bit / 8),
            mask: 1 << (bit % 8),
            name: format!("bit {bit} of {owner}"),
        }
    }

    /// Only a child that exists for this fault may call it.
    pub(super) fn flip(&self) {
        // SAFETY: none; that is the purpose. The process is confined, and whatever it does counts as the fault's effect.
        unsafe {
            self.byte
                .write_volatile(self.byte.read_volatile() ^ self.mask)
        };
    }
}
