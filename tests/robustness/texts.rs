//! Damaged times and listings.

use super::corpus::Corpus;
use super::dice::Dice;
use super::mutate;
use super::tally::Tally;
use pasc_run::snapshots::difference::Style;
use pasc_run::snapshots::listing::{self, Library};
use pasc_traces::json;
use pasc_vm::Value;
use pasc_vm::types::{Type, TypeTable};

const TIMES: [&str; 6] = [
    "2030-01-31T08:00:00.25+02:00",
    "1969-12-31 23:59:60Z",
    "0001-02-28",
    "-3d 1h30m 1.5s",
    "999ms 1000us 1000000000ns",
    "18446744073709551615s 307445734561825860m",
];

/// A time or duration is refused, or is one that other text after it would spoil.
pub(crate) fn time(_: &Corpus, dice: &mut Dice, tally: &mut Tally) {
    let mut types = TypeTable::default();
    let ty = types.intern(Type::Duration).expect("a table has room");
    let pick = |dice: &mut Dice| *dice.pick(&TIMES).unwrap_or(&"");
    let mut text = pick(dice).to_owned();
    for _ in 0..dice.below(3) {
        mutate::text(&mut text, pick(dice), dice);
    }
    let mut bytes = text.into_bytes();
    if dice.one_in(2) {
        mutate::bytes(&mut bytes, dice);
    }
    let text = String::from_utf8_lossy(&bytes);
    let read = |text: &str| json::read(&types, ty, &text.into(), "time");
    match read(&text) {
        Ok(Value::Duration(_)) => {
            tally.count("times read");
            assert!(read(&format!("{text}?")).is_err(), "{text}");
        }
        _ => tally.count("times refused"),
    }
}

/// A listing matches its program, whatever the source holds, and a damaged one is a difference or an error.
pub(crate) fn listing(corpus: &Corpus, dice: &mut Dice, tally: &mut Tally) {
    let mut program = corpus.program(dice).program().clone();
    let mut source = std::mem::take(&mut program.debug.source_text).into_bytes();
    // Literals and comments can hold any character. These replacements leave every span where it is.
    for _ in 0..dice.below(20) {
        let at = dice.below(source.len().max(1) as u64) as usize;
        if let Some(byte) = source.get_mut(at).filter(|it| it.is_ascii_alphanumeric()) {
            *byte = *dice.pick(b"\0\t\r\x1b\"';:|- ").unwrap_or(&0);
        }
    }
    program.debug.source_text = String::from_utf8_lossy(&source).into_owned();
    let library = *dice
        .pick(&[Library::Code, Library::Digests])
        .unwrap_or(&Library::Code);
    let now = listing::text(&program, library);
    let mut file = listing::file(
        dice.pick(&["a.pasc", "a---", "a\n.pasc"]).unwrap_or(&""),
        &program,
        library,
    );
    let decoded = pasc_traces::text::decode(file.as_bytes())
        .expect("a listing is text")
        .0;
    assert_eq!(
        listing::compare(&decoded, &program, Style::short(false)),
        Ok(None),
        "what was written is read"
    );
    for _ in 0..=dice.below(4) {
        mutate::text(&mut file, &now, dice);
    }
    tally.count(
        match listing::compare(&file, &program, Style::short(false)) {
            Ok(_) => "listings compared",
            Err(_) => "listings refused",
        },
    );
}
