#!/usr/bin/env python3
"""Compares a replicated service over HTTP with etcd over gRPC: three members each, durable writes and linearizable reads.

Needs `wrk` and `etcd` on the path. The clients call the leader, and keep their connections. Every write must raise the store's revision,
and every read must return a value."""

import json
import re
import statistics
import subprocess
import urllib.request
from collections.abc import Callable
from typing import Any, NamedTuple

import grpc_load
from harness import PASC, Server, argument_parser, free_ports, heading, isolate, row, serving, timing_verdict

# A service answers a call that changes nothing without its log. So each write has a new value, and only such a write counts.
PROGRAM = """
message Put      { key: text, value: text }
message Get      { key: text }
message Status   {}
message Value    { value: text }
message Revision { revision: int }
state { values: map<text, text>, revision: int = 0 }
on Put(m) {
    if values.get_or(m.key, "") != m.value { revision += 1 }
    values[m.key] = m.value
    reply Revision { revision }
}
on Get(m) { reply Value { value: values[m.key] } }
on Status { reply Revision { revision } }
"""

# wrk discards the first request that it builds.
SCRIPT = """
number = -2
request = function()
    number = number + 1
    return wrk.format("POST", nil, { ["Content-Type"] = "application/json" }, string.format('BODY', number % KEYS, number))
end
"""
KEYS = 10_000
# With the number of the write, a value has 100 bytes.
PADDING = "v" * 92
TARGET = 1.5


class Speed(NamedTuple):
    per_second: float
    cpu_us: float


def page(port: int, path: str, body: bytes | None = None) -> Any:
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", body, {"Content-Type": "application/json"})
    try:
        with urllib.request.urlopen(request, timeout=5) as response:
            return response.read().decode()
    except OSError:
        return ""


class Member(Server):
    def __init__(self, ports: int, number: int, binary: str = PASC) -> None:
        super().__init__(f"n{number}", ports + 10 * number)
        self.ports, self.number, self.binary = ports, number, binary

    def command(self) -> list[str]:
        program, members = self.directory / "store.pasc", ",".join(f"127.0.0.1:{self.ports + number}" for number in (1, 2, 3))
        program.write_text(PROGRAM)
        return [self.binary, "serve", str(program), f"--port={self.port}", f"--members={members}", f"--id={self.number}"]

    def is_up(self) -> bool:
        return bool(page(self.ports + self.number, "/ready"))

    def leads(self) -> bool:
        return bool(re.search(r"(?m)^pasc_program_leads.* 1$", page(self.ports + self.number, "/metrics")))

    def revision(self) -> int:
        return int(json.loads(page(self.port, "/Status", b"{}"))["body"]["revision"])

    def write(self, clients: int, seconds: int) -> int:
        return self.post("/Put", f'{{"key": "key%05d", "value": "%08d{PADDING}"}}', KEYS, clients, seconds)

    def read(self, keys: int, clients: int, seconds: int) -> int:
        return self.post("/Get", '{"key": "key%05d"}', keys, clients, seconds)

    def post(self, route: str, body: str, keys: int, clients: int, seconds: int) -> int:
        """Returns the number of answers."""
        script = self.directory / "requests.lua"
        script.write_text(SCRIPT.replace("BODY", body).replace("KEYS", str(keys)))
        command = ["wrk", "-t1", f"-c{clients}", f"-d{seconds}s", "--timeout=10s", f"-s{script}", f"http://{self.address}{route}"]
        report = subprocess.check_output(command, text=True)
        assert "Non-2xx" not in report and "Socket errors" not in report, report
        return int(re.findall(r"(\d+) requests in", report)[0])


class Etcd(Member):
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

    def revision(self) -> int:
        return int(json.loads(page(self.port, "/v3/maintenance/status", b"{}"))["header"]["revision"])

    def write(self, clients: int, seconds: int) -> int:
        def put(number: int) -> bytes:
            return grpc_load.field(1, b"key%05d" % (number % KEYS)) + grpc_load.field(2, f"{number:08}{PADDING}".encode())

        return self.call("Put", put, b"", clients, seconds)

    def read(self, keys: int, clients: int, seconds: int) -> int:
        return self.call("Range", lambda number: grpc_load.field(1, b"key%05d" % (number % keys)), PADDING.encode(), clients, seconds)

    def call(self, method: str, message: Callable[[int], bytes], expected: bytes, clients: int, seconds: int) -> int:
        answers = 0
        with self.connect() as connection:
            for reply in grpc_load.replies(connection, grpc_load.requests(f"/etcdserverpb.KV/{method}", message), clients, seconds):
                assert reply and expected in reply, f"etcd answers {method} with {reply!r}"
                answers += 1
        return answers


def measure(kind: type[Member], clients: int, seconds: int) -> dict[str, Speed]:
    ports = free_ports()
    with serving([kind(ports, number) for number in (1, 2, 3)]) as members:

        def timed(load: Callable[[], int]) -> tuple[int, Speed]:
            before = sum(member.cpu_seconds() for member in members)
            answers = load()
            return answers, Speed(answers / seconds, 1e6 * (sum(member.cpu_seconds() for member in members) - before) / answers)

        leader = next(member for member in members if member.leads())
        first = leader.revision()
        writes, writing = timed(lambda: leader.write(clients, seconds))
        last = leader.revision()
        assert last - first >= writes, f"only {last - first} of {writes} writes have changed a value"
        _, reading = timed(lambda: leader.read(min(KEYS, writes), clients, seconds))
    return {"durable writes": writing, "linearizable reads": reading}


def main() -> None:
    parser = argument_parser(__doc__)
    parser.add_argument("--clients", type=int, default=128)
    parser.add_argument("--seconds", type=int, default=5)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    isolate()
    rounds = [[measure(kind, options.clients, options.seconds) for kind in (Member, Etcd)] for _ in range(options.rounds)]
    heading("calls", "pasc, per second", "etcd, per second", "pasc, µs", "etcd, µs", "ratio of processor time")
    ratios = {name: statistics.median(theirs[name].cpu_us / ours[name].cpu_us for ours, theirs in rounds) for name in rounds[0][0]}
    for name, ratio in ratios.items():
        figures = ([ours[name].per_second, theirs[name].per_second, ours[name].cpu_us, theirs[name].cpu_us] for ours, theirs in rounds)
        row(name, *(round(statistics.median(column)) for column in zip(*figures, strict=True)), f"{ratio:.1f}")
    ratio = ratios["durable writes"]
    timing_verdict(ratio >= TARGET, f"a write takes etcd {ratio:.1f} times the processor time; the target is {TARGET}")


if __name__ == "__main__":
    main()
