//! Random handlers that copy, change and iterate, against a model that clones every
//! value: nothing may alias, whatever the compiler leaves uncopied.

mod generator;
mod model;
mod program;

use generator::Generator;
use model::Model;
use pasc_lang::SourceFile;
use pasc_vm::Value;
use pasc_vm::process::Lockstep;

use program::{Map, Record, source};

use crate::runner::go;
use crate::support::{self, assert_formatting_changes_nothing, cases};

fn map_value(map: &Map) -> Value {
    let entries = map
        .iter()
        .map(|(key, text)| (Value::Int(*key), Value::Text(text.clone())));
    Value::Map(entries.collect())
}

fn record_value(record: &Record) -> Value {
    Value::Record(vec![Value::Text(record.t.clone()), map_value(&record.m)])
}

#[test]
fn random_handlers_do_to_values_what_the_model_does() {
    for seed in 1..=cases(200, 1500) {
        let mut generator = Generator::new(seed);
        let count = 4 + generator.pick(14);
        let statements = generator.statements(count);

        let mut model = Model::start();
        statements.iter().for_each(|statement| model.run(statement));

        let mut lets = [0; 3];
        let body: Vec<String> = statements
            .iter()
            .map(|statement| source(statement, &mut lets))
            .collect();
        // What the handler's own variables hold at the end is kept in the state too.
        let mut results = Vec::new();
        let mut fields = vec![
            ("sa".to_string(), map_value(&model.maps[0])),
            ("sb".to_string(), map_value(&model.maps[1])),
            ("sr".to_string(), record_value(&model.records[1])),
            ("st".to_string(), Value::Text(model.texts[1].clone())),
        ];
        let mut keep = |name: String, ty: &str, value: Value| {
            results.push((format!("end_{name} = {name}"), format!("end_{name}: {ty}")));
            fields.push((format!("end_{name}"), value));
        };
        keep("vm".into(), "map<int, text>", map_value(&model.maps[2]));
        keep("vt".into(), "text", Value::Text(model.texts[0].clone()));
        for (n, value) in model.let_texts.iter().enumerate() {
            keep(format!("lt{n}"), "text", Value::Text(value.clone()));
        }
        for (n, value) in model.let_maps.iter().enumerate() {
            keep(format!("lm{n}"), "map<int, text>", map_value(value));
        }
        let empty = "R { t: \"\", m: {} }";
        keep("vr".into(), "R", record_value(&model.records[0]));
        for (n, value) in model.let_records.iter().enumerate() {
            keep(format!("lr{n}"), "R", record_value(value));
        }
        let declared: Vec<String> = results
            .iter()
            .map(|(_, field)| match field.strip_suffix(": R") {
                Some(name) => format!("    {name}: R = {empty}"),
                None => format!("    {field}"),
            })
            .collect();
        let kept: Vec<&str> = results
            .iter()
            .map(|(statement, _)| statement.as_str())
            .collect();
        let program = format!(
            "param flag: bool = true
param empty: map<int, text> = {{}}
record R {{ t: text, m: map<int, text> }}
message Go {{}}
state {{
    sa: map<int, text> = {{1: \"one\", 2: \"two\"}}
    sb: map<int, text>
    sr: R = R {{ t: \"start\", m: {{3: \"three\"}} }}
    st: text
{}
}}
on Go {{
    var vm = sa
    var vr = sr
    var vt = st
{}
{}
}}
",
            declared.join("\n"),
            body.join("\n"),
            kept.join("\n")
        );
        let source = SourceFile::new("model.pasc", program);
        let program = support::program(&source);
        assert_formatting_changes_nothing(&source, &program);
        let (ended, state) = go::<Lockstep>(&program);
        assert_eq!(ended, Ok(()), "seed {seed}\n{}", source.text);
        for ((name, expected), found) in fields.iter().zip(&state) {
            assert_eq!(found, expected, "seed {seed}, `{name}`\n{}", source.text);
        }
        assert_eq!(state.len(), fields.len());
    }
}
