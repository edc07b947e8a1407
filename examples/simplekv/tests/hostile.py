#!/usr/bin/env python3
"""Measures how much hostile clients disturb the others, in SimpleKV and in Redis.

    hostile.py

Each attack runs between two measurements without one. The attackers need processor time as well, so on a machine with few cores,
compare with Redis under the same attack. Also compares how both answer invalid requests.
"""

import argparse
import contextlib
import multiprocessing
import random
import resource
import select
import statistics
import sys
import threading
import time

import servers
from servers import connect, measure

IDLE = 10_000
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
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--port", type=int, default=25150, help="the first of 20 free ports; a multiple of 10 [default: 25150]")
    parser.add_argument("--seconds", type=int, default=2, help="how long to measure each time [default: 2]")
    parser.add_argument("--rounds", type=int, default=2, help="how often to measure each attack; the median counts [default: 2]")
    parser.add_argument("--attacks", default=",".join(ATTACKS), help=f"which attacks to try [default: {','.join(ATTACKS)}]")
    options = parser.parse_args()
    allow_files(IDLE + 1000)
    # Redis is set to disconnect slow readers as early as SimpleKV does.
    limits = ["--maxclients", str(IDLE + 500), "--client-output-buffer-limit", "normal 67108864 0 0"]
    with servers.simplekv(options.port) as (_, (node,)), servers.redis(options.port + 2, *limits) as redis:
        ours, theirs = (options.port + 1, node), (options.port + 2, redis)
        for port, _ in ours, theirs:
            assert servers.call(port, b"*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$%d\r\n%s" % (BIG, b"x" * BIG)) == b"+OK\r\n"
        is_alike = compare_errors(ours[0], theirs[0])
        print("\n| attack | server | rate kept | attackers' CPU | memory before | at most | after |")
        print("| --- | --- | --- | --- | --- | --- | --- |")
        kept = []
        for attack in options.attacks.split(","):
            for name, server in ("SimpleKV", ours), ("Redis", theirs):
                result = try_attack(options, attack, *server)
                print("| {} | {} | {:.2f} | {:.0%} of a core | {:.0f} MB | {:.0f} MB | {:.0f} MB |".format(attack, name, *result), flush=True)
                if name == "SimpleKV":
                    kept.append(result[0])
    measure.verdict(is_alike and min(kept) >= 0.8, f"other clients keep at least {min(kept):.2f} of their rate; 0.80 are required")


def allow_files(count):
    """Raises the limit of open files. Nodes inherit it."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    if most != resource.RLIM_INFINITY and most < count:
        sys.exit(f"{IDLE} connections need `ulimit -n {count}`")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


def ask(port, data, patience):
    """Everything that the server answers on a new connection, and whether it closes the connection."""
    answer = b""
    with contextlib.suppress(OSError), connect(port) as connection:
        connection.settimeout(patience)
        connection.sendall(data)
        while part := connection.recv(65536):
            answer += part
        return answer + b"(closed)"
    return answer


def compare_errors(ours, theirs):
    different = 0
    for data in INVALID:
        answers = [ask(port, data, 0.3) for port in (ours, theirs)]
        if answers[0] != answers[1]:
            different += 1
            print(f"{data[:60]}: SimpleKV answers {answers[0][:200]}, Redis {answers[1][:200]}")
    print(f"{len(INVALID) - different} of {len(INVALID)} invalid requests get the same answer as from Redis")
    return different == 0


# ---- attacks; each runs in a process of its own until it is stopped


def idle(port, is_ready):
    """Connects 10,000 times, and then does nothing."""
    connections = [connect(port) for _ in range(IDLE)]
    is_ready.set()
    time.sleep(1000)
    connections.clear()


def garbage(port, is_ready):
    """Sends invalid requests and random bytes, 200 times a second."""
    is_ready.set()
    while True:
        with contextlib.suppress(OSError), connect(port) as connection:
            connection.sendall(random.choice(INVALID) if random.random() < 0.5 else random.randbytes(1000) + b"\r\n")
            connection.settimeout(0.005)
            connection.recv(1000)
        time.sleep(0.005)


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
    """A client sends commands as fast as the server takes them, without waiting for replies."""
    block = b"".join(b"SET flood:%d %s\r\nGET flood:%d\r\n" % (n, b"x" * 50, n) for n in range(1000))
    connection = connect(port)
    connection.settimeout(None)
    threading.Thread(target=discard, args=[connection], daemon=True).start()
    is_ready.set()
    while True:
        connection.sendall(block)


def discard(connection):
    while connection.recv(1 << 20):
        pass


ATTACKS = {"idle": idle, "garbage": garbage, "slow-readers": slow_readers, "flood": flood}


# ---- measurements


def try_attack(options, attack, port, process):
    """The part of the rate that is left, the attackers' processor time, and the server's memory before, at most and after."""
    kept, used = [], []
    before = memory(process)
    with watched_memory(process) as sizes:
        peace = rate(options, port)
        for _ in range(options.rounds):
            with attacked(attack, port) as attacker:
                start, spent = time.monotonic(), measure.cpu_seconds(attacker)
                during = rate(options, port)
                used.append((measure.cpu_seconds(attacker) - spent) / (time.monotonic() - start))
            time.sleep(1)               # the server closes the connections
            before_attack, peace = peace, rate(options, port)
            kept.append(during / statistics.mean([before_attack, peace]))
    return statistics.median(kept), statistics.median(used), before, max(sizes), memory(process)


def rate(options, port):
    load = ["--load", f"redis=127.0.0.1:{port}", "--clients", 8]
    return measure.pasc("bench", *load, "--for", f"{options.seconds}s", "--warmup", "200ms")["per_second"]


@contextlib.contextmanager
def attacked(attack, port):
    is_ready = multiprocessing.Event()
    attacker = multiprocessing.Process(target=ATTACKS[attack], args=[port, is_ready], daemon=True)
    attacker.start()
    try:
        if not is_ready.wait(30):
            sys.exit(f"the attack `{attack}` does not start")
        time.sleep(0.5)
        yield attacker
    finally:
        attacker.kill()
        attacker.join()


@contextlib.contextmanager
def watched_memory(process):
    sizes = [memory(process)]
    is_over = threading.Event()

    def watch():
        while not is_over.wait(0.05):
            sizes.append(memory(process))

    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        yield sizes
    finally:
        is_over.set()
        watcher.join()


def memory(process):
    """In megabytes."""
    return measure.memory_bytes(process) / 1e6


if __name__ == "__main__":
    main()
