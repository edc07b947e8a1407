"""Lets the tests of kazoo, a client for Python, start our servers in place of ZooKeeper's. `kazoo_suite.py` loads this."""

import os
import pathlib
import subprocess
import sys
import tempfile
import types

from servers import HERE, Debian, ensemble, measure

PORT = int(os.environ.get("ZOOKEEPER_PORT", "24110"))
IS_DEBIAN = "ZOOKEEPER_DEBIAN" in os.environ
CLUSTER = os.environ["ZOOKEEPER_CLUSTER"]

# Debian's server is not set up for TLS or `reconfig`. With stores, no server can answer without the others.
LEFT_OUT = ["TestSSLClient", "TestReconfig"] if IS_DEBIAN else ["TestReadOnlyMode"] * (CLUSTER == "external.toml")

# Each server has a second port for TLS, where clients need a certificate.
SECURE_OFFSET = 3
FILES = tempfile.TemporaryDirectory(prefix="kazoo-")
TLS = pathlib.Path(FILES.name, "tls")

# Some tests allow only seconds for a restart, so the programs are compiled once.
PROGRAMS = {"server": "zookeeper.pasc", "replica": "../paxos/paxos.pasc"}
if CLUSTER == "external.toml":
    PROGRAMS["store"] = "store.pasc"


def pytest_collection_modifyitems(items):
    items[:] = [item for item in items if not any(name in item.nodeid for name in LEFT_OUT)]


def settings():
    """Our servers' built programs, and what they need for the tests of TLS and `reconfig`."""
    if not TLS.exists():
        for name, source in PROGRAMS.items():
            subprocess.run([measure.PASC, "build", f"{HERE}/../{source}", "-o", f"{FILES.name}/{name}.pascb"], check=True, capture_output=True)
        for command in (["init", "all=127.0.0.1"], ["client", "kazoo"]):
            subprocess.run([measure.PASC, "cert", *command, "--dir", TLS], check=True, capture_output=True)
    plain, secure = (f'listen = "127.0.0.1:{PORT // 100}{{n}}{PORT % 10 + offset}", process = "server"' for offset in (0, SECURE_OFFSET))
    files = f'certificate = "{TLS}/node-all.pem", key = "{TLS}/node-all.key", authority = "{TLS}/ca.pem"'
    ports = f'port=[{{ {plain} }}, {{ {secure}, tls = true, {files}, client_certificates = "required" }}]'
    programs = [f'process.{name}.program="{FILES.name}/{name}.pascb"' for name in PROGRAMS]
    return [ports, *programs, "process.server.params.reconfig_enabled=true"]


class ManagedServer:
    """A server as kazoo's tests see it."""

    def __init__(self, server):
        self.server = server
        self.address = server.address
        self.secure_address = f"{server.host}:{server.port + SECURE_OFFSET}"
        self.client_port = server.port

    @property
    def running(self):
        return self.server.process is not None

    def run(self):
        if not self.running:
            self.server.start()

    def stop(self):
        self.server.stop()


class Cluster:
    """Three servers. They begin without data after `terminate`."""

    def __init__(self, **_):
        self.servers = []
        self.begin()

    def begin(self):
        servers = Debian.ensemble(PORT) if IS_DEBIAN else ensemble(PORT, settings(), CLUSTER)
        self.servers = [ManagedServer(server) for server in servers]

    def __iter__(self):
        return iter(self.servers)

    def __getitem__(self, index):
        return self.servers[index]

    def start(self):
        for server in self.servers:
            server.run()
        for server in self.servers:
            server.server.wait()

    def terminate(self):
        for server in self.servers:
            server.server.remove()
        self.begin()

    reset = terminate

    def get_ssl_client_configuration(self):
        files = {"client_key": "client-kazoo.key", "client_cert": "client-kazoo.pem", "ca_cert": "ca.pem"}
        return {name: (TLS / file).read_bytes() for name, file in files.items()}

    def get_logs(self):
        return [server.server.log() for server in self.servers]


common = types.ModuleType("kazoo.testing.common")
common.ZookeeperCluster = Cluster
sys.modules["kazoo.testing.common"] = common
