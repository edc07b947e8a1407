"""Moves an ensemble from Debian's ZooKeeper to ours and back, with the same zoo.cfg, while Curator and kazoo clients keep running.

    python3 migration.py --rounds 2

After each move, the clients must still have their sessions, locks and watches, and every node its data, access list and stat. One
member stops early each time, so that the members' files differ, and a client writes until the rest stop. Needs kazoo, and
Debian's packages `zookeeper`, `libcurator-recipes-java`, `libsnappy-java` and `default-jdk-headless`.
"""

import argparse
import contextlib
import hashlib
import itertools
import json
import logging
import os
import subprocess
import threading
import time

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException
from kazoo.security import make_acl, make_digest_acl

from harness import PASC, PATIENCE_SECONDS, SERVERS, free_ports, isolate, new_directory, serving, wait_for
from harness.zookeeper import QUICK_JAVA, Debian, class_path

IDS = [2, 7, 200]  # the sessions of the last one have negative ids
TIMEOUT_S = 180
CLASS_PATH = class_path("zookeeper", "curator-client", "curator-framework", "curator-recipes", "guava", "slf4j-simple")


class Member(Debian):
    """Runs either server from one zoo.cfg."""

    def __init__(self, ports, index):
        super().__init__(ports, index + 1)
        self.is_ours, self.properties = False, {"org.slf4j.simpleLogger.showDateTime": "true"}
        (self.data.parent / "myid").write_text(f"{IDS[index]}\n")
        self.keys = {
            "dataDir": self.data.parent,
            "dataLogDir": self.directory / "logs",
            "tickTime": 2000,
            "initLimit": 10,
            "syncLimit": 10,
            "maxSessionTimeout": TIMEOUT_S * 1000,
            "admin.enableServer": "false",
            "4lw.commands.whitelist": "*",
            "snapCount": 300,
            "preAllocSize": 256,
            "snapshot.compression.method": ["", "gz", "snappy"][index],
        }
        for port, id in zip(itertools.count(ports + 10, 10), IDS, strict=False):
            self.keys[f"server.{id}"] = f"127.0.0.1:{port + 1}:{port + 2};127.0.0.1:{port}"

    def command(self):
        portable = "--set=process.server.params.portable_sessions=true"
        return [PASC, "serve", "zookeeper", "--config", self.write_config(), portable] if self.is_ours else super().command()

    def is_up(self):
        return b"Mode:" in self.word(b"srvr")

    def export(self):
        subprocess.run([PASC, "zookeeper", "export", "--config", self.write_config()], check=True)

    def checksums(self):
        return {path: hashlib.sha256(path.read_bytes()).digest() for path in self.directory.glob("*/version-2/*")}


def connect(hosts):
    client = KazooClient(hosts, TIMEOUT_S, connection_retry={"max_tries": -1, "max_delay": 1}, auth_data=[("digest", "ann:secret")])
    client.start(PATIENCE_SECONDS)
    return client


class Holder:
    """A kazoo client that holds a lock and watches a node."""

    def __init__(self, hosts, name):
        self.client, self.states, self.lock = connect(hosts), [], f"/kazoo/{name}"
        self.session = self.client.client_id
        self.client.add_listener(self.states.append)
        self.client.Lock(self.lock).acquire()
        self.client.DataWatch("/watched", lambda data, _: setattr(self, "watched", data))

    def check(self, watched):
        wait_for("kazoo to see the change", lambda: self.watched == watched.encode() and self.client.connected)
        assert KazooState.LOST not in self.states and self.client.client_id == self.session, self.states
        assert not self.client.Lock(self.lock).acquire(blocking=False), "the lock is free"


class Curator:
    def __init__(self, hosts):
        classes, source = new_directory("curator"), SERVERS / "zookeeper/tests/MigrationClient.java"
        subprocess.run(["javac", "-cp", CLASS_PATH, "-d", classes, "-nowarn", source], check=True)
        command = ["java", *QUICK_JAVA, "-cp", f"{CLASS_PATH}:{classes}", "MigrationClient", hosts, str(TIMEOUT_S * 1000)]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        self.session = self.state()["session"]

    def state(self):
        print(file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def check(self, watched):
        expected = {"connected": True, "session": self.session, "losses": 0, "leads": True, "watched": watched}
        wait_for(f"Curator to have the state {expected}", lambda: self.state() == expected)


def change(client, name, count):
    """Gives every field of the stats a history."""
    protected = [make_digest_acl("ann", "secret", all=True), make_acl("ip", "127.0.0.1", read=True)]
    client.ensure_path(f"/tree/{name}")
    for i in range(count):
        path = client.create(f"/tree/{name}/n-", os.urandom(i % 50), sequence=True, ephemeral=i % 7 == 0)
        if i % 3 == 0:
            transaction = client.transaction()
            transaction.set_data(path, b"changed")
            transaction.create("/tree/queue-", sequence=True)
            transaction.commit()
        if i % 4 == 0:
            client.set_acls(path, protected)
        if i % 5 == 0:
            client.delete(path)


def dump(client, path):
    nodes = {path: (*client.get(path), client.get_acls(path)[0])}
    for name in client.get_children(path):
        # Each server writes its own settings to /zookeeper/config.
        if (child := f"{path.rstrip('/')}/{name}") not in ["/zookeeper/config", "/load"]:
            nodes |= dump(client, child)
    return nodes


def write_until_stopped(client, acknowledged, stop):
    with contextlib.suppress(KazooException, client.handler.timeout_exception):
        while not stop.is_set():
            acknowledged.append(client.create_async("/load/n-", sequence=True).get(timeout=TIMEOUT_S))


def move(members, early, client, name):
    """Stops one kind of server and starts the other. Returns the tree and the writes from before."""
    was_ours = early.is_ours
    if not was_ours:
        early.stop()
    wait_for("the client to be back", lambda: client.connected)
    client.retry(client.sync, "/")
    change(client, name, 150)
    before, acknowledged, stop = dump(client, "/"), [], threading.Event()
    writer = threading.Thread(target=write_until_stopped, args=(client, acknowledged, stop))
    writer.start()
    wait_for("the writer to be busy", lambda: len(acknowledged) > 20)
    start = time.monotonic()
    for member in members if was_ours else []:
        member.export()
    for member in members:
        member.kill()
    stop.set()
    checksums = [member.checksums() for member in members]
    for member in members:
        member.is_ours = not was_ours
        member.start()
    for member in members:
        member.wait()
    print(f"{name}: all members serve after {time.monotonic() - start:.1f} s")
    writer.join()
    assert was_ours or checksums == [member.checksums() for member in members], "ZooKeeper's files have changed"
    return before, acknowledged


def compare(member, before, acknowledged):
    reader = connect(member.address)
    reader.sync("/")
    after, written = dump(reader, "/"), {f"/load/{name}" for name in reader.get_children("/load")}
    reader.stop()
    for path in sorted(before.keys() | after.keys()):
        assert before.get(path) == after.get(path), f"{member.address}{path}: {after.get(path)}, expected {before.get(path)}"
    assert written.issuperset(acknowledged), f"{member.address} has lost {set(acknowledged) - written}"


def run(members, rounds, cleanup):
    hosts = ",".join(member.address for member in members)
    client = connect(hosts)
    cleanup.callback(client.stop)
    for path in ["/watched", "/load"]:
        client.create(path)
    curator = Curator(hosts)
    holders = []
    for number, early in zip(range(2 * rounds), itertools.cycle(members)):
        name = f"{number + 1}-to-{'zookeeper' if number % 2 else 'pasc'}"
        # Sessions that begin on either server must survive.
        holders.append(Holder(members[-1].address, name))
        cleanup.callback(holders[-1].client.stop)
        before, acknowledged = move(members, early, client, name)
        wait_for("the clients to be back", lambda: client.connected and curator.state()["connected"])
        for member in members:
            compare(member, before, acknowledged)
        client.set("/watched", name.encode())
        for survivor in [curator, *holders]:
            survivor.check(name)
        print(f"{name}: {len(before)} equal nodes, {len(acknowledged)} writes kept, {len(holders) + 1} clients kept their locks")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=2, help="how often to move there and back")
    options = parser.parse_args()
    isolate()
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    ports = free_ports()
    with serving([Member(ports, index) for index in range(len(IDS))]) as members, contextlib.ExitStack() as cleanup:
        run(members, options.rounds, cleanup)
    print("passed")


if __name__ == "__main__":
    main()
