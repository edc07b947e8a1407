#!/usr/bin/env python3
"""Writes until an ensemble runs out of space: first on its disk, then within its limit for state. At that limit, all servers must refuse
new data and go on with everything else. With more space and after a restart, every server must have all acknowledged writes and accept
new ones. Needs permission to create namespaces, to mount a small disk."""

import argparse
import contextlib
import subprocess

from client import OPEN, Connection, buffer, number, text
from harness import heading, isolate, new_directory, row, serving, verdict, wait_for
from harness.zookeeper import add_cluster, ensemble

MOST_NODES = 5000
QUOTA_EXCEEDED = -125


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    add_cluster(parser)
    options = parser.parse_args()
    isolate(needs_namespaces=True)
    heading("what is full", "acknowledged writes", "lost")
    disk = new_directory("disk")
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=60m", "tmpfs", disk])
    with serving(ensemble([f"nodes.directory={disk}"], options.cluster)) as servers:
        count = fill_disk(servers)
        subprocess.check_call(["mount", "-o", "remount,size=500m", disk])
        lost = recover("the disk", servers, count)
    limit = f"process.{'store' if options.cluster == 'external.toml' else 'server'}.limits.state_words=1000000"
    with serving(ensemble([limit], options.cluster)) as servers:
        count = fill_state(servers)
        for server in servers:
            server.settings = [setting for setting in server.settings if setting != limit]
        lost += recover("the state", servers, count)
    verdict(lost == 0, f"{lost} acknowledged writes were lost")


def fill_disk(servers):
    """Creates nodes until the ensemble refuses one, or gives up. Returns how many it has acknowledged."""
    client, count = Connection(servers[0].port, patience=20), 0
    with contextlib.suppress(OSError):
        while count < MOST_NODES and create(client, count) == 0:
            count += 1
    wait_for("the error message", lambda: any("the disk is full" in server.log() for server in servers))
    return count


def fill_state(servers):
    """Creates nodes until the ensemble refuses one. Returns how many it has acknowledged."""
    client = Connection(servers[0].port)
    count = next(n for n in range(MOST_NODES) if create(client, n) != 0)
    for server in servers:
        client = Connection(server.port)
        assert create(client, count) == QUOTA_EXCEEDED and "writes that add data are refused" in server.log()
        assert client.call("get_data", text("/0") + b"\0")[1].startswith(data(0))
        assert client.call("set_data", text("/0") + data(0) + number(-1))[0] == 0
        assert client.call("delete", text("/1") + number(-1))[0] == 0 and create(client, 1) == 0
    return count


def recover(name, servers, count):
    """Restarts the servers, and returns how many nodes are missing or wrong on at least one of them."""
    for server in servers:
        server.kill()
    for server in servers:
        server.start()
    lost = set()
    for server in servers:
        client = Connection(server.wait().port)
        wait_for("a write", lambda client=client, server=server: create(client, MOST_NODES + server.number) == 0)
        lost |= {n for n in range(count) if not client.call("get_data", text(f"/{n}") + b"\0")[1].startswith(data(n))}
    row(name, count, len(lost))
    return len(lost)


def create(client, n):
    return client.call("create", text(f"/{n}") + data(n) + OPEN + number(0))[0]


def data(n):
    return buffer(number(n) * 5000)


if __name__ == "__main__":
    main()
