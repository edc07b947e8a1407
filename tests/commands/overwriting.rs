//! No command overwrites its own input or a file of another kind, and a file that is replaced keeps its permissions.

use crate::common::{Ran, assert_has, command, content, file, folder};
use pasc_console::file_kind::FileKind;
use std::fs::{Permissions, read, set_permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;

fn pasc_in(folder: &Path, args: &str) -> Ran {
    let args = Vec::from_iter(args.split(' '));
    Ran::of(command(&args).current_dir(folder).output().unwrap())
}

#[test]
fn an_output_that_is_an_input_is_refused() {
    let folder = folder("overwriting");
    for name in [
        "counter.pasc",
        "replicated.toml",
        "trace.jsonl",
        "expected.jsonl",
    ] {
        file(&folder, name, content(&format!("examples/counter/{name}")));
    }
    file(&folder, "part.pasc", "fn one() -> int { 1 }\n");
    file(
        &folder,
        "whole.pasc",
        "use \"./part.pasc\"\ntest \"one\" { assert part.one() == 1 }\n",
    );
    symlink("trace.jsonl", folder.join("link")).unwrap();
    for (args, input) in [
        (
            "sim counter.pasc --trace trace.jsonl --seed 1 --log",
            "trace.jsonl",
        ),
        ("sim replicated.toml --report", "replicated.toml"),
        ("inject counter.pasc --trace trace.jsonl --report", "link"),
        (
            "inject counter.pasc --trace trace.jsonl --html",
            "./counter.pasc",
        ),
        (
            "inject counter.pasc --trace trace.jsonl --resume",
            "trace.jsonl",
        ),
        (
            "profile counter.pasc --trace trace.jsonl --flame",
            "trace.jsonl",
        ),
        (
            "run counter.pasc --trace trace.jsonl --expect expected.jsonl --lcov",
            "expected.jsonl",
        ),
        (
            "run counter.pasc --trace trace.jsonl --accept --expect",
            "trace.jsonl",
        ),
        ("trace shrink counter.pasc trace.jsonl", "trace.jsonl"),
        (
            "trace convert --skip-malformed counter.pasc trace.jsonl",
            "trace.jsonl",
        ),
        ("dump trace.jsonl", "trace.jsonl"),
        ("build whole.pasc -o", "part.pasc"),
        ("test whole.pasc --junit", "part.pasc"),
        ("test --lcov", "counter.pasc"),
    ] {
        let before = read(folder.join(input)).unwrap();
        let ran = pasc_in(&folder, &format!("{args} {input}"));
        assert_eq!(ran.code, 2, "{args}: {}", ran.err);
        assert_has(&ran.err, "would be overwritten");
        assert_eq!(read(folder.join(input)).unwrap(), before, "{args}");
    }
}

/// Files that no output may replace.
const OTHERS: [(&str, &str); 7] = [
    ("other.pasc", "message Ping {}\n"),
    ("feb.jsonl", "{\"customer\": \"ann\", \"cents\": 5}\n"),
    ("towns.jsonl", "{\"state\": \"Ohio\", \"crc\": 5}\n"),
    ("expected_sales.csv", "customer,cents\nann,5\n"),
    ("pom.xml", "<?xml version=\"1.0\"?>\n<project/>\n"),
    ("index.html", "<!doctype html>\n<title>Shop</title>\n"),
    ("notes", "buy milk\n"),
];

#[test]
fn an_output_replaces_only_an_empty_file_or_its_own_kind() {
    let folder = folder("overwriting_kinds");
    for name in ["counter.pasc", "trace.jsonl"] {
        file(&folder, name, content(&format!("docs/first/{name}")));
    }
    file(
        &folder,
        "one.pasc",
        "message Ping {}\non start { send self, Ping {} }\non Ping {}\ntest \"one\" { assert true }\n",
    );
    file(
        &folder,
        "one.toml",
        "name = \"one\"\n[[process]]\nname = \"one\"\nprogram = \"one.pasc\"\n",
    );
    for args in [
        "test one.pasc --junit ",
        "run counter.pasc --trace trace.jsonl --lcov ",
        "run counter.pasc --trace trace.jsonl --seed 1 --accept --expect ",
        "build counter.pasc -o ",
        "trace generate counter.pasc ",
        "trace convert counter.pasc trace.jsonl ",
        "profile counter.pasc --trace trace.jsonl --report ",
        "profile counter.pasc --trace trace.jsonl --flame ",
        "inject counter.pasc --trace trace.jsonl --samples 5 --report ",
        "inject counter.pasc --trace trace.jsonl --samples 5 --html ",
        "sim one.toml --seed 1 --for 1s --report ",
        "sim one.toml --seed 1 --for 1s --log ",
        "sim one.toml --seed 1 --for 1s --chart ",
        "sim one.toml --seed 1 --for 1s --record one=",
    ] {
        for (name, text) in OTHERS {
            let path = file(&folder, name, text);
            let ran = pasc_in(&folder, &format!("{args}{name}"));
            assert!(matches!(ran.code, 2 | 5), "{args}{name}: {}", ran.err);
            assert_eq!(read(path).unwrap(), text.as_bytes(), "{args}{name}");
        }
        let own = file(&folder, "own", "");
        let writes_trace = args.starts_with("trace") || args.contains("--record ");
        for is_again in [false, true] {
            let mut ran = pasc_in(&folder, &format!("{args}own"));
            if is_again && writes_trace {
                assert_has(&ran.err, "add `--replace`");
                ran = pasc_in(&folder, &format!("{args}own --replace"));
            }
            assert_eq!(ran.code, 0, "{args}: {}", ran.err);
            assert!(!read(&own).unwrap().is_empty(), "{args}");
        }
    }
    assert_eq!(pasc_in(&folder, "test one.pasc --junit /dev/null").code, 0);
    for args in ["dump own feb.jsonl", "backup one.toml feb.jsonl"] {
        assert_has(
            &pasc_in(&folder, &format!("{args} --replace")).err,
            "would be overwritten",
        );
    }
}

#[test]
fn results_replace_a_file_that_has_only_their_fields() {
    let folder = folder("overwriting_results");
    let may_replace = |(name, text): (&str, &str)| {
        let results = FileKind::Results(&["customer", "total", "address"]);
        results
            .protect(Path::new(&file(&folder, name, text)))
            .is_ok()
    };
    assert_eq!(OTHERS.map(may_replace), [false; OTHERS.len()]);
    assert!(!may_replace((
        "results",
        "customer,total,my note\nann,1,paid\n"
    )));
    for text in [
        "customer,total,address.city,address.zip,pasc_check\n",
        "\u{feff}customer;total\r\nann;1\r\n",
        "{\"customer\": \"ann\"}\n",
        "{\"to\": \"ann\", \"type\": \"Bill\", \"body\": {}, \"crc\": 1}\n",
        "PSC1\0\0",
    ] {
        assert!(may_replace(("results", text)), "{text}");
    }
}

#[test]
fn a_replaced_file_keeps_its_permissions() {
    let folder = folder("permissions");
    for mode in [0o600, 0o664] {
        let files = ["ping.pasc", "ping.pasc.listing", "expected.jsonl"];
        for (name, text) in
            files
                .into_iter()
                .zip(["message   Ping\non Ping(m) { reply m }\n", "", ""])
        {
            set_permissions(file(&folder, name, text), Permissions::from_mode(mode)).unwrap();
        }
        file(
            &folder,
            "trace.jsonl",
            "{\"from\": \"ann\", \"type\": \"Ping\"}\n",
        );
        assert_eq!(
            [
                pasc_in(&folder, "fmt").code,
                pasc_in(&folder, "test --accept").code
            ],
            [0, 0]
        );
        for name in files {
            let found = folder.join(name).metadata().unwrap();
            assert_eq!(
                (found.permissions().mode() & 0o777, found.len() > 0),
                (mode, true),
                "{name}"
            );
        }
    }
}
