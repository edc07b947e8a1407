//! Adds up the numbers of each field, so that a table can recognise its lines of totals.

use super::{Column, Rules};

/// What floats lose in a long sum.
const FLOAT_ERROR: f64 = 1e-9;
/// What a total can differ by if it was computed before the numbers were rounded.
const ROUNDING_ERROR: f64 = 0.02;

/// The numbers of a field in the present file.
#[derive(Clone, Copy, Default)]
pub(super) struct Sum {
    total: f64,
    /// The numbers that were not zero, and the first of them.
    terms: u64,
    first: f64,
}

impl Rules {
    #[inline]
    pub(crate) fn add_up(&self, column: &Column, number: f64) {
        let mut sum = column.sum.get();
        // After subtotals, the numbers so far add up to twice the total.
        let is_close = |total| is_near(number, total, ROUNDING_ERROR);
        if is_close(sum.total) || is_close(sum.total / 2.0) {
            self.compare_with_sum(number, sum);
        }
        if sum.terms == 0 {
            sum.first = number;
        }
        sum.total += number;
        sum.terms += u64::from(number != 0.0);
        column.sum.set(sum);
    }

    #[cold]
    fn compare_with_sum(&self, number: f64, sum: Sum) {
        let mut found = self.summed_terms.get();
        if is_near(number, sum.total, FLOAT_ERROR) {
            found.exact = found.exact.max(sum.terms);
            // Ids and counts can match by chance, and then often in two columns that are equal.
            if sum.terms > 2 {
                found.has_two_sums |= found.sum != 0.0 && found.sum != number;
                found.sum = number;
            }
        }
        let is_grand_total = sum.terms > 3 && is_near(number, sum.total / 2.0, FLOAT_ERROR);
        if is_grand_total || is_near(number, sum.total, ROUNDING_ERROR) {
            found.close = found.close.max(sum.terms);
        }
        self.summed_terms.set(found);
    }

    /// Whether the first number of a field is the sum of all later ones.
    pub fn starts_with_sum(&self) -> bool {
        let mut sums = self.used().map(|(.., column)| column.sum.get());
        sums.any(|sum| sum.terms > 2 && is_near(sum.first, sum.total - sum.first, ROUNDING_ERROR))
    }
}

#[inline]
fn is_near(number: f64, sum: f64, error: f64) -> bool {
    (number - sum).abs() < error * number.abs()
}
