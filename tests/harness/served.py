"""Members that serve any program to callers with tokens."""

import contextlib
import http.client
import json
import re
import subprocess
import uuid
from collections.abc import Sequence
from typing import Any

from .entries import UNAVAILABLE, Entries
from .node import PASC
from .sandbox import free_ports
from .server import wait_for

CALLERS = ["ann", "bank", "worker"]


def token(caller: str) -> str:
    return f"secret-token-of-{caller}-0123456789"


def exchange(port: int, method: str, path: str, body: object = None, caller: str = "ann", **headers: str) -> tuple[int, Any]:
    """Returns the status and the JSON of one request. Underscores in the names of headers stand for hyphens."""
    headers = {"Authorization": f"Bearer {token(caller)}"} | {name.replace("_", "-"): value for name, value in headers.items()}
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=70)
    with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(connection):
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        response = connection.getresponse()
        return response.status, json.loads(response.read()) if "json" in response.headers.get("Content-Type", "") else None
    return UNAVAILABLE, None


class Served(Entries):
    def ask(self, method: str, path: str, body: object = None, caller: str = "ann", **headers: str) -> tuple[int, Any]:
        """Repeats a request until it has an answer."""

        def attempt() -> list[tuple[int, Any]]:
            answer = exchange(self.port, method, path, body, caller, **headers)
            return [answer] if self.pid and answer[0] != UNAVAILABLE else []

        return wait_for(f"an answer to {path}", attempt)[0]

    def post(self, message: str, key: str = "", **fields: Any) -> tuple[int, Any]:
        return self.ask("POST", f"/{message}", fields, Idempotency_Key=key or uuid.uuid4().hex)

    def send(self, message: str, key: str = "", **fields: Any) -> Any:
        """The fields of the reply to a call that must succeed."""
        status, reply = self.post(message, key, **fields)
        assert status < 300, f"{message}: {status} {reply}"
        return reply and reply["body"]

    def pasc(self, *arguments: object, code: int | None = 0, binary: str = PASC) -> str:
        """Runs a command in the member's directory, and returns all that it has printed."""
        ran = subprocess.run([binary, *map(str, arguments)], cwd=self.directory, capture_output=True, text=True)
        assert code in (None, ran.returncode), ran
        return ran.stdout + ran.stderr

    def await_status(self, text: str) -> None:
        wait_for(f"`{text}` in the status of {self.name}", lambda: text in self.pasc("status", "data/cluster.toml", code=None))

    def restore(self, file: object, code: int = 0) -> str:
        return self.pasc(*self.command()[1:], "--restore", file, "--replace", code=code)

    def metric(self, name: str, label: str = "") -> float | None:
        found = re.search(rf"(?m)^pasc_{name}\b.*{label}.* (\S+)$", self.request(self.node_port, "/metrics")[1])
        return float(found[1]) if found else None


def service(program: str, size: int, *flags: str) -> list[Served]:
    ports = free_ports()
    members = [Served(ports, number, size) for number in range(1, size + 1)]
    for member in members:
        (member.directory / "tokens").write_text("".join(f"{name} {token(name)}\n" for name in CALLERS))
        member.program = program
        member.flags += ["--token-file=tokens", *flags]
    return members


def roll(members: Sequence[Served], program: str) -> None:
    """Restarts one member after the other with a program."""
    for member in members:
        member.stop()
        member.program = program
        member.start().wait()


def deploy(members: Sequence[Served], program: str) -> None:
    roll(members, program)
    wait_for("the switch", lambda: all(member.metric("program_waits_for_upgrade") == 0 for member in members))
    version = f"{members[0].metric('program_version'):.0f}"
    wait_for("the new routes", lambda: all(it.ask("GET", "/openapi.json")[1]["info"]["version"] == version for it in members))
