"""Advice from Paxos about its members."""

import contextlib
import re
import shutil
from pathlib import Path

from harness import serving, wait_for
from harness.served import exchange, service
from steps import CLUSTER, NOTES, back_up, check, damage, logged, named, notebook, pasc, refusal, restore_all, says, start, stop


def shortened_list():
    with notebook(3) as ((first, second, last), _):
        full = first.flags[1]
        first.stop()
        first.flags[1] = short = full.rpartition(",")[0]
        message = refusal(first)
        says(message, "restore the list, and remove a server")
        first.flags[1] = full
        first.start().wait()
        pasc(first, named(message, "`pasc (.*?)` for a service"), CLUSTER, "remove", "3", "--wait=3m")
        stop([last, first])
        first.flags[1] = short
        check([first.start(), second], "early", "late")


def member_down():
    for starts in (True, False):
        with notebook(3) as ((first, second, last), _):
            last.stop()
            command = ["members", CLUSTER, "remove", "--wait=3m"]
            message = first.pasc(*command, "2", code=2)
            says(message, "no working majority")
            down = named(message, r"first start or remove the members that are down.*: \D*(\d)")
            if starts:
                last.start().wait()
                pasc(first, *command, "2")
                second.stop()
            else:
                pasc(first, *command, down)
            first.send("Add", note="since")
            check([first, last if starts else second], "early", "late", "since")


def most_members_damaged():
    with notebook(3) as (members, _):
        stop(members)
        for number, member in enumerate(members[:2], 1):
            damage(member.files / f"snapshot-entries{number}-paxos")
        for member in members:
            member.start()
        members[0].await_status("restore each from a copy of an intact member's directory")
        members[0].await_status("`pasc compare` says which")
        stop(members)
        intact = shutil.copytree(members[2].files, members[2].directory / "intact")
        for member in members:
            command = ["restore", CLUSTER, intact, "--name", member.name]
            pasc(member, *command, named(pasc(member, *command, succeeds=False), "add `(.*?)`"))
        start(members)
        check(members, "early", "late")


def bootstrap():
    """A member that has lost its disk shows the same hint as a new one."""
    first, second, last = members = service(NOTES, 3)
    with contextlib.ExitStack() as stack:
        for member in members:
            stack.callback(member.kill)
        flag = named(logged(first.start(), "a new cluster needs only a majority"), "with `(--.*?)`")
        first.stop()
        for member in members:
            member.flags.append(flag)
        start([first, second])
        first.send("Add", note="early")
        check([last.start()], "early")
        check(members, "early")
        stop(members)
        for member in (first, second):
            member.flags.remove(flag)
        last.wipe()
        last.start().await_status("has never voted")
        start([first, second])
        check(members, "early")


def corrupt(member, old, new):
    """Changes a text everywhere in the member's memory."""
    member.pause()
    with open(f"/proc/{member.pid}/mem", "r+b", buffering=0) as memory:
        for span in re.findall(r"(?m)^(\w+)-(\w+) rw-p \S+ \S+ 0 ", Path(f"/proc/{member.pid}/maps").read_text()):
            first, end = (int(bound, 16) for bound in span)
            memory.seek(first)
            for found in re.finditer(old, memory.read(min(end - first, 1 << 26))):
                memory.seek(first + found.start())
                memory.write(new)
    member.resume()


def provoke_dispute(first, second, last):
    """The node repairs its memory, so the damage lasts only if a handler reads it first."""
    last.stop()

    def has_spread():
        # The damage can also make the node restart. If it then hit every start too, the node would give up.
        if second.is_up():
            corrupt(second, b"original-note", b"modified-note")
        status, reply = exchange(second.port, "POST", "/Spread")
        return status == 200 and "wrong" in reply["body"]["notes"] or "no majority agrees" in second.log()

    def is_disputed():
        exchange(first.port, "POST", "/Spread")
        return "start the missing members, or restore a backup" in first.log()

    wait_for("a wrong note", has_spread)
    wait_for("the dispute", is_disputed)


def disputed_data():
    program = NOTES + 'message Spread {}\non Spread { if notes[0].starts_with("mod") { notes[1] = "wrong" }; reply Notes { notes } }'
    for restores in (False, True):
        with serving(service(program, 3, "--set=process.entries.mode=plain", "--set=nodes.max_faults=0")) as members:
            first, second, last = members
            first.send("Add", note="original-note")
            backup = back_up(first)
            first.send("Add", note="late")
            check(members, "original-note", "late")
            provoke_dispute(*members)
            if restores:
                restore_all(members, backup)
                check(members, "original-note")
            else:
                last.start()
                logged(second, "copied the state of")
                check(members, "original-note", "late")
