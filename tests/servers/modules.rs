//! The structure of the servers' `.pasc` programs: their folders import in one direction, and each module changes only its own state.

use crate::repository::{assert_no_cycle, files};
use pasc_lang::SourceFile;
use pasc_lang::testing::{self, Extras, Joint};
use std::collections::{BTreeMap, BTreeSet};

const PROGRAMS: [&str; 3] = ["servers/paxos/", "servers/simplekv/", "servers/zookeeper/"];
const CHANGING_METHODS: [&str; 8] = [
    "add", "clear", "extend", "insert", "pop", "push", "remove", "truncate",
];

type Modules = BTreeMap<String, String>;

/// The code of each file, without comments.
fn modules() -> Modules {
    let mut modules = Modules::from_iter(files());
    modules.retain(|path, _| {
        PROGRAMS.iter().any(|it| path.starts_with(it))
            && path.ends_with(".pasc")
            && !path.contains("/tests/")
    });
    for text in modules.values_mut() {
        let lines = text.lines().map(|line| line.split("// ").next().unwrap());
        *text = Vec::from_iter(lines.filter(|line| !line.starts_with("//"))).join("\n");
    }
    modules
}

/// The paths of the files that a file uses.
fn imports(path: &str, code: &str) -> Vec<String> {
    let used = code
        .lines()
        .filter_map(|line| line.strip_prefix("use \"")?.split('"').next());
    let resolve = |relative: &str| {
        let folder = path
            .rsplitn(relative.matches("../").count() + 2, '/')
            .last()
            .unwrap();
        format!("{folder}/{}", relative.trim_start_matches(['.', '/']))
    };
    used.map(resolve).collect()
}

/// The folder of a file. A file at the top of its example stands for itself.
fn unit(path: &str) -> String {
    match path.matches('/').count() {
        2 => path.to_owned(),
        _ => path.rsplit_once('/').unwrap().0.to_owned(),
    }
}

#[test]
fn folders_import_in_one_direction() {
    let mut graph = BTreeMap::<String, BTreeSet<String>>::new();
    for (path, code) in modules() {
        let others = imports(&path, &code).into_iter().map(|it| unit(&it));
        graph
            .entry(unit(&path))
            .or_default()
            .extend(others.filter(|it| *it != unit(&path)));
    }
    assert!(graph["servers/zookeeper/server/base"].contains("servers/zookeeper/tree"));
    graph.keys().for_each(|unit| assert_no_cycle(&graph, unit));
}

fn is_in_name(c: char) -> bool {
    c.is_alphanumeric() || "_.".contains(c)
}

/// Splits code after the place that it begins with, such as `a.b[c].d`.
fn split_place(code: &str) -> (&str, &str) {
    let mut depth = 0;
    let end = code.find(|c| {
        depth += i32::from(c == '[') - i32::from(c == ']');
        depth < 0 || depth == 0 && c != ']' && !is_in_name(c)
    });
    code.split_at(end.unwrap_or(code.len()))
}

/// The function whose argument follows this code, and the position of that argument.
fn open_call(before: &str) -> Option<(&str, usize)> {
    let (mut depth, mut position) = (0, 0);
    let open = before.rfind(|c| {
        depth += i32::from(")]}".contains(c)) - i32::from("([{".contains(c));
        position += usize::from(depth == 0 && c == ',');
        depth < 0
    })?;
    let name = before[..=open]
        .strip_suffix('(')?
        .rsplit(|c| !is_in_name(c))
        .next()?;
    Some((name, position))
}

/// The lines of a module that change the state or a timer of another one.
fn foreign_changes(modules: &Modules, path: &str) -> Vec<String> {
    let code = &modules[path];
    let name = |path: &str| path.rsplit(['/', '.']).nth(1).unwrap().to_owned();
    let used = BTreeMap::from_iter(
        imports(path, code)
            .iter()
            .map(|it| (name(it), &modules[it])),
    );
    let takes_var = |(function, position): (&str, usize)| {
        let (home, function) = match function.split_once('.') {
            Some((module, function)) => (*used.get(module)?, function),
            None => (code, function),
        };
        let (_, rest) = ["fn", "proc"]
            .iter()
            .find_map(|kind| home.split_once(&format!("\n{kind} {function}(")))?;
        Some(rest.split(':').nth(position)?.contains("var "))
    };
    // A name such as `tree` can also be a local variable, but that module has no state.
    let owners = used
        .iter()
        .filter(|(_, code)| code.contains("\nstate {") || code.contains("timer "));
    let prefixes = Vec::from_iter(owners.map(|(name, _)| format!("{name}.")));
    let changes = |line: &&str| {
        let mut starts = prefixes
            .iter()
            .flat_map(|prefix| line.match_indices(prefix));
        starts.any(|(at, _)| {
            let (before, (place, after)) = (&line[..at], split_place(&line[at..]));
            let (base, last) = place.rsplit_once('.').unwrap();
            let is_changed = match after.starts_with('(') {
                true => base.contains('.') && CHANGING_METHODS.contains(&last),
                false => {
                    [" = ", " += ", " -= "]
                        .iter()
                        .any(|it| after.starts_with(it))
                        || open_call(before).and_then(takes_var) == Some(true)
                }
            };
            !before.ends_with(is_in_name)
                && (is_changed || before.ends_with(" set ") || before.ends_with(" cancel "))
        })
    };
    code.lines()
        .filter(changes)
        .map(|line| format!("{path}: {}", line.trim()))
        .collect()
}

#[test]
fn modules_change_only_their_own_state() {
    let modules = modules();
    let found = Vec::from_iter(
        modules
            .keys()
            .flat_map(|path| foreign_changes(&modules, path)),
    );
    assert!(found.is_empty(), "{}", found.join("\n"));
}

#[test]
fn each_way_to_change_another_module_is_found() {
    let changes = [
        " b.x = 1",
        " b.m[k[0]].y += 1",
        " b.m[k].push(1)",
        " cancel b.t(1)",
        " f(g(1, 2), b.x)",
    ];
    let harmless =
        "fn f(a: map<int, int>, var z: int) {}\n f(b.x, y)\n b.remove(1)\n y[b.x] = b.x == 1";
    let modules = Modules::from([
        (
            "p/a.pasc".into(),
            format!("use \"./b.pasc\"\n{harmless}\n{}", changes.join("\n")),
        ),
        ("p/b.pasc".into(), "\nstate { x: int }".into()),
    ]);
    assert_eq!(
        foreign_changes(&modules, "p/a.pasc"),
        changes.map(|it| format!("p/a.pasc:{it}"))
    );
}

/// A server takes seconds to compile. If this fails, two test files may declare the same message, or no longer compile together.
#[test]
fn the_test_files_of_a_server_share_one_build_unless_they_add_state() {
    for server in ["zookeeper", "simplekv"] {
        let folder = crate::common::root().join(format!("servers/{server}/tests"));
        let read = |name: &str| std::fs::read_to_string(folder.join(name)).ok();
        let sources = pasc_run::project::sources(&folder)
            .into_iter()
            .filter_map(|path| {
                let name = path.file_name()?.to_str()?;
                let text = read(name)?;
                let tests_server =
                    pasc_lang::used_files("", &text).first()? == &format!("../{server}.pasc");
                let is_wanted =
                    tests_server && name.ends_with("_test.pasc") && !text.contains("\nstate {");
                is_wanted.then(|| SourceFile::new(name, text).with_used_files(read))
            });
        let joints = sources.map(|it| Joint::of(&it).unwrap_or_else(|| panic!("{}", it.name)));
        let joint = joints.reduce(|mut all, one| {
            assert!(all.admits(&one));
            all.add(one);
            all
        });
        let extras = Extras {
            joint: true,
            ..Extras::default()
        };
        let checked = testing::check(&joint.unwrap().source("").unwrap(), extras);
        assert!(checked.is_ok(), "{server}: {checked:?}");
    }
}
