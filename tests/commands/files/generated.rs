//! Random records are written by a simple writer, and must read back as they were. Quotes, escapes and characters of several bytes fall
//! on every place in the blocks and pieces that the readers work in.

use pasc_job::read::intake::Source;
use pasc_job::read::{Files, Parser, Step};
use pasc_traces::Whose;
use pasc_traces::options::Options;
use pasc_traces::random::Random;
use pasc_vm::frame::Frame;
use pasc_vm::{Program, Value, wire};
use std::io::{self, Cursor, Read};
use std::ops::Range;
use std::sync::Arc;
use std::sync::LazyLock;

static PROGRAM: LazyLock<Program> = LazyLock::new(|| {
    let source = "record Part { name: text, count: int = 7 }
message Row { row_id: int, name: text, note: text, parts: list<Part> = [] }
on Row {}
";
    pasc_lang::compile(&pasc_lang::SourceFile::new("main.pasc", source))
        .unwrap()
        .program
});

fn one_in(count: u64, random: &mut Random) -> bool {
    random.below(count) == 0
}

fn shuffle<T>(items: &mut [T], random: &mut Random) {
    for index in 1..items.len() {
        items.swap(index, random.below(index as u64 + 1) as usize);
    }
}

fn text(random: &mut Random) -> String {
    const ORDINARY: [&str; 7] = ["a", "7", "é", "€", "😀", "a b", "thirteen_long"];
    const SPECIAL: [&str; 11] = [
        "\"", "\\", ",", ";", "|", "\t", " ", "\n", "{", "]", "\u{1}",
    ];
    let pieces = (0..random.below(9)).map(|_| {
        if one_in(8, random) {
            random.pick(&SPECIAL)
        } else {
            random.pick(&ORDINARY)
        }
    });
    pieces.collect()
}

/// A few files are longer than any buffer.
fn row_count(random: &mut Random) -> u64 {
    if one_in(200, random) {
        1500
    } else {
        1 + random.below(5)
    }
}

fn row(id: i64, name: &str, note: &str, parts: Vec<Value>) -> Value {
    Value::Record(vec![
        Value::Int(id),
        Value::Text(name.into()),
        Value::Text(note.into()),
        Value::List(parts),
    ])
}

fn cell(text: &str, delimiter: char, has_backslashes: bool, random: &mut Random) -> String {
    let needs_quotes = text.contains([delimiter, '\n'])
        || text.trim_start().starts_with('"')
        || text.trim_matches(' ') != text;
    let blanks: &[&str] = match delimiter {
        _ if !one_in(8, random) => &[""],
        '\t' => &["", " "],
        _ => &["", " ", "\t", " \t "],
    };
    let [before, after] = [random.pick(blanks), random.pick(blanks)];
    if !needs_quotes && !one_in(8, random) {
        return before.replace('\t', "") + text + &after.replace('\t', "");
    }
    let escaped = if has_backslashes {
        text.replace('\\', "\\\\").replace('"', "\\\"")
    } else {
        text.replace('"', "\"\"")
    };
    format!("{before}\"{escaped}\"{after}")
}

fn table(options: &mut Options, random: &mut Random) -> (String, Vec<Value>) {
    let delimiter = random.pick(&[',', ';', '\t', '|']);
    let has_backslashes = one_in(4, random);
    options.table.has_backslash_escapes = has_backslashes;
    let mut names = vec!["Row ID", "name", "NOTE"];
    names.extend(&["x", "größe", "z"][..random.below(4) as usize]);
    shuffle(&mut names, random);
    let mut lines = vec![names.join(&delimiter.to_string())];
    let mut rows = Vec::new();
    for _ in 0..row_count(random) {
        let id = random.word().cast_signed() >> random.below(64);
        let [name, note] = [text(random), text(random)];
        let cells = names.iter().map(|column| {
            let text = match *column {
                "Row ID" => id.to_string(),
                "name" => name.clone(),
                "NOTE" => note.clone(),
                _ => text(random),
            };
            cell(&text, delimiter, has_backslashes, random)
        });
        lines.push(Vec::from_iter(cells).join(&delimiter.to_string()));
        rows.push(row(id, &name, &note, Vec::new()));
    }
    (lines.join("\n"), rows)
}

fn string(text: &str, random: &mut Random) -> String {
    let chars = text.chars().map(|char| match char {
        _ if char < ' ' || one_in(20, random) => {
            let mut units = [0; 2];
            let units = char.encode_utf16(&mut units).iter();
            units.map(|unit| format!("\\u{unit:04x}")).collect()
        }
        '"' | '\\' => format!("\\{char}"),
        _ => char.to_string(),
    });
    format!("\"{}\"", String::from_iter(chars))
}

/// It also gets members that the program does not declare.
fn object(mut members: Vec<(&str, String)>, depth: u64, random: &mut Random) -> String {
    for key in ["x", "größe", "a key with a \" in it"] {
        let value = match random.below(12) {
            0 => string(&text(random), random),
            1 => random
                .pick(&["null", "-0.5E+3", "[]", "[true, [false]]"])
                .to_owned(),
            2 if depth < 3 => object(vec![("name", "1".to_owned())], depth + 1, random),
            _ => continue,
        };
        members.push((key, value));
    }
    shuffle(&mut members, random);
    let gap = random.pick(&["", "", " ", "\n\t"]);
    let members = members
        .iter()
        .map(|(key, value)| format!("{gap}{}{gap}:{gap}{value}", string(key, random)));
    format!("{{{}{gap}}}", Vec::from_iter(members).join(","))
}

fn part(random: &mut Random) -> (String, Value) {
    let name = text(random);
    let count = random.pick(&[7, -20]);
    let mut members = vec![("name", string(&name, random))];
    if count != 7 {
        members.push(("Count", count.to_string()));
    }
    let value = Value::Record(vec![Value::Text(name), Value::Int(count)]);
    (object(members, 1, random), value)
}

fn events(_: &mut Options, random: &mut Random) -> (String, Vec<Value>) {
    let mut objects = Vec::new();
    let mut rows = Vec::new();
    for _ in 0..row_count(random) {
        let id = random.word().cast_signed() >> random.below(64);
        let [name, note] = [text(random), text(random)];
        let (written, parts): (Vec<_>, Vec<_>) = (0..random.below(3)).map(|_| part(random)).unzip();
        let mut members = vec![
            (random.pick(&["row_id", "rowId"]), id.to_string()),
            ("name", string(&name, random)),
            ("note", string(&note, random)),
        ];
        let list = format!("[{}]", written.join(" ,"));
        match random.below(4) {
            0 if parts.is_empty() => {}
            1 => members.push(("parts", string(&list, random))),
            _ => members.push(("parts", list)),
        }
        objects.push(object(members, 0, random));
        rows.push(row(id, &name, &note, parts));
    }
    let text = match random.pick(&["\n", "", ","]) {
        "," => format!("[{}]", objects.join(",")),
        separator => objects.join(separator),
    };
    (text, rows)
}

/// Gives at most this many bytes at a time.
struct Pieces(Cursor<Vec<u8>>, u64);

impl Source for Pieces {}

impl Read for Pieces {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        (&mut self.0).take(self.1).read(buffer)
    }
}

fn read(text: String, options: Options, piece_bytes: u64) -> Result<Vec<Value>, String> {
    let mut files = Files::new(["-".into()], options);
    files.open = Arc::new(move |_| {
        let bytes = Cursor::new(text.clone().into());
        Ok(Box::new(Pieces(bytes, piece_bytes)))
    });
    let whose = Whose {
        program: &PROGRAM,
        own: "p",
    };
    let mut parser = Parser::open(files, vec![whose]).map_err(|why| why.to_string())?;
    let mut rows = Vec::new();
    while let Step::Record(_, record) = parser.step().map_err(|why| why.to_string())? {
        let body = Frame::parse(&record.frame).unwrap().body;
        rows.push(wire::decode_value(&PROGRAM.types, PROGRAM.messages[0].record, body).unwrap());
    }
    Ok(rows)
}

fn assert_read_back(seeds: Range<u64>) {
    for seed in seeds {
        let random = &mut Random(seed);
        let mut options = Options {
            message: Some("Row".to_owned()),
            ..Options::default()
        };
        let write = if seed % 2 == 0 { table } else { events };
        let (text, rows) = write(&mut options, random);
        let text = text + random.pick(&["", "\n"]);
        let text = text.replace('\n', random.pick(&["\n", "\n", "\r\n"]));
        let piece_bytes = random.pick(&[1, 5, 17, 100, u64::MAX, u64::MAX]);
        let found = read(text.clone(), options, piece_bytes);
        assert_eq!(found, Ok(rows), "seed {seed}:\n{text}");
    }
}

#[test]
fn generated_files_read_back() {
    assert_read_back(0..600);
}

#[test]
#[ignore = "second tier: slow"]
fn many_generated_files_read_back() {
    assert_read_back(600..20_000);
}
