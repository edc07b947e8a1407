#!/usr/bin/env python3
"""Checks that no command on one node takes longer on large data than Redis documents, up to a logarithm.

Each line of commands runs several times in one message, under a limit on instructions that leaves no room to visit or copy a large
value. So the result does not depend on the speed of the machine.
"""

import json
import re
import subprocess
import sys

from harness import PASC, SERVERS

SIZE = 20_000
REPEATS = 20
INSTRUCTIONS = 800_000

# `string`, `hash`, `set`, `zset`, `lex`, `list` and `stream` are large, and so is the database. `s`, `h`, `e`, `z` and `l` are small.
CHEAP = """
SET s 1; GET s; INCR s; DECR s; INCRBY s 2; DECRBY s 2; GETSET s 1; GETEX s EX 100; GETDEL s; SETNX s 1
INCRBYFLOAT s 0.5; SETEX s 100 1; PSETEX s 100000 1; MSET s 1; MSETNX s 1; MGET s hash list; SETRANGE s 0 2
APPEND string x; STRLEN string; GETRANGE string 5 9; SUBSTR string -9 -5; SETNX string x; SET string x NX
BITFIELD s INCRBY u16 #3 1; BITFIELD string GET u8 80000; BITFIELD_RO string GET u8 80000
MEMORY USAGE string; MEMORY USAGE hash; MEMORY USAGE set; MEMORY USAGE zset; MEMORY USAGE list; MEMORY USAGE stream
HSET hash 5 1; HMSET hash 5 2; HSETNX hash 5 3; HDEL hash 5; HINCRBY hash 5 1; HINCRBYFLOAT hash 6 0.5
HGET hash 5; HMGET hash 5 6; HLEN hash; HEXISTS hash 5; HSTRLEN hash 5; HGETALL h; HKEYS h; HVALS h
HRANDFIELD hash; HRANDFIELD hash 2 WITHVALUES; HRANDFIELD hash -2
HSCAN hash 0; HSCAN hash 2147483648 MATCH nothing
SADD set x; SREM set x; SPOP set; SPOP set 2; SISMEMBER set 5; SMISMEMBER set 5 6; SCARD set; SMEMBERS e
SRANDMEMBER set; SRANDMEMBER set 2; SSCAN set 2147483648
SADD e x; SMOVE e set x; SMOVE set e x; SREM e x
SINTER set e; SDIFF e set; SUNION e e; SINTERCARD 2 set set LIMIT 2
SINTERSTORE result set e; SDIFFSTORE result e set; SUNIONSTORE result e e
ZADD zset 7 x; ZINCRBY zset 1 x; ZREM zset x; ZPOPMIN zset; ZPOPMAX zset 2
ZSCORE zset 9000; ZMSCORE zset 9000 9001; ZCARD zset; ZRANK zset 9000; ZREVRANK zset 9000; ZCOUNT zset -inf +inf
ZRANGE zset 9000 9001; ZREVRANGE zset 9000 9001; ZRANGEBYSCORE zset -inf +inf LIMIT 9000 2; ZREVRANGEBYSCORE zset 9001 9000
ZLEXCOUNT lex - [9; ZRANGEBYLEX lex [5 + LIMIT 0 2; ZREVRANGEBYLEX lex [5 - LIMIT 0 2; ZLEXCOUNT zset - [9
ZREMRANGEBYRANK zset 9000 9001; ZREMRANGEBYSCORE zset 500 501; ZREMRANGEBYLEX lex [5000 [5001
ZRANDMEMBER zset; ZRANDMEMBER zset 2 WITHSCORES; ZSCAN zset 2147483648
ZINTER 2 zset z; ZDIFF 2 z zset; ZUNION 2 z z; ZINTERCARD 2 zset zset LIMIT 2
ZINTERSTORE result 2 zset z; ZDIFFSTORE result 2 z zset; ZUNIONSTORE result 2 z z; ZRANGESTORE result zset 9000 9001
ZMPOP 1 zset MIN; BZMPOP 0 1 zset MAX; BZPOPMIN zset 0; BZPOPMAX zset 0
LPUSH list x; RPUSH list x; LPUSHX list x; RPUSHX list x; LPOP list; RPOP list 2; LLEN list
LINDEX list 9000; LSET list 9000 x; LRANGE list 9000 9001; LTRIM list 1 -2
LPOS list x; LPOS list x RANK -1; LPOS list y MAXLEN 5; LREM list 1 x; LREM list -1 x; LINSERT list AFTER x x
LMOVE list list LEFT RIGHT; RPOPLPUSH list list; BLMOVE list list LEFT LEFT 0; BRPOPLPUSH list list 0
LMPOP 1 list LEFT; BLMPOP 0 1 list RIGHT; BLPOP list 0; BRPOP list 0
XADD stream * a 1; XADD stream MAXLEN 20000 * a 1; XADD stream MINID ~ 1 * a 1; XLEN stream; XDEL stream 9000
XRANGE stream 9001 9002; XRANGE stream (9000 + COUNT 2; XREVRANGE stream + - COUNT 2; XTRIM stream MINID 30; XTRIM stream MAXLEN 19990
XREAD COUNT 2 STREAMS stream 9000; XREAD STREAMS stream $; RENAME stream other; RENAME other stream; XREAD BLOCK 0 STREAMS stream $
EXPIRE hash 100; PEXPIRE hash 100000; EXPIREAT hash 4000000000; PEXPIREAT hash 4000000000000; PERSIST hash
EXPIRE string 100; TTL string; PTTL string; EXPIRETIME string; PEXPIRETIME string; PERSIST string
TYPE zset; EXISTS zset string; TOUCH zset string; COPY l result REPLACE; COPY hash set
RENAME zset other; RENAMENX other zset; RENAME string other; RENAME other string
MOVE hash 1; SELECT 1; MOVE hash 0; KEYS *; FLUSHDB; SELECT 0
SCAN 0; SCAN 10737418240 MATCH nothing; RANDOMKEY; DBSIZE
WATCH string hash zset; UNWATCH; WATCH string hash zset; MULTI; HSET hash 5 1; APPEND string x; EXEC; MULTI; DISCARD
INFO; TIME; CONFIG GET maxmemory; COMMAND COUNT; CLIENT ID; PING; ECHO x; HELLO 2; AUTH default x; RESET
SUBSCRIBE a; UNSUBSCRIBE a; PSUBSCRIBE a; PUNSUBSCRIBE a; PUBLISH a x; PUBSUB NUMSUB a
SCRIPT EXISTS x; EVAL return(redis.call(ARGV[1],KEYS[1])) 1 hash HLEN; EVAL_RO return 0
CONFIG SET maxmemory-policy allkeys-lru; HGET hash 5; STRLEN string; HSET hash 5 1; APPEND string x; RENAME zset other; RENAME other zset
DEL hash stream; UNLINK set; SET zset x; PEXPIRE lex 0; RENAME s list; SET s 1
"""

# These have to exceed the limit, or it would prove nothing. Unlike in Redis, a write inside a string copies it.
EXPENSIVE = ["LPOS list y", "KEYS nothing", "COPY string result REPLACE", "SETRANGE string 5 x", "BITFIELD string INCRBY u4 4 1"]

# FLUSHALL visits every table, EVALSHA is EVAL with a lookup, and QUIT would end the line.
UNCHECKED = {"FLUSHALL", "LOCAL", "EVALSHA", "EVALSHA_RO", "QUIT"}


def setup():
    yield "HSET h a 1; SADD e 1 2; ZADD z 1 1; RPUSH l a"
    yield from (f"SETRANGE string {end} x" for end in range(0, 15 * SIZE, SIZE))
    for start in range(0, SIZE, 50):
        numbers = range(start, start + 50)
        for command, form in [
            ("HSET hash", "{0} 1"),
            ("SADD set", "{0}"),
            ("ZADD zset", "{0} {0}"),
            ("ZADD lex", "0 {0}"),
            ("RPUSH list", "x"),
            ("MSET", "key{0} x"),
        ]:
            yield " ".join([command, *map(form.format, numbers)])
        yield "; ".join(f"XADD stream {number}-1 a 1" for number in numbers)


def received(client, line, repeats=1):
    commands = [command.split() for command in line.split(";")]
    data = "".join(f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words) for words in commands)
    return json.dumps({"at": 1_700_000_000_000_000, "from": client, "type": "Received", "body": {"data": data * repeats}})


def main():
    cheap = CHEAP.strip().split("\n")
    lines = EXPENSIVE + cheap
    trace = [received("setup", line) for line in setup()] + [received(str(i), line, REPEATS) for i, line in enumerate(lines)]
    options = ["--mode", "plain", "--param", "slots=64", "--limit", f"instructions={INSTRUCTIONS}", "--trace", "-"]
    # With so little memory, every write takes the longer path that can be undone.
    options += ["--limit", "state_words=16000000"]
    # The expensive commands are meant to reach the limit.
    options += ["--allow", "failed,caught-limit,undelivered", "--timers", "trace"]
    run = subprocess.run(
        [PASC, "run", SERVERS / "simplekv/simplekv.pasc", *options], input="\n".join(trace), capture_output=True, text=True
    )
    sent = [json.loads(line) for line in run.stdout.splitlines()]
    replies = {message["to"]: message["body"]["data"] for message in sent}
    assert sum(message["to"] == "setup" for message in sent) == len(trace) - len(lines), run.stderr[-2000:]

    commands = set(re.findall(r'b"(\w+)": Command', (SERVERS / "simplekv/commands/table.pasc").read_text()))
    problems = [f"not checked: {name}" for name in sorted(commands - UNCHECKED - set(re.findall(r"(?:^|; |\n)(\w+)", CHEAP)))]
    for i, line in enumerate(lines):
        reply = replies.get(str(i))
        if (reply is None) != (line in EXPENSIVE):
            problems.append(f"{'too slow' if reply is None else 'within the limit'}: {line}")
        elif error := re.search(r"(?m)^-[A-Z].*", reply or ""):
            problems.append(f"{error[0].strip()}: {line}")
    print("\n".join(problems) or f"{len(commands - UNCHECKED)} commands have the complexity that Redis documents")
    sys.exit(bool(problems))


if __name__ == "__main__":
    main()
