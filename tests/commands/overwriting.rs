//! No command overwrites its own input, and a file that is replaced keeps its permissions.

use crate::common::{Ran, assert_has, command, content, file, folder};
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
        ("sim replicated.toml --json", "replicated.toml"),
        ("inject counter.pasc --trace trace.jsonl --json", "link"),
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
        // `--lcov` refuses these files by their names already.
        let is_lcov = args.ends_with("--lcov");
        assert_has(
            &ran.err,
            if is_lcov {
                "name a file for the report"
            } else {
                "would be overwritten"
            },
        );
        assert_eq!(read(folder.join(input)).unwrap(), before, "{args}");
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
