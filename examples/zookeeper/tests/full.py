#!/usr/bin/env python3
"""Writes until an ensemble runs out of space: first on its disk, then within its limit for state. With more space and after a
restart, every server must have all acknowledged writes and accept new ones. Needs root, to mount a small disk."""

import argparse
import contextlib
import subprocess
import tempfile

from client import OPEN, Connection, buffer, number, text
from servers import add_cluster, ensemble, measure, serving

MOST_NODES = 5000


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--port", type=int, default=24710, help="the first of 30 free ports; the tens are 10 [default: 24710]")
    add_cluster(parser)
    options = parser.parse_args()
    measure.heading("what is full", "acknowledged writes", "lost")
    with small_disk() as disk, serving(ensemble(options.port, [f"nodes.directory={disk}"], options.cluster)) as servers:
        count = fill(servers, "No space left on device")
        subprocess.check_call(["mount", "-o", "remount,size=500m", disk])
        lost = recover("the disk", servers, count)
    limit = f"process.{'store' if options.cluster == 'external.toml' else 'server'}.limits.state_words=1000000"
    with serving(ensemble(options.port, [limit], options.cluster)) as servers:
        count = fill(servers, "the state is unchanged")
        for server in servers:
            server.settings = [setting for setting in server.settings if setting != limit]
        lost += recover("the state", servers, count)
    measure.verdict(lost == 0, f"{lost} acknowledged writes were lost")


@contextlib.contextmanager
def small_disk():
    with tempfile.TemporaryDirectory() as folder:
        subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=60m", "tmpfs", folder])
        try:
            yield folder
        finally:
            subprocess.check_call(["umount", folder])


def fill(servers, error):
    """Creates nodes until the ensemble gives up with this error. Returns how many it has acknowledged."""
    client, count = Connection(servers[0].port), 0
    with contextlib.suppress(OSError):
        while count < MOST_NODES:
            create(client, count)
            count += 1
    measure.wait_for("the error message", lambda: any(error in server.log() for server in servers))
    return count


def recover(name, servers, count):
    """Restarts the servers, and returns how many nodes are missing or wrong on at least one of them."""
    for server in servers:
        server.stop(kill=True)
    for server in servers:
        server.start()
    lost = set()
    for server in servers:
        client = Connection(server.wait().port)
        create(client, MOST_NODES + server.node)
        lost |= {n for n in range(count) if not client.call("get_data", text(f"/{n}") + b"\0")[1].startswith(data(n))}
    measure.row(name, count, len(lost))
    return len(lost)


def create(client, n):
    assert client.call("create", text(f"/{n}") + data(n) + OPEN + number(0))[0] == 0


def data(n):
    return buffer(number(n) * 5000)


if __name__ == "__main__":
    main()
