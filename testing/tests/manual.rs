//! The manual's examples, on the project in `tests/shop`.

#[test]
fn the_snapshots_match() {
    pasc_testing::assert_listing!("tests/shop/shop.pasc");
    pasc_testing::assert_trace!(
        "tests/shop/shop.pasc",
        "tests/shop/trace.jsonl",
        "tests/shop/expected.jsonl"
    );
}

#[test]
fn insta_gets_the_listing() {
    insta::assert_snapshot!(pasc_testing::listing!("tests/shop/shop.pasc"));
}

#[test]
fn insta_gets_the_outputs() {
    insta::assert_snapshot!(pasc_testing::outputs!(
        "tests/shop/shop.pasc",
        "tests/shop/trace.jsonl",
        "--param=fee=3"
    ));
}

#[test]
fn this_file_has_every_example_of_the_manual() {
    let without_spaces = |text: &str| text.split_whitespace().collect::<String>();
    let own = without_spaces(include_str!("manual.rs")).replace("tests/shop/", "");
    let page = include_str!("../../docs/learning/reviewing-changes.md");
    let examples = Vec::from_iter(page.lines().filter(|line| line.contains("pasc_testing::")));
    assert!(!examples.is_empty());
    for example in examples {
        assert!(own.contains(&without_spaces(example)), "{example}");
    }
}
