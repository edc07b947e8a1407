#!/usr/bin/env python3
"""Grows a cluster from one node to four, replaces all in turn, lets one leave and removes a dead one, as the README describes.

No key may be lost."""

import contextlib
import subprocess

import redis

from harness import PASC, PATIENCE_SECONDS, free_ports, isolate, verdict, wait_for, wait_until_caught_up
from harness.simplekv import cluster

KEYS = 500


class Cluster:
    def __init__(self):
        self.ports = free_ports()
        self.nodes = {}

    def client(self, n):
        return redis.Redis("127.0.0.1", self.nodes[n].port, socket_timeout=PATIENCE_SECONDS, decode_responses=True)

    def stop(self, n):
        self.nodes.pop(n).kill()

    def grow(self, count):
        for new in cluster(size=count, ports=self.ports):
            node = self.nodes.setdefault(new.number, new)
            node.kill()
            node.settings = new.settings
            node.start()
            wait_for(node.name, lambda node=node: node.call(b"PING") == b"+PONG\r\n")

    def replace(self, n):
        self.nodes[n].kill()
        self.nodes[n].wipe()
        self.nodes[n].start()

    def replace_in_turn(self):
        """Goes on as soon as the empty node is ready. By then, it must hold as many keys as before."""
        assert "lacks copies" not in self.pasc("status", "--ready", "--wait=3m")
        for n, node in self.nodes.items():
            before = wait_for(f"{node.name} to count its keys", lambda node=node: node.metrics("keys"))
            self.replace(n)
            wait_for(f"{node.name} to be ready", node.is_ready)
            after = wait_for(f"{node.name} to count its keys", lambda node=node: node.metrics("keys"))
            assert after == before, f"{node.name} is ready with {after} of {before} keys"

    def pasc(self, command, *arguments):
        # `pasc send` needs the source of the program.
        self.nodes[4].is_prebuilt = False
        return subprocess.run([PASC, command, *self.nodes[4].cluster_arguments(), *arguments], stdout=subprocess.PIPE, text=True).stdout

    def tell(self, address, message):
        reply = self.pasc("send", address, message)
        assert "Owners" in reply, reply

    def check(self, copies):
        def stored():
            with contextlib.suppress(redis.RedisError):
                return sum(int(self.client(n).info("keyspace").get("db0", {}).get("keys", 0)) for n in self.nodes)

        wait_for(f"{copies} copies of each key", lambda: stored() == copies * (KEYS + 1))
        for n in self.nodes:
            client = self.client(n)
            assert [client.get(f"k{i}") for i in range(KEYS)] == [str(i) for i in range(KEYS)]
            assert client.scard("set") == 2000
        print(f"nodes {sorted(self.nodes)} have {copies} copies of each key", flush=True)


def main():
    isolate()
    nodes = Cluster()
    nodes.grow(1)
    nodes.client(1).mset({f"k{i}": i for i in range(KEYS)} | {"gone": 1})
    nodes.client(1).sadd("set", *range(2000))
    nodes.client(1).delete("gone")
    for count in (3, 4):
        nodes.grow(count)
        nodes.check(3)
    nodes.replace_in_turn()
    nodes.check(3)
    nodes.tell("s1", "Leave {}")
    wait_for("n1 to hand over its keys", lambda: not nodes.client(1).info("keyspace"))
    nodes.stop(1)
    nodes.check(3)
    wait_until_caught_up(list(nodes.nodes.values()))
    nodes.stop(2)
    wait_for("n2 to count as dead", lambda: '"s2":0' in status_of_n3(nodes))
    replace_while_a_node_is_dead(nodes)
    nodes.check(2)
    verdict(True, "no key was lost")


def replace_while_a_node_is_dead(nodes):
    """The empty node copies what it can, but is ready only once the operator has given up the dead one."""
    nodes.replace(3)
    wait_for("n3 to copy the keys of n4", lambda: nodes.nodes[3].metrics("keys") == [KEYS + 1])
    wait_for("n3 to advise `Remove`", lambda: "send this node `Remove`" in nodes.pasc("status"))
    assert not nodes.nodes[3].is_ready()
    nodes.tell("s3", 'Remove { node: "s2" }')
    wait_for("n3 to be ready", nodes.nodes[3].is_ready)


def status_of_n3(nodes):
    return "".join(line.split("ring")[0] for line in nodes.pasc("status").splitlines() if line.startswith("n3"))


if __name__ == "__main__":
    main()
