#!/usr/bin/env python3
"""Runs three servers under load from kazoo, with a seeded mix of faults, one at a time.

While a fault lasts, the healthy servers must take writes and end a dead client's session. After it, all servers must serve
again. No lock may have two holders, no acknowledged write may be lost, and in the end the trees must be equal. No server
may exit, restart by itself or blame its hardware, also beside the busy processes of `--busy`.
Needs kazoo, a C compiler, and permission to create network namespaces."""

import contextlib
import random
import re
import subprocess
import time

import faults
from client import OPEN, Connection, buffer, number, text
from harness import argument_parser, isolate, serving, verdict, wait_for, wait_until_caught_up
from harness.faults import intercept, separate
from harness.zookeeper import add_cluster, ensemble, leader
from workload import Workload

SHORT_SESSION_SECONDS = 4
# Most faults outlast a short session. A few end during the election, or last as long as a hang that the watchdog would report.
DURATIONS_SECONDS = [0.2, 1, 7, 7, 7, 15]
EPHEMERAL = 1
# No fault here damages memory or makes a thread hang.
FALSE_DIAGNOSIS = re.compile(r"(restarting after|corruption detected|repaired `|damaged in memory|hardware).*")


def abandon_session(server, path):
    """Creates an ephemeral node, and disappears without closing the session. Returns whether that worked."""
    with contextlib.suppress(OSError):
        connection = Connection(server.port, timeout=1000 * SHORT_SESSION_SECONDS, patience=20, host=server.host)
        with contextlib.closing(connection):
            return connection.call("create", text(path) + buffer(b"") + OPEN + number(EPHEMERAL))[0] == 0
    return False


def endure(scene, kind, seconds, orphan):
    """Causes a fault, and checks for progress if it lasts. Returns how long the servers take to serve after healing."""
    load = scene.load

    def has_session_ended():
        time.sleep(0.2)
        return not load.ask(healthy[0], lambda client: client.exists(orphan))

    wait_for("a session", lambda: abandon_session(scene.victim, orphan), load.patience)
    with faults.KINDS[kind](scene) as healthy:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            time.sleep(0.2)
            if seconds > SHORT_SESSION_SECONDS:
                load.wait_for_writes(healthy)
        if healthy and seconds > SHORT_SESSION_SECONDS:
            wait_for("a dead client's session to end", has_session_ended, load.patience)
        print("healed, ", end="", flush=True)
    return load.wait_for_writes(load.servers)


def check_servers(servers):
    """Fails if a server has exited, or has reported a fault that it did not have."""
    for server in servers:
        assert server.pid
        line = FALSE_DIAGNOSIS.search(server.log())
        assert not line, f"{server.name} has logged: {line[0]}"


@contextlib.contextmanager
def busy_processes(count):
    """Runs processes that compete with the servers for the processors, and that end with this script."""
    spin = ["sh", "-c", 'while kill -0 "$PPID"; do :; done']
    processes = [subprocess.Popen(spin, stderr=subprocess.DEVNULL) for _ in range(count)]
    try:
        yield
    finally:
        for process in processes:
            process.kill()
            process.wait()


def schedule(kinds, chance):
    """Every kind of fault comes once before any comes again, so that a short run has them all."""
    while True:
        yield from chance.sample(kinds, len(kinds))


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--minutes", type=float, default=2, help="when to stop causing faults [default: 2]")
    parser.add_argument("--seed", type=int, default=1, help="decides the faults, but not the servers' timing [default: 1]")
    parser.add_argument("--patience", type=float, default=10, help="seconds within which servers must serve [default: 10]")
    parser.add_argument("--only", nargs="+", choices=faults.KINDS, default=list(faults.KINDS), metavar="FAULT", help="%(choices)s")
    parser.add_argument("--busy", type=int, default=0, metavar="N", help="processes that spin beside the servers [default: 0]")
    add_cluster(parser)
    options = parser.parse_args()
    isolate()
    chance = random.Random(options.seed)
    servers = ensemble(cluster=options.cluster)
    separate(servers)
    intercept(servers)
    with serving(servers), busy_processes(options.busy):
        load = Workload(servers, options.patience, options.seed, lock_session_seconds=SHORT_SESSION_SECONDS).start()
        start, recoveries = time.monotonic(), []
        for kind in schedule(options.only, chance):
            wait_until_caught_up(servers, options.patience)
            head = leader(servers, options.patience)
            victim = chance.choice([head, head, *(server for server in servers if server is not head)])
            seconds, role = chance.choice(DURATIONS_SECONDS), "leader" if victim is head else "follower"
            print(f"{time.strftime('%T', time.gmtime())} {kind} for {seconds} s, {role} {victim.name}: ", end="", flush=True)
            recoveries.append(endure(faults.Scene(load, victim, chance), kind, seconds, f"/orphan-{len(recoveries)}"))
            print(f"all serve after {recoveries[-1]:.1f} s", flush=True)
            check_servers(servers)
            load.check()
            load.wait_for_locks()
            if time.monotonic() > start + 60 * options.minutes:
                break
        summary = load.finish()
        check_servers(servers)
    slowest = max(recoveries)
    verdict(slowest <= options.patience, f"{len(recoveries)} faults, slowest recovery {slowest:.1f} s; {summary}")


if __name__ == "__main__":
    main()
