//! The file of expected outputs: its options, its formats, and damage to it.

use super::{Project, RUN, deposit, show};
use crate::common::{assert_has, text};

fn accepted(name: &str) -> (Project, String) {
    let project = Project::bank(name, &[deposit("ann", 30), show("ann")]);
    project.accept(" --param fee=3");
    let saved = project.read("expected.jsonl");
    (project, saved)
}

fn in_rust(project: &Project) -> Result<(), String> {
    pasc_testing::check_trace(
        &text(&project.0),
        "bank.pasc",
        "trace.jsonl",
        "expected.jsonl",
    )
}

#[test]
fn only_an_exact_file_gives_its_options_to_a_run_and_to_the_macro() {
    let (project, saved) = accepted("files_options");
    project.expect(RUN, 0);
    project.expect(&format!("{RUN} --invariants"), 0);
    assert_has(
        &project.expect(&format!("{RUN} --param fee=4"), 1),
        "recorded with other options: --param=fee=3",
    );
    assert_eq!(in_rust(&project), Ok(()));
    project.accept("");
    assert_eq!(project.read("expected.jsonl"), saved);

    let reply = |cents| {
        format!(
            "{{\"options\": [\"--param=fee=3\"]}}\n{{\"to\": \"ann\", \"type\": \"Balance\", \"body\": {{\"cents\": {cents}}}}}\n"
        )
    };
    project.write("expected.jsonl", &reply(30));
    project.expect(RUN, 0);
    assert_eq!(in_rust(&project), Ok(()));
    project.write("expected.jsonl", &reply(27));
    assert_has(
        &in_rust(&project).unwrap_err(),
        "the first difference shows at trace.jsonl:2",
    );
    project.expect("test trace.jsonl", 0);
    project.expect("test trace.jsonl --accept", 0);
    assert_eq!(project.read("expected.jsonl"), saved);
}

#[test]
fn accepting_replaces_a_damaged_file_and_keeps_its_options() {
    let (project, saved) = accepted("files_damaged");
    let conflict = format!("<<<<<<< ours\n{saved}=======\n{saved}>>>>>>> theirs\n");
    for damaged in [
        &conflict,
        &saved[..saved.len() - 9],
        &saved.replace("\n{\"to\"", "\n=======\n{\"to\""),
    ] {
        for accept in [&format!("{RUN} --accept"), "test --accept trace.jsonl"] {
            project.write("expected.jsonl", damaged);
            assert_has(&project.expect(RUN, 5), "`--accept`");
            project.expect(accept, 0);
            assert_eq!(project.read("expected.jsonl"), saved);
        }
    }
}

#[test]
fn accepting_asks_for_options_that_are_lost() {
    let (project, saved) = accepted("files_lost");
    let conflict = format!(
        "<<<<<<< ours\n{saved}=======\n{}>>>>>>> theirs\n",
        saved.replace("fee=3", "fee=4")
    );
    for damaged in [&conflict, &saved[9..], saved.split_once('\n').unwrap().1] {
        project.write("expected.jsonl", damaged);
        for accept in [&format!("{RUN} --accept"), "test --accept trace.jsonl"] {
            assert_has(&project.expect(accept, 5), "give the options again");
            assert_eq!(project.read("expected.jsonl"), damaged);
        }
        project.accept(" --param fee=3");
        assert_eq!(project.read("expected.jsonl"), saved);
    }
}

#[test]
fn accepting_spares_a_newer_format_and_a_file_of_another_kind() {
    let (project, _) = accepted("files_newer");
    let newer = "{\"format\": 99, \"options\": [\"--unknown\"]}\n";
    project.write("expected.jsonl", newer);
    for command in [
        RUN,
        &format!("{RUN} --accept --seed 1"),
        "test --accept trace.jsonl",
    ] {
        assert_has(&project.expect(command, 5), "use a newer pasc");
    }
    assert_eq!(project.read("expected.jsonl"), newer);

    let newer = "---\nsource: bank.pasc\ndescription: pasc listing, format 99\n---\n";
    project.write("bank.pasc.listing", newer);
    assert_has(&project.expect("listing --accept", 1), "use a newer pasc");
    assert_eq!(project.read("bank.pasc.listing"), newer);

    project.write("notes.csv", "a,b\n1,2\n");
    project.expect(
        "run bank.pasc --trace trace.jsonl --expect notes.csv --accept --seed 1",
        5,
    );
    assert_eq!(project.read("notes.csv"), "a,b\n1,2\n");
}

#[test]
fn an_exact_file_passes_in_any_layout_but_not_when_it_is_cut_short() {
    let (project, saved) = accepted("files_layout");
    for text in [
        saved.replace('\n', "\r\n"),
        saved.replace("\": ", "\":\n  "),
        format!("\u{feff}{}", saved.trim_end()),
    ] {
        project.write("expected.jsonl", &text);
        assert!(!project.expect(RUN, 0).contains("note"));
    }
    for lines in 1..saved.lines().count() {
        project.write(
            "expected.jsonl",
            &String::from_iter(saved.split_inclusive('\n').take(lines)),
        );
        project.expect(RUN, 1);
    }
}

#[test]
fn insta_gets_the_texts_of_the_files() {
    let (project, saved) = accepted("files_insta");
    project.expect("listing --accept", 0);
    let folder = text(&project.0);
    let outputs = pasc_testing::outputs_of(&folder, "bank.pasc", "trace.jsonl", &["--param=fee=3"]);
    assert_eq!(outputs.as_deref(), Ok(saved.split_once('\n').unwrap().1));
    let listing = pasc_testing::listing_of(&folder, "bank.pasc").unwrap();
    assert!(listing.contains("on Show") && project.read("bank.pasc.listing").ends_with(&listing));
    let broken = pasc_testing::outputs_of(&folder, "bank.pasc", "trace.jsonl", &["--param=fee=99"]);
    assert_has(&broken.unwrap_err(), "nobody is in debt");
    insta::assert_snapshot!(pasc_testing::outputs!(
        "docs/first/counter.pasc",
        "docs/first/trace.jsonl"
    ));
}

#[test]
fn a_given_option_replaces_only_its_own_setting() {
    let (project, _) = accepted("files_merged");
    for (given, recorded) in [
        (" --seed 5", r#"["--param=fee=3", "--seed=5"]"#),
        (" --param fee=4", r#"["--param=fee=4", "--seed=5"]"#),
        (" --seed 0 --until 1", r#"["--param=fee=4", "--until=1"]"#),
    ] {
        project.accept(given);
        assert_has(&project.read("expected.jsonl"), recorded);
    }
    assert_has(
        &project.expect("test trace.jsonl", 0),
        "later inputs are not checked",
    );
}
