//! What the clients of a cluster file are told. If the file asks for these checks, no excuse covers a lost write.

use crate::check::history::{Done, Wrong};
use crate::check::{judge_histories, lost_of_all};
use crate::judge::{Context, Evidence, Finding, Ruling, seconds, violation};

/// Once the faults have ended, an operation is answered in time.
pub(super) fn check_progress(context: &Context, operation: &Done, calm_since: u64) -> Ruling {
    let within = context.cluster.config.checks.progress.0;
    if context.now <= operation.asked.max(calm_since) + within {
        return Ok(());
    }
    let text = format!(
        "client {} has no answer to `{}`, sent at {}, though all faults ended at {}",
        operation.client + 1,
        operation.text(),
        seconds(operation.asked),
        seconds(calm_since)
    );
    Err(violation(Wrong::Progress, text))
}

pub(super) fn check_all_answered(history: &[Done]) -> Ruling {
    let operations = history.iter();
    let unanswered = operations.filter(|done| done.answered.is_none()).count();
    if unanswered == 0 {
        return Ok(());
    }
    let text = format!("nothing more happens, but {unanswered} operations have no answer");
    Err(violation(Wrong::Progress, text))
}

/// What was appended or added, and acknowledged, shows in what was read last.
pub(super) fn check_kept(context: &mut Context, history: &[Done]) -> Ruling {
    let (count, first) = lost_of_all(history);
    context.lost += count;
    first.map_or(Ok(()), |text| Err(violation(Wrong::Kept, text)))
}

pub(super) fn check_linearizable(context: &Context, history: &[Done]) -> Ruling {
    match judge_histories(history, context.cluster.config.checks.steps) {
        (Some(text), _) => Err(Finding::Violation {
            wrong: Wrong::Linearizability,
            text,
            evidence: Evidence::Answer,
        }),
        (None, Some(why)) => Err(Finding::Undecided(why)),
        (None, None) => Ok(()),
    }
}
