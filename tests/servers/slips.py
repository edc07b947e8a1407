#!/usr/bin/env python3
"""An operator's slips with backups, restores and directories, on each server that they apply to. None may lose data or split a cluster."""

import contextlib
import json
import os
import re
import shutil
import subprocess
import time
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.exceptions import NodeExistsError

from harness import PASC, chosen_scenarios, free_ports, isolate, serving, verdict, wait_for, wait_until_caught_up
from harness.entries import Entries

CLUSTER = "data/cluster.toml"
NOTES = """
param most: int = 100
param motto: text = ""
message Add   { note: text }
message Show  {}
message Notes { notes: set<text> }
state { notes: set<text> }
on Add(m) { if notes.len() < most and m.note != motto { notes.insert(m.note) } }
on Show { reply Notes { notes } }
"""


class Service(Entries):
    def __init__(self, ports, number, size):
        super().__init__(ports, number, size)
        self.program = NOTES

    def pasc(self, *arguments, code=0):
        ran = subprocess.run([PASC, *map(str, arguments)], cwd=self.directory, capture_output=True, text=True)
        assert ran.returncode == code, ran
        return ran.stdout + ran.stderr

    def restore(self, source, *flags, code=0):
        return self.pasc(*self.command()[1:], "--restore", source, "--replace", *flags, code=code)

    def back_up(self, name="saved"):
        self.pasc("backup", CLUSTER, name, "--wait=3m")
        return self.directory / name

    def readiness(self):
        return self.request(self.node_port, "/ready")[1]

    def add(self, note):
        self.call("Add", note=note)

    def notes(self):
        return set(self.call("Show")[1]["notes"])


class Builtin(Service):
    server = ""
    own_file: Path | None = None

    def command(self):
        if self.own_file:
            return [self.binary, "node", str(self.own_file), f"--name={self.name}"]
        return [self.binary, "serve", self.server, f"--data={self.data}", f"--port={self.port}", *self.flags]


class ZooKeeper(Builtin):
    server = "zookeeper"

    @contextlib.contextmanager
    def client(self):
        client = KazooClient(self.address, timeout=30, command_retry={"max_tries": -1})
        client.start(timeout=180)
        yield client
        client.stop()
        client.close()

    def add(self, note):
        with self.client() as client, contextlib.suppress(NodeExistsError):
            client.retry(client.create, f"/{note}")

    def notes(self):
        with self.client() as client:
            client.retry(client.sync, "/")
            return set(client.retry(client.get_children, "/")) - {"zookeeper"}


class SimpleKv(Builtin):
    server = "simplekv"

    def ask(self, line):
        def attempt():
            with self.connect() as connection:
                connection.sendall(f"{line}\r\n".encode())
                answer = connection.recv(10_000).decode()
            return "" if answer.startswith("-") else answer

        return wait_for(f"an answer to {line}", attempt)

    def add(self, note):
        self.ask(f"SADD notes {note}")

    def notes(self):
        return set(self.ask("SMEMBERS notes").split("\r\n")[2::2])


ON_PAXOS = (Service, ZooKeeper)
EVERY = (*ON_PAXOS, SimpleKv)


@contextlib.contextmanager
def cluster(kind, size=3, flags=()):
    """Yields members that have the note `early`."""
    print(" ", kind.__name__, flush=True)
    ports = free_ports()
    members = [kind(ports, number, size) for number in range(1, size + 1)]
    for member in members:
        member.flags += flags
    with serving(members):
        members[0].add("early")
        check(members, "early")
        yield members


def check(members, *notes):
    wait_until_caught_up(members)
    for member in members:
        wait_for(f"{notes} on {member.name}", lambda it=member: it.notes() == set(notes))


def stop(members):
    for member in members:
        member.stop()


def start(members):
    for member in members:
        member.start()
    return [member.wait() for member in members]


def restore_all(members, source):
    """Returns all that the commands have printed."""
    stop(members)
    output = "".join(member.restore(source) for member in members)
    start(members)
    return output


def serving_cluster():
    """A script restores each member in turn, although the cluster has been restored from the same source before and has new writes."""
    for kind in EVERY:
        with cluster(kind) as members:
            first, _, last = members
            backup = first.back_up()
            first.pasc("dump", backup, "saved.jsonl")
            assert "warning" not in restore_all(members, backup)
            first.add("since")
            check(members, "early", "since")
            last.stop()
            before = {file: file.read_bytes() for file in last.files.iterdir()}
            for source in (backup, first.directory / "saved.jsonl", f"{last.files}.replaced-1"):
                assert "n1, n2 are still running in a cluster that this restore would undo" in last.restore(source, code=2)
            assert before == {file: file.read_bytes() for file in last.files.iterdir()}
            last.wipe()
            assert "or with an empty directory" in last.restore(backup, code=2)
            last.start()
            check(members, "early", "since")
            stop(members[1:])
            assert "n1 is still running" in last.restore(backup, code=2)
            last.wipe()
            assert "n1 is still running" in last.restore(backup, code=2)
            start(members[1:])
            check(members, "early", "since")


def one_share():
    """A restore of five nodes is to be undone, and each node has only some of the keys."""
    keys = [f"key{number}" for number in range(40)]
    with cluster(SimpleKv, 5) as members:
        first = members[0]
        backup = first.back_up()
        for key in keys:
            first.ask(f"SET {key} 1")
        first.pasc("backup", CLUSTER, "share", "--name=n1")
        stop(members)
        for member in members:
            member.restore(backup)
        for source in (f"{first.files}.replaced-1", first.directory / "share"):
            for member in members[:2]:
                assert "only n1's share of the data, so n2, n3, n4, n5 would start empty" in member.restore(source, code=5)
        smaller = SimpleKv(free_ports(), 1, 3)
        assert "only n1's share" in smaller.restore(f"{first.files}.replaced-1", code=5)
        first.restore(f"{first.files}.replaced-1", "--force")
        rename_back(members)
        check(members, "early")
        assert all(first.ask(f"EXISTS {key}") == ":1\r\n" for key in keys)


def missing_shares():
    """Only two of five nodes are restored, so some keys are on none."""
    with cluster(SimpleKv, 5) as members:
        backup = members[0].back_up()

        def restore_first(count, *flags):
            stop(members)
            for member in members:
                member.wipe()
            for member in members[:count]:
                member.restore(backup, *flags)

        restore_first(2)
        for member in members:
            member.start()
        wait_for("the advice", lambda: "Stop all nodes, and restore each" in members[0].log())
        restore_first(5)
        start(members)
        check(members, "early")
        restore_first(2, "--force")
        start(members)


def rename_back(members):
    for member in members:
        member.files.rename(f"{member.files}.undone")
        Path(f"{member.files}.replaced-1").rename(member.files)
    start(members)


def undone_restore():
    """All members were restored by mistake, and have served since."""
    for kind in EVERY:
        with cluster(kind) as members:
            backup = members[0].back_up()
            members[0].add("late")
            restore_all(members, backup)
            stop(members)
            rename_back(members)
            check(members, "early", "late")


def late_survivor():
    """Two nodes lose their disks, and start before the only one that has the data."""
    with cluster(SimpleKv) as members:
        *emptied, survivor = members
        stop(members)
        for member in emptied:
            member.wipe()
            member.start()
        for member in emptied:
            wait_for("the empty node", lambda it=member: "it cannot reach s3," in it.readiness())
        time.sleep(4)  # Longer than a majority with data waits before it settles its identity.
        survivor.start()
        check(members, "early")


def other_list():
    """A node of SimpleKV is told to forget its list, or gets a longer one. The operator follows both pieces of advice."""
    with cluster(SimpleKv) as members:
        first = members[0]
        added = SimpleKv(first.node_port - 1, 4, 4)
        first.stop()
        for flags in (["--forget=id", "--forget=members"], ["--id=1", added.flags[1]]):
            first.flags = flags
            refusal = first.pasc(*first.command()[1:], code=2)
            assert "--data" not in refusal and "raise `count` and extend `nodes.listen`" in refusal, refusal
            first.flags = re.findall("use `(.*?)`", refusal)[0].split()
        first.start()
        check(members, "early")

        text = (first.directory / CLUSTER).read_text().replace("count = 3", "count = 4")
        text = text.replace("[nodes.listen]", f'[nodes.listen]\nn4 = "127.0.0.1:{added.node_port}"')
        for member in (*members, added):
            member.data.mkdir(exist_ok=True)
            member.own_file = member.data / "grown.toml"
            member.own_file.write_text(text.replace(f':{first.port}"', f':{member.port}"'))
        for member in members:
            member.stop()
            member.start().wait()
        with serving([added]):
            check([*members, added], "early")


def outdated_address():
    """A member is replaced after another has moved, and still has the old list."""
    with cluster(Service) as members:
        first, second, last = members
        last.stop()
        last.flags[1] = last.flags[1].replace(f":{last.node_port}", f":{last.node_port + 1}")
        last.node_port += 1
        last.start()
        first.pasc("members", CLUSTER, "add", 3, f"127.0.0.1:{last.node_port}")
        check(members, "early")
        # As the leader, n2 could admit n1 and tell it the new address.
        stop([first, second])
        first.wipe()
        first.start()
        wait_for("the advice", lambda: "If n3 has moved, correct this node's `--members`" in first.readiness())
        first.stop()
        first.flags[1] = last.flags[1]
        start([first, second])
        check(members, "early")


def older_snapshots():
    """All members start from older snapshots of their disks. Their log is first shorter than the backup's, and later longer."""
    for kind in ON_PAXOS:
        with cluster(kind) as members:
            first = members[0]
            stop(members)
            for member in members:
                shutil.copytree(member.files, member.directory / "snapshot")
            start(members)
            for _ in range(3):
                first.add("late")
            backup = first.back_up()
            stop(members)
            for member in members:
                shutil.rmtree(member.files)
                (member.directory / "snapshot").rename(member.files)
            start(members)
            for name, flags in (("shorter", []), ("longer", ["--no-load"])):
                command = ["backup", CLUSTER, shutil.copy(backup, first.directory / name), "--replace", "--wait=3m", *flags]
                assert "may hold writes that the new one lacks" in first.pasc(*command)
                assert (first.directory / f"{name}.kept-1").read_bytes() == backup.read_bytes()
                for _ in range(8):
                    first.add("other")
                assert "warning" not in first.pasc(*command)


def empty_source():
    """A member has lost its disk and has started empty, and the operator takes its directory for the survivor's."""
    for kind in EVERY:
        with cluster(kind) as members:
            first, _, last = members
            stop(members)
            first.wipe()
            first.start()
            wait_for("the empty member", lambda it=first: "cannot serve" in it.readiness())
            first.stop()
            assert "it has never had any data" in last.restore(first.files, code=5)
            check(start(members), "early")
            stop(members)
            first.wipe()
            first.start()
            wait_for("the empty member", lambda it=first: "cannot serve" in it.readiness())
            first.stop()
            last.restore(first.files, "--force")


def nightly_backup():
    """All disks are lost, and the members have started again when the next backup is due."""
    for kind in EVERY:
        with cluster(kind, 1) as members:
            (member,) = members
            backup = member.back_up()
            command = ["backup", CLUSTER, backup, "--replace", "--wait=3m"]
            assert "warning" not in member.pasc(*command)
            member.stop()
            member.wipe()
            start(members)
            assert "is of another cluster; it is kept as" in member.pasc(*command)
            assert "warning" not in member.pasc(*command)
            assert [file.name for file in member.directory.glob("saved.*")] == ["saved.kept-1"]
            restore_all(members, "saved.kept-1")
            check(members, "early")


def short_list():
    """The first member is restored with the list that it had before the cluster grew."""
    for kind in ON_PAXOS:
        with cluster(kind, flags=["--reconfig"] if kind is ZooKeeper else []) as members:
            first = members[0]
            backup = first.back_up()
            stop(members)
            whole = first.flags[1]
            short = whole.split(",")[0]
            if kind is ZooKeeper:
                # With one entry in `--members`, it would be a standalone server.
                short += ",127.0.0.1:1,127.0.0.1:2"
                short = "--members=" + ",".join(f"{id}={it}" for id, it in zip((1, 4, 5), short.partition("=")[2].split(","), strict=True))
            first.flags[1] = short
            refusal = first.restore(backup, code=2)
            assert "could form a second cluster" in refusal and f"n3 at 127.0.0.1:{members[2].node_port}" in refusal, refusal

            first.flags[1] = whole
            first.restore(backup)
            first.flags[1] = short
            assert "restore it again with that list" in first.pasc(*first.command()[1:], code=2)
            first.restore(backup, "--force")
            first.wipe()
            assert "leaves out n2, n3, which the source counts among its members. If they still run" in first.restore(backup)
            if kind is Service:
                assert first.start().wait().notes() == {"early"}
            first.flags[1] = whole
            restore_all(members, backup)
            check(members, "early")


def other_options():
    """The restore on a new machine lacks a parameter, and has another address."""
    options = {
        Service: (["--param=most=500", "--param=motto=secret", "--limit=outputs=77"], "`most` of `entries` was 500"),
        ZooKeeper: (["--set=process.server.params.tick=3000000"], "`tick` of `server` was 3000000"),
        SimpleKv: (["--set=process.store.params.writes=2"], "`writes` of `store` was 2"),
    }
    for kind, (flags, difference) in options.items():
        with cluster(kind, flags=flags) as members:
            first = members[0]
            backup = first.back_up()
            stop(members)
            usual = first.flags
            first.flags = [usual[0], usual[1].replace(f":{members[2].node_port}", ":1")]
            for source in (backup, members[1].files):
                first.wipe()
                if kind is Service:
                    assert "a value for the parameter `most`" in first.restore(source, code=2)
                output = first.restore(source, *["--force"] * (kind is Service))
                assert f"warning: the parameter {difference} in the source, and now is" in output, output
                assert f"n3 had the address 127.0.0.1:{members[2].node_port} in the source, and now has 127.0.0.1:1" in output, output
                assert kind is not Service or "`motto`" in output and "secret" not in output and "limit `outputs`" in output, output
            first.flags = usual
            assert "the source is now in" in members[1].restore(members[1].files)
            assert "in the source" not in restore_all(members, backup)
            check(members, "early")


def other_directories():
    """A rolling restart runs with another `--data`, and later all members start with the usual one."""
    for kind in ON_PAXOS:
        with cluster(kind) as members:
            for member in members:
                member.stop()
                member.data = member.directory / "elsewhere"
                member.start()
                wait_until_caught_up(members)
            members[0].add("since")
            for directory in ("data", "elsewhere", "data"):
                stop(members)
                for member in members:
                    member.data = member.directory / directory
                    member.start()
                if directory == "elsewhere":
                    check(members, "early", "since")
                    continue
                for member in members[:2]:
                    wait_for("the way out", lambda it=member: "Start it in the directory that it has used last" in it.readiness())
                assert not any(member.is_up() for member in members)
            stop(members)
            sources = [member.directory / name / member.name for name in ("data", "elsewhere") for member in members]
            assert "/elsewhere/" in chosen(members[0], *sources)
            restore_all(members, shutil.copytree(chosen(members[0], *sources[:3]), members[0].directory / "source"))
            check(members, "early")


def chosen(member, *sources):
    return member.pasc("compare", *sources).splitlines()[-1].removesuffix(" holds all writes of the others")


def stale_survivor():
    """A member misses writes and a backup, and runs again later. Its files are then the newest, but the backup has more."""
    for kind in ON_PAXOS:
        with cluster(kind) as members:
            first, second, last = members
            older = first.back_up("older")
            last.stop()
            first.add("late")
            backup = first.back_up()
            stop(members)
            last.start()
            wait_for("the survivor", lambda it=last: "no quorum" in it.readiness())
            last.stop()
            assert chosen(first, last.files, older, backup) == chosen(first, backup, last.files) == str(backup)
            (first.directory / "new-disk").mkdir()
            assert chosen(first, "new-disk", backup) == str(backup)
            (first.directory / "new-disk" / "notes.txt").touch()
            assert "not the directory of a node" in first.pasc("compare", "new-disk", backup, code=5)
            first.pasc("dump", backup, "saved.jsonl")
            assert "cannot tell" in first.pasc("compare", backup, "saved.jsonl", code=6)

            restore_all(members, older)
            first.add("since")
            check(members, "early", "since")
            stop(members)
            assert chosen(first, older, second.files) == str(second.files)
            assert "different clusters" in first.pasc("compare", backup, second.files, code=6)
    with cluster(SimpleKv, 1) as (member,):
        assert "cannot tell" in member.pasc("compare", member.back_up("one"), member.back_up("two"), code=6)


def restore_as_root():
    if os.geteuid() != 0 or Path("/proc/self/uid_map").read_text().split()[2] == "1":
        return print("  skipped, because it needs root and a second user")
    user = 61234
    for kind in EVERY:
        with cluster(kind, 1) as members:
            (member,) = members
            backup = member.back_up()
            member.stop()
            for is_empty in (False, True):
                if is_empty:
                    member.wipe()
                    member.data.mkdir()
                subprocess.run(["chown", "-R", f"{user}:{user}", member.data], check=True)
                member.restore(backup)
                owners = {str(path): (path.stat().st_uid, path.stat().st_gid) for path in member.data.rglob("*")}
                assert set(owners.values()) == {(user, user)}, json.dumps(owners)


def main():
    restores = (serving_cluster, empty_source, one_share, missing_shares, undone_restore, short_list, other_options, restore_as_root)
    starts = (other_directories, late_survivor, other_list, outdated_address)
    scenarios = chosen_scenarios(__doc__, *restores, *starts, nightly_backup, older_snapshots, stale_survivor)
    isolate()
    for name, scenario in scenarios.items():
        print(name, flush=True)
        scenario()
    verdict(True, f"nothing was lost: {', '.join(scenarios)}")


if __name__ == "__main__":
    main()
