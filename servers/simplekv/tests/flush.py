#!/usr/bin/env python3
"""Flushes a cluster while clients write to every node: as it is, with a node away, and with a crash right afterwards. No node may show
a part of a flush or of a transaction, and all must end up with the same keys and free the memory."""

import itertools
import threading

from harness import argument_parser, isolate, serving, verdict, wait_for, wait_until_caught_up
from harness.released import release
from harness.simplekv import cluster, failures


def fill(nodes, count):
    """Returns some of the keys."""
    wait_until_caught_up(nodes)
    keys = [f"old:{n}" if n % 4 else f"{{old}}:{n}" for n in range(count)]
    client = nodes[0].client()
    for start in range(0, count, 1000):
        client.mset(dict.fromkeys(keys[start : start + 1000], 1))
    wait_for("all nodes to have all keys", lambda: all(node.client().exists(keys[-1]) for node in nodes))
    return keys[:: count // 99]


def write_pairs(node, pairs, done):
    client = node.client()
    for n in itertools.count():
        pair = f"job:{node.name}:{n}", f"{{old}}:{node.name}:{n}"
        if n % 2:
            client.pipeline().set(pair[0], 1).set(pair[1], 1).execute()
        else:
            client.mset(dict.fromkeys(pair, 1))
        pairs.append(pair)
        if done.wait(0.005):
            return


def wait_until_gone(nodes, sample):
    def are_gone():
        counts = {node.client().exists(*sample) for node in nodes}
        assert counts <= {0, len(sample)}, f"the nodes show {counts} of {len(sample)} keys"
        return counts == {0}

    wait_for("all nodes to apply the flush", are_gone)


def flush_under_load(nodes, flusher, count):
    sample, pairs, done = fill(nodes, count), [], threading.Event()
    writers = [threading.Thread(target=write_pairs, args=(node, pairs, done), daemon=True) for node in nodes]
    for writer in writers:
        writer.start()
    wait_for("some writes", lambda: len(pairs) > 20)
    assert flusher.client().pipeline(transaction=False).flushall().exists(*sample).set("later", 1).execute()[1] == 0
    wait_until_gone(nodes, sample)
    assert all(writer.is_alive() for writer in writers), "a client failed"
    done.set()
    for writer in writers:
        writer.join()
    wait_until_caught_up(nodes)
    wait_for("the nodes to agree", lambda: len({frozenset(node.client().keys()) for node in nodes}) == 1)
    left = set(flusher.client().keys())
    assert "later" in left and all((one in left) == (other in left) for one, other in pairs)
    wait_for("the right counts", lambda: all(node.client().dbsize() == len(node.client().keys()) for node in nodes))


def flush_and_crash(nodes, count):
    sample = fill(nodes, count)
    away, flusher = nodes[0], nodes[-1]
    wait_until_caught_up(nodes)
    away.kill()
    wait_for("the others to notice", lambda: all(node.metrics("serving") == [2] for node in nodes[1:]))
    flusher.client().flushdb()
    nodes[1].kill()
    nodes[1].start()
    away.start()
    wait_until_caught_up(nodes)
    wait_until_gone(nodes, sample)
    wait_for("the memory to be freed", lambda: all("lazyfree_pending_objects:0" in node.client().info() for node in nodes))
    assert all(node.client().dbsize() == 0 for node in nodes)


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--keys", type=int, default=30_000, help="how many keys each flush removes [default: 30000]")
    parser.add_argument("--released", action="store_true", help="the second node runs the last release")
    options = parser.parse_args()
    old = release() if options.released else ()
    isolate()
    nodes = cluster()
    nodes[1].install(*old)
    with serving(nodes):
        for flusher in (nodes[0], nodes[2]):
            flush_under_load(nodes, flusher, options.keys)
        flush_and_crash(nodes, options.keys)
        assert not failures(nodes), failures(nodes)
    verdict(True, "each flush was one step on every node")


if __name__ == "__main__":
    main()
