//! The values of the options that describe a file, whether it is read or written.

use encoding_rs::Encoding;
use pasc_console::exit::Failed;
use pasc_traces::near::did_you_mean;
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, option};
use pasc_traces::spelling::formats::DateFormat;
use pasc_traces::spelling::numbers::Mark;
use pasc_traces::spelling::times::DateOrder;
use pasc_traces::spelling::zones::ClockChange;
use pasc_vm::Program;
use pasc_vm::types::{Type, TypeId};

pub const MARKS: [(&str, Mark); 5] = [
    ("point", Mark::Point),
    ("comma", Mark::Comma),
    ("either", Mark::Either),
    (".", Mark::Point),
    (",", Mark::Comma),
];
pub const ORDERS: [(&str, DateOrder); 3] = [
    ("dmy", DateOrder::Dmy),
    ("mdy", DateOrder::Mdy),
    ("ymd", DateOrder::Ymd),
];
pub const DELIMITERS: [(&str, u8); 6] = [
    ("comma", b','),
    ("semicolon", b';'),
    ("tab", b'\t'),
    ("bar", b'|'),
    ("space", b' '),
    ("\\t", b'\t'),
];
pub(super) const CLOCK_CHANGES: [(&str, ClockChange); 2] = [
    ("earlier", ClockChange::Earlier),
    ("later", ClockChange::Later),
];
const SECOND_NANOS: i64 = 1_000_000_000;
pub(super) const UNITS: [(&str, i64); 7] = [
    ("d", 86_400 * SECOND_NANOS),
    ("h", 3600 * SECOND_NANOS),
    ("m", 60 * SECOND_NANOS),
    ("s", SECOND_NANOS),
    ("ms", 1_000_000),
    ("us", 1000),
    ("ns", 1),
];

pub(super) fn wrong(key: &str, text: &str, expected: Phrase) -> Failed {
    let problem = phrase!("{}: expected {}, found `{text}`", option(key), expected);
    Failed::usage(problem).about(key, text)
}

/// At the end of an encoding's name, this asks for a byte order mark.
pub(super) const WITH_MARK: &str = "-bom";

pub(super) fn encoding(name: &str) -> Result<&'static Encoding, Failed> {
    let label = name
        .strip_suffix(WITH_MARK)
        .filter(|it| it.starts_with("utf"))
        .unwrap_or(name);
    let known = |label: &str| Encoding::for_label_no_replacement(label.as_bytes());
    known(label)
        .or_else(|| known(&label.replace('-', "")))
        .ok_or_else(|| {
            wrong(
                "encoding",
                name,
                "a name such as `windows-1250`, `macintosh` or `shift_jis`".into(),
            )
        })
}

pub(super) fn delimiter(text: &str) -> Result<u8, Failed> {
    match text.as_bytes() {
        [byte] if !b"\"\r\n".contains(byte) => Ok(*byte),
        _ => one_of(&DELIMITERS, text)
            .map_err(|_| wrong("delimiter", text, "one ASCII character, or `tab`".into())),
    }
}

/// The error says what was expected.
pub(super) fn date_format(text: &str) -> Result<DateFormat, Phrase> {
    DateFormat::new(text)
        .ok_or_else(|| "a format such as `%Y-%m-%d %H:%M:%S %z`, without `%Z`".into())
}

/// Refuses a name that is no field of these programs.
/// `names` pairs each field with the option that mentions it.
pub(super) fn check_fields<'n>(
    programs: &[&Program],
    names: impl IntoIterator<Item = (&'n str, &'n String)>,
) -> Result<(), Failed> {
    let known = std::cell::LazyCell::new(|| {
        Vec::from_iter(programs.iter().flat_map(|program| field_names(program)))
    });
    let Some((option, unknown)) = names.into_iter().find(|(_, name)| !known.contains(name)) else {
        return Ok(());
    };
    let hint = did_you_mean(unknown, known.iter().map(String::as_str));
    Err(Failed::usage(format!(
        "the program has no field `{unknown}`; if you have deleted the field, delete this entry too, and otherwise write the name of the program's field before `=`{hint}"
    )).about(option, &format!("{unknown}=")))
}

/// The error lists the choices.
pub(super) fn one_of<T: Copy>(choices: &[(&str, T)], text: &str) -> Result<T, Phrase> {
    let found = choices.iter().find(|(name, _)| *name == text);
    found.map(|(_, value)| *value).ok_or_else(|| {
        let names = Vec::from_iter(choices.iter().map(|(name, _)| *name)).join("`, `");
        phrase!("one of `{names}`")
    })
}

/// Each field, as `amount` and as `Payment.amount`.
fn field_names(program: &Program) -> Vec<String> {
    let mut known = Vec::new();
    for ty in (0..).map_while(|id| program.types.get(TypeId(id))) {
        if let Type::Record { name, fields } = ty {
            known.extend(
                fields
                    .iter()
                    .flat_map(|field| [field.name.clone(), format!("{name}.{}", field.name)]),
            );
        }
    }
    known
}
