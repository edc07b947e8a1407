#!/usr/bin/env python3
"""Grows a cluster from one node to four, lets one leave and removes a dead one, as the README describes. No key may be lost."""

import argparse
import contextlib
import subprocess
import tempfile

import redis

import servers
from servers import measure

KEYS = 500


class Cluster:
    def __init__(self, folder, port, stack):
        self.folder, self.port, self.stack = folder, port, stack
        self.file = None
        self.nodes = {}

    def client(self, n):
        return redis.Redis("127.0.0.1", self.port + n, socket_timeout=30, decode_responses=True)

    def stop(self, n):
        node = self.nodes.pop(n)
        node.kill()
        node.wait()

    def grow(self, count):
        self.file = servers.cluster_file(self.folder, self.port, count)
        for n in range(1, count + 1):
            if n in self.nodes:
                self.stop(n)
            self.nodes[n] = self.stack.enter_context(measure.running(servers.node_command(self.file, n)))
            measure.wait_for(f"n{n}", lambda n=n: servers.call(self.port + n, b"PING") == b"+PONG\r\n")

    def tell(self, address, message):
        reply = subprocess.check_output([measure.PASC, "send", self.file, address, message], text=True)
        assert "Owners" in reply, reply

    def check(self, copies):
        def stored():
            with contextlib.suppress(redis.RedisError):
                return sum(int(self.client(n).info("keyspace").get("db0", {}).get("keys", 0)) for n in self.nodes)

        measure.wait_for(f"{copies} copies of each key", lambda: stored() == copies * (KEYS + 1), 120)
        for n in self.nodes:
            client = self.client(n)
            assert [client.get(f"k{i}") for i in range(KEYS)] == [str(i) for i in range(KEYS)]
            assert client.scard("set") == 2000
        print(f"nodes {sorted(self.nodes)} have {copies} copies of each key", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--port", type=int, default=25440, help="the first of 20 free ports; a multiple of 10 [default: 25440]")
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        cluster = Cluster(folder, parser.parse_args().port, stack)
        cluster.grow(1)
        cluster.client(1).mset({f"k{i}": i for i in range(KEYS)} | {"gone": 1})
        cluster.client(1).sadd("set", *range(2000))
        cluster.client(1).delete("gone")
        for count in (3, 4):
            cluster.grow(count)
            cluster.check(3)
        cluster.tell("s1", "Leave {}")
        measure.wait_for("n1 to hand over its keys", lambda: not cluster.client(1).info("keyspace"), 120)
        cluster.stop(1)
        cluster.check(3)
        cluster.stop(2)
        measure.wait_for("n2 to count as dead", lambda: '"s2":0' in status(cluster))
        cluster.tell("s3", 'Remove { node: "s2" }')
        cluster.check(2)
    measure.verdict(True, "no key was lost")


def status(cluster):
    lines = subprocess.run([measure.PASC, "status", cluster.file], capture_output=True, text=True, check=False).stdout.splitlines()
    return "".join(line.split("ring")[0] for line in lines if line.startswith("n3"))


if __name__ == "__main__":
    main()
