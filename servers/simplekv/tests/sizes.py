#!/usr/bin/env python3
"""Runs commands, scripts and pipelines on a million elements. Each must give the right result, or an error that names a limit, and no
connection may break. In a cluster, they go through the last node, and the others must end up with the same data."""

import re
import time

import redis

from harness import argument_parser, heading, isolate, row, serving, verdict, wait_for, wait_until_caught_up
from harness.simplekv import cluster, failures

PATIENCE_SECONDS = 600
BATCH = 5000


def fill(client, count):
    for start in range(0, count, BATCH):
        members = {f"member:{n:09}": n for n in range(start, start + BATCH)}
        client.mset(members)
        client.sadd("set", *members)
        client.zadd("sorted", members)
        client.rpush("list", *members)


def commands(count):
    """Each with its reply, or the length of that."""
    return [
        ("KEYS member:*", count),
        ("KEYS *:gone:*", 0),
        ("SMEMBERS set", count),
        ("LRANGE list 0 -1", count),
        ("ZRANGE sorted 0 -1 WITHSCORES", 2 * count),
        ("SINTERCARD 2 set set", count),
        ("ZUNIONSTORE union 2 set sorted", count),
        ("RENAMENX list renamed", 1),
        (f"SPOP set {count - 1}", count - 1),
        ("ZREMRANGEBYRANK sorted 1 -1", count - 1),
        (f"EVAL for\ti=1,{2 * count}\tdo\tredis.call('INCR','n')end\treturn(1) 0", 1),
        (f"EVAL local\tn=0\tfor\ti=1,{count * 100}\tdo\tn=n+i\tend\treturn(1) 0", 1),
    ]


def run(client, command, expected):
    """Returns whether the command was refused."""
    start, outcome = time.monotonic(), "done"
    try:
        reply = client.execute_command(*command.split(" "))
        assert (reply if isinstance(reply, int) else len(reply)) == expected, command
    except redis.ResponseError as error:
        limit = re.search("`(instructions|temporary_words|script_steps)`", str(error))
        assert limit, error
        outcome = f"refused for {limit[0]}"
    row(" ".join(command.split()), outcome, f"{time.monotonic() - start:.1f} s")
    return outcome != "done"


def send_before_reading(client):
    """Requests and replies are both larger than the sockets' buffers."""
    pipeline = client.pipeline(transaction=False)
    for _ in range(1500):
        pipeline.getset("page", "x" * 20_000)
    assert pipeline.execute().count("x" * 20_000) == 1499


def summary(client):
    return client.dbsize(), client.scard("set"), client.zcard("sorted"), client.zcard("union"), client.llen("renamed"), client.get("n")


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--elements", type=int, default=1_000_000, help="a multiple of 5000 [default: 1000000]")
    parser.add_argument("--nodes", type=int, default=1, help="the size of the cluster [default: 1]")
    parser.add_argument("--set", action="append", default=[], help="a setting such as `limits.temporary_words=16777216`; allows refusals")
    options = parser.parse_args()
    isolate()
    with serving(cluster(options.set, options.nodes)) as nodes:
        wait_until_caught_up(nodes)
        clients = [node.client(PATIENCE_SECONDS) for node in nodes]
        fill(clients[-1], options.elements)
        wait_for("all nodes to be filled", lambda: all(client.llen("list") == options.elements for client in clients), PATIENCE_SECONDS)
        heading("command", "outcome", "time")
        refused = sum(run(clients[-1], *command) for command in commands(options.elements))
        send_before_reading(clients[-1])
        wait_for("all nodes to catch up", lambda: all(node.metrics("serving") == [len(nodes)] for node in nodes), PATIENCE_SECONDS)
        wait_for("all nodes to agree", lambda: len({summary(client) for client in clients}) == 1)
        assert not failures(nodes), failures(nodes)
        peak = max(node.memory_bytes("VmHWM") for node in nodes) / 2**30
    verdict(not refused or bool(options.set), f"{refused} commands were refused, and a node needed up to {peak:.1f} GiB")


if __name__ == "__main__":
    main()
