#!/usr/bin/env python3
"""Flips bits in the stored data of a running server, while one client reads and writes over one connection.

Half of the flips hit a value that the client reads next, and the others any word of the state. No answer may be wrong, and the
connection must stay open. Needs Linux, and kazoo and redis from PyPI."""

import argparse
import contextlib
import json
import logging
import os
import pathlib
import random
import re
import sys
import time
from typing import Any, Protocol

import redis
from kazoo.client import KazooClient  # type: ignore[import-untyped]

from harness import PASC, Node, free_ports, isolate, serving

PAGE_BYTES = 4096
# The C library puts this many bytes before a large block.
BLOCK_HEADER = 16
BATCH = 1000


class Client(Protocol):
    def fill(self, keys: range) -> None: ...
    def read(self, keys: range) -> list[bytes]: ...
    def write(self, key: int, data: bytes) -> None: ...
    def has_kept_connection(self) -> bool: ...


def value(key: int, version: int = 0) -> bytes:
    return b"value-%07d-%07d" % (key, version) + b"." * 43


class RedisClient:
    def __init__(self, port: int) -> None:
        self.client: Any = redis.Redis(port=port, single_connection_client=True, socket_timeout=120)
        self.first_id = self.client.client_id()

    def fill(self, keys: range) -> None:
        self.client.mset({f"key-{key}": value(key) for key in keys})

    def read(self, keys: range) -> list[bytes]:
        return list(self.client.mget([f"key-{key}" for key in keys]))

    def write(self, key: int, data: bytes) -> None:
        self.client.set(f"key-{key}", data)

    def has_kept_connection(self) -> bool:
        return bool(self.client.client_id() == self.first_id)


class ZooKeeperClient:
    def __init__(self, port: int) -> None:
        logging.getLogger("kazoo").setLevel(logging.ERROR)
        self.client: Any = KazooClient(f"127.0.0.1:{port}", timeout=30)
        self.client.start(60)
        self.changes: list[str] = []
        self.client.add_listener(self.changes.append)

    def fill(self, keys: range) -> None:
        transaction = self.client.transaction()
        for key in keys:
            transaction.create(f"/key-{key}", value(key))
        transaction.commit()

    def read(self, keys: range) -> list[bytes]:
        return [request.get()[0] for request in [self.client.get_async(f"/key-{key}") for key in keys]]

    def write(self, key: int, data: bytes) -> None:
        self.client.set(f"/key-{key}", data)

    def has_kept_connection(self) -> bool:
        return not self.changes


class Memory:
    """The two copies of the largest state of a process. Both begin with a zero, their epoch, the hash key and their size."""

    def __init__(self, pid: int) -> None:
        self.file = os.open(f"/proc/{pid}/mem", os.O_RDWR)
        starts: dict[bytes, list[int]] = {}
        for line in pathlib.Path(f"/proc/{pid}/maps").read_text().splitlines():
            span, mode, *rest = line.split()
            first, end = (int(digits, 16) for digits in span.split("-"))
            for start in range(first + BLOCK_HEADER, end, PAGE_BYTES) if mode == "rw-p" and len(rest) == 3 else ():
                with contextlib.suppress(OSError):
                    head = os.pread(self.file, 56, start - BLOCK_HEADER)
                    block_bytes, zero, _, key, _, words = (int.from_bytes(head[at : at + 8], "little") for at in range(8, 56, 8))
                    if zero == 0 and key >> 32 and block_bytes % PAGE_BYTES == 2 and 192 < words < block_bytes // 7:
                        starts.setdefault(head[32:48], []).append(start)
        self.copies = max((pair for pair in starts.values() if len(pair) == 2), key=lambda pair: self.size(pair[0]))
        self.bytes = self.size(self.copies[0])
        self.key = os.pread(self.file, 16, self.copies[0] + 16)

    def size(self, start: int) -> int:
        return 8 * int.from_bytes(os.pread(self.file, 8, start + 32), "little")

    def offsets_of_values(self) -> dict[int, int]:
        words = os.pread(self.file, self.bytes, self.copies[0])
        return {int(found[1]): found.start() for found in re.finditer(rb"value-(\d{7})-", words)}

    def flip(self, copy: int, offset: int, bit: int) -> None:
        if os.pread(self.file, 16, self.copies[copy] + 16) != self.key:
            sys.exit("FAIL: the state has moved in memory; run this again")
        (byte,) = os.pread(self.file, 1, self.copies[copy] + offset)
        os.pwrite(self.file, bytes([byte ^ 1 << bit]), self.copies[copy] + offset)


class Served(Node):
    """A node that `pasc serve` runs."""

    def __init__(self, server: str, flags: list[str]) -> None:
        super().__init__(server, free_ports(), 1)
        self.flags, self.peer_port = flags, self.port + 10_000

    def command(self) -> list[str]:
        return [PASC, "serve", self.cluster, "--port", str(self.port), "--data", str(self.data), *self.flags]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("server", choices=["simplekv", "zookeeper"])
    parser.add_argument("--keys", type=int, default=300_000, help="how many keys or nodes to store [default: 300000]")
    parser.add_argument("--flips", type=int, default=1000, help="how many bits to flip [default: 1000]")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--two-cores", action="store_true")
    options = parser.parse_args()
    isolate()
    draw, keys = random.Random(options.seed), range(options.keys)
    batches = [keys[start : start + BATCH] for start in keys[::BATCH]]
    with serving([Served(options.server, ["--two-cores"] * options.two_cores)]) as (node,):
        client: Client = RedisClient(node.port) if options.server == "simplekv" else ZooKeeperClient(node.port)
        for batch in batches:
            client.fill(batch)
        memory = Memory(node.pid)
        offsets, versions = memory.offsets_of_values(), dict.fromkeys(keys, 0)
        wrong, longest = 0, 0.0
        for flip in range(options.flips):
            key, other = draw.choice(keys), draw.choice(keys)
            offset = offsets[key] + draw.randrange(len(value(key))) if flip % 2 else draw.randrange(memory.bytes)
            memory.flip(draw.randrange(2), offset, draw.randrange(8))
            start = time.monotonic()
            wrong += client.read(keys[key : key + 1]) != [value(key, versions[key])]
            longest = max(longest, time.monotonic() - start)
            versions[other] += 1
            client.write(other, value(other, versions[other]))
        for batch in batches:
            wrong += sum(found != value(key, versions[key]) for key, found in zip(batch, client.read(batch), strict=True))
        report, has_kept_connection = json.loads(node.page("/status") or ""), client.has_kept_connection()
        lines = node.log().splitlines()
    print("\n".join([line for line in lines if "repaired" in line][:3] + [line for line in lines if "error" in line][:3]))
    restarts, repairs = sum(report["restarts"].values()), report["hardware"]["faults"]
    print(f"{options.flips} flips in {memory.bytes >> 20} MiB: {repairs} repairs, {restarts} restarts, {wrong} wrong answers")
    print(f"the connection was {'kept' if has_kept_connection else 'dropped'}; the slowest read took {longest * 1000:.0f} ms")
    sys.exit(bool(wrong or restarts or not has_kept_connection))


if __name__ == "__main__":
    main()
