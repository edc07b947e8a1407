#!/usr/bin/env python3
"""Makes an operator's mistakes with the members of a service, and follows the advice that they lead to. Needs namespaces."""

import contextlib
import re
import select
import shutil
import socket
import subprocess
import time
import uuid

from harness import argument_parser, free_ports, isolate, serving, verdict, wait_for, wait_until_caught_up
from harness.entries import FULL
from harness.released import release
from harness.served import CALLERS, Served, exchange, token
from members import working

CLUSTER = "data/cluster.toml"
UNDECIDED = 6
PROGRAM = """
message Add   { n: int, pad: text = "" }
message Clear {}
message Total { n: int }
state { total: int = 0, pads: list<text> }
on Add(m) {
    total += m.n
    if m.pad != "" { pads.push(m.pad) }
    reply Total { n: total }
}
on Clear { pads = [] }
"""
# What the alerts look at, apart from whether a node is up and ready
ALARMS = ("refused_links_total", "environment_errors_total", "alarms_total", "corruptions_total")


class Hosts:
    """Machines with the numbers 1 to 9. Each normally runs the member with its number."""

    def __init__(self):
        ports = free_ports()
        self.all = {number: Served(ports, number, 1) for number in range(1, 10)}
        for host in self.all.values():
            host.program = PROGRAM
            (host.directory / "tokens").write_text("".join(f"{name} {token(name)}\n" for name in CALLERS))

    def place(self, number):
        return f"127.0.0.1:{self.all[number].node_port}"

    def set(self, number, members, own_id=None):
        """`members` is a list of hosts, which then have the ids of their positions, or maps ids to hosts."""
        entries = [f"{it}={self.place(host)}" for it, host in members.items()] if isinstance(members, dict) else map(self.place, members)
        self.all[number].flags = [f"--id={own_id or number}", f"--members={','.join(entries)}", "--token-file=tokens"]
        return self.all[number]

    def first(self, count):
        return [self.set(number, range(1, count + 1)) for number in range(1, count + 1)]

    def with_ids(self, number, ids):
        return self.set(number, {it: it for it in ids})


def add(member, n=1, size=0):
    return member.send("Add", n=n, pad=uuid.uuid4().hex * (size // 32))["n"]


def await_log(member, text):
    wait_for(f"`{text}` in the log of {member.name}", lambda: text in member.log())


def listed(member):
    """The rows of `pasc members … list`, by id."""
    rows = [line.split(maxsplit=3) for line in member.pasc("members", CLUSTER, "list", code=None).splitlines()]
    return {int(row[0]): row[1:] for row in rows if row[0].isdigit()}


def mount(member, megabytes, *options):
    member.data.mkdir(exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", ",".join([*options, f"size={megabytes}M"]), "none", member.data], check=True)


def unmount(members):
    for member in members:
        member.kill()
        subprocess.run(["umount", member.data], check=True)


def wrong_id(hosts):
    """The replacement of member 3 gets the id 2. The other two serve all along."""
    with serving(hosts.first(3)) as (first, second, third):
        add(first)
        wait_until_caught_up([first, second, third])
        third.kill()
        third.wipe()
        hosts.set(3, [1, 3, 2], own_id=2).start()
        for member in (first, third):
            await_log(member, f"two processes run as n2. The one that listens on {hosts.place(3)} is refused")
            assert f"reaches the other at {hosts.place(2)}" in member.log()
        assert add(first) == 2
        # While the real one is silent, its id is still not free.
        second.stop()
        await_log(first, "nothing answers at the address of n2")
        assert add(second.start()) == 3
        third.stop()
        third.wipe()
        assert add(hosts.set(3, [1, 2, 3]).start()) == 4


def relocate(hosts, member, number, members, own_id):
    """Stops a member, and starts it on another host with the same directory."""
    member.stop()
    moved = hosts.set(number, members, own_id)
    shutil.move(member.data, moved.data)
    return moved.start()


def moving(hosts):
    """Member 3 moves by the manual's steps. Each of the others can then be spared, also after a restart with its old list."""
    with serving(hosts.first(3)) as (first, second, third):
        add(first)
        wait_until_caught_up([first, second, third])
        moved = relocate(hosts, third, 4, [1, 2, 4], own_id=3)
        assert add(first) == 2
        first.pasc("members", CLUSTER, "add", 3, hosts.place(4), "--wait=120s")
        for total, (spared, other) in enumerate([(first, second), (second, first), (first, second)], 3):
            wait_until_caught_up([first, second, moved])
            spared.stop()
            assert add(other) == total
            await_log(spared.start(), f"n3 has moved from {hosts.place(3)} to {hosts.place(4)}")
        assert hosts.place(4) in first.pasc("members", CLUSTER, "list")
        first.pasc("status", CLUSTER, "--ready", "--wait=120s")
        first.pasc("backup", CLUSTER, "moved.backup", "--wait=120s")
        for member in (first, second):
            member.stop()
        assert "n3 is still running" in first.restore("moved.backup", code=2)
        for member in (first, second):
            member.start()
        # A list with any other address still wins, as when all members move at once.
        wait_until_caught_up([first, second, moved])
        for member in (first, second):
            member.stop()
        moved = relocate(hosts, moved, 5, [1, 2, 5], own_id=3)
        assert add(hosts.set(1, [1, 2, 5]).start()) == 6
        moved.kill()


def moving_back(hosts: Hosts) -> None:
    """Member 3 returns to its first address without `pasc members`. An empty process at that address does not pass for it."""
    with serving(hosts.first(3)) as (first, second, third):
        add(first)
        wait_until_caught_up([first, second, third])
        moved = relocate(hosts, third, 4, [1, 2, 4], own_id=3)
        first.pasc("members", CLUSTER, "add", 3, hosts.place(4), "--wait=120s")
        wait_until_caught_up([first, second, moved])
        moved.stop()
        third.start()
        await_log(first, "n3 has moved away from this address")
        third.stop()
        third.wipe()
        relocate(hosts, moved, 3, [1, 2, 3], own_id=3)
        wait_until_caught_up([first, second, third])
        await_log(first, f"n3 has moved back from {hosts.place(4)} to {hosts.place(3)}")
        first.pasc("members", CLUSTER, "add", 3, hosts.place(3), "--wait=120s")
        second.stop()
        assert add(third) == 2


def mistyped(hosts):
    """A service grows from one member, and the operator gives wrong addresses: for a new id, a running member and a stopped one."""
    with serving(hosts.first(1)) as (first,):
        add(first)
        second, third = hosts.set(2, [1, 2]).start(), hosts.set(3, [1, 2, 3]).start()
        assert "to answer at" in first.pasc("members", CLUSTER, "add", 2, hosts.place(3), "--wait=3s", code=UNDECIDED)
        first.pasc("members", CLUSTER, "add", 2, hosts.place(2), "--wait=120s")
        wait_until_caught_up([first, second])
        for asked in (first, second):
            refusal = asked.pasc("members", CLUSTER, "add", 2, hosts.place(3), "--wait=120s", code=2)
            assert f"member 2 answers at {hosts.place(2)}" in refusal, refusal
        assert add(first) == 2
        second.stop()
        first.pasc("members", CLUSTER, "add", 2, hosts.place(3), "--wait=4s", code=UNDECIDED)
        assert add(second.start()) == 3
        # Without member 2 there is no quorum, so its new address cannot come from the log.
        moved = relocate(hosts, second, 4, [1, 4], own_id=2)
        first.pasc("members", CLUSTER, "add", 2, hosts.place(4), "--wait=120s")
        first.stop()
        assert add(first.start()) == 4
        for member in (moved, third):
            member.kill()


@contextlib.contextmanager
def left_alone(host):
    """Fails if anybody connects to the node port of a host."""
    with socket.create_server(("127.0.0.1", host.node_port)) as listener:
        yield
        assert not select.select([listener], [], [], 2)[0], f"a node has connected to the former address of {host.name}"


def staging(hosts, binary=None):
    """A copy of a service that has grown never connects to the original, and can grow itself. `binary` runs the original."""
    original = [hosts.set(number, range(1, number + 1)) for number in (1, 2)]
    for member in original:
        member.binary = binary or member.binary
    copy = hosts.set(5, [5], own_id=1)
    with serving(original[:1]) as (first,):
        second = original[1].start()
        first.pasc("members", CLUSTER, "add", 2, hosts.place(2), "--wait=120s", binary=first.binary)
        add(second)
        first.pasc("backup", CLUSTER, copy.directory / "original", "--wait=120s", binary=first.binary)
        second.stop()
    with left_alone(second):
        copy.restore("original")
        assert add(copy.start()) == 2
        new = hosts.set(6, [5, 6], own_id=2).start()
        copy.pasc("members", CLUSTER, "add", 2, hosts.place(6), "--wait=120s")
        new.wait()
        copy.stop()
        assert add(copy.start()) == 3
    # The same holds for a copy of the copy.
    copy.pasc("backup", CLUSTER, "saved", "--wait=120s")
    for member in (copy, new):
        member.stop()
    again = hosts.set(7, [7], own_id=1)
    with left_alone(new):
        again.restore(copy.directory / "saved")
        assert add(again.start()) == 4
    again.kill()


def released_addresses(hosts):
    """`836a23e` has stored addresses without saying in which cluster. They still count after the upgrade, when a new member joins."""
    old = release("836a23e").binary
    staging(hosts, old)
    saved, hosts = hosts.all[5].directory / "original", Hosts()
    first, second, third = (hosts.set(number, range(1, number + 1)) for number in (1, 2, 3))
    current = first.binary
    first.binary = second.binary = old
    subprocess.run([*first.command(), "--restore", saved], cwd=first.directory, check=True, capture_output=True)
    with serving([first]):
        second.start()
        first.pasc("members", CLUSTER, "add", 2, hosts.place(2), "--wait=120s", binary=old)
        second.wait()
        for member in (first, second):
            member.stop()
            member.binary = current
        second.start()
        assert add(first.start()) == 2
        third.start()
        second.pasc("members", CLUSTER, "add", 3, hosts.place(3), "--wait=120s")
        wait_until_caught_up([first, second, third])
        first.stop()
        assert add(second) == 3
        wait_until_caught_up([first.start(), second, third])
        second.stop()
        assert add(first) == 4
        third.kill()


def moving_by_lists(hosts):
    """Member 3 moves through `--members` alone. While its old process runs and the others disagree about the address, neither votes."""
    with serving(hosts.first(3)) as (first, second, third):
        add(first)
        wait_until_caught_up([first, second, third])
        third.stop()
        moved = hosts.set(4, [1, 2, 4], own_id=3)
        shutil.copytree(third.data, moved.data)
        third.start().wait()
        first.stop()
        hosts.set(1, [1, 2, 4]).start()
        moved.start()
        for twin in (third, moved):
            wait_for("the refusal", lambda it=twin: "two processes run as n3" in it.request(it.node_port, "/ready")[1])
        assert add(first) == 2
        third.stop()
        second.stop()
        hosts.set(2, [1, 2, 4]).start()
        assert add(moved.wait()) == 3
        wait_until_caught_up([first, second, moved])
        first.kill()
        assert add(second) == 4
        moved.kill()


def last_holder(hosts):
    """An old member cannot leave before the new ones have the data."""
    with serving(hosts.first(2)) as (first, second):
        for _ in range(40):
            add(first, size=500_000)
        # The log is cut at the second checkpoint from now.
        for _ in range(16):
            time.sleep(0.5)
            add(first)
        wait_until_caught_up([first, second])
        new = [hosts.set(number, range(1, 5)) for number in (3, 4)]
        for number, member in enumerate(new, 3):
            mount(member, 14)
            member.start()
            first.pasc("members", CLUSTER, "add", number, hosts.place(number), "--wait=120s")
        wait_for("the list", lambda: [row[2] for row in listed(first).values()] == ["yes", "yes", "no", "no"])
        refusal = wait_for("the refusal", lambda: (it := second.pasc("members", CLUSTER, "remove", 1, code=2)).count("has the data") and it)
        assert re.search("3-paxos, .*4-paxos", refusal), refusal
        for member in new:
            mount(member, 300, "remount")
        wait_for("the copies", lambda: all(row[2] == "yes" for row in listed(first).values()))
        total = add(first)
        for number, member in enumerate((first, second), 1):
            remove(new[1], number)
            member.stop()
        assert add(new[0]) == total + 1
        unmount(new)


def remove(asked, number):
    """A slow machine can make the leader refuse."""
    wait_for("the removal", lambda: "is no member" in asked.pasc("members", CLUSTER, "remove", number, code=None))


def unequal_disks(hosts):
    """Writes through the member with the large disk are refused in time."""
    members = hosts.first(3)
    for member, megabytes in zip(members, (40, 40, 200), strict=True):
        mount(member, megabytes)
    with serving(members):
        answers = (members[2].post("Add", n=1, pad=uuid.uuid4().hex * 6000)[0] for _ in range(400))
        assert next(status for status in answers if status != 200) == FULL
        await_log(members[2], "no majority of the members has room")
        members[2].send("Clear")
        wait_for("room", lambda: members[2].post("Add", n=1, pad="x" * 200_000)[0] == 200)
        unmount(members)


def fork(first, second, third, lost_writes, later_writes):
    """Members 1 and 3 go on without the last writes of 1 and 2. Returns their total, and leaves member 2 down."""
    add(first)
    wait_until_caught_up([first, second, third])
    third.stop()
    first.stop()
    shutil.copytree(first.data, first.directory / "copy")
    first.start()
    for _ in range(lost_writes):
        add(first, 1000)
    first.kill()
    second.kill()
    first.wipe()
    shutil.copytree(first.directory / "copy", first.data)
    first.start()
    third.start()
    total = [add(first) for _ in range(later_writes)][-1]
    assert total == 1 + later_writes
    return total


def outvoted(hosts):
    """A member gives up the writes that the majority lacks, and keeps them in its old files."""
    with serving(hosts.first(3)) as (first, second, third):
        total = fork(first, second, third, 50, 2)
        # Until its next start, member 1 can still learn that its files were old, and would stop voting. That is `split_history`.
        first.stop()
        first.start().wait()
        await_log(second.start(), "may hold lost writes")
        assert add(second) == total + 1
        # It may have been killed before it had executed the last write.
        kept = re.search(r'"total", "value": (\d+)', second.pasc("dump", f"{second.files}.diverged-1"))
        assert int(kept[1]) > 49_000
        wait_until_caught_up([first, second, third])
        first.kill()
        assert add(second) == total + 2


def split_history(hosts):
    """The only two voters have different histories, and one of them says how to choose."""
    with serving(hosts.first(3)) as members:
        first, second, third = members
        total = fork(*members, 10, 20)
        wait_until_caught_up([first, third])
        first.kill()
        first.wipe()
        third.stop()
        third.start()
        second.start()
        wait_for("the advice", lambda: any("have different histories" in it.request(it.node_port, "/ready")[1] for it in (second, third)))
        second.stop()
        third.stop()
        shutil.copytree(third.files, third.directory / "chosen")
        for member in members:
            member.restore(third.directory / "chosen")
            member.start()
        assert add(second) == total + 1


def half_lost(hosts):
    """One of two members loses its disk, and both say how to get out of that."""
    with serving(hosts.first(2)) as (first, second):
        add(first)
        wait_until_caught_up([first, second])
        second.kill()
        second.wipe()
        second.start()
        for member in (second, first):
            wait_for("the advice", lambda it=member: "--restore SOURCE --replace" in it.request(it.node_port, "/ready")[1])
        first.stop()
        second.stop()
        shutil.copytree(first.files, first.directory / "intact")
        for member in (first, second):
            member.restore(first.directory / "intact")
            member.start()
        assert add(second) == 2


def check_quiet(members):
    wait_until_caught_up(members)
    members[0].pasc("status", CLUSTER)
    for member in members:
        wait_for("the links", lambda it=member: not re.search(r"pasc_link_connected.* 0\n", it.request(it.node_port, "/metrics")[1]))
        assert not any(member.metric(name) for name in ALARMS), member.log()


def replacements(hosts):
    """Replaces all three members under writes, twice, and then restores a backup."""
    ids, totals = [1, 2, 3], []
    members = [hosts.with_ids(number, ids) for number in ids]

    def attempt(key):
        status, reply = exchange(hosts.all[ids[1]].port, "POST", "/Add", {"n": 1}, Idempotency_Key=key)
        return status == 200 and reply

    def write():
        key = uuid.uuid4().hex
        reply = wait_for("a write", lambda: attempt(key))
        totals.append(reply["body"]["n"])

    with serving(members):
        with working(write):
            for number in range(4, 10):
                new = hosts.with_ids(number, [*ids, number]).start()
                wait_for("the advice", lambda it=new: "pasc members" in it.request(it.node_port, "/ready")[1])
                hosts.all[ids[1]].pasc("members", CLUSTER, "add", number, hosts.place(number), "--wait=120s")
                remove(new.wait(), ids[0])
                ids.append(number)
                hosts.all[ids.pop(0)].stop()
                assert list(listed(new)) == ids
                check_quiet([hosts.all[it] for it in ids])
        assert totals == list(range(1, len(totals) + 1)), "a write was lost or repeated"
        members = [hosts.all[it] for it in ids]
        members[2].pasc("backup", CLUSTER, "saved", "--wait=120s")
        for member in members:
            member.stop()
        assert "n6 is no member in the backup" in members[2].restore("saved")
        await_log(hosts.with_ids(9, ids).start(), "was restored with the members")
        members[2].stop()
        for number in ids:
            said = hosts.with_ids(number, ids).restore(members[2].directory / "saved")
            assert "counts n7, n8, n9 as its members" in said and "no member in the backup" not in said, said
        for member in members:
            member.start()
        assert add(members[0]) == len(totals) + 1
        check_quiet(members)
        members[0].kill()
        assert add(members[1]) == len(totals) + 2
        for member in members:
            member.kill()


def upgrade(hosts):
    """`7fa589d` has replaced member 1, which is still in `--members`."""
    members, old = hosts.first(3), release("7fa589d").binary
    fourth = hosts.set(4, range(1, 5))
    current = fourth.binary
    for member in [*members, fourth]:
        member.binary = old
    with serving(members) as (first, second, third):
        fourth.start()
        second.pasc("members", CLUSTER, "add", 4, hosts.place(4), "--wait=120s", binary=old)
        fourth.wait().pasc("members", CLUSTER, "remove", 1, "--wait=120s", binary=old)
        first.stop()
        for member in (second, third, fourth):
            member.stop()
            member.binary = current
        upgraded = [hosts.set(number, range(1, 5)).start() for number in (2, 3, 4)]
        assert [add(member.wait()) for member in upgraded] == [1, 2, 3]
        wait_for("the list", lambda: list(listed(third)) == [2, 3, 4])
        check_quiet([second, third, fourth])
        third.stop()
        assert add(hosts.with_ids(3, [2, 3, 4]).start()) == 4
        # A new member takes the address of the removed one, which member 2 still lists.
        first.wipe()
        first.binary = current
        hosts.set(1, {2: 2, 3: 3, 4: 4, 5: 1}, own_id=5).start()
        third.pasc("members", CLUSTER, "add", 5, hosts.place(1), "--wait=120s")
        first.wait()
        check_quiet([second, third, fourth])
        assert "n1 is not a member" in second.pasc("status", CLUSTER)
        fourth.kill()


def main():
    addresses = (moving, moving_back, moving_by_lists, mistyped, staging, released_addresses)
    every = (wrong_id, *addresses, last_holder, unequal_disks, outvoted, split_history, half_lost, replacements, upgrade)
    scenarios = {scenario.__name__: scenario for scenario in every}
    parser = argument_parser(__doc__)
    parser.add_argument("scenarios", nargs="+", choices=scenarios)
    names = parser.parse_args().scenarios
    if "upgrade" in names:
        release("7fa589d")
    if "released_addresses" in names:
        release("836a23e")
    isolate(needs_namespaces=bool({"last_holder", "unequal_disks"} & set(names)))
    for name in names:
        print(name, flush=True)
        scenarios[name](Hosts())
    verdict(True, f"no slip did harm: {', '.join(names)}")


if __name__ == "__main__":
    main()
