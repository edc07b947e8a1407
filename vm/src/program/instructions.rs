//! The instruction set: one table from which everything else about instructions is generated.
//!
//! In: nothing. Out: [`Opcode`], [`Instruction`], [`ROWS`], and the macro `instruction_table!` that
//! hands the same rows to the dispatchers. Adding a row here is the only way to add an instruction.
//!
//! An instruction is one 64-bit [`Word`]: `opcode:8 a:8 b:8 c:8 immediate:32`, from the least
//! significant bit up; in some the last part is `d:8 wide:24` or
//! `d:8 e:8 type:16`, in some `b` and `c` are one `narrow:16`. Instructions of kind `end` end a basic block and take a second word, the
//! block's signature (see [`crate::program::signature`]).
//!
//! Registers hold untagged 64-bit words. What a word means depends on its static type:
//!
//! | type | word |
//! | --- | --- |
//! | `int`, `duration` (µs) | two's complement |
//! | `bool` | 0 or 1 |
//! | `text`, `bytes`, `address` | reference to a byte block, 0 for the empty one |
//! | `list`, `set`, `map` | reference to the container's header, 0 for the empty one |
//! | record | address of its first word |
//!
//! An address names a word of the state when its top bit is clear, and a word of the lane's own
//! memory (parameters, constants, arena) when it is set; see `memory/mod.rs`.

use super::packing::PackingId;
use super::types::TypeId;
use super::{MessageId, TimerId};
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

/// A register of the running handler.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Reg(pub u8);

/// The number of registers that one handler can name.
pub const REGISTERS: usize = 256;

/// An offset in words from an address in a register.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Offset(pub u32);

/// The address of a word of the state, in words.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StateOffset(pub u32);

/// The position of a word in the fixed area of a lane: parameters, then constants.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FixedOffset(pub u32);

/// A 32-bit signed constant inside an instruction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Immediate(pub i32);

/// A 16-bit signed constant inside an instruction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Narrow(pub i16);

/// A distance in words within or between elements, at most 255.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Short(pub u8);

/// The position in the code, in words, of the first instruction of a basic block.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Target(pub u32);

/// A native function, by its number in [`super::native`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NativeId(pub u32);

/// A number of registers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Count(pub u8);

/// A size in words.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Words(pub u32);

/// Whether an instruction goes on to the next word or ends its basic block.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// Goes on to the next word.
    Straight,
    /// Ends the block; its second word holds the block's signature.
    End,
}

/// What an instruction does besides writing its result. The compiler reorders, drops and shares by this alone.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Effect {
    /// Nothing, so it can be left out if its result is not used.
    Pure,
    /// It may fail, send or jump, but leaves every value in memory as it is.
    Acts,
    /// It may change values in memory.
    Changes,
}

/// What the result of an instruction refers to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Output {
    /// It has no result.
    Nothing,
    /// A number, or a string that nothing changes or frees while the handler runs.
    Plain,
    /// Memory in the arena that nothing else refers to.
    New,
    /// It may refer to memory that exists already.
    Part,
}

/// Hands the table's rows to the macro named `$callback`.
///
/// A row is `method = code, Name, kind, (operand: Type @ slot, …), (Effect, Output), "meaning"`.
macro_rules! instruction_table {
    ($callback:ident) => {
        $callback! {
            constant = 0x01, Const, Straight, (dst: Reg @ A, value: Immediate @ I), (Pure, Plain), "dst = value";
            fixed = 0x02, Fixed, Straight, (dst: Reg @ A, from: FixedOffset @ I), (Pure, Part), "dst = a parameter or constant";
            address = 0x03, Address, Straight, (dst: Reg @ A, of: FixedOffset @ I), (Pure, Part), "dst = the address of a parameter or constant, such as a string literal";
            copy = 0x04, Move, Straight, (dst: Reg @ A, src: Reg @ B), (Pure, Part), "dst = src";
            own_address = 0x05, SelfAddress, Straight, (dst: Reg @ A), (Pure, Plain), "dst = the process's own address";
            sender = 0x06, Sender, Straight, (dst: Reg @ A), (Pure, Plain), "dst = the address of the message's sender";
            message = 0x07, Message, Straight, (dst: Reg @ A), (Pure, Part), "dst = the address of the decoded message, or the key of the timer that fired";
            now = 0x08, Now, Straight, (dst: Reg @ A), (Pure, Plain), "dst = the input's time, in microseconds since the epoch";
            random = 0x09, Random, Straight, (dst: Reg @ A, bound: Reg @ B), (Acts, Plain), "dst = a random number from 0 to bound - 1; fails unless bound is positive";

            add = 0x10, Add, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C), (Acts, Plain), "dst = left + right; fails on overflow";
            sub = 0x11, Sub, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C), (Acts, Plain), "dst = left - right; fails on overflow";
            mul = 0x12, Mul, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C), (Acts, Plain), "dst = left * right; fails on overflow";
            div = 0x13, Div, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C), (Acts, Plain), "dst = left / right, rounded toward zero; fails on overflow or division by zero";
            rem = 0x14, Rem, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C), (Acts, Plain), "dst = the remainder of left / right, with the sign of left; fails on overflow or division by zero";
            add_immediate = 0x15, AddImm, Straight, (dst: Reg @ A, left: Reg @ B, value: Immediate @ I), (Acts, Plain), "dst = left + value; fails on overflow";
            mul_immediate = 0x17, MulImm, Straight, (dst: Reg @ A, left: Reg @ B, value: Immediate @ I), (Acts, Plain), "dst = left * value; fails on overflow";
            negate = 0x16, Neg, Straight, (dst: Reg @ A, src: Reg @ B), (Acts, Plain), "dst = -src; fails on overflow";

            equal_word = 0x18, Eq, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C), (Pure, Plain), "dst = left == right, as words";
            unequal_word = 0x19, Ne, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C), (Pure, Plain), "dst = left != right, as words";
            less_int = 0x1a, Lt, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C), (Pure, Plain), "dst = left < right, as signed integers";
            less_equal_int = 0x1b, Le, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C), (Pure, Plain), "dst = left <= right, as signed integers";
            not = 0x1c, Not, Straight, (dst: Reg @ A, src: Reg @ B), (Pure, Plain), "dst = not src";

            equal_immediate = 0x1d, EqImm, Straight, (dst: Reg @ A, left: Reg @ B, value: Immediate @ I), (Pure, Plain), "dst = left == value, as words";
            div_immediate = 0x1e, DivImm, Straight, (dst: Reg @ A, left: Reg @ B, value: Immediate @ I), (Acts, Plain), "dst = left / value, rounded toward zero; fails on overflow or division by zero";
            rem_immediate = 0x1f, RemImm, Straight, (dst: Reg @ A, left: Reg @ B, value: Immediate @ I), (Acts, Plain), "dst = the remainder of left / value, with the sign of left; fails on overflow or division by zero";

            equal_value = 0x20, Equal, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C, ty: TypeId @ I), (Pure, Plain), "dst = left == right, as values of type ty";
            less_value = 0x21, Less, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C, ty: TypeId @ I), (Pure, Plain), "dst = left < right, as values of type ty";
            less_equal_value = 0x22, LessEq, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C, ty: TypeId @ I), (Pure, Plain), "dst = left <= right, as values of type ty";

            load = 0x30, Load, Straight, (dst: Reg @ A, base: Reg @ B, offset: Offset @ I), (Pure, Part), "dst = the word at base + offset";
            store = 0x31, Store, Straight, (base: Reg @ A, src: Reg @ B, offset: Offset @ I), (Changes, Nothing), "writes src to the word at base + offset";
            load_state = 0x32, LoadState, Straight, (dst: Reg @ A, from: StateOffset @ I), (Pure, Part), "dst = one word of a state variable";
            store_state = 0x33, StoreState, Straight, (src: Reg @ A, to: StateOffset @ I), (Changes, Nothing), "writes src to one word of a state variable";
            field = 0x34, Field, Straight, (dst: Reg @ A, base: Reg @ B, offset: Offset @ I), (Pure, Part), "dst = the address base + offset";
            place = 0x35, Place, Straight, (dst: Reg @ A, of: StateOffset @ I), (Pure, Part), "dst = the address of a state variable, or of a part of one";
            allocate = 0x36, New, Straight, (dst: Reg @ A, size: Words @ I), (Pure, New), "dst = the address of new, zeroed memory in the arena";
            assign = 0x37, Assign, Straight, (place: Reg @ A, value: Reg @ B, ty: TypeId @ I), (Changes, Nothing), "writes a deep copy of value to place, and frees the old contents";
            own = 0x38, Own, Straight, (dst: Reg @ A, value: Reg @ B, ty: TypeId @ I), (Pure, New), "dst = a deep copy of value in the arena";
            seal = 0x39, Seal, Straight, (dst: Reg @ A, src: Reg @ B, ty: TypeId @ I), (Acts, Part), "dst = src; declares that the memory allocated at src now holds a complete value of type ty";
            detach = 0x3a, Detach, Straight, (dst: Reg @ A, place: Reg @ B, slot: Count @ C, ty: TypeId @ I), (Changes, Part), "dst = the value in place, moved out without a copy";
            adopt = 0x3b, Adopt, Straight, (place: Reg @ A, value: Reg @ B, ty: TypeId @ I), (Changes, Nothing), "writes value to place; moves the parts that were detached or that place already owned, and copies the rest";
            hold = 0x3c, Hold, Straight, (dst: Reg @ A, value: Reg @ B, ty: TypeId @ I), (Changes, Part), "dst = the address of a new place that adopts value and lasts until the handler ends";
            assign_kept = 0x3d, AssignKept, Straight, (place: Reg @ A, value: Reg @ B, ty: TypeId @ I), (Changes, Nothing), "writes a deep copy of value to allocated memory; undoing an attempt keeps this write";
            map_adopt = 0x3e, MapAdopt, Straight, (place: Reg @ A, key: Reg @ B, value: Reg @ C, ty: TypeId @ I), (Changes, Nothing), "stores value under key in the map at place, moving what it can as adopt does";
            map_entry = 0x3f, MapEntry, Straight, (dst: Reg @ A, map: Reg @ B, key: Reg @ C, ty: TypeId @ I), (Pure, Part), "dst = the address of the entry for key, or 0 if the key is missing";

            map_find = 0x40, MapFind, Straight, (dst: Reg @ A, map: Reg @ B, key: Reg @ C, ty: TypeId @ I), (Pure, Part), "dst = the address of the value for key, or 0 if the key is missing";
            map_at = 0x41, MapAt, Straight, (dst: Reg @ A, map: Reg @ B, key: Reg @ C, ty: TypeId @ I), (Acts, Part), "dst = the address of the value for key; fails if the key is missing";
            map_put = 0x42, MapPut, Straight, (place: Reg @ A, key: Reg @ B, value: Reg @ C, ty: TypeId @ I), (Changes, Nothing), "stores a deep copy of value under key in the map at place; a set ignores value";
            map_remove = 0x43, MapRemove, Straight, (dst: Reg @ A, place: Reg @ B, key: Reg @ C, ty: TypeId @ I), (Changes, Plain), "removes key from the map or set at place; dst = whether the key was present";
            map_len = 0x44, MapLen, Straight, (dst: Reg @ A, map: Reg @ B), (Pure, Plain), "dst = the number of entries in a map or set";
            map_first = 0x45, MapFirst, Straight, (dst: Reg @ A, map: Reg @ B), (Pure, Part), "dst = the address of the first entry, or 0 if the map or set is empty";
            map_next = 0x46, MapNext, Straight, (dst: Reg @ A, entry: Reg @ B), (Pure, Part), "dst = the address of the next entry, or 0 after the last";
            map_previous = 0x47, MapPrevious, Straight, (dst: Reg @ A, entry: Reg @ B), (Pure, Part), "dst = the address of the previous entry, or 0 before the first";
            map_rank = 0x70, MapRank, Straight, (dst: Reg @ A, map: Reg @ B, key: Reg @ C, inclusive: Short @ D, ty: TypeId @ W), (Pure, Plain), "dst = the number of keys below key in an ordered map; also counts key itself unless inclusive is 0";
            map_nth = 0x71, MapNth, Straight, (dst: Reg @ A, map: Reg @ B, rank: Reg @ C, ty: TypeId @ I), (Acts, Part), "dst = the address of the entry with this rank in an ordered map; fails if rank is out of range";
            map_sample = 0x72, MapSample, Straight, (dst: Reg @ A, map: Reg @ B, seed: Reg @ C, ty: TypeId @ I), (Acts, Part), "dst = the address of the entry that the random number seed picks; fails if the map is empty";
            list_extend = 0x4f, ListExtend, Straight, (place: Reg @ A, list: Reg @ B, ty: TypeId @ I), (Changes, Nothing), "appends deep copies of the elements of list to the list at place";
            list_len = 0x48, ListLen, Straight, (dst: Reg @ A, list: Reg @ B), (Pure, Plain), "dst = the number of elements in list";
            list_at = 0x49, ListAt, Straight, (dst: Reg @ A, list: Reg @ B, index: Reg @ C, ty: TypeId @ I), (Acts, Part), "dst = the address of the element at index; fails if index is out of range";
            list_push = 0x4a, ListPush, Straight, (place: Reg @ A, value: Reg @ B, ty: TypeId @ I), (Changes, Nothing), "appends a deep copy of value to the list at place";
            list_insert = 0x4b, ListInsert, Straight, (place: Reg @ A, index: Reg @ B, value: Reg @ C, ty: TypeId @ I), (Changes, Nothing), "inserts a deep copy of value at index in the list at place; fails if index is out of range";
            list_remove = 0x4c, ListRemove, Straight, (place: Reg @ A, index: Reg @ B, ty: TypeId @ I), (Changes, Nothing), "removes the element at index from the list at place; fails if index is out of range";
            list_truncate = 0x4d, ListTruncate, Straight, (place: Reg @ A, length: Reg @ B, ty: TypeId @ I), (Changes, Nothing), "shortens the list at place to at most length elements";
            list_concat = 0x4e, ListConcat, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C, ty: TypeId @ I), (Acts, New), "dst = a new list in the arena with the elements of left, then those of right";

            bytes_len = 0x50, BytesLen, Straight, (dst: Reg @ A, src: Reg @ B), (Pure, Plain), "dst = the length of src in bytes";
            byte_at = 0x52, ByteAt, Straight, (dst: Reg @ A, src: Reg @ B, index: Reg @ C), (Acts, Plain), "dst = the byte at index in src; fails if index is out of range";
            list_load = 0x53, ListLoad, Straight, (dst: Reg @ A, list: Reg @ B, index: Reg @ C, offset: Short @ D, stride: Short @ E, ty: TypeId @ T), (Acts, Part), "dst = the word at offset in the element at index; fails if index is out of range";
            list_load_in = 0x54, ListLoadIn, Straight, (dst: Reg @ A, place: Reg @ B, index: Reg @ C, offset: Short @ D, stride: Short @ E, ty: TypeId @ T), (Acts, Part), "dst = the word at offset in the element at index of the list at place; fails if index is out of range";
            list_store_in = 0x55, ListStoreIn, Straight, (place: Reg @ A, index: Reg @ B, src: Reg @ C, offset: Short @ D, stride: Short @ E, ty: TypeId @ T), (Changes, Nothing), "writes src to the word at offset in the element at index of the list at place; fails if index is out of range";
            append = 0x56, Append, Straight, (place: Reg @ A, value: Reg @ B, ty: TypeId @ I), (Changes, Nothing), "appends value to the text or bytes at place";
            drop_front = 0x57, DropFront, Straight, (place: Reg @ A, count: Reg @ B, ty: TypeId @ I), (Changes, Nothing), "removes the first count bytes from the bytes at place; fails if count is out of range";
            concat = 0x51, Concat, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C), (Acts, Plain), "dst = a new string in the arena with the bytes of left, then those of right";

            native = 0x58, Native, Straight, (dst: Reg @ A, first: Reg @ B, second: Reg @ C, third: Reg @ D, which: NativeId @ W), (Acts, Plain), "dst = the result of a native function, which takes up to three arguments";
            list_slice = 0x59, ListSlice, Straight, (dst: Reg @ A, list: Reg @ B, from: Reg @ C, to: Reg @ D, ty: TypeId @ W), (Acts, New), "dst = a new list in the arena with the elements in the range from..to; fails if the range is invalid";
            list_join = 0x5c, ListJoin, Straight, (dst: Reg @ A, list: Reg @ B, separator: Reg @ C, ty: TypeId @ I), (Acts, Plain), "dst = a new string in the arena that joins the strings in list with separator";
            list_sort = 0x5a, ListSort, Straight, (dst: Reg @ A, list: Reg @ B, ty: TypeId @ I), (Acts, New), "dst = a sorted copy of list in the arena; equal elements keep their order";
            encode_value = 0x5b, Encode, Straight, (dst: Reg @ A, value: Reg @ B, ty: TypeId @ I), (Acts, Plain), "dst = value in the wire format, as bytes in the arena";
            pack_record = 0x5d, Pack, Straight, (dst: Reg @ A, value: Reg @ B, packing: PackingId @ I), (Acts, Plain), "dst = value in its packed layout, as bytes in the arena; fails if a field does not fit";
            unpack_record = 0x5e, Unpack, Straight, (dst: Reg @ A, src: Reg @ B, from: Reg @ C, packing: PackingId @ I), (Acts, New), "dst = the address of a pair: the packed record at index from of src, as an option, and the index after it";

            send = 0x60, Send, Straight, (to: Reg @ A, body: Reg @ B, message: MessageId @ I), (Acts, Nothing), "queues the message at body for the address to";
            timer_set = 0x61, TimerSet, Straight, (key: Reg @ A, delay: Reg @ B, timer: TimerId @ I), (Changes, Nothing), "sets the timer for key to fire after delay";
            timer_cancel = 0x62, TimerCancel, Straight, (key: Reg @ A, timer: TimerId @ I), (Changes, Nothing), "cancels the timer for key";

            keep = 0x63, Keep, Straight, (), (Acts, Nothing), "ends the innermost attempt and keeps its changes";
            track = 0x64, Track, Straight, (), (Acts, Nothing), "makes undo also revert the innermost attempt's writes to memory that is already in the arena";

            jump = 0x80, Jump, End, (to: Target @ I), (Acts, Nothing), "always jumps";
            jump_if = 0x81, JumpIf, End, (condition: Reg @ A, to: Target @ I), (Acts, Nothing), "jumps if condition is true";
            jump_unless = 0x82, JumpUnless, End, (condition: Reg @ A, to: Target @ I), (Acts, Nothing), "jumps if condition is false";
            jump_equal = 0x83, JumpEq, End, (left: Reg @ A, right: Reg @ B, to: Target @ I), (Acts, Nothing), "jumps if left == right, as words";
            jump_unequal = 0x84, JumpNe, End, (left: Reg @ A, right: Reg @ B, to: Target @ I), (Acts, Nothing), "jumps if left != right, as words";
            jump_less = 0x85, JumpLt, End, (left: Reg @ A, right: Reg @ B, to: Target @ I), (Acts, Nothing), "jumps if left < right, as signed integers";
            jump_less_equal = 0x86, JumpLe, End, (left: Reg @ A, right: Reg @ B, to: Target @ I), (Acts, Nothing), "jumps if left <= right, as signed integers";
            jump_equal_immediate = 0x87, JumpEqImm, End, (left: Reg @ A, value: Narrow @ N, to: Target @ I), (Acts, Nothing), "jumps if left == value, as words";
            jump_unequal_immediate = 0x88, JumpNeImm, End, (left: Reg @ A, value: Narrow @ N, to: Target @ I), (Acts, Nothing), "jumps if left != value, as words";
            jump_less_immediate = 0x89, JumpLtImm, End, (left: Reg @ A, value: Narrow @ N, to: Target @ I), (Acts, Nothing), "jumps if left < value, as signed integers";
            jump_greater_immediate = 0x8a, JumpGtImm, End, (left: Reg @ A, value: Narrow @ N, to: Target @ I), (Acts, Nothing), "jumps if left > value, as signed integers";
            jump_next_less = 0x90, JumpNextLt, End, (dst: Reg @ A, left: Reg @ B, bound: Reg @ C, to: Target @ I), (Acts, Plain), "dst = left + 1, then jumps if dst < bound, as signed integers; fails on overflow";
            call = 0x8b, Call, End, (base: Reg @ A, arguments: Count @ B, to: Target @ I), (Changes, New), "calls a function; its arguments are in the registers from base on, and its result replaces base";
            return_nothing = 0x8c, Leave, End, (), (Acts, Nothing), "returns from a function that has no result";
            return_value = 0x8d, Return, End, (value: Reg @ A), (Acts, Nothing), "returns value from a function";
            attempt = 0x91, Attempt, End, (registers: Count @ A, to: Target @ I), (Changes, Nothing), "begins an attempt and saves the registers in use; undo continues at to";
            undo = 0x92, Undo, End, (), (Changes, Nothing), "reverts all changes of the innermost attempt, and continues at that attempt's label";
            halt = 0x8e, Halt, End, (), (Acts, Nothing), "ends the handler";
            result = 0x8f, Result, End, (value: Reg @ A), (Acts, Nothing), "ends a guard, invariant or probe with value as its result";

            add_float = 0x24, AddFloat, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C), (Acts, Plain), "dst = left + right, as floats; fails if the result is NaN";
            sub_float = 0x25, SubFloat, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C), (Acts, Plain), "dst = left - right, as floats; fails if the result is NaN";
            mul_float = 0x26, MulFloat, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C), (Acts, Plain), "dst = left * right, as floats; fails if the result is NaN";
            div_float = 0x27, DivFloat, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C), (Acts, Plain), "dst = left / right, as floats; fails if the result is NaN";
            less_float = 0x28, LtFloat, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C), (Pure, Plain), "dst = left < right, as floats";
            less_equal_float = 0x29, LeFloat, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C), (Pure, Plain), "dst = left <= right, as floats";
            convert_int = 0x2a, ConvertInt, Straight, (dst: Reg @ A, src: Reg @ B), (Pure, Plain), "dst = the nearest float to the integer src";
            mul_decimal = 0x2b, MulDecimal, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C, ty: TypeId @ I), (Acts, New), "dst = left * right, rounded half to even, as a new decimal in the arena; if there is no result, its field whole is 10^18";
            div_decimal = 0x2c, DivDecimal, Straight, (dst: Reg @ A, left: Reg @ B, right: Reg @ C, ty: TypeId @ I), (Acts, New), "like mul_decimal, but for left / right";
            round_decimal = 0x2d, RoundDecimal, Straight, (dst: Reg @ A, left: Reg @ B, precision: Reg @ C, ty: TypeId @ I), (Acts, New), "like mul_decimal, but rounds left; precision is 8 times the places plus the rounding";
            list_borrow = 0x73, ListBorrow, Straight, (place: Reg @ A, value: Reg @ B, ty: TypeId @ I), (Changes, Nothing), "appends value to the new list at place, without copying its strings and collections; once sealed, that list can only be read";
            list_arrange = 0x74, ListArrange, Straight, (place: Reg @ A, ty: TypeId @ I), (Changes, Nothing), "sorts the list that list_borrow has filled at place; equal elements keep their order";
        }
    };
}
pub(crate) use instruction_table;

/// An operand as the disassembler and the verifier see it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OperandValue {
    /// A register.
    Reg(Reg),
    /// A distance in words from an address.
    Offset(Offset),
    /// A word of the state.
    State(StateOffset),
    /// A word of the fixed area.
    Fixed(FixedOffset),
    /// A signed constant.
    Immediate(Immediate),
    /// A signed constant of 16 bits.
    Narrow(Narrow),
    /// A distance in words within or between elements.
    Short(Short),
    /// The start of a basic block.
    Target(Target),
    /// A native function.
    Native(NativeId),
    /// A number of registers.
    Count(Count),
    /// A size in words.
    Words(Words),
    /// A type of the program's type table.
    Type(TypeId),
    /// A message of the program.
    Message(MessageId),
    /// A timer of the program.
    Timer(TimerId),
    /// A packing of the program.
    Packing(PackingId),
}

/// An operand's name in the table and its value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Operand {
    /// The name in the table: `dst` is written, every other register is read.
    pub name: &'static str,
    /// The value.
    pub value: OperandValue,
}

/// What can stand in an operand slot: at most 32 bits each way.
trait Slot: Copy {
    fn to_bits(self) -> u64;
    fn from_bits(bits: u64) -> Self;
    fn value(self) -> OperandValue;
}

macro_rules! slots {
    ($($ty:ident($raw:ty, $bits:ty) as $variant:ident;)+) => {$(
        impl Slot for $ty {
            fn to_bits(self) -> u64 {
                u64::from(self.0 as $bits)
            }
            fn from_bits(bits: u64) -> Self {
                $ty(bits as $raw)
            }
            fn value(self) -> OperandValue {
                OperandValue::$variant(self)
            }
        }
    )+};
}
slots! {
    Reg(u8, u8) as Reg;
    Offset(u32, u32) as Offset;
    StateOffset(u32, u32) as State;
    FixedOffset(u32, u32) as Fixed;
    Immediate(i32, u32) as Immediate;
    Narrow(i16, u16) as Narrow;
    Short(u8, u8) as Short;
    Target(u32, u32) as Target;
    NativeId(u32, u32) as Native;
    Count(u8, u8) as Count;
    Words(u32, u32) as Words;
    TypeId(u32, u32) as Type;
    MessageId(u32, u32) as Message;
    TimerId(u32, u32) as Timer;
    PackingId(u32, u32) as Packing;
}

macro_rules! generate {
    ($($method:ident = $code:literal, $name:ident, $kind:ident,
       ($($field:ident : $ty:ident @ $slot:ident),*), ($effect:ident, $output:ident),
       $meaning:literal;)+) => {
        /// The number of an instruction.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        #[repr(u8)]
        pub enum Opcode { $(#[doc = $meaning] $name = $code,)+ }

        impl Opcode {
            /// The opcode with this number, if there is one.
            pub(crate) fn from_byte(byte: u8) -> Option<Opcode> {
                match byte { $($code => Some(Opcode::$name),)+ _ => None }
            }

            /// Whether the instruction ends a basic block.
            pub fn kind(self) -> Kind {
                match self { $(Opcode::$name => Kind::$kind,)+ }
            }

            /// What the instruction does besides writing its result.
            pub fn effect(self) -> Effect {
                match self { $(Opcode::$name => Effect::$effect,)+ }
            }

            /// What the result refers to.
            pub fn output(self) -> Output {
                match self { $(Opcode::$name => Output::$output,)+ }
            }
        }

        /// An instruction with its operands.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        #[allow(missing_docs)] // the fields are the operands that the table documents
        pub enum Instruction { $(#[doc = $meaning] $name { $($field: $ty),* },)+ }

        impl Instruction {
            /// The opcode.
            pub fn opcode(self) -> Opcode {
                match self { $(Instruction::$name { .. } => Opcode::$name,)+ }
            }

            /// The instruction as a word.
            pub fn encode(self) -> Word {
                match self {
                    $(Instruction::$name { $($field),* } => {
                        Word($code $(| ($field.to_bits() << shift::$slot))*)
                    })+
                }
            }

            /// The instruction in a word; `None` if the opcode is unknown or an unused bit is set.
            pub fn decode(word: Word) -> Option<Instruction> {
                let instruction = match Opcode::from_byte(word.opcode())? {
                    $(Opcode::$name => Instruction::$name {
                        $($field: <$ty>::from_bits((word.0 >> shift::$slot) & mask::$slot)),*
                    },)+
                };
                (instruction.encode() == word).then_some(instruction)
            }

            /// The operands in the table's order.
            pub fn operands(self) -> SmallVec<Operand, 4> {
                match self {
                    $(Instruction::$name { $($field),* } => {
                        SmallVec::from_iter([$(Operand {
                            name: stringify!($field),
                            value: $field.value(),
                        }),*])
                    })+
                }
            }

            /// The name in listings.
            pub fn mnemonic(self) -> &'static str {
                match self { $(Instruction::$name { .. } => stringify!($method),)+ }
            }
        }

        /// A row of the table, for documentation and tools.
        #[derive(Clone, Copy, Debug)]
        pub struct Row {
            /// The opcode.
            pub opcode: Opcode,
            /// The name in listings.
            pub mnemonic: &'static str,
            /// Whether it ends a block.
            pub kind: Kind,
            /// Operand names, types and slots.
            pub operands: &'static [(&'static str, &'static str, &'static str)],
            /// The meaning in one line.
            pub meaning: &'static str,
        }

        /// Every row of the table, by opcode.
        pub const ROWS: &[Row] = &[$(Row {
            opcode: Opcode::$name,
            mnemonic: stringify!($method),
            kind: Kind::$kind,
            operands: &[$((stringify!($field), stringify!($ty), stringify!($slot))),*],
            meaning: $meaning,
        },)+];
    };
}

#[allow(non_upper_case_globals)]
mod shift {
    pub(super) const A: u32 = 8;
    pub(super) const B: u32 = 16;
    pub(super) const C: u32 = 24;
    pub(super) const N: u32 = 16;
    pub(super) const I: u32 = 32;
    pub(super) const D: u32 = 32;
    pub(super) const W: u32 = 40;
    pub(super) const E: u32 = 40;
    pub(super) const T: u32 = 48;
}

mod mask {
    pub(super) const A: u64 = 0xff;
    pub(super) const B: u64 = 0xff;
    pub(super) const C: u64 = 0xff;
    pub(super) const N: u64 = 0xffff;
    pub(super) const I: u64 = 0xffff_ffff;
    pub(super) const D: u64 = 0xff;
    pub(super) const W: u64 = 0xff_ffff;
    pub(super) const E: u64 = 0xff;
    pub(super) const T: u64 = 0xffff;
}

instruction_table!(generate);

/// One instruction word.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Word(pub u64);

impl Word {
    /// The opcode byte, which may belong to no instruction.
    pub fn opcode(self) -> u8 {
        self.0 as u8
    }

    /// The first register operand.
    pub fn a(self) -> Reg {
        Reg((self.0 >> 8) as u8)
    }

    /// The second register operand.
    pub(crate) fn b(self) -> Reg {
        Reg((self.0 >> 16) as u8)
    }

    /// The third register operand.
    pub(crate) fn c(self) -> Reg {
        Reg((self.0 >> 24) as u8)
    }

    /// The fourth register operand, of instructions with a wide operand.
    pub(crate) fn d(self) -> Reg {
        Reg((self.0 >> 32) as u8)
    }

    /// The constant between a register and a target.
    pub(crate) fn narrow(self) -> i16 {
        (self.0 >> 16) as i16
    }

    /// The operand after four registers.
    pub(crate) fn wide(self) -> u32 {
        (self.0 >> 40) as u32
    }

    /// The first of two small numbers behind four operands.
    pub(crate) fn e(self) -> u8 {
        (self.0 >> 40) as u8
    }

    /// The immediate operand.
    pub(crate) fn immediate(self) -> u32 {
        (self.0 >> 32) as u32
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A word with every operand slot of `row` filled with ones.
    fn filled(row: &Row) -> Word {
        let mut word = row.opcode as u64;
        for (_, _, slot) in row.operands {
            word |= match *slot {
                "A" => mask::A << shift::A,
                "B" => mask::B << shift::B,
                "C" => mask::C << shift::C,
                "D" => mask::D << shift::D,
                "N" => mask::N << shift::N,
                "E" => mask::E << shift::E,
                "T" => mask::T << shift::T,
                "W" => mask::W << shift::W,
                _ => mask::I << shift::I,
            };
        }
        Word(word)
    }

    #[test]
    fn every_row_survives_decoding_and_encoding() {
        for row in ROWS {
            for word in [Word(row.opcode as u64), filled(row)] {
                let instruction = Instruction::decode(word).expect(row.mnemonic);
                assert_eq!(instruction.encode(), word, "{}", row.mnemonic);
                assert_eq!(instruction.opcode(), row.opcode);
                assert_eq!(instruction.operands().len(), row.operands.len());
            }
        }
    }

    #[test]
    fn a_bit_outside_the_operands_is_refused() {
        for row in ROWS {
            let used = filled(row).0 | 0xff;
            for bit in (8..64).filter(|bit| used & (1 << bit) == 0) {
                let word = Word(row.opcode as u64 | 1 << bit);
                assert_eq!(
                    Instruction::decode(word),
                    None,
                    "{} bit {bit}",
                    row.mnemonic
                );
            }
        }
    }

    #[test]
    fn effects_and_outputs_fit_the_operands() {
        for row in ROWS {
            let has = |name| row.operands.iter().any(|operand| operand.0 == name);
            let (effect, output) = (row.opcode.effect(), row.opcode.output());
            let has_result = has("dst") || row.opcode == Opcode::Call;
            assert_eq!(output != Output::Nothing, has_result, "{}", row.mnemonic);
            assert!(effect != Effect::Pure || has_result, "{}", row.mnemonic);
            if has("place") && row.opcode != Opcode::ListLoadIn {
                assert_eq!(effect, Effect::Changes, "{}", row.mnemonic);
            }
        }
    }

    #[test]
    fn bytes_without_a_row_decode_to_nothing() {
        for byte in 0..=255u8 {
            let known = ROWS.iter().any(|row| row.opcode as u8 == byte);
            assert_eq!(Opcode::from_byte(byte).is_some(), known, "{byte:#x}");
        }
    }
}
