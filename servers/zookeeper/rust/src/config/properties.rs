//! A file in the syntax of `java.util.Properties`. Keys are taken out as they are used, so the rest have no effect.

use java_properties::{LineContent, PropertiesIter};
use pasc_console::exit::Failed;
use pasc_traces::bounded::Bounded;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::str::FromStr;

const MAX_BYTES: usize = 1 << 20;

pub(super) struct Properties {
    path: PathBuf,
    unused: BTreeMap<String, Property>,
    pub(super) warnings: Vec<String>,
}

pub(super) struct Property {
    pub(super) key: String,
    pub(super) value: String,
    /// The file and the line.
    place: String,
}

impl Properties {
    pub(super) fn read(path: &Path) -> Result<Properties, Failed> {
        let bytes = Bounded::open(path).and_then(|file| file.read(MAX_BYTES, "a configuration"));
        let bytes = bytes.map_err(|error| Failed::read(path.display(), &error))?;
        if bytes.contains(&0) {
            let text = "it is not a text file that Java can read; save it as UTF-8";
            return Err(Failed::in_file(path, text));
        }
        let mut properties = Properties {
            path: path.to_owned(),
            unused: BTreeMap::new(),
            warnings: Vec::new(),
        };
        for line in PropertiesIter::new(to_ascii(&bytes).as_bytes()) {
            let line = line.map_err(|error| Failed::in_file(path, error))?;
            let place = format!("{}:{}", path.display(), line.line_number());
            if let LineContent::KVPair(key, value) = line.consume_content() {
                let (key, value) = (key.trim().to_owned(), value.trim().to_owned());
                properties.insert(Property { key, value, place });
            }
        }
        Ok(properties)
    }

    fn insert(&mut self, new: Property) {
        if let Some(old) = self.unused.get(&new.key).filter(|it| it.value != new.value) {
            let warning = old.describe("has no effect, because a later line sets it again");
            self.warnings.push(warning);
        }
        self.unused.insert(new.key.clone(), new);
    }

    pub(super) fn take(&mut self, key: &str) -> Option<Property> {
        self.unused.remove(key)
    }

    pub(super) fn take_if(&mut self, is_wanted: impl Fn(&Property) -> bool) -> Vec<Property> {
        let taken = self
            .unused
            .extract_if(.., |_, property| is_wanted(property));
        taken.map(|(_, property)| property).collect()
    }

    pub(super) fn text(&mut self, key: &str) -> Option<String> {
        self.take(key).map(|property| property.value)
    }

    pub(super) fn flag(&mut self, key: &str) -> Result<Option<bool>, Failed> {
        let parse = |it: Property| {
            let flag = it.value.to_lowercase().parse();
            flag.map_err(|_| it.invalid("`true` or `false`"))
        };
        self.take(key).map(parse).transpose()
    }

    pub(super) fn number<T>(
        &mut self,
        key: &str,
        range: RangeInclusive<T>,
    ) -> Result<Option<T>, Failed>
    where
        T: FromStr + PartialOrd + Display,
    {
        let expected = format!("a number from {} to {}", range.start(), range.end());
        let parse = |it: Property| {
            let number = it.value.parse().ok().filter(|it| range.contains(it));
            number.ok_or_else(|| it.invalid(&expected))
        };
        self.take(key).map(parse).transpose()
    }

    /// A key that ZooKeeper passes on as a system property. Any other value than `true` or `false` means the default.
    pub(super) fn lenient_flag(&mut self, key: &str) -> Option<bool> {
        self.lenient(key, "`true` or `false`", |value| {
            value.to_lowercase().parse().ok()
        })
    }

    /// The same for a number. One outside the range is refused.
    pub(super) fn lenient_number(
        &mut self,
        key: &str,
        range: RangeInclusive<i64>,
    ) -> Result<Option<i64>, Failed> {
        if let Some(property) = self.unused.get_mut(key)
            && let Some(number) = decode_integer(&property.value)
        {
            property.value = number.to_string();
            return self.number(key, range);
        }
        Ok(self.lenient(key, "a number", |_| None))
    }

    fn lenient<T>(&mut self, key: &str, kind: &str, parse: fn(&str) -> Option<T>) -> Option<T> {
        let property = self.take(key)?;
        let parsed = parse(&property.value);
        if parsed.is_none() {
            let text = format!("has no effect, because its value is not {kind}");
            self.warnings.push(property.describe(text));
        }
        parsed
    }

    /// An address to listen on. For Java, an empty one is the loopback address.
    pub(super) fn host(&mut self, key: &str) -> Option<String> {
        self.text(key).map(|host| match host.is_empty() {
            true => "127.0.0.1".to_owned(),
            false => host,
        })
    }

    /// A port; 0 counts as none.
    pub(super) fn port(&mut self, key: &str) -> Result<Option<u16>, Failed> {
        Ok(self.number(key, 0..=u16::MAX)?.filter(|port| *port != 0))
    }

    pub(super) fn path(&mut self, key: &str) -> Result<Option<PathBuf>, Failed> {
        self.take(key).as_ref().map(Property::path).transpose()
    }

    pub(super) fn error(&self, problem: impl Display) -> Failed {
        Failed::in_file(&self.path, problem)
    }
}

impl Property {
    pub(super) fn describe(&self, predicate: impl Display) -> String {
        format!("{}: `{}` {predicate}", self.place, self.key.escape_debug())
    }

    pub(super) fn error(&self, predicate: impl Display) -> Failed {
        Failed::usage(self.describe(predicate))
    }

    pub(super) fn invalid(&self, expected: &str) -> Failed {
        self.error(format!("is {:?}, but must be {expected}", self.value))
    }

    /// Java takes each byte of the file for a character, even if the file is in UTF-8. So if ZooKeeper has created a
    /// directory, it has that garbled name.
    pub(super) fn path(&self) -> Result<PathBuf, Failed> {
        let bytes: Result<Vec<u8>, _> = self.value.chars().map(u8::try_from).collect();
        let intended = bytes.ok().and_then(|bytes| String::from_utf8(bytes).ok());
        let path = intended.filter(|_| !Path::new(&self.value).exists());
        std::path::absolute(path.as_ref().unwrap_or(&self.value))
            .map_err(|_| self.invalid("a path"))
    }
}

/// Like Java's `Integer.decode`, which also reads hexadecimal and octal numbers.
fn decode_integer(text: &str) -> Option<i32> {
    let (sign, digits) = text.split_at(text.starts_with(['-', '+']).into());
    let (digits, radix) = match ["0x", "0X", "#"]
        .iter()
        .find_map(|it| digits.strip_prefix(it))
    {
        Some(digits) => (digits, 16),
        None if digits.starts_with('0') => (digits, 8),
        None => (digits, 10),
    };
    i32::from_str_radix(&format!("{sign}{digits}"), radix).ok()
}

/// Drops the text of comments, in which Java interprets no escapes. Line numbers stay the same.
fn without_comments(bytes: &[u8]) -> Vec<u8> {
    let (mut kept, mut continues) = (Vec::new(), false);
    for line in bytes.chunk_by(|a, b| *a != b'\n' && (*a != b'\r' || *b == b'\n')) {
        let line = line.strip_suffix(b"\n").unwrap_or(line);
        let line = line.strip_suffix(b"\r").unwrap_or(line);
        if continues || !matches!(line.trim_ascii_start(), [b'#' | b'!', ..]) {
            continues = line.iter().rev().take_while(|it| **it == b'\\').count() % 2 == 1;
            kept.extend(line);
        }
        kept.push(b'\n');
    }
    kept
}

/// Escapes all other characters of ISO 8859-1, and ends the last line, which may have a backslash.
fn to_ascii(bytes: &[u8]) -> String {
    let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
    let mut text = String::new();
    let mut is_escaped = false;
    for byte in without_comments(bytes) {
        match byte {
            ..0x80 => text.push(byte.into()),
            _ if is_escaped => text += &format!("u{byte:04x}"),
            _ => text += &format!("\\u{byte:04x}"),
        }
        is_escaped = byte == b'\\' && !is_escaped;
    }
    text + "\n\n"
}
