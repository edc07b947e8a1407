#!/usr/bin/env python3
"""Runs a skewed cache load against SimpleKV and redis-server, under each policy, with and without tags. Each server gets room for the
same number of keys. The hit rates must be within 5 points, and SimpleKV's memory within 10 % of its limit."""

import itertools
import random

from harness import argument_parser, heading, isolate, row, serving, verdict, wait_for, wait_until_caught_up
from harness.simplekv import Redis, cluster, failures

POLICIES = ["noeviction", "allkeys-lru", "volatile-lru", "allkeys-random", "volatile-random", "volatile-ttl"]
VALUE = "x" * 500
BATCH = 100


def name(rank, options, has_tags):
    """With tags, the popular keys have none, half of the rest share one, and the others share twenty."""
    if not has_tags or rank < options.keys // 10:
        return f"page:none:{rank:08}"
    return f"page:{{{rank % 40 if rank % 2 else 0:02}}}:{rank:08}"


def info(client, field):
    return int(client.info("memory").split(f"{field}:")[1].split()[0])


def store(client, keys):
    """Returns how many writes were refused."""
    pipeline = client.pipeline(transaction=False)
    for key in keys:
        pipeline.set(key, VALUE, ex=3600)
    return sum(isinstance(reply, Exception) for reply in pipeline.execute(raise_on_error=False))


def prepare(clients, policy, keys):
    """Fills the nodes of one store, and makes their present size their limit."""
    clients[0].flushall()
    wait_for("the flush", lambda: all(client.dbsize() == info(client, "lazyfree_pending_objects") == 0 for client in clients))
    for client in clients:
        client.config_set("maxmemory", 0, "maxmemory-policy", policy)
    for start in range(0, len(keys), BATCH):
        assert store(clients[0], keys[start : start + BATCH]) == 0
    wait_for("all nodes to have all keys", lambda: all(client.dbsize() == len(keys) for client in clients))
    # Redis keeps its old tables until it has rehashed them. Counting those would give it room for more keys.
    for start in range(0, len(keys), BATCH):
        assert all(clients[0].mget(keys[start : start + BATCH]))
    for client in clients:
        client.config_set("maxmemory", info(client, "used_memory"))


def measure(stores, policy, has_tags, options):
    """Returns the hit rate of each store, and the largest share of its limit that a node of the first one has used."""
    chance = random.Random(1)
    keys = [name(rank, options, has_tags) for rank in range(5 * options.keys)]
    weights = list(itertools.accumulate((rank + 1) ** -0.9 for rank in range(len(keys))))
    initial = chance.sample(keys, options.keys)
    for clients in stores:
        prepare(clients, policy, initial)
    hits, fullest = [0] * len(stores), 0.0
    batches = 4 * options.keys // BATCH
    # The first half warms the caches up.
    for turn in range(-batches, batches):
        wanted = chance.choices(keys, cum_weights=weights, k=BATCH)
        for number, clients in enumerate(stores):
            client = clients[turn % len(clients)]
            missed = [key for key, value in zip(wanted, client.mget(wanted), strict=True) if value is None]
            assert store(client, missed) == 0 or policy == "noeviction"
            hits[number] += BATCH - len(missed) if turn >= 0 else 0
        fullest = max(fullest, *(info(client, "used_memory") / info(client, "maxmemory") for client in stores[0]))
    return [100 * count / batches / BATCH for count in hits], fullest


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--keys", type=int, default=10_000, help="how many keys fit; the load has five times as many [default: 10000]")
    parser.add_argument("--nodes", type=int, default=1, help="the size of SimpleKV's cluster, up to 3 [default: 1]")
    parser.add_argument("--policy", choices=POLICIES, action="append", help="[default: all]")
    options = parser.parse_args()
    isolate()
    is_met = True
    with serving(cluster(["durability=none"], options.nodes)) as nodes, serving([Redis()]) as others:
        wait_until_caught_up(nodes)
        stores = [[server.client() for server in servers] for servers in (nodes, others)]
        heading("policy", "tags", "hits in SimpleKV", "in Redis", "most memory, of the limit", "keys in SimpleKV", "in Redis")
        for policy, has_tags in itertools.product(options.policy or POLICIES, [False, True]):
            (ours, theirs), fullest = measure(stores, policy, has_tags, options)
            sizes = [clients[0].dbsize() for clients in stores]
            row(policy, "yes" if has_tags else "no", f"{ours:.1f} %", f"{theirs:.1f} %", f"{100 * fullest:.1f} %", *sizes)
            # Redis measures idle times in seconds, so it can do worse on a fast machine.
            is_met &= ours >= theirs - 5 and fullest <= 1.1
        assert not failures(nodes), failures(nodes)
    verdict(is_met, "SimpleKV has to come within 5 points of Redis's hit rate, and within 10 % of its limit")


if __name__ == "__main__":
    main()
