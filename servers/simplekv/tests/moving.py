#!/usr/bin/env python3
"""Imports keys of all types from Redis into three nodes, and exports them to another Redis. Redis's own digest must then be equal.
It also checks that both commands name what they cannot carry, and refuse what would lose data."""

import subprocess
import time

from harness import PASC, argument_parser, isolate, serving, verdict, wait_for, wait_until_caught_up
from harness.simplekv import Redis, cluster, failures

FILL = r"""
for n = tonumber(ARGV[1]), ARGV[2] - 1 do
    local key, kind = 'key\0\255\r\n' .. n, n % 10
    redis.call('SELECT', n % 7 == 0 and 15 or 0)
    for i = 1, n < 5 and ARGV[3] or 2 do
        if kind == 0 then redis.call('HSET', key, 'field' .. i, i == 1 and '' or n)
        elseif kind == 1 then redis.call('SADD', key, i * n)
        elseif kind == 2 then redis.call('ZADD', key, ({'inf', 1e-300, 100, 1e22})[(i + n / 2) % 9] or n / i / 3, i)
        elseif kind == 3 then redis.call('RPUSH', key, i % 5)
        elseif kind == 4 then redis.call('XADD', key, n .. '-' .. i, 'a', i, 'a', '')
        else redis.call('SET', key, ('x'):rep(n % 100)) end
    end
    if n % 30 == 14 then redis.call('XDEL', key, n .. '-2') end
    if n % 13 == 0 then redis.call('PEXPIREAT', key, 4000000000000 + n) end
end"""
DEADLINES = "local sum = 0 for _, key in ipairs(redis.call('KEYS', '*')) do sum = sum + redis.call('PEXPIRETIME', key) % 1e9 end return sum"


def run(action, source, target, *options):
    command = [PASC, "simplekv", action, "--source", source.address, "--target", target.address, *options]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    return result.returncode, result.stdout + result.stderr


def round_trip(first, second, nodes, keys):
    for start in range(0, keys, 10_000):
        first.client().eval(FILL, 0, start, min(start + 10_000, keys), max(keys // 10, 2500))
    for action, source, target in [("import", first, nodes[1]), ("export", nodes[2], second)]:
        start = time.monotonic()
        code, output = run(action, source, target)
        assert code == 0 and f"verified {keys} keys" in output, output
        print(f"{action}: {time.monotonic() - start:.0f} s", flush=True)
        wait_for("all nodes to have all keys", lambda: len({node.call(b"INFO keyspace") for node in nodes}) == 1)
    assert first.call(b"DEBUG DIGEST") == second.call(b"DEBUG DIGEST") and first.call(b"DEBUG DIGEST").startswith(b"+")
    assert first.client().eval(DEADLINES, 0) == second.client().eval(DEADLINES, 0)
    assert second.client().execute_command("XADD", b"key\0\xff\r\n44", "44-*", "a", "b") == "44-3", "a stream has lost its last ID"


def losses(source, node):
    client = source.client()
    for command in ["FLUSHALL", "SETRANGE long 9000000 x", "PFADD guests a", "XADD jobs MAXLEN 0 7-7 a b", "XGROUP CREATE jobs workers 0"]:
        client.execute_command(*command.split())
    assert run("import", source, node)[0] == run("export", source, node, "--replace")[0] == 2
    assert node.client().dbsize() > 3
    code, output = run("import", source, node, "--replace")
    assert code == 1 and all(word in output for word in ['"long"', "8 MiB", "HyperLogLog", "consumer groups", "verified 2 keys"]), output
    assert node.call(b"XADD jobs 7-* a b") == b"$3\r\n7-8\r\n"


def conflict(first, second, node):
    for value, source in enumerate([first, second]):
        source.client().flushall()
        source.client().mset({"same": 1, "other": value})
    code, output = run("import", first, node, "--replace", "--source", second.address)
    assert code == 1 and '"other" of database 0 differs' in output and "verified 1 key" in output, output


def refusals():
    """No node counts twice as a source, and a store keeps its number of databases."""
    with serving([Redis(), *cluster(["params.copies=1"], size=2)]) as (target, one, other):
        wait_until_caught_up([one, other])
        for number in range(20):
            one.client().set(number, 1)
        for second, copied in ((one, 0), (other, 20)):
            sources = ["--source", one.address, "--source", second.address]
            ran = subprocess.run([PASC, "simplekv", "export", *sources, "--target", target.address], capture_output=True, check=False)
            assert (ran.returncode == 0, target.client().dbsize()) == (copied > 0, copied), ran
        one.stop()
        one.settings.append("process.store.params.databases=32")
        one.start()
        wait_for("the refusal", lambda: "this store was created with 16" in one.log())


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--keys", type=int, default=1_000_000, help="how many keys to move [default: 1000000]")
    options = parser.parse_args()
    isolate()
    refusals()
    # On a busy machine, a write can wait longer than the default `silence` for another node.
    stores = cluster(["params.silence=30000000"])
    with serving([Redis("--enable-debug-command", "yes") for _ in range(2)]) as (first, second), serving(stores) as nodes:
        wait_until_caught_up(nodes)
        round_trip(first, second, nodes, options.keys)
        losses(first, nodes[0])
        conflict(first, second, nodes[0])
        assert not failures(nodes), failures(nodes)
    verdict(True, f"{options.keys:,} keys have come back as they were")


if __name__ == "__main__":
    main()
