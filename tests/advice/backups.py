"""Advice from `pasc backup` and `pasc restore`, and from members that were restored by mistake."""

from harness.served import deploy
from steps import CLUSTER, NOTES, back_up, check, damage, logged, named, notebook, pasc, restore, restore_all, says, start, stop


def restore_one_or_all():
    with notebook(3) as (members, backup):
        first, _, last = members
        last.stop()
        replace = named(restore(last, backup, succeeds=False), "add `(.*?)` to move it aside")
        message = restore(last, backup, replace, succeeds=False)
        report = restore(last, backup, replace, named(message, "To restore one member into that cluster, add `(.*?)`"))
        assert '"late"' in pasc(last, "dump", named(report, "the old state is now in (.*)"))
        check([last.start(), first], "early", "late")

        says(message, "To restore the whole cluster, stop all its nodes first")
        stop(members)
        says(restore(first, backup, replace), "restore the other nodes from the same backup, then start all")
        for member in members[1:]:
            restore(member, backup, replace)
        start(members)
        check(members, "early")


def backup_of_another_cluster():
    with notebook(3) as (members, backup):
        first, _, last = members
        restore_all(members, backup)
        first.send("Add", note="since")
        for remedy in (lambda: restore(last, back_up(first, "new"), "--replace", "--rejoin"), last.wipe):
            last.stop()
            message = restore(last, backup, "--replace", "--rejoin", succeeds=False)
            says(message, "Take a new backup, or start the node with an empty directory")
            remedy()
            check([last.start(), first], "early", "since")


def restore_unnoticed(members, backup, cause="from the backup"):
    """Restores the last member while the others cannot object. Returns why it then refuses them."""
    *others, last = members
    stop(members)
    restore(last, backup, "--replace")
    (last.directory / "log").unlink()
    last.start()
    start(others)
    return logged(last, cause)


def one_member_restored():
    with notebook(3) as (members, backup):
        *others, last = members
        for remedy in (lambda: restore(last, backup, "--replace", "--rejoin"), last.wipe):
            says(restore_unnoticed(members, backup), "restore n3 with `--rejoin`, or start it with an empty directory")
            last.stop()
            remedy()
            last.start()
            check(members, "early", "late")
        says(restore_unnoticed(members, backup), "To restore the whole cluster, restore n")
        restore_all(others, backup)
        check(members, "early")


def all_members_rejoin():
    with notebook(3) as (members, backup):
        stop(members)
        for member in members:
            restore(member, backup, "--replace", "--rejoin")
        for member in members:
            member.start()
        members[0].await_status("each from the same backup without `--rejoin`")
        restore_all(members, backup)
        check(members, "early")


def loading_while_others_run():
    with notebook(3) as (members, backup):
        first, second, last = members
        pasc(first, "dump", backup, "saved.jsonl")
        dump = first.directory / "saved.jsonl"
        first.stop()
        force = named(restore(first, dump, "--replace", succeeds=False), "To restore while they run, add `(.*?)`")
        report = restore(first, dump, "--replace", force)
        for name in ("n2", "n3"):
            says(report, f"{name} is still running in the old cluster")
        says(report, "to give up those writes, stop the running nodes now, restore them in the same way")
        stop([second, last])
        for member in (second, last):
            assert "still running" not in restore(member, dump, "--replace")
        start(members)
        check(members, "early")


def restore_repeated_by_mistake():
    """The restored cluster has accepted writes, and then the restore is forced again on one member."""
    with notebook(3) as (members, backup):
        first, second, last = members
        restore_all(members, backup)
        first.send("Add", note="since")
        for starts in (False, True):
            last.stop()
            says(restore(last, backup, "--replace", succeeds=False), "n1, n2 are still running in a cluster that this restore would undo")
            report = restore(last, backup, "--replace", "--force")
            says(report, "move the restored directory away, and give the old state its name again")
            assert "restore the other nodes" not in report
            if starts:
                logged(last.start(), "was restored again")
                last.stop()
            last.files.rename(last.directory / f"mistake-{starts}")
            (last.directory / named(report, "the old state is now in (.*)")).rename(last.files)
            last.start()
            check(members, "early", "since")
        # This write needs the vote of the member that has its old state back.
        second.stop()
        first.send("Add", note="last")
        check([first, last], "early", "since", "last")


def one_member_left_out():
    """The others were restored without it, and have accepted writes since."""
    with notebook(3) as (members, backup):
        *others, last = members
        last.stop()
        restore_all(others, backup)
        others[0].send("Add", note="since")
        logged(last.start(), "restore n3 from that backup too")
        restore_all([last], backup)
        check(members, "early", "since")


def different_backups():
    """The cluster was restored long ago, and has accepted writes since."""
    with notebook(3) as (members, backup):
        first, _, last = members
        other = back_up(first, "other")
        restore_all(members, backup)
        first.send("Add", note="since")
        message = restore_unnoticed(members, other)
        says(message, "If one of them serves clients, start the other with an empty directory")
        assert not last.is_up()
        last.stop()
        last.wipe()
        check([last.start(), first], "early", "since")

        says(
            restore_unnoticed(members, other),
            "restore all nodes from the same backup and with the same program, which discards all later writes",
        )
        restore_all(members, other)
        check(members, "early", "late")


def second_restore():
    """The same backup is restored again, but not on all members."""
    with notebook(3) as (members, backup):
        first, second, last = members
        restore_all(members, backup)
        first.send("Add", note="bad")
        check(members, "early", "bad")
        message = restore_unnoticed(members, backup, "was restored again")
        says(message, "start n3 with an empty directory")
        last.stop()
        last.wipe()
        check([last.start(), first], "early", "bad")

        # A new directory does not know which cluster it replaces.
        stop(members)
        second.wipe()
        for member in (first, second):
            restore(member, backup, "--replace")
        last.start()
        start([first, second])
        check([first, second], "early")
        says(logged(first, "was restored again"), "restore n3 once more too")
        restore_all([last], backup)
        check(members, "early")


def majority_restored_by_mistake():
    """Only the restored members have the last write of the cluster that the operator keeps."""
    for cause in ("from the backup", "was restored again"):
        with notebook(3) as (members, backup):
            first, second, last = members
            notes = ["early", "late"]
            if cause == "was restored again":
                restore_all(members, backup)
                notes.remove("late")
            last.stop()
            first.send("Add", note="wanted")
            stop([first, second])
            reports = [restore(member, backup, "--replace") for member in (first, second)]
            last.start()
            start([first, second])
            says(logged(first, cause), "undo the restore on every node that it reached")

            for member, report in zip((first, second), reports, strict=True):
                member.stop()
                spare = member.files.rename(member.files.with_name("spare"))
                (member.directory / named(report, "the old state is now in (.*)")).rename(member.files)
                message = restore(member, backup, "--replace", succeeds=False)
                spare.rename(spare.with_name(named(message, "rename it to `(.*?)`")))
            start([first, second])
            check(members, *notes, "wanted")


def other_program():
    with notebook(1) as ((member,), _):
        deploy([member], NOTES + "migration 1 reverse { notes = notes.reversed() }")
        backup = back_up(member, "new")
        member.stop()
        member.program = NOTES
        message = restore(member, backup, "--replace", succeeds=False)
        assert not list(member.data.glob("*.replaced-*"))
        says(restore(member, backup, "--replace", named(message, "holds, add `(.*?)`")), "the backup's own program will run")
        check([member.start()], "late", "early")


def forced_backup():
    with notebook(3) as (members, backup):
        first, *others = members
        stop(others)
        command = ["backup", CLUSTER, backup, "--wait=100ms"]
        command.append(named(pasc(first, *command, succeeds=False), "to check it, or `(.*?)`"))
        command.append(named(pasc(first, *command, succeeds=False), "Add `(.*?)` to save what the running nodes have"))
        assert '"early"' in pasc(first, "dump", backup), "the refused backup has replaced the old one"
        pasc(first, *command)
        restore_all(members, backup)
        check(members, "early", "late")


def damaged_source():
    with notebook(3) as (members, _):
        first = members[0]
        damage(first.files / "snapshot-entries1")
        flag = named(pasc(first, "backup", CLUSTER, "new", "--wait=3m", succeeds=False), "ask another with `(.*?)`")
        restore_all(members, back_up(first, "new", flag, "n2"))
        check(members, "early", "late")


def other_service():
    with notebook(1) as ((member,), backup):
        member.stop()
        (member.directory / "other.pasc").write_text(member.program)
        message = pasc(member, "serve", "other.pasc", "--data=other", "--restore", backup, succeeds=False)
        says(message, "name the program entries.pasc, and use that service's directory or a new one")
        restore_all([member], backup)
        check([member], "early")


def dumps():
    with notebook(3) as (members, backup):
        first, *others = members
        dump = first.directory / "dump.jsonl"
        dump.write_text("an earlier dump")
        pasc(first, "dump", backup, dump, named(pasc(first, "dump", backup, dump, succeeds=False), "the file exists; add `(.*?)`"))
        stop(members)
        says(restore(first, dump, "--replace"), "restore the other nodes with the same dump, program and settings, then start all")
        for member in others:
            restore(member, dump, "--replace")
        start(members)
        check(members, "early")
