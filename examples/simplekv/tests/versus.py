#!/usr/bin/env python3
"""Compares one node of SimpleKV with redis-server.

    versus.py speed     redis-benchmark, both in memory only
    versus.py memory    10,000,000 keys of 16 bytes with values of 64 bytes
    versus.py faults    1,000 flipped bits, while both sync every write to disk
"""

import argparse
import collections
import csv
import itertools
import shlex
import statistics
import subprocess
import tempfile

import servers
from servers import measure

# For each pipeline length: the number of requests, and the required share of Redis's throughput
PIPELINES = {1: (50_000, 0.8), 16: (200_000, 0.25)}


def speed(options):
    rates = collections.defaultdict(list)
    ours, theirs = options.port + 1, options.port + 2
    keys = ["-r", str(options.keys)] if options.keys else []
    with servers.simplekv(options.port, settings='durability = "none"'), servers.redis(theirs):
        for _, pipeline, name, port in itertools.product(range(options.rounds), PIPELINES, ["SET", "GET", "INCR"], [ours, theirs]):
            command = f"redis-benchmark --csv -p {port} -t {name} -P {pipeline} -n {PIPELINES[pipeline][0]}".split()
            (result,) = csv.DictReader(subprocess.check_output(command + keys, text=True).splitlines())
            rates[name, pipeline].append(float(result["rps"]))
    measure.heading("command", "pipeline", "SimpleKV, per second", "Redis", "ratio")
    is_met = True
    for (name, pipeline), taken in rates.items():
        ours, theirs = round(statistics.median(taken[::2])), round(statistics.median(taken[1::2]))
        measure.row(name, pipeline, ours, theirs, f"{ours / theirs:.2f}")
        is_met &= ours / theirs >= PIPELINES[pipeline][1]
    measure.verdict(is_met, "the ratio has to be at least 0.8 without pipelining, and 0.25 with it")


def memory(options):
    keys = options.keys or 10_000_000
    measure.heading("server", "keys", "bytes per key", "memory", "peak")
    with servers.redis(options.port + 2) as process:
        fill("Redis", process, options.port + 2, keys)
    with servers.simplekv(options.port) as (file, (process,)):
        peak = fill("SimpleKV", process, options.port + 1, keys, lambda: len(list(file.parent.glob("data/n1/log-*"))) == 1)
    measure.verdict(peak < 8 << 30, "SimpleKV has to fit into 8 GiB, even while it writes snapshots")


def fill(name, process, port, keys, is_compacted=lambda: True):
    """Writes the keys, prints a row of the table, and returns the peak of the server's memory."""
    command = ["redis-cli", "-p", str(port), "--pipe"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as client:
        client.stdin.writelines(b"*3\r\n$3\r\nSET\r\n$16\r\nkey:%012d\r\n$64\r\n%064d\r\n" % (n, n) for n in range(keys))
    assert servers.call(port, b"DBSIZE") == b":%d\r\n" % keys
    assert servers.call(port, b"GET key:%012d" % (keys // 2)) == b"$64\r\n%064d\r\n" % (keys // 2)
    measure.wait_for("the snapshot", is_compacted, 300)
    used, peak = measure.memory_bytes(process), measure.memory_bytes(process, "VmHWM")
    measure.row(name, keys, used // keys, f"{used / 2**30:.2f} GiB", f"{peak / 2**30:.2f} GiB")
    return peak


def faults(options):
    port, counts = options.port + 1, {}
    durable = ["--appendonly", "yes", "--appendfsync", "always", "--appenddirname", "data", "--auto-aof-rewrite-min-size", "4mb"]
    commands = {
        "SimpleKV": lambda folder: servers.node_command(servers.cluster_file(folder, options.port), 1),
        "Redis": lambda folder: servers.redis_command(folder, port, *durable),
    }
    for name, command in commands.items():
        with tempfile.TemporaryDirectory() as folder:
            counts[name] = measure.inject(shlex.join(command(folder)), f"redis=127.0.0.1:{port}", f"{folder}/data", options.faults)
    measure.heading("server", *measure.OUTCOMES)
    for name, outcomes in counts.items():
        measure.row(name, *outcomes)
    measure.verdict(not any(counts["SimpleKV"][-2:]), "SimpleKV must never give a wrong answer")


if __name__ == "__main__":
    tests = {"speed": speed, "memory": memory, "faults": faults}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("test", choices=tests)
    parser.add_argument("--keys", type=int, help="how many keys to use [default: one for speed, like redis-benchmark]")
    parser.add_argument("--rounds", type=int, default=11, help="how often to measure the speed; the median counts [default: 11]")
    parser.add_argument("--faults", type=int, default=1000, help="how many bits to flip in each server [default: 1000]")
    parser.add_argument("--port", type=int, default=25200, help="the first of 20 free ports; a multiple of 10 [default: 25200]")
    options = parser.parse_args()
    tests[options.test](options)
