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
import sys
import threading
import time

import measure

IDLE = 10_000
LONGEST = 300       # seconds after which an attack stops by itself


def parser(description, attacks):
    found = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    found.add_argument("--seconds", type=int, default=1, help="how long to measure each time [default: 1]")
    found.add_argument("--rounds", type=int, default=3, help="how often to measure each attack; the median counts [default: 3]")
    found.add_argument("--only", action="append", choices=attacks, help="try only this attack")
    return found


def idle(port, is_ready):
    """Connects 10,000 times, and then does nothing."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with contextlib.ExitStack() as stack:
        for _ in range(IDLE):
            stack.enter_context(socket.create_connection(("127.0.0.1", port)))
        is_ready.set()
        time.sleep(LONGEST)


def garbage(port, is_ready, invalid):
    """Sends invalid requests and random bytes, up to 200 times a second."""
    is_ready.set()
    while True:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as connection:
            connection.sendall(random.choice(invalid) if random.random() < 0.5 else random.randbytes(1000) + b"\r\n")
            connection.settimeout(0.005)
            connection.recv(1000)
        time.sleep(0.005)


def flood(connection, is_ready, requests):
    """Sends requests as fast as the server takes them, without waiting for replies."""

    def discard():
        while connection.recv(1 << 20):
            pass

    connection.settimeout(None)
    threading.Thread(target=discard, daemon=True).start()
    is_ready.set()
    while True:
        connection.sendall(requests)


def run(options, attacks, protocol, servers):
    """Prints a table. `servers` has a port and a process for each name. Returns the rates kept, by name and attack."""
    measure.heading("attack", "server", "rate kept", "memory before", "peak so far")
    kept = {name: {} for name in servers}
    for attack in options.only or attacks:
        for name, (port, process) in servers.items():
            before = measure.memory_bytes(process)
            kept[name][attack] = share_kept(options, attacks[attack], protocol, port)
            peak = measure.memory_bytes(process, "VmHWM")
            measure.row(attack, name, f"{kept[name][attack]:.2f}", f"{before / 1e6:.0f} MB", f"{peak / 1e6:.0f} MB")
    return kept


def share_kept(options, attack, protocol, port):
    def rate():
        load = ["--load", f"{protocol}=127.0.0.1:{port}", "--clients", 8]
        return measure.pasc("bench", *load, "--for", f"{options.seconds}s", "--warmup", "200ms")["per_second"]

    shares, before = [], rate()
    for _ in range(options.rounds):
        with attacked(attack, port):
            during = rate()
        time.sleep(0.5)             # the server closes the connections
        after = rate()
        shares.append(2 * during / (before + after))
        before = after
    return statistics.median(shares)


@contextlib.contextmanager
def attacked(attack, port):
    is_ready = multiprocessing.Event()
    attacker = multiprocessing.Process(target=bounded, args=[attack, port, is_ready], daemon=True)
    attacker.start()
    try:
        if not is_ready.wait(60):
            sys.exit(f"the attack `{attack.__name__}` does not start")
        time.sleep(0.5)
        yield
    finally:
        attacker.kill()
        attacker.join()


def bounded(attack, *arguments):
    signal.alarm(LONGEST)
    attack(*arguments)
