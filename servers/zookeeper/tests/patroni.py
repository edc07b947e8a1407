"""Runs Patroni, which chooses the primary of a PostgreSQL cluster with the help of ZooKeeper, on an ensemble of ours.
Kills the primary, then each server of the ensemble. Checks that the replica takes over, and that no committed row is lost.

    python3 patroni.py                          # on our ensemble
    python3 patroni.py --debian                 # on Debian's ZooKeeper, for comparison

Needs Debian's packages `patroni`, `python3-kazoo` and `postgresql-15`. PostgreSQL refuses to run as root, so if you are
root, the script runs it as the user `postgres`.
"""

import argparse
import json
import os
import shutil
import signal
import subprocess
import threading
import time

from harness import Server, free_ports, isolate, serving, wait_for, wait_until_caught_up
from harness.zookeeper import Debian, ensemble

PROGRAMS = "/usr/lib/postgresql/15/bin"


class Postgres(Server):
    """A PostgreSQL server and the Patroni process that controls it."""

    def __init__(self, name, port, zookeeper):
        super().__init__(name, port)
        user = {"username": "postgres", "password": "secret"}
        config = {
            "scope": "test",
            "name": name,
            "restapi": {"listen": f"127.0.0.1:{port + 2}", "connect_address": f"127.0.0.1:{port + 2}"},
            "zookeeper": {"hosts": [server.address for server in zookeeper]},
            "bootstrap": {
                # With synchronous replication, a committed row is on both servers.
                "dcs": {"ttl": 15, "loop_wait": 5, "retry_timeout": 5, "synchronous_mode": True},
                "initdb": [{"encoding": "UTF8"}, "data-checksums"],
                "pg_hba": ["host all all 127.0.0.1/32 trust", "host replication all 127.0.0.1/32 trust"],
            },
            "postgresql": {
                "listen": f"127.0.0.1:{port}",
                "connect_address": f"127.0.0.1:{port}",
                "data_dir": f"{self.directory}/data",
                "bin_dir": PROGRAMS,
                "pgpass": f"{self.directory}/pgpass",
                "use_pg_rewind": True,
                "authentication": {"superuser": user, "replication": user},
                "parameters": {"unix_socket_directories": str(self.directory), "dynamic_shared_memory_type": "mmap"},
            },
        }
        with open(f"{self.directory}/patroni.yml", "w") as file:
            json.dump(config, file)
        if os.geteuid() == 0:
            shutil.chown(self.directory, "postgres", "postgres")
            self.prefix = ["setpriv", "--reuid", "postgres", "--regid", "postgres", "--clear-groups"]

    def command(self):
        return ["/usr/bin/patroni", f"{self.directory}/patroni.yml"]

    def is_up(self):
        return self.ask("select 1") == "1"

    def kill(self):
        """Kills Patroni, PostgreSQL and all its workers, as if the machine had lost its power."""
        super().kill()
        with open(f"{self.directory}/data/postmaster.pid") as file:
            lines = file.read().splitlines()
        postmaster, memory = int(lines[0]), lines[6].split()[1]
        with open(f"/proc/{postmaster}/task/{postmaster}/children") as file:
            workers = [int(worker) for worker in file.read().split()]
        for process in [postmaster] + workers:
            try:
                os.kill(process, signal.SIGKILL)
            except ProcessLookupError:
                pass
        # Its shared memory would be gone, too.
        subprocess.run(["ipcrm", "-m", memory], stderr=subprocess.DEVNULL)

    def ask(self, query):
        return ask(query, [self.port])

    def is_primary(self):
        return self.ask("select not pg_is_in_recovery()") == "t"

    def has_replica(self):
        return self.ask("select count(*) from pg_stat_replication where sync_state = 'sync'") == "1"


def ask(query, ports, kind="any"):
    """The answer of the first server of this kind, or None if there is none."""
    hosts = ",".join(["127.0.0.1"] * len(ports))
    connection = f"host={hosts} port={','.join(map(str, ports))} target_session_attrs={kind} user=postgres connect_timeout=2"
    command = [f"{PROGRAMS}/psql", connection, "--no-psqlrc", "-qAtc", query]
    try:
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, timeout=5)
    except subprocess.TimeoutExpired:
        return None
    return done.stdout.strip() if done.returncode == 0 else None


class Writer(threading.Thread):
    """A client that inserts one row after another, on whichever server is the primary."""

    def __init__(self, nodes):
        super().__init__(daemon=True)
        self.ports = [node.port for node in nodes]
        self.committed, self.times = [], []
        self.is_done = False

    def run(self):
        n = 0
        while not self.is_done:
            n += 1
            if ask(f"insert into rows values ({n})", self.ports, "read-write") is not None:
                self.committed.append(n)
                self.times.append(time.time())
            time.sleep(0.05)

    def gap(self, since):
        """The longest time without a commit."""
        times = [time for time in self.times if time > since - 1] + [time.time()]
        return max(b - a for a, b in zip(times, times[1:]))


def wait(condition, what):
    start = time.time()
    wait_for(f"this: {what}", condition)
    print(f"{time.time() - start:6.1f} s  {what}", flush=True)


def run(zookeeper, nodes):
    nodes[0].start()
    wait(nodes[0].is_primary, "the first server is the primary")
    nodes[1].start()
    wait(nodes[0].has_replica, "the second one is its replica")
    assert nodes[0].ask("create table rows (n int primary key)") is not None
    writer = Writer(nodes)
    writer.start()
    wait(lambda: len(writer.committed) > 50, "50 rows are written")

    killed = time.time()
    nodes[0].kill()
    wait(nodes[1].is_primary, "primary killed: the replica is promoted")
    count = len(writer.committed)
    wait(lambda: len(writer.committed) > count + 10, "rows are written again")
    print(f"          longest gap between two commits: {writer.gap(killed):.1f} s")
    nodes[0].start()
    wait(nodes[1].has_replica, "the killed server is back, as a replica")

    # One of these servers is the one that the primary's Patroni is connected to.
    leader = next(server for server in zookeeper if b"Mode: leader" in server.word(b"srvr"))
    for server in [leader] + [server for server in zookeeper if server != leader]:
        wait_until_caught_up(zookeeper)
        killed = time.time()
        server.kill()
        time.sleep(20)
        assert nodes[1].is_primary() and not nodes[0].is_primary(), "the primary has changed"
        print(f"  20.0 s  ensemble's {'leader' if server == leader else 'follower'} killed: the primary stays")
        print(f"          longest gap between two commits: {writer.gap(killed):.1f} s", flush=True)
        server.start().wait()

    writer.is_done = True
    writer.join()
    wait(nodes[1].has_replica, "the replica still follows")
    for node in nodes:
        found = {int(n) for n in node.ask("select n from rows").split()}
        lost = set(writer.committed) - found
        assert not lost, f"{node.name} has lost rows: {sorted(lost)}"
    print(f"passed: {len(writer.committed)} rows committed, none lost")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--debian", action="store_true", help="use Debian's ZooKeeper")
    options = parser.parse_args()
    isolate()
    with serving(Debian.ensemble() if options.debian else ensemble()) as zookeeper:
        nodes = [Postgres(name, free_ports(), zookeeper) for name in ["ann", "bob"]]
        run(zookeeper, nodes)
        # Patroni stops its PostgreSQL when it is asked to end.
        for node in nodes:
            node.stop()


if __name__ == "__main__":
    main()
