#!/usr/bin/env python3
"""Damages blocks of the files of stopped nodes, with and without a power cut, and fills the disks of running ones.

After damage to one member of three, the cluster must heal by itself and have every acknowledged write. After damage to more, or to a
single node, it must have them all, refuse to serve, or report the loss; `pasc restore --salvage` must then keep a beginning of them."""

import contextlib
import random
import struct
import subprocess
import zlib

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NodeExistsError, NoNodeError, QuotaExceededError
from kazoo.handlers.threading import KazooTimeoutError
from redis.exceptions import ResponseError

from harness import (
    PASC,
    argument_parser,
    heading,
    isolate,
    new_directory,
    row,
    serving,
    simplekv,
    verdict,
    wait_for,
    wait_until_caught_up,
    zookeeper,
)

BLOCK = 4096
KEYS = 40
# How long a cluster that has lost a majority is watched for serving anyway.
REFUSAL_SECONDS = 8


def value(key):
    return f"{key:05}" * 100


class Redis:
    refusal = ResponseError

    def __init__(self, node):
        self.client = node.client()

    @staticmethod
    def nodes(size, settings=()):
        nodes = simplekv.cluster([f"params.writes={min(size, 2)}"], size)
        for node in nodes:
            node.settings += settings
        return nodes

    def write(self, key):
        assert self.client.set(key, value(key)) == "OK"

    def read(self, key):
        return self.client.get(key)

    def close(self):
        self.client.close()


class ZooKeeper:
    refusal = QuotaExceededError

    def __init__(self, node):
        self.client = KazooClient(node.address, timeout=30)
        wait_for("a session", lambda: self.succeeds(lambda: self.client.start(20)))
        wait_for("a sync", lambda: self.succeeds(lambda: self.client.sync("/")))

    @staticmethod
    def nodes(size, settings=()):
        return zookeeper.ensemble(settings) if size > 1 else [zookeeper.Pasc(settings)]

    @staticmethod
    def succeeds(call):
        try:
            call()
        except QuotaExceededError:
            raise
        except NodeExistsError:
            pass
        except (KazooException, KazooTimeoutError):
            return False
        return True

    def write(self, key):
        wait_for("a write", lambda: self.succeeds(lambda: self.client.create(f"/{key}", value(key).encode())))

    def read(self, key):
        with contextlib.suppress(NoNodeError):
            return self.client.retry(self.client.get, f"/{key}")[0].decode()
        return None

    def close(self):
        self.client.stop()
        self.client.close()


def write(kind, node, first):
    with contextlib.closing(kind(node)) as client:
        for key in range(first, first + KEYS):
            client.write(key)
    return first + KEYS


def missing(kind, node, count):
    with contextlib.closing(kind(node)) as client:
        found = [client.read(key) for key in range(count)]
    assert all(text in (None, value(key)) for key, text in enumerate(found)), f"{node.name} has a wrong value"
    return [key for key, text in enumerate(found) if text is None]


def cut_power(node, chance):
    """Leaves the mark as the node last synced it."""
    node.kill()
    last = struct.pack("<Q", struct.unpack_from("<Q", (node.data / "synced").read_bytes())[0] - chance.randrange(30))
    mark = last + struct.pack("<I", zlib.crc32(last)) + b"PSM2" + bytes(8)
    (node.data / "synced").write_bytes(mark + struct.pack("<I", zlib.crc32(mark)))


def damage(node, chance):
    """Half of the time it hits the end of the log, where damage can hide."""
    files = sorted(file for file in node.data.iterdir() if file.name not in ("lock", "reserve") and file.stat().st_size)
    is_at_end = chance.random() < 0.5
    file = max(node.data.glob("log-*"), key=lambda log: int(log.name[4:])) if is_at_end else chance.choice(files)
    data = bytearray(file.read_bytes())
    blocks = range(0, len(data), BLOCK)
    start = chance.choice(blocks[-3:] if is_at_end else blocks)
    end = min(start + BLOCK, len(data))
    how = chance.choice(["flip", "zeros", "noise", "cut"])
    if how == "flip":
        data[chance.randrange(start, end)] ^= 1 << chance.randrange(8)
    elif how == "cut":
        del data[start:]
    else:
        data[start:end] = bytes(end - start) if how == "zeros" else chance.randbytes(end - start)
    file.write_bytes(data)
    return f"{node.name}/{file.name} {how} {start}"


def disturb(nodes, victims, has_power_cut, chance):
    """Returns what it did, and a function that returns what the nodes have logged since."""
    stopped = nodes if has_power_cut else victims
    for node in stopped:
        node.pause()
    for node in stopped:
        if has_power_cut:
            cut_power(node, chance)
        else:
            node.kill()
    done = ["power cut"] * has_power_cut + [damage(node, chance) for node in victims]
    lengths = [len(node.log()) for node in nodes]
    for node in stopped:
        node.start()
    return ", ".join(done), lambda: "".join(node.log()[length:] for node, length in zip(nodes, lengths, strict=True))


def damage_one(kind, rounds, chance):
    with serving(kind.nodes(3)) as nodes:
        count, lost = 0, 0
        for number in range(rounds):
            wait_until_caught_up(nodes)
            count = write(kind, chance.choice(nodes), count)
            victims = [] if number % 5 == 4 else [chance.choice(nodes)]
            done, _ = disturb(nodes, victims, number % 2 == 1 or not victims, chance)
            wait_until_caught_up(nodes)
            gone = sum(len(missing(kind, node, count)) for node in nodes)
            row(kind.__name__, done, f"lost {gone}" if gone else "healed")
            lost += gone
    return lost == 0


def damage_most(kind, size, chance):
    with serving(kind.nodes(size)) as nodes:
        wait_until_caught_up(nodes)
        count = write(kind, nodes[0], 0)
        victims = chance.sample(nodes, chance.randint(size // 2 + 1, size))
        done, log = disturb(nodes, victims, chance.random() < 0.5, chance)
        wait_for("the nodes to start", lambda: log().count("listening on") + log().count("Nothing was changed") >= len(victims))
        serves = False
        with contextlib.suppress(TimeoutError, AssertionError):
            serves = wait_for("all nodes to serve", lambda: all(node.is_ready() for node in nodes), REFUSAL_SECONDS)
        if not serves:
            outcome = "refused; " + salvage(kind, nodes, victims[0], count)
        elif missing(kind, nodes[0], count):
            outcome = "loss reported" if "found damaged files" in log() or "in doubt" in log() else "SILENT LOSS"
        else:
            outcome = "all data"
        row(kind.__name__, done, outcome)
    return "SILENT" not in outcome


def salvage(kind, nodes, source, count):
    for node in nodes:
        node.kill()
    directory = next(iter(source.data.parent.glob("*.damaged-1")), source.data)
    kept = new_directory("kept") / source.name
    subprocess.check_call(["cp", "-a", directory, kept])
    for node in nodes:
        file, *settings = node.cluster_arguments()
        command = [PASC, "restore", file, kept, "--name", node.name, "--salvage", "--replace", *settings]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if "nothing can be salvaged" in done.stderr:
            return "the snapshot is lost"
        assert done.returncode == 0 and "was salvaged" in done.stderr, done.stderr
    for node in nodes:
        node.start()
    wait_until_caught_up(nodes)
    gone = missing(kind, nodes[0], count)
    assert gone == list(range(count - len(gone), count)), f"the salvaged writes have a hole: {gone}"
    return f"salvaged {count - len(gone)} of {count}"


def fill_disk(kind):
    """Another program takes all space. Writes must be refused, while reads and a restart work, until there is room again."""
    disk = new_directory("disk")
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=32m", "tmpfs", disk])
    (node,) = kind.nodes(1)
    node.data = disk / node.name
    node.start().wait()
    count = write(kind, node, 0)
    with contextlib.suppress(OSError):
        (disk / "filler").write_bytes(bytes(32 << 20))
    for _ in range(2):
        with contextlib.closing(kind(node)) as client, contextlib.suppress(kind.refusal):
            # The node looks at its disk every second, and after every MiB.
            for _ in range(100 * KEYS):
                client.write(count)
                count += 1
            raise AssertionError("no write was refused")
        assert missing(kind, node, count) == [] and not list(node.data.glob("*.new"))
        node.kill()
        node.start().wait()
    (disk / "filler").unlink()
    wait_for("the node to notice", lambda: "has room again" in node.log())
    count = write(kind, node, count)
    node.stop()
    lost = missing(kind, node.start().wait(), count)
    node.remove()
    subprocess.check_call(["umount", disk])
    row(kind.__name__, "full disk", f"lost {len(lost)}" if lost else "refused writes, then went on")
    return not lost


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--rounds", type=int, default=20, help="of damage to one member; a quarter as many hit more, and a single node")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    isolate(needs_namespaces=True)
    chance, results = random.Random(options.seed), []
    heading("server", "fault", "outcome")
    for kind in (ZooKeeper, Redis):
        results += [fill_disk(kind), damage_one(kind, options.rounds, chance)]
        results += [damage_most(kind, size, chance) for _ in range(options.rounds // 4) for size in (3, 1)]
    verdict(all(results), f"{results.count(False)} of {len(results)} scenarios lost writes silently or did not heal")


if __name__ == "__main__":
    main()
