#!/usr/bin/env python3
"""Compares the processor time of this `pasc` with that of another release build, such as an earlier version.

Both run their built-in servers and take turns. Each speed-up is the median over pairs of samples. Needs redis-benchmark and wrk."""

import json
import os
import resource
import statistics
import subprocess
import time
from collections.abc import Callable, Sequence
from functools import partial

import services
from harness import PASC, ROOT, Server, argument_parser, free_ports, heading, isolate, pasc_json, row, serving, wait_for
from harness.simplekv import Store
from harness.zookeeper import ZooKeeper

PROGRAMS = {
    "loop": 10_000_000,
    "fib": 31,
    "sieve": 2_000_000,
    "parse": 100,
    "map": 1_000_000,
    "records": 3_000,
    "sort": 200_000,
    "strings": 30_000,
}
KEYS, REQUESTS = 100_000, 48_000
# Each command, and a question whose answer shows that it has changed the data. They run in this order, so GET and RPOP find data.
COMMANDS = {
    "SET": "DBSIZE",
    "GET": "",
    "INCR": "DBSIZE",
    "HSET": "HLEN myhash",
    "SADD": "SCARD myset",
    "LPUSH": "LLEN mylist",
    "RPOP": "LLEN mylist",
    "ZADD": "ZCARD myzset",
}


class BuiltIn(Server):
    def __init__(self, binary: str, name: str, port: int, *options: str) -> None:
        super().__init__(name, port)
        self.arguments = [binary, "serve", name, f"--port={port}", f"--data={self.data}", *options]

    def command(self) -> list[str]:
        return self.arguments


class BuiltInStore(BuiltIn, Store):
    pass


class BuiltInZooKeeper(BuiltIn, ZooKeeper):
    pass


def seconds(servers: Sequence[Server]) -> float:
    return sum(server.cpu_seconds() for server in servers)


def compare(name: str, rounds: int, samplers: Sequence[Callable[[], float]]) -> float:
    times: list[list[float]] = [[], []]
    for turn in range(rounds):
        for side in (turn % 2, 1 - turn % 2):
            times[side].append(1e6 * samplers[side]())
    ratios = [other / ours for other, ours in zip(*times, strict=True)]
    ratio: float = statistics.median(ratios)
    row(name, *(f"{statistics.median(taken):,.1f}" for taken in times), f"{ratio:.2f}", f"{min(ratios):.2f} to {max(ratios):.2f}")
    return ratio


def summarise(name: str, ratios: list[float]) -> None:
    row(f"{name}, geometric mean", "", "", f"{statistics.geometric_mean(ratios):.2f}", "")


def pipelines(store: Store, command: str) -> float:
    """redis-benchmark fails if any reply is an error."""
    before = seconds([store])
    subprocess.run(f"redis-benchmark -p {store.port} -t {command} -P 16 -n {REQUESTS} -r {KEYS}".split(), check=True, capture_output=True)
    return (seconds([store]) - before) / REQUESTS


def simplekv(binaries: list[str], rounds: int) -> None:
    ratios = []
    with serving([BuiltInStore(binary, "simplekv", free_ports(), "--set=process.store.durability=none") for binary in binaries]) as stores:
        for command, question in COMMANDS.items():
            before = {store: store.call(question.encode()) for store in stores if question}
            ratios.append(compare(command, rounds, [partial(pipelines, store, command) for store in stores]))
            if any(store.call(question.encode()) == answer for store, answer in before.items()):
                raise SystemExit(f"error: {command} changed nothing")
    summarise("SimpleKV", ratios)


def replicated_pipelines(nodes: Sequence[Store], entry: int, command: str) -> float:
    """Also counts the time until all nodes have the writes."""
    before = seconds(nodes)
    load = f"redis-benchmark -p {nodes[entry].port} -P 16 -n {REQUESTS // 3} -r {KEYS} {command}"
    subprocess.run(load.split(), check=True, capture_output=True)
    mark = str(time.monotonic_ns()).encode()
    nodes[entry].call(b"SET mark " + mark)
    wait_for("all nodes to agree", lambda: len({node.call(b"GET mark") + node.call(b"DBSIZE") for node in nodes}) == 1)
    return (seconds(nodes) - before) / (REQUESTS // 3)


def three_nodes(binaries: list[str], rounds: int) -> None:
    clusters = []
    for binary in binaries:
        ports = free_ports()
        members = "--members=" + ",".join(f"127.0.0.1:{ports + number}" for number in (1, 2, 3))
        options = (members, "--set=process.store.durability=none")
        clusters.append([BuiltInStore(binary, "simplekv", ports + 10 * number, *options, f"--id={number}") for number in (1, 2, 3)])
    with serving(clusters[0] + clusters[1]):
        ratios = [
            compare(f"{command}, three nodes", rounds, [partial(replicated_pipelines, nodes, 0, f"-t {command}") for nodes in clusters])
            for command in COMMANDS
        ]
        summarise("three nodes", ratios)
        # One of the nodes decides the counter, and the others relay its commands.
        for entry in range(3):
            compare(f"one counter, node {entry + 1}", rounds, [partial(replicated_pipelines, nodes, entry, "INCR n") for nodes in clusters])
        if any(nodes[0].call(b"INCRBY n 0") != b":%d\r\n" % (rounds * REQUESTS) for nodes in clusters):
            raise SystemExit("error: the counter has missed increments")


def requests(servers: Sequence[Server], writes_percent: int) -> float:
    before, addresses = seconds(servers), ",".join(server.address for server in servers)
    load = ("--size=1024", f"--writes={writes_percent}", "--clients=96", "--keys=10", "--for=3s", "--warmup=0s")
    report = pasc_json("bench", f"--load=zookeeper={addresses}", *load)
    return (seconds(servers) - before) / (3 * float(report["per_second"]))


def zookeeper(binaries: list[str], rounds: int) -> None:
    ensembles = []
    for binary in binaries:
        ports = free_ports()
        members = "--members=" + ",".join(f"127.0.0.1:{ports + number}" for number in (1, 2, 3))
        ensembles.append([BuiltInZooKeeper(binary, "zookeeper", ports + 10 * number, members, f"--id={number}") for number in (1, 2, 3)])
    with serving(ensembles[0] + ensembles[1]):
        for name, percent in (("half", 50), ("only", 100)):
            compare(f"ZooKeeper, {name} writes", rounds, [partial(requests, servers, percent) for servers in ensembles])


def calls(members: Sequence[services.Member], clients: int, writes: bool) -> float:
    leader = wait_for("a leader", lambda: [member for member in members if member.leads()])[0]
    revision, before = leader.revision(), seconds(members)
    # A value that is already there would make the call a read.
    put = f'{{"key": "key%05d", "value": "%08d{revision:092}"}}'
    answers = leader.post("/Put", put, services.KEYS, clients, 2) if writes else leader.read(100, clients, 2)
    taken = seconds(members) - before
    if writes and leader.revision() - revision < answers:
        raise SystemExit("error: the writes have not changed the service")
    return taken / answers


def service(binaries: list[str], rounds: int) -> None:
    clusters = []
    for binary in binaries:
        ports = free_ports()
        clusters.append([services.Member(ports, number, binary) for number in (1, 2, 3)])
    with serving(clusters[0] + clusters[1]):
        for name, clients, writes in (("writes", 64, True), ("reads", 64, False), ("writes", 1, True)):
            compare(f"service, {name}, {clients} at once", rounds, [partial(calls, members, clients, writes) for members in clusters])


def run_program(binary: str, name: str, results: dict[str, str]) -> float:
    body: dict[str, object] = {"size": PROGRAMS[name]}
    if name == "parse":
        body["data"] = "".join(f"key{line % 97}={line * 7919}\n" if line % 8 else "# comment\n" for line in range(4_500))
    command = [
        binary,
        "run",
        f"{ROOT}/benches/programs/{name}/program.pasc",
        "--trace=-",
        "--limit=instructions=1000000000000",
        "--limit=temporary_words=268435456",
    ]
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    ran = subprocess.run(command, input=json.dumps({"from": "a", "type": "Run", "body": body}), capture_output=True, text=True, check=True)
    if '"Done"' not in ran.stdout or ran.stdout != results.setdefault(name, ran.stdout):
        raise SystemExit(f"error: the results of {name} differ, or are missing")
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before


def programs(binaries: list[str], rounds: int) -> None:
    results: dict[str, str] = {}
    summarise(
        "programs", [compare(name, rounds, [partial(run_program, binary, name, results) for binary in binaries]) for name in PROGRAMS]
    )


def main() -> None:
    parts = {"simplekv": simplekv, "cluster": three_nodes, "zookeeper": zookeeper, "service": service, "programs": programs}
    parser = argument_parser(__doc__)
    parser.add_argument("other", metavar="BINARY", help="the `pasc` to compare with")
    parser.add_argument("--only", choices=parts, help="run only this part")
    parser.add_argument("--rounds", type=int, choices=range(1, 16), default=7, metavar="1..15", help="pairs of samples [default: 7]")
    options = parser.parse_args()
    if not os.access(options.other, os.X_OK):
        parser.error(f"`{options.other}` is not an executable")
    isolate()
    heading("load", "other, µs", "this, µs", "speed-up", "range")
    for name in [options.only] if options.only else parts:
        parts[name]([os.path.abspath(options.other), PASC], options.rounds)


if __name__ == "__main__":
    main()
