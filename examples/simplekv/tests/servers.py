"""Starts SimpleKV and Redis for tests."""

import contextlib
import pathlib
import socket
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parents[2] / "benches"))

import measure


def cluster_file(folder, port, nodes=1, settings=""):
    """Node n serves clients on `port + n`. `port` is a multiple of 10, and the first of 20 free ports."""
    file = pathlib.Path(folder, "cluster.toml")
    file.write_text(f"""
extends = "{HERE.parent / 'cluster.toml'}"
nodes = {{ port = {port + 10}, directory = "{folder}/data" }}
port = [{{ process = "store", listen = "127.0.0.1:{port // 10}{{n}}" }}]
[[process]]
name = "store"
count = {nodes}
{settings}
""")
    return file


def node_command(file, n):
    return [measure.PASC, "node", str(file), "--name", f"n{n}"]


def redis_command(folder, port, *options):
    return ["redis-server", "--port", str(port), "--bind", "127.0.0.1", "--dir", folder, "--save", "", *options]


@contextlib.contextmanager
def simplekv(port, nodes=1, settings=""):
    """Runs a cluster. Gives its file and its processes."""
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        file = cluster_file(folder, port, nodes, settings)
        processes = [stack.enter_context(measure.running(node_command(file, n + 1))) for n in range(nodes)]
        for n in range(nodes):
            wait(port + n + 1)
        yield file, processes


@contextlib.contextmanager
def redis(port, *options):
    with tempfile.TemporaryDirectory() as folder, measure.running(redis_command(folder, port, *options)) as process:
        wait(port)
        yield process


def connect(port):
    return socket.create_connection(("127.0.0.1", port), timeout=10)


def call(port, command):
    """The beginning of the reply to a command, or nothing if the server is down."""
    with contextlib.suppress(OSError), connect(port) as connection:
        connection.sendall(command + b"\r\n")
        return connection.recv(1000)
    return b""


def wait(port):
    measure.wait_for(f"a server on port {port}", lambda: call(port, b"GET key").startswith(b"$"))
