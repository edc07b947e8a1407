"""ZooKeeper servers: ours, and those of Debian's package `zookeeper`."""

import argparse
import contextlib
import re
import subprocess
from collections.abc import Callable, Iterable, Sequence

from .node import Node
from .sandbox import free_ports
from .server import PATIENCE_SECONDS, Server, wait_for

# The hash of the password `test`
SUPER = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="
PROGRAMS = {"server": "zookeeper/zookeeper.pasc", "replica": "paxos/paxos.pasc", "store": "zookeeper/store.pasc"}
QUICK_JAVA = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m"]


def processes(cluster: str) -> list[str]:
    return {"single.toml": ["server"], "external.toml": list(PROGRAMS)}.get(cluster, ["server", "replica"])


class ZooKeeper(Server):
    """What both kinds of server have in common."""

    def word(self, word: bytes) -> bytes:
        """The answer to a four-letter word; empty if the server is down."""
        with contextlib.suppress(OSError), self.connect(20) as connection:
            connection.sendall(word)
            return b"".join(iter(lambda: connection.recv(65536), b""))
        return b""

    def is_up(self) -> bool:
        return self.word(b"isro") == b"rw"


class Pasc(ZooKeeper, Node):
    """One of our servers. By default, it runs alone."""

    client_process = "server"

    def __init__(self, settings: Iterable[str] = (), cluster: str = "single.toml", ports: int = 0, number: int = 1) -> None:
        params = [f'process.server.params.super_digest="{SUPER}"', "process.server.params.cleaning=3600000000"]
        super().__init__(f"zookeeper/{cluster}", ports or free_ports(), number, [*params, *settings])
        self.programs = {name: PROGRAMS[name] for name in processes(cluster)}
        if cluster == "single.toml":
            # Its node is named after its process.
            self.name = "server"
            self.data = self.data.with_name(self.name)

    def listen_address(self, offset: int) -> str:
        return f"{self.host}:{self.port + offset}" if self.cluster.endswith("single.toml") else super().listen_address(offset)


def ensemble(settings: Iterable[str] = (), cluster: str = "cluster.toml", size: int = 3, ports: int = 0) -> list[Pasc]:
    ports, settings = ports or free_ports(), [*settings, *(f"process.{name}.count={size}" for name in processes(cluster))]
    return [Pasc(settings, cluster, ports, number) for number in range(1, size + 1)]


def add_cluster(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--cluster", default="cluster.toml", help="the cluster file of the ensemble, such as external.toml")


def leader(servers: Sequence[Pasc], seconds: float = PATIENCE_SECONDS) -> Pasc:
    def only_leader() -> list[Pasc]:
        leaders = [server for server in servers if any(server.metrics("leads"))]
        return leaders if len(leaders) == 1 else []

    return wait_for("a single leader", only_leader, seconds)[0]


def class_path(*jars: str) -> str:
    return ":".join(f"/usr/share/java/{name}.jar" for name in jars)


class Debian(ZooKeeper):
    """Debian's server: alone, or `number` of three. If it `is_measured`, it syncs writes and optimises its code."""

    def __init__(self, ports: int = 0, number: int = 0, is_measured: bool = False) -> None:
        ports = ports or free_ports()
        super().__init__(f"debian{number or ''}", ports + 10 * number)
        # 1,000 MB are the default of zkServer.sh.
        self.java = ["-Xmx1000m"] if is_measured else QUICK_JAVA
        self.keys: dict[str, object] = {
            "dataDir": self.data,
            "clientPort": self.port,
            "clientPortAddress": self.host,
            "tickTime": 2000,
            "initLimit": 4,
            "syncLimit": 2,
            "maxClientCnxns": 0,
            "admin.enableServer": "false",
            "4lw.commands.whitelist": "*",
        }
        self.properties: dict[str, object] = {
            "zookeeper.forceSync": "yes" if is_measured else "no",
            "zookeeper.extendedTypesEnabled": "true",
            "znode.container.checkIntervalMs": 3_600_000,
            "zookeeper.DigestAuthenticationProvider.superDigest": SUPER,
            "readonlymode.enabled": "true",
            "org.slf4j.simpleLogger.defaultLogLevel": "warn",
            "file.encoding": "UTF-8",
        }
        self.data.mkdir()
        if number:
            self.keys |= {f"server.{n}": f"{self.host}:{ports + 10 * n + 1}:{ports + 10 * n + 2}" for n in (1, 2, 3)}
            (self.data / "myid").write_text(str(number))
        self.data /= "version-2"

    @classmethod
    def ensemble(cls, is_measured: bool = False, ports: int = 0) -> list["Debian"]:
        ports = ports or free_ports()
        return [cls(ports, number, is_measured) for number in (1, 2, 3)]

    def write_config(self) -> str:
        file = self.directory / "zoo.cfg"
        file.write_text("".join(f"{key}={value}\n" for key, value in self.keys.items()))
        return str(file)

    def command(self) -> list[str]:
        properties = [f"-D{key}={value}" for key, value in self.properties.items()]
        # The AdminServer needs the servlet API and Jetty, and TLS needs Netty.
        classes = class_path("zookeeper", "snappy-java", "slf4j-simple", "servlet-api", "jetty9-util-ajax", "netty-codec")
        return ["java", "-cp", classes, *self.java, *properties, "org.apache.zookeeper.server.quorum.QuorumPeerMain", self.write_config()]

    def settled_memory_bytes(self) -> int:
        """The live objects on the heap, after a full garbage collection."""
        histogram = subprocess.check_output(["jcmd", str(self.pid), "GC.class_histogram"], text=True)
        return int(re.findall(r"Total +\d+ +(\d+)", histogram)[0])


DEBIAN = "ZooKeeper 3.8"
PLAIN = ("process.replica.mode=plain", "process.server.mode=plain")
# What the benchmarks compare
ENSEMBLES: dict[str, Callable[[], Sequence[ZooKeeper]]] = {
    "internal": ensemble,
    "external": lambda: ensemble(cluster="external.toml"),
    "internal, plain": lambda: ensemble(PLAIN),
    "external, plain": lambda: ensemble(PLAIN, "external.toml"),
    DEBIAN: lambda: Debian.ensemble(is_measured=True),
}
