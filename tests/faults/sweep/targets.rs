//! Finds the instructions that only one side executes. On two cores each side has its own thread, and callgrind counts by thread.

use crate::scenarios::Stage;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::Arc;

/// Either side can flush stdout, but it then does so for both.
const STDOUT: &str = "pasc_console::out";

/// The function of each instruction, by its address in the binary.
pub(crate) type Instructions = BTreeMap<u64, Arc<str>>;

/// `reset` puts the files back after a run.
pub(crate) fn one_sided(
    stage: &Stage,
    has_two_cores: bool,
    mut reset: impl FnMut(),
) -> Instructions {
    let [first, second] = executed(stage, true);
    reset();
    assert!(
        second.len() > first.len() / 2,
        "the second side has no thread"
    );
    let mut all = first.clone();
    if has_two_cores {
        all.extend(second.clone());
    } else {
        [all, _] = executed(stage, false);
        reset();
    }
    let is_paired = |address| first.contains_key(&address) && second.contains_key(&address);
    all.retain(|address, function| !is_paired(*address) || function.contains(STDOUT));
    all
}

/// The instructions of the two busiest threads.
fn executed(stage: &Stage, has_two_cores: bool) -> [Instructions; 2] {
    let profile = stage.root.path().join(format!("profile-{has_two_cores}"));
    let mut command = stage.command(Path::new("valgrind"));
    command.args([
        "--tool=callgrind",
        "--separate-threads=yes",
        "--fair-sched=yes",
        "--dump-instr=yes",
    ]);
    command.args([
        "--dump-line=no",
        "--compress-pos=no",
        "--compress-strings=no",
    ]);
    command
        .arg(format!("--callgrind-out-file={}", profile.display()))
        .arg(&stage.tools.pasc);
    let _printed = stage.complete(&mut command, has_two_cores);
    let status = command.status().expect("the sweep needs valgrind");
    assert_eq!(status.success(), stage.scenario.refusal.is_none());
    let texts = (1..)
        .map_while(|thread| fs::read_to_string(format!("{}-{thread:02}", profile.display())).ok());
    let mut threads = Vec::from_iter(texts.map(|text| parse(&text, &stage.tools.pasc)));
    threads.sort_by_key(Instructions::len);
    [(); 2].map(|()| threads.pop().unwrap_or_default())
}

fn parse(profile: &str, binary: &Path) -> Instructions {
    let mut instructions = Instructions::new();
    let mut is_own = false;
    let mut function = Arc::from("");
    for line in profile.lines() {
        if let Some(object) = line.strip_prefix("ob=") {
            is_own = Path::new(object) == binary;
        } else if let Some(name) = line.strip_prefix("fn=") {
            function = name.into();
        } else if is_own
            && let Some((address, _)) = line
                .strip_prefix("0x")
                .and_then(|rest| rest.split_once(' '))
        {
            instructions.insert(
                u64::from_str_radix(address, 16).unwrap(),
                Arc::clone(&function),
            );
        }
    }
    instructions
}
