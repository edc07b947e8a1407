//! Tells a label such as `Closing balance` from a name such as `Total Wine`. Words only add to the evidence of a file's structure.

use std::sync::LazyLock;

/// In lower case.
const TOTALS: &str = "total totals subtotal grandtotal sum summe gesamt gesamtsumme gesamtbetrag gesamtergebnis ergebnis endsumme insgesamt \
    zwischensumme totaal eindtotaal totale totalt totaux summa suma razem celkem összesen toplam yhteensä итого всего 合計 合计 \
    总计 합계 subtotals 小计";
const BALANCES: &str = "balance saldo solde kontostand anfangssaldo endsaldo schlusssaldo beginsaldo eindsaldo остаток 余额 期初余额 期末余额 残高";
/// Words that leave a label a label.
const FILLERS: &str = "grand sub net gross all overall general général geral amount transactions opening closing beginning starting ending \
    initial final previous available brought carried forward as at of on per am au anterior inicial iniziale finale alter \
    neuer ancien nouveau";

/// From the least to the most telling.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Label {
    None,
    /// A word of a label stands among others, as in `Acme Total Bond`.
    Inside,
    /// It is the first word, as in `Total Wine`, or a word for totals is the last, as in `North total`.
    AtEdge,
    Total,
    Balance,
}

impl Label {
    pub(crate) fn of(cell: &str) -> Label {
        let is_key = |word: &String| is_among(TOTALS, word) || is_among(BALANCES, word);
        let is_formula = cell.trim_start().starts_with(['=', '@']) && cell.contains('(');
        let first = Vec::from_iter(words(head(cell)).filter(|_| !is_formula));
        if first.iter().any(is_key) && first.iter().all(|it| is_key(it) || is_among(FILLERS, it)) {
            let is_balance = first.iter().any(|word| is_among(BALANCES, word));
            return if is_balance {
                Label::Balance
            } else {
                Label::Total
            };
        }
        match &Vec::from_iter(words(cell))[..] {
            [first, ..] if is_key(first) => Label::AtEdge,
            [.., last] if is_among(TOTALS, last) => Label::AtEdge,
            all if all.iter().any(is_key) => Label::Inside,
            _ => Label::None,
        }
    }

    /// Whether the cell says nothing else.
    pub(crate) fn is_plain(self) -> bool {
        self >= Label::Total
    }
}

/// What a label has in every file: the cell up to a date, a number or a remark.
pub fn head(cell: &str) -> &str {
    let end = cell.find(|char: char| char.is_ascii_digit() || "(:=\n".contains(char));
    cell[..end.unwrap_or(cell.len())].trim()
}

/// A quick test of the first three bytes, which every plain label passes.
#[inline]
pub(super) fn may_be_plain(cell: &str) -> bool {
    static STARTS: LazyLock<Vec<bool>> = LazyLock::new(|| {
        let mut starts = vec![false; 1 << 15];
        for word in [TOTALS, BALANCES, FILLERS].join(" ").split(' ') {
            starts[start_of(format!("{word} ").as_bytes())] = true;
        }
        starts
    });
    match cell.as_bytes() {
        [b'0'..=b'9', ..] | [] | [_] | [_, _] => false,
        bytes => {
            !bytes[0].is_ascii_alphabetic() || !bytes[..3].is_ascii() || STARTS[start_of(bytes)]
        }
    }
}

/// Five bits of a letter are the same in both cases.
fn start_of(bytes: &[u8]) -> usize {
    let start = bytes.iter().take(3);
    start.fold(0, |index, byte| index << 5 | usize::from(byte & 31))
}

pub(crate) fn words(cell: &str) -> impl Iterator<Item = String> {
    let words = cell.split(|char: char| !char.is_alphanumeric());
    words.filter(|word| !word.is_empty()).map(str::to_lowercase)
}

fn is_among(list: &str, word: &str) -> bool {
    list.split(' ').any(|own| own == word)
}
