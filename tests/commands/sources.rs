//! Which files a program may use, and which a command opens because a file names them.

#![cfg(unix)]

use crate::common::{Ran, command, content, file, folder, pasc, text};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

const SECRET: &str = "hunter2 hunter3";

/// A project beside files that are none of its business.
fn project(name: &str) -> PathBuf {
    let outside = folder(name);
    file(&outside, "secret.pasc", SECRET);
    file(&outside, "secret.txt", SECRET);
    let project = outside.join("project");
    std::fs::create_dir_all(project.join("programs")).unwrap();
    file(&project, "Cargo.toml", "");
    file(&project, "shared.pasc", "const limit: int = 5\n");
    file(&project, "notes.txt", SECRET);
    project
}

/// A pipe that nobody writes to: whoever opens it waits.
fn pipe(path: &Path) {
    let made = Command::new("mkfifo").arg(path).status().unwrap();
    assert!(made.success());
}

#[test]
fn a_program_uses_source_files_of_its_project_alone() {
    let project = project("sources_of_a_project");
    let programs = project.join("programs");
    let absolute = text(&project.join("shared.pasc"));
    symlink("../../secret.pasc", programs.join("link.pasc")).unwrap();
    symlink("../notes.txt", programs.join("notes.pasc")).unwrap();
    symlink("../shared.pasc", programs.join("inner.pasc")).unwrap();
    pipe(&programs.join("pipe.pasc"));
    for (used, code) in [
        ("../shared.pasc", 0),
        ("./inner.pasc", 0),
        ("../../secret.pasc", 1),
        ("./../../project/../secret.pasc", 1),
        ("../notes.txt", 1),
        ("./notes.pasc", 1),
        ("./link.pasc", 1),
        ("./pipe.pasc", 1),
        ("..", 1),
        (&absolute, 1),
    ] {
        let program = file(&programs, "main.pasc", format!("use \"{used}\"\n"));
        let ran = pasc(&["check", &program]);
        assert_eq!(ran.code, code, "{used}: {}", ran.err);
        assert!(!ran.err.contains("hunter"), "{}", ran.err);
        let says = "use a `.pasc` file of this project";
        assert_eq!(ran.err.contains(says), code == 1, "{}", ran.err);
    }
}

#[test]
fn pipes_among_programs_are_passed_over() {
    let project = project("sources_and_pipes");
    pipe(&project.join("programs/pipe.pasc"));
    for command in [&["check"][..], &["test", "--accept"], &["fmt"]] {
        let ran = pasc(&[command, &[&text(&project)]].concat());
        assert_eq!(ran.code, 0, "{command:?}: {}", ran.err);
    }
}

#[test]
fn clusters_name_clusters_and_programs_alone() {
    let project = project("sources_of_a_cluster");
    pipe(&project.join("pipe.pasc"));
    pipe(&project.join("pipe.toml"));
    let process =
        |program: &str| format!("name = 'c'\n[[process]]\nname = 'p'\nprogram = '{program}'\n");
    for (cluster, says) in [
        (process("../secret.txt"), "secret.txt: not a file"),
        (process("pipe.pasc"), "pipe.pasc: not a file"),
        (
            "extends = '../secret.txt'\n".to_owned(),
            "secret.txt: not a file",
        ),
        (
            "extends = 'pipe.toml'\n".to_owned(),
            "pipe.toml: not a file",
        ),
    ] {
        let cluster = file(&project, "cluster.toml", cluster);
        let ran = pasc(&["sim", &cluster]);
        assert_eq!(ran.code, 2, "{}", ran.err);
        assert!(
            ran.err.contains(says) && !ran.err.contains("hunter"),
            "{}",
            ran.err
        );
    }
}

#[test]
fn examples_work_when_copied_out_of_any_project() {
    let copy = std::env::temp_dir().join(format!("pasc-examples-{}", std::process::id()));
    crate::common::copy_server("paxos", &copy);
    crate::common::copy_example("pbft", &copy);
    // Earlier releases had both folders side by side.
    let source = crate::common::content("examples/pbft/pbft.pasc");
    file(
        &copy,
        "pbft/pbft.pasc",
        source.replace("../../servers/", "../"),
    );
    let ran = pasc(&["check", &text(&copy.join("pbft/pbft.pasc"))]);
    file(&copy.join("pbft"), "Cargo.toml", "");
    let marked = pasc(&["check", &text(&copy.join("pbft/pbft.pasc"))]);
    std::fs::remove_dir_all(copy).unwrap();
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert_eq!(marked.code, 1);
    assert!(marked.err.contains("outside the project folder"));
}

#[test]
fn built_in_programs_are_those_of_the_examples() {
    for (name, source) in [
        ("gateway", "paxos/gateway"),
        ("zookeeper/store.pasc", "zookeeper/store"),
    ] {
        let [builtin, example] = [format!("builtin:{name}"), format!("servers/{source}.pasc")]
            .map(|program| pasc(&["disasm", &program]));
        assert_eq!(builtin.code, 0, "{}", builtin.err);
        let code = |listing: &str| listing.split_once('\n').unwrap().1.to_owned();
        assert_eq!(code(&builtin.out), code(&example.out));
    }
    let misspelt = pasc(&["disasm", "builtin:paxo"]);
    assert!(misspelt.err.contains("`paxos`"), "{}", misspelt.err);
}

#[test]
fn every_command_refuses_a_wrong_cluster_file_with_the_same_words() {
    let project = project("sources_of_wrong_clusters");
    file(&project, "p.pasc", "message Ping {}\non Ping {}\n");
    let process = |more: &str| format!("[[process]]\nname = 'p'\nprogram = 'p.pasc'\n{more}\n");
    let port = |listen: &str, process: &str| {
        format!("[[port]]\nlisten = '{listen}'\nprocess = '{process}'")
    };
    for (cluster, code, says) in [
        (process("count = 4000000000"), 2, "from 1 to 1000"),
        (process("count = 600").repeat(2), 2, "at most 1000"),
        (process("").repeat(2), 2, "two [[process]]"),
        (process("[nodes.listen]\nq = 'a:1'"), 2, "no node `q`"),
        (process("[nodes.listen]\np = 'a'"), 2, "no address with"),
        (
            process("count = 2\n[nodes]\nport = 65535"),
            2,
            "no port for",
        ),
        (process(&port("a:1", "q")), 2, "no process named `q`"),
        (process(&port("a:{n+65535}", "p")), 2, "`a:65536`"),
        (process("[network]\nloss = 2"), 2, "probability"),
        (
            process("").replace("p.pasc", "builtin:p"),
            2,
            "no such built-in",
        ),
        ("process = []".to_owned(), 2, "at least one"),
        ("[[".to_owned(), 2, "line 2"),
        ("#".repeat(1 << 20), 5, "a cluster file"),
    ] {
        let cluster = file(&project, "cluster.toml", format!("name = 'c'\n{cluster}"));
        let expected = pasc(&["sim", &cluster]).err;
        assert!(expected.contains(says), "{expected}");
        for command in [
            "check", "model", "node", "up", "status", "watch", "bench", "send",
        ] {
            let more: &[&str] = if command == "send" {
                &["p", "Ping"]
            } else {
                &[]
            };
            let ran = pasc(&[&[command, &cluster], more].concat());
            assert_eq!((ran.code, &ran.err), (code, &expected), "{command}");
        }
    }
}

#[test]
fn programs_modules_and_listings_may_be_saved_as_on_windows() {
    let project = project("sources_windows");
    let module = "// größer\nconst limit: int = 5\n";
    let source =
        "use \"./shared.pasc\"\nmessage A { n: int }\non A { reply A { n: shared.limit } }\n";
    let trace = file(
        &project,
        "t.jsonl",
        r#"{"from": "b", "type": "A", "body": {"n": 1}}"#,
    );
    let program = file(&project, "a.pasc", source);
    assert_eq!(pasc(&["listing", "--accept", &program]).code, 0);
    let listing = std::fs::read_to_string(project.join("a.pasc.listing")).unwrap();
    let forms: [fn(&str) -> Vec<u8>; 2] = [
        |text| format!("\u{feff}{}", text.replace('\n', "\r\n")).into_bytes(),
        crate::common::as_powershell_saves,
    ];
    for saved in forms {
        for (name, text) in [
            ("shared.pasc", module),
            ("a.pasc", source),
            ("a.pasc.listing", &listing),
        ] {
            file(&project, name, saved(text));
        }
        let ran = pasc(&["run", &program, "--trace", &trace]);
        assert!(ran.out.contains(r#""body": {"n": 5}"#), "{}", ran.err);
        let ran = pasc(&["listing", &program]);
        assert_eq!(ran.code, 0, "{}", ran.err);
    }
    for (module, said) in [
        (&b"\n// gr\xf6\xdfer\n"[..], "line 2: this is not UTF-8"),
        (
            &vec![b' '; (1 << 20) + 1],
            "a source file has at most 1048576 bytes",
        ),
    ] {
        file(&project, "shared.pasc", module);
        let ran = pasc(&["check", &program]);
        assert!(ran.code == 1 && ran.err.contains(said), "{}", ran.err);
    }
}

#[test]
#[ignore = "second tier: slow"]
fn a_built_in_program_is_compiled_again_only_if_its_cached_copy_is_damaged() {
    let cache = folder("cached_built_ins");
    std::fs::set_permissions(&cache, PermissionsExt::from_mode(0o700)).unwrap();
    let run = || {
        let mut pasc = command(&[
            "run",
            "builtin:simplekv/simplekv.pasc",
            "--trace",
            "servers/simplekv/trace.jsonl",
        ]);
        let ran = Ran::of(pasc.env("CACHE_DIRECTORY", &cache).output().unwrap());
        assert_eq!(
            ran.out,
            content("servers/simplekv/expected.jsonl"),
            "{}",
            ran.err
        );
        let saved = cache.read_dir().unwrap().next().unwrap().unwrap();
        (saved.path(), saved.metadata().unwrap().modified().unwrap())
    };
    let first = run();
    assert_eq!(run(), first);
    let intact = std::fs::read(&first.0).unwrap();
    let mut damaged = intact.clone();
    damaged[intact.len() / 2] ^= 1;
    std::fs::write(&first.0, damaged).unwrap();
    assert!(std::fs::read(run().0).unwrap() == intact);
}
