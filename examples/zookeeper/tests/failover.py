"""Kills servers of an ensemble, and cuts them off from the others, while kazoo clients use it. Checks that sessions survive,
that no acknowledged write is lost, that writes are linearizable, that reads never go back, and that watches fire before the data.

    pip install kazoo
    python3 failover.py --kills 5
    python3 failover.py --kills 5 --partitions 5        # needs permission to create network namespaces
"""

import argparse
import itertools
import logging
import random
import statistics
import struct
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss

import network
from client import Connection, text
from servers import add_cluster, ensemble, measure, serving

SHARED = "/shared"


class Writer(threading.Thread):
    """A client that keeps creating nodes of its own, and writing and reading a shared one."""

    def __init__(self, name, servers):
        super().__init__(name=name, daemon=True)
        hosts = ",".join(f"{server.host}:{server.port}" for server in servers)
        self.client = KazooClient(hosts, randomize_hosts=False)
        self.client.start()
        self.client.create(f"{SHARED}/{name}", ephemeral=True, makepath=True)
        self.acknowledged, self.tried = set(), set()
        self.writes = []            # of the shared node: version, start, end and data
        self.reads = []             # version and data
        self.is_done = self.has_passed = False

    def run(self):
        seen = 0
        while not self.is_done:
            path = f"/{self.name}-{len(self.tried)}"
            self.tried.add(path)
            try:
                self.acknowledged.add(self.client.create(path))
                data, stat = self.client.get(SHARED, watch=lambda _: None)
                assert stat.version >= seen, f"read version {stat.version} after {seen}"
                self.reads.append((stat.version, data))
                seen, start = stat.version, time.monotonic()
                seen = self.client.set(SHARED, path.encode()).version
                self.writes.append((seen, start, time.monotonic(), path.encode()))
                # Callbacks run later in another thread, but kazoo forgets a watch as soon as its event arrives.
                assert not self.client._data_watchers.get(SHARED), "a write was answered before the watch fired"
            except ConnectionLoss:
                pass
        self.has_passed = True


def check_history(writers):
    """Versions give the order of writes. It has to agree with real time, and with what was read."""
    writes = sorted(write for writer in writers for write in writer.writes)
    written = {version: data for version, _, _, data in writes}
    assert len(written) == len(writes), "two writes have the same version"
    starts = itertools.accumulate((start for _, start, _, _ in writes), max)
    assert all(end > start for (_, _, end, _), start in zip(writes, starts)), "a write was ordered after one that began later"
    for version, data in (read for writer in writers for read in writer.reads):
        assert written.setdefault(version, data) == data, f"version {version} has two values"
    assert len(set(written.values())) == len(written), "a write happened twice"


def connect(server, seconds=20):
    """A server that was down for long takes the tree of another one, and meanwhile accepts no clients."""
    end = time.time() + seconds
    while True:
        try:
            return Connection(server.port, host=server.host)
        except OSError:
            if time.time() > end:
                raise
            time.sleep(0.1)


def children(server):
    connection = connect(server)
    connection.call("sync", text("/"))
    error, body = connection.call("get_children", text("/") + b"\0")
    assert error == 0
    (count,), names, at = struct.unpack(">i", body[:4]), set(), 4
    for _ in range(count):
        (length,) = struct.unpack(">i", body[at : at + 4])
        names.add("/" + body[at + 4 : at + 4 + length].decode())
        at += 4 + length
    return names


def disturb(victim, how, chance):
    """Kills a server and starts it again, or cuts it off for a while."""
    if how == "kill":
        victim.stop(kill=True)
        time.sleep(1)
        victim.start()
    else:
        # Clients that still reach the server must not trust it for long.
        links = chance.choice([[network.SERVERS], [network.SERVERS, network.CLIENTS]])
        for link in links:
            network.set_link(victim, link, "down")
        time.sleep(chance.choice([1, 5]))
        for link in links:
            network.set_link(victim, link, "up")
    victim.wait()
    time.sleep(1)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--kills", type=int, default=5)
    parser.add_argument("--partitions", type=int, default=0)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--port", type=int, default=24210, help="the first of 50 free ports; the tens are 10")
    parser.add_argument("--interval", type=int, default=1000, help="slots between two checkpoints")
    parser.add_argument("--size", type=int, default=3, choices=[3, 5], help="how many servers there are")
    add_cluster(parser)
    options = parser.parse_args()
    if options.partitions:
        network.enter()
    chance = random.Random(options.seed)
    names = ["server", "store" if options.cluster == "external.toml" else "replica"]
    settings = [f"process.{name}.params.interval={options.interval}" for name in names]
    servers = ensemble(options.port, settings, options.cluster, options.size)
    if options.partitions:
        network.isolate(servers)
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    with serving(servers):
        writers = [Writer(f"w{i}", servers[i // 2 :] + servers[: i // 2]) for i in range(2 * len(servers))]
        for writer in writers:
            writer.start()
        time.sleep(1)
        gaps = []
        for how in chance.sample(["kill", "partition"], counts=[options.kills, options.partitions], k=options.kills + options.partitions):
            leaders = [server for server in servers if b"leader" in server.word(b"srvr")]
            victim = chance.choice(leaders or servers) if chance.random() < 0.7 else chance.choice(servers)
            start = time.monotonic()
            disturb(victim, how, chance)
            times = sorted(end for writer in writers for _, _, end, _ in writer.writes if end > start - 0.5)
            times = [start - 0.5, *times, time.monotonic()]
            gaps.append(max(b - a for a, b in zip(times, times[1:])))
        for writer in writers:
            writer.is_done = True
        for writer in writers:
            writer.join(10)
        assert all(writer.has_passed for writer in writers), "a client failed or hangs"
        check_history(writers)
        acknowledged = set().union(*(writer.acknowledged for writer in writers))
        tried = set().union(*(writer.tried for writer in writers))
        for server in servers:
            found = children(server) - {"/zookeeper", SHARED}
            assert acknowledged <= found <= tried, f"{server.address}: lost {acknowledged - found}, invented {found - tried}"
        assert len(writers[0].client.get_children(SHARED)) == len(writers), "a session was lost"
    count = len(acknowledged) + sum(len(writer.writes) for writer in writers)
    print(f"{options.kills} kills, {options.partitions} partitions, {count} writes; nothing was lost, and the history is correct")
    print("longest times without a write, in ms:", *(round(1000 * gap) for gap in gaps))
    measure.verdict(statistics.median(gaps) < 0.5, f"their median is {1000 * statistics.median(gaps):.0f} ms; it has to be below 500")


if __name__ == "__main__":
    main()
