"""Measures how much hostile clients disturb the others, for any protocol that `pasc bench` speaks.

An attack is a function that gets a port on this machine, and an event to set once it is under way. It runs in a process of
its own, between two measurements without it.
"""

import argparse
import contextlib
import multiprocessing
import random
import resource
import signal
import socket
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from multiprocessing.synchronize import Event

from .node import pasc_json
from .report import argument_parser, heading, row
from .server import PATIENCE_SECONDS, Server

IDLE = 10_000
# The seconds after which an attack stops by itself
LONGEST = 300

Attack = Callable[[int, Event], None]


def parser(description: str, attacks: Mapping[str, Attack]) -> argparse.ArgumentParser:
    found = argument_parser(description)
    found.add_argument("--seconds", type=int, default=1, help="how long to measure each time [default: 1]")
    found.add_argument("--rounds", type=int, default=3, help="how often to measure each attack; the median counts [default: 3]")
    found.add_argument("--only", action="append", choices=attacks, help="try only this attack")
    return found


def idle(port: int, is_ready: Event) -> None:
    """Connects 10,000 times, and then does nothing."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with contextlib.ExitStack() as stack:
        for _ in range(IDLE):
            stack.enter_context(socket.create_connection(("127.0.0.1", port)))
        is_ready.set()
        time.sleep(LONGEST)


def garbage(port: int, is_ready: Event, invalid: list[bytes]) -> None:
    """Sends invalid requests and random bytes, up to 200 times a second."""
    is_ready.set()
    while True:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as connection:
            connection.sendall(random.choice(invalid) if random.random() < 0.5 else random.randbytes(1000) + b"\r\n")
            connection.settimeout(0.005)
            connection.recv(1000)
        time.sleep(0.005)


def flood(connection: socket.socket, is_ready: Event, requests: bytes) -> None:
    """Sends requests as fast as the server takes them, without waiting for replies."""

    def discard() -> None:
        while connection.recv(1 << 20):
            pass

    connection.settimeout(None)
    threading.Thread(target=discard, daemon=True).start()
    is_ready.set()
    while True:
        connection.sendall(requests)


def run(options: argparse.Namespace, attacks: Mapping[str, Attack], protocol: str, servers: list[Server]) -> dict[str, float]:
    """Prints a table. Returns the share of its rate that the first server keeps under each attack."""
    heading("attack", "server", "rate kept", "memory before", "peak so far")
    kept: dict[str, float] = {}
    for attack in options.only or attacks:
        for server in servers:
            before = server.memory_bytes()
            share = share_kept(options, attacks[attack], protocol, server.port, may_stall=server is not servers[0])
            row(attack, type(server).__name__, f"{share:.2f}", f"{before / 1e6:.0f} MB", f"{server.memory_bytes('VmHWM') / 1e6:.0f} MB")
            kept.setdefault(attack, share)
    return kept


def share_kept(options: argparse.Namespace, attack: Attack, protocol: str, port: int, may_stall: bool) -> float:
    """With `may_stall`, a server that does not answer during the attack gets a share of 0. It must still answer afterwards."""

    def rate() -> float:
        load = ["--load", f"{protocol}=127.0.0.1:{port}", "--clients", 8]
        return float(pasc_json("bench", *load, "--for", f"{options.seconds}s", "--warmup", "200ms")["per_second"])

    shares, before = [], rate()
    for _ in range(options.rounds):
        with attacked(attack, port):
            try:
                during = rate()
            except subprocess.CalledProcessError:
                if not may_stall:
                    raise
                during = 0.0
        time.sleep(0.5)  # the server closes the connections
        after = rate()
        shares.append(2 * during / (before + after))
        before = after
    return statistics.median(shares)


@contextlib.contextmanager
def attacked(attack: Attack, port: int) -> Iterator[None]:
    is_ready = multiprocessing.Event()
    attacker = multiprocessing.Process(target=bounded, args=[attack, port, is_ready], daemon=True)
    attacker.start()
    try:
        if not is_ready.wait(PATIENCE_SECONDS):
            sys.exit(f"the attack `{attack.__name__}` does not start")
        time.sleep(0.5)
        yield
    finally:
        attacker.kill()
        attacker.join()


def bounded(attack: Attack, port: int, is_ready: Event) -> None:
    signal.alarm(LONGEST)
    attack(port, is_ready)
