"""A service that stores numbered texts, for tests and benchmarks of storage."""

import contextlib
import http.client
import json
from typing import Any

from .node import PASC
from .sandbox import free_ports
from .server import Server, wait_for

PROGRAM = """
message Fill  { first: int, count: int, length: int }
message Note  { line: text }
message Clear {}
message Count {}
message Size  { entries: int, bytes: int }
state { entries: map<int, text>, fills: int = 0 }
on Fill(m) {
    fills += 1
    let value = "{fills % 10}".repeat(m.length)
    for key in m.first..m.first + m.count { entries[key] = value }
    reply size()
}
on Note { fills += 1 }
on Clear { entries = {} }
on Count { reply size() }
proc size() -> Size { Size { entries: entries.len(), bytes: state_peak_bytes() } }
"""
UNAVAILABLE, FULL = 503, 507


class Entries(Server):
    """Member `number` of `size`. Its node keeps its files in `files`."""

    def __init__(self, ports: int, number: int, size: int) -> None:
        super().__init__(f"n{number}", ports + 10 * number)
        self.binary, self.program, self.node_port, self.files = PASC, PROGRAM, ports + number, self.data / self.name
        self.flags = [f"--id={number}", "--members=" + ",".join(f"127.0.0.1:{ports + other}" for other in range(1, size + 1))]

    def command(self) -> list[str]:
        (self.directory / "entries.pasc").write_text(self.program)
        return [self.binary, "serve", "entries.pasc", f"--data={self.data}", f"--port={self.port}", *self.flags]

    def request(self, port: int, path: str, body: str | None = None, key: str = "") -> tuple[int, str]:
        connection = http.client.HTTPConnection(self.host, port, timeout=30)
        with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(connection):
            connection.request("POST" if body else "GET", path, body, {"Idempotency-Key": key} if key else {})
            response = connection.getresponse()
            return response.status, response.read().decode()
        return UNAVAILABLE, ""

    def status_address(self) -> tuple[str, int]:
        return self.host, self.node_port

    def is_up(self) -> bool:
        return self.request(self.node_port, "/ready")[0] == 200

    def call(self, message: str, key: str = "", **fields: int | str) -> tuple[int, Any]:
        """Repeats a call until it has an answer. Returns the status, and the fields of the reply."""

        def attempt() -> list[tuple[int, str]]:
            answer = self.request(self.port, f"/{message}", json.dumps(fields), key)
            return [answer] if self.pid and answer[0] != UNAVAILABLE else []

        ((status, text),) = wait_for(f"an answer to {message}", attempt)
        return status, json.loads(text or "{}").get("body")

    def count(self) -> int:
        return int(self.call("Count")[1]["entries"])

    def stored_bytes(self) -> int:
        total = 0
        for file in self.files.iterdir():
            with contextlib.suppress(FileNotFoundError):
                total += file.stat().st_size
        return total


def members(size: int) -> list[Entries]:
    ports = free_ports()
    return [Entries(ports, number, size) for number in range(1, size + 1)]
