#!/usr/bin/env python3
"""Takes an ensemble through 1, 3, 5, 3 and 1 members while kazoo writes, by editing the files or by `reconfig`.

At each size, every report must show the members, a bare majority must serve, one member fewer must not, and no write may be lost."""

import contextlib
import logging
import subprocess
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

from client import Connection, buffer, long, text
from configured import Configured
from harness import PASC, PATIENCE_SECONDS, argument_parser, free_ports, isolate, serving, verdict, wait_for, wait_until_caught_up

# The participants and the observers. The last member is not the first one.
STEPS = [([1, 2, 3], []), ([1, 2, 3], [4]), ([1, 2, 3, 4, 5], []), ([3, 4, 5], [2]), ([4], [])]


class Writer(threading.Thread):
    def __init__(self, servers):
        super().__init__(daemon=True)
        hosts = ",".join(server.address for server in servers)
        self.client, self.written = KazooClient(hosts, 40, connection_retry={"max_tries": -1, "max_delay": 0.3}), []
        self.client.start(PATIENCE_SECONDS)
        self.start()

    def run(self):
        while True:
            with contextlib.suppress(KazooException):
                self.written.append(self.client.create("/n-", sequence=True)[1:])
            time.sleep(0.01)

    def wait(self):
        goal = len(self.written) + 20
        wait_for("more writes", lambda: len(self.written) > goal)


def call(server, kind, body):
    """Returns the error and the answer after a `sync`, or nothing if the connection breaks."""
    with contextlib.suppress(OSError), contextlib.closing(Connection(server.port)) as client:
        client.call("sync", text("/"))
        return client.call(kind, body)


def shows(server, lines):
    config = call(server, "get_data", text("/zookeeper/config") + b"\0")
    reports = [server.word(b"conf"), config[1][4:-68] if config else b""]
    are_right = all([line for line in report.decode().split("\n") if line.startswith("server.")] == lines for report in reports)
    return are_right and server.figure("quorum_size") == sum("participant" in line for line in lines)


def restart(server, lines):
    server.stop()
    server.list(lines)
    server.start()


def edit_files(old, members, lines):
    for server in old:
        restart(server, lines)
        # A standalone server has to wait for the others.
        if len(old) > 1:
            server.wait()
        if server is old[0] and len(old) == 4:
            wait_for("a warning", lambda: "but the ensemble has" in old[0].status() and "but the ensemble has" in old[0].log())
    for server in members:
        if server not in old:
            restart(server, lines)
    if len(members) == 1:
        subprocess.run([PASC, "zookeeper", "confirm", "--data", old[0].data.with_name("pasc"), str(old[0].id), "--wait=3m"], check=True)


def reconfigure(old, members, lines):
    for server in members:
        if server not in old:
            restart(server, lines)
    request = buffer(None) + buffer(None) + text(",".join(lines)) + long(-1)
    wait_for("reconfig to succeed", lambda: (call(old[0], "reconfig", request) or [-1])[0] == 0)


def check_tolerance(voters, writer):
    # A standalone server has no node port.
    if len(voters) > 1:
        wait_until_caught_up(voters)
    *spare, needed = voters[: (len(voters) + 1) // 2]
    for server in spare:
        server.kill()
    writer.wait()
    needed.kill()
    before = len(writer.written)
    time.sleep(2)
    assert len(writer.written) <= before + 2, "a minority takes writes"
    for server in [*spare, needed]:
        server.start()
    writer.wait()


def check_data(server, writer):
    written = set(writer.written[:])
    _, listing = wait_for("the nodes", lambda: call(server.wait(), "get_children", text("/") + b"\0"))
    assert all(name.encode() in listing for name in written), f"{server.name} has lost writes"


def resize(change, keys):
    ports = free_ports()
    servers = {id: Configured(ports, id, **keys) for id in range(1, 6)}
    servers[1].list([servers[1].line()])
    with serving([servers[1]]):
        writer = Writer(servers.values())
        check_tolerance([servers[1]], writer)
        for voters, observers in STEPS:
            members = [servers[id] for id in sorted(voters + observers)]
            lines = [server.line("observer" if server.id in observers else "participant") for server in members]
            change([server for server in members if server.process], members, lines)
            for server in members:
                wait_for(f"{server.name} to show {lines}", lambda server=server, lines=lines: shows(server.wait(), lines))
            for server in set(servers.values()) - set(members):
                server.stop()
            check_tolerance([servers[id] for id in voters], writer)
            for server in members:
                check_data(server, writer)
            print(f"participants {voters}, observers {observers}: {len(writer.written)} writes are kept", flush=True)
        assert len(set(writer.written[:])) >= len(writer.written) - 1, "a number was given out twice"
        assert not any("runtime error" in server.log() or "diverged" in server.log() for server in servers.values())


def main():
    ways = {
        "files": (edit_files, {}),
        "reconfig": (reconfigure, {"standaloneEnabled": "false", "reconfigEnabled": "true", "skipACL": "yes"}),
    }
    parser = argument_parser(__doc__)
    parser.add_argument("way", choices=ways)
    options = parser.parse_args()
    isolate()
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    resize(*ways[options.way])
    verdict(True, "each size tolerates as many failures as it should")


if __name__ == "__main__":
    main()
