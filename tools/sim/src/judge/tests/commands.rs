//! Whether the operator's commands tell the truth.

use super::*;

const DONE: OrderEnd = OrderEnd::Done {
    witness: 2,
    lead: 0,
};

impl Run {
    /// An order during which the log decides on these members, all of whom have the data.
    pub(super) fn order(&mut self, order: Order, members: Nodes, end: OrderEnd) {
        self.command(CommandEvent::Orders(1, order));
        self.decide(members, members);
        self.command(CommandEvent::Ordered(1, end));
    }

    pub(super) fn succeed(&mut self, order: Order, members: Nodes) {
        self.order(order, members, DONE);
    }

    fn decide(&mut self, members: Nodes, whole_logs: Nodes) {
        self.serve(ServiceEvent::Members {
            members,
            whole_logs,
        });
    }
}

#[test]
fn an_order_that_succeeds_has_taken_effect() {
    let mut run = Run::service();
    run.succeed(Order::Remove(0), 0b110);
    run.passes_with(&[]);
    run.succeed(Order::Add(3), 0b110);
    run.fails(Wrong::Kept, "believes n3 that n4 is a member");
}

#[test]
fn an_addition_with_a_wrong_address_never_succeeds() {
    let mut run = Run::service();
    run.order(Order::MistypedAdd(1), 0b111, OrderEnd::Refused);
    run.passes_with(&[]);
    run.succeed(Order::MistypedAdd(1), 0b111);
    run.fails(Wrong::Kept, "an address at which n2 does not listen");
}

#[test]
fn a_node_keeps_its_working_links_to_members() {
    let mut run = Run::service();
    run.member(0, MemberEvent::Abandons(3));
    run.passes_with(&[]);
    run.member(0, MemberEvent::Abandons(1));
    run.fails(Wrong::Kept, "has moved n2, although it answers n1");
}

#[test]
fn a_removal_may_take_effect_after_a_timeout_but_not_after_a_refusal() {
    let mut run = Run::service();
    run.order(Order::Remove(0), 0b111, OrderEnd::InDoubt);
    run.order(Order::Remove(1), 0b111, OrderEnd::Refused);
    run.decide(0b110, 0b110);
    run.passes_with(&[]);
    run.decide(0b100, 0b100);
    run.fails(Wrong::Kept, "has refused to remove n2");
}

#[test]
fn a_removal_leaves_a_majority_with_the_data() {
    let mut run = Run::service();
    run.decide(0b11111, 0);
    run.decide(0b11110, 0);
    run.fails(Wrong::Kept, "no majority of the others has the data");
}

#[test]
fn a_backup_has_every_earlier_write_unless_it_warns() {
    let mut run = Run::service();
    run.write(0, START);
    for sources in [None, Some(0b100)] {
        run.passes_with(&[]);
        run.command(CommandEvent::Backup {
            began: run.now,
            point: Some(START),
            sources,
        });
    }
    run.fails(Wrong::Kept, "`pasc backup` gives no warning");
}

#[test]
fn a_file_matches_the_exit_of_its_command() {
    for (exit, after, lie) in [
        (Exit::Success, Some(2), None),
        (Exit::Success, Some(1), Some("does not survive a power cut")),
        (Exit::Refusal, Some(2), Some("has changed its file")),
        (Exit::Unknown, Some(1), None),
        (Exit::Unknown, None, Some("has destroyed the earlier file")),
    ] {
        let mut run = Run::service();
        let file = FileChange {
            before: Some(1),
            written: Some(2),
            after,
        };
        run.command(CommandEvent::Wrote("dump", exit, file));
        match lie {
            Some(lie) => run.fails(Wrong::Kept, lie),
            None => run.passes_with(&[]),
        }
    }
}

#[test]
fn a_directory_matches_the_exit_of_its_restore() {
    let changed = DirectoryChange {
        has_changed: true,
        ..DirectoryChange::default()
    };
    let marked = DirectoryChange {
        is_marked: true,
        ..changed
    };
    let restored = DirectoryChange {
        has_new_identity: true,
        ..changed
    };
    for (exit, change, lie) in [
        (Exit::Success, restored, None),
        (Exit::Success, marked, Some("succeeds, but")),
        (Exit::Refusal, changed, Some("refuses, but")),
        (Exit::Unknown, marked, None),
        (Exit::Unknown, changed, Some("is interrupted halfway")),
    ] {
        let mut run = Run::service();
        run.command(CommandEvent::Restore(0, exit, change));
        match lie {
            Some(lie) => run.fails(Wrong::Kept, lie),
            None => run.passes_with(&[]),
        }
    }
}
