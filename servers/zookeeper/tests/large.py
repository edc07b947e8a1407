#!/usr/bin/env python3
"""Gives a server very many nodes, sessions, children or watches to deal with at once, and measures the longest wait of a writer."""

import contextlib
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from threading import Event

from client import OPEN, Connection, buffer, long, number, text, vector
from configured import Configured, snapshot
from harness import argument_parser, free_ports, heading, isolate, row, serving, verdict, wait_for, wait_until_caught_up

LIVES_1_MS, LIVES_A_DAY = -1 << 56 | 1, -1 << 56 | 86_400_000
SECONDS = 1200


@contextlib.contextmanager
def ensemble(size, data, is_ours=True):
    ports, keys = free_ports(), {"znode.container.checkIntervalMs": 3000, "maxSessionTimeout": 1000 * SECONDS}
    servers = [Configured(ports, id, is_ours, **keys).fill(data) for id in range(1, size + 1)]
    for server in servers:
        server.list([other.line() for other in servers])
    with serving(servers):
        yield servers
        for server in servers:
            assert not is_ours or "error: " not in server.log(), server.log()


@contextlib.contextmanager
def writing(server, title, prefix=None):
    """Changes the root, or with a prefix creates nodes."""
    request = ("create", text(prefix) + buffer(b"") + OPEN + number(2)) if prefix else ("set_data", text("/") + buffer(b"") + number(-1))
    start, done = time.monotonic(), Event()

    def write():
        client, last, longest = None, time.monotonic(), 0
        while True:
            try:
                client = client or Connection(server.port)
                assert client.call(*request)[0] == 0
                last, longest = time.monotonic(), max(longest, time.monotonic() - last)
            except OSError:
                client = None
            if done.wait(0.01):
                return max(longest, time.monotonic() - last)

    with ThreadPoolExecutor() as pool:
        longest = pool.submit(write)
        try:
            yield
        finally:
            done.set()
    row(title, f"{time.monotonic() - start:.1f} s", f"{1000 * longest.result():.0f} ms")


def wait_until(servers, figure, expected):
    wait_for(f"{figure} in {expected}", lambda: all(server.figure(figure) in expected for server in servers), SECONDS)


def family(count, owner=lambda _: 0):
    return [("/p", b"", 0), *((f"/p/child-{i:07}", b"", owner(i)) for i in range(count))]


def ttl(count, size):
    nodes = family(count, lambda i: LIVES_A_DAY if i % 4 == 0 else LIVES_1_MS)
    with ensemble(size, snapshot(nodes)) as servers, writing(servers[0], "three quarters of the TTL nodes expire"):
        wait_until(servers, "znode_count", [6 + len(range(0, count, 4))])


def ephemerals(count, size):
    with (
        ensemble(size, snapshot(family(count, lambda _: 7), [(7, 2000)])) as servers,
        writing(servers[0], "the owner of all nodes expires"),
    ):
        wait_until(servers, "ephemerals_count", [0])
        wait_for("the session to end", lambda: b"0x7\t" not in servers[0].word(b"dump"))


def sessions(count, size):
    data = snapshot(family(count, lambda i: i + 1), [(i + 1, 5000) for i in range(count)])
    with ensemble(size, data) as servers, writing(servers[0], "all sessions expire, each with a node"):
        servers[0].word(b"dump")
        wait_until(servers, "ephemerals_count", [0])
        wait_until(servers, "global_sessions", [1])


def watches(count, _):
    with ensemble(1, snapshot([])) as [server]:
        client = Connection(server.port, timeout=1000 * SECONDS)
        for first in range(0, count, 5000):
            paths = vector([text(f"/missing-{i}") for i in range(first, min(first + 5000, count))])
            assert client.call("set_watches", long(0) + vector([]) + paths + vector([]))[0] == 0
        assert server.figure("watch_count") == count
        with writing(server, "the client with all watches leaves"):
            client.close()
            wait_until([server], "watch_count", [0])


def children(count, _):
    with ensemble(1, snapshot(family(count), [(i + 1, 1000 * SECONDS) for i in range(count)])) as [server]:
        client = Connection(server.port, timeout=1000 * SECONDS)
        with writing(server, "a client lists all children"):
            assert client.call("get_children", text("/p") + b"\0")[1][:4] == number(count)
        with writing(server, "a client counts them"):
            assert client.call("get_all_children_number", text("/p")) == (0, number(count))
        report = subprocess.check_output(server.tool("export"), text=True)
        assert f"nodes: {count + 5}," in report and int(report.rpartition(" ")[2]) > count, report


def replace(count, _, is_ours=True):
    with ensemble(3, snapshot(family(count)), is_ours) as [first, second, third]:
        wait_until_caught_up([first, second, third], SECONDS)
        third.kill()
        third.wipe()
        with writing(first.wait(), "a wiped member catches up" + ("" if is_ours else ", in ZooKeeper"), "/p/new-"):
            # After two checkpoints, the log no longer begins at the import.
            wait_until([first], "znode_count", range(count + 600, 2**31))
            before = first.cpu_seconds() + second.cpu_seconds()
            assert third.start().wait().figure("znode_count") > count
            own, others = third.cpu_seconds(), first.cpu_seconds() + second.cpu_seconds() - before
        row("its processor time, and that of the others", f"{own:.1f} s", f"{others:.1f} s")


def main():
    scenarios = {scenario.__name__: scenario for scenario in (ttl, ephemerals, sessions, watches, children, replace)}
    parser = argument_parser(__doc__)
    parser.add_argument("--only", nargs="+", choices=scenarios, default=list(scenarios))
    parser.add_argument("--count", type=int, default=1_000_000)
    parser.add_argument("--size", type=int, default=1, help="the members of the ensemble in which things expire")
    parser.add_argument("--versus", action="store_true", help="also replace a member of Debian's ZooKeeper")
    options = parser.parse_args()
    isolate()
    heading(f"with {options.count:,}", "took", "longest wait")
    for name in options.only:
        scenarios[name](options.count, options.size)
    if options.versus:
        replace(options.count, 3, is_ours=False)
    verdict(True, "the servers kept taking writes")


if __name__ == "__main__":
    main()
