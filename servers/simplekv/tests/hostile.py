#!/usr/bin/env python3
"""Measures how much hostile clients disturb the others, in SimpleKV and in Redis.

Each attack runs between two measurements without one. The attackers need processor time as well, so on a machine with few cores,
compare with Redis under the same attack. Also compares how both answer invalid requests.
"""

import contextlib
import select
import socket
import time

from harness import attacks, isolate, serving, timing_verdict
from harness.simplekv import Redis, SimpleKv

BIG = 1 << 20                           # the length of the value that slow readers ask for

# Each is sent on a connection of its own, which both servers have to answer alike.
INVALID = [
    b"*1\r\n$x\r\n",
    b"*1\r\n$-5\r\n",
    b"*1\r\n$99999999999\r\n",
    b"*x\r\n",
    b"*99999999999\r\n",
    b"*2\r\n$3\r\nGET\r\n:1\r\n",
    b"*1\r\n+PING\r\n",
    b"*-1\r\nPING\r\n",
    b"*0\r\nPING\r\n",
    b"\r\n\r\nPING\r\n",
    b"GET\r\n",
    b"FLY to the moon\r\n",
    b"SET k 'v\r\n",
    b"SET k \"v\"x\r\n",
    b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\nnonsense\r\n",
    b"*1\r\n$4\r\nPINGxx*1\r\n$4\r\nPING\r\n",
    b"\x00\xff\xfe\r\n",
    b"*1" + b"1" * 70_000,
    b"*1\r\n$" + b"1" * 70_000,
    b"x" * 70_000,
]


def main():
    parser = attacks.parser(__doc__, ATTACKS)
    options = parser.parse_args()
    isolate()
    # Redis is set to disconnect slow readers as early as SimpleKV does.
    limits = ["--maxclients", str(attacks.IDLE + 500), "--client-output-buffer-limit", "normal 67108864 0 0"]
    with serving([SimpleKv(), Redis(*limits)]) as servers:
        for server in servers:
            assert server.call(b"*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$%d\r\n%s" % (BIG, b"x" * BIG)) == b"+OK\r\n"
        compare_errors(*servers)
        kept = min(attacks.run(options, ATTACKS, "redis", servers).values())
    timing_verdict(kept >= 0.8, f"other clients keep at least {kept:.2f} of their rate; 0.80 are required")


def connect(port):
    return socket.create_connection(("127.0.0.1", port), timeout=10)


def ask(server, data):
    """Everything that the server answers on a new connection, and whether it closes the connection."""
    answer = b""
    with contextlib.suppress(OSError), server.connect(10) as connection:
        connection.sendall(data)
        answer = connection.recv(65536)
        connection.settimeout(1)
        while part := connection.recv(65536):
            answer += part
        return answer + b"(closed)"
    return answer


def compare_errors(ours, theirs):
    different = 0
    for data in INVALID:
        answers = [ask(server, data) for server in (ours, theirs)]
        if answers[0] != answers[1]:
            different += 1
            print(f"{data[:60]}: SimpleKV answers {answers[0][:200]}, Redis {answers[1][:200]}")
    print(f"{len(INVALID) - different} of {len(INVALID)} invalid requests get the same answer as from Redis")
    assert different == 0


def garbage(port, is_ready):
    attacks.garbage(port, is_ready, INVALID)


def slow_readers(port, is_ready):
    """20 clients ask for 4 GB, and read nothing. They connect again when they are cut off."""
    connections = {}
    is_ready.set()
    while True:
        for number in range(20):
            if number not in connections:
                with contextlib.suppress(OSError):
                    connections[number] = connect(port)
                    connections[number].sendall(b"GET big\r\n" * 200)
        poll = select.poll()
        for connection in connections.values():
            poll.register(connection, select.POLLRDHUP)
        lost = {descriptor for descriptor, _ in poll.poll(0)}
        for number, connection in list(connections.items()):
            if connection.fileno() in lost:
                connections.pop(number).close()
        time.sleep(0.5)


def flood(port, is_ready):
    block = b"".join(b"SET flood:%d %s\r\nGET flood:%d\r\n" % (n, b"x" * 50, n) for n in range(1000))
    attacks.flood(connect(port), is_ready, block)


ATTACKS = {"idle": attacks.idle, "garbage": garbage, "slow-readers": slow_readers, "flood": flood}


if __name__ == "__main__":
    main()
