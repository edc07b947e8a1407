//! The snapshots of a release's projects still pass, and still notice a change. Those in older formats are refused.

use crate::common::{Ran, assert_has, command, content, copy_folder, file, folder, root};
use std::path::Path;

const PROJECTS: &str = "tests/released/cbc99bf/projects";

/// What `pasc test` says in a folder.
#[track_caller]
fn test_in(project: &Path, option: &str, code: i32) -> String {
    let output = command(&["test", option]).current_dir(project).output();
    let ran = Ran::of(output.unwrap());
    assert_eq!(ran.code, code, "{}: {}", project.display(), ran.err);
    ran.out + &ran.err
}

/// The lines of a listing, apart from those that depend on the code of `std.date`.
fn without_dates(listing: &str) -> Vec<&str> {
    listing
        .lines()
        .filter(|line| !line.contains(" date."))
        .collect()
}

#[test]
fn released_projects_pass_unchanged_and_fail_after_an_edit() {
    for (name, traces) in [
        ("shop", "1 trace"),
        ("orders", "1 trace"),
        ("bills", "2 traces"),
    ] {
        let project = folder(&format!("project_{name}"));
        copy_folder(&root().join(PROJECTS).join(name), &project);
        let test = |option, code| test_in(&project, option, code);
        let pending = project.join("traces/march.expected.jsonl");
        if pending.exists() {
            // 0.1.4 only warned of this doubt.
            assert_has(&test("--all", 1), "`--allow pending-timer`");
            let saved = std::fs::read_to_string(&pending).unwrap();
            std::fs::write(
                pending,
                saved.replacen('[', r#"["--allow=pending-timer", "#, 1),
            )
            .unwrap();
        }
        let listing = project.join(format!("{name}.pasc.listing"));
        if name == "bills" {
            // Its listing has the digest of a function of `std.date`, which now runs natively.
            assert_has(&test("--all", 1), "the cause is the library");
            test("--accept", 0);
        }
        let said = test("--all", 0);
        assert_has(&said, &format!("{traces} passed"));
        assert_has(&said, "1 listing unchanged");

        test("--accept", 0);
        let released = |file: &str| content(&format!("{PROJECTS}/{name}/{file}"));
        let saved = |path| std::fs::read_to_string(path).unwrap();
        assert_eq!(
            saved(project.join("expected.jsonl")),
            released("expected.jsonl")
        );
        assert_eq!(
            without_dates(&saved(listing)),
            without_dates(&released(&format!("{name}.pasc.listing")))
        );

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
    let program = &format!("{PROJECTS}/bills/bills.pasc");
    assert_eq!(
        Some(without_dates(&pasc_testing::listing!(program))),
        released("bills.pasc.listing")
            .splitn(3, "---\n")
            .last()
            .map(without_dates)
    );
    for (trace, expected) in [
        ("trace.jsonl", "expected.jsonl"),
        ("traces/march.csv", "traces/march.expected.jsonl"),
    ] {
        let expected = released(expected);
        let (header, lines) = expected.split_once('\n').unwrap();
        let mut options = Vec::from_iter(header.split('"').filter(|word| word.starts_with("--")));
        // 0.1.4 only warned of this doubt.
        options.push("--allow=pending-timer");
        let folder = format!("{}/{PROJECTS}/bills", root().display());
        assert_eq!(
            pasc_testing::outputs_of(&folder, "bills.pasc", trace, &options).as_deref(),
            Ok(lines)
        );
    }
}

#[test]
fn expected_outputs_in_format_2_fail_with_the_upgrade_step_and_stay() {
    let project = folder("project_format_2");
    copy_folder(
        &root().join("tests/released/736e08d/projects/shop"),
        &project,
    );
    let saved = || std::fs::read_to_string(project.join("expected.jsonl")).unwrap();
    let before = saved();
    for option in ["--all", "--accept"] {
        assert_has(&test_in(&project, option, 5), "Convert it with pasc 0.1.4");
        assert_eq!(saved(), before);
    }
    let converted = before.replace("\"format\": 2", "\"format\": 3");
    file(&project, "expected.jsonl", converted);
    test_in(&project, "--accept", 0);
    assert_has(&test_in(&project, "--all", 0), "1 trace passed");
}

#[test]
fn old_listings_fail_with_the_upgrade_step_and_stay() {
    let convert = "`pasc test --accept` with pasc 0.1.4";
    for (old, name, advice) in [
        ("c1da7af/sum.pasc.snap", "sum.pasc.snap", convert),
        ("f147907/format_2.listing", "sum.pasc.listing", convert),
        ("836a23e/format_3.listing", "sum.pasc.listing", convert),
        (
            "736e08d/notes.pascb.listing",
            "sum.pasc.snap",
            "rename it to sum.pasc.listing",
        ),
    ] {
        let project = folder(&format!("old_listing_{}", &old[..7]));
        let old = content(&format!("tests/released/{old}"));
        let foreign = "---\nsource: tests/parser.rs\n---\ntree\n";
        let source = content("tests/released/c1da7af/sum.pasc");
        let files = [
            (name, old.as_str()),
            ("insta.pasc.snap", foreign),
            ("sum.pasc", &source),
        ];
        for (name, text) in files {
            file(&project, name, text);
        }
        for option in ["--all", "--accept"] {
            assert_has(&test_in(&project, option, 1), advice);
        }
        assert_eq!(project.read_dir().unwrap().count(), files.len());
        for (name, text) in files {
            assert_eq!(std::fs::read_to_string(project.join(name)).unwrap(), text);
        }
    }
}
