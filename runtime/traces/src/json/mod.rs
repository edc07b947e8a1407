//! Values of the language as JSON, by type.
//!
//! | type | JSON |
//! | --- | --- |
//! | `int` | a number without point or exponent |
//! | `duration` | its microseconds, a number without point or exponent; a string such as `"3d"` is read too |
//! | `bool` | `true`, `false` |
//! | `text`, `address` | a string |
//! | `bytes` | a string where they are UTF-8, else `{"hex": "00ff"}`; both are read |
//! | `list` | an array |
//! | `set` | an array in the order of the wire |
//! | `map` with keys `int`, `bool`, `text`, `address` | an object, its keys in the order of the wire |
//! | other maps | an array of pairs `[key, value]` in the order of the wire |
//! | record | an object with all fields in the order of declaration; those with a default may be left out |
//! | tuple | an array |
//! | `option` | `null` for none, else the value; one within another is `{"some": …}` |
//! | enum | the variant's name, or `{"Name": [values]}` if it carries some |
//!
//! Reading back what was written gives the same value. A key that occurs twice is refused, where
//! other readers take the last.

pub mod read;

pub use crate::notation::parse::parse;
pub use crate::notation::write::{Style, hex, is_decimal, quote, write, write_as, write_body};
pub use crate::notation::{describe, unhex};
pub use crate::spelling::dates::is_date;
pub use read::{
    encode_open_request, encode_request, read, read_request, read_stored, read_text,
    read_with_defaults,
};

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]
    use super::*;
    use pasc_vm::Value;
    use pasc_vm::types::{Field, Type, TypeId, TypeTable, Variant};

    /// A table with a record `R { n: int, b: bytes }` and one type built on it or on the basic ones.
    fn table(build: impl Fn(TypeId, TypeId, TypeId) -> Type) -> (TypeTable, TypeId) {
        let mut types = TypeTable::default();
        let int = types.intern(Type::Int).unwrap();
        let bytes = types.intern(Type::Bytes).unwrap();
        let field = |name: &str, ty| Field {
            name: name.to_owned(),
            ty,
        };
        let fields = vec![field("n", int), field("b", bytes)];
        let record = types
            .intern(Type::Record {
                name: "R".to_owned(),
                fields,
            })
            .unwrap();
        let ty = types.intern(build(int, bytes, record)).unwrap();
        (types, ty)
    }

    /// Writes a value, checks the text, and reads it back.
    #[track_caller]
    fn assert_written((types, ty): &(TypeTable, TypeId), value: &Value, expected: &str) {
        let mut text = String::new();
        write(types, *ty, value, &mut text);
        assert_eq!(text, expected);
        assert_eq!(
            read(types, *ty, &parse(&text).unwrap(), "v").as_ref(),
            Ok(value)
        );
    }

    #[track_caller]
    fn assert_refused((types, ty): &(TypeTable, TypeId), text: &str, expected: &str) {
        let refused = read(types, *ty, &parse(text).unwrap(), "v").unwrap_err();
        assert!(refused.contains(expected), "{refused}");
    }

    #[test]
    fn integers_keep_every_digit() {
        let int = table(|_, _, _| Type::Int);
        assert_written(&int, &Value::Int(i64::MIN), "-9223372036854775808");
        assert_written(&int, &Value::Int(i64::MAX), "9223372036854775807");
        for text in [
            "9223372036854775808",
            "1e3",
            "1.0",
            "-9223372036854775809",
            "\"1\"",
            "true",
        ] {
            assert_refused(&int, text, "v: ");
        }
    }

    #[test]
    fn bytes_are_text_where_they_are_text() {
        let bytes = table(|_, _, _| Type::Bytes);
        for (value, text) in [
            (&b""[..], "\"\""),
            (b"a\"\\\n\0", r#""a\"\\\n\u0000""#),
            ("größer".as_bytes(), "\"größer\""),
            (b"\x00\xff", "{\"hex\": \"00ff\"}"),
            (b"{\"hex\": \"00\"}", r#""{\"hex\": \"00\"}""#),
        ] {
            assert_written(&bytes, &Value::Bytes(value.to_vec()), text);
        }
        assert_refused(
            &bytes,
            r#"{"hex": "00", "x": 1}"#,
            "expected bytes, as a string or",
        );
        assert_refused(&bytes, r#"{"hex": "+1"}"#, "an even number of digits");
    }

    #[test]
    fn maps_with_keys_that_are_no_text_are_pairs() {
        let by_record = table(|int, _, record| Type::Map {
            key: record,
            value: int,
        });
        let key = |n, b: &[u8]| Value::Record(vec![Value::Int(n), Value::Bytes(b.to_vec())]);
        let entries = vec![
            (key(1, b"a"), Value::Int(5)),
            (key(1, b"\xff"), Value::Int(6)),
        ];
        let text = r#"[[{"n": 1, "b": "a"}, 5], [{"n": 1, "b": {"hex": "ff"}}, 6]]"#;
        assert_written(&by_record, &Value::Map(entries), text);
        let twice = r#"[[{"n": 1, "b": "a"}, 5], [{"b": "a", "n": 1}, 6]]"#;
        assert_refused(&by_record, twice, "occurs twice");
        assert_refused(&by_record, "[[1]]", "an array [key, value]");
        assert_refused(&by_record, "{}", "expected map<R, int>, found an object");
    }

    #[test]
    fn maps_with_keys_that_are_text_are_objects() {
        let by_int = table(|int, bytes, _| Type::Map {
            key: int,
            value: bytes,
        });
        let entry = |n| (Value::Int(n), Value::Bytes(Vec::new()));
        let entries = vec![entry(-1), entry(2), entry(10)];
        assert_written(
            &by_int,
            &Value::Map(entries.clone()),
            r#"{"-1": "", "2": "", "10": ""}"#,
        );
        let any_order = parse(r#"{"10": "", "-1": "", "2": ""}"#).unwrap();
        assert_eq!(
            read(&by_int.0, by_int.1, &any_order, "v"),
            Ok(Value::Map(entries))
        );
        for key in ["+1", "01", "-0", " 1", "", "1.0", "9223372036854775808"] {
            assert_refused(
                &by_int,
                &format!("{{\"{key}\": \"\"}}"),
                "is not a valid int",
            );
        }
    }

    #[test]
    fn lists_keep_their_order_and_sets_have_one() {
        let list = table(|int, _, _| Type::List { element: int });
        let items = vec![Value::Int(2), Value::Int(1), Value::Int(2)];
        assert_written(&list, &Value::List(items), "[2, 1, 2]");
        assert_refused(&list, "[1, true]", "v[1]: expected int, found true");
        let set = table(|int, _, _| Type::Set { element: int });
        assert_written(
            &set,
            &Value::Set(vec![Value::Int(1), Value::Int(2)]),
            "[1, 2]",
        );
        let any_order = parse("[2, 1]").unwrap();
        let expected = Value::Set(vec![Value::Int(1), Value::Int(2)]);
        assert_eq!(read(&set.0, set.1, &any_order, "v"), Ok(expected));
        assert_refused(&set, "[1, 1]", "the element 1 occurs twice");
    }

    #[test]
    fn options_tuples_and_variants_read_back_as_they_were_written() {
        let mut types = TypeTable::default();
        let [int, _, text] =
            [Type::Int, Type::Bool, Type::Text].map(|ty| types.intern(ty).unwrap());
        let option = types.intern(Type::Option { value: int }).unwrap();
        let nested = types.intern(Type::Option { value: option }).unwrap();
        let pair = types
            .intern(Type::Tuple {
                elements: vec![int, text],
            })
            .unwrap();
        let variant = |name: &str, fields: &[TypeId]| Variant {
            name: name.to_owned(),
            fields: fields.to_vec(),
        };
        let variants = vec![variant("Idle", &[]), variant("Busy", &[int, pair])];
        let name = "Work".to_owned();
        let work = types.intern(Type::Enum { name, variants }).unwrap();
        let of = |ty| (types.clone(), ty);
        let some = |value: Value| Value::Option(Some(value.into()));
        assert_written(&of(option), &some(Value::Int(3)), "3");
        assert_written(&of(option), &Value::Option(None), "null");
        assert_written(&of(nested), &some(Value::Option(None)), "{\"some\": null}");
        assert_written(&of(nested), &Value::Option(None), "null");
        let tuple = Value::Tuple(vec![Value::Int(1), Value::Text("a".to_owned())]);
        assert_written(&of(pair), &tuple, "[1, \"a\"]");
        assert_written(&of(work), &Value::Variant(0, vec![]), "\"Idle\"");
        let busy = Value::Variant(1, vec![Value::Int(2), tuple]);
        assert_written(&of(work), &busy, "{\"Busy\": [2, [1, \"a\"]]}");
    }

    #[test]
    fn values_for_people_read_back() {
        let check = |(types, ty): &(TypeTable, TypeId), value: Value| {
            let mut text = String::new();
            write_as(
                Style::People(Default::default()),
                types,
                *ty,
                &value,
                &mut text,
            );
            // A stored value loads even if it is impossible.
            let stored = crate::convert::Context::new(types, &[], crate::convert::Origin::Trace);
            assert_eq!(
                read::value(&stored, *ty, &parse(&text).unwrap(), "v"),
                Ok(value)
            );
            text
        };
        let duration = table(|_, _, _| Type::Duration);
        for (micros, text) in [
            (0, "0s"),
            (-1, "-1us"),
            (250_000, "250ms"),
            (5_400_000_000, "1h30m"),
            (-86_401_500_000, "-1d1.5s"),
            (1_896_048_000_000_000, "2030-01-31T00:00:00Z"),
            (i64::MIN, "-106751991d4h54.775808s"),
        ] {
            assert_eq!(
                check(&duration, Value::Duration(micros)),
                format!("{text:?}")
            );
        }
        for seed in 0..6400_i64 {
            let micros = seed.wrapping_mul(0x5851_f42d_4c95_7f2d) >> (seed % 64);
            check(&duration, Value::Duration(micros));
        }
        let date = table(|ty, _, _| Type::Record {
            name: "Date".to_owned(),
            fields: ["year", "month", "day"]
                .map(|name| Field {
                    name: name.to_owned(),
                    ty,
                })
                .into(),
        });
        for (fields, text) in [
            ([2030, 1, 31], r#""2030-01-31""#),
            ([1, 1, 1], r#""0001-01-01""#),
            ([2030, 2, 29], r#"{"year": 2030, "month": 2, "day": 29}"#),
            ([0, 1, 1], r#"{"year": 0, "month": 1, "day": 1}"#),
        ] {
            assert_eq!(
                check(&date, Value::Record(fields.map(Value::Int).into())),
                text
            );
        }
        check(
            &date,
            Value::Record([1, i64::MAX, i64::MIN].map(Value::Int).into()),
        );
        for text in [
            "2030-02-29",
            "2030-1-31",
            "+030-01-31",
            "2030-01-31T00:00:00Z",
        ] {
            assert_refused(&date, &format!("{text:?}"), "is not a valid date");
        }
    }

    #[test]
    fn every_character_is_escaped_as_needed_at_any_position() {
        for character in '\0'..='\u{ff}' {
            for (before, after) in
                (0..10).flat_map(|before| (0..10).map(move |after| (before, after)))
            {
                let text = format!("{}{character}{}", "a".repeat(before), "b".repeat(after));
                let mut quoted = String::new();
                quote(&text, &mut quoted);
                assert_eq!(quoted, serde_json::to_string(&text).unwrap());
            }
        }
    }

    #[test]
    fn hexadecimal_digits_come_in_pairs() {
        assert_eq!(unhex("00fF"), Some(vec![0, 255]));
        assert_eq!(unhex(""), Some(Vec::new()));
        for text in ["0", "0g", "é", "+1", " 0", "0x"] {
            assert_eq!(unhex(text), None, "{text}");
        }
        assert_eq!(hex(&[0, 10, 255]), "000aff");
    }
}
