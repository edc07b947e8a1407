//! Checks of the repository itself: imports, licences, the files of examples, and the runner of the language tests.

mod parts;

use crate::common::expectations::{Expectations, Found};
use crate::common::root;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The files of the repository with their text, without those that are built or no text.
pub(crate) fn files() -> Vec<(String, String)> {
    let mut files = Vec::new();
    collect(&root(), &mut files);
    assert!(files.len() > 100, "{} files", files.len());
    files
}

fn collect(folder: &Path, files: &mut Vec<(String, String)>) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_str().unwrap();
        if path.is_symlink() {
            continue;
        }
        if path.is_dir() {
            // `corpus` and `artifacts` hold what fuzzing left.
            if !["target", "corpus", "artifacts"].contains(&name)
                && (!name.starts_with('.') || name == ".ci")
            {
                collect(&path, files);
            }
        } else if name != ".git"
            && let Ok(text) = std::fs::read_to_string(&path)
            && !text.contains('\0')
        {
            files.push((
                crate::common::text(path.strip_prefix(root()).unwrap()),
                text,
            ));
        }
    }
}

/// The lines that break a rule, as `file:line`.
fn offences(applies: impl Fn(&str) -> bool, breaks: impl Fn(&str) -> bool) -> Vec<String> {
    let mut found = Vec::new();
    for (name, text) in files().iter().filter(|(name, _)| applies(name)) {
        for (index, line) in text.lines().enumerate().filter(|(_, line)| breaks(line)) {
            found.push(format!("{name}:{}: {line}", index + 1));
        }
    }
    found
}

/// What Cargo knows about the workspace and its dependencies.
fn metadata() -> serde_json::Value {
    let metadata = std::process::Command::new(env!("CARGO"))
        .args(["metadata", "--locked", "--format-version", "1"])
        .current_dir(root())
        .output()
        .unwrap();
    serde_json::from_slice(&metadata.stdout).unwrap()
}

fn is_rust(name: &str) -> bool {
    name.ends_with(".rs")
}

/// The folder or file right below a crate's `src` that a path belongs to.
fn top_module(path: &str) -> Option<(&str, &str)> {
    let (package, rest) = path.split_once("src/")?;
    Some((package, rest.split(['/', '.']).next()?))
}

#[test]
fn no_folder_of_a_crate_is_in_an_import_cycle() {
    let files = files();
    let mut imports: BTreeMap<(&str, &str), BTreeSet<(&str, &str)>> = BTreeMap::new();
    let mut folders = BTreeSet::new();
    for (name, text) in files.iter().filter(|(name, _)| is_rust(name)) {
        let Some(from) = top_module(name).filter(|(_, top)| !["lib", "main"].contains(top)) else {
            continue;
        };
        // How often `super::` leads from this file to the root of the crate.
        let below = name[from.0.len()..].trim_end_matches("/mod.rs");
        let up = "super::".repeat(below.matches('/').count());
        if !name.ends_with(&format!("src/{}.rs", from.1)) {
            folders.insert(from);
        }
        for line in text.lines().filter(|line| !line.trim().starts_with("//")) {
            let relative = line
                .strip_prefix("use ")
                .and_then(|path| path.strip_prefix(&up));
            for path in line.split("crate::").skip(1).chain(relative) {
                let names = match path.strip_prefix('{') {
                    Some(group) => group.split(", ").collect(),
                    None => vec![path],
                };
                let tops = names.into_iter().filter_map(|name| {
                    name.split(|c: char| !c.is_alphanumeric() && c != '_')
                        .next()
                });
                let others = tops.map(|top| (from.0, top)).filter(|to| *to != from);
                imports.entry(from).or_default().extend(others);
            }
        }
    }
    assert!(imports[&("vm/", "gate")].contains(&("vm/", "lane")));
    for folder in [("lang/", "lints"), ("servers/simplekv/rust/", "lua")] {
        assert!(folders.contains(&folder), "{folder:?}");
    }
    // The folders of a job are the stages of a record, and not layers: a plan has a part of each, and the books replay runs.
    folders.retain(|(package, _)| *package != "job/");
    folders.iter().for_each(|it| assert_no_cycle(&imports, it));
}

#[test]
fn the_stages_of_a_job_know_neither_the_other_side_nor_the_effects() {
    let is_stage = |name: &str| {
        let stages = [
            "describe",
            "read",
            "schedule",
            "write",
            "books/identity",
            "books/ledger",
        ];
        let is_in = |folder| name.starts_with(&format!("job/src/{folder}/"));
        // This makes the two copies of the bytes.
        stages.into_iter().any(is_in) && !is_in("read/intake")
    };
    let reaches_out = |line: &str| {
        let mut of_run = line.split("crate::run::").skip(1);
        let paired = [
            "sides::",
            "twice(",
            "twice_with_files(",
            "agree(",
            "guard::both",
        ];
        paired.iter().any(|name| line.contains(name))
            || of_run.any(|path| !path.starts_with("machine") && !path.starts_with("shared"))
    };
    assert!(files().iter().any(|(name, _)| is_stage(name)));
    assert_eq!(offences(is_stage, reaches_out), [""; 0]);
}

pub(crate) fn assert_no_cycle<T: Ord + std::fmt::Debug>(
    imports: &BTreeMap<T, BTreeSet<T>>,
    start: &T,
) {
    let (mut seen, mut paths) = (BTreeSet::new(), vec![vec![start]]);
    while let Some(path) = paths.pop() {
        for next in imports.get(path.last().unwrap()).into_iter().flatten() {
            assert_ne!(next, start, "a cycle: {path:?}");
            if seen.insert(next) {
                paths.push([path.as_slice(), &[next]].concat());
            }
        }
    }
}

/// What the crates of each top-level folder may import, apart from their own folder.
const LAYERS: [(&str, &[&str]); 8] = [
    ("vm", &[]),
    ("stdlib", &[]),
    ("lang", &["vm", "stdlib"]),
    ("runtime", &["vm", "lang"]),
    (
        "job",
        &["vm", "runtime/traces", "runtime/host", "runtime/console"],
    ),
    ("servers", &["vm", "runtime"]),
    ("tools", &["vm", "stdlib", "lang", "runtime", "job"]),
    ("testing", &["vm", "lang", "runtime", "job", "tools/run"]),
];

#[test]
fn crates_import_only_from_the_layers_below() {
    let metadata = metadata();
    let relative = |path: &serde_json::Value| {
        let path = Path::new(path.as_str()?).strip_prefix(root()).ok()?;
        Some(path.to_owned())
    };
    let members = metadata["workspace_members"].as_array().unwrap();
    let mut checked = BTreeSet::new();
    for package in metadata["packages"].as_array().unwrap() {
        let name = package["name"].as_str().unwrap();
        if !members.contains(&package["id"]) || ["pasc", "pasc-benches"].contains(&name) {
            continue;
        }
        let manifest = relative(&package["manifest_path"]).unwrap();
        let layer = LAYERS
            .iter()
            .find(|(folder, _)| manifest.starts_with(folder));
        let (folder, below) = layer.unwrap_or_else(|| panic!("{name} is in no layer"));
        checked.insert(folder);
        for dependency in package["dependencies"].as_array().unwrap() {
            // A crate's tests may use the layers above it.
            if dependency["kind"] != "dev"
                && let Some(used) = relative(&dependency["path"])
            {
                let is_below = below.iter().any(|allowed| used.starts_with(allowed));
                assert!(
                    is_below || used.starts_with(folder),
                    "{name} imports {used:?}"
                );
            }
        }
    }
    assert_eq!(checked.len(), LAYERS.len());
}

#[test]
fn an_embedding_application_builds_no_tls_and_no_metrics() {
    let tree = std::process::Command::new(env!("CARGO"))
        .args(
            "tree --locked -p pasc-embed --features macros --edges no-dev --prefix none".split(' '),
        )
        .current_dir(root())
        .output()
        .unwrap();
    let tree = String::from_utf8(tree.stdout).unwrap();
    let names = BTreeSet::from_iter(tree.lines().filter_map(|line| line.split(' ').next()));
    assert!(names.contains("pasc-node"), "{tree}");
    for unwanted in ["cc", "prometheus", "rustls", "x509-parser"] {
        assert!(!names.contains(unwanted), "{unwanted}");
    }
}

/// The simulator's judge sees only events, and those have no `String` for a line of a log.
#[test]
fn the_judge_reaches_neither_the_world_nor_a_log() {
    let is_judge = |name: &str| name.starts_with("tools/sim/src/judge/");
    let allowed = [
        "check", "cluster", "config", "judge", "label", "parse", "service",
    ];
    let reaches_out = |line: &str| {
        let mut paths = line.split("crate::").skip(1);
        paths.any(|path| !allowed.iter().any(|module| path.starts_with(module)))
    };
    assert_eq!(offences(is_judge, reaches_out), [""; 0]);
    let is_event = |name: &str| name == "tools/sim/src/judge/event.rs";
    assert_eq!(offences(is_event, |line| line.contains("String")), [""; 0]);
}

#[test]
fn no_file_holds_a_path_of_somebodys_machine() {
    // Put together here, so that this file does not hold them.
    let paths = ["home", "root", "work", "Users"].map(|name| format!("/{name}/"));
    let found = offences(
        |_| true,
        |line| paths.iter().any(|path| line.contains(path)),
    );
    assert_eq!(found, [""; 0]);
}

#[test]
fn every_example_has_all_its_files() {
    let index = crate::common::content("examples/README.md");
    for entry in std::fs::read_dir(root().join("examples")).unwrap() {
        let folder: PathBuf = entry.unwrap().path();
        let name = folder.file_name().unwrap().to_str().unwrap().to_owned();
        if name == "README.md" {
            continue;
        }
        assert!(
            index.contains(&format!("\n| [{name}](")),
            "examples/README.md does not list {name}"
        );
        let (program, listing) = (format!("{name}.pasc"), format!("{name}.pasc.listing"));
        for file in [&program, "README.md", "pasc.toml", &listing] {
            assert!(
                folder.join(file).is_file(),
                "examples/{name}/{file} is missing"
            );
        }
    }
}

#[test]
fn a_language_test_that_expects_nothing_or_gibberish_is_refused() {
    for source in [
        "message A {}\n",
        "// expect okay\n",
        "// expect error E0100\n",
        "// expect error E0100 at x: text\n",
        "// expect ok\n// expect error E0100 at 1: text\n",
        "// expect ok\n// output {}\n",
        "// expect ok\n// expect runtime error R01 at 1: text\n",
    ] {
        assert!(Expectations::read(source).is_err(), "{source}");
    }
}

#[test]
fn a_language_test_notices_every_difference() {
    let report = "error[E0100]: no `x`\n --> a.pasc:2:5\n  = hint: `y`\n\nerror: a.pasc: 1 error\n";
    let compare = |source: &str, report: &str| {
        let expected = Expectations::read(source).unwrap();
        let found = Found::all(report, &["error[", "warning["]);
        crate::common::expectations::compare(&expected.diagnostics, &found)
    };
    assert_eq!(compare("\n// expect error E0100 at 5: `y`", report), Ok(()));
    assert_eq!(
        compare("// expect error E0100 at 2:*: hint", report),
        Ok(())
    );
    for source in [
        "\n// expect error E0101 at 5: `y`",
        "\n// expect error E0100 at 6: `y`",
        "// expect error E0100 at 5: `y`",
        "\n// expect error E0100 at 5: `z`",
        "\n// expect error E0100 at 5: `y`\n// expect error E0100 at 6: z",
        "// expect ok",
    ] {
        assert!(compare(source, report).is_err(), "{source}");
    }
    assert!(compare("\n// expect error E0100 at 5: `y`", "").is_err());
}

#[test]
fn every_dependency_has_a_licence_that_deny_toml_allows() {
    let rules: toml::Table = crate::common::content("deny.toml").parse().unwrap();
    let allowed = rules["licenses"]["allow"].as_array().unwrap();
    let exceptions = rules["licenses"]["exceptions"].as_array().unwrap();
    let is_exception = |name| exceptions.iter().any(|one| one["crate"].as_str() == name);
    let metadata = metadata();
    let packages = metadata["packages"].as_array().unwrap();
    assert!(packages.len() > 100);
    for package in packages {
        let (name, licence) = (package["name"].as_str(), package["license"].as_str());
        let licence = licence.unwrap_or("none").replace('/', " OR ");
        let licence = licence.replace(['(', ')'], "");
        let is_allowed = |one: &str| {
            allowed
                .iter()
                .any(|known| known.as_str() == Some(one.trim()))
        };
        let mut parts = licence.split(" AND ");
        let is_fine = parts.all(|part| part.split(" OR ").any(is_allowed));
        assert!(is_fine || is_exception(name), "{name:?}: {licence}");
    }
}

/// Cargo does not look for the tests of the root package, so a file that no `mod` names would never run.
#[test]
fn every_file_with_tests_is_a_module() {
    let files = files();
    let manifest = crate::common::content("Cargo.toml");
    let has_tests = |(name, text): &&(String, String)| {
        name.starts_with("tests/") && is_rust(name) && text.contains("#[test]")
    };
    for (name, _) in files.iter().filter(has_tests) {
        let mut module = Path::new(name.trim_end_matches("/mod.rs")).with_extension("");
        if manifest.contains(&format!("path = \"{name}\"")) {
            continue;
        }
        let declaration = format!("mod {};", module.file_name().unwrap().display());
        module.pop();
        let is_parent = |path: &str| {
            ["mod.rs", "main.rs"]
                .iter()
                .any(|it| module.join(it) == Path::new(path))
        };
        let mut parents = files.iter().filter(|(path, _)| is_parent(path));
        assert!(
            parents.any(|(_, text)| text.contains(&declaration)),
            "no module declares {name}"
        );
    }
}

#[test]
fn the_core_the_service_and_backups_return_typed_errors() {
    let applies = |name: &str| {
        let folders = ["runtime/core/src/", "runtime/backup/src/"];
        folders.iter().any(|it| name.starts_with(it))
    };
    let returns_text = |line: &str| {
        line.contains("Result<") && line.contains(", String>") && !line.contains("Map<")
    };
    assert_eq!(offences(applies, returns_text), [""; 0]);
}

/// ARCHITECTURE.md says which of the two a new module belongs in.
#[test]
fn the_host_and_the_core_have_no_module_of_the_same_name() {
    let files = files();
    let modules = |package| {
        let tops = files.iter().filter_map(|(name, _)| top_module(name));
        BTreeSet::from_iter(tops.filter(|it| it.0 == package).map(|it| it.1))
    };
    assert_eq!(
        &modules("runtime/host/") & &modules("runtime/core/"),
        ["lib"].into()
    );
}

/// Git for Windows writes a text file in place of each link. So that the README's commands work in such a checkout,
/// only Python's `harness` may be a link.
#[test]
fn nothing_that_cargo_needs_is_a_link() {
    let mut folders = vec![root()];
    while let Some(folder) = folders.pop() {
        for entry in folder.read_dir().unwrap().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.starts_with('.') || ["harness", "node_modules", "target"].contains(&&*name) {
                continue;
            }
            let path = entry.path();
            assert!(!path.is_symlink(), "{}", path.display());
            folders.extend(path.is_dir().then_some(path));
        }
    }
}
