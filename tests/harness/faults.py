"""Faults of a node's network, clock, disk and memory. Call `separate` and `intercept` before the nodes start."""

import contextlib
import itertools
import json
import shlex
import subprocess
import sys
import uuid
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from .node import PASC, Node
from .sandbox import isolate, new_directory
from .server import Server

# Each node has two links: one to its clients, and one to the other nodes.
CLIENTS, PEERS = 0, 1
PRIORITIES = itertools.cycle(range(1, 100))
OUTCOMES = ["no effect", "stopped", "gone", "wrong after restart", "wrong answer"]


def ip(*commands: str) -> None:
    for command in commands:
        subprocess.run(["ip", *command.split()], check=True)


def namespace(node: Node) -> str:
    return f"p{node.peer_port}"


def separate(nodes: Sequence[Node]) -> None:
    """Gives each node of a cluster its own network and mounts, in which packets can be dropped and reboots faked."""
    isolate(needs_namespaces=True)
    # `ip` keeps the names of namespaces in /run.
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)
    subnet = nodes[0].ports // 100 % 100
    for link in (CLIENTS, PEERS):
        switch = f"switch{subnet}-{link}"
        ip(f"link add {switch} type bridge", f"link set {switch} up", f"address add 10.{subnet}.{link}.100/24 dev {switch}")
    for node in nodes:
        name = namespace(node)
        node.host, node.peer_host = (f"10.{subnet}.{link}.{node.number}" for link in (CLIENTS, PEERS))
        # Rules that drop packets have to come before the rule that delivers them.
        ip(f"netns add {name}", f"-n {name} link set lo up", f"-n {name} rule add pref 100 lookup local", f"-n {name} rule del pref 0")
        for link, host in ((CLIENTS, node.host), (PEERS, node.peer_host)):
            ip(f"link add {name}-{link} type veth peer name eth{link} netns {name}")
            ip(f"link set {name}-{link} master switch{subnet}-{link} up")
            ip(f"-n {name} address add {host}/24 dev eth{link}", f"-n {name} link set eth{link} up")
        node.prefix = ["ip", "netns", "exec", name, "sh", "-c", 'mount --bind boot-id /proc/sys/kernel/random/boot_id && exec "$@"', "sh"]
        node.flags.append("--insecure")
        reboot(node)
    addresses = ", ".join(f'{node.name} = "{node.peer_host}:{node.peer_port}"' for node in nodes)
    for node in nodes:
        node.settings.append(f"nodes.listen={{ {addresses} }}")


def reboot(node: Node) -> None:
    """At its next start, the node finds that its machine has restarted."""
    (node.directory / "boot-id").write_text(f"{uuid.uuid4()}\n")


@contextlib.contextmanager
def blocked(sources: Iterable[Node], targets: Sequence[Node]) -> Iterator[None]:
    """Silently drops what the sources send to the targets' node port. Connections in the other direction keep working."""
    # Each call has its own priority, so that two faults can block the same link.
    priority = next(PRIORITIES)
    rules = [
        f"-n {namespace(target)} rule {{}} pref {priority} from {source.peer_host} ipproto tcp dport {target.peer_port} blackhole"
        for source in sources
        for target in targets
        if source is not target
    ]
    ip(*(rule.format("add") for rule in rules))
    yield
    ip(*(rule.format("del") for rule in rules))


@contextlib.contextmanager
def unplugged(node: Node, *links: int) -> Iterator[None]:
    ip(*(f"link set {namespace(node)}-{link} down" for link in links))
    yield
    ip(*(f"link set {namespace(node)}-{link} up" for link in links))


def intercept(nodes: Sequence[Server]) -> None:
    """Enables `set_clock` and `delay_syncs`. Needs a C compiler."""
    library = new_directory("machine") / "machine.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("machine.c"), "-ldl"], check=True)
    for node in nodes:
        node.environment |= {"LD_PRELOAD": str(library), "SYNC_DELAY_FILE": str(node.directory / "sync-delay")}
        set_clock(node, 0)


def set_clock(node: Server, offset_seconds: int) -> None:
    """Takes effect when the node next starts."""
    node.environment["CLOCK_OFFSET_SECONDS"] = str(offset_seconds)


def delay_syncs(node: Server, delay_ms: int) -> None:
    with open(node.environment["SYNC_DELAY_FILE"], "a") as file:
        file.truncate(delay_ms)


def flip_bits(server: Server, protocol: str, count: int, seed: int = 0) -> list[int]:
    """Has `pasc inject` start a stopped server and flip its bits. Returns how often each of `OUTCOMES` happened.

    The server's data is deleted after a wrong answer, or if it cannot restart."""
    report = server.directory / "report.json"
    reset = shlex.join(["rm", "-rf", str(server.data)])
    arguments = ["--server", shlex.join(server.command()), "--load", f"{protocol}={server.address}", "--reset", reset]
    arguments += ["--samples", str(count), "--seed", str(seed), "--report", str(report)]
    subprocess.run([PASC, "inject", *arguments], cwd=server.directory, check=False)
    if not report.exists():
        sys.exit("FAIL: the campaign did not finish")
    kinds = json.loads(report.read_text())["faults"].values()
    return [sum(kind[outcome] for kind in kinds) for outcome in OUTCOMES]
