//! The snapshots of a release's projects still pass, and still notice a change.

use crate::common::{Ran, assert_has, command, content, copy_folder, file, folder, root};

const PROJECTS: &str = "tests/released/736e08d/projects";

#[test]
fn released_projects_pass_unchanged_and_fail_after_an_edit() {
    for (name, traces) in [
        ("shop", "1 trace"),
        ("orders", "1 trace"),
        ("bills", "2 traces"),
    ] {
        let project = folder(&format!("project_{name}"));
        copy_folder(&root().join(PROJECTS).join(name), &project);
        let test = |option, code| {
            let ran = Ran::of(
                command(&["test", option])
                    .current_dir(&project)
                    .output()
                    .unwrap(),
            );
            assert_eq!(ran.code, code, "{name}: {}", ran.err);
            ran.out + &ran.err
        };
        let said = test("--all", 0);
        assert_has(&said, &format!("{traces} passed"));
        assert_has(&said, "1 listing unchanged");

        test("--accept", 0);
        let released = |file: &str| content(&format!("{PROJECTS}/{name}/{file}"));
        for snapshot in ["expected.jsonl", &format!("{name}.pasc.listing")] {
            assert_eq!(
                std::fs::read_to_string(project.join(snapshot)).unwrap(),
                released(snapshot)
            );
        }

        let program = format!("{name}.pasc");
        file(&project, &program, released(&program).replace(" +", " -"));
        let said = test("--all", 1);
        assert_has(&said, "the run differs from");
        assert_has(&said, "changed: `on ");
    }
}

#[test]
fn the_macros_return_the_texts_of_the_release() {
    let released = |name: &str| content(&format!("{PROJECTS}/bills/{name}"));
    let program = &format!("{PROJECTS}/bills/bills.pascb");
    assert_eq!(
        Some(pasc_testing::listing!(program).as_str()),
        released("bills.pasc.listing").splitn(3, "---\n").last()
    );
    for (trace, expected) in [
        ("trace.jsonl", "expected.jsonl"),
        ("traces/march.csv", "traces/march.expected.jsonl"),
    ] {
        let expected = released(expected);
        let (header, lines) = expected.split_once('\n').unwrap();
        let options = Vec::from_iter(header.split('"').filter(|word| word.starts_with("--")));
        let folder = format!("{}/{PROJECTS}/bills", root().display());
        assert_eq!(
            pasc_testing::outputs_of(&folder, "bills.pasc", trace, &options).as_deref(),
            Ok(lines)
        );
    }
}
