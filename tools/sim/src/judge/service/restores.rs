//! Restores, and other commands that replace a member's data.
//!
//! A restore that succeeds has replaced the directory, and one that refuses has left it alone. After any other, the member must not
//! start. The members of the new cluster must answer with all the data of the source, and with no later write of the old cluster.
//! A restore must say so if its list of members or its parameters differ from those of its source.

use super::history::ROOT;
use super::ledger::Promise;
use super::{ServiceJudge, lie};
use crate::check::history::Wrong;
use crate::judge::{
    Context, DirectoryChange, Excuse, Exit, Finding, GivenOptions, Misfit, Ruling, violation,
};
use crate::service::sample::{Data, data_of};

pub(super) fn check_directory(
    context: &mut Context,
    node: usize,
    exit: Exit,
    change: DirectoryChange,
) -> Ruling {
    // On a failing disk, a command may have cleaned up what a crash had left.
    let mut has_done_harm = || {
        change.has_changed && !(change.has_trouble && context.excuses.claim(Excuse::FailingNode))
    };
    let what = match exit {
        Exit::Success if !change.is_restored() => {
            "succeeds, but the member does not have its new state, or may not start"
        }
        Exit::Refusal if change.has_moved_mark || has_done_harm() => {
            "refuses, but has changed the directory"
        }
        Exit::Unknown if !change.is_marked && !change.is_restored() && has_done_harm() => {
            "is interrupted halfway, but the member can start without the new state"
        }
        _ => return Ok(()),
    };
    Err(lie(&format!("restore --name {}", context.name(node)), what))
}

pub(super) fn check_deletion(exit: Exit, has_state: bool) -> Ruling {
    if exit == Exit::Success && has_state {
        return Err(lie("up --fresh", "succeeds, but leaves the state"));
    }
    Ok(())
}

pub(super) fn explain(command: &str, misfit: Misfit) -> Finding {
    let what = match misfit {
        Misfit::UnknownState => "has read a state that no member ever had",
        Misfit::OtherResult => "has executed a slot with another result than the members",
    };
    lie(command, what)
}

impl ServiceJudge<'_> {
    /// Waives all promises, and promises all that the source has. So far, only the member `first` holds that.
    pub(super) fn replace_cluster(&mut self, source: Option<usize>, first: usize, now: u64) {
        let point = source.unwrap_or(ROOT);
        self.ledger.waive_since(Excuse::Restore, 0);
        self.ledger.add(Promise {
            point,
            at: now,
            by: first,
            holders: 1 << first,
            restarted: 0,
        });
        self.restore = Some((point, now));
        self.roster.note_replacement(source.is_some());
        self.orders.note_replacement(self.roster.listed);
        self.backup.is_outdated = true;
        self.old_copies = Default::default();
        self.votes = Default::default();
    }

    pub(super) fn check_options(&self, options: GivenOptions) -> Ruling {
        if options.omits_members && !options.names_members {
            return Err(lie("restore", "does not say that it leaves out members"));
        }
        let params = |point: usize| {
            let version = &self.service.versions[self.history.points[point].version];
            let kinds = &version.lists[0][0].process;
            Vec::from_iter(kinds.iter().map(|kind| &kind.params))
        };
        let changes_params =
            |point: usize| params(point) != params(self.history.points[point].parent);
        if options.conversion.is_some_and(changes_params) && !options.names_params {
            return Err(lie("restore", "does not say that it changes a parameter"));
        }
        Ok(())
    }

    pub(super) fn note_restored(&mut self, node: usize) {
        let point = self.restore.map_or(ROOT, |(point, _)| point);
        self.roster.note_restored(node, point);
        self.ledger.add_holder(&self.history, point, node);
    }

    /// Checks the first answer of a member that was restored.
    pub(super) fn check_restored(
        &mut self,
        context: &Context,
        node: usize,
        point: usize,
    ) -> Ruling {
        let is_first = std::mem::take(&mut self.roster.members[node].is_just_restored);
        let Some((source, began)) = self.restore.filter(|_| is_first) else {
            return Ok(());
        };
        let history = &self.history;
        let later = history.ancestry(point).take_while(|later| *later > source);
        let mut old = later.filter(|later| history.points[*later].at < began);
        let Some(id) = old.find_map(|old| history.calls(old).next()) else {
            return Ok(());
        };
        let text = format!(
            "{} was restored, but answers with {}, which is from after the source and before the restore",
            context.name(node),
            self.describe(id)
        );
        Err(violation(Wrong::Kept, text))
    }

    pub(super) fn check_built(&mut self, command: &str, dumped: usize, data: &Data) -> Ruling {
        // A flaw in the history is reported once a member answers from it.
        let followed = self.reader.follow(&self.history, dumped, self.service);
        if followed.is_err()
            || self.reader.machine.as_mut().and_then(data_of).as_ref() == Some(data)
        {
            return Ok(());
        }
        let what = "builds other data from a dump than the dump's source had";
        Err(lie(command, what))
    }
}
