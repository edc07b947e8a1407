use super::*;
use pasc_traces::random::{Random, Values};
use pasc_traces::records::members::Members;
use pasc_vm::Value;
use pasc_vm::types::{Field, Type};

fn record(types: &mut TypeTable, name: &str, fields: &[(&str, TypeId)]) -> TypeId {
    let fields = fields.iter().map(|&(name, ty)| Field {
        name: name.to_owned(),
        ty,
    });
    let record = Type::Record {
        name: name.to_owned(),
        fields: fields.collect(),
    };
    types.intern(record).expect("a valid type")
}

const CSV: Lines = Lines::Csv {
    escapes_formulas: true,
    escapes_quotes: true,
};

fn line(writer: &mut MessageWriter, body: &[u8]) -> String {
    let frame = Frame {
        fingerprint: 0,
        incarnation: 0,
        number: 0,
        sender: "a",
        destination: "b",
        body,
        crc: 7,
    };
    let mut out = Vec::new();
    writer.push(&frame, &mut out);
    String::from_utf8(out).expect("a line is text")
}

#[test]
fn places_pad_and_never_round() {
    let mut types = TypeTable::default();
    let [int, float, duration] =
        [Type::Int, Type::Float, Type::Duration].map(|ty| types.intern(ty).expect("a valid type"));
    let decimal = record(&mut types, "Decimal", &[("whole", int), ("fraction", int)]);
    let fields = [
        ("net", decimal),
        ("vat", decimal),
        ("rate", float),
        ("count", int),
        ("took", duration),
    ];
    let bill = record(&mut types, "Bill", &fields);
    let print = |looks: Looks, rate: f64| {
        let words = [
            -10,
            0,
            0,
            125 * 10_i64.pow(15),
            rate.to_bits().cast_signed(),
            7,
            90_000_000,
        ];
        let body = words.map(i64::to_le_bytes).concat();
        let [object, row] = [Lines::Bodies, CSV]
            .map(|lines| line(&mut MessageWriter::new(&types, bill, lines, &looks), &body));
        let members = Members::parse(&object).expect("valid JSON").0;
        let values = Vec::from_iter(members.iter().flat_map(|member| member.value.text()));
        assert_eq!(values.join(",") + "\n", row);
        row
    };
    let looks = |field: &str| Looks {
        places: vec![(Some(field.to_owned()), 4), (None, 2)],
        ..Looks::default()
    };
    assert_eq!(print(Looks::default(), 0.5), "-10,0.125,0.5,7,1m30s\n");
    assert_eq!(
        print(looks("Other.vat"), 0.5),
        "-10.00,0.125,0.50,7,1m30s\n"
    );
    assert_eq!(
        print(looks("Bill.vat"), 1e300),
        "-10.00,0.1250,1e300,7,1m30s\n"
    );
    assert_eq!(
        print(looks("net"), f64::INFINITY),
        "-10.0000,0.125,inf,7,1m30s\n"
    );
}

/// A message with every form of a plan, also inside lists and options.
fn any_message(types: &mut TypeTable) -> TypeId {
    let simple = [
        Type::Int,
        Type::Float,
        Type::Duration,
        Type::Text,
        Type::Bool,
        Type::Bytes,
    ];
    let mut all = Vec::from(simple.map(|ty| types.intern(ty).expect("a valid type")));
    let int = all[0];
    all.push(record(
        types,
        "Decimal",
        &[("whole", int), ("fraction", int)],
    ));
    all.push(record(
        types,
        "Date",
        &[("year", int), ("month", int), ("day", int)],
    ));
    all.push(record(
        types,
        "Line",
        &[("net", all[6]), ("rate", all[1]), ("name", all[3])],
    ));
    all.push(record(types, "Nothing", &[]));
    for ty in all.clone() {
        let option = types
            .intern(Type::Option { value: ty })
            .expect("a valid type");
        let others = [
            Type::Option { value: option },
            Type::List { element: option },
        ];
        all.push(option);
        all.extend(others.map(|ty| types.intern(ty).expect("a valid type")));
    }
    let names = Vec::from_iter((0..all.len()).map(|index| format!("field_{index}")));
    record(
        types,
        "All",
        &Vec::from_iter(names.iter().map(String::as_str).zip(all)),
    )
}

#[test]
fn a_plan_writes_what_the_general_writer_does() {
    let mut types = TypeTable::default();
    let message = any_message(&mut types);
    let values = Values {
        types: &types,
        addresses: &[],
    };
    let mut random = Random(1);
    for durations in [Durations::Length, Durations::Time, Durations::Micros] {
        let looks = Looks {
            durations,
            places: vec![
                (Some("net".to_owned()), 3),
                (Some("field_24".to_owned()), 18),
            ],
            ..Looks::default()
        };
        let all_lines = [
            Lines::Messages { names_sender: true },
            Lines::Bodies,
            Lines::Csv {
                escapes_formulas: false,
                escapes_quotes: false,
            },
        ];
        let mut writers = all_lines.map(|lines| MessageWriter::new(&types, message, lines, &looks));
        for _ in 0..50 {
            let mut body = Vec::new();
            pasc_vm::wire::encode_value(
                &types,
                message,
                &values.of(message, &mut random),
                &mut body,
            )
            .expect("it has the type");
            let general = |style, places| {
                let mut json = String::new();
                write_first(
                    style,
                    places,
                    &mut Forms::default(),
                    &types,
                    message,
                    Cursor(&body),
                    &mut json,
                )
                .expect("it has the type");
                json
            };
            let plain = general(Style::Plain, Places::default());
            let object = general(looks.style(), Places::new(&looks.places));
            let expected = [
                format!(
                    "{{\"from\": \"a\", \"to\": \"b\", \"type\": \"All\", \"body\": {plain}, \"crc\": 7}}\n"
                ),
                format!("{object}\n"),
                row_of(&object),
            ];
            // The second time, the dates are those of the line before.
            for _ in 0..2 {
                assert_eq!(
                    writers.each_mut().map(|writer| line(writer, &body)),
                    expected
                );
            }
            assert_eq!(line(&mut writers[1], &body[..body.len() - 1]), "");
        }
    }
}

fn row_of(object: &str) -> String {
    let members = Members::parse(object).expect("valid JSON").0;
    let cells = members.iter().map(|member| {
        let text = member.value.text().expect("valid JSON");
        if member.value.is_null() {
            String::new()
        } else if text.contains([',', ';', '\t', '|', '"', '\n', '\r'])
            || text.trim_matches(' ') != text
            || text.starts_with('\u{feff}')
            || members.len() == 1 && text.trim().is_empty()
        {
            format!("\"{}\"", text.replace('"', "\"\""))
        } else {
            text.into_owned()
        }
    });
    Vec::from_iter(cells).join(",") + "\n"
}

#[test]
fn any_character_at_any_place_gets_the_quotes_that_it_needs() {
    let mut types = TypeTable::default();
    let text = types.intern(Type::Text).expect("a valid type");
    let note = record(&mut types, "Note", &[("text", text)]);
    let mut writers = [
        Lines::Bodies,
        Lines::Csv {
            escapes_formulas: false,
            escapes_quotes: false,
        },
    ]
    .map(|lines| MessageWriter::new(&types, note, lines, &Looks::default()));
    for character in ('\0'..='\u{a0}').chain(['\u{feff}']) {
        for (before, after) in (0..10).flat_map(|before| (0..10).map(move |after| (before, after)))
        {
            let text = format!("{}{character}{}", "a".repeat(before), "b".repeat(after));
            let object = format!("{{\"text\": {}}}", serde_json::Value::from(&*text));
            let mut body = Vec::new();
            pasc_traces::notation::body::push_value(&Value::Text(text), &mut body);
            assert_eq!(
                writers.each_mut().map(|writer| line(writer, &body)),
                [format!("{object}\n"), row_of(&object)]
            );
        }
    }
}
