//! The snapshots of a release's projects still pass, and still notice a change. Those in older formats are refused.

use crate::common::{Ran, assert_has, command, content, copy_folder, file, folder, root};
use std::path::Path;

const PROJECTS: &str = "tests/released/cbc99bf/projects";

/// What `pasc test` says in a folder.
#[track_caller]
fn test_in(project: &Path, options: &[&str], code: i32) -> String {
    let output = command(&["test"])
        .args(options)
        .current_dir(project)
        .output();
    let ran = Ran::of(output.unwrap());
    assert_eq!(ran.code, code, "{}: {}", project.display(), ran.err);
    ran.out + &ran.err
}

#[test]
fn the_projects_of_the_last_release_pass_as_they_are() {
    for (name, traces) in [
        ("shop", "1 trace"),
        ("orders", "1 trace"),
        ("bills", "2 traces"),
    ] {
        let project = folder(&format!("last_project_{name}"));
        copy_folder(
            &root().join("tests/released/6ff2be6/projects").join(name),
            &project,
        );
        let said = test_in(&project, &[], 0);
        assert_has(&said, &format!("{traces} passed"));
        assert_has(&said, "1 listing unchanged");
    }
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
        let test = |options: &[&str], code| test_in(&project, options, code);
        let pending = project.join("traces/march.expected.jsonl");
        if pending.exists() {
            // 0.1.4 only warned of this doubt.
            assert_has(&test(&[], 1), "`--allow pending-timer`");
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
            assert_has(&test(&[], 1), "the cause is the library");
            test(&["--accept"], 0);
        }
        let said = test(&[], 0);
        assert_has(&said, &format!("{traces} passed"));
        assert_has(&said, "1 listing unchanged");

        test(&["--accept"], 0);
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
        let said = test(&[], 1);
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
fn expected_outputs_in_format_2_are_refused_and_stay() {
    let project = folder("project_format_2");
    copy_folder(
        &root().join("tests/released/736e08d/projects/shop"),
        &project,
    );
    let saved = || std::fs::read_to_string(project.join("expected.jsonl")).unwrap();
    let before = saved();
    for options in [&[][..], &["--accept"]] {
        assert_has(&test_in(&project, options, 5), "its format is 2");
        assert_eq!(saved(), before);
    }
    let converted = before.replace("\"format\": 2", "\"format\": 3");
    file(&project, "expected.jsonl", converted);
    test_in(&project, &["--accept"], 0);
    assert_has(&test_in(&project, &[], 0), "1 trace passed");
}

#[test]
fn listings_in_old_formats_are_refused_and_stay() {
    for (release, format) in [("f147907", 2), ("836a23e", 3)] {
        let project = folder(&format!("listing_format_{format}"));
        let old = content(&format!("tests/released/{release}/format_{format}.listing"));
        let listing = file(&project, "notes.pasc.listing", &old);
        file(&project, "notes.pasc", content("tests/released/notes.pasc"));
        for options in [&[][..], &["--accept"]] {
            assert_has(
                &test_in(&project, options, 1),
                &format!("its format is {format}"),
            );
            assert_eq!(std::fs::read_to_string(&listing).unwrap(), old);
        }
    }
}
