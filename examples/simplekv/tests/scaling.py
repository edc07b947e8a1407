#!/usr/bin/env python3
"""Measures how the throughput of SimpleKV grows with the number of nodes, hardened and plain.

    scaling.py --json scaling.json --svg scaling.svg

Real clusters of up to six nodes show how much processor time a message takes. The simulator then runs clusters in which every node
has a core of its own and takes this time for each message.
"""

import argparse
import concurrent.futures
import contextlib
import json
import math
import pathlib
import subprocess
import sys
import time
import urllib.request

import servers
from servers import HERE, measure

MODES = ["hardened", "plain"]
REAL = [1, 2, 4, 6]                     # sizes of real clusters; larger ones take the times of the last
SIMULATED_CLIENTS = 24                  # per node; more do not get more done
LOAD_BEGINS_MS = 500                    # the parameter `delay` of `load.pasc`


def main():
    options = parse_options()
    real = measure_real(options)
    simulated = simulate(options, real)
    result = {"real": real, "simulated": simulated}
    print_table(result)
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps(result, indent=2) + "\n")
    if options.svg:
        pathlib.Path(options.svg).write_text(draw(result))
    judge(simulated)


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--port", type=int, default=25100, help="the first of 40 free ports; a multiple of 10 [default: 25100]")
    parser.add_argument("--nodes", type=numbers, default="1,2,4,8,16,32", help="numbers of simulated nodes [default: 1,2,4,8,16,32]")
    parser.add_argument("--clients", type=int, default=64, help="clients per real node [default: 64]")
    parser.add_argument("--seconds", type=int, default=12, help="how long to measure each real cluster [default: 12]")
    parser.add_argument("--window", type=int, default=100, help="how many simulated milliseconds to measure [default: 100]")
    parser.add_argument("--json", help="write the results to this file")
    parser.add_argument("--svg", help="draw the results in this file")
    return parser.parse_args()


def numbers(text):
    return [int(part) for part in text.split(",")]


# ---- real nodes


def measure_real(options):
    """Both modes run at the same time, so that other work on this machine disturbs them alike."""
    results = []
    for nodes in REAL:
        print(f"measuring {nodes} real nodes", file=sys.stderr)
        with contextlib.ExitStack() as stack:
            clusters = [Cluster(stack, options.port + 20 * index, mode, nodes) for index, mode in enumerate(MODES)]
            loads = [cluster.load(options) for cluster in clusters]
            measure.wait_for("the clients", lambda: all(cluster.least("clients") >= options.clients for cluster in clusters))
            time.sleep(0.5)
            before = [cluster.work() for cluster in clusters]
            time.sleep(options.seconds)
            after = [cluster.work() for cluster in clusters]
            for mode, load, first, last in zip(MODES, loads, before, after):
                cpu, handled, seconds = (b - a for a, b in zip(first, last))
                rate = load.result()["per_second"]
                times = {"us_per_message": round(1e6 * cpu / handled, 1), "us_per_operation": round(1e6 * cpu / seconds / rate, 1)}
                results.append({"mode": mode, "nodes": nodes, "operations_per_second": round(rate)} | times)
    return results


class Cluster:
    def __init__(self, stack, port, mode, nodes):
        # The nodes share the processor, so periodic work would weigh too much. A longer `cycle` prevents that.
        settings = f'mode = "{mode}"\nparams = {{ cycle = 1_000_000 }}'
        _, self.processes = stack.enter_context(servers.simplekv(port, nodes, settings))
        self.ports = range(port, port + nodes)
        self.thread = stack.enter_context(concurrent.futures.ThreadPoolExecutor(1))
        measure.wait_for("all nodes to join", lambda: self.least("serving") == nodes)

    def load(self, options):
        addresses = ",".join(f"127.0.0.1:{port + 1}" for port in self.ports)
        load = ["--load", f"redis={addresses}", "--clients", len(self.ports) * options.clients, "--keys", 10]
        return self.thread.submit(measure.pasc, "bench", *load, "--for", f"{options.seconds}s", "--warmup", "2s")

    def status(self):
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        return [json.load(direct.open(f"http://127.0.0.1:{port + 10}/status"))["processes"][0] for port in self.ports]

    def least(self, figure):
        return min(process["Observed"][figure] for process in self.status())

    def work(self):
        return measure.cpu_seconds(*self.processes), sum(process["handled"] for process in self.status()), time.monotonic()


# ---- simulated nodes


def simulate(options, real):
    """Every message takes as long as on real nodes."""
    results = []
    for nodes in options.nodes:
        for mode in MODES:
            size = max(size for size in REAL if size <= nodes)
            takes = next(e["us_per_message"] for e in real if e["mode"] == mode and e["nodes"] == size)
            results.append({"mode": mode, "nodes": nodes, "us_per_message": takes, "operations_per_second": run(options, nodes, takes)})
    return results


def run(options, nodes, takes):
    """How many commands a second the simulated nodes answer."""
    settings = {"store.count": nodes, "load.count": nodes * SIMULATED_CLIENTS, "store.takes": f'"{round(takes)}us"'}
    command = [measure.PASC, "sim", HERE / "scaling.toml", "--json", "-", "--for", f"{LOAD_BEGINS_MS + options.window}ms"]
    for key, value in settings.items():
        command += ["--set", f"process.{key}={value}"]
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    if done.returncode != 0:
        sys.exit(done.stderr.decode())
    # The simulator counts whole microseconds, so correct for the rounding.
    return round(json.loads(done.stdout)["sent"]["Write"] * 1000 / options.window * round(takes) / takes)


# ---- results


def throughputs(simulated, mode):
    return {entry["nodes"]: entry["operations_per_second"] for entry in simulated if entry["mode"] == mode}


def growth(simulated, mode):
    """The throughput relative to the smallest cluster."""
    rates = throughputs(simulated, mode)
    return {nodes: rate / rates[min(rates)] for nodes, rate in rates.items()}


def print_table(result):
    print("| real nodes | mode | CPU time per message | CPU time per command | commands per second on this machine |")
    print("| --- | --- | --- | --- | --- |")
    for entry in result["real"]:
        print("| {nodes} | {mode} | {us_per_message} µs | {us_per_operation} µs | {operations_per_second:,.0f} |".format(**entry))
    print("\n| simulated nodes | hardened, commands per second | plain | hardened, relative to one node | plain |")
    print("| --- | --- | --- | --- | --- |")
    rates = [throughputs(result["simulated"], mode) for mode in MODES]
    ratios = [growth(result["simulated"], mode) for mode in MODES]
    for nodes in rates[0]:
        print(f"| {nodes} | {rates[0][nodes]:,} | {rates[1][nodes]:,} | {ratios[0][nodes]:.2f} | {ratios[1][nodes]:.2f} |")


def judge(simulated):
    """Hardened nodes have to scale like plain ones."""
    hardened, plain = (growth(simulated, mode) for mode in MODES)
    differences = {nodes: abs(hardened[nodes] / plain[nodes] - 1) for nodes in plain}
    worst = max(differences, key=differences.get)
    text = f"relative to one node, hardened and plain differ by at most {differences[worst]:.1%} (with {worst} nodes)"
    measure.verdict(differences[worst] <= 0.1, f"{text}; 10% are allowed")


STYLE = (
    "text{font:12px system-ui,sans-serif;fill:#1b1f24}.ground{fill:#fff}.grid{stroke:#d0d7de}.line{fill:none;stroke-width:2}"
    ".x{text-anchor:middle}.y{text-anchor:end}.title{font-weight:600}"
    ".hardened{stroke:#c2255c}.plain{stroke:#1f6fd6}circle{fill:none;stroke-width:1.5}"
    "text.hardened{fill:#c2255c;stroke:none}text.plain{fill:#1f6fd6;stroke:none}"
    "@media (prefers-color-scheme:dark){text{fill:#e6edf3}.ground{fill:#0d1117}.grid{stroke:#30363d}"
    ".hardened{stroke:#ff5c95}.plain{stroke:#6db1ff}text.hardened{fill:#ff5c95}text.plain{fill:#6db1ff}}"
)


def draw(result):
    """Both axes are logarithmic, so that lines are parallel if both modes scale alike."""
    simulated = result["simulated"]
    real = [(e["mode"], e["nodes"], e["nodes"] * 1e6 / e["us_per_operation"]) for e in result["real"]]
    sizes = sorted({entry["nodes"] for entry in simulated})
    rates = [entry["operations_per_second"] for entry in simulated] + [rate for _, _, rate in real]
    low, high = math.floor(math.log2(min(rates) / 1000)), math.ceil(math.log2(max(rates) / 1000))
    left, right, top, bottom = 56, 520, 40, 300

    def x(nodes):
        return left + (right - left) * math.log2(nodes / sizes[0]) / max(1, math.log2(sizes[-1] / sizes[0]))

    def y(rate):
        return bottom - (bottom - top) * (math.log2(rate / 1000) - low) / (high - low)

    parts = [
        '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 620 345" role="img" aria-label="Commands per second by number of nodes">',
        f"<style>{STYLE}</style>",
        '<rect class="ground" width="100%" height="100%"/>',
        f'<text class="title" x="{left}" y="20">thousand commands per second</text>',
        f'<text class="x" x="{(left + right) / 2}" y="336">nodes</text>',
    ]
    for nodes in sizes:
        parts.append(f'<line class="grid" x1="{x(nodes):.1f}" x2="{x(nodes):.1f}" y1="{top}" y2="{bottom}"/>')
        parts.append(f'<text class="x" x="{x(nodes):.1f}" y="{bottom + 16}">{nodes}</text>')
    for power in range(low, high + 1):
        level = y(1000 * 2**power)
        parts.append(f'<line class="grid" x1="{left}" x2="{right}" y1="{level:.1f}" y2="{level:.1f}"/>')
        parts.append(f'<text class="y" x="{left - 6}" y="{level + 4:.1f}">{2**power:g}</text>')
    for mode in MODES:
        line = [(x(nodes), y(rate)) for nodes, rate in throughputs(simulated, mode).items()]
        parts.append(f'<polyline class="line {mode}" points="{" ".join(f"{a:.1f},{b:.1f}" for a, b in line)}"/>')
        parts.append(f'<text class="{mode}" x="{right + 8}" y="{line[-1][1] + 4:.1f}">{mode}</text>')
    for mode, nodes, rate in real:
        title = f"{nodes} real, {mode}: {rate:,.0f} per second"
        parts.append(f'<circle class="{mode}" cx="{x(nodes):.1f}" cy="{y(rate):.1f}" r="4"><title>{title}</title></circle>')
    return "\n".join(parts + ["</svg>"]) + "\n"


if __name__ == "__main__":
    main()
