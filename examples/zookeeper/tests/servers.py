"""Starts ZooKeeper servers for tests: ours, and Debian's (package `zookeeper`)."""

import contextlib
import glob
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(os.path.join(HERE, "../../../benches"))

import measure

# The hash of the password `test`
SUPER = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="


class Server:
    """A process that serves a port, in a directory of its own."""

    def __init__(self, port):
        self.host, self.port = "127.0.0.1", port
        self.address = f"127.0.0.1:{port}"
        self.directory = tempfile.mkdtemp(prefix="zookeeper-")
        self.process = None

    def start(self):
        log = open(os.path.join(self.directory, "log"), "a")
        self.process = subprocess.Popen(self.command(), stdout=log, stderr=log, cwd=self.directory)
        return self

    def wait(self, seconds=20):
        """Waits until the server answers."""
        end = time.time() + seconds
        while time.time() < end:
            if self.process.poll() is not None:
                break
            if self.word(b"isro") == b"rw":
                return self
            time.sleep(0.05)
        raise RuntimeError(f"no answer from {self.address}:\n{self.log()}")

    def word(self, word):
        try:
            with socket.create_connection((self.host, self.port), timeout=5) as connection:
                connection.sendall(word)
                return b"".join(iter(lambda: connection.recv(65536), b""))
        except OSError:
            return b""

    def log(self):
        with open(os.path.join(self.directory, "log")) as log:
            return log.read()[-5000:]

    def stop(self, kill=False):
        if self.process:
            self.process.kill() if kill else self.process.terminate()
            self.process.wait()
            self.process = None

    def remove(self):
        self.stop()
        shutil.rmtree(self.directory, ignore_errors=True)


class Pasc(Server):
    """A node of one of our clusters: the only one, or number `node` of an ensemble that runs `cluster`."""

    def __init__(self, port, node=None, directory=None, settings=(), cluster="cluster.toml"):
        super().__init__(port)
        self.node = node
        self.settings = settings
        self.prefix, self.flags = [], []        # what the command begins and ends with
        first = port - 10 * (node - 1) if node else port
        self.web = f"http://127.0.0.1:{first + 4 + (node or 1)}"
        where = directory or self.directory
        self.cluster = os.path.join(where, "cluster.toml")
        self.data = f"{where}/data/n{node}"
        listen = f"127.0.0.1:{first // 100}{{n}}{first % 10}" if node else self.address
        with open(self.cluster, "w") as file:
            file.write(f"""
extends = "{HERE}/../{cluster if node else "single.toml"}"
port = [{{ listen = "{listen}", process = "server" }}]
[[process]]
name = "server"
params = {{ super_digest = "{SUPER}", cleaning = 3_600_000_000 }}
[nodes]
port = {first + 5}
directory = "{where}/data"
""")

    def command(self):
        name = ["--name", f"n{self.node}"] if self.node else []
        settings = [f"--set={setting}" for setting in self.settings]
        return [*self.prefix, measure.PASC, "node", self.cluster, *name, *settings, *self.flags]

    def metrics(self, name):
        """The values that the node's processes report under this name; none if it does not answer."""
        try:
            with urllib.request.urlopen(f"{self.web}/metrics", timeout=5) as page:
                return [int(value) for value in re.findall(rf"pasc_program_{name}{{.*}} (\d+)", page.read().decode())]
        except OSError:
            return []

    def settled_memory(self):
        """All memory that the node uses once it has finished writing snapshots."""
        measure.wait_for("the snapshots", lambda: len(glob.glob(f"{self.data}/log-*")) == 1)
        return measure.memory_bytes(self.process)


def ensemble(port, settings=(), cluster="cluster.toml", size=3):
    """Nodes that listen on `port`, `port + 10` and so on; the tens of `port` are 10."""
    names = ["replica", "server"] + ["store"] * (cluster == "external.toml")
    settings = [*settings, *(f"process.{name}.count={size}" for name in names)]
    first = Pasc(port, 1, settings=settings, cluster=cluster)
    return [first] + [Pasc(port + 10 * (n - 1), n, first.directory, settings, cluster) for n in range(2, size + 1)]


def add_cluster(parser):
    parser.add_argument("--cluster", default="cluster.toml", help="the cluster file of the ensemble, such as external.toml")


class Debian(Server):
    """Debian's ZooKeeper: alone, or number `node` of three. To measure it, let it sync writes and optimize its code."""

    def __init__(self, port, node=None, measured=False):
        super().__init__(port)
        self.node, self.measured = node, measured
        self.data = f"{self.directory}/data/version-2"
        self.keys, self.properties = {}, {}     # further keys of zoo.cfg, and further system properties

    @classmethod
    def ensemble(cls, port, measured=False):
        return [cls(port + 10 * (n - 1), n, measured) for n in (1, 2, 3)]

    def command(self):
        os.makedirs(f"{self.directory}/data", exist_ok=True)
        config = f"{self.directory}/zoo.cfg"
        lines = f"""
dataDir={self.directory}/data
clientPort={self.port}
clientPortAddress=127.0.0.1
tickTime=2000
initLimit=4
syncLimit=2
maxClientCnxns=0
admin.enableServer=false
4lw.commands.whitelist=*
localSessionsEnabled={os.environ.get("ZOOKEEPER_LOCAL_SESSION_RO", "false")}
localSessionsUpgradingEnabled={os.environ.get("ZOOKEEPER_LOCAL_SESSION_RO", "false")}
"""
        lines += "".join(f"{key}={value}\n" for key, value in self.keys.items())
        if self.node:
            first = self.port - 10 * (self.node - 1)
            lines += "".join(f"server.{n}=127.0.0.1:{first + 10 * n - 9}:{first + 10 * n - 8}\n" for n in (1, 2, 3))
            with open(f"{self.directory}/data/myid", "w") as file:
                file.write(str(self.node))
        with open(config, "w") as file:
            file.write(lines)
        properties = {
            "zookeeper.forceSync": "yes" if self.measured else "no",
            "zookeeper.extendedTypesEnabled": "true",
            "znode.container.checkIntervalMs": "3600000",
            "zookeeper.DigestAuthenticationProvider.superDigest": SUPER,
            "readonlymode.enabled": "true",
            "file.encoding": "UTF-8",
        } | self.properties
        flags = [f"-D{key}={value}" for key, value in properties.items()]
        if self.measured:
            flags += ["-Xmx1000m"]              # the default of zkServer.sh
        else:
            flags += ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m"]    # starts faster
        # The AdminServer needs the last two.
        classes = ":".join(f"/usr/share/java/{name}.jar" for name in ("zookeeper", "servlet-api", "jetty9-util-ajax"))
        return ["java", "-cp", classes, *flags, "org.apache.zookeeper.server.quorum.QuorumPeerMain", config]

    def settled_memory(self):
        """The live objects on the heap, after a full garbage collection."""
        histogram = subprocess.check_output(["jcmd", str(self.process.pid), "GC.class_histogram"], text=True)
        return int(re.search(r"Total +\d+ +(\d+)", histogram)[1])


DEBIAN = "ZooKeeper 3.8"
PLAIN = ("process.replica.mode=plain", "process.server.mode=plain")
ENSEMBLES = {
    "internal": lambda port: ensemble(port),
    "external": lambda port: ensemble(port, cluster="external.toml"),
    "internal, plain": lambda port: ensemble(port, PLAIN),
    "external, plain": lambda port: ensemble(port, PLAIN, "external.toml"),
    DEBIAN: lambda port: Debian.ensemble(port, measured=True),
}


@contextlib.contextmanager
def serving(servers):
    """Starts servers and waits until they answer. Removes them at the end."""
    try:
        for server in servers:
            server.start()
        yield [server.wait(60) for server in servers]
    finally:
        for server in servers:
            server.stop(kill=True)
        for server in servers:
            server.remove()
