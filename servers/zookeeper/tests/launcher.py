"""Lets the tests of kazoo, a client for Python, start our servers in place of ZooKeeper's. `kazoo_suite.py` loads this."""

import os
import subprocess
import sys
import types

from harness import PASC, free_ports, new_directory
from harness.zookeeper import Debian, ensemble

PORTS = free_ports()
IS_DEBIAN = "ZOOKEEPER_DEBIAN" in os.environ
CLUSTER = os.environ["ZOOKEEPER_CLUSTER"]

# Debian's server is not set up for TLS or `reconfig`. With stores, no server can answer without the others.
LEFT_OUT = ["TestSSLClient", "TestReconfig"] if IS_DEBIAN else ["TestReadOnlyMode"] * (CLUSTER == "external.toml")

# Each server has a second port for TLS, where clients need a certificate.
SECURE_OFFSET = 3
TLS = new_directory("kazoo") / "tls"


def pytest_collection_modifyitems(items):
    items[:] = [item for item in items if not any(name in item.nodeid for name in LEFT_OUT)]


def prepare(server):
    """Sets up one of our servers for the tests of TLS and `reconfig`."""
    if not TLS.exists():
        for command in (["init", "all=127.0.0.1"], ["client", "kazoo"]):
            subprocess.run([PASC, "cert", *command, "--dir", TLS], check=True, capture_output=True)
    files = f'certificate = "{TLS}/node-all.pem"\nkey = "{TLS}/node-all.key"\nauthority = "{TLS}/ca.pem"'
    server.listeners[SECURE_OFFSET] = f'tls = true\n{files}\nclient_certificates = "required"'
    server.settings.append("process.server.params.reconfig_enabled=true")


class ManagedServer:
    """A server as kazoo's tests see it."""

    def __init__(self, server):
        self.server = server
        if not IS_DEBIAN:
            prepare(server)
        self.address = server.address
        self.secure_address = f"{server.host}:{server.port + SECURE_OFFSET}"
        self.client_port = server.port

    @property
    def running(self):
        return self.server.process is not None

    def run(self):
        if not self.running:
            if IS_DEBIAN:
                local = os.environ.get("ZOOKEEPER_LOCAL_SESSION_RO", "false")
                self.server.keys |= {"localSessionsEnabled": local, "localSessionsUpgradingEnabled": local}
            self.server.start()

    def stop(self):
        self.server.stop()


class Cluster:
    """Three servers. They begin without data after `terminate`."""

    def __init__(self, **_):
        self.servers = []
        self.begin()

    def begin(self):
        servers = Debian.ensemble(ports=PORTS) if IS_DEBIAN else ensemble((), CLUSTER, ports=PORTS)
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
        return [server.server.log()[-5000:] for server in self.servers]


common = types.ModuleType("kazoo.testing.common")
common.ZookeeperCluster = Cluster
sys.modules["kazoo.testing.common"] = common
