#!/usr/bin/env python3
"""Compares BITFIELD and Lua's `struct` with Redis on random input, and checks MEMORY USAGE. ROUNDS and SEED choose the input."""

import os
import random
import sys

import pytest

from compare import Server
from harness import isolate, serving, simplekv, wait_until_caught_up

ROUNDS, SEED = int(os.environ.get("ROUNDS", 3000)), int(os.environ.get("SEED", 1))


@pytest.fixture(scope="module")
def servers():
    with serving([simplekv.Redis(), simplekv.SimpleKv()]) as both:
        yield both


def compare(servers, make):
    """Returns Redis's replies."""
    random.seed(SEED)
    connections, replies = [Server(server.address) for server in servers], []
    for _ in range(ROUNDS):
        commands = make()
        for connection in connections:
            connection.send(commands)
        expected, actual = ([connection.reply() for _ in commands] for connection in connections)
        assert actual == expected, commands
        replies += expected
    return replies


def mostly(usual, *odd):
    return random.choice(odd) if random.random() < 0.02 else usual


def near_a_power(bits):
    return random.choice([-1, 1]) * 2 ** random.choice([0, bits - 1, bits, 63, random.randrange(64)]) + random.randint(-2, 2)


def operation():
    name, width = random.choice(["GET", "SET", "incrby", "OVERFLOW"]), random.choice([1, 8, 16, 63, 64, random.randint(1, 64)])
    if name == "OVERFLOW":
        return [name, mostly(random.choice(["WRAP", "sat", "SAT", "FAIL"]), "", "x")]
    kind = mostly(f"{random.choice('iu')}{width}", "", "i", "i0", "I8", "u08", "i65")
    offset = mostly(random.choice([str(random.randrange(90)), f"#{random.randrange(3)}"]), "", "#", "-1", "#-1", "01", str(2**32))
    operand = [] if name == "GET" else [mostly(str(near_a_power(width)), "", "1.5")]
    return [mostly(name, "x"), kind, offset, *mostly(operand, [])]


def test_bitfield_answers_as_in_redis(servers):
    def make():
        words = [random.choice(["BITFIELD"] * 5 + ["BITFIELD_RO"]), "k"]
        words += [word for _ in range(random.randrange(5)) for word in operation()]
        before = random.choice([["PING"]] * 8 + [["DEL", "k"], ["DEL", "k"], ["SET", "k", "12", "EXAT", "4000000000"], ["LPUSH", "k", "a"]])
        # If every write fails, Redis still lengthens the string, but does not tell WATCH. SimpleKV does.
        return [before, ["WATCH", "other" if "FAIL" in words else "k"], words, ["MULTI"], ["EXEC"], ["GET", "k"], ["EXPIRETIME", "k"]]

    assert len({str(reply) for reply in compare(servers, make)}) > ROUNDS / 4


def item():
    """A part of a format, and the values for it as Lua."""
    number = mostly(str(near_a_power(random.choice([8, 16, 32]))) + random.choice(["", "", ".5"]), "'x'", "'7'", "nil", "{}")
    text = "".join(random.choices(["a", "3", "\\000", "\\255"], k=(length := random.randrange(6))))
    usual = [
        (random.choice("bBhHlLTiIfd"), [number]),
        (random.choice("iI") + random.choice("012345678"), [number]),
        (random.choice(["<", ">", " ", "x", "!", "!2", "!4"]), []),
        (random.choice(["s", "c", "c2"]), [f"'{text}'"]),
        (random.choice("BLd") + "c0", [str(length), f"'{text}'"]),
    ]
    return mostly(random.choice(usual), *[(odd, [number]) for odd in ("z", "=", "!3", "i33", "I16", "c99999999999")])


def test_struct_answers_as_in_redis(servers):
    show = """local function show(...) local t = {...}
        for i, v in ipairs(t) do if type(v) == 'number' then t[i] = ('%.17g'):format(v) end end return t end"""

    def make():
        items = [item() for _ in range(random.randrange(6))]
        form = "".join(part for part, _ in items)
        packed = f"struct.pack({', '.join(['ARGV[1]'] + [value for _, values in items for value in values])})"
        unpacked = f"struct.unpack(ARGV[1], ({packed}):sub(1, {mostly(-1, -2, 3)}), {mostly('nil', 0, 1, 900)})"
        return [["EVAL", f"{show} return show({call})", "0", form] for call in (packed, unpacked, "struct.size(ARGV[1])")]

    assert sum(isinstance(reply, list) for reply in compare(servers, make)) > ROUNDS


def test_memory_usage_refuses_what_redis_refuses(servers):
    words = ["USAGE", "usage", "missing", "SAMPLES", "SAMPLES", "0", "5", "-1"]
    compare(servers, lambda: [["MEMORY", *random.choices(words, k=random.randrange(5))]])


@pytest.mark.parametrize(
    "command", ["SETRANGE k 50000 {}", "HSET k {} value", "SADD k {}", "ZADD k 1 {}", "RPUSH k {}", "XADD k * field {}"]
)
def test_memory_usage_is_near_what_a_key_adds(command):
    with serving([simplekv.SimpleKv()]) as (server,):
        client = server.client()

        def used():
            return int(client.info("memory").split("used_memory:")[1].split()[0])

        # The first write makes tables that belong to no key.
        client.set("first", "write")
        before = used()
        for number in range(1000):
            client.execute_command(*command.format(f"{number:050}").split())
        assert 0.4 < client.eval("return redis.call('memory', 'usage', 'k')", 0) / (used() - before) < 2


def test_increments_of_a_bitfield_on_three_nodes_add_up():
    with serving(simplekv.cluster()) as nodes:
        wait_until_caught_up(nodes)
        clients = [node.client() for node in nodes]
        totals = [client.execute_command("BITFIELD", "k", "INCRBY", "u16", "#2", 1) for client in clients * 10]
        assert totals == [[total] for total in range(1, 31)]
        for client in clients:
            assert client.eval("return redis.call('bitfield_ro', 'k', 'get', 'u16', 32)", 0) == [30]
            assert client.execute_command("MEMORY", "USAGE", "k") > 6


if __name__ == "__main__":
    isolate()
    sys.exit(pytest.main([__file__, "-q", "-p", "no:cacheprovider", *sys.argv[1:]]))
