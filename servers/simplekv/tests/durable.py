#!/usr/bin/env python3
"""Compares `pasc serve simplekv` with Redis while both sync every write. The client can limit the rate, so the table also has the
processor time of each server."""

import itertools
import statistics
import subprocess

from harness import PASC, argument_parser, free_ports, heading, isolate, row, serving
from harness.simplekv import Redis

KEYS = 100_000
# Every command stores a new value, because SimpleKV would not sync a write that changes nothing.
COMMANDS = {
    "SET": "SET key:__rand_int__ __rand_int__",
    "GET": "GET key:__rand_int__",
    "INCR": "INCR count:__rand_int__",
    "HSET": "HSET hash field:__rand_int__ __rand_int__",
}


class Served(Redis):
    def command(self):
        return [PASC, "serve", "simplekv", f"--port={self.port}", f"--node-port={free_ports()}", f"--data={self.data}"]


def measure(server, name, pipeline, requests):
    """Returns the commands per second, and the microseconds of processor time for each."""
    before = server.cpu_seconds()
    output = subprocess.check_output(
        f"redis-benchmark --csv -p {server.port} -r {KEYS} -P {pipeline} -n {requests} {COMMANDS[name]}".split()
    )
    seconds = server.cpu_seconds() - before
    assert server.client().dbsize() >= min(KEYS, requests) / 2, "most keys are missing"
    return float(output.splitlines()[-1].split(b'","')[1]), 1e6 * seconds / requests


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--rounds", type=int, default=5, help="the median counts [default: %(default)s]")
    parser.add_argument("--requests", type=int, default=30_000, help="in each sample without pipelining [default: %(default)s]")
    options = parser.parse_args()
    isolate()
    heading("command", "pipeline", "SimpleKV, per second", "Redis", "SimpleKV, µs", "Redis")
    with serving([Served(), Redis("--appendonly", "yes", "--appendfsync", "always")]) as servers:
        for server in servers:
            measure(server, "SET", 16, 10 * options.requests)
        for pipeline, name in itertools.product((1, 16), COMMANDS):
            requests = options.requests * (1 if pipeline == 1 else 5)
            rounds = [[measure(server, name, pipeline, requests) for server in servers] for _ in range(options.rounds)]
            rates, times = ([statistics.median(it[side][figure] for it in rounds) for side in (0, 1)] for figure in (0, 1))
            row(name, pipeline, *map(round, rates), *(f"{it:.1f}" for it in times))


if __name__ == "__main__":
    main()
