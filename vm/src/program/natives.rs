//! The table of native functions: what programs can call that is written in Rust.
//!
//! A row gives the function's number, its types and the name of its code in `values/native`. Built programs contain
//! the numbers, so a number never changes.
//!
//! A native function changes no value, and a string that it returns never changes. The compiler and the verifier rely on that,
//! by the row of the `native` instruction.

/// What a native function takes or gives.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NativeType {
    /// `int` or `duration`.
    Int,
    /// `bool`
    Bool,
    /// `text`
    Text,
    /// `bytes`
    Bytes,
    /// `text`, `bytes` or `address`; as a result, what the first argument is.
    Str,
    /// `address`
    Address,
    /// `float`
    Float,
}

/// The greatest number of arguments.
pub(crate) const MAX_NATIVE_ARGUMENTS: usize = 3;

/// A call of an extension has this number plus the offset of its name in the fixed area, so that the extensions of a
/// program are known before it runs.
pub const FIRST_EXTENSION: u32 = Native::Extension as u32;

/// Calls the macro `$user` with all rows of the table.
macro_rules! native_table {
    ($user:ident) => {
        $user! {
            0 WrappingAdd(Int, Int) -> Int = number::wrapping_add, "the sum modulo 2^64";
            1 WrappingSub(Int, Int) -> Int = number::wrapping_sub, "the difference modulo 2^64";
            2 WrappingMul(Int, Int) -> Int = number::wrapping_mul, "the product modulo 2^64";
            3 BitAnd(Int, Int) -> Int = number::bit_and, "the bitwise AND";
            4 BitOr(Int, Int) -> Int = number::bit_or, "the bitwise OR";
            5 BitXor(Int, Int) -> Int = number::bit_xor, "the bitwise exclusive OR";
            6 ShiftLeft(Int, Int) -> Int = number::shift_left, "the number shifted left by 0 to 63 bits";
            7 ShiftRight(Int, Int) -> Int = number::shift_right, "the number shifted right by 0 to 63 bits, filled with zeros";
            8 IntToText(Int) -> Text = number::int_to_text, "the number in decimal digits";
            9 IsInt(Str, Int, Int) -> Bool = number::is_int, "whether a range of the string is a decimal number that fits an `int`";
            10 ParseInt(Str, Int, Int) -> Int = number::parse_int, "the decimal number in a range of the string, or -1 if there is none";
            11 PackBig(Int, Int) -> Bytes = number::pack_big, "the number as big-endian bytes of the given length";
            12 PackLittle(Int, Int) -> Bytes = number::pack_little, "the number as little-endian bytes of the given length";
            13 UnpackBig(Bytes, Int, Int) -> Int = number::unpack_big, "the unsigned big-endian number in a range of the bytes";
            14 UnpackLittle(Bytes, Int, Int) -> Int = number::unpack_little, "the unsigned little-endian number in a range of the bytes";
            15 UnpackSignedBig(Bytes, Int, Int) -> Int = number::unpack_signed_big, "the signed big-endian number in a range of the bytes";
            16 UnpackSignedLittle(Bytes, Int, Int) -> Int = number::unpack_signed_little, "the signed little-endian number in a range of the bytes";
            17 ByteAt(Bytes, Int) -> Int = number::byte_at, "the byte at an index";
            18 Fail(Int) -> Int = failure::fail, "always fails, for an `assert` that does not hold";

            32 SliceBytes(Bytes, Int, Int) -> Bytes = slices::slice_bytes, "the bytes from the first index up to, but not including, the second";
            33 SliceText(Text, Int, Int) -> Text = slices::slice_text, "the text from the first byte index up to, but not including, the second";
            34 StartsWith(Str, Str, Int) -> Bool = string::starts_with, "whether the first string contains the second at the given index";
            35 EndsWith(Str, Str) -> Bool = string::ends_with, "whether the first string ends with the second";
            36 Find(Str, Str, Int) -> Int = string::find, "the first index, at or after the given one, where the first string contains the second, or -1";
            37 Trim(Text) -> Text = slices::trim, "the text without leading and trailing white space";
            38 ToUpper(Str) -> Str = string::to_upper, "the string with its ASCII letters in upper case";
            39 ToLower(Str) -> Str = string::to_lower, "the string with its ASCII letters in lower case";
            40 IsText(Bytes) -> Bool = string::is_text, "whether the bytes are valid UTF-8";
            41 ToText(Bytes) -> Text = string::to_text, "the bytes as text; fails unless they are valid UTF-8";
            42 ToBytes(Str) -> Bytes = string::to_bytes, "the UTF-8 bytes of the text";
            43 ToHex(Bytes) -> Text = string::to_hex, "two hexadecimal digits for each byte";
            44 IsAddress(Text) -> Bool = string::is_address, "whether the text is a valid address";
            45 ToAddress(Text) -> Address = string::to_address, "the text as an address; fails unless it is a valid one";
            46 Replace(Text, Text, Text) -> Text = string::replace, "the first text with every occurrence of the second replaced by the third";
            47 IsHex(Text) -> Bool = string::is_hex, "whether the text is an even number of hexadecimal digits";
            48 FromHex(Text) -> Bytes = string::from_hex, "the bytes that the hexadecimal digits encode, or no bytes if the text is invalid";
            49 FindLast(Str, Str) -> Int = string::find_last, "the last index where the first string contains the second, or -1";

            64 Crc32(Bytes) -> Int = hash::crc32, "CRC-32 (IEEE)";
            65 Sha256(Bytes) -> Bytes = hash::sha256, "SHA-256 (FIPS 180-4), 32 bytes";
            66 HmacSha256(Bytes, Bytes) -> Bytes = hash::hmac_sha256, "HMAC with SHA-256 (RFC 2104) of a key and a message, 32 bytes";
            67 Sha1(Bytes) -> Bytes = hash::sha1, "SHA-1 (FIPS 180-4), 20 bytes";

            80 StateBytes(Int) -> Int = usage::state_bytes, "the size of the state in bytes: in use (0), ever used (1), or its limit (2)";
            81 MergeFreeMemory(Int) -> Bool = usage::merge_free_memory, "merges some free blocks of the state, and returns whether more remain";

            128 FloatAdd(Float, Float) -> Float = float::float_add, "the sum; fails if it is NaN";
            129 FloatSub(Float, Float) -> Float = float::float_sub, "the difference; fails if it is NaN";
            130 FloatMul(Float, Float) -> Float = float::float_mul, "the product; fails if it is NaN";
            131 FloatDiv(Float, Float) -> Float = float::float_div, "the quotient; fails if it is NaN";
            132 FloatRem(Float, Float) -> Float = float::float_rem, "the remainder, with the sign of the dividend; fails if it is NaN";
            133 FloatNegate(Float) -> Float = float::float_negate, "the number with the opposite sign";
            134 FloatAbs(Float) -> Float = float::float_abs, "the absolute value";
            135 FloatSqrt(Float) -> Float = float::float_sqrt, "the square root; fails for a negative number";
            136 FloatFloor(Float) -> Float = float::float_floor, "the number rounded down";
            137 FloatCeil(Float) -> Float = float::float_ceil, "the number rounded up";
            138 FloatRound(Float) -> Float = float::float_round, "the nearest whole number; halves round away from zero";
            139 FloatIsFinite(Float) -> Bool = float::float_is_finite, "whether the number is finite";
            140 FloatToInt(Float) -> Int = float::float_to_int, "the number rounded toward zero; fails unless it fits an `int`";
            141 IntToFloat(Int) -> Float = float::int_to_float, "the nearest float";
            142 FloatToBits(Float) -> Int = float::float_to_bits, "the 64 bits of the float";
            143 BitsToFloat(Int) -> Float = float::bits_to_float, "the float with these bits; fails if it is NaN";
            144 FloatToText(Float) -> Text = float::float_to_text, "the shortest text that parses to the same number";
            145 IsFloat(Str) -> Bool = float::is_float, "whether the string is a valid float";
            146 ParseFloat(Str) -> Float = float::parse_float, "the float in the string, or 0.0 if there is none";
            147 FloatToScientific(Float, Int) -> Text = float::float_to_scientific, "the number in scientific notation, with 1 to 40 significant digits";

            // And all higher numbers; see `FIRST_EXTENSION`.
            65536 Extension(Text, Bytes) -> Bytes = extension::extension, "the result of calling the host's extension of this name with the bytes";

            // Only converted programs of format 2 call these; see `released/`.
            96 IsWholeInt(Text) -> Bool = number::is_whole_int, "whether the whole text is a decimal number that fits an `int`";
            97 ParseWholeInt(Text) -> Int = number::parse_whole_int, "the decimal number in the text, or 0 if there is none";
            98 HasPrefix(Str, Str) -> Bool = string::has_prefix, "whether the first string starts with the second";

            50 Counted(Bytes, Int) -> Bytes = counted::counted, "a marker byte, the length in digits and CRLF, then the data and CRLF, as in a Redis bulk string";
            51 CountedEnd(Bytes, Int, Int) -> Int = counted::counted_end, "the end of the counted string at an index, or -1 if no such string with this marker starts there";
            52 CountedAt(Bytes, Int) -> Bytes = counted::counted_at, "the data of the counted string at an index; fails if there is none";
            82 Remaining(Int) -> Int = usage::remaining, "how many instructions (0) or temporary bytes (1) the handler has left";
            19 FailWith(Text) -> Int = failure::fail_with, "always fails with this message, for an `assert` that does not hold";
            112 Reach(Int) -> Int = observed::reach, "tells a testing tool that the statement at this offset of the source is running";
            113 Show(Bytes, Bytes, Address) -> Int = observed::show, "passes the site, the value and the process of a `debug` statement to a testing tool";
            20 FailureReason(Int) -> Text = failure::failure_reason, "why the last attempt failed: the message of its `assert`, or else the kind of error";
            148 FloatToFixed(Float, Int) -> Text = float::float_to_fixed, "the number with 0 to 40 digits after the point";
            149 FloatExp(Float) -> Float = math::float_exp, "e to the power of the number";
            150 FloatLn(Float) -> Float = math::float_ln, "the natural logarithm; fails for a negative number";
            151 FloatLog2(Float) -> Float = math::float_log2, "the logarithm to base 2; fails for a negative number";
            152 FloatLog10(Float) -> Float = math::float_log10, "the logarithm to base 10; fails for a negative number";
            153 FloatPow(Float, Float) -> Float = math::float_pow, "the first number to the power of the second; fails if it is NaN";
            154 FloatSin(Float) -> Float = math::float_sin, "the sine of an angle in radians; fails for infinity";
            155 FloatCos(Float) -> Float = math::float_cos, "the cosine of an angle in radians; fails for infinity";
            156 FloatTan(Float) -> Float = math::float_tan, "the tangent of an angle in radians; fails for infinity";
            157 FloatAsin(Float) -> Float = math::float_asin, "the arcsine; fails outside -1 to 1";
            158 FloatAcos(Float) -> Float = math::float_acos, "the arccosine; fails outside -1 to 1";
            159 FloatAtan(Float) -> Float = math::float_atan, "the arctangent";
            160 FloatAtan2(Float, Float) -> Float = math::float_atan2, "the angle of the point with this y and x";
            176 DecimalOperand(Int, Int, Int) -> Bytes = decimal::decimal_operand, "the left operand of a decimal operation: its two fields, and 8 times the places plus the rounding";
            177 DecimalMul(Bytes, Int, Int) -> Bytes = decimal::decimal_mul, "the fields of the product of an operand and a decimal, in 16 little-endian bytes; empty if there is no result";
            178 DecimalDiv(Bytes, Int, Int) -> Bytes = decimal::decimal_div, "like `decimal_mul`, but for the quotient";
            179 DecimalRem(Bytes, Int, Int) -> Bytes = decimal::decimal_rem, "like `decimal_mul`, but for the remainder";
            180 DecimalParse(Text) -> Bytes = decimal::decimal_parse, "like `decimal_mul`, but for the number in a text";
            181 DecimalToText(Int, Int, Int) -> Text = decimal::decimal_to_text, "the decimal with these fields, with at least this many places; empty if any of them is invalid";
            182 DecimalIsSmall(Int, Int) -> Bool = decimal::decimal_is_small, "whether these are the fields of a decimal that is too small for a sum to overflow";
            183 DecimalCarry(Int, Int) -> Int = decimal::decimal_carry, "what must go from the sum of two fractions to the sum of their whole parts: -1, 0 or 1";
            192 ShareBytes(Bytes, Int, Int) -> Bytes = slices::share_bytes, "like `slice_bytes`, but a long result shares its bytes with the argument";
            193 ShareText(Text, Int, Int) -> Text = slices::share_text, "like `slice_text`, but a long result shares its bytes with the argument";
            194 ShareTrimmed(Text) -> Text = slices::share_trimmed, "like `trim`, but a long result shares its bytes with the argument";
            195 FindFromEnd(Str, Str) -> Int = string::find_from_end, "like `find_last`, but costs only the bytes from that index on";
            196 Repeat(Str, Int) -> Str = string::repeat, "the string this many times; empty unless the number is positive";
            197 ShareAsBytes(Str) -> Bytes = slices::share_as_bytes, "like `to_bytes`, but repeated calls share one copy of a long string of the state";
            208 UnicodeUpper(Text) -> Text = case::unicode_upper, "the text with all its letters in upper case";
            209 UnicodeLower(Text) -> Text = case::unicode_lower, "the text with all its letters in lower case";
            210 IsMatch(Text, Text) -> Int = pattern::is_match, "1 if the pattern matches somewhere in the text, 0 if not, and -1 if it is invalid";
            211 Captures(Text, Text) -> Bytes = pattern::captures, "the bounds of the first match and of each group, as 8 little-endian bytes each; empty without a match, and one byte if the pattern is invalid";
            212 PatternError(Text) -> Text = pattern::pattern_error, "why the pattern is invalid; empty if it is valid";
            213 CharCount(Text) -> Int = text::char_count, "the number of characters";
            214 SkipChars(Text, Int, Int) -> Int = text::skip_chars, "the byte index that is this many characters after the given one, or the length";
            215 NextWord(Text, Int) -> Int = text::next_word, "the start of the first word at or after a byte index times 2^32, plus its end; -1 if there is none";
            216 GroupDigits(Text) -> Text = text::group_digits, "the number in the text, with commas between the thousands";
            224 DateToDays(Int, Int, Int) -> Int = calendar::date_to_days, "the days from 0001-01-01 to this year, month and day; -1 if there is no such date";
            225 DaysToDate(Int) -> Int = calendar::days_to_date, "the date this many days after 0001-01-01, as a number such as 20300131; -1 outside the years 1 to 9999";
            226 DateToText(Int, Int, Int) -> Text = calendar::date_to_text, "the year, month and day as in `2030-01-31`, even if there is no such date";
            227 ParseDate(Text) -> Int = calendar::parse_date, "the date in such a text, as a number such as 20300131; -1 if it is invalid";
            228 TimeToText(Int) -> Text = calendar::time_to_text, "the microseconds since 1970 as in `2030-01-31T08:30:00`; empty outside the years 1 to 9999";
            229 ParseTime(Text) -> Int = calendar::parse_time, "the microseconds from 0001-01-01 to a time of RFC 3339; -1 if it is invalid";
            230 ZoneOffset(Int, Bytes, Bool) -> Int = calendar::zone_offset, "a zone's offset in microseconds at a time, which is local if the flag is set; 1 unless the bytes are a POSIX rule or a TZif file";
        }
    };
}
pub(crate) use native_table;

macro_rules! natives {
    ($($code:literal $name:ident($($ty:ident),*) -> $result:ident = $module:ident::$method:ident, $meaning:literal;)+) => {
        /// A native function.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        #[repr(u32)]
        pub enum Native { $(#[doc = $meaning] $name = $code,)+ }

        impl Native {
            /// Every row of the table.
            pub const ALL: &[Native] = &[$(Native::$name),+];

            /// The function with this number.
            pub fn from_number(number: u32) -> Option<Native> {
                match number.min(FIRST_EXTENSION) { $($code => Some(Native::$name),)+ _ => None }
            }

            /// The name in listings.
            pub fn name(self) -> &'static str {
                match self { $(Native::$name => stringify!($method),)+ }
            }

            /// The types of the arguments.
            pub fn arguments(self) -> &'static [NativeType] {
                match self { $(Native::$name => &[$(NativeType::$ty),*],)+ }
            }

            /// The type of the value.
            pub fn result(self) -> NativeType {
                match self { $(Native::$name => NativeType::$result,)+ }
            }

            /// The meaning in one line.
            pub fn meaning(self) -> &'static str {
                match self { $(Native::$name => $meaning,)+ }
            }
        }
    };
}
native_table!(natives);

impl Native {
    /// Whether 0.1.4 lacks it.
    pub(crate) fn is_after_format_9(self) -> bool {
        matches!(self as u32, 208..FIRST_EXTENSION)
    }

    /// Whether 0.1.2 lacks it.
    pub(crate) fn is_after_format_7(self) -> bool {
        matches!(self as u32, 20 | 148..FIRST_EXTENSION)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_function_has_few_enough_arguments_and_its_own_number() {
        for native in Native::ALL {
            assert_eq!(Native::from_number(*native as u32), Some(*native));
            assert!(native.arguments().len() <= MAX_NATIVE_ARGUMENTS);
        }
    }
}
