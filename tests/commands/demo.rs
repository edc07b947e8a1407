//! `pasc demo`: the story that it tells is true, and it leaves the terminal as it was.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use crate::common::{pasc, root};
use std::process::{Command, Stdio};

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_flipped_bit_reaches_a_customer_only_without_protection() {
    let ran = pasc(&["demo", "--script", "kcf"]);
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
    let assert_story = |title: &str, story: &[&str]| {
        let lines = ran.out.lines().filter(|line| line.starts_with(title));
        let told = lines.collect::<Vec<_>>().join("\n");
        let mut rest = told.as_str();
        for text in story {
            let after = rest.split_once(text).map(|(_, after)| after);
            rest = after.unwrap_or_else(|| panic!("no `{text}` where it belongs: {told}"));
        }
    };
    let flip = "A bit flips in server";
    let wrong = "$90,471.25  WRONG";
    assert_story(
        "without protection",
        &[
            "crashes.",
            "loses its network",
            flip,
            wrong,
            "$10,471.25",
            "No server notices.",
        ],
    );
    assert_story(
        "protected by pasc",
        &[
            "crashes.",
            "loses its network",
            flip,
            "notices, repairs the bit",
            "$10,471.25  correct",
        ],
    );
    assert!(ran.err.contains("protected by pasc: 0 of "), "{}", ran.err);
}

#[test]
#[ignore = "second tier: needs `script`"]
fn the_terminal_is_restored_at_the_end() {
    let demo = format!(
        "stty cols 80 rows 24; timeout --foreground 8 {} demo",
        crate::common::executable()
    );
    let output = Command::new("script")
        .args(["--quiet", "--command", &demo, "/dev/null"])
        .current_dir(root())
        .env("TERM", "xterm")
        .stdin(Stdio::null())
        .output()
        .expect("`script` of util-linux runs");
    let shown = String::from_utf8_lossy(&output.stdout);
    let (view, after) = shown
        .split_once("\x1b[?1049l")
        .unwrap_or_else(|| panic!("the view was not left: {shown}"));
    assert!(view.contains("without protection"), "{view}");
    assert!(after.contains("answers were wrong"), "{after}");
}

#[test]
fn without_a_terminal_the_demo_says_what_to_do() {
    let ran = pasc(&["demo"]);
    assert_eq!(ran.code, 2);
    assert!(ran.err.contains("`pasc demo --script f`"), "{}", ran.err);
}
