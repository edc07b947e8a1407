//! Times in files: `"150us"`, `"20ms"`, `"3s"`.

use pasc_traces::spelling::times;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;

/// A length of time in microseconds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Span(pub u64);

/// The units that are written. Every earlier release reads them.
const UNITS: [(&str, u64); 4] = [
    ("us", 1),
    ("ms", 1_000),
    ("s", 1_000_000),
    ("m", 60_000_000),
];

impl Span {
    /// All are shorter. Far enough from the end of time that sums of them cannot overflow.
    pub const LIMIT: u64 = 1 << 56;

    /// Reads a time such as `20ms`. The error is a sentence.
    pub fn parse(text: &str) -> Result<Span, String> {
        times::span(text.trim())
            .and_then(|micros| u64::try_from(micros).ok())
            .filter(|micros| *micros < Span::LIMIT)
            .map(Span)
            .ok_or_else(|| {
                format!("invalid time `{text}`; write a number and one of the units us, ms, s, m, h and d, as in \"20ms\" or \"1h30m\"")
            })
    }
}

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fits = |(_, factor): &&(&str, u64)| self.0.is_multiple_of(*factor);
        let (unit, factor) = UNITS.iter().rev().find(fits).unwrap_or(&UNITS[0]);
        write!(f, "{}{unit}", self.0 / factor)
    }
}

impl<'de> Deserialize<'de> for Span {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Span, D::Error> {
        let text = String::deserialize(from)?;
        Span::parse(&text).map_err(serde::de::Error::custom)
    }
}

impl Serialize for Span {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn times_read_back_as_they_were_written() {
        for (text, micros) in [
            ("0us", 0),
            ("150us", 150),
            ("20ms", 20_000),
            ("3s", 3_000_000),
            ("2m", 120_000_000),
            ("007 ms ", 7000),
            ("1.5s", 1_500_000),
            ("1d1h30m", 91_800_000_000),
            ("0:01:30", 90_000_000),
            ("72057594037927935us", Span::LIMIT - 1),
        ] {
            assert_eq!(Span::parse(text), Ok(Span(micros)));
            assert_eq!(Span::parse(&Span(micros).to_string()), Ok(Span(micros)));
        }
        for text in [
            "",
            "5",
            "ms",
            "-5ms",
            "5 years",
            "99999999999999999999s",
            "18446744073709551s",
        ] {
            assert!(Span::parse(text).is_err(), "{text}");
        }
    }
}
