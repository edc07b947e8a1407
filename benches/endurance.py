#!/usr/bin/env python3
"""Runs three Paxos nodes for a while, and checks every answer.

    endurance.py idle       processor time and disk syncs without clients
    endurance.py steady     memory and latency during ten minutes of constant load
    endurance.py kills      200 times `kill -9` at a random moment under load
"""

import argparse
import concurrent.futures
import contextlib
import pathlib
import random
import statistics
import tempfile
import time

from measure import PASC, cpu_seconds, heading, memory_bytes, pasc, row, running, verdict

EXAMPLE = pathlib.Path(__file__).resolve().parent.parent / "examples/paxos/three.toml"


class Cluster:
    def __init__(self, stack, port):
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        self.stack, self.file = stack, pathlib.Path(folder, "cluster.toml")
        self.file.write_text(f'extends = "{EXAMPLE}"\nnodes = {{ port = {port}, directory = "{folder}/data" }}\n')
        self.nodes = [self.start(index) for index in range(3)]
        pasc("bench", self.file, "--for", "3s")

    def start(self, index):
        return self.stack.enter_context(running([PASC, "node", self.file, "--name", f"n{index + 1}"]))

    def load(self, seconds):
        """Sends 1,000 commands per second in the background."""
        thread = self.stack.enter_context(concurrent.futures.ThreadPoolExecutor(1))
        return thread.submit(pasc, "bench", self.file, "--rate", 1000, "--for", f"{seconds}s", "--warmup", "0s")

    def syncs(self):
        return sum(node["syncs"] for node in pasc("status", self.file))


def idle(cluster, seconds=30):
    time.sleep(2)
    syncs, cpu = cluster.syncs(), cpu_seconds(*cluster.nodes)
    time.sleep(seconds)
    share = (cpu_seconds(*cluster.nodes) - cpu) / seconds
    syncs = cluster.syncs() - syncs
    verdict(share < 0.01 and syncs == 0, f"in {seconds} s, the three nodes together used {share:.2%} of a core, and synced {syncs} times")


def steady(cluster):
    heading("minute", "commands", "median latency", "99th percentile", "median memory of all nodes")
    minutes = []
    for minute in range(1, 11):
        load, sizes = cluster.load(60), []
        while not load.done():
            sizes.append(sum(map(memory_bytes, cluster.nodes)))
            time.sleep(1)
        latency, memory = load.result()["latency_us"], statistics.median(sizes)
        row(minute, load.result()["operations"], f"{latency['p50']} µs", f"{latency['p99']} µs", f"{memory / 1e6:.1f} MB")
        minutes.append((latency["p50"], memory))
    latency, memory = (last / second - 1 for last, second in zip(minutes[-1], minutes[1]))
    verdict(max(abs(latency), abs(memory)) <= 0.1, f"last minute against the second: latency {latency:+.1%}, memory {memory:+.1%}")


def kills(cluster):
    count = commands = 0
    while count < 200:
        load, end = cluster.load(30), time.monotonic() + 27
        while count < 200 and time.monotonic() < end:
            time.sleep(random.uniform(0.1, 0.9))
            index = random.randrange(3)
            if cluster.nodes[index].poll() is not None:
                verdict(False, f"n{index + 1} did not recover")
            cluster.nodes[index].kill()
            cluster.nodes[index].wait()
            cluster.nodes[index] = cluster.start(index)
            count += 1
        commands += load.result()["operations"]
        print(f"{count} kills", flush=True)
    verdict(True, f"{count} kills and {commands:,} commands; no answer was wrong")


if __name__ == "__main__":
    tests = {"idle": idle, "steady": steady, "kills": kills}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("test", choices=tests)
    parser.add_argument("--port", type=int, default=24800, help="the first of three free ports [default: 24800]")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        tests[options.test](Cluster(stack, options.port))
