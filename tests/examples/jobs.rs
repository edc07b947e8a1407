//! Every example is an ordinary project.

use crate::common::{
    Ran, command, content, copy_folder, examples_with, folder, home, in_home, root,
};
use std::path::Path;

fn must(folder: &Path, args: &[&str]) -> Ran {
    let ran = Ran::of(command(args).current_dir(folder).output().unwrap());
    assert_eq!(ran.code, 0, "{}: {}", folder.display(), ran.err);
    ran
}

#[test]
fn a_bare_test_checks_the_tests_the_traces_and_the_listing() {
    for name in examples_with("pasc.toml") {
        let said = must(&root().join(home(&name)), &["test"]).err;
        for part in [
            format!("ok {name}.pasc: \"").as_str(),
            "ok tests/",
            if name == "parts" {
                "2 listings unchanged"
            } else {
                "1 listing unchanged"
            },
        ] {
            assert!(said.contains(part), "{name}: {said}");
        }
    }
}

#[test]
fn a_bare_run_gives_the_tables_in_the_readme() {
    for name in examples_with("pasc.toml") {
        let job = content(&in_home(&name, "pasc.toml"));
        let has_state = job.contains("\nstate = ");
        // Other examples can use modules outside their folder.
        let mut copy = root().join(home(&name));
        if has_state || job.contains("\n[output.") {
            let original = std::mem::replace(&mut copy, folder(&format!("example_job_{name}")));
            copy_folder(&original, &copy);
        }
        let first_run: &[&str] = if has_state {
            &["run", "--new-state"]
        } else {
            &["run"]
        };
        let mut texts = vec![must(&copy, first_run).out];
        texts.extend(
            copy.read_dir()
                .unwrap()
                .flat_map(|entry| std::fs::read_to_string(entry?.path())),
        );
        for rest in content(&in_home(&name, "README.md"))
            .split("```csv\n")
            .skip(1)
        {
            let table = rest.split("```").next().unwrap();
            assert!(texts.iter().any(|text| text == table), "{name}: {table}");
        }
    }
}
