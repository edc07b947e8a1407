#!/usr/bin/env python3
"""Attacks one server of an ensemble, and measures how much that disturbs its other clients.

    hostile.py

First checks that invalid packets get the same error as from Debian's ZooKeeper, or a closed connection, and that
valid but very costly requests do not stop the ensemble. A flood of valid writes is measured too, but not judged: it
competes for the ensemble like any other load.
"""

import contextlib
import functools
import random
import socket
import time

from client import KINDS, OPEN, Connection, acl, buffer, number, text, vector
from harness import attacks, isolate, serving, timing_verdict, wait_for
from harness.zookeeper import Debian, add_cluster, ensemble

HUGE = number(2**31 - 1)


def request(kind, body):
    return buffer(number(1) + number(KINDS.get(kind, kind)) + body)


INVALID = [
    HUGE, number(-1), number(1 << 20), buffer(b""), buffer(b"abc"), b"GET / HTTP/1.1\r\n\r\n", request(77, b""),
    *(request(kind, body) for kind in ["get_data", "set_data", "create", "delete", "multi", "add_watch"] for body in [b"", HUGE, number(9) + b"/a"]),
    request("set_data", text("/") + HUGE), request("create", text("/a") + buffer(b"") + HUGE), request("set_watches", bytes(8) + HUGE),
]  # fmt: skip


def error_for(server, packet):
    with contextlib.closing(Connection(server.port)) as connection:
        connection.socket.sendall(packet)
        reply = connection.receive()
    return reply[2] if reply else "closed"


def compare_errors(ours, theirs):
    errors = [(packet, error_for(ours, packet), error_for(theirs, packet)) for packet in INVALID]
    wrong = [found for found in errors if found[1] not in (found[2], "closed")]
    for packet, our_error, their_error in wrong:
        print(f"{packet}: {our_error}, but from ZooKeeper {their_error}")
    print(f"{len(errors) - len(wrong)} of {len(errors)} invalid packets get ZooKeeper's error or a closed connection")
    assert not wrong


def multi(operations, kind="multi"):
    parts = (number(KINDS[name]) + b"\0" + number(-1) + body for name, body in operations)
    return request(kind, b"".join(parts) + number(-1) + b"\1" + number(-1))


def send_costly(server):
    """Sends requests that refer to long data, access lists or identities many times. After each, a write must still work.

    Returns those that had to be repeated."""
    owner = Connection(server.port)
    long_acl = vector([acl(31, "ip", f"10.0.0.{n}") for n in range(255)] + [acl(31, "world", "anyone")])
    for path, data, entries in [("/d", bytes(1_000_000), OPEN), ("/l", b"", long_acl), ("/o", b"", OPEN)]:
        assert owner.call("create", text(path) + buffer(data) + entries + number(0))[0] == 0
    watchers = [Connection(server.port) for _ in range(100)]
    for watcher in watchers:
        watcher.call("add_watch", text("/o") + number(1))
    anyhow, everyone = number(-1), vector([acl(n, "auth", "") for n in range(1, 15)])
    costly = {
        "events": [multi([("set_data", text("/o") + buffer(b"") + anyhow)] * 45_000)],
        "checks": [multi([("check", text("/zookeeper/config") + anyhow)] * 30_000)],
        "access lists": [multi([("set_data", text("/l") + buffer(b"") + anyhow)] * 45_000)],
        "identities": [multi([("create", text("/o/") + buffer(b"") + everyone + number(2))] * 4000)],
        "undone writes": [multi([("delete", text("/d") + anyhow), ("check", text("/x") + anyhow)])] * 500,
        "reads": [multi([("get_data", text(path) + b"\0")] * 60_000, "multi_read") for path in ("/d", "/l")],
    }
    dropped = []
    for name, packets in costly.items():
        start = time.monotonic()
        # On a slow machine, the members are busy for so long that they lose their quorum, and close their connections.
        if not is_answered(server, packets):
            dropped.append(name)
            wait_for(f"answers to costly {name}", functools.partial(is_answered, server, packets))
        print(f"costly {name} took {time.monotonic() - start:.1f} s")
    return dropped


def is_answered(server, packets):
    with contextlib.suppress(ConnectionError):
        client, other = Connection(server.port), Connection(server.port)
        for n in range(14):
            assert client.call("auth", number(0) + text("digest") + text(f"{n:200}:x"))[0] == 0
        client.socket.sendall(b"".join(packets))
        return all(client.receive() for _ in packets) and other.call("set_data", text("/") + buffer(b"") + number(-1))[0] == 0
    return False


def garbage(port, is_ready):
    attacks.garbage(port, is_ready, INVALID)


def endless_packets(port, is_ready):
    """50 clients announce a packet of a megabyte, and send it very slowly."""
    connections = [socket.create_connection(("127.0.0.1", port)) for _ in range(50)]
    for connection in connections:
        connection.sendall(number(1_000_000) + bytes(500_000))
    is_ready.set()
    while True:
        random.choice(connections).sendall(bytes(100))
        time.sleep(0.002)


def slow_reader(port, is_ready):
    """A client asks for 2 GB, and reads nothing."""
    connection = Connection(port)
    connection.call("create", text("/big") + buffer(bytes(1_000_000)) + OPEN + number(0))
    is_ready.set()
    with contextlib.suppress(OSError):
        connection.socket.sendall(request("get_data", text("/big") + b"\0") * 2000)
    time.sleep(attacks.LONGEST)


def flood(port, is_ready):
    attacks.flood(Connection(port).socket, is_ready, request("set_data", text("/") + buffer(bytes(1000)) + number(-1)) * 100)


ATTACKS = {"idle": attacks.idle, "garbage": garbage, "endless-packets": endless_packets, "slow-reader": slow_reader, "flood": flood}

if __name__ == "__main__":
    parser = attacks.parser(__doc__, ATTACKS)
    add_cluster(parser)
    options = parser.parse_args()
    isolate()
    with serving(ensemble(cluster=options.cluster)) as (server, *_):
        with serving([Debian()]) as (debian,):
            compare_errors(server, debian)
        dropped = send_costly(server)
        kept = attacks.run(options, ATTACKS, "zookeeper", [server])
    kept = min((share for attack, share in kept.items() if attack != "flood"), default=1)
    rates = f"except in a flood, other clients keep at least {kept:.2f} of their rate; 0.80 are required"
    timing_verdict(kept >= 0.8 and not dropped, f"{len(dropped)} costly requests have closed connections, and {rates}")
