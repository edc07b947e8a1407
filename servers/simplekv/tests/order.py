#!/usr/bin/env python3
"""Kills the decider while the other nodes still fetch a write that was too large to be sent, and after it has made further ones.
They may lack the latest writes, but must only ever show a state that the decider has had."""

import contextlib
import time

import redis

from harness import argument_parser, isolate, serving, verdict, wait_for, wait_until_caught_up
from harness.simplekv import cluster, failures

FILL = """
redis.call('DEL', 'published')
for i = 1, ARGV[1] do redis.call('HSET', 'draft', i, ARGV[2]:rep(ARGV[3])) end
redis.call('INCR', 'fills')"""


def shown(client):
    transaction = client.pipeline().get("fills")
    for key in ["draft", "published"]:
        transaction.hlen(key).hget(key, 1).hget(key, 200)
    return tuple(str(reply)[:8] for reply in transaction.execute())


def write(client, fields, renames):
    """Returns all states on the way."""
    states = [shown(client)]
    for command in [("EVAL", FILL, 0, fields, "L", 1000), ("EVAL", FILL, 0, 100, "s", 1)] + [("RENAME", "draft", "published")] * renames:
        client.execute_command(*command)
        states.append(shown(client))
    return states


def watch(nodes, states, is_done):
    def has_ended():
        for node in nodes:
            with contextlib.suppress(redis.RedisError):
                state = shown(node.client())
                assert state in states, f"{node.name} shows {state}, but the decider only had {states}"
        return is_done()

    wait_for("the nodes to settle", has_ended)


def crash(nodes, fields, number):
    decider, others = nodes[0], nodes[1:]
    states = write(decider.client(), fields, renames=number % 2)
    time.sleep(number // 2 * 0.1)
    decider.kill()
    watch(others, states, lambda: all(node.metrics("serving") == [2] for node in others))
    watch(others, states, lambda: True)
    decider.start()
    watch(nodes, states, lambda: all(node.metrics("serving") == [3] for node in nodes))
    wait_for("all nodes to have the last write", lambda: all(shown(node.client()) == states[-1] for node in nodes))


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--rounds", type=int, default=12, help="how often to kill the decider, each time later [default: 12]")
    parser.add_argument("--fields", type=int, default=20_000, help="the size of the large write, in kB [default: 20000]")
    parser.add_argument("--set", action="append", default=[], help="a setting such as `params.max_edit_bytes=500000`")
    options = parser.parse_args()
    isolate()
    with serving(cluster(options.set)) as nodes:
        for number in range(options.rounds):
            wait_until_caught_up(nodes)
            crash(nodes, options.fields, number)
        assert not failures(nodes), failures(nodes)
    verdict(True, f"no node has shown a mix of writes in {options.rounds} crashes")


if __name__ == "__main__":
    main()
