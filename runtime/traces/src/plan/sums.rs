//! Adds up the numbers of each field, so that a reader can recognise lines of totals.

use super::{Column, Rules};
use crate::records::SummedTerms;

/// What floats lose in a long sum.
const FLOAT_ERROR: f64 = 1e-9;
/// The most by which a total can differ if it was computed before the numbers were rounded.
const ROUNDING_ERROR: f64 = 0.02;

/// The numbers of a field in the present file.
#[derive(Clone, Copy, Default)]
pub(super) struct Sum {
    all: Terms,
    /// Those since the last subtotal.
    section: Terms,
    /// The first number that is not zero, and whether it is the sum of some that follow it.
    first: f64,
    starts_with_sum: bool,
    last: f64,
}

#[derive(Clone, Copy, Default)]
struct Terms {
    total: f64,
    /// The numbers that were not zero.
    count: u64,
}

impl Terms {
    #[inline]
    fn add(&mut self, number: f64) {
        self.total += number;
        self.count += u64::from(number != 0.0);
    }
}

impl Rules {
    #[inline]
    pub(crate) fn add_up(&self, column: &Column, number: f64) {
        let mut sum = column.sum.get();
        // After subtotals, the numbers so far add up to twice the total.
        let totals = [sum.all.total, sum.all.total / 2.0, sum.section.total];
        let is_close = totals
            .iter()
            .any(|total| is_near(number, *total, ROUNDING_ERROR));
        if is_close {
            self.note_matches(number, sum);
        }
        sum.section.add(number);
        if sum.all.count == 0 {
            sum.first = number;
        }
        sum.all.add(number);
        sum.last = number;
        sum.starts_with_sum |=
            sum.all.count > 2 && is_near(2.0 * sum.first, sum.all.total, FLOAT_ERROR);
        column.sum.set(sum);
    }

    /// The last record was a subtotal.
    #[cold]
    pub fn end_section(&self) {
        for (.., column) in self.used() {
            column.sum.update(|sum| Sum {
                section: Terms::default(),
                ..sum
            });
        }
    }

    #[cold]
    fn note_matches(&self, number: f64, sum: Sum) {
        let mut found = self.summed_terms.get();
        let is_exact = |total| is_near(number, total, FLOAT_ERROR);
        for terms in [sum.section, sum.all] {
            if is_exact(terms.total) {
                found.exact = found.exact.max(terms.count);
                found.has_fraction |= number.fract() != 0.0;
                found.is_double |= terms.count == 2 && is_exact(2.0 * sum.last);
                found.is_substantial |= is_substantial(number);
            }
        }
        // Ids and counts can match by chance, and then often in two columns that are equal.
        if is_exact(sum.all.total) && sum.all.count > 2 {
            found.has_two_sums |= found.sum != 0.0 && found.sum != number;
            found.sum = number;
        }
        let half_digit = if sum.all.total.fract() == 0.0 {
            0.5
        } else {
            0.005
        };
        let is_rounded = is_near(number, sum.all.total, ROUNDING_ERROR)
            && (number - sum.all.total).abs() < half_digit * sum.all.count as f64;
        if is_rounded || sum.all.count > 3 && is_exact(sum.all.total / 2.0) {
            found.close = found.close.max(sum.all.count);
            found.is_substantial |= is_substantial(number);
        }
        found.is_near |= is_near(number, sum.all.total, ROUNDING_ERROR);
        self.summed_terms.set(found);
    }

    /// Compares the first record with those below it. `close` is set only for the exact sum of them all.
    pub fn leading_terms(&self) -> SummedTerms {
        let mut found = SummedTerms::default();
        for sum in self
            .used()
            .map(|(.., column)| column.sum.get())
            .filter(|sum| sum.all.count > 2)
        {
            let (rest, count) = (sum.all.total - sum.first, sum.all.count - 1);
            let is_close = is_near(sum.first, rest, ROUNDING_ERROR);
            found.is_near |= is_close;
            found.is_substantial |= (is_close || sum.starts_with_sum) && is_substantial(sum.first);
            if sum.starts_with_sum && is_substantial(sum.first) {
                found.exact = count;
                found.has_fraction |= sum.first.fract() != 0.0;
            }
            if is_near(sum.first, rest, FLOAT_ERROR) {
                found.close = count;
            }
        }
        found
    }
}

#[inline]
fn is_near(number: f64, sum: f64, error: f64) -> bool {
    (number - sum).abs() < error * number.abs()
}

fn is_substantial(number: f64) -> bool {
    const SMALL_COUNT: f64 = 20.0;
    number.fract() != 0.0 || number.abs() > SMALL_COUNT
}
