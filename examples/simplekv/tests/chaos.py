#!/usr/bin/env python3
"""Runs three nodes under mixed faults, and checks that acknowledged writes survive and that removed things stay removed.

Nodes are killed, paused and cut off from each other, and restart with an empty disk or an old backup. Every write adds an item
that no other write adds, so the final reads show exactly which writes each node has."""

import argparse
import tempfile
import threading
import time

from faults import RECOVERY_SECONDS, Faults, Network
from nodes import NUMBERS, Nodes
from servers import measure
from workload import Client, Model

CLIENTS = 6


def settle(model: Model, nodes: Nodes) -> list[str]:
    """The violations that remain once the nodes have had time to converge."""
    # A node that is catching up passes reads on, so only then does each node answer for itself.
    nodes.wait_until_serving(RECOVERY_SECONDS)
    # Commands that their clients gave up on can wait for a decider for 10 seconds.
    time.sleep(12)
    deadline = time.monotonic() + 30
    while (problems := model.check(nodes)) and time.monotonic() < deadline:
        time.sleep(2)
    return problems


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=60, help="how long faults happen [default: 60]")
    parser.add_argument("--majority", action="store_true", help="set `majority`, keep all disks, and also check atomicity")
    parser.add_argument("--seed", type=int, default=1, help="chooses the faults [default: 1]")
    parser.add_argument("--port", type=int, default=25440, help="the first of 20 free ports; a multiple of 10 [default: 25440]")
    options = parser.parse_args()
    # A write has to be on two nodes to survive the loss of a disk. Tombstones go early, so that backups outlive them.
    settings = f"""params = {{ grace = "5s", {"majority = true" if options.majority else "writes = 2"} }}"""
    with tempfile.TemporaryDirectory() as folder, Nodes(folder, options.port, settings) as nodes:
        faults = Faults(nodes, Network(nodes), options.majority, options.seed)
        for n in NUMBERS:
            nodes.start(n)
        nodes.wait_until_serving(RECOVERY_SECONDS)
        model, done = Model(options.majority), threading.Event()
        clients = [Client(nodes, model, done) for _ in range(CLIENTS)]
        for client in clients:
            client.start()
        while time.monotonic() < model.started + options.seconds:
            faults.run_round()
        done.set()
        for client in clients:
            client.join()
        problems = settle(model, nodes) + nodes.failures() + [error for client in clients for error in client.errors]
    answered, unanswered = sum(client.answered for client in clients), sum(client.unanswered for client in clients)
    if answered < unanswered / 10 or not all(client.has_finished for client in clients):
        problems.append("a client has failed, or too few commands got a reply")
    print(*problems[:30], sep="\n")
    print(", ".join(f"{count} × {name}" for name, count in sorted(faults.counts.items())))
    summary = f"{len(problems)} violations in {len(model.keys):,} keys; {answered:,} steps succeeded and {unanswered:,} did not"
    measure.verdict(not problems, summary)


if __name__ == "__main__":
    main()
