//! Finds out whether a field holds numbers, of which type, and with which decimal mark and symbol.

use super::values::{Example, Reading, Value, Verdict, WhyText};
use pasc_job::describe::options::values::MARKS;
use pasc_traces::spelling::numbers::{
    CURRENCIES, Mark, Number, has_decimal_comma, is_side, unit_of,
};
use pasc_traces::spelling::{Spelling, Unreadable};

const MARK_OPTION: &str = "`--decimal-mark point` or `comma`";

/// The numeric types, from the narrowest.
#[derive(Clone, Copy)]
struct Fits {
    int: bool,
    decimal: bool,
    float: bool,
}

/// Signs that the separator in a field such as `776` and `1,570` stands between thousands.
///
/// No format for decimals prints both of these values, because it would drop the zeros of one and keep that of the other.
#[derive(Default)]
struct Thousands {
    has_bare_hundreds: bool,
    /// The first value that has a separator and ends in zero.
    round: Option<Example>,
    /// Set by a value such as `1570`, and by a file whose commas could well be decimal marks.
    is_doubtful: bool,
}

pub(super) struct Numbers {
    given: Spelling,
    /// In the order of preference, so `either` comes last.
    readings: Vec<Reading<Fits>>,
    /// The values that look like a number in some spelling.
    pub(super) similar: u64,
    /// The value that has ruled out the last reading.
    misfit: Option<Example>,
    /// The value that has ruled out a single mark for the whole field.
    mixed: Option<Example>,
    /// The first value that needs `--decimal-mark`.
    unclear: Option<Example>,
    /// The first value such as `1.250`, whose point a run trusts only because of the kind of file.
    trusted: Option<Example>,
    thousands: Thousands,
    shows_mark: bool,
    /// Whether a value such as `1,73%` or `7,42M` has a decimal comma, even if the field stays text.
    pub(super) has_comma_before_unit: bool,
    symbol: Option<&'static str>,
    is_percent: bool,
}

impl Numbers {
    pub(super) fn new(given: Spelling) -> Numbers {
        let marks = MARKS[..3]
            .iter()
            .filter(|(_, mark)| given.decimal_mark.is_none_or(|own| own == *mark));
        let readings = marks.map(|&(name, mark)| Reading {
            spelling: Spelling {
                decimal_mark: Some(mark),
                ..given.clone()
            },
            name,
            found: Fits {
                int: true,
                decimal: true,
                float: true,
            },
        });
        Numbers {
            readings: readings.collect(),
            given,
            similar: 0,
            misfit: None,
            mixed: None,
            unclear: None,
            trusted: None,
            thousands: Thousands::default(),
            shows_mark: false,
            has_comma_before_unit: false,
            symbol: None,
            is_percent: false,
        }
    }

    pub(super) fn add(&mut self, value: Value) {
        self.has_comma_before_unit |=
            has_decimal_comma(value.text) && !value.text.ends_with(char::is_numeric);
        if !self.readings.is_empty() {
            self.find_symbol(value.text);
            self.try_readings(value);
            self.thousands.add(value);
        }
        if self.readings.is_empty() {
            value.keep(&mut self.misfit);
        }
        if !self.readings.is_empty() || resembles_number(value.text) {
            self.similar += 1;
        }
    }

    fn find_symbol(&mut self, text: &str) {
        if !self.given.symbols.is_empty() || self.given.is_percent {
            return;
        }
        let unit = unit_of(text);
        self.symbol = CURRENCIES.into_iter().find(|symbol| Some(*symbol) == unit);
        // Earlier numbers without the sign would have another scale.
        self.is_percent = unit == Some("%") && self.similar == 0;
        let spellings = self
            .readings
            .iter_mut()
            .map(|reading| &mut reading.spelling);
        for spelling in spellings.chain([&mut self.given]) {
            spelling.symbols.extend(self.symbol.map(str::to_owned));
            spelling.is_percent = self.is_percent;
        }
    }

    fn try_readings(&mut self, value: Value) {
        let Value { raw, text, .. } = value;
        let parse = |spelling: &Spelling| {
            if raw.is_text() {
                Number::parse(text, spelling, false)
            } else {
                Number::plain(text)
            }
        };
        let trusts =
            |spelling| raw.trusts_point(false) && Number::parse(text, spelling, true).is_ok();
        match parse(&self.given) {
            Ok(number) => self.shows_mark |= raw.is_text() && number.mark.is_some(),
            Err(_) if trusts(&self.given) => {
                self.shows_mark = true;
                value.keep(&mut self.trusted);
            }
            Err(_) => value.keep(&mut self.unclear),
        }
        self.readings.retain_mut(|reading| {
            let number = parse(&reading.spelling);
            number.is_ok_and(|number| !is_code(text, &number) && reading.found.narrow(&number))
        });
        if self.given.decimal_mark.is_none() && self.best_mark() == Some(Mark::Either) {
            value.keep(&mut self.mixed);
        }
    }

    fn best_mark(&self) -> Option<Mark> {
        self.readings.first()?.spelling.decimal_mark
    }

    pub(super) fn verdict(&self, has_decimal_commas: bool) -> Verdict {
        let Some(reading) = self.readings.first() else {
            return self.explain_misfit();
        };
        let mut remark = self.mixed.as_ref().map(|number| {
            format!("has both decimal marks, from {number} on, so each value is read with its own")
        });
        let is_rival = |other: &Reading<Fits>| other.spelling.decimal_mark == Some(Mark::Comma);
        match (&self.unclear, &self.trusted) {
            _ if !self.readings[1..].iter().any(is_rival) => {}
            (Some(_), None)
                if !has_decimal_commas && let Some(round) = self.thousands.evidence() =>
            {
                remark = Some(format!(
                    "has commas between thousands, as {round} shows beside numbers without decimals"
                ));
            }
            (Some(number), _) => {
                return Verdict::blocked(number, "can be read in two ways", Some(MARK_OPTION));
            }
            (_, Some(number)) if has_decimal_commas => {
                let problem = "can be read in two ways, and other numbers have a decimal comma";
                return Verdict::blocked(number, problem, Some(MARK_OPTION));
            }
            (_, Some(_)) if let Some(round) = self.thousands.evidence() => {
                let problem = "can be read in two ways, and other values have no decimals";
                return Verdict::blocked(round, problem, Some(MARK_OPTION));
            }
            _ => {}
        }
        let ty = match reading.found {
            Fits { int: true, .. } if self.given.symbols.is_empty() || !reading.found.decimal => {
                "int"
            }
            Fits { decimal: true, .. } => "Decimal",
            _ => "float",
        };
        let has_mark = self.shows_mark || self.unclear.is_some();
        Verdict {
            symbol: self.symbol,
            is_percent: self.is_percent,
            remark,
            decimal_mark: (self.given.decimal_mark.is_none() && has_mark).then_some(reading.name),
            ..Verdict::of_type(ty)
        }
    }

    fn explain_misfit(&self) -> Verdict {
        let Some(misfit) = &self.misfit else {
            return Verdict::of_type("text");
        };
        let text = &misfit.text;
        let looks_like_code =
            |number: Number| is_code(text, &number) || number.int() == Err(Unreadable::TooLarge);
        if Number::parse(text, &self.given, true).is_ok_and(looks_like_code) {
            return Verdict::text(WhyText::Code(format!("{misfit} looks like a code")));
        }
        let Some(unit) = unit_of(text) else {
            return Verdict::misfit(misfit, "numbers");
        };
        match &self.given.symbols[..] {
            _ if is_side(unit) => {
                let problem =
                    "may have a mark of debit or credit, which the handler must turn into a sign";
                Verdict::blocked(misfit, problem, None)
            }
            _ if unit == "%" => {
                Verdict::blocked(misfit, "is a percentage, unlike other values", None)
            }
            [] => Verdict::blocked(misfit, "has a unit", Some(&format!("`--symbol '{unit}'`"))),
            known if known.iter().all(|symbol| symbol != unit) => {
                let all = known.iter().map(String::as_str).chain([unit]);
                let options = Vec::from_iter(all.map(|symbol| format!("--symbol '{symbol}'")));
                let option = format!(
                    "`{}`, if another column tells them apart",
                    options.join(" ")
                );
                Verdict::blocked(
                    misfit,
                    &format!("is not in `{}`", known.join("` or `")),
                    Some(&option),
                )
            }
            _ => Verdict::misfit(misfit, "numbers"),
        }
    }

    /// Whether a run needs `--decimal-mark` for this field, or may need it for the next file of this kind.
    pub(super) fn needs_mark(&self) -> bool {
        self.unclear.is_some() || self.best_mark() != Some(Mark::Point)
    }
}

impl Thousands {
    fn add(&mut self, value: Value) {
        let digits = value.text.trim_matches(|char: char| !char.is_ascii_digit());
        if !digits.contains([',', '.']) {
            self.has_bare_hundreds |= digits.len() == 3;
            self.is_doubtful |= digits.len() > 3;
        } else if digits.ends_with('0') {
            value.keep(&mut self.round);
        }
        self.is_doubtful |= !value.raw.trusts_point(false);
    }

    fn evidence(&self) -> Option<&Example> {
        if self.is_doubtful || !self.has_bare_hundreds {
            return None;
        }
        self.round.as_ref()
    }
}

impl Fits {
    /// Returns whether a type is left.
    fn narrow(&mut self, number: &Number) -> bool {
        self.int &= number.is_written_whole() && number.int().is_ok();
        self.decimal &= number.decimal().is_ok();
        self.float &= !number.is_written_whole() && number.float().is_ok()
            || number.int().is_ok_and(|int| int.unsigned_abs() < 1 << 53);
        self.int || self.decimal || self.float
    }
}

fn resembles_number(text: &str) -> bool {
    let spelling = Spelling {
        symbols: Vec::from_iter(unit_of(text).map(str::to_owned)),
        ..Spelling::default()
    };
    Number::parse(text, &spelling, true).err() != Some(Unreadable::NotNumber)
}

/// Whether reading a text as a number would drop something, as from `007`, `+4930123456`, `555 123 456` or `12e45`.
fn is_code(text: &str, number: &Number) -> bool {
    let is_padded = matches!(text.as_bytes(), [b'0', b'0'..=b'9', ..]);
    let is_phone = text.len() > 7
        && (text.starts_with('+') || text.contains(' ') && number.has_groups())
        && unit_of(text).is_none();
    let is_hexadecimal =
        text.contains(['e', 'E']) && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let is_address = text.matches('.').count() == 3 && !text.contains(',');
    // Banks pad their amounts to far more digits than a code such as `003.0` has.
    let is_wide_amount = number.mark.is_some() && text.len() > 7;
    is_padded && !is_wide_amount
        || is_phone && number.mark.is_none()
        || is_hexadecimal
        || is_address
}
