#!/usr/bin/env python3
"""Makes one server after the other copy a large tree while a client writes. The first server has missed many writes, and the
others have lost their disks. In the end, all nodes must still be there."""

import argparse
import itertools
import time

from client import Connection, buffer, number, text
from harness import PATIENCE_SECONDS, heading, isolate, row, serving, verdict
from harness.zookeeper import add_cluster, ensemble
from versus import fill


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nodes", type=int, default=200_000, help="how many nodes to create [default: 200000]")
    parser.add_argument("--flat", action="store_true", help="give all nodes the same parent")
    parser.add_argument("--size", type=int, default=3, choices=[3, 5], help="how many servers there are [default: 3]")
    add_cluster(parser)
    options = parser.parse_args()
    isolate()
    with serving(ensemble((), options.cluster, options.size)) as servers:
        start = time.monotonic()
        fill(servers[0], options.nodes, "-" if options.flat else "/")
        print(f"created {options.nodes:,} nodes in {time.monotonic() - start:.1f} s")
        heading("server", "copying took", "writes meanwhile", "longest wait")
        for victim, other in zip(servers, servers[1:] + servers):
            replace(victim, Connection(other.port), options.nodes)
        counts = [count(Connection(server.port), options.nodes, options.flat) for server in servers]
    verdict(set(counts) == {options.nodes}, f"every server has to have all {options.nodes:,} nodes")


def replace(victim, client, nodes):
    victim.kill()
    if victim.number == 1:
        # This is more than the others can buffer for it.
        for _ in range(2500):
            write(client, bytes(10_000))
    else:
        victim.wipe()
    client.send("ping")
    zxid = client.receive()[1]
    victim.start()
    times = [time.monotonic()]
    while len(times) % 100 or not has_tree(victim, nodes, zxid):
        assert times[-1] < times[0] + PATIENCE_SECONDS, "the server does not catch up"
        write(client, b"x")
        times.append(time.monotonic())
    longest = max(b - a for a, b in itertools.pairwise(times))
    row(victim.number, f"{times[-1] - times[0]:.1f} s", len(times) - 1, f"{1000 * longest:.0f} ms")


def count(client, nodes, is_flat):
    def below(path):
        return int.from_bytes(client.call("get_all_children_number", text(path))[1])

    return below("/") - 3 if is_flat else sum(1 + below(f"/group-{group}") for group in range(nodes // 1000))


def write(client, data):
    assert client.call("set_data", text("/group-0") + buffer(data) + number(-1))[0] == 0


def has_tree(server, nodes, zxid):
    """With stores, a server can answer before the store on its node has the tree."""
    is_complete = min(server.metrics("nodes"), default=0) > nodes and all(server.metrics("is_right"))
    return is_complete and min(server.metrics("zxid"), default=0) >= zxid and server.is_up()


if __name__ == "__main__":
    main()
