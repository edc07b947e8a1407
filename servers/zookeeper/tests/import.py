"""Fills Debian's ZooKeeper with random requests, imports its data into ours, and compares the trees.

    python3 import.py --requests 5000 --seed 1

Also damages the files, and checks that the import notices. Needs Debian's packages `zookeeper` and `default-jre-headless`.
"""

import argparse
import glob
import os
import shutil
import subprocess
import sys

from client import OPEN, Connection, acl, buffer, number, text, vector
from compare import ANN, Reader, Requests, World
from harness import EXAMPLES, isolate, serving
from harness.zookeeper import Debian, Pasc, ensemble

LOGIN = ["--auth", "super:test"]


def fill(server, count, seed):
    """Sends random requests, and then some for cases that these rarely cover."""
    world, requests = World(server), Requests(seed)
    for _ in range(count):
        i, kind, body = requests.next()
        requests.learn(str(kind), world.ask(i, kind, body))
    client = Connection(server.port)
    protected = vector([acl(31, "digest", ANN)])
    nodes = [("/queue", OPEN, 0), ("/zookeeper/quota/queue", OPEN, 0), ("/zookeeper/quota/queue/zookeeper_limits", OPEN, 0)]
    nodes += [("/queue/item-", OPEN, 2)] * 20 + [("/closed", OPEN, 0), ("/closed/inner", protected, 0), ("/ephemeral", OPEN, 1)]
    for path, entries, flags in nodes:
        error, _ = client.call("create", text(path) + buffer(b"data") + entries + number(flags))
        assert error == 0, (path, error)
    for i in range(20):
        client.call("delete", text(f"/queue/item-{i:010}") + number(-1))
    client.call("set_acl", text("/closed") + protected + number(-1))
    client.call("create", text("/large") + buffer(b"x" * 1_048_000) + OPEN + number(0))


def tree(port, path="/"):
    """All nodes with data, access list, kind and the number of children that they ever had; without ephemeral ones."""
    client = Connection(port)
    client.call("auth", number(0) + text("digest") + text("super:test"))
    nodes, waiting = {}, [path]
    while waiting:
        path = waiting.pop()
        data, stat, _ = ask(client, "get_data", text(path) + b"\0", ["buffer", "stat"])
        if path == "/zookeeper/config" or (stat["owner"] > 0):
            continue
        entries, _, _ = ask(client, "get_acl", text(path), ["acl", "stat"])
        names, _ = ask(client, "get_children", text(path) + b"\0", ["names"])
        nodes[path] = data, entries, stat["owner"], (stat["cversion"] + stat["children"]) // 2
        waiting += [f"{path.rstrip('/')}/{name.decode()}" for name in names]
    client.close()
    return nodes


def ask(client, kind, body, fields):
    error, reply = client.call(kind, body)
    assert error == 0, (kind, body, error)
    return Reader(reply, {}).all(fields)


def run_import(*arguments):
    done = subprocess.run([sys.executable, EXAMPLES / "zookeeper/import.py", *arguments], capture_output=True, text=True)
    return done.returncode, done.stdout + done.stderr


def check(found, expected):
    for path in sorted(found.keys() | expected.keys()):
        assert found.get(path) == expected.get(path), f"{path}: {found.get(path)}, expected {expected.get(path)}"


def check_damage(data, address):
    """Damages a copy of the data directory in several ways."""
    copy = data + "-damaged"
    newest = lambda kind: max(glob.glob(f"{copy}/version-2/{kind}.*"), key=lambda path: int(path.split(".")[1], 16))
    dry = [copy, address, "--dry-run", "--overwrite", *LOGIN]

    def damage(kind, place, length=1):
        """Overwrites bytes of the newest file; `place` is a fraction of what is not empty."""
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(data, copy)
        with open(newest(kind), "r+b") as file:
            size = len(file.read().rstrip(b"\0"))
            file.seek(int(place * size) if place < 1 else size - length)
            old = file.read(length)
            file.seek(-length, os.SEEK_CUR)
            file.write(bytes(length) if length > 1 else bytes([old[0] ^ 4]))

    damage("log", 1, 10)
    code, output = run_import(*dry)
    assert code == 0 and "warning" not in output, f"an incomplete transaction at the end: {output}"
    damage("log", 0.5)
    code, output = run_import(*dry)
    assert code == 1 and "damaged at byte" in output, f"a damaged log: {output}"
    code, output = run_import(*dry, "--salvage")
    assert code == 0 and "skipped all later transactions" in output, f"a damaged log, with --salvage: {output}"
    damage("snapshot", 0.5)
    code, output = run_import(*dry)
    assert code == 0 and "warning: skipped" in output, f"a damaged snapshot, and an older one: {output}"


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--requests", type=int, default=5000)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--compression", default="", choices=["", "gz"], help="how snapshots are compressed")
    parser.add_argument("--ensemble", action="store_true", help="import into three servers instead of one")
    options = parser.parse_args()
    isolate()
    source = Debian()
    source.properties |= {"zookeeper.snapCount": 400, "zookeeper.snapshot.compression.method": options.compression}
    ours = ensemble() if options.ensemble else [Pasc()]
    with serving([source, *ours]):
        fill(source, options.requests, options.seed)
        expected = tree(source.port)
        source.stop()
        data, address = f"{source.directory}/data", ours[0].address
        code, output = run_import(data, address)
        assert code == 0, output
        print(output, end="")
        check(tree(ours[0].port), expected)
        code, output = run_import(data, address)
        assert code == 1 and "exist already" in output, output
        code, output = run_import(data, address, "--overwrite", *LOGIN)
        assert code == 0, output
        code, output = run_import(data, address, "--root", "/old/server", *LOGIN)
        assert code == 0, output
        moved = {path.removeprefix("/old/server") or "/": node for path, node in tree(ours[0].port, "/old/server").items()}
        check(moved, {path: node for path, node in expected.items() if not path.startswith("/zookeeper")})
        check_damage(data, address)
        print(f"passed: {len(expected)} nodes are the same on both servers")


if __name__ == "__main__":
    main()
