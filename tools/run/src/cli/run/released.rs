//! Loose files of expected outputs from before 0.1.1. Short lists took more memory then, and such a file can hold what a program has measured.

use super::describe::Request;
use super::recorded;
use crate::compare::Effort;
use pasc_console::report::say;
use pasc_job::describe::plan::Plan;
use pasc_job::run::machine::Subject;
use pasc_vm::natives::Native;
use std::path::Path;

/// The trace has to be read twice for that.
pub(super) fn may_expect_old_layout(
    request: &Request,
    subjects: &[Subject],
    effort: Effort,
) -> bool {
    let args = &request.args;
    let measures =
        |it: &Subject| it.program.calls(Native::StateBytes) || it.program.calls(Native::Remaining);
    let checks_more = args.compare && effort == Effort::Unbounded
        || request.job.args.recorded.check
        || args.from.is_some()
        || !args.flip.is_empty();
    let is_loose = |file: &Path| {
        file.is_file() && recorded::header(file).is_ok_and(|header| !header.is_exact())
    };
    args.expect.as_deref().is_some_and(is_loose)
        && request.job.files().all(|trace| trace.is_file())
        && !checks_more
        && subjects.iter().any(measures)
}

pub(super) fn use_old_layout(plans: &mut [Plan; 2]) {
    say(
        "note: this program measures its memory or work, and short lists took more memory before pasc 0.1.1; comparing again with that layout",
    );
    for plan in plans {
        plan.rewind();
        for subject in &mut plan.subjects {
            pasc_vm::upgrade::keep_released_layout(&mut subject.program);
        }
    }
}
