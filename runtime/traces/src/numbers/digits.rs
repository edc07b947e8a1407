//! Writes an integer eight digits at a time. It uses no table, so the result needs no check but the other side's.

const EIGHT_DIGITS: u64 = 100_000_000;
const ZEROS: u64 = u64::from_le_bytes([b'0'; 8]);

/// Appends an integer.
#[inline]
pub fn append_int(int: i64, out: &mut Vec<u8>) {
    if int < 0 {
        out.push(b'-');
    }
    append_unsigned(int.unsigned_abs(), out);
}

fn append_unsigned(size: u64, out: &mut Vec<u8>) {
    let digits = spread(size % EIGHT_DIGITS);
    let mut leading_zeros = 0;
    if size < EIGHT_DIGITS {
        // The last digit stays, even if it is 0.
        leading_zeros = (digits | 1 << 56).trailing_zeros() / 8;
    } else {
        append_unsigned(size / EIGHT_DIGITS, out);
    }
    // Copying a whole word and cutting it needs no call.
    let length = out.len() + 8 - leading_zeros as usize;
    out.extend_from_slice(&((digits | ZEROS) >> (8 * leading_zeros)).to_le_bytes());
    out.truncate(length);
}

/// One byte for each of a number's eight digits, the first in the lowest. Each step divides all parts at once, by multiplying.
#[inline]
fn spread(number: u64) -> u64 {
    let fours = (number / 10_000) | (number % 10_000) << 32;
    let hundreds = ((fours * 10_486) >> 20) & 0x0000_007f_0000_007f;
    let twos = hundreds | (fours - 100 * hundreds) << 16;
    let tens = ((twos * 103) >> 10) & 0x000f_000f_000f_000f;
    tens | (twos - 10 * tens) << 8
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_writes_what_the_standard_library_writes() {
        // Every group of four digits, in each place.
        let groups =
            (0..10_000).flat_map(|group| [group, group * 10_000, group * 1_0001_0001_0001]);
        let edges = (0..19).flat_map(|power| [-1, 0, 1].map(|step| 10_i64.pow(power) + step));
        for int in groups
            .chain(edges)
            .flat_map(|int| [int, -int])
            .chain([i64::MIN, i64::MAX])
        {
            let mut out = b"x".to_vec();
            append_int(int, &mut out);
            assert_eq!(out, format!("x{int}").as_bytes());
        }
    }
}
