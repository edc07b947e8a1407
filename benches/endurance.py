#!/usr/bin/env python3
"""Runs three Paxos nodes for a while, and checks every answer.

endurance.py idle       processor time and disk syncs without clients
endurance.py steady     memory and latency during ten minutes of constant load
endurance.py kills      200 times `kill -9` at a random moment under load
"""

import concurrent.futures
import random
import statistics
import time

from harness import Node, argument_parser, free_ports, heading, isolate, pasc_json, row, serving, timing_verdict, verdict


def load(nodes, seconds):
    """Sends 1,000 commands per second in the background."""
    arguments = ["bench", *nodes[0].cluster_arguments(), "--rate", 1000, "--for", f"{seconds}s", "--warmup", "0s"]
    return concurrent.futures.ThreadPoolExecutor(1).submit(pasc_json, *arguments)


def idle(nodes, options):
    def work():
        return sum(node["syncs"] for node in pasc_json("status", *nodes[0].cluster_arguments())), sum(node.cpu_seconds() for node in nodes)

    seconds = options.seconds // 2
    time.sleep(2)
    before = work()
    time.sleep(seconds)
    syncs, cpu = (now - earlier for now, earlier in zip(work(), before))
    share = cpu / seconds
    timing_verdict(
        share < 0.01 and syncs == 0, f"in {seconds} s, the three nodes together used {share:.2%} of a core, and synced {syncs} times"
    )


def steady(nodes, options):
    heading("minute", "commands", "median latency", "99th percentile", "median memory of all nodes")
    minutes = []
    for minute in range(1, 11):
        bench, sizes = load(nodes, options.seconds), []
        while not bench.done():
            sizes.append(sum(node.memory_bytes() for node in nodes))
            time.sleep(1)
        latency, memory = bench.result()["latency_us"], statistics.median(sizes)
        row(minute, bench.result()["operations"], f"{latency['p50']} µs", f"{latency['p99']} µs", f"{memory / 1e6:.1f} MB")
        minutes.append((latency["p50"], memory))
    latency, memory = (last / second - 1 for last, second in zip(minutes[-1], minutes[1]))
    timing_verdict(max(abs(latency), abs(memory)) <= 0.1, f"last minute against the second: latency {latency:+.1%}, memory {memory:+.1%}")


def kills(nodes, options):
    count = commands = 0
    while count < options.kills:
        bench, end = load(nodes, 30), time.monotonic() + 27
        while count < options.kills and time.monotonic() < end:
            time.sleep(random.uniform(0.1, 0.9))
            victim = random.choice(nodes)
            assert victim.process.poll() is None, f"{victim.name} did not recover"
            victim.kill()
            victim.start()
            count += 1
        commands += bench.result()["operations"]
        print(f"{count} kills", flush=True)
    verdict(True, f"{count} kills and {commands:,} commands; no answer was wrong")


if __name__ == "__main__":
    tests = {"idle": idle, "steady": steady, "kills": kills}
    parser = argument_parser(__doc__)
    parser.add_argument("test", choices=tests)
    parser.add_argument("--seconds", type=int, default=60, help="the length of a row of `steady`; `idle` lasts half of it [default: 60]")
    parser.add_argument("--kills", type=int, default=200, help="how often to kill a node [default: 200]")
    options = parser.parse_args()
    isolate()
    ports = free_ports()
    with serving([Node("paxos/three.toml", ports, number) for number in (1, 2, 3)]) as nodes:
        pasc_json("bench", *nodes[0].cluster_arguments(), "--for", "3s")
        tests[options.test](nodes, options)
