#!/usr/bin/env python3
"""Attacks one server of an ensemble, and measures how much that disturbs its other clients.

    hostile.py

First checks that invalid packets get the same error as from Debian's ZooKeeper, or a closed connection. A flood of valid
writes is measured too, but not judged: it competes for the ensemble like any other load.
"""

import contextlib
import random
import socket
import time

from client import KINDS, OPEN, Connection, buffer, number, text
from servers import Debian, add_cluster, ensemble, measure, serving

import attacks

HUGE = number(2**31 - 1)


def request(kind, body):
    return buffer(number(1) + number(KINDS.get(kind, kind)) + body)


INVALID = [
    HUGE, number(-1), number(1 << 20), buffer(b""), buffer(b"abc"), b"GET / HTTP/1.1\r\n\r\n", request(77, b""),
    *(request(kind, body) for kind in ["get_data", "set_data", "create", "delete", "multi", "add_watch"] for body in [b"", HUGE, number(9) + b"/a"]),
    request("set_data", text("/") + HUGE), request("create", text("/a") + buffer(b"") + HUGE), request("set_watches", bytes(8) + HUGE),
]  # fmt: skip


def error_for(server, packet):
    with contextlib.closing(Connection(server.port, patience=5)) as connection:
        connection.socket.sendall(packet)
        reply = connection.receive()
    return reply[2] if reply else "closed"


def compare_errors(ours, theirs):
    errors = [(packet, error_for(ours, packet), error_for(theirs, packet)) for packet in INVALID]
    wrong = [found for found in errors if found[1] not in (found[2], "closed")]
    for packet, our_error, their_error in wrong:
        print(f"{packet}: {our_error}, but from ZooKeeper {their_error}")
    print(f"{len(errors) - len(wrong)} of {len(errors)} invalid packets get ZooKeeper's error or a closed connection")
    return not wrong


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
    parser.add_argument("--port", type=int, default=24610, help="the first of 50 free ports; the tens are 10 [default: 24610]")
    add_cluster(parser)
    options = parser.parse_args()
    with serving(ensemble(options.port, cluster=options.cluster)) as (server, *_):
        with serving([Debian(options.port + 40)]) as (debian,):
            is_alike = compare_errors(server, debian)
        kept = attacks.run(options, ATTACKS, "zookeeper", {"ours": (server.port, server.process)})["ours"]
    kept = min((share for attack, share in kept.items() if attack != "flood"), default=1)
    measure.verdict(is_alike and kept >= 0.8, f"except in a flood, other clients keep at least {kept:.2f} of their rate; 0.80 are required")
