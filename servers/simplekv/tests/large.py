#!/usr/bin/env python3
"""Fills a list, a hash, a set and a sorted set on three nodes, replaces one node meanwhile, and then deletes the values.

All nodes must converge. The table shows the longest time that another client of each node had to wait for a GET or SET."""

import argparse
import contextlib
import itertools
import threading
import time
from collections.abc import Iterator
from typing import Any

import redis

from harness import heading, isolate, row, serving, verdict, wait_for, wait_until_caught_up
from harness.simplekv import SimpleKv, cluster, failures

BATCH = 500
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
def probing(nodes: list[SimpleKv], phase: str, waits_ms: list[int]) -> Iterator[None]:
    probes = [Probe(node.client(60)) for node in nodes]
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
    row(phase, round(time.monotonic() - start), *longest)


def element(i: int) -> str:
    return f"element-{i:07}"


def fill(nodes: list[SimpleKv], numbers: range) -> None:
    """Writes through the two nodes that stay."""
    first, second = (node.client() for node in nodes[:2])
    for start in range(0, len(numbers), BATCH):
        batch = numbers[start : start + BATCH]
        first.execute_command("RPUSH", "list", *map(element, batch))
        second.execute_command("HSET", "hash", *(word for i in batch for word in (element(i), i)))
        first.execute_command("SADD", "set", *map(element, batch))
        second.execute_command("ZADD", "sorted", *(word for i in batch for word in (i, element(i))))


def wait_for_lengths(nodes: list[SimpleKv], length: int, seconds: float) -> None:
    """A node that is catching up passes reads on, so its lengths count only once it serves."""
    clients = [node.client() for node in nodes]

    def have_converged() -> bool:
        time.sleep(0.5)
        wait_until_caught_up(nodes, seconds)
        lengths = (client.execute_command(command, key) for client in clients for key, command in LENGTHS.items())
        return all(found == length for found in lengths)

    wait_for(f"{length:,} elements in each value on each node", have_converged, seconds)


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


def wait_until_idle(nodes: list[SimpleKv], seconds: float) -> None:
    """Nodes free a deleted value in the background."""

    def is_idle() -> bool:
        before = sum(node.cpu_seconds() for node in nodes)
        time.sleep(3)
        return sum(node.cpu_seconds() for node in nodes) - before < 1

    wait_for("the nodes to become idle", is_idle, seconds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--elements", type=int, default=1_000_000, help="the size of each value [default: 1000000]")
    parser.add_argument("--patience", type=float, default=900, help="the seconds that nodes get to converge [default: 900]")
    options = parser.parse_args()
    isolate()
    numbers, most = range(options.elements), options.elements * 9 // 10
    waits_ms: list[int] = []
    with serving(cluster()) as nodes:
        wait_until_caught_up(nodes)
        replaced = nodes[-1]
        heading("phase", "seconds", *(f"longest wait on {node.name}, ms" for node in nodes))
        with probing(nodes, "idle", []):
            time.sleep(5)
        with probing(nodes, "write nine tenths", waits_ms):
            fill(nodes, numbers[:most])
        wait_until_caught_up(nodes)
        with probing(nodes, f"replace {replaced.name}, and write the rest", waits_ms):
            replaced.kill()
            replaced.wipe()
            replaced.start()
            fill(nodes, numbers[most:])
            wait_for_lengths(nodes, options.elements, options.patience)
        with contextlib.ExitStack() as others:
            for node in nodes[:2]:
                node.pause()
                others.callback(node.resume)
            check_contents(replaced.client(), options.elements)
        wait_for_lengths(nodes, options.elements, options.patience)
        with probing(nodes, "delete", waits_ms):
            nodes[0].client().execute_command("DEL", *LENGTHS)
            wait_for_lengths(nodes, 0, options.patience)
            wait_until_idle(nodes, options.patience)
        assert not (failed := failures(nodes)), f"{len(failed)} handlers have failed, first on {failed[0]}"
    verdict(True, f"all nodes converge; the longest wait was {max(waits_ms):,} ms (target: {TARGET_MS} ms)")


if __name__ == "__main__":
    main()
