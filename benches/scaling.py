#!/usr/bin/env python3
"""Measures how the throughput of SimpleKV grows with the number of nodes, hardened and plain, for `benches/plots`.

One machine has too few cores for that. So real clusters show how much processor time a message takes, and the simulator then runs
clusters in which each node has its own core and takes that time. Half of the commands write, and nothing is saved to disk."""

import json
import subprocess
import sys
from pathlib import Path

from harness import PASC, ROOT, SERVERS, argument_parser, isolate, pasc_json, serving, wait_until_caught_up
from harness.node import built
from harness.simplekv import SimpleKv, cluster

MODES = ["hardened", "plain"]
CLIENTS_PER_NODE = 24
KEYS_PER_CLIENT = 10
# Real nodes share the processor, so their routine comparison of keys would weigh too much at its usual pace.
SETTINGS = ["params.majority=false", "durability=none", "params.cycle=1000000"]
# Simulated nodes first have to find each other.
DELAY_MS = 500
WINDOW_MS = 50


def work(nodes: list[SimpleKv]) -> tuple[float, int]:
    """The processor time in microseconds and the number of messages, so far."""
    messages = sum(json.loads(node.page("/status") or "")["processes"][0]["handled"] for node in nodes)
    return 1e6 * sum(node.cpu_seconds() for node in nodes), messages


def measure(nodes: list[SimpleKv], seconds: int) -> dict[str, float]:
    wait_until_caught_up(nodes)
    clients = CLIENTS_PER_NODE * len(nodes)
    load = ["--load", "redis=" + ",".join(node.address for node in nodes), "--clients", clients, "--keys", KEYS_PER_CLIENT]
    before = work(nodes)
    rate = pasc_json("bench", *load, "--for", f"{seconds}s", "--warmup", "0s")["per_second"]
    cpu_us, messages = (last - first for first, last in zip(before, work(nodes), strict=True))
    # Each client first writes all of its keys.
    commands = rate * seconds + clients * KEYS_PER_CLIENT
    return {"per_second": rate, "cpu_us": cpu_us / commands, "message_us": cpu_us / messages}


def simulate(size: int, message_us: float, seed: int) -> float:
    """Commands per second."""
    takes_us = max(1, round(message_us))
    settings = [f"store.count={size}", f'store.takes="{takes_us}us"', f"load.count={size * CLIENTS_PER_NODE}"]
    settings += [f"load.params.keys={KEYS_PER_CLIENT}", f'load.params.delay="{DELAY_MS}ms"']
    program = built(PASC, SERVERS / "simplekv/simplekv.pasc")
    settings += [f'store.program="{program}"', *(f"store.{setting}" for setting in SETTINGS)]
    options = ["--report=-", f"--seed={seed}", f"--for={DELAY_MS + WINDOW_MS}ms", *(f"--set=process.{setting}" for setting in settings)]
    report = json.loads(subprocess.check_output([PASC, "sim", ROOT / "benches/programs/scaling/cluster.toml", *options]))
    # The simulator counts whole microseconds, so correct for the rounding.
    return int(report["sent"]["Write"]) * 1000 / WINDOW_MS * takes_us / message_us


def main() -> None:
    parser = argument_parser(__doc__)
    parser.add_argument("--nodes", type=int, default=8, help="double the cluster up to this size [default: 8]")
    parser.add_argument("--seconds", type=int, default=2, help="how long to measure a real cluster [default: 2]")
    parser.add_argument("--rounds", type=int, default=3, help="how often to measure [default: 3]")
    parser.add_argument("--json", type=Path, required=True, help="write the samples to this file")
    options = parser.parse_args()
    isolate()
    samples: list[dict[str, object]] = []
    for size in (2**power for power in range(options.nodes.bit_length())):
        print(f"cluster of {size}", file=sys.stderr)
        clusters = {mode: cluster([*SETTINGS, f"mode={mode}"], size) for mode in MODES}
        with serving([node for nodes in clusters.values() for node in nodes]):
            real = [(seed, mode, measure(clusters[mode], options.seconds)) for seed in range(options.rounds) for mode in MODES]
        samples += [{"group": "real", "system": mode, "x": size, **metrics} for _, mode, metrics in real]
        for seed, mode, metrics in real:
            samples.append({"group": "simulated", "system": mode, "x": size, "per_second": simulate(size, metrics["message_us"], seed)})
    options.json.write_text(json.dumps(samples, indent=1) + "\n")


if __name__ == "__main__":
    main()
