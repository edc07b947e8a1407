//! `--changes` reads only what an input has written, and misses nothing.

use super::Project;
use crate::common::folder;
use pasc_lang::SourceFile;
use pasc_vm::frame::{self, Header};
use pasc_vm::mirror::{Difference, Mirror, Step};
use pasc_vm::process::Mode;
use pasc_vm::{Hardened, Input, Options, Plain, Process, Value};

const EDITS: &str = include_str!("changes.pasc");

/// Sends a program its only message again and again, and shows `check` what a mirror of the whole state has found.
fn follow<M: Mode>(
    source: &str,
    inputs: u64,
    mut check: impl FnMut(&mut Process<M>, Vec<Difference>),
) {
    let program = pasc_lang::compile(&SourceFile::new("edits.pasc", source))
        .unwrap()
        .program;
    let mut process = Process::<M>::start(&program, &Options::new("edits", [1, 2])).unwrap();
    let mut mirror = Mirror::new(Vec::new());
    for number in 1..=inputs {
        let differences = mirror.update(&mut process).unwrap();
        check(&mut process, differences);
        let header = Header {
            fingerprint: program.types.fingerprint(program.messages[0].record),
            incarnation: 0,
            number,
            sender: b"ann",
            destination: b"edits",
        };
        let frame = frame::build(&header, &[]).unwrap();
        process.handle(&Input::new(number, 0, &frame)).unwrap();
    }
    assert_eq!(process.statistics().handled, inputs);
}

/// Replaces the old value at a path by the new one.
fn apply(value: &mut Value, path: &[Step], [old, new]: [Option<Value>; 2]) {
    let inner = match (value, path) {
        (value, []) => return assert_eq!(Some(std::mem::replace(value, new.unwrap())), old),
        (Value::List(items), [Step::Slice(start)]) => {
            let (Some(Value::List(old)), Some(Value::List(new))) = (old, new) else {
                panic!("a slice is a list")
            };
            return assert_eq!(
                Vec::from_iter(items.splice(*start..start + old.len(), new)),
                old
            );
        }
        (Value::Set(items), [Step::Key(key)]) => {
            assert_eq!(items.contains(key), old.is_some());
            items.retain(|item| item != key);
            items.extend(new.map(|_| key.clone()));
            return items.sort();
        }
        (Value::Map(entries), [Step::Key(key), rest @ ..]) => {
            match entries.binary_search_by(|(known, _)| known.cmp(key)) {
                Err(index) if old.is_none() => {
                    return entries.insert(index, (key.clone(), new.unwrap()));
                }
                Ok(index) if rest.is_empty() && new.is_none() => {
                    return assert_eq!(Some(entries.remove(index).1), old);
                }
                found => &mut entries[found.unwrap()].1,
            }
        }
        (Value::Option(Some(content)), _) => content,
        (
            Value::Record(parts)
            | Value::Tuple(parts)
            | Value::List(parts)
            | Value::Variant(_, parts),
            [
                Step::Field(index) | Step::Index(index) | Step::Payload { index, .. },
                ..,
            ],
        ) => &mut parts[*index],
        (value, path) => panic!("{value:?} has no {path:?}"),
    };
    apply(inner, &path[1..], [old, new]);
}

#[test]
fn the_differences_of_random_edits_add_up_to_the_state() {
    let mut copy = None;
    follow::<Hardened>(EDITS, 800, |process, differences| {
        for Difference { path, values } in differences {
            match &mut copy {
                Some(copy) => apply(copy, &path, values),
                None => [_, copy] = values,
            }
        }
        assert_eq!(
            copy,
            Mirror::new(Vec::new()).update(process).unwrap()[0].values[1]
        );
    });
}

#[test]
fn twice_the_inputs_give_about_twice_the_differences() {
    let source = "message Add {}
        state { n: int = 0, spent: map<text, int>, seen: ordered_set<int>, queue: list<int>, nested: list<map<int, list<int>>> = [{1: []}] }
        timer due(int)
        on timer due(_) {}
        on Add {
            n += 1
            spent[\"{n}\"] = n
            seen.insert(-n)
            queue.extend([n, -n, n])
            if n > 100 { queue.remove(0) }
            nested[0][1].push(n)
            set due(n) in 1h
        }";
    let [few, many] = [1000, 2000].map(|inputs| {
        let mut bytes = 0;
        follow::<Plain>(source, inputs, |_, differences| {
            for difference in differences {
                bytes += format!("{:?}", difference.values).len();
            }
        });
        bytes
    });
    assert!(many < few * 5 / 2, "{few} and {many}");
}

#[test]
fn a_path_has_the_same_changes_as_an_expression() {
    let project = Project(folder("changes_paths"));
    project.write("edits.pasc", EDITS);
    project.write(
        "trace.jsonl",
        &"{\"from\": \"ann\", \"type\": \"Edit\"}\n".repeat(300),
    );
    let changes = |path: &str| {
        project.expect(
            &format!("run edits.pasc --trace trace.jsonl --changes {path}"),
            0,
        )
    };
    for path in [
        "accounts",
        "accounts[\"key1\"].history",
        "prices",
        "seen",
        "tables[1]",
        "numbers[7]",
    ] {
        let expression = format!("({path})");
        let found = changes(path);
        assert!(found.lines().count() > 10, "{found}");
        assert_eq!(found, changes(&expression).replace(&expression, path));
    }
}
