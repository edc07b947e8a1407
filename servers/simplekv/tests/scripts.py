#!/usr/bin/env python3
"""Tests Lua scripts: their replies against Redis's, their limits, and their effects on three nodes."""

import concurrent.futures
import json
import sys
import time

import pytest
import redis

from compare import Server
from harness import PATIENCE_SECONDS, isolate, serving, simplekv, wait_for, wait_until_caught_up

# One script per line, unless the next is indented. Each runs with the key `k` and the argument `a`, in RESP2 and RESP3.
SAME_AS_REDIS = (
    r"""
return {KEYS, ARGV, 1.9, -1.9, 1e300, 0/0, true, false, 'x\0y', {ok = 'a\r\nb'}, {err = 'E x'}, {{}}, type, nil, 5}
return {{double = 0.1}, {double = 1/0}, {big_number = '12\r3'}, {map = {a = 1}}, {set = {a = 1}}}
return {verbatim_string = {format = 'txt', string = 'hello'}}
redis.setresp(3) return {true, false, redis.call('get', 'none') == nil, redis.call('zscore', 'none', 'a') == nil}
redis.call('zadd', 'k', 1.5, 'a') redis.setresp(3) return {redis.call('zscore', 'k', 'a'), redis.call('zrange', 'k', 0, 1, 'withscores')}
redis.call('hset', 'k', 'a', 1) redis.call('sadd', 's', 'm') redis.setresp(3) return {redis.call('hgetall', 'k'),
    redis.call('smembers', 's')}
return {redis.call('set', 'k', 0.1), redis.call('get', 'k'), redis.call('set', 'k', 2^53), redis.call('get', 'k'), redis.call('echo', 1e30)}
return {redis.call('mget', 'k', 'k'), redis.call('lpop', 'k', 2), redis.call('ping'), redis.call('publish', 'c', 'm')}
redis.call('set', 'k', 'x') return {redis.pcall('incr', 'k'), pcall(redis.call, 'lpush', 'k', 1)}
redis.call('set', 'k', 'x') redis.call('incr', 'k')
redis.call('set', 'k', 1) redis.call('flushall') return redis.call('dbsize')
redis.call('select', 3) redis.call('set', 'k', 1) return redis.call('dbsize')
return {redis.pcall(), redis.pcall('nothing'), redis.pcall('get'), redis.pcall('get', {}), redis.pcall('multi'), redis.pcall('select', 99)}
return {redis.pcall('eval', 'return 1', 0), redis.pcall('subscribe', 'c'), redis.pcall('blpop', 'k', 0), redis.pcall('watch', 'k')}
return {redis.call('xadd', 'k', '1-1', 'a', 'b'), redis.call('xread', 'streams', 'k', 0),
    redis.pcall('xread', 'block', 0, 'streams', 'k', 0)}
local t = {} for i = 1, 7999 do t[i] = i end return redis.call('lpush', 'k', unpack(t))
local t = {1} while pcall(unpack, t) do for i = 1, #t do t[#t + 1] = i end end return #t
error('plain')
error({err = 'CODE table'})
error()
local x = nil + 1
return missing
fresh = 1
redis.call = nil
return +
return {redis.error_reply('x'), redis.error_reply('-A b'), redis.error_reply(1), redis.status_reply('fine'), redis.sha1hex('abc')}
redis.setresp(4)
return {tostring(1e15), tostring(-0), tostring(0.1), tostring(2^53), tostring(123456), tostring(nil), tostring(cjson.null), tostring(true)}
return {tostring(setmetatable({}, {__tostring = function() return 'own' end})), select('#', pcall(function() return nil, nil end))}
return {loadstring('return ...')(4), select(2, loadstring('+')), select(2, loadstring('+', '=name')), 'a' < 'B', ('%5.2f'):format(1)}
return cjson.encode({1, 'a/"\\\b\f\n\r\t\1\127\255', {}, {a = {0.1, 1e15, -3}}, cjson.null, true, {[1] = 1, [3] = 3}, {[0.5] = 1}})
return cjson.encode({[1000] = 1})
return cjson.encode({type})
return cjson.encode({[true] = 1})
return cjson.encode(1/0)
local t = {} t[1] = t return cjson.encode(t)
return cjson.encode(cjson.decode(' [1, -2.5e3, "\\u00e9\\ud83d\\ude00\\/\\n", {"a": null}, [], false, 1E2] '))
local r = {} for i, s in ipairs({'', '[', '[1,]', '{1:2}', '{"a" 1}', '{"a":1]', '1 2', 'nul', '"a'})
    do r[i] = {pcall(cjson.decode, s)} end return r
local r = {} for i, s in ipairs({'"\\x"', '"\\ud800"', '"\\u12"', '[1 2]', '-', "'a'"}) do r[i] = {pcall(cjson.decode, s)} end return r
return cmsgpack.pack(0, 127, 128, 256, 65536, 2^32, -1, -32, -33, -129, -32769, -2^31 - 1, 0.5, 0.1, 1/0, 2^64, nil, true, type)
return cmsgpack.pack('', ('x'):rep(31), ('x'):rep(32), ('x'):rep(256), {}, {1, {2}}, {a = 1}, {[2] = 1})
return cjson.encode({cmsgpack.unpack(cmsgpack.pack(-2^40, 2^40, -200, 0.5, 0.1, 'x', {1, {a = false}}, ('y'):rep(300)))})
return {{cmsgpack.unpack_one('\1\2\3', 1)}, {cmsgpack.unpack_limit('\1\2\3', 2, 1)},
    {pcall(cmsgpack.unpack, '\146\1')}, {pcall(cmsgpack.unpack, '\193')}}
return {bit.tobit(2^32 + 5), bit.tobit(-1.5), bit.bnot(0), bit.band(7, 6, 3), bit.bor(1, 8), bit.bxor(5, 1), bit.bswap(0x12345678)}
return {bit.lshift(1, 31), bit.lshift(1, 33), bit.rshift(-1, 28), bit.arshift(-256, 4), bit.rol(-2, 1),
    bit.ror(1, 1), bit.tohex(-2, -4), bit.tohex(10)}
math.randomseed(1) local a = math.random(5, 9) math.randomseed(1)
    return {a == math.random(5, 9), a >= 5 and a <= 9, (pcall(math.random, 0))}
""".replace("\n    ", " ")
    .strip()
    .splitlines()
)

SHEBANGS = ["#!lua\nerror('line')", "#!lua flags=no-writes\nredis.call('del', 'k')", "#!lua flags=x\n", "#!lua x\n", "#!js\n", "#!lua"]

# With the defaults, a runaway script takes many seconds; `sizes.py` tests those.
SMALL_LIMITS = ["params.script_steps=15000000", "limits.temporary_words=16777216", "limits.message_bytes=16777216"]

RUNAWAY = {
    "a loop": "while true do end",
    "a loop in pcall": "while true do pcall(function() while true do end end) end",
    "reads": "while true do redis.call('get', 'k') end",
    "writes": "for i = 1, 1e9 do redis.call('set', i, i) end",
    "one growing hash": "for i = 1, 1e9 do redis.call('hset', 'h', i, i) end",
    "large values": "local s = ('x'):rep(1e3):rep(4e3) for i = 1, 1e9 do redis.call('set', i, s) end",
    "large replies": "redis.call('setrange', 'big', 8e6, 'x') while true do redis.call('get', 'big') end",
    "publishing": "while true do redis.call('publish', 'c', 'm') end",
    "flushing": "while true do redis.call('flushall') end",
    "a costly pattern": "string.find(('a'):rep(1e4), '.-.-.-.-.-b')",
    "a long pattern": "string.find(('a'):rep(1e6), ('a?'):rep(1e6))",
    "a huge string": "string.rep('x', 2^31 - 1)",
    "a doubling string": "local s = 'x' while true do s = s .. s end",
    "tables as keys": "local t = {} while true do t[{}] = true end",
    "a reply without end": "local t = {} t[1], t[2] = t, t return t",
    "slow arithmetic": "local x = 1e-310 while true do x = math.fmod(1e308, x) * 1e-5 + 1e-310 tostring(x) end",
}


@pytest.fixture(scope="module")
def single():
    with serving([simplekv.SimpleKv(SMALL_LIMITS)]) as (server,):
        yield server


@pytest.fixture(scope="module")
def node(single):
    return redis.Redis(port=single.port, protocol=2, socket_timeout=PATIENCE_SECONDS)


@pytest.fixture(scope="module")
def cluster():
    """No node counts as dead, however slow the machine is."""
    with serving(simplekv.cluster([*SMALL_LIMITS, "params.writes=3", "params.silence=30000000"])) as nodes:
        wait_until_caught_up(nodes)
        yield nodes


@pytest.fixture(scope="module")
def both(single):
    with serving([simplekv.Redis()]) as (theirs,):
        yield [Server(theirs.address), Server(single.address)]


def assert_same(both, commands):
    for server in both:
        server.send(commands)
    expected, actual = ([server.reply() for _ in commands] for server in both)
    assert actual[1:] == expected[1:]


@pytest.mark.parametrize("protocol", "23")
@pytest.mark.parametrize("script", SAME_AS_REDIS + SHEBANGS)
def test_a_script_answers_as_in_redis(both, script, protocol):
    assert_same(both, [["HELLO", protocol], ["FLUSHALL"], ["EVAL", script, "1", "k", "a"], ["TYPE", "k"]])


def test_the_commands_answer_as_in_redis(both):
    name = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
    lines = f"""PING; SCRIPT FLUSH; EVALSHA {name} 0; SCRIPT LOAD return~1; SCRIPT EXISTS {name} x; EVALSHA {name.upper()} 0
        EVALSHA_RO {name} 0; EVAL x 1; EVAL x -1; EVAL x y; EVAL_RO redis.call('del','k') 0; SCRIPT LOAD +; SCRIPT KILL; SCRIPT LOAD
        SCRIPT FLUSH x; SCRIPT NOTHING; MULTI; EVALSHA {name} 0; EVAL error('x') 0; SCRIPT FLUSH; EVALSHA {name} 0; EXEC"""
    assert_same(both, [[word.replace("~", " ") for word in line.split()] for line in lines.replace("\n", ";").split(";")])


@pytest.mark.parametrize("title", RUNAWAY)
def test_a_runaway_script_changes_nothing(node, title):
    node.flushall()
    node.set("k", "before")
    start = time.monotonic()
    with pytest.raises(redis.ResponseError, match="has changed nothing"):
        node.eval("redis.call('set', 'k', 'after') " + RUNAWAY[title], 0)
    print(f"{title}: {time.monotonic() - start:.2f} s")
    assert node.keys() == [b"k"]
    assert node.eval("return redis.call('get', 'k')", 0) == b"before"


@pytest.mark.parametrize("command", ["'get', 'page'", "'incr', 'n'", "'set', 'page', ARGV[1]", "'hincrby', 'h', i % 9, 1"])
def test_a_script_needs_no_more_memory_for_more_calls(command):
    with serving([simplekv.SimpleKv(["limits.temporary_words=600000"])]) as (server,):
        client = redis.Redis(port=server.port, protocol=2, socket_timeout=PATIENCE_SECONDS)
        client.set("page", "x" * 500)
        before = server.memory_bytes("VmHWM")
        assert client.eval(f"for i = 1, 100000 do redis.call({command}) end return 7", 0, "y" * 500) == 7
        assert server.memory_bytes("VmHWM") - before < 30_000_000


@pytest.mark.parametrize(
    "command",
    [
        "'lindex', 'jobs', 0",
        "'lrange', 'jobs', 0, 9",
        "'incr', 'n'",
        "'set', 'k', n",
        "'get', n",
        "'rpush', 'log', n",
        "'xadd', 's', '*', 'a', 'b'",
    ],
)
def test_a_loop_that_reads_nothing_new_gets_no_more_time(node, command):
    node.flushall()
    node.rpush("jobs", *range(50_000))
    with pytest.raises(redis.ResponseError, match="took too long"):
        node.eval(f"local n = 0 while n < 100000 do n = n + 1 redis.call({command}) end", 0)


@pytest.mark.parametrize(
    "source",
    [
        "while redis.call('lindex', 'jobs', 0) do redis.call('rpoplpush', 'jobs', 'done') end",
        "while redis.call('llen', 'jobs') > 0 do redis.call('ltrim', 'jobs', 1, -1) end",
        "for _, id in ipairs(redis.call('lrange', 'jobs', 0, -1)) do redis.call('sadd', 'done', id) end redis.call('del', 'jobs')",
        """repeat local ids = redis.call('lpop', 'jobs', 5000)
            for _, id in ipairs(ids or {}) do redis.call('sadd', 'done', id) end until not ids""",
    ],
)
def test_a_backlog_gets_more_time(node, source):
    node.flushall()
    node.rpush("jobs", *range(50_000))
    node.eval(source, 0)
    assert node.llen("jobs") == 0


@pytest.mark.parametrize(
    "source",
    [
        "local tasks = redis.call('zrange', 'due', 0, 1e9, 'byscore') redis.call('zremrangebyscore', 'due', 0, 1e9) return #tasks",
        "return redis.call('zremrangebyscore', 'due', 0, 1e9)",
        "local all = redis.call('zrange', 'due', 0, -1) table.sort(all, function(a, b) return a:sub(-9) > b:sub(-9) end) return #all",
        "local tasks, n = cjson.decode(ARGV[1]), 0 while n < 500 * #tasks do n = n + 1 end return #tasks",
    ],
)
def test_few_commands_with_much_data_get_more_time(node, source):
    node.flushall()
    tasks = {f"{number:0200}": number for number in range(5000)}
    node.zadd("due", tasks)
    arguments = [json.dumps(list(tasks))] * ("ARGV" in source)
    assert node.pipeline().eval(source, 0, *arguments).eval("return 1", 0).execute() == [len(tasks), 1]


@pytest.mark.parametrize("start", ["POST / HTTP/1.1", "PUT / HTTP/1.1\r\nhost: localhost", "MULTI\r\nGET / HTTP/1.1\r\nHost:localhost"])
def test_a_connection_that_speaks_http_is_closed(single, node, start):
    node.set("k", "kept")
    with single.connect() as connection:
        connection.sendall(f"{start}\r\n\r\nFLUSHALL\r\nEXEC\r\n".encode())
        assert connection.makefile("rb").read().endswith(b"does not speak HTTP\r\n")
    assert node.get("k") == b"kept"


@pytest.mark.parametrize(("rounds", "body"), [(100_000, "n = redis.call('incr', 'n')"), (5_000_000, "n = n + 1")])
def test_a_for_loop_may_finish_if_its_end_is_in_sight(node, rounds, body):
    node.flushall()
    for loop in (f"while n < {rounds}", f"for i = 1, {100 * rounds}"):
        with pytest.raises(redis.ResponseError, match="took too long"):
            node.eval(f"local n = 0 {loop} do {body} end", 0)
    assert node.eval(f"local n = 0 for i = 1, {rounds} do {body} end return n", 0) == rounds


def test_scripts_share_a_limit_in_a_transaction_but_not_in_a_pipeline(node):
    for is_transaction in (True, False):
        pipeline = node.pipeline(transaction=is_transaction).eval("while true do end", 0).eval("return 1", 0)
        first, second = pipeline.execute(raise_on_error=False)
        assert "took too long" in str(first)
        assert "took too long" in str(second) if is_transaction else second == 1


def test_maxmemory_stops_a_script_only_before_its_first_write(node):
    node.config_set("maxmemory", 1)
    try:
        with pytest.raises(redis.OutOfMemoryError):
            node.eval("redis.call('set', 'k', 1)", 0)
        assert node.eval("redis.call('del', 'k') return redis.call('incr', 'k')", 0) == 1
    finally:
        node.config_set("maxmemory", 0)


def test_eviction_catches_up_with_a_script_that_adds_many_keys(node):
    node.flushall()
    node.script_flush()
    node.execute_command("CONFIG SET maxmemory 5000000 maxmemory-policy allkeys-random")
    try:
        node.eval("for i = 1, 2000 do redis.call('set', i, ARGV[1]) end", 0, "x" * 2000)
        wait_for("eviction", lambda: node.info()["used_memory"] <= 5_000_000)
        assert node.dbsize() > 0
    finally:
        node.execute_command("CONFIG SET maxmemory 0 maxmemory-policy noeviction")


def test_what_is_too_large_gets_an_error(cluster):
    client = cluster[1].client()
    with pytest.raises(redis.ResponseError, match="too large to pass on"):
        client.eval("return 1", 0, *["x" * 4_000_000] * 5)
    with pytest.raises(redis.ResponseError, match="has run on another node"):
        client.eval("local s = 'x' for i = 1, 20 do s = s .. s end return {" + "s," * 17 + "}", 0)
    assert client.eval("return 1", 0) == 1


def test_scripts_are_atomic_on_three_nodes_and_their_effects_are_replicated(cluster):
    source = "local n = (redis.call('get', KEYS[1]) or 0) + 1 redis.call('mset', KEYS[1], n, 'random', math.random()) return n"
    clients = [node.client() for node in cluster]

    def count(client):
        first = client.eval(source, 1, "counter")
        with pytest.raises(redis.ResponseError, match="took too long"):
            client.eval("redis.call('del', 'counter') while true do end", 0)
        name = client.eval("return redis.sha1hex(ARGV[1])", 0, source)
        return [first] + [client.evalsha(name, 1, "counter") for _ in range(99)]

    with concurrent.futures.ThreadPoolExecutor() as pool:
        assert sorted(n for counts in pool.map(count, clients) for n in counts) == list(range(1, 301))
    assert len({tuple(client.mget("counter", "random")) for client in clients}) == 1
    assert simplekv.failures(cluster) == []


if __name__ == "__main__":
    isolate()
    sys.exit(pytest.main([__file__, "-q", "-p", "no:cacheprovider", *sys.argv[1:]]))
