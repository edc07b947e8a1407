#!/usr/bin/env python3
"""Pushes nodes towards the limit `state_words` in ways that `maxmemory` does not stop. They must refuse writes instead of failing, and
recover once clients delete data."""

import contextlib
import itertools

import redis

from harness import argument_parser, isolate, serving, verdict, wait_for, wait_until_caught_up
from harness.simplekv import SimpleKv, cluster, failures

SMALL = ["limits.state_words=1000000", "params.slots=256"]
# With majorities, a write that the only peer lacks room for, or misses, ends with `NOREPLICAS`.
EVENTUAL = [*SMALL, "params.majority=false"]


def run(node, commands):
    """Sends commands until one gets -OOM, and returns how many were sent."""
    client, count = node.client(), 0
    while batch := list(itertools.islice(commands, 20)):
        pipeline = client.pipeline(transaction=False)
        for command in batch:
            pipeline.execute_command(*command)
        count += len(batch)
        errors = [reply for reply in pipeline.execute(raise_on_error=False) if isinstance(reply, Exception)]
        assert all(isinstance(error, redis.OutOfMemoryError) for error in errors), errors
        if errors:
            break
    return count


def fill(node):
    count = run(node, (("SET", f"{node.name}:{n}", "x" * 2000) for n in range(200_000)))
    assert count < 200_000, "no write was refused"


def recover(nodes):
    def is_written(node):
        with contextlib.suppress(redis.OutOfMemoryError):
            return node.client().incr("again")

    wait_until_caught_up(nodes)
    for node in nodes:
        wait_for("room for a write", lambda node=node: is_written(node))
    assert not failures(nodes), failures(nodes)[:3]


def add_ttls():
    with serving(cluster(SMALL, 1)) as nodes:
        count = run(nodes[0], (("SADD", n, "x" * 300) for n in itertools.count()))
        run(nodes[0], (("EXPIRE", n, 1000) for n in range(count)))
        nodes[0].client().flushall()
        recover(nodes)


def write_to_a_larger_peer():
    nodes = cluster(EVENTUAL, 2)
    nodes[0] = SimpleKv(EVENTUAL[1:], 2, nodes[1].ports, 1)
    with serving(nodes):
        wait_until_caught_up(nodes)
        fill(nodes[0])
        nodes[0].client().flushall()
        recover(nodes)


def fill_both_sides():
    with serving(cluster(EVENTUAL, 2)) as nodes:
        wait_until_caught_up(nodes)
        one, other = nodes
        other.stop()
        fill(one)
        one.stop()
        fill(other.start().wait())
        one.start()
        wait_for("both nodes to run out of memory", lambda: failures(nodes) or all("no room" in node.log() for node in nodes))
        assert not failures(nodes), failures(nodes)[:3]
        for node in nodes:
            assert node.client().exists(f"{node.name}:0")
        one.client().delete(*(f"{one.name}:{n}" for n in range(4000)))
        other.client().delete(*(f"{other.name}:{n}" for n in range(1000, 4000)))
        recover(nodes)
        assert all(node.client().exists(*(f"{other.name}:{n}" for n in range(4000))) == 1000 for node in nodes)


def main():
    argument_parser(__doc__).parse_args()
    isolate()
    add_ttls()
    write_to_a_larger_peer()
    fill_both_sides()
    verdict(True, "full nodes have refused writes, and have recovered")


if __name__ == "__main__":
    main()
