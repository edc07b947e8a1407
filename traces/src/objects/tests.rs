//! Layouts and encodings of JSON files, and what is read after an error.

use super::*;
use std::io::{BufReader, Read};

/// What a file holds: `LINE=N` for an object whose key `n` is `N`, and `LINE!` for an error. The result must not depend
/// on the encoding, on the line endings, or on the pieces in which the bytes arrive.
#[track_caller]
fn assert_read(text: &str, expected: &str) {
    let utf16 = |text: &str, unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect();
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let forms: [Vec<u8>; 5] = [
        text.into(),
        text.replace('\n', "\r").into(),
        utf16(&windows, u16::to_le_bytes),
        utf16(text, u16::to_be_bytes),
        windows.into(),
    ];
    for (form, bytes) in forms.iter().enumerate() {
        for piece in [1, 3, 4096] {
            let mut input = BufReader::with_capacity(piece, bytes.as_slice());
            let (mut objects, mut found) = (Objects::new("t"), Vec::new());
            while let Some(next) = objects.next(&mut input).transpose() {
                found.push(match next {
                    Ok(json) => format!("{}={}", objects.line(), json["n"]),
                    Err(Fault::Malformed(line, _)) => format!("{line}!"),
                    Err(Fault::Read(error)) => panic!("{error}"),
                });
            }
            let found = found.join(" ");
            assert_eq!(found, expected, "form {form}, pieces of {piece}:\n{text}");
        }
    }
}

fn first_error(bytes: impl Read) -> String {
    let (mut input, mut objects) = (BufReader::new(bytes), Objects::new("t"));
    loop {
        match objects.read(&mut input) {
            Ok(next) => assert!(next.is_some(), "no error"),
            Err(problem) => return problem.to_string(),
        }
    }
}

/// A text with `'` in place of `"`.
fn quoted(text: &str) -> String {
    text.replace('\'', "\"")
}

#[test]
fn every_layout_gives_its_objects_with_their_lines() {
    for (text, expected) in [
        ("{'n':1}\n\n  {'n':'😀]}'}", "1=1 3=\"😀]}\""),
        ("[{'n':1},{'n':2}]", "1=1 1=2"),
        ("\n[\n  {'n':1},\n  {'n':2}\n]\n", "3=1 4=2"),
        ("[{\n  'n':1\n}, {\n  'n':2\n}]", "1=1 3=2"),
        (
            "{'n':1}\n{\n  'n':2\n}{\n  'n':3\n}\n{'n':4}",
            "1=1 2=2 4=3 7=4",
        ),
        ("{\n'a':[\n{\n}\n],\n'n':1\n}\n{\n'n':2\n}", "1=1 8=2"),
        (
            "[{'n':1}]\n\u{feff}[{'n':2}]\n\u{feff}{'n':3}",
            "1=1 2=2 3=3",
        ),
        ("[ ]\n", ""),
    ] {
        assert_read(&quoted(text), expected);
    }
}

#[test]
fn a_malformed_line_takes_no_other_line_with_it() {
    for line in [
        "oops",
        "[info] started",
        "{",
        "{'n",
        "{'n':",
        "{'n':1,",
        "{'n':[",
        "{'n':[1,",
        "{'n':1},",
        "{'n':1} {'n':1}",
        "}",
    ] {
        let text = format!("{line}\n{{'n':2}}\n{line}\n{line}\n\n{{'n':6}}\n{line}");
        assert_read(&quoted(&text), "1! 2=2 3! 4! 6=6 7!");
    }
    assert_read(&quoted("{'n':1\n  {'n':2}"), "1! 2=2");
}

#[test]
fn a_malformed_object_of_several_lines_is_one_error() {
    let good = "{\n  'a': [\n    {'b': 1},\n    {'b': 2}\n  ],\n  'n': 1\n}";
    for (old, new, line) in [
        ("'a'", "a", 2),
        ("'a'", "'a", 2),
        ("1},", "1}", 4),
        ("1},", "1,", 4),
        ("2}", "2}}", 4),
        ("],", ",", 6),
        ("'n': 1", "'n': 1,", 7),
        ("\n}", "\n", 6),
    ] {
        let bad = good.replace(old, new);
        let bare = format!("{good}\n{bad}\n{good}\n");
        assert_read(&quoted(&bare), &format!("1=1 {}! 15=1", 7 + line));
        let array = format!("[\n{good},\n{bad},\n{good}").replace('\n', "\n  ") + "\n]";
        assert_read(&quoted(&array), &format!("2=1 {}! 16=1", 8 + line));
    }
}

#[test]
fn an_array_continues_after_an_error() {
    for (text, expected) in [
        ("[{'n':1},{'n':x,'a':['}']},{'n':3}]", "1=1 1! 1=3"),
        ("[{'n':1},oops,{'n':3},oops]", "1=1 1! 1=3 1!"),
        ("[\n{'n':1},\n{'n':2,\n{'n':3}\n]", "2=1 3! 4=3"),
        ("[\n{'n':1}\n{'n':2}\n]", "2=1 3! 3=2"),
        ("[{'n':1},,{'n':2},]", "1=1 1! 1=2 1!"),
        ("[\n{'n':1},\n{'n':2}\n", "2=1 3=2 3!"),
        ("[{\n  'n':[\n}, {\n  'n':2\n}]", "3! 3=2"),
    ] {
        assert_read(&quoted(text), expected);
    }
}

#[test]
fn errors_name_the_column_in_the_file() {
    let cases: [(&[u8], &str); 4] = [
        (
            b"[{}, {\"n\": x}]",
            "t:1: malformed JSON: expected value at column 12",
        ),
        (
            b"  {\n    \"n\": x\n  }",
            "t:2: malformed JSON: expected value at column 10",
        ),
        (
            b"{\n \"\xf6\": 1\n}",
            "t:2: byte 3 of the line is not UTF-8 text",
        ),
        (
            b"\xff\xfe{\0}\0\n\0{",
            "t:2: byte 1 of the line is not UTF-16 text",
        ),
    ];
    for (bytes, expected) in cases {
        let error = first_error(bytes);
        assert!(error.starts_with(expected), "{error}");
    }
}

#[test]
fn an_object_is_returned_before_the_next_line_is_read() {
    for text in ["{'n':1}\r\n", "{\n  'n':1\n}\n", "[\n  {'n':1},\n"] {
        let text = quoted(text) + "next";
        let (mut input, mut objects) = (text.as_bytes(), Objects::new("t"));
        assert!(matches!(objects.read(&mut input), Ok(Some(_))));
        assert_eq!((input, objects.is_drained()), (&b"next"[..], true));
    }
}
