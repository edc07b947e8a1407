//! Tells a label such as `Closing balance` from a name such as `Total Wine`. Words only add to the evidence of a file's structure.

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

/// The label that each word is by itself, as a hash table. It is a constant, because both sides of a run read it.
static SORTS: [(&[u8], Label); SLOTS] = {
    let mut slots: [(&[u8], Label); SLOTS] = [(b"", Label::None); _];
    let lists = [
        (TOTALS, Label::Total),
        (BALANCES, Label::Balance),
        (FILLERS, Label::None),
    ];
    let mut list = 0;
    while list < lists.len() {
        let (words, label) = lists[list];
        let mut rest = words.as_bytes();
        while !rest.is_empty() {
            let mut length = 0;
            while length < rest.len() && rest[length] != b' ' {
                length += 1;
            }
            let (word, after) = rest.split_at(length);
            let mut slot = slot_of(word);
            while !slots[slot].0.is_empty() {
                slot = (slot + 1) % SLOTS;
            }
            slots[slot] = (word, label);
            rest = after.trim_ascii_start();
        }
        list += 1;
    }
    slots
};
const SLOTS: usize = 512;

const fn slot_of(word: &[u8]) -> usize {
    match word {
        [first, .., last] => (word.len() * 97 + *first as usize * 31 + *last as usize) % SLOTS,
        _ => 0,
    }
}

fn look_up(word: &[u8]) -> Option<Label> {
    let slots = (slot_of(word)..).map(|slot| SORTS[slot % SLOTS]);
    let mut taken = slots.take_while(|(known, _)| !known.is_empty());
    taken.find_map(|(known, label)| (known == word).then_some(label))
}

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
        let sorts = raw_words(cell).map(|word| sort_of(word).unwrap_or(Label::None));
        match &Vec::from_iter(sorts)[..] {
            [Label::Total | Label::Balance, ..] | [.., Label::Total] => Label::AtEdge,
            all if all.iter().any(|sort| sort.is_plain()) => Label::Inside,
            _ => Label::None,
        }
    }

    #[inline(never)]
    fn plain(cell: &str) -> Option<Label> {
        let is_formula = || cell.trim_start().starts_with(['=', '@']) && cell.contains('(');
        // `None` is a word that no label has.
        let mut sorts = raw_words(head(cell)).map(sort_of);
        let label = sorts.try_fold(Label::None, |most, sort| Some(most.max(sort?)));
        label.filter(|label| label.is_plain() && !is_formula())
    }

    /// Whether the cell says nothing else.
    pub(crate) fn is_plain(self) -> bool {
        self >= Label::Total
    }
}

/// What a label has in every file: the cell up to a date, a number or a remark.
pub fn head(cell: &str) -> &str {
    let mut bytes = cell.bytes();
    let end = bytes.position(|byte| matches!(byte, b'0'..=b'9' | b'(' | b':' | b'=' | b'\n'));
    cell[..end.unwrap_or(cell.len())].trim()
}

/// The first three bytes of each word, as [`start_of`] numbers them.
static STARTS: [bool; 1 << 15] = {
    let mut starts = [false; _];
    let (lists, mut list) = ([TOTALS, BALANCES, FILLERS], 0);
    while list < lists.len() {
        let (bytes, mut at) = (lists[list].as_bytes(), 0);
        while at + 2 < bytes.len() {
            if at == 0 || bytes[at - 1] == b' ' {
                starts[start_of(bytes[at], bytes[at + 1], bytes[at + 2])] = true;
            }
            at += 1;
        }
        list += 1;
    }
    starts
};

/// Whether [`may_be_plain`] holds for any cell with these first two bytes, as a little-endian number.
static PAIRS: [bool; 1 << 16] = {
    let mut pairs = [false; _];
    let mut start = 0;
    let mut has_pair = [false; 1 << 10];
    while start < STARTS.len() {
        has_pair[start >> 5] |= STARTS[start];
        start += 1;
    }
    let mut pair = 0;
    while pair < pairs.len() {
        let [first, second] = (pair as u16).to_le_bytes();
        pairs[pair] = !first.is_ascii_alphanumeric()
            || first.is_ascii_alphabetic() && has_pair[start_of(first, second, 0) >> 5];
        pair += 1;
    }
    pairs
};

/// A first look, which is quick enough for every column of a wide table.
#[inline(always)]
pub(super) fn may_start_label(pair: [u8; 2]) -> bool {
    PAIRS[usize::from(u16::from_le_bytes(pair))]
}

/// False for most cells that are not plain labels, by their first three bytes.
#[inline(always)]
pub(super) fn may_be_plain(cell: &[u8]) -> bool {
    let &[first, second, third, ..] = cell else {
        return false;
    };
    if first.is_ascii_alphabetic() {
        STARTS[start_of(first, second, third)]
    } else {
        !first.is_ascii_digit()
    }
}

/// Whether a cell is a plain label.
#[inline(never)]
pub(super) fn is_plain(cell: &str) -> bool {
    may_be_plain(cell.as_bytes()) && Label::plain(cell).is_some()
}

/// Whether a cell can only be an account's balance. Alone, some words also mean the rest of a price.
pub(super) fn is_account_balance(cell: &str) -> bool {
    let word = head(cell).to_lowercase();
    Label::plain(cell) == Some(Label::Balance) && !["balance", "saldo", "solde"].contains(&&*word)
}

/// The label that a word is by itself, in any case. This needs no allocation.
fn sort_of(word: &str) -> Option<Label> {
    let mut lower = [0; MAX_WORD_BYTES];
    if word.is_ascii() {
        let lower = lower.get_mut(..word.len())?;
        lower.copy_from_slice(word.as_bytes());
        lower.make_ascii_lowercase();
        return look_up(lower);
    }
    let mut length = 0;
    for char in word.chars().flat_map(char::to_lowercase) {
        length += char
            .encode_utf8(lower.get_mut(length..length + char.len_utf8())?)
            .len();
    }
    look_up(&lower[..length])
}

/// Five bits of an ASCII letter are the same in both cases.
#[inline(always)]
const fn start_of(first: u8, second: u8, third: u8) -> usize {
    (first as usize & 31) << 10 | (second as usize & 31) << 5 | third as usize & 31
}

pub(crate) fn words(cell: &str) -> impl Iterator<Item = String> {
    raw_words(cell).map(str::to_lowercase)
}

fn raw_words(cell: &str) -> impl Iterator<Item = &str> {
    let words = cell.split(|char: char| !char.is_alphanumeric());
    words.filter(|word| !word.is_empty())
}
