//! Tells a label such as `Closing balance` from a name such as `Total Wine`. Words only add to the evidence of a file's structure.

use foldhash::HashMap;
use std::sync::LazyLock;

/// In lower case.
const TOTALS: &str = "total totals subtotal grandtotal sum summe gesamt gesamtsumme gesamtbetrag gesamtergebnis ergebnis endsumme insgesamt \
    zwischensumme totaal eindtotaal totale totalt totaux summa suma razem celkem összesen toplam yhteensä итого всего 合計 合计 \
    总计 합계 subtotals 小计";
const BALANCES: &str = "balance saldo solde kontostand anfangssaldo endsaldo schlusssaldo saldovortrag beginsaldo eindsaldo brought carried \
    остаток 余额 期初余额 期末余额 残高";
/// Words that leave a label a label.
const FILLERS: &str = "grand sub net gross all overall general général geral amount transactions opening closing beginning starting ending \
    initial final previous available forward b c d f as at of on per am au anterior inicial iniziale finale alter \
    neuer ancien nouveau";

/// No word of a label is as long.
const MAX_WORD_BYTES: usize = 24;

/// The label that each word is by itself.
static SORTS: LazyLock<HashMap<&str, Label>> = LazyLock::new(|| {
    let lists = [
        (TOTALS, Label::Total),
        (BALANCES, Label::Balance),
        (FILLERS, Label::None),
    ];
    let words = lists
        .into_iter()
        .flat_map(|(list, label)| list.split(' ').map(move |word| (word, label)));
    words.collect()
});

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
        if let Some(label) = Label::plain(cell) {
            return label;
        }
        let sorts = words(cell).map(|word| SORTS.get(&*word).copied().unwrap_or(Label::None));
        match &Vec::from_iter(sorts)[..] {
            [Label::Total | Label::Balance, ..] | [.., Label::Total] => Label::AtEdge,
            all if all.iter().any(|sort| sort.is_plain()) => Label::Inside,
            _ => Label::None,
        }
    }

    fn plain(cell: &str) -> Option<Label> {
        let is_formula = cell.trim_start().starts_with(['=', '@']) && cell.contains('(');
        // `None` is a word that no label has.
        let mut sorts = words(head(cell)).map(|word| SORTS.get(&*word).copied());
        let label = sorts.try_fold(Label::None, |most, sort| Some(most.max(sort?)));
        label.filter(|label| label.is_plain() && !is_formula)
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

/// Whether a cell is a plain label. The first three letters rule most cells out.
#[inline]
pub(super) fn is_plain(cell: &str) -> bool {
    static STARTS: LazyLock<Vec<bool>> = LazyLock::new(|| {
        let mut starts = vec![false; 1 << 15];
        for word in SORTS.keys() {
            starts[start_of(word.chars().chain([' ']))] = true;
        }
        starts
    });
    let may_be_plain = match cell.as_bytes() {
        [b'0'..=b'9', ..] | [] | [_] | [_, _] => false,
        &[first, second, third, ..] if (first | second | third).is_ascii() => {
            let letters = [first, second, third].map(char::from);
            !first.is_ascii_alphabetic()
                || STARTS[start_of(letters)] && !starts_with_other_word(cell)
        }
        _ => !cell.chars().take(3).all(is_western_letter) || STARTS[start_of(cell.chars())],
    };
    may_be_plain && Label::plain(cell).is_some()
}

/// Whether a cell can only be an account's balance. Alone, some words also mean the rest of a price.
pub(super) fn is_account_balance(cell: &str) -> bool {
    let word = head(cell).to_lowercase();
    Label::plain(cell) == Some(Label::Balance) && !["balance", "saldo", "solde"].contains(&&*word)
}

/// Whether the first word of a cell is in ASCII, and belongs to no label. This needs no allocation.
#[inline(never)]
fn starts_with_other_word(cell: &str) -> bool {
    let mut word = [0; MAX_WORD_BYTES];
    let mut length = 0;
    for (place, letter) in word
        .iter_mut()
        .zip(cell.bytes().take_while(u8::is_ascii_alphabetic))
    {
        *place = letter.to_ascii_lowercase();
        length += 1;
    }
    let is_ascii = cell.as_bytes().get(length).is_none_or(u8::is_ascii);
    is_ascii && str::from_utf8(&word[..length]).is_ok_and(|word| !SORTS.contains_key(word))
}

fn is_western_letter(char: char) -> bool {
    matches!(char, 'A'..='Z' | 'a'..='z' | 'À'..='Ö' | 'Ø'..='ö' | 'ø'..='þ')
}

/// Five bits of a western letter are the same in both cases.
#[inline]
fn start_of(letters: impl IntoIterator<Item = char>) -> usize {
    let start = letters.into_iter().take(3);
    start.fold(0, |index, char| index << 5 | char as usize & 31)
}

pub(crate) fn words(cell: &str) -> impl Iterator<Item = String> {
    let words = cell.split(|char: char| !char.is_alphanumeric());
    words.filter(|word| !word.is_empty()).map(str::to_lowercase)
}
