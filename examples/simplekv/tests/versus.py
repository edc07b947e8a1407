#!/usr/bin/env python3
"""Compares one node of SimpleKV with redis-server.

    versus.py speed     redis-benchmark, both in memory only
    versus.py scripts   a rate limiter without pipelining, and the time of a script by its number of calls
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

# RPOP takes what LPUSH has added.
COMMANDS = ["GET", "SET", "INCR", "HSET", "SADD", "LPUSH", "RPOP", "ZADD"]
# The number of requests for each pipeline length
PIPELINES = {1: 20_000, 16: 50_000}


def speed(options):
    rates = collections.defaultdict(list)
    ports = hardened, plain, redis = options.port + 1, options.port + 21, options.port + 2
    keys = ["-r", str(options.keys)] if options.keys else []
    with (
        servers.simplekv(hardened - 1, settings='durability = "none"'),
        servers.simplekv(plain - 1, settings='durability = "none"\nmode = "plain"'),
        servers.redis(redis),
    ):
        for _, pipeline, name, port in itertools.product(range(options.rounds), PIPELINES, COMMANDS, ports):
            command = f"redis-benchmark --csv -p {port} -t {name} -P {pipeline} -n {PIPELINES[pipeline]}".split()
            (result,) = csv.DictReader(subprocess.check_output(command + keys, text=True).splitlines())
            rates[name, pipeline, port].append(float(result["rps"]))
    measure.heading("command", "pipeline", "SimpleKV, per second", "plain", "Redis", "SimpleKV to Redis")
    for pipeline, name in itertools.product(PIPELINES, COMMANDS):
        medians = [round(statistics.median(rates[name, pipeline, port])) for port in ports]
        measure.row(name, pipeline, *medians, f"{medians[0] / medians[2]:.2f}")


LIMITER = """
local count = redis.call('INCR', KEYS[1])
if count == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
return count <= tonumber(ARGV[2]) and 1 or 0
"""
CALLS = "for i = 1, ARGV[1] do redis.call('INCR', KEYS[1]) end"


def scripts(options):
    ports = options.port + 1, options.port + 2
    runs = {"rate limiter, 50 clients": (LIMITER, 50, 20_000, 60_000, 100), "rate limiter, 1 client": (LIMITER, 1, 5_000, 60_000, 100)}
    runs |= {f"{calls:,} calls, 1 client": (CALLS, 1, 100_000 // calls, calls) for calls in (100, 1_000, 10_000)}
    rates = collections.defaultdict(list)
    with servers.simplekv(options.port, settings='durability = "none"'), servers.redis(ports[1]):
        for _, (title, (source, clients, requests, *arguments)), port in itertools.product(range(options.rounds), runs.items(), ports):
            name = subprocess.check_output(["redis-cli", "-p", str(port), "SCRIPT", "LOAD", source], text=True).strip()
            command = f"redis-benchmark --csv -p {port} -c {clients} -n {requests} -r 100000 EVALSHA {name} 1 user:__rand_int__".split()
            (result,) = csv.DictReader(subprocess.check_output(command + [str(it) for it in arguments], text=True).splitlines())
            rates[title, port].append(float(result["rps"]))
    measure.heading("script", "SimpleKV, per second", "Redis", "SimpleKV to Redis")
    for title in runs:
        ours, theirs = (statistics.median(rates[title, port]) for port in ports)
        measure.row(title, round(ours), round(theirs), f"{ours / theirs:.2f}")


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
        "SimpleKV, plain": lambda folder: servers.node_command(servers.cluster_file(folder, options.port, settings='mode = "plain"'), 1),
        "Redis": lambda folder: servers.redis_command(folder, port, *durable),
    }
    for name, command in commands.items():
        with tempfile.TemporaryDirectory() as folder:
            counts[name] = measure.inject(shlex.join(command(folder)), f"{options.load}=127.0.0.1:{port}", f"{folder}/data", options.faults)
    measure.heading("server", *measure.OUTCOMES)
    for name, outcomes in counts.items():
        measure.row(name, *outcomes)
    measure.verdict(not any(counts["SimpleKV"][-2:]), "SimpleKV must never give a wrong answer")


if __name__ == "__main__":
    tests = {"speed": speed, "scripts": scripts, "memory": memory, "faults": faults}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("test", choices=tests)
    parser.add_argument("--keys", type=int, help="how many keys to use [default: one for speed, like redis-benchmark]")
    parser.add_argument("--rounds", type=int, default=11, help="how often to measure the speed; the median counts [default: 11]")
    parser.add_argument("--faults", type=int, default=1000, help="how many bits to flip in each server [default: 1000]")
    parser.add_argument("--load", choices=["redis", "lua"], default="redis", help="during faults, send commands or scripts")
    parser.add_argument("--port", type=int, default=25200, help="the first of 40 free ports; a multiple of 10 [default: 25200]")
    options = parser.parse_args()
    tests[options.test](options)
