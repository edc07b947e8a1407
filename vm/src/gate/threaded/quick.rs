//! The common cases of instructions. They make no call, so nothing has to be saved on the way.
//!
//! A case has the whole effect and cost of the instruction's general meaning, or gives up without any effect. What follows its `else`
//! is tried next. The last case that is listed for an instruction is tried first.

pub(super) use super::operands::Quick;
use super::operands::{A, B, C, D};
use crate::memory::state::TOP;
use crate::memory::{LANE, Role, at};
use crate::program::decimal;
use crate::program::float::order_key;
use crate::values::list::quick as list;
use crate::values::native::quick as native;
use crate::values::{map, short};

/// Defines a function for each case, and `case_table`, which passes their names to a dispatcher.
macro_rules! cases {
    (|$x:ident|
        $($shape:ident $finish:ident -> $result:ty { $($case:ident else $group:ident::$fallback:ident => $value:expr;)+ })+
        ; $($function:ident = $native:ident => $word:expr;)+
    ) => {
        $($(
            #[inline(always)]
            pub(super) fn $case(mut $x: Quick<impl Role>) -> Option<$result> {
                let value = $value;
                Some($x.$finish(value))
            }
        )+)+
        $(
            #[inline(always)]
            pub(super) fn $function($x: &mut Quick<impl Role>) -> Option<u64> {
                let word = $word;
                Some(word)
            }
        )+
        macro_rules! case_table {
            ($callback:ident) => {
                $callback! { $($shape { $($case else $group::$fallback,)+ })+ ; $($function = $native,)+ }
            };
        }
        pub(super) use case_table;
    };
}

cases! { |x|
    // The value for register A.
    straight set_result -> () {
        constant else general::constant => x.immediate().cast_unsigned();
        fixed else general::fixed => x.memory.peek_index(x.offset())?;
        address else general::address => LANE | x.offset();
        copy else general::copy => x.get(B);
        seal else general::seal => x.get(B);
        own_address else general::own_address => x.constants.own_address;
        sender else general::sender => x.memory.work.sender;
        message else general::message => x.memory.work.message;
        now else general::now => x.memory.work.time;
        add else general::add => x.int(B).checked_add(x.int(C))?.cast_unsigned();
        sub else general::sub => x.int(B).checked_sub(x.int(C))?.cast_unsigned();
        mul else general::mul => x.int(B).checked_mul(x.int(C))?.cast_unsigned();
        div else general::div => x.int(B).checked_div(x.int(C))?.cast_unsigned();
        rem else general::rem => x.int(B).checked_rem(x.int(C))?.cast_unsigned();
        negate else general::negate => x.int(B).checked_neg()?.cast_unsigned();
        add_immediate else general::add_immediate => x.int(B).checked_add(x.immediate())?.cast_unsigned();
        mul_immediate else general::mul_immediate => x.int(B).checked_mul(x.immediate())?.cast_unsigned();
        div_immediate else general::div_immediate => x.quotient()?.cast_unsigned();
        rem_immediate else general::rem_immediate => x.remainder()?.cast_unsigned();
        add_float else general::add_float => x.rounded(x.float(B) + x.float(C))?;
        sub_float else general::sub_float => x.rounded(x.float(B) - x.float(C))?;
        mul_float else general::mul_float => x.rounded(x.float(B) * x.float(C))?;
        div_float else general::div_float => x.rounded(x.float(B) / x.float(C))?;
        convert_int else general::convert_int => x.rounded(x.int(B) as f64)?;
        less_float else general::less_float => u64::from(order_key(x.get(B)) < order_key(x.get(C)));
        less_equal_float else general::less_equal_float => u64::from(order_key(x.get(B)) <= order_key(x.get(C)));
        equal_word else general::equal_word => u64::from(x.get(B) == x.get(C));
        unequal_word else general::unequal_word => u64::from(x.get(B) != x.get(C));
        less_int else general::less_int => u64::from(x.int(B) < x.int(C));
        less_equal_int else general::less_equal_int => u64::from(x.int(B) <= x.int(C));
        equal_immediate else general::equal_immediate => u64::from(x.int(B) == x.immediate());
        not else general::not => u64::from(x.get(B) == 0);
        field else general::field => at(x.get(B), x.offset());
        place else general::place => x.offset();
        load_written else general::load => x.memory.peek_state(at(x.get(B), x.offset()))?;
        load else common::load_written => x.memory.peek(at(x.get(B), x.offset()))?;
        load_state_written else general::load_state => x.memory.peek_state(x.offset())?;
        load_state else common::load_state_written => x.memory.peek_unchanged(x.offset())?;
        allocate else general::allocate => x.allocate()?;
        bytes_len_written else general::bytes_len => x.written_length()?;
        bytes_len else common::bytes_len_written => x.length()?;
        list_len_written else general::list_len => x.written_length()?;
        list_len else common::list_len_written => x.length()?;
        map_len_written else general::map_len => x.written_length()?;
        map_len else common::map_len_written => x.length()?;
        byte_of_window else general::byte_at => short::window_byte(x.memory, x.get(B), x.get(C))?;
        byte_of_state else common::byte_of_window => short::byte(#[inline(always)] |address| x.memory.peek_state(address), x.get(B), x.get(C))?;
        byte_at else common::byte_of_state => short::byte(#[inline(always)] |index| x.memory.peek_index(index), x.get(B) ^ LANE, x.get(C))?;
        list_at_state else general::list_at => list::state_element(x.memory, x.get(B), x.get(C), x.stride())?;
        list_at else common::list_at_state => LANE | list::lane_element(x.memory, x.get(B), x.get(C), || x.stride())?;
        list_load_state else general::list_load => x.state_element_word(x.get(B))?;
        list_load else common::list_load_state => x.memory.peek_index(x.lane_element(x.get(B), C)?)?;
        list_load_in_state else general::list_load_in => x.state_element_word(x.memory.peek_state(x.get(B))?)?;
        list_load_in else common::list_load_in_state => x.memory.peek_index(x.lane_element(x.memory.peek_lane(x.get(B))?, C)?)?;
        equal_value else general::equal_value => short::equal(x.memory, x.string(B)?, x.get(C))?.into();
        own else general::own => short::own(x.memory, x.string(B)?)?;
        map_find else general::map_find => if x.get(B) == 0 { x.map_type().map(|_| 0)? } else { x.recent_value()? };
        concat else general::concat => short::concat(x.memory, x.get(B), x.get(C))?;
        map_next else general::map_next => map::quick::next_entry(x.memory, x.get(B))?;
        map_at else general::map_at => x.recent_value()?;
    }
    straight pass -> () {
        store_logged else general::store => x.memory.poke_state(at(x.get(A), x.offset()), x.get(B))?;
        store else common::store_logged => x.memory.poke_lane(at(x.get(A), x.offset()), x.get(B))?;
        store_state else general::store_state => x.memory.poke_state(x.offset(), x.get(A))?;
        assign else general::assign => x.memory.poke_lane(x.get(A), short::own(x.memory, x.string(B)?)?)?;
        list_store_in else general::list_store_in => x.memory.poke_lane(LANE ^ x.lane_element(x.memory.peek_lane(x.get(A))?, B)?, x.get(C))?;
        list_push else general::list_push => list::push(x.memory, x.get(A), x.word_element()?)?;
        list_truncate else general::list_truncate => if x.stride() != 0 { list::truncate(x.memory, x.get(A), x.get(B))? } else { return None };
    }
    // Whether the jump is taken.
    branch pass -> bool {
        jump else general::jump => true;
        jump_if else general::jump_if => x.get(A) != 0;
        jump_unless else general::jump_unless => x.get(A) == 0;
        jump_equal else general::jump_equal => x.get(A) == x.get(B);
        jump_unequal else general::jump_unequal => x.get(A) != x.get(B);
        jump_less else general::jump_less => x.int(A) < x.int(B);
        jump_less_equal else general::jump_less_equal => x.int(A) <= x.int(B);
        jump_equal_immediate else general::jump_equal_immediate => x.int(A) == x.narrow();
        jump_unequal_immediate else general::jump_unequal_immediate => x.int(A) != x.narrow();
        jump_less_immediate else general::jump_less_immediate => x.int(A) < x.narrow();
        jump_greater_immediate else general::jump_greater_immediate => x.int(A) > x.narrow();
        jump_next_less else general::jump_next_less => x.count()?;
    }
    // The position of the next block.
    transfer pass -> u32 {
        call else general::call => x.call()?;
        return_nothing else general::return_nothing => x.leave(None)?;
        return_value else general::return_value => x.leave(Some(x.get(A)))?;
    }
    ;
    // The results of native functions.
    wrapping_add = WrappingAdd => x.get(B).wrapping_add(x.get(C));
    wrapping_sub = WrappingSub => x.get(B).wrapping_sub(x.get(C));
    wrapping_mul = WrappingMul => x.get(B).wrapping_mul(x.get(C));
    bit_and = BitAnd => x.get(B) & x.get(C);
    bit_or = BitOr => x.get(B) | x.get(C);
    bit_xor = BitXor => x.get(B) ^ x.get(C);
    shift_left = ShiftLeft => if x.get(C) < 64 { x.get(B) << x.get(C) } else { return None };
    shift_right = ShiftRight => if x.get(C) < 64 { x.get(B) >> x.get(C) } else { return None };
    counted_end = CountedEnd => native::counted_end(x.memory, x.get(B), x.get(C), x.get(D))?;
    counted_at = CountedAt => native::counted_at(x.memory, x.get(B), x.get(C))?;
    slice_bytes = SliceBytes => native::slice_bytes(x.memory, x.get(B), x.get(C), x.get(D))?;
    share_bytes = ShareBytes => native::slice_bytes(x.memory, x.get(B), x.get(C), x.get(D))?;
    share_text = ShareText => native::slice_text(x.memory, x.get(B), x.get(C), x.get(D))?;
    find = Find => native::find(x.memory, x.get(B), x.get(C), x.get(D))?;
    to_upper = ToUpper => native::to_upper(x.memory, x.get(B))?;
    to_bytes = ToBytes => short::own(x.memory, x.get(B))?;
    share_as_bytes = ShareAsBytes => short::own(x.memory, x.get(B))?;
    float_negate = FloatNegate => x.rounded(-x.float(B))?;
    float_abs = FloatAbs => x.rounded(x.float(B).abs())?;
    float_sqrt = FloatSqrt => x.rounded(x.float(B).sqrt())?;
    decimal_is_small = DecimalIsSmall => decimal::is_small(x.int(B), x.int(C)).into();
    decimal_carry = DecimalCarry => decimal::carry(x.int(B), x.int(C)).cast_unsigned();
    decimal_operand = DecimalOperand => native::decimal_operand(x.memory, [x.get(B), x.get(C), x.get(D)])?;
    unpack_signed_little = UnpackSignedLittle => native::whole_word(x.memory, x.get(B), x.get(C), x.get(D))?;
    remaining = Remaining => if x.get(B) == 0 { x.memory.work.fuel.left().min(i64::MAX as u64) } else { return None };
    state_bytes = StateBytes => if x.get(B) == 1 { x.memory.peek_state(TOP)?.wrapping_mul(8) } else { return None };
}
