"""Servers for Redis clients: SimpleKV, and that of Debian's package `redis-server`."""

import contextlib
import re
from collections.abc import Iterable
from typing import Any

from .node import Node
from .sandbox import free_ports
from .server import PATIENCE_SECONDS, Server


class Store(Server):
    """What both kinds of server have in common."""

    password: str | None = None

    def call(self, command: bytes) -> bytes:
        """The beginning of the reply to a command; empty if the server is down."""
        with contextlib.suppress(OSError), self.connect() as connection:
            if self.password:
                connection.sendall(f"AUTH {self.password}\r\n".encode())
                connection.recv(1000)
            connection.sendall(command + b"\r\n")
            return connection.recv(1000)
        return b""

    def is_up(self) -> bool:
        return self.call(b"GET key").startswith(b"$")

    def client(self, timeout_seconds: float = PATIENCE_SECONDS) -> Any:
        """A client of redis-py that never repeats a command, and returns replies as the server sends them."""
        # Benchmarks run without this package.
        import redis.backoff
        import redis.retry

        never = redis.retry.Retry(redis.backoff.NoBackoff(), 0)
        client = redis.Redis(
            self.host, self.port, password=self.password, socket_timeout=timeout_seconds, retry=never, decode_responses=True, protocol=2
        )
        client.response_callbacks.clear()
        return client


class SimpleKv(Store, Node):
    """One of `size` nodes. `settings` are keys of the process, such as `params.writes=2`."""

    client_process = "store"

    def __init__(self, settings: Iterable[str] = (), size: int = 1, ports: int = 0, number: int = 1) -> None:
        keys = [f"process.store.{setting}" for setting in [*settings, f"count={size}"]]
        super().__init__("simplekv/cluster.toml", ports or free_ports(), number, keys)
        self.programs = {"store": "simplekv/simplekv.pasc"}


def cluster(settings: Iterable[str] = (), size: int = 3, ports: int = 0) -> list[SimpleKv]:
    ports = ports or free_ports()
    return [SimpleKv(settings, size, ports, number) for number in range(1, size + 1)]


def failures(nodes: list[SimpleKv]) -> list[str]:
    """The failed handlers in the logs."""
    return [f"{node.name}: {line}" for node in nodes for line in node.log().splitlines() if re.search(r"\bR\d\d\b", line)]


class Redis(Store):
    def __init__(self, *options: str) -> None:
        super().__init__("redis", free_ports())
        self.options = options

    def command(self) -> list[str]:
        return ["redis-server", "--port", str(self.port), "--bind", self.host, "--dir", str(self.directory), "--save", "", *self.options]
