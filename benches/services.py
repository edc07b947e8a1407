#!/usr/bin/env python3
"""Compares a replicated service over HTTP with etcd's HTTP gateway: three members each, durable writes and linearizable reads.

Needs `wrk` and `etcd` on the path. The clients call the leader, and keep their connections."""

import json
import re
import subprocess
import urllib.request
from pathlib import Path
from typing import Any

from harness import PASC, Server, argument_parser, free_ports, heading, isolate, new_directory, row, serving, timing_verdict

PROGRAM = """
message Put   { key: text, value: text }
message Get   { key: text }
message Value { value: text }
state { values: map<text, text> }
on Put(m) {
    values[m.key] = m.value
    reply Value { value: "" }
}
on Get(m) { reply Value { value: values.get_or(m.key, "") } }
"""

# Keys and values are valid base64, which etcd requires.
SCRIPT = """
request = function()
    local body = string.format('{"key": "key%05d"VALUE}', math.random(10000))
    return wrk.format("POST", nil, { ["Content-Type"] = "application/json" }, body)
end
"""
VALUE = f', "value": "{"v" * 100}"'
TARGET = 3


def page(port: int, path: str, body: bytes | None = None) -> Any:
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", body, timeout=5) as response:
            return response.read().decode()
    except OSError:
        return ""


class Member(Server):
    routes = ("/Put", "/Get")

    def __init__(self, ports: int, number: int) -> None:
        super().__init__(f"n{number}", ports + 10 * number)
        self.ports, self.number = ports, number

    def command(self) -> list[str]:
        program, members = self.directory / "store.pasc", ",".join(f"127.0.0.1:{self.ports + number}" for number in (1, 2, 3))
        program.write_text(PROGRAM)
        return [PASC, "serve", str(program), f"--port={self.port}", f"--members={members}", f"--id={self.number}"]

    def is_up(self) -> bool:
        return bool(page(self.ports + self.number, "/ready"))

    def leads(self) -> bool:
        return bool(re.search(r"(?m)^pasc_program_leads.* 1$", page(self.ports + self.number, "/metrics")))


class Etcd(Member):
    routes = ("/v3/kv/put", "/v3/kv/range")

    def command(self) -> list[str]:
        peers = {f"n{number}": f"http://127.0.0.1:{self.ports + number}" for number in (1, 2, 3)}
        own = [f"--{flag}={peers[self.name]}" for flag in ("listen-peer-urls", "initial-advertise-peer-urls")]
        own += [f"--{flag}=http://{self.address}" for flag in ("listen-client-urls", "advertise-client-urls")]
        return ["etcd", f"--name={self.name}", "--initial-cluster=" + ",".join(map("=".join, peers.items())), *own]

    def is_up(self) -> bool:
        return "true" in page(self.port, "/health")

    def leads(self) -> bool:
        status = json.loads(page(self.port, "/v3/maintenance/status", b"{}"))
        return bool(status["leader"] == status["header"]["member_id"])


def rate(server: Member, route: str, script: Path, clients: int, seconds: int) -> int:
    command = ["wrk", "-t1", f"-c{clients}", f"-d{seconds}s", "--timeout=10s", f"-s{script}", f"http://{server.address}{route}"]
    report = subprocess.check_output(command, text=True)
    assert "Non-2xx" not in report, report
    return round(float(report.partition("Requests/sec:")[2].split()[0]))


def measure(kind: type[Member], clients: int, seconds: int) -> list[int]:
    ports, script, rates = free_ports(), new_directory("wrk") / "requests.lua", []
    with serving([kind(ports, number) for number in (1, 2, 3)]) as members:
        leader = next(member for member in members if member.leads())
        for route, value in zip(kind.routes, (VALUE, ""), strict=True):
            script.write_text(SCRIPT.replace("VALUE", value))
            rates.append(rate(leader, route, script, clients, seconds))
    return rates


def main() -> None:
    parser = argument_parser(__doc__)
    parser.add_argument("--clients", type=int, default=128)
    parser.add_argument("--seconds", type=int, default=10)
    options = parser.parse_args()
    isolate()
    ours, theirs = (measure(kind, options.clients, options.seconds) for kind in (Member, Etcd))
    heading("per second", "pasc", "etcd", "ratio")
    for name, own, other in zip(("writes", "reads"), ours, theirs, strict=True):
        row(name, own, other, f"{own / other:.1f}")
    lowest = min(own / other for own, other in zip(ours, theirs, strict=True))
    timing_verdict(lowest >= TARGET, f"at least {lowest:.1f} times etcd's rate; the target is {TARGET}")


if __name__ == "__main__":
    main()
