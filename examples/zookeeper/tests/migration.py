"""Moves an ensemble from Debian's ZooKeeper to ours and back, with the same zoo.cfg, while Curator and kazoo clients keep running.

    python3 migration.py --rounds 2

After each move, the clients must still have their sessions, locks and watches, and every node its data, access list and stat. One
member stops early each time, so that the members' files differ, and a client writes until the rest stop. Needs kazoo, and
Debian's packages `zookeeper`, `libcurator-recipes-java`, `libsnappy-java` and `default-jdk-headless`.
"""

import argparse
import contextlib
import glob
import hashlib
import itertools
import json
import logging
import os
import shutil
import subprocess
import tempfile
import threading
import time

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException
from kazoo.security import make_acl, make_digest_acl

from servers import HERE, Server, measure

IDS = [2, 7, 200]  # the sessions of the last one have negative ids
TIMEOUT_S = 90
JAVA = ["java", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
JARS = ["zookeeper", "snappy-java", "curator-client", "curator-framework", "curator-recipes", "guava", "slf4j-simple"]
CLASS_PATH = ":".join(f"/usr/share/java/{name}.jar" for name in JARS)


class Member(Server):
    """Runs either server from one zoo.cfg."""

    def __init__(self, first_port, index):
        super().__init__(first_port + index)
        self.is_ours, self.config = False, f"{self.directory}/zoo.cfg"
        os.mkdir(f"{self.directory}/data")
        with open(f"{self.directory}/data/myid", "w") as file:
            file.write(f"{IDS[index]}\n")
        settings = {
            "dataDir": f"{self.directory}/data",
            "dataLogDir": f"{self.directory}/logs",
            "tickTime": 2000,
            "initLimit": 30,
            "syncLimit": 10,
            "maxSessionTimeout": TIMEOUT_S * 1000,
            "admin.enableServer": "false",
            "4lw.commands.whitelist": "*",
            "snapCount": 300,
            "preAllocSize": 256,
            "snapshot.compression.method": ["", "gz", "snappy"][index],
        }
        for port, id in enumerate(IDS, first_port):
            settings[f"server.{id}"] = f"127.0.0.1:{port + 10}:{port + 20};127.0.0.1:{port}"
        with open(self.config, "w") as file:
            file.writelines(f"{key}={value}\n" for key, value in settings.items())

    def command(self):
        if self.is_ours:
            return [measure.PASC, "serve", "zookeeper", "--config", self.config]
        return [*JAVA, "-cp", CLASS_PATH, "org.apache.zookeeper.server.quorum.QuorumPeerMain", self.config]

    def export(self):
        subprocess.run([measure.PASC, "zookeeper", "export", "--config", self.config], check=True)

    def checksums(self):
        found = {}
        for path in glob.glob(f"{self.directory}/*/version-2/*"):
            with open(path, "rb") as file:
                found[path] = hashlib.file_digest(file, "sha256").digest()
        return found


def connect(hosts):
    client = KazooClient(hosts, TIMEOUT_S, connection_retry={"max_tries": -1, "max_delay": 1}, auth_data=[("digest", "ann:secret")])
    client.start(60)
    return client


def wait_until(what, condition):
    end = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < end, f"gave up waiting until {what}"
        time.sleep(0.2)


class Holder:
    """A kazoo client that holds a lock and watches a node."""

    def __init__(self, hosts, name):
        self.client, self.states, self.lock = connect(hosts), [], f"/kazoo/{name}"
        self.session = self.client.client_id
        self.client.add_listener(self.states.append)
        self.client.Lock(self.lock).acquire()
        self.client.DataWatch("/watched", lambda data, _: setattr(self, "watched", data))

    def check(self, watched):
        wait_until("kazoo has seen the change", lambda: self.watched == watched.encode() and self.client.connected)
        assert KazooState.LOST not in self.states and self.client.client_id == self.session, self.states
        assert not self.client.Lock(self.lock).acquire(blocking=False), "the lock is free"


class Curator:
    def __init__(self, hosts, classes):
        subprocess.run(["javac", "-cp", CLASS_PATH, "-d", classes, "-nowarn", f"{HERE}/MigrationClient.java"], check=True)
        command = [*JAVA, "-cp", f"{CLASS_PATH}:{classes}", "MigrationClient", hosts, str(TIMEOUT_S * 1000)]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        self.session = self.state()["session"]

    def state(self):
        print(file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def check(self, watched):
        expected = {"connected": True, "session": self.session, "losses": 0, "leads": True, "watched": watched}
        wait_until(f"Curator has the state {expected}", lambda: self.state() == expected)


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
            acknowledged.append(client.create_async("/load/n-", sequence=True).get(timeout=10))


def move(members, early, client, name):
    """Stops one kind of server and starts the other. Returns the tree and the writes from before."""
    was_ours = early.is_ours
    if not was_ours:
        early.stop()
    wait_until("the client is back", lambda: client.connected)
    client.retry(client.sync, "/")
    change(client, name, 150)
    before, acknowledged, stop = dump(client, "/"), [], threading.Event()
    writer = threading.Thread(target=write_until_stopped, args=(client, acknowledged, stop))
    writer.start()
    wait_until("the writer is busy", lambda: len(acknowledged) > 20)
    start = time.monotonic()
    for member in members if was_ours else []:
        member.export()
    for member in members:
        member.stop(kill=True)
    stop.set()
    checksums = [member.checksums() for member in members]
    for member in members:
        member.is_ours = not was_ours
        member.start()
    for member in members:
        wait_until("all members serve", lambda member=member: member.process.poll() or b"Mode:" in member.word(b"srvr"))
        assert member.process.poll() is None, member.log()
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
    for member in members:
        member.start()
    client = connect(hosts)
    cleanup.callback(client.stop)
    for path in ["/watched", "/load"]:
        client.create(path)
    classes = tempfile.mkdtemp()
    cleanup.callback(shutil.rmtree, classes)
    curator = Curator(hosts, classes)
    cleanup.callback(curator.process.kill)
    holders = []
    for number, early in zip(range(2 * rounds), itertools.cycle(members)):
        name = f"{number + 1}-to-{'zookeeper' if number % 2 else 'pasc'}"
        # Sessions that begin on either server must survive.
        holders.append(Holder(members[-1].address, name))
        cleanup.callback(holders[-1].client.stop)
        before, acknowledged = move(members, early, client, name)
        wait_until("the clients are back", lambda: client.connected and curator.state()["connected"])
        for member in members:
            compare(member, before, acknowledged)
        client.set("/watched", name.encode())
        for survivor in [curator, *holders]:
            survivor.check(name)
        print(f"{name}: {len(before)} equal nodes, {len(acknowledged)} writes kept, {len(holders) + 1} clients kept their locks")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=2, help="how often to move there and back")
    parser.add_argument("--port", type=int, default=24710, help="the first of 30 free ports")
    options = parser.parse_args()
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    with contextlib.ExitStack() as cleanup:
        members = [Member(options.port, index) for index in range(len(IDS))]
        for member in members:
            cleanup.callback(member.remove)
        try:
            run(members, options.rounds, cleanup)
        except BaseException:
            print(*(member.log() for member in members), sep="\n")
            raise
    print("passed")


if __name__ == "__main__":
    main()
