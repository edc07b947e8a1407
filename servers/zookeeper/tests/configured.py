"""Servers that start from a zoo.cfg, and files of ZooKeeper for them to import."""

import struct
import subprocess
import time
import zlib

from client import buffer, long, number, text
from harness import PASC
from harness.zookeeper import Debian

ZXID = 0x1_0000_0007
BUILT_IN = ["", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"]


class Configured(Debian):
    """Our server, or Debian's unless it `is_ours`. It is standalone until it lists members."""

    def __init__(self, ports, id, is_ours=True, **keys):
        super().__init__(ports, id, is_measured=True)
        self.name, self.id, self.is_ours, self.options = f"server.{id}", id, is_ours, []
        self.keys |= {"initLimit": 100, "syncLimit": 10, **keys}
        self.list([])

    def line(self, role="participant"):
        return f"server.{self.id}={self.host}:{self.port + 1}:{self.port + 2}:{role};{self.address}"

    def list(self, lines):
        self.keys = {key: value for key, value in self.keys.items() if not key.startswith("server.")}
        self.keys |= dict(line.split("=") for line in lines)

    def command(self):
        return [PASC, "serve", "zookeeper", "--config", self.write_config(), *self.options] if self.is_ours else super().command()

    def tool(self, action, *options):
        return [PASC, "zookeeper", action, "--config", self.write_config(), *map(str, options)]

    def status_address(self):
        return (self.host, self.port + 1) if self.is_ours else None

    def is_up(self):
        return b"Mode:" in self.word(b"srvr")

    def figure(self, name):
        figures = dict(line.partition("\t")[::2] for line in self.word(b"mntr").decode().splitlines())
        return int(figures.get(f"zk_{name}", -1))

    def status(self):
        return subprocess.run([PASC, "status", self.data.with_name("pasc") / "cluster.toml"], capture_output=True, text=True).stdout

    def wipe(self):
        subprocess.run(["rm", "-rf", *(self.data.with_name(name) for name in ("version-2", "pasc", "pasc-handover"))], check=True)

    def fill(self, snapshot):
        self.data.mkdir()
        (self.data / f"snapshot.{ZXID:x}").write_bytes(snapshot)
        for name in ("currentEpoch", "acceptedEpoch"):
            (self.data / name).write_text(str(ZXID >> 32))
        return self


def snapshot(nodes, sessions=(), date_ms=None):
    """Takes the path, data and owner of each node, parents first, and the id and timeout of each session."""
    date_ms = date_ms or round(time.time() * 1000)
    content = bytearray(b"ZKSN" + number(2) + long(-1) + number(len(sessions)))
    content += b"".join(long(id) + number(timeout_ms) for id, timeout_ms in sessions) + number(0)
    for path, data, owner in [*((path, b"", 0) for path in BUILT_IN), *nodes]:
        content += text(path) + buffer(data) + struct.pack(">5q3i2q", -1, ZXID, ZXID, date_ms, date_ms, 0, 0, 0, owner, ZXID)
    content += text("/")
    return content + long(zlib.adler32(content)) + text("/")
