//! The reference of instructions is generated from the machine's tables.

use crate::{content, path};
use pasc_run::snapshots::{difference, listing::reference};

const PAGE: &str = "docs/reference/instructions.md";
const REGENERATE: &str = "PASC_ACCEPT=1 cargo test -p pasc-testing --test listing reference";

#[test]
fn the_reference_is_up_to_date() {
    let page = reference::page();
    if std::env::var_os("PASC_ACCEPT").is_some_and(|value| value == "1") {
        std::fs::write(path(PAGE), &page).unwrap();
    }
    let saved = content(PAGE);
    let [saved, page] = [&saved, &page].map(|text| Vec::from_iter(text.lines()));
    if let Some(difference) = difference::between(&saved, &page, 1, false) {
        panic!("{PAGE} is out of date; run `{REGENERATE}`\n{difference}");
    }
}
