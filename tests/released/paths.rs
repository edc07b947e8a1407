//! Releases had the servers in `examples/`, and the simulator's files beside their programs. Those paths are now symbolic links.

use crate::common::{assert_has, file, folder, pasc, root, text};

const SERVERS: [&str; 3] = ["paxos", "simplekv", "zookeeper"];

/// Git for Windows, and some tools that unpack archives, write a small text file in place of each link.
fn lacks_links() -> bool {
    let lacks = !root().join("benches/harness").is_symlink();
    if lacks {
        eprintln!("skipped, because this checkout has no symbolic links");
    }
    lacks
}

/// So that the README's commands work in such a checkout, only released paths and Python's `harness` may be links.
#[test]
fn nothing_that_cargo_needs_is_a_link() {
    let mut folders = vec![root()];
    while let Some(folder) = folders.pop() {
        for entry in folder.read_dir().unwrap().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.starts_with('.')
                || ["examples", "harness", "node_modules", "target"].contains(&&*name)
            {
                continue;
            }
            let path = entry.path();
            assert!(!path.is_symlink(), "{}", path.display());
            folders.extend(path.is_dir().then_some(path));
        }
    }
}

/// The folders themselves are real. A node keeps its state in `.pasc` beside its cluster file, and git would delete that
/// state to make room for a link.
#[test]
fn the_old_folders_of_the_servers_hold_only_links_that_work() {
    if lacks_links() {
        return;
    }
    for server in SERVERS {
        let old = root().join("examples").join(server);
        assert!(!old.is_symlink());
        let entries = old.read_dir().unwrap().map(|it| it.unwrap().path());
        for link in entries.filter(|it| !it.ends_with(".pasc")) {
            let target = link.canonicalize().unwrap();
            let servers = root().join("servers").canonicalize().unwrap();
            assert!(target.starts_with(servers), "{}", link.display());
        }
    }
}

#[test]
fn an_old_folder_stands_for_all_programs_of_its_server() {
    if lacks_links() {
        return;
    }
    let [old, new] = ["examples/paxos", "servers/paxos"].map(|it| pasc(&["fmt", "--check", it]));
    assert_eq!((old.code, old.summary()), (0, new.summary()));
}

#[test]
fn only_links_into_the_mirrored_folder_are_followed() {
    let top = folder("released_mirror");
    for name in ["mirror", "real/inner", "other/inner"] {
        std::fs::create_dir_all(top.join(name)).unwrap();
        file(&top.join(name), "a.pasc", "message A {}\n");
    }
    file(&top.join("real"), "main.pasc", "message A {}\n");
    for (target, name) in [
        ("real/main.pasc", "main.pasc"),
        ("real/inner", "inner"),
        ("other/inner", "other"),
    ] {
        std::os::unix::fs::symlink(top.join(target), top.join("mirror").join(name)).unwrap();
    }
    assert_has(
        pasc(&["fmt", "--check", &text(&top.join("mirror"))]).summary(),
        "3 files",
    );
}

/// Those messages belong to the node, so a program cannot choose other names for them.
#[test]
fn a_program_that_uses_the_store_can_still_declare_messages_of_the_node() {
    let uses = "use \"./paxos/store.pasc\"\nuse \"./paxos/node.pasc\"\non Booted {}\n";
    let folder = folder("released_store");
    crate::common::copy_server("paxos", &folder);
    let ran = pasc(&["check", &file(&folder, "own.pasc", uses)]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

#[test]
fn simulator_files_work_under_their_old_names() {
    if lacks_links() {
        return;
    }
    let events = |file: &str| {
        let ran = pasc(&["sim", file, "--for", "50ms", "--log", "-"]);
        assert!(ran.out.lines().count() > 20, "{file}: {}", ran.err);
        ran.out
    };
    let expected = events("servers/paxos/tests/copies.toml");
    assert_eq!(events("examples/paxos/copies.toml"), expected);
    assert_eq!(
        events("examples/paxos/bad/phase1.toml"),
        events("servers/paxos/tests/bad/phase1.toml")
    );
}

#[test]
fn a_linked_cluster_file_prefers_a_program_beside_the_link() {
    let folder = folder("released_linked_cluster");
    let (near, far) = (folder.join("near"), folder.join("far"));
    for (folder, program) in [(&near, "near_mistake"), (&far, "far_mistake")] {
        std::fs::create_dir(folder).unwrap();
        file(folder, "p.pasc", format!("on start {{ {program}() }}\n"));
    }
    let cluster = "name = \"c\"\n[[process]]\nname = \"p\"\nprogram = \"p.pasc\"\n";
    let link = near.join("cluster.toml");
    std::os::unix::fs::symlink(file(&far, "cluster.toml", cluster), &link).unwrap();
    assert_has(&pasc(&["sim", &text(&link)]).err, "near_mistake");
    std::fs::remove_file(near.join("p.pasc")).unwrap();
    assert_has(&pasc(&["sim", &text(&link)]).err, "far_mistake");
}
