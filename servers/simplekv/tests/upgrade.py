#!/usr/bin/env python3
"""Upgrades three nodes from the last release, one at a time, under load from redis-py.

In every mix of versions, each node must take writes, and receive those of the others: strings, deletions, counters, expiry,
and the elements of large collections."""

import argparse
import itertools
import threading
import time

import redis

from harness import isolate, serving, verdict, wait_for
from harness.released import release
from harness.simplekv import cluster

EXPIRY_DATE = int(time.time()) + 86_400
# Enough for shards.
MANY = [f"{{tag}}{n}" for n in range(3000)]


class Writer(threading.Thread):
    """Writes to one node, and remembers what it has acknowledged."""

    def __init__(self, node):
        super().__init__(name=node.name, daemon=True)
        self.client = node.client()
        self.values = {}  # None if the key was deleted or has to expire
        self.elements = []
        self.tried = self.acknowledged = 0  # increments
        self.done = threading.Event()

    def run(self):
        for turn in itertools.count():
            if self.done.wait(0.02):
                return
            try:
                self.step(f"{self.name}-{turn}")
            except (redis.ConnectionError, redis.TimeoutError, redis.exceptions.TryAgainError):
                continue
            except redis.ResponseError as error:
                # A command that is under way while its decider stops may or may not take effect.
                if "NOREPLICAS" not in str(error):
                    raise

    def step(self, key):
        self.client.set(key, key)
        self.values[key] = key
        self.client.set(f"{key}-long", key, exat=EXPIRY_DATE)
        self.values[f"{key}-long"] = key
        self.client.set(f"{key}-short", key, px=500)
        self.values[f"{key}-short"] = None
        self.client.set(f"{key}-deleted", key)
        self.client.delete(f"{key}-deleted")
        self.values[f"{key}-deleted"] = None
        self.client.hset("hash", key, key)
        self.client.zadd("sorted", {key: 1})
        self.client.rpush("list", key)
        self.client.set("{tag}" + key, key)
        self.values["{tag}" + key] = key
        self.elements.append(key)
        self.tried += 1
        self.client.incr("counter")
        self.acknowledged += 1


def check(writers):
    """Waits until every node has everything that was acknowledged so far."""
    values = {key: value for writer in writers for key, value in writer.values.copy().items()}
    increments = sum(writer.acknowledged for writer in writers)
    elements = {element for writer in writers for element in writer.elements.copy()} | set(MANY)
    values |= dict.fromkeys(MANY, "1")

    def is_complete(client):
        if not all(
            elements <= set(found) for found in (client.hkeys("hash"), client.zrange("sorted", 0, -1), client.lrange("list", 0, -1))
        ):
            return False
        return int(client.get("counter") or 0) >= increments and client.mget(list(values)) == list(values.values())

    time.sleep(0.5)
    wait_for("all nodes to have all writes", lambda: all(is_complete(writer.client) for writer in writers))
    for writer in writers:
        assert int(writer.client.get("counter")) <= sum(other.tried for other in writers), "an increment happened twice"
        sample = [key for key in values if key[-6:] == "0-long"]
        assert all(writer.client.expiretime(key) == EXPIRY_DATE for key in sample), "an expiry date changed"
    return len(values), increments


def fill(client):
    ones = dict.fromkeys(MANY, 1)
    client.mset(ones)
    client.hset("hash", mapping=ones)
    client.zadd("sorted", ones)
    client.rpush("list", *MANY)


def work(writers, seconds):
    before = {writer: writer.acknowledged for writer in writers}
    time.sleep(seconds)
    wait_for("writes on every node", lambda: all(writer.acknowledged > before[writer] for writer in writers))
    assert all(writer.is_alive() for writer in writers), "a client failed"
    check(writers)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=5, help="how long each mix of versions runs [default: 5]")
    parser.add_argument("--password", help="require it, so that the node ports need a key")
    options = parser.parse_args()
    old = release()
    isolate()
    nodes = cluster([f"params.password={options.password}"] if options.password else [])
    for node in nodes:
        node.password = options.password
        node.install(*old)
    with serving(nodes):
        fill(nodes[0].client())
        writers = [Writer(node) for node in nodes]
        for writer in writers:
            writer.start()
        work(writers, options.seconds)
        for node in nodes:
            node.stop()
            node.install()
            node.start().wait()
            work(writers, options.seconds)
            print(f"{node.name} is upgraded", flush=True)
        if options.password:
            wait_for("all nodes to enforce the key", lambda: all(node.data.with_suffix(".locked").exists() for node in nodes))
        work(writers, options.seconds)
        for writer in writers:
            writer.done.set()
            writer.join()
        keys, increments = check(writers)
    verdict(True, f"all nodes have the right values for {keys:,} keys and {increments:,} increments")


if __name__ == "__main__":
    main()
