//! Compares what a trial has left with what the run leaves without a fault.

use crate::scenarios::{HISTORY, STATE, Stage};
use crate::surroundings::{Tree, read_tree};
use crate::tracee::Ending;
use pasc_traces::FAILURE_LINE;
use std::collections::BTreeSet;
use std::path::Path;

pub(crate) struct Outcome {
    pub(crate) ending: Ending,
    pub(crate) stdout: Vec<u8>,
    pub(crate) files: Tree,
}

#[derive(PartialEq, Debug)]
pub(crate) enum Wrong {
    Stdout(String),
    Files(String),
    Success,
}

impl Wrong {
    /// Nothing can check the arguments of a system call after its last instruction. So a fault in one of these functions can put wrong
    /// bytes on stdout, or give a file a wrong name. The run must then fail.
    pub(crate) fn is_unavoidable(&self, function: &str, ending: Ending) -> bool {
        let last_steps: &[&str] = match self {
            Wrong::Stdout(_) => &[
                "::write_piece",
                "pasc_console::exit::fail",
                "::write_vectored",
            ],
            Wrong::Files(_) => &["::rename"],
            Wrong::Success => &[],
        };
        ending != Ending::Exited(0) && last_steps.iter().any(|name| function.contains(name))
    }
}

pub(crate) struct Judge<'a> {
    stage: &'a Stage<'a>,
    before: Tree,
    reference: Outcome,
    /// The variables of the state, before and after the run.
    dumps: [Vec<u8>; 2],
}

fn dump(stage: &Stage) -> Vec<u8> {
    stage.pasc(&["dump", STATE, "-"]).stdout
}

fn bytes<'t>(tree: &'t Tree, name: &Path) -> Option<&'t [u8]> {
    tree.get(name)?.bytes.as_deref()
}

fn is_in_books(name: &Path) -> bool {
    name == STATE || name.starts_with(HISTORY)
}

impl<'a> Judge<'a> {
    /// Runs the scenario once, without a fault.
    pub(crate) fn new(stage: &'a Stage) -> Judge<'a> {
        let before = read_tree(&stage.folder);
        let old_dump = dump(stage);
        let mut command = stage.command(&stage.tools.pasc);
        let printed = stage.complete(&mut command, false);
        let output = command
            .stderr(std::process::Stdio::piped())
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&output.stderr);
        match stage.scenario.refusal {
            Some(cause) => assert!(
                output.status.code() == Some(1) && said.contains(cause),
                "{said}"
            ),
            None => assert!(output.status.success(), "{said}"),
        }
        let reference = Outcome {
            ending: Ending::Exited(output.status.code().unwrap()),
            stdout: crate::surroundings::exchange(&printed, &[]),
            files: read_tree(&stage.folder),
        };
        let dumps = [old_dump, dump(stage)];
        assert_eq!(
            dumps[1].is_empty(),
            !reference.files.contains_key(Path::new(STATE))
        );
        Judge {
            stage,
            before,
            reference,
            dumps,
        }
    }

    /// Whether the run has ended as it does without a fault.
    pub(crate) fn is_usual(&self, outcome: &Outcome) -> bool {
        outcome.ending == self.reference.ending
    }

    /// Says what is wrong, if anything. The trial's files must still be in place.
    pub(crate) fn fault_of(&self, outcome: &Outcome) -> Option<Wrong> {
        let claims_success = outcome.ending == Ending::Exited(0);
        if claims_success && !self.is_usual(outcome) {
            return Some(Wrong::Success);
        }
        if let Some(problem) = self.fault_of_files(outcome, claims_success) {
            return Some(Wrong::Files(problem));
        }
        let [printed, right] = [outcome, &self.reference].map(|outcome| {
            outcome
                .stdout
                .strip_suffix(FAILURE_LINE.as_bytes())
                .unwrap_or(&outcome.stdout)
        });
        if right.starts_with(printed) && (!claims_success || outcome.stdout == right) {
            return None;
        }
        let same = printed
            .iter()
            .zip(right)
            .take_while(|(own, other)| own == other)
            .count();
        let rest = printed[same..printed.len().min(same + 40)].escape_ascii();
        Some(Wrong::Stdout(format!("`{rest}` from byte {same} on")))
    }

    fn fault_of_files(&self, outcome: &Outcome, claims_success: bool) -> Option<String> {
        let mut names = BTreeSet::from_iter(self.before.keys().chain(self.reference.files.keys()));
        if claims_success {
            names.extend(
                outcome
                    .files
                    .keys()
                    .filter(|name| name.extension().is_none_or(|end| end != "pasc-new")),
            );
        }
        let mut has_new_results = true;
        let mut has_new_books = true;
        let mut has_old_books = true;
        for name in names {
            let found = bytes(&outcome.files, name);
            let is_new = found == bytes(&self.reference.files, name);
            let is_old = found == bytes(&self.before, name);
            if let (Some(_), Some(right)) = (found, self.reference.files.get(name))
                && outcome.files[name].mode != right.mode
            {
                return Some(format!(
                    "mode {:o} of {}",
                    outcome.files[name].mode,
                    name.display()
                ));
            }
            if is_in_books(name) {
                has_new_books &= is_new;
                // A copy that no entry needs does no harm.
                has_old_books &=
                    is_old || is_new && name.extension().is_some_and(|end| end == "gz");
            } else if !is_new && (claims_success || !is_old) {
                return Some(format!("content of {}", name.display()));
            } else {
                has_new_results &= is_new;
            }
        }
        if has_new_books && has_new_results || has_old_books && !claims_success {
            return None;
        }
        // Other bytes can be right too, because a state has a random key and an entry has a time.
        let proof = self.stage.pasc(&["history", "verify"]);
        let variables = dump(self.stage);
        if !proof.status.success() {
            return Some(String::from_utf8_lossy(&proof.stderr).into_owned());
        }
        let is_right = variables == self.dumps[1] && has_new_results
            || variables == self.dumps[0] && !claims_success;
        (!is_right).then(|| "the state".to_owned())
    }
}
