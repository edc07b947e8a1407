#!/usr/bin/env python3
"""Makes one server after the other copy a large tree while clients write. The first server has missed many writes, and the
others have lost their disks. In the end, all nodes must still be there.

A server has caught up when it opens a session, which takes a write of its own. Memory is the peak during the copy, less what
that server or a peer held before. `--nodes 900000 --value-bytes 800 --last 1` measures a state of 1 GB."""

import argparse
import contextlib
import itertools
import re
import threading
import time

from client import Connection, buffer, number, text
from harness import PATIENCE_SECONDS, heading, isolate, row, serving, verdict, wait_until_caught_up
from harness.released import release
from harness.zookeeper import add_cluster, ensemble
from versus import fill

POLL_SECONDS = 0.1


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nodes", type=int, default=200_000, help="how many nodes to create [default: 200000]")
    parser.add_argument("--value-bytes", type=int, default=100, help="the size of their data, up to 900 [default: 100]")
    parser.add_argument("--flat", action="store_true", help="give all nodes the same parent")
    parser.add_argument("--writers", type=int, default=4, help="how many clients write without a pause [default: 4]")
    parser.add_argument("--size", type=int, default=3, choices=[3, 5], help="how many servers there are [default: 3]")
    parser.add_argument("--last", type=int, default=5, metavar="N", help="replace only the last N servers")
    parser.add_argument("--released", type=int, nargs="*", default=[], metavar="N", help="these servers run the last release")
    add_cluster(parser)
    options = parser.parse_args()
    old = release() if options.released else ()
    isolate()
    servers = ensemble((), options.cluster, options.size)
    for index in options.released:
        servers[index - 1].install(*old)
    with serving(servers):
        start = time.monotonic()
        fill(servers[0], options.nodes, "-" if options.flat else "/", options.value_bytes)
        print(f"created {options.nodes:,} nodes in {time.monotonic() - start:.1f} s")
        usual_bytes = {server: server.settled_memory_bytes() for server in servers}
        heading("server", "state", "copying", "catching up", "writes", "longest wait", "same before", "extra memory", "on a peer")
        for victim in servers[-options.last :]:
            replace(victim, [server for server in servers if server is not victim], usual_bytes, options)
        counts = [count(Connection(server.port), options.nodes, options.flat) for server in servers]
    verdict(set(counts) == {options.nodes}, f"every server has to have all {options.nodes:,} nodes")


def replace(victim, peers, usual_bytes, options):
    held = [usual_bytes[server] for server in [victim, *peers]]
    wait_until_caught_up([victim, *peers])
    victim.kill()
    client = Connection(peers[0].port)
    # The first write waits for any election. 2,500 are more than the others can buffer for the victim.
    for _ in range(2500 if victim.number == 1 else 1):
        write(client, bytes(10_000))
    if victim.number > 1:
        victim.wipe()
    with writing(peers, options.writers) as waits_before:
        time.sleep(2)
    client.send("ping")
    zxid, peaks = client.receive()[1], held[1:]
    with writing(peers, options.writers) as waits:
        start = time.monotonic()
        victim.start()
        while not has_caught_up(victim, options.nodes, zxid):
            assert time.monotonic() < start + PATIENCE_SECONDS * max(1, options.nodes / 200_000), "the server does not catch up"
            peaks = [max(peak, peer.memory_bytes()) for peak, peer in zip(peaks, peers, strict=True)]
            time.sleep(POLL_SECONDS)
        took = time.monotonic() - start
    copied = re.findall(r"copied the state of \S+, (\S+ MB) in (\S+ s)", victim.log()) or [("", "in parts")]
    extras = victim.memory_bytes("VmHWM") - held[0], max(peak - before for peak, before in zip(peaks, held[1:], strict=True))
    longest = (f"{1000 * max(times):.0f} ms" for times in (waits, waits_before))
    row(victim.number, *copied[-1], f"{took:.1f} s", len(waits), *longest, *(f"{extra / 1e6:.0f} MB" for extra in extras))


@contextlib.contextmanager
def writing(servers, writers):
    """Yields a list that grows by how long each write has taken."""
    waits, errors, is_over = [], [], threading.Event()

    def keep_writing(client):
        try:
            while not is_over.is_set():
                start = time.monotonic()
                write(client, b"x" * 100)
                waits.append(time.monotonic() - start)
        except (OSError, AssertionError) as error:
            errors.append(error)
        client.close()

    clients = [Connection(server.port) for server in itertools.islice(itertools.cycle(servers), writers)]
    threads = [threading.Thread(target=keep_writing, args=[client], daemon=True) for client in clients]
    for thread in threads:
        thread.start()
    yield waits
    is_over.set()
    for thread in threads:
        thread.join()
    assert not errors, f"a write has failed: {errors[0]!r}"


def count(client, nodes, is_flat):
    def below(path):
        return int.from_bytes(client.call("get_all_children_number", text(path))[1])

    return below("/") - 3 if is_flat else sum(1 + below(f"/group-{group}") for group in range(nodes // 1000))


def write(client, data):
    assert client.call("set_data", text("/group-0") + buffer(data) + number(-1))[0] == 0


def has_caught_up(server, nodes, zxid):
    """With stores, a server can answer before the store on its node has the tree."""
    is_complete = min(server.metrics("nodes"), default=0) > nodes and all(server.metrics("is_right"))
    if not is_complete or min(server.metrics("zxid"), default=0) < zxid or not server.is_up():
        return False
    with contextlib.suppress(OSError):
        Connection(server.port).close()
        return True
    return False


if __name__ == "__main__":
    main()
