//! Converts between Lua values and RESP, the protocol of Redis, by Redis's rules.

use crate::lua::sandbox::{Lua, Type};

/// A table that contains itself ends here.
const MAX_DEPTH: u32 = 1000;

/// Reads RESP that the program has written. Input that ends early reads as empty lines.
pub(crate) struct Reader<'r>(pub(crate) &'r [u8]);

impl<'r> Reader<'r> {
    fn take(&mut self, size: usize) -> &'r [u8] {
        let (taken, rest) = self.0.split_at(size.min(self.0.len()));
        self.0 = rest.get(2..).unwrap_or(&[]);
        taken
    }

    /// The type of the next value, and the rest of its first line.
    fn line(&mut self) -> (u8, &'r [u8]) {
        let end = self.0.iter().position(|byte| *byte == b'\r');
        let line = self.take(end.unwrap_or(self.0.len()));
        line.split_first()
            .map_or((0, line), |(kind, rest)| (*kind, rest))
    }

    pub(crate) fn integer(&mut self) -> u64 {
        parse(self.line().1).unwrap_or(0)
    }

    pub(crate) fn bulk(&mut self) -> &'r [u8] {
        let size = self.integer();
        self.take(size as usize)
    }

    /// Pushes the next value.
    pub(crate) fn push(&mut self, lua: &Lua) {
        lua.reserve();
        let (kind, line) = self.line();
        lua.charge(20 + line.len());
        match (kind, parse::<usize>(line)) {
            (b':', _) => lua.push_number(parse(line).unwrap_or(0.0)),
            (b'$', Some(size)) => lua.push_bytes(self.take(size)),
            (b'*', Some(length)) => {
                lua.push_table(length);
                for position in 1..=length {
                    self.push(lua);
                    lua.set_item(position as i32);
                }
            }
            (b'$' | b'*', None) => lua.push_boolean(false),
            (b'#', _) => lua.push_boolean(line == b"t"),
            (b'+', _) => wrap(lua, "ok", || lua.push_bytes(line)),
            (b'-', _) => wrap(lua, "err", || lua.push_bytes(line)),
            (b',', _) => wrap(lua, "double", || {
                lua.push_number(parse(line).unwrap_or(0.0))
            }),
            (b'%', Some(count)) => wrap(lua, "map", || self.push_entries(lua, count, true)),
            (b'~', Some(count)) => wrap(lua, "set", || self.push_entries(lua, count, false)),
            (b'=', Some(size)) => wrap(lua, "verbatim_string", || {
                let text = self.take(size);
                wrap(lua, "format", || {
                    lua.push_bytes(text.get(..3).unwrap_or(&[]))
                });
                lua.push_bytes(text.get(4..).unwrap_or(&[]));
                lua.set_field("string");
            }),
            _ => lua.push_nil(),
        }
    }

    fn push_entries(&mut self, lua: &Lua, count: usize, has_values: bool) {
        lua.push_table(0);
        for _ in 0..count {
            self.push(lua);
            match has_values {
                true => self.push(lua),
                false => lua.push_boolean(true),
            }
            lua.set_entry();
        }
    }
}

pub(crate) fn parse<T: std::str::FromStr>(digits: &[u8]) -> Option<T> {
    str::from_utf8(digits).ok()?.parse().ok()
}

/// Pushes a table with one field, whose value `push` pushes.
pub(crate) fn wrap(lua: &Lua, name: &str, push: impl FnOnce()) {
    lua.push_table(0);
    push();
    lua.set_field(name);
}

pub(crate) fn write_bulk(lua: &Lua, bytes: &[u8]) {
    write!(lua, "${}\r\n", bytes.len());
    lua.write(bytes);
    lua.write(b"\r\n");
}

/// Writes text with spaces in place of line breaks, which would end a status or an error early.
pub(crate) fn write_line(lua: &Lua, text: &[u8]) {
    lua.charge(text.len());
    for (index, part) in text.split(|byte| b"\r\n".contains(byte)).enumerate() {
        if index > 0 {
            lua.write(b" ");
        }
        lua.write(part);
    }
}

/// Writes what a script has returned, for a client that speaks RESP2 or RESP3.
pub(crate) struct Reply<'l> {
    pub(crate) lua: &'l Lua,
    pub(crate) is_resp3: bool,
}

impl Reply<'_> {
    pub(crate) fn write(&self, index: i32, depth: u32) {
        let lua = self.lua;
        if depth > MAX_DEPTH || !lua.has_room() {
            return lua.write(b"-ERR reached lua stack limit\r\n");
        }
        let has_booleans = lua.settings().is_resp3;
        match lua.type_of(index) {
            Type::String => write_bulk(lua, lua.bytes(index)),
            Type::Number => write!(lua, ":{}\r\n", truncate(lua.number(index))),
            Type::Boolean if has_booleans && self.is_resp3 => {
                lua.write(if lua.is_true(index) {
                    b"#t\r\n"
                } else {
                    b"#f\r\n"
                });
            }
            Type::Boolean if lua.is_true(index) => lua.write(b":1\r\n"),
            Type::Boolean if has_booleans => lua.write(b":0\r\n"),
            Type::Table => {
                let before = lua.top();
                self.write_table(index, depth + 1);
                lua.pop(lua.top() - before);
            }
            _ => lua.write(if self.is_resp3 { b"_\r\n" } else { b"$-1\r\n" }),
        }
    }

    fn write_table(&self, table: i32, depth: u32) {
        let lua = self.lua;
        // Leaves the field on the stack if it has this type.
        let has = |name, wanted| {
            let is_found = lua.push_field(table, name) == wanted;
            lua.pop(i32::from(!is_found));
            is_found
        };
        if has("err", Type::String) {
            self.write_line(b"-", lua.bytes(-1));
        } else if has("ok", Type::String) {
            self.write_line(b"+", lua.bytes(-1));
        } else if has("double", Type::Number) {
            let room = &mut [0; 32];
            self.write_scalar(b",", lua.format_number(lua.number(-1), 17, room));
        } else if has("big_number", Type::String) {
            self.write_scalar(b"(", lua.bytes(-1));
        } else if has("verbatim_string", Type::Table) && self.write_verbatim(lua.top()) {
        } else if has("map", Type::Table) {
            self.write_entries(lua.top(), true, depth);
        } else if has("set", Type::Table) {
            self.write_entries(lua.top(), false, depth);
        } else {
            self.write_list(table, depth);
        }
    }

    fn write_line(&self, kind: &[u8], text: &[u8]) {
        self.lua.write(kind);
        write_line(self.lua, text);
        self.lua.write(b"\r\n");
    }

    /// RESP2 has only strings for these.
    fn write_scalar(&self, kind: &[u8], text: &[u8]) {
        if !self.is_resp3 {
            write!(self.lua, "${}\r\n", text.len());
        }
        self.write_line(if self.is_resp3 { kind } else { b"" }, text);
    }

    fn write_verbatim(&self, table: i32) -> bool {
        let lua = self.lua;
        if ["format", "string"].map(|name| lua.push_field(table, name)) != [Type::String; 2] {
            return false;
        }
        let (format, text) = (lua.bytes(-2), lua.bytes(-1));
        if self.is_resp3 {
            write!(lua, "={}\r\n", text.len() + 4);
            lua.write(&[0, 1, 2].map(|index| format.get(index).copied().unwrap_or(b' ')));
            for part in [b":", text, b"\r\n"] {
                lua.write(part);
            }
        } else {
            write_bulk(lua, text);
        }
        true
    }

    fn write_entries(&self, table: i32, has_values: bool, depth: u32) {
        let (lua, mut count) = (self.lua, 0);
        lua.for_each_entry(table, |_, _| count += 1);
        match (self.is_resp3, has_values) {
            (true, true) => write!(lua, "%{count}\r\n"),
            (true, false) => write!(lua, "~{count}\r\n"),
            (false, true) => write!(lua, "*{}\r\n", 2 * count),
            (false, false) => write!(lua, "*{count}\r\n"),
        }
        lua.for_each_entry(table, |key, value| {
            self.write(key, depth);
            if has_values {
                self.write(value, depth);
            }
        });
    }

    /// A list ends at its first `nil`.
    fn write_list(&self, table: i32, depth: u32) {
        let (lua, mut length) = (self.lua, 0);
        while lua.push_item(table, length + 1) != Type::Nil {
            lua.pop(1);
            length += 1;
        }
        write!(lua, "*{length}\r\n");
        for position in 1..=length {
            lua.push_item(table, position);
            self.write(lua.top(), depth);
            lua.pop(1);
        }
    }
}

/// As in Redis on x86-64, a number that does not fit becomes the smallest integer.
fn truncate(number: f64) -> i64 {
    match number < i64::MAX as f64 {
        true => number as i64,
        false => i64::MIN,
    }
}
