#!/usr/bin/env python3
"""Fills a list, a hash, a set and a sorted set on three nodes, replaces one node meanwhile, and then deletes the values.

All nodes must converge. The table shows the longest time that another client of each node had to wait for a GET or SET."""

import argparse
import contextlib
import itertools
import tempfile
import threading
import time
from collections.abc import Iterator
from typing import Any

import redis

from nodes import NUMBERS, Nodes
from servers import measure

BATCH = 500
REPLACED = 3
TARGET_MS = 100
LENGTHS = {"list": "LLEN", "hash": "HLEN", "set": "SCARD", "sorted": "ZCARD"}


class Probe(threading.Thread):
    """Measures how long a node makes a client wait. A node that is down does not count."""

    def __init__(self, client: Any) -> None:
        super().__init__(daemon=True)
        self.client = client
        self.done = threading.Event()
        self.longest_seconds = 0.0

    def run(self) -> None:
        for command in itertools.cycle([("SET", "probe", "value"), ("GET", "probe")]):
            if self.done.wait(0.01):
                return
            start = time.monotonic()
            with contextlib.suppress(redis.ConnectionError):
                with contextlib.suppress(redis.TimeoutError, redis.ResponseError):
                    self.client.execute_command(*command)
                self.longest_seconds = max(self.longest_seconds, time.monotonic() - start)


@contextlib.contextmanager
def probing(nodes: Nodes, phase: str, waits_ms: list[int]) -> Iterator[None]:
    probes = [Probe(nodes.client(n, 60)) for n in NUMBERS]
    start = time.monotonic()
    for probe in probes:
        probe.start()
    try:
        yield
    finally:
        for probe in probes:
            probe.done.set()
    for probe in probes:
        probe.join()
    longest = [round(probe.longest_seconds * 1000) for probe in probes]
    waits_ms.extend(longest)
    measure.row(phase, round(time.monotonic() - start), *longest)


def element(i: int) -> str:
    return f"element-{i:07}"


def fill(nodes: Nodes, numbers: range) -> None:
    """Writes through the two nodes that stay."""
    first, second = (nodes.client(n, 120) for n in NUMBERS if n != REPLACED)
    for start in range(0, len(numbers), BATCH):
        batch = numbers[start : start + BATCH]
        first.execute_command("RPUSH", "list", *map(element, batch))
        second.execute_command("HSET", "hash", *(word for i in batch for word in (element(i), i)))
        first.execute_command("SADD", "set", *map(element, batch))
        second.execute_command("ZADD", "sorted", *(word for i in batch for word in (i, element(i))))


def wait_for_lengths(nodes: Nodes, length: int, seconds: float) -> None:
    """A node that is catching up passes reads on, so its lengths count only once it serves."""
    clients = [nodes.client(n, 120) for n in NUMBERS]

    def have_converged() -> bool:
        time.sleep(0.5)
        lengths = (client.execute_command(command, key) for client in clients for key, command in LENGTHS.items())
        return nodes.are_serving() and all(found == length for found in lengths)

    measure.wait_for(f"{length:,} elements in each value on each node", have_converged, seconds)


def check_contents(client: Any, count: int) -> None:
    for key, command in LENGTHS.items():
        assert client.execute_command(command, key) == count, f"the {key} has the wrong length"
    for start in range(0, count, BATCH):
        batch = range(start, min(start + BATCH, count))
        elements = [element(i) for i in batch]
        assert client.execute_command("LRANGE", "list", start, batch[-1]) == elements, f"the list differs after {start}"
        assert client.execute_command("HMGET", "hash", *elements) == [str(i) for i in batch], f"the hash differs after {start}"
        assert all(client.execute_command("SMISMEMBER", "set", *elements)), f"the set differs after {start}"
        scored = [word for i in batch for word in (element(i), str(i))]
        assert client.execute_command("ZRANGE", "sorted", start, batch[-1], "WITHSCORES") == scored, f"scores differ after {start}"


def wait_until_idle(nodes: Nodes, seconds: float) -> None:
    """Nodes free a deleted value in the background."""

    def is_idle() -> bool:
        before = measure.cpu_seconds(*nodes.processes.values())
        time.sleep(3)
        return measure.cpu_seconds(*nodes.processes.values()) - before < 1

    measure.wait_for("the nodes to become idle", is_idle, seconds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--elements", type=int, default=1_000_000, help="the size of each value [default: 1000000]")
    parser.add_argument("--patience", type=float, default=900, help="the seconds that nodes get to converge [default: 900]")
    parser.add_argument("--port", type=int, default=25460, help="the first of 20 free ports; a multiple of 10 [default: 25460]")
    options = parser.parse_args()
    numbers, most = range(options.elements), options.elements * 9 // 10
    waits_ms: list[int] = []
    with tempfile.TemporaryDirectory() as folder, Nodes(folder, options.port) as nodes:
        for n in NUMBERS:
            nodes.start(n)
        nodes.wait_until_serving(60)
        measure.heading("phase", "seconds", *(f"longest wait on n{n}, ms" for n in NUMBERS))
        with probing(nodes, "idle", []):
            time.sleep(5)
        with probing(nodes, "write nine tenths", waits_ms):
            fill(nodes, numbers[:most])
        with probing(nodes, f"replace n{REPLACED}, and write the rest", waits_ms):
            nodes.kill(REPLACED)
            nodes.wipe(REPLACED)
            nodes.start(REPLACED)
            fill(nodes, numbers[most:])
            wait_for_lengths(nodes, options.elements, options.patience)
        with contextlib.ExitStack() as others:
            for n in set(NUMBERS) - {REPLACED}:
                nodes.pause(n)
                others.callback(nodes.resume, n)
            check_contents(nodes.client(REPLACED, 120), options.elements)
        wait_for_lengths(nodes, options.elements, options.patience)
        with probing(nodes, "delete", waits_ms):
            nodes.client(1, 120).execute_command("DEL", *LENGTHS)
            wait_for_lengths(nodes, 0, options.patience)
            wait_until_idle(nodes, options.patience)
        failures = nodes.failures()
    if failures:
        measure.verdict(False, f"{len(failures)} handlers have failed, first on {failures[0]}")
    measure.verdict(True, f"all nodes converge; the longest wait was {max(waits_ms):,} ms (target: {TARGET_MS} ms)")


if __name__ == "__main__":
    main()
