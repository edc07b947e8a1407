#!/usr/bin/env python3
"""Runs three nodes under mixed faults, and checks that acknowledged writes survive and that removed things stay removed.

Nodes are killed, paused and cut off from each other, and restart with an empty disk or an old backup. Every write adds an item
that no other write adds, so the final reads show exactly which writes each node has."""

import argparse
import threading
import time

from faults import Faults
from harness import PATIENCE_SECONDS, isolate, serving, verdict, wait_until_caught_up
from harness.faults import separate
from harness.simplekv import SimpleKv, cluster, failures
from workload import Client, Model

CLIENTS = 6


def settle(model: Model, nodes: list[SimpleKv]) -> list[str]:
    """The violations that remain once the nodes have had time to converge."""
    # A node that is catching up passes reads on, so only then does each node answer for itself.
    wait_until_caught_up(nodes)
    # Commands that their clients gave up on can wait for a decider for 10 seconds.
    time.sleep(12)
    deadline = time.monotonic() + PATIENCE_SECONDS
    while (problems := model.check(nodes)) and time.monotonic() < deadline:
        time.sleep(2)
    return problems


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=60, help="how long faults happen [default: 60]")
    parser.add_argument("--majority", action="store_true", help="use majorities, keep all disks, and also check atomicity")
    parser.add_argument("--seed", type=int, default=1, help="chooses the faults [default: 1]")
    options = parser.parse_args()
    isolate()
    # A write has to be on two nodes to survive the loss of a disk. Tombstones go early, so that backups outlive them.
    nodes = cluster([] if options.majority else ["params.majority=false", "params.writes=2"])
    separate(nodes)
    with serving(nodes):
        faults = Faults(nodes, options.majority, options.seed)
        wait_until_caught_up(nodes)
        model, done = Model(options.majority), threading.Event()
        clients = [Client(nodes, model, done) for _ in range(CLIENTS)]
        for client in clients:
            client.start()
        while time.monotonic() < model.started + options.seconds:
            faults.run_round()
        done.set()
        for client in clients:
            client.join()
        problems = settle(model, nodes) + failures(nodes) + [error for client in clients for error in client.errors]
    answered, unanswered = sum(client.answered for client in clients), sum(client.unanswered for client in clients)
    if answered < unanswered / 10 or not all(client.has_finished for client in clients):
        problems.append("a client has failed, or too few commands got a reply")
    print(*problems[:30], sep="\n")
    print(", ".join(f"{count} × {name}" for name, count in sorted(faults.counts.items())))
    summary = f"{len(problems)} violations in {len(model.keys):,} keys; {answered:,} steps succeeded and {unanswered:,} did not"
    verdict(not problems, summary)


if __name__ == "__main__":
    main()
