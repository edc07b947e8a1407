#!/usr/bin/env python3
"""Measures ensembles of three servers, ours and Debian's, with different shares of writes.

Clients read and write nodes with 1 KiB of data. All servers sync each write to disk. Only one ensemble has clients at a time.
The speed of a virtual machine drifts, so each ratio is the median over pairs of samples that were taken one after the other.
"""

import json
import os
import pathlib
import re
import statistics
import subprocess
import sys

from harness import argument_parser, isolate, pasc_json, serving
from harness.zookeeper import DEBIAN, ENSEMBLES, Debian

ORDER = ["external, plain", "external", "internal, plain", "internal", DEBIAN]
PAIRS = [("external", "external, plain"), ("internal", "internal, plain"), ("internal", DEBIAN)]


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--shares", default="0,25,50,75,100", help="percentages of writes [default: 0,25,50,75,100]")
    parser.add_argument("--only", choices=ENSEMBLES, help="compare only this ensemble with ZooKeeper")
    parser.add_argument("--clients", type=int, default=96, help="clients of all three servers together [default: 96]")
    parser.add_argument("--keys", type=int, default=10, help="nodes per client [default: 10]")
    parser.add_argument("--seconds", type=int, default=5, help="how long to measure each time; enough for two snapshots [default: 5]")
    parser.add_argument("--warmup", type=int, default=120, help="seconds in which Java optimizes its code [default: 120]")
    parser.add_argument("--rounds", type=int, default=10, help="how often to measure; the median counts [default: 10]")
    parser.add_argument("--json", help="write all samples to this file")
    options = parser.parse_args()
    isolate()
    shares = [int(share) for share in options.shares.split(",")]
    order = [name for name in ORDER if options.only in (None, name) or name == DEBIAN]
    running = {name: build() for name, build in ENSEMBLES.items() if name in order}
    written = dict.fromkeys(running, 0)
    samples = {name: {share: [] for share in shares} for name in running}
    with serving(sum(running.values(), [])):
        for name, servers in running.items():
            sample(options, servers, 50, options.warmup if name == DEBIAN else min(options.warmup, 3))
        for turn in range(options.rounds):
            print(f"round {turn + 1} of {options.rounds}", file=sys.stderr)
            for share in shares:
                for name in reversed(order) if turn % 2 else order:
                    before = disk_bytes(running[name])
                    samples[name][share].append(sample(options, running[name], share, options.seconds))
                    written[name] += (disk_bytes(running[name]) - before) * (share == 100)
    results = {name: {share: median(taken) for share, taken in of.items()} for name, of in samples.items()}
    print_table(shares, results)
    for name, other in [(options.only, DEBIAN)] if options.only else PAIRS:
        print(f"\n{name} to {other}:", *(f"{ratio:.2f}" for ratio in ratios(samples, name, other)))
    for name in running if 100 in shares else []:
        writes = sum(per_second * options.seconds + options.clients * options.keys for per_second, *_ in samples[name][100])
        print(f"\n{name}: a server writes {written[name] / writes:,.0f} bytes to disk for each write")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps(list(records(samples)), indent=1) + "\n")


def records(samples):
    """The format that `benches/plots` reads."""
    for name, by_share in samples.items():
        for share, taken in by_share.items():
            for rate, p50, p99 in taken:
                yield {"group": "three servers", "system": name, "x": share, "per_second": rate, "latency_ms": p50, "p99_ms": p99}


def sample(options, servers, share, seconds, attempts=3):
    """Requests per second, and their median and 99th percentile latency in milliseconds."""
    load = ["--load", "zookeeper=" + ",".join(server.address for server in servers), "--size", 1024, "--writes", share]
    try:
        report = pasc_json("bench", *load, "--clients", options.clients, "--keys", options.keys, "--for", f"{seconds}s", "--warmup", "0s")
    except subprocess.CalledProcessError:
        # ZooKeeper occasionally drops a connection under this load. If our servers do, the run fails.
        if not isinstance(servers[0], Debian) or attempts == 1:
            raise
        print("repeating this sample of ZooKeeper", file=sys.stderr)
        return sample(options, [server.wait() for server in servers], share, seconds, attempts - 1)
    return report["per_second"], report["latency_us"]["p50"] / 1000, report["latency_us"]["p99"] / 1000


def disk_bytes(servers):
    """How much the servers' disk has written, for each of them.

    A process's own counter is only the second choice: Linux charges it a whole folio, up to 2 MiB, for a change of one block."""
    device = os.stat(servers[0].directory).st_dev
    statistics_file = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    if statistics_file.exists():
        return 512 * int(statistics_file.read_text().split()[6]) / len(servers)
    counters = (pathlib.Path(f"/proc/{server.pid}/io").read_text() for server in servers)
    return statistics.mean(int(re.search(r"^write_bytes: (\d+)", text, re.MULTILINE)[1]) for text in counters)


def ratios(samples, name, other):
    pairs = (zip(samples[name][share], samples[other][share]) for share in samples[name])
    return [statistics.median(ours[0] / theirs[0] for ours, theirs in taken) for taken in pairs]


def median(samples):
    return [statistics.median(values) for values in zip(*samples)]


def print_table(shares, results):
    print("| writes |", " | ".join(results), "|\n| --- |" + " --- |" * len(results))
    for share in shares:
        cells = ("{:,.0f}/s, {:.1f} / {:.0f} ms".format(*of[share]) for of in results.values())
        print(f"| {share} % |", " | ".join(cells), "|")


if __name__ == "__main__":
    main()
