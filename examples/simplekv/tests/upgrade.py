#!/usr/bin/env python3
"""Upgrades three nodes from an older version, one at a time, under load from redis-py.

In every mix of versions, each node must take writes, and receive those of the others: strings, deletions, counters and expiry."""

import argparse
import contextlib
import itertools
import os
import tempfile
import threading
import time

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

import servers
from servers import measure

NODES = (1, 2, 3)
EXPIRY_DATE = int(time.time()) + 86_400


class Writer(threading.Thread):
    """Writes to one node, and remembers what it has acknowledged."""

    def __init__(self, port):
        super().__init__(name=str(port), daemon=True)
        self.client = redis.Redis("127.0.0.1", port, socket_timeout=30, retry=Retry(NoBackoff(), 0), decode_responses=True)
        self.values = {}  # None if the key was deleted or has to expire
        self.tried = self.acknowledged = 0  # increments
        self.done = threading.Event()

    def run(self):
        for turn in itertools.count():
            if self.done.wait(0.02):
                return
            with contextlib.suppress(redis.ConnectionError, redis.TimeoutError):
                self.step(f"{self.name}-{turn}")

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
        self.tried += 1
        self.client.incr("counter")
        self.acknowledged += 1


def check(writers):
    """Waits until every node has everything that was acknowledged so far."""
    values = {key: value for writer in writers for key, value in writer.values.copy().items()}
    increments = sum(writer.acknowledged for writer in writers)

    def is_complete(client):
        return int(client.get("counter") or 0) >= increments and client.mget(list(values)) == list(values.values())

    time.sleep(0.5)
    measure.wait_for("all nodes to have all writes", lambda: all(is_complete(writer.client) for writer in writers))
    for writer in writers:
        assert int(writer.client.get("counter")) <= sum(other.tried for other in writers), "an increment happened twice"
        sample = [key for key in values if key.endswith("0-long")]
        assert all(writer.client.expiretime(key) == EXPIRY_DATE for key in sample), "an expiry date changed"
    return len(values), increments


def work(writers, seconds):
    before = {writer: writer.acknowledged for writer in writers}
    time.sleep(seconds)
    measure.wait_for("writes on every node", lambda: all(writer.acknowledged > before[writer] for writer in writers))
    assert all(writer.is_alive() for writer in writers), "a client failed"
    check(writers)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=os.path.abspath, help="the old `pasc` command")
    parser.add_argument("examples", type=os.path.abspath, help="the old `examples` directory")
    parser.add_argument("--seconds", type=float, default=5, help="how long each mix of versions runs [default: 5]")
    parser.add_argument("--port", type=int, default=25400, help="the first of 20 free ports; a multiple of 10 [default: 25400]")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        new_file = servers.cluster_file(folder, options.port, len(NODES))
        old_file = new_file.with_name("old.toml")
        old_file.write_text(new_file.read_text().replace(str(servers.HERE.parent), f"{options.examples}/simplekv"))
        old = {n: stack.enter_context(measure.running([options.binary, *servers.node_command(old_file, n)[1:]])) for n in NODES}
        writers = [Writer(options.port + n) for n in NODES]
        measure.wait_for("the cluster", lambda: all(servers.call(options.port + n, b"DBSIZE").startswith(b":") for n in NODES))
        for writer in writers:
            writer.start()
        work(writers, options.seconds)
        for n in NODES:
            old[n].terminate()
            old[n].wait(60)
            stack.enter_context(measure.running(servers.node_command(new_file, n)))
            work(writers, options.seconds)
            print(f"n{n} is upgraded", flush=True)
        for writer in writers:
            writer.done.set()
            writer.join()
        keys, increments = check(writers)
    measure.verdict(True, f"all nodes have the right values for {keys:,} keys and {increments:,} increments")


if __name__ == "__main__":
    main()
