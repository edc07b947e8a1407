#!/usr/bin/env python3
"""Sends the same random writes to this server and to Debian's, below paths with quotas. Compares all errors and counts."""

import argparse
import random

from client import OPEN, Connection, buffer, number, text
from harness import isolate, serving, verdict
from harness.zookeeper import Debian, Pasc

ROOT = "/zookeeper/quota"
# As `setquota` writes them, and as older versions did.
LIMITS = {
    "/a": b"count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=6",
    "/b": b"count=-1,bytes=-1=;byteHardLimit=120;countHardLimit=-1",
    "/c": b"count=2,bytes=10",
    "/d/a": b"count=1,bytes=1=;byteHardLimit=60;countHardLimit=3",
}
QUOTA_EXCEEDED = -125


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--steps", type=int, default=2000, help="how many writes [default: 2000]")
    parser.add_argument("--seed", type=int, default=1, help="for the random numbers [default: 1]")
    options = parser.parse_args()
    isolate()
    chance, refused = random.Random(options.seed), 0
    ours, theirs = Pasc(["process.server.params.enforce_quota=true"]), Debian()
    theirs.properties["zookeeper.enforceQuota"] = "true"
    with serving([ours, theirs]) as servers:
        clients = [Connection(server.port) for server in servers]
        for path in ["/d", *(ROOT + path for path in ["/d", *LIMITS])]:
            call(clients, "create", creation(path, b""))
        for _ in range(options.steps):
            if chance.random() < 0.03:
                change_quota(clients, chance)
            refused += call(clients, *random_write(chance)) == QUOTA_EXCEEDED
            for path in LIMITS:
                counts = [read_stats(client, path) for client in clients]
                assert counts[0] == counts[1], f"{path}: {counts}"
        assert "quota exceeded" in ours.log()
    verdict(refused > 0, f"{options.steps} writes had equal results and counts; {refused} were refused")


def call(clients, kind, body):
    errors = [client.call(kind, body)[0] for client in clients]
    assert errors[0] == errors[1], f"{kind} {body}: {errors}"
    return errors[0]


def creation(path, data, flags=0):
    return text(path) + buffer(data) + OPEN + number(flags)


def random_write(chance):
    path = "/" + "/".join([chance.choice("abcd"), *chance.choices("abc", k=chance.randrange(3))])
    data = chance.choice([None, b"x" * chance.randrange(50)])
    return chance.choices(
        [
            ("create", creation(path, data, chance.choice([0, 0, 0, 1]) if path.count("/") == 3 else 0)),
            ("set_data", text(path) + buffer(data) + number(chance.choice([-1, -1, 0]))),
            ("delete", text(path) + number(-1)),
        ],
        [3, 2, 1],
    )[0]


def change_quota(clients, chance):
    """Sets, changes or removes a quota, as `setquota` and `delquota` do."""
    path = chance.choice(list(LIMITS))
    limits, stats = f"{ROOT}{path}/zookeeper_limits", f"{ROOT}{path}/zookeeper_stats"
    if call(clients, "create", creation(limits, LIMITS[path])) == 0:
        call(clients, "create", creation(stats, b"count=0,bytes=0"))
    elif chance.random() < 0.6:
        call(clients, "set_data", text(limits) + buffer(chance.choice(list(LIMITS.values()))) + number(-1))
    else:
        for node in (limits, stats):
            call(clients, "delete", text(node) + number(-1))


def read_stats(client, path):
    """The error, the counts, their version and their length."""
    error, body = client.call("get_data", text(f"{ROOT}{path}/zookeeper_stats") + b"\0")
    return error, body[:-68], body[-36:-32], body[-16:-12]


if __name__ == "__main__":
    main()
