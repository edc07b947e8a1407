#!/usr/bin/env python3
"""Fills the disk and the memory of a real service, damages its snapshots, and interrupts the conversion of an earlier release's files."""

import contextlib
import itertools
import json
import os
import re
import shutil
import subprocess
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.exceptions import QuotaExceededError

from harness import (
    PASC,
    PATIENCE_SECONDS,
    argument_parser,
    isolate,
    new_directory,
    serving,
    verdict,
    wait_for,
    wait_until_caught_up,
    zookeeper,
)
from harness.entries import FULL, members
from harness.released import release

# Kills the process before the call number $KILL_AT among those that make a change to its files last.
KILLER = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
int raise(int);
#include <stdlib.h>
static _Atomic int calls;
#define WRAP(name) int name(void *a, void *b) { \
    if (++calls == atoi(getenv("KILL_AT"))) raise(9); \
    return ((int (*)(void *, void *))dlsym(RTLD_NEXT, #name))(a, b); }
WRAP(fsync) WRAP(rename) WRAP(unlink)
"""

# Before a snapshot is synced, this creates the file $GATE, and waits until the file $GATE.open exists.
GATE = r"""
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
int fsync(int file) {
    char link[64], path[4096] = {0}, opened[4096];
    sprintf(link, "/proc/self/fd/%d", file);
    sprintf(opened, "%s.open", getenv("GATE"));
    if (readlink(link, path, sizeof path - 1) > 0 && strstr(path, "snapshot-")) {
        close(creat(getenv("GATE"), 0600));
        while (access(opened, F_OK)) usleep(10000);
    }
    return syscall(SYS_fsync, file);
}
"""


def fill(member, count, length):
    """Adds entries until a call fails. Returns its status, and the bytes that were stored."""
    for first in range(0, (400 << 20) // length, count):
        status, _ = member.call("Fill", first=first, count=count, length=length)
        if status != 200:
            assert member.count() == first
            return status, first * length
    raise AssertionError("nothing was refused")


def check_logs(nodes):
    for node in nodes:
        assert not re.search("diverged|differ|corruption|panic|out of memory", node.log()), node.log()


def fill_and_clear(nodes, least_bytes):
    """A full service refuses new data. It still knows its keys, takes a new version, and can be emptied and filled again."""
    for count, length in (500, 1_000), (10, 60_000):
        key = f"key{length}"
        answer = nodes[0].call("Fill", key, first=0, count=count, length=length)
        status, stored = fill(nodes[0], count, length)
        assert status == FULL and stored > least_bytes, (status, stored)
        assert nodes[0].call("Fill", key, first=0, count=count, length=length) == answer
        assert nodes[0].call("Fill", "new" + key, first=-50_000, count=5_000, length=60_000)[0] == FULL
        for node in nodes:
            node.program = node.program.replace("state {", f"state {{ added{length}: int = 0,")
            node.program += f"message Hello{length} {{}}\non Hello{length} {{ reply size() }}\n"
            node.stop()
            node.start().wait()
        wait_for("the new version", lambda length=length: nodes[0].call(f"Hello{length}")[0] == 200)
        assert nodes[0].call("Clear")[0] == 204
        wait_for("the space", lambda: all(node.stored_bytes() < 12 << 20 for node in nodes))
        wait_for("a write", lambda: nodes[0].call("Fill", first=0, count=1, length=1)[0] == 200)
    check_logs(nodes)


@contextlib.contextmanager
def small_disks(paths):
    for path in paths:
        path.mkdir()
        subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", path])
    yield
    subprocess.check_call(["umount", *paths])


def disk(_):
    nodes = members(3)
    with small_disks([node.data for node in nodes]), contextlib.ExitStack() as stack:
        for node in nodes:
            stack.callback(node.start().kill)
        fill_and_clear(nodes, 15 << 20)


def tight_merge(_):
    """A merge that needs the whole reserve still ends, although the log takes all the room that its snapshots leave."""
    folder, (node,) = new_directory("gate"), members(1)
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", folder / "gate.so"], input=GATE.encode(), check=True)
    with small_disks([node.data]), contextlib.ExitStack() as stack:
        stack.callback(node.start().kill)
        for first in range(0, 280, 10):
            assert node.call("Fill", first=first, count=10, length=60_000)[0] == 200
        node.stop()
        os.truncate(node.files / "reserve", 280 * 60_000 + 700_000)
        (node.data / "ballast").write_bytes(bytes(shutil.disk_usage(node.data).free))
        node.environment = {"LD_PRELOAD": str(folder / "gate.so"), "GATE": str(folder / "gate")}
        node.start().wait()
        wait_for("the merge", (folder / "gate").exists)
        note = json.dumps({"line": "x" * 50_000})
        wait_for("a full disk", lambda: node.request(node.port, "/Note", note) and not shutil.disk_usage(node.data).free)
        (folder / "gate.open").touch()
        assert node.call("Clear")[0] == 204
        wait_for("the space", lambda: node.stored_bytes() < 12 << 20)
        check_logs([node])


@contextlib.contextmanager
def limited(node, limit_bytes):
    """Runs a node in a new group below this script's own."""
    own = re.search(r"(?m)^\d+:memory:(.*)", Path("/proc/self/cgroup").read_text())
    assert own, "this needs the memory controller of cgroup v1"
    group = Path(f"/sys/fs/cgroup/memory{own[1]}/pasc-{os.getpid()}-{node.name}")
    group.mkdir()
    try:
        (group / "memory.limit_in_bytes").write_text(str(limit_bytes))
        node.prefix = ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(group / "cgroup.procs")]
        yield
    finally:
        group.rmdir()


def memory(_):
    nodes = members(3)
    with contextlib.ExitStack() as stack:
        for node in nodes:
            stack.enter_context(limited(node, 400 << 20))
        fill_and_clear(stack.enter_context(serving(nodes)), 25 << 20)


def ensemble(_):
    """ZooKeeper's members refuse data before their disks are used up, and large writes do not fill the memory of their Paxos servers."""
    nodes = zookeeper.ensemble(["process.replica.limits.state_words=1500000"])
    with small_disks([node.data.parent for node in nodes]), contextlib.ExitStack() as stack:
        for node in nodes:
            stack.callback(node.start().kill)
        client = KazooClient([node.wait() for node in nodes][0].address, timeout=40)
        client.start(PATIENCE_SECONDS)
        stack.callback(client.stop)

        def creates(number):
            with contextlib.suppress(QuotaExceededError):
                return client.create(f"/{number}", os.urandom(100_000))

        for _ in range(2):
            wait_for("room", lambda: creates(0))
            count = next(number for number in range(1, 600) if not creates(number))
            assert count > 100, count
            for number in range(count):
                client.delete(f"/{number}")
            wait_for("the space", lambda: shutil.disk_usage(nodes[0].data).used < 24 << 20)


def reuse(_):
    """The memory of small values serves large ones, on a member that has restarted in between as on the others."""
    nodes = members(3)
    for node in nodes:
        node.flags.append("--limit=state_words=1000000")
    with serving(nodes):
        fill(nodes[0], 2_000, 40)
        nodes[0].call("Clear")
        wait_until_caught_up(nodes)
        nodes[1].kill()
        nodes[1].start().wait()
        assert fill(nodes[1], 5, 60_000)[1] > 6 << 20
        check_logs(nodes)


def damage(file):
    content = bytearray(file.read_bytes())
    content[len(content) // 2] ^= 1
    file.write_bytes(content)


def snapshots(_):
    """Two members of three can lose the program's snapshot, and the only member can lose either of its two."""
    with serving(members(3)) as nodes:
        nodes[0].call("Fill", first=0, count=30, length=10)
        wait_until_caught_up(nodes)
        for number, node in enumerate(nodes[:2], 1):
            node.stop()
            damage(node.files / f"snapshot-entries{number}")
        assert [node.count() for node in [node.start() for node in nodes[:2]]] == [30, 30]
    for name, report in ("snapshot-entries1-paxos", "may be lost"), ("snapshot-entries1", "all calls again"):
        with serving(members(1)) as (node,):
            node.call("Fill", first=0, count=30, length=10)
            node.stop()
            damage(node.files / name)
            salvage = [*node.command(), f"--restore={node.files}", "--salvage", "--replace"]
            assert report in subprocess.check_output(salvage, cwd=node.directory, stderr=subprocess.STDOUT, text=True)
            assert node.start().call("Fill", first=30, count=1, length=10)[1]["entries"] == 31


def comes_up(node):
    node.start()
    wait_for("the start", lambda: node.process.poll() is not None or node.is_up())
    return node.process.poll() is None


def conversion(old):
    """After a kill at any point, this version has all data. The earlier one has it too, or refuses the files."""
    folder, nodes, returns = new_directory("conversion"), members(1), set()
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", folder / "killer.so"], input=KILLER.encode(), check=True)
    nodes[0].binary = old
    with serving(nodes) as (node,):
        node.call("Fill", first=0, count=30, length=10)
        node.kill()
        shutil.copytree(node.data, folder / "data")
        for call, goes_back in itertools.product(range(1, 200), (False, True)):
            node.kill()
            node.wipe()
            shutil.copytree(folder / "data", node.data)
            node.binary, node.environment = PASC, {"LD_PRELOAD": str(folder / "killer.so"), "KILL_AT": str(call)}
            node.start()
            wait_for("the kill or the switch", lambda: node.process.poll() or node.is_up() and has_switched(node))
            if node.process.poll() is None:
                break
            node.binary, node.environment = old, {}
            has_returned = goes_back and comes_up(node)
            if has_returned:
                node.call("Fill", first=30, count=1, length=10)
                node.kill()
            returns.add((goes_back, has_returned))
            node.binary = PASC
            assert node.start().count() == 30 + has_returned, call
    assert len(returns) == 3
    print(f"killed the conversion at {call - 1} points")


def has_switched(node):
    return re.search(r"waits_for_upgrade\S* 0", node.request(node.node_port, "/metrics")[1])


def main():
    scenarios = {scenario.__name__: scenario for scenario in (disk, tight_merge, ensemble, memory, reuse, snapshots, conversion)}
    parser = argument_parser(__doc__)
    parser.add_argument("scenarios", nargs="+", choices=scenarios)
    names = parser.parse_args().scenarios
    old = release("f147907").binary if "conversion" in names else None
    isolate(needs_namespaces=True)
    for name in names:
        scenarios[name](old)
    verdict(True, f"nothing was lost: {', '.join(names)}")


if __name__ == "__main__":
    main()
