#!/usr/bin/env python3
"""Compares one node of SimpleKV with redis-server.

    versus.py speed     redis-benchmark, both in memory only; also three nodes, through the first
    versus.py scripts   a rate limiter without pipelining, and the time of a script by its number of calls
    versus.py memory    10,000,000 keys of 16 bytes with values of 64 bytes
    versus.py types     the memory of 100,000 small values of each type
    versus.py faults    1,000 flipped bits, while both sync every write to disk
"""

import collections
import csv
import itertools
import json
import pathlib
import statistics
import subprocess

from harness import argument_parser, heading, isolate, row, serving, verdict, wait_for, wait_until_caught_up
from harness.faults import OUTCOMES, flip_bits
from harness.simplekv import Redis, SimpleKv, cluster

# RPOP takes what LPUSH has added.
COMMANDS = ["GET", "SET", "INCR", "HSET", "SADD", "LPUSH", "RPOP", "ZADD"]
# For each pipeline length, the number of requests as a multiple of `--requests`
PIPELINES = {1: 1, 16: 6}
SYSTEMS = ["hardened", "plain", "Redis", "hardened, three nodes", "hardened, three nodes without majorities"]


def benchmark(server, name, pipeline, requests, keys):
    command = f"redis-benchmark --csv -p {server.port} -t {name} -P {pipeline} -n {requests}" + (f" -r {keys}" if keys else "")
    # redis-benchmark fails at an error, but would also time reads that find nothing.
    assert name != "GET" or server.client().dbsize() >= min(keys or 1, requests) / 2, "most keys are missing"
    assert name != "RPOP" or server.client().llen("mylist") >= requests, "the list is too short"
    (result,) = csv.DictReader(subprocess.check_output(command.split(), text=True).splitlines())
    return float(result["rps"])


def catch_up(nodes):
    mark = str(nodes[0].client().incr("mark"))
    wait_for("all nodes to have all writes", lambda: all(node.client().get("mark") == mark for node in nodes))
    wait_until_caught_up(nodes)


def measure(nodes, name, pipeline, options):
    """The client uses the first node, and can limit the rate. The processor time is that of all nodes, until they have all writes."""
    requests, before = PIPELINES[pipeline] * options.requests, sum(node.cpu_seconds() for node in nodes)
    rate = benchmark(nodes[0], name, pipeline, requests, options.keys)
    if len(nodes) > 1:
        catch_up(nodes)
    return {"per_second": rate, "cpu_us": 1e6 * (sum(node.cpu_seconds() for node in nodes) - before) / requests}


def speed(options):
    results = collections.defaultdict(list)
    singles = [SimpleKv(["durability=none"]), SimpleKv(["durability=none", "mode=plain"]), Redis()]
    clusters = [cluster(["durability=none"]), cluster(["durability=none", "params.majority=false"])]
    with serving([*singles, *itertools.chain(*clusters)]):
        systems = dict(zip(SYSTEMS, [*([server] for server in singles), *clusters], strict=True))
        for nodes in clusters:
            wait_until_caught_up(nodes)
        # Otherwise, GET would find no keys in the first round.
        for servers in systems.values():
            benchmark(servers[0], "SET", 16, 15 * options.requests, options.keys)
        for nodes in clusters:
            catch_up(nodes)
        for _, pipeline, name, system in itertools.product(range(options.rounds), PIPELINES, COMMANDS, SYSTEMS):
            results[name, pipeline, system].append(measure(systems[system], name, pipeline, options))
    if options.json:
        samples = [
            {"group": f"pipeline {pipeline}", "system": system, "x": name, **result}
            for (name, pipeline, system), rounds in results.items()
            for result in rounds
        ]
        pathlib.Path(options.json).write_text(json.dumps(samples, indent=1) + "\n")
    for metric, unit in {"per_second": "per second", "cpu_us": "µs of processor time"}.items():
        heading(f"command, {unit}", "pipeline", *SYSTEMS, "hardened to Redis")
        for pipeline in PIPELINES:
            table = {name: [statistics.median(it[metric] for it in results[name, pipeline, system]) for system in SYSTEMS] for name in COMMANDS}
            table["geometric mean"] = [statistics.geometric_mean(column) for column in zip(*table.values(), strict=True)]
            for name, medians in table.items():
                row(name, pipeline, *(f"{it:,.1f}" for it in medians), f"{medians[0] / medians[2]:.2f}")


LIMITER = """
local count = redis.call('INCR', KEYS[1])
if count == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
return count <= tonumber(ARGV[2]) and 1 or 0
"""
CALLS = "for i = 1, ARGV[1] do redis.call('INCR', KEYS[1]) end"


def scripts(options):
    runs = {"rate limiter, 50 clients": (LIMITER, 50, 20_000, 60_000, 100), "rate limiter, 1 client": (LIMITER, 1, 5_000, 60_000, 100)}
    runs |= {f"{calls:,} calls, 1 client": (CALLS, 1, 100_000 // calls, calls) for calls in (100, 1_000, 10_000)}
    rates = collections.defaultdict(list)
    with serving([SimpleKv(["durability=none"]), Redis()]) as servers:
        ports = [server.port for server in servers]
        for _, (title, (source, clients, requests, *arguments)), port in itertools.product(range(options.rounds), runs.items(), ports):
            name = subprocess.check_output(["redis-cli", "-p", str(port), "SCRIPT", "LOAD", source], text=True).strip()
            command = f"redis-benchmark --csv -p {port} -c {clients} -n {requests} -r 100000 EVALSHA {name} 1 user:__rand_int__".split()
            (result,) = csv.DictReader(subprocess.check_output(command + [str(it) for it in arguments], text=True).splitlines())
            rates[title, port].append(float(result["rps"]))
    heading("script", "SimpleKV, per second", "Redis", "SimpleKV to Redis")
    for title in runs:
        ours, theirs = (statistics.median(rates[title, port]) for port in ports)
        row(title, round(ours), round(theirs), f"{ours / theirs:.2f}")


def memory(options):
    keys = options.keys or 10_000_000
    heading("server", "keys", "bytes per key", "memory", "peak")
    fill("Redis", Redis(), keys)
    peak = fill("SimpleKV", SimpleKv(), keys)
    verdict(peak < 8 << 30, "SimpleKV has to fit into 8 GiB, even while it writes snapshots")


def fill(name, server, keys):
    """Writes the keys, prints a row of the table, and returns the peak of the server's memory."""
    # What the compiler leaves behind counts, too.
    server.is_prebuilt = False
    with serving([server]):
        with subprocess.Popen(["redis-cli", "-p", str(server.port), "--pipe"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as client:
            client.stdin.writelines(b"*3\r\n$3\r\nSET\r\n$16\r\nkey:%012d\r\n$64\r\n%064d\r\n" % (n, n) for n in range(keys))
        assert server.call(b"DBSIZE") == b":%d\r\n" % keys
        assert server.call(b"GET key:%012d" % (keys // 2)) == b"$64\r\n%064d\r\n" % (keys // 2)
        used, peak = server.settled_memory_bytes(), server.memory_bytes("VmHWM")
    row(name, keys, used // keys, f"{used / 2**30:.2f} GiB", f"{peak / 2**30:.2f} GiB")
    return peak


SMALL_VALUES = {
    "string of 8 bytes": ["SET {} abcdefgh"],
    "hash of 3 fields": ["HSET {} name ann age 31 city rome"],
    "the same with a TTL": ["HSET {} name ann age 31 city rome", "EXPIRE {} 9999"],
    "hash of 20 fields": ["HSET {} " + " ".join(f"field{n} value{n}" for n in range(20))],
    "set of 3": ["SADD {} red green blue"],
    "sorted set of 3": ["ZADD {} 1 red 2 green 3 blue"],
    "list of 3": ["RPUSH {} red green blue"],
    "stream of 3": ["XADD {} * colour red"] * 3,
}


def types(options):
    keys = options.keys or 100_000
    heading("value", "SimpleKV, bytes per key", "Redis")
    for title, commands in SMALL_VALUES.items():
        lines = "".join(command.format(f"key:{n:012}") + "\r\n" for n in range(keys) for command in commands)
        # `used_memory` counts one copy of the state, and a hardened node has two.
        row(title, 2 * growth(SimpleKv(["durability=none", "mode=plain"]), lines) // keys, growth(Redis(), lines) // keys)


def growth(server, lines):
    def used():
        return int(server.client().info("memory").split("used_memory:")[1].split()[0])

    with serving([server]):
        before = used()
        subprocess.run(["redis-cli", "-p", str(server.port), "--pipe"], input=lines.encode(), stdout=subprocess.DEVNULL, check=True)
        return used() - before


def faults(options):
    durable = ["--appendonly", "yes", "--appendfsync", "always", "--appenddirname", "data", "--auto-aof-rewrite-min-size", "4mb"]
    servers = {"SimpleKV": SimpleKv(), "SimpleKV, plain": SimpleKv(["mode=plain"]), "Redis": Redis(*durable)}
    counts = {name: flip_bits(server, options.load, options.faults) for name, server in servers.items()}
    heading("server", *OUTCOMES)
    for name, outcomes in counts.items():
        row(name, *outcomes)
    verdict(not any(counts["SimpleKV"][-2:]), "SimpleKV must never give a wrong answer")


if __name__ == "__main__":
    tests = {"speed": speed, "scripts": scripts, "memory": memory, "types": types, "faults": faults}
    parser = argument_parser(__doc__)
    parser.add_argument("test", choices=tests)
    parser.add_argument("--keys", type=int, help="how many keys to use [default: one for speed, like redis-benchmark]")
    parser.add_argument("--rounds", type=int, default=11, help="how often to measure the speed; the median counts [default: 11]")
    parser.add_argument("--requests", type=int, default=50_000, help="requests per sample of speed without pipelining [default: 50000]")
    parser.add_argument("--json", help="write the samples of speed to this file")
    parser.add_argument("--faults", type=int, default=1000, help="how many bits to flip in each server [default: 1000]")
    parser.add_argument("--load", choices=["redis", "lua"], default="redis", help="during faults, send commands or scripts")
    options = parser.parse_args()
    isolate()
    tests[options.test](options)
