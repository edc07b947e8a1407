"""Starts the ZooKeeper and SimpleKV clusters, and runs `promtool check metrics` on each node once it is ready."""

import contextlib
import http.client
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time

EXAMPLES = pathlib.Path(__file__).resolve().parents[1] / "examples"
# Each cluster file, and the process that serves its clients.
CLUSTERS = {"zookeeper/cluster.toml": "server", "zookeeper/external.toml": "server", "simplekv/cluster.toml": "store"}
NODE_PORTS = range(25510, 25513)
CLIENT_ADDRESS = "127.0.0.1:2550{n}"
PATIENCE_SECONDS = 60


def fetch(port: int, path: str, wanted: bytes = b"") -> bytes:
    """Waits until a page has status 200 and contains `wanted`."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=10)) as connection:
            connection.request("GET", path)
            response = connection.getresponse()
            if response.status == 200 and wanted in (page := response.read()):
                return page
        time.sleep(0.1)
    sys.exit(f"error: gave up waiting for {path} on port {port}")


def check(cluster: str, process: str) -> None:
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        file = pathlib.Path(folder, "cluster.toml")
        file.write_text(f"""
extends = {json.dumps(str(EXAMPLES / cluster))}
nodes = {{ port = {NODE_PORTS[0]}, directory = "{folder}/data" }}
port = [{{ process = "{process}", listen = "{CLIENT_ADDRESS}" }}]
""")
        for name in ("n1", "n2", "n3"):
            node = stack.enter_context(subprocess.Popen([os.environ.get("PASC", "pasc"), "node", str(file), "--name", name]))
            stack.callback(node.kill)
        for port in NODE_PORTS:
            fetch(port, "/ready")
            page = fetch(port, "/metrics", b"pasc_program_")
            if subprocess.run(["promtool", "check", "metrics"], input=page, check=False).returncode:
                sys.exit(f"error: promtool rejects the metrics of {cluster}")
    print(f"{cluster}: promtool accepts the metrics")


if __name__ == "__main__":
    for cluster, process in CLUSTERS.items():
        check(cluster, process)
