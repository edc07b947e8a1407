#!/usr/bin/env python3
"""Sends the same random commands to Redis and to SimpleKV, and compares their replies.

    compare.py --each 1000                          starts both servers
    compare.py 127.0.0.1:6380 127.0.0.1:6379        compares two that are running

Start your own Redis with `--hz 500`: it looks only that often each second whether a client has waited long enough.
"""

import collections
import math
import random
import re
import socket
import sys

from harness import PATIENCE_SECONDS, argument_parser, isolate, serving
from harness.simplekv import Redis, SimpleKv

# Words in capitals stand for themselves. `[…]` can be missing, `a|b` is one of both, and `…` repeats what is before it.
COMMANDS = """
GET text
SET text value [NX|XX] [GET] [EX seconds|PX milliseconds|EXAT later|PXAT later_ms|KEEPTTL]
SETNX text value
SETEX text seconds value
PSETEX text milliseconds value
GETSET text value
GETDEL text
GETEX text [EX seconds|PX milliseconds|EXAT later|PXAT later_ms|PERSIST]
APPEND text value
STRLEN text
GETRANGE text index index
SUBSTR text index index
SETRANGE text offset value
INCR counter
DECR counter
INCRBY counter number
DECRBY counter number
INCRBYFLOAT counter float
MGET any…
MSET pair…
MSETNX pair…
HSET hash pair_of_fields…
HMSET hash pair_of_fields…
HSETNX hash field value
HGET hash field
HMGET hash field…
HGETALL hash
HDEL hash field…
HINCRBY hash field number
HINCRBYFLOAT hash field float
HLEN hash
HEXISTS hash field
HSTRLEN hash field
HKEYS hash
HVALS hash
HRANDFIELD hash [number [WITHVALUES]]
HSCAN hash 0 [MATCH pattern] [COUNT number]
SADD set member…
SREM set member…
SPOP set [count]
SISMEMBER set member
SMISMEMBER set member…
SCARD set
SMEMBERS set
SRANDMEMBER set [number]
SSCAN set 0 [MATCH pattern]
SMOVE set set member
SINTER set…
SUNION set…
SDIFF set…
SINTERSTORE set set…
SUNIONSTORE set set…
SDIFFSTORE set set…
SINTERCARD 2 set set [LIMIT count]
ZADD sorted [NX|XX] [GT|LT] [CH] scored…
ZADD sorted [NX|XX] [GT|LT] [CH] INCR scored
ZREM sorted member…
ZINCRBY sorted score member
ZPOPMIN sorted [count]
ZPOPMAX sorted [count]
ZREMRANGEBYRANK sorted index index
ZREMRANGEBYSCORE sorted bound bound
ZREMRANGEBYLEX same_scores lex lex
ZRANGE sorted index index [REV] [WITHSCORES]
ZRANGE sorted bound bound BYSCORE [REV] [LIMIT offset count] [WITHSCORES]
ZRANGE same_scores lex lex BYLEX [REV] [LIMIT offset count]
ZREVRANGE sorted index index [WITHSCORES]
ZRANGEBYSCORE sorted bound bound [WITHSCORES] [LIMIT offset number]
ZREVRANGEBYSCORE sorted bound bound [WITHSCORES] [LIMIT offset number]
ZRANGEBYLEX same_scores lex lex [LIMIT offset count]
ZREVRANGEBYLEX same_scores lex lex [LIMIT offset count]
ZSCORE sorted member
ZMSCORE sorted member…
ZCARD sorted
ZCOUNT sorted bound bound
ZLEXCOUNT same_scores lex lex
ZRANK sorted member
ZREVRANK sorted member
ZRANDMEMBER sorted [number [WITHSCORES]]
ZSCAN sorted 0 [MATCH pattern]
ZRANGESTORE sorted sorted index index [REV]
ZRANGESTORE sorted sorted bound bound BYSCORE [LIMIT offset count]
ZINTER 2 sorted sorted [WEIGHTS score score] [AGGREGATE SUM|MIN|MAX] [WITHSCORES]
ZUNION 2 sorted set [WEIGHTS score score] [AGGREGATE SUM|MIN|MAX] [WITHSCORES]
ZDIFF 2 sorted sorted [WITHSCORES]
ZINTERSTORE sorted 2 sorted sorted [WEIGHTS score score] [AGGREGATE SUM|MIN|MAX]
ZUNIONSTORE sorted 2 sorted sorted [WEIGHTS score score] [AGGREGATE SUM|MIN|MAX]
ZDIFFSTORE sorted 2 sorted sorted
ZINTERCARD 2 sorted sorted [LIMIT count]
ZMPOP 2 sorted sorted MIN|MAX [COUNT count]
BZMPOP tiny 2 sorted sorted MIN|MAX [COUNT count]
BZPOPMIN sorted… tiny
BZPOPMAX sorted… tiny
LPUSH list value…
RPUSH list value…
LPUSHX list value…
RPUSHX list value…
LPOP list [count]
RPOP list [count]
LSET list near value
LREM list number value
LTRIM list index index
LINSERT list BEFORE|AFTER value value
LLEN list
LRANGE list index index
LINDEX list index
LPOS list value [RANK number] [COUNT count] [MAXLEN count]
LMOVE list list LEFT|RIGHT LEFT|RIGHT
RPOPLPUSH list list
LMPOP 2 list list LEFT|RIGHT [COUNT count]
BLPOP list… tiny
BRPOP list… tiny
BLMOVE list list LEFT|RIGHT LEFT|RIGHT tiny
BRPOPLPUSH list list tiny
BLMPOP tiny 2 list list LEFT|RIGHT [COUNT count]
XADD stream [NOMKSTREAM] [MAXLEN count|MAXLEN = count|MAXLEN ~ count|MINID id|MINID = id] [LIMIT count] new_id pair_of_fields…
XADD stream new_id pair_of_fields… [field]
XADD stream id|MAXLEN|LIMIT|NOMKSTREAM count|new_id field value
XLEN stream
XRANGE stream id_bound id_bound [COUNT count]
XRANGE stream - + [COUNT] [count]
XREVRANGE stream id_bound id_bound [COUNT count]
XREAD [COUNT count] [BLOCK tiny_ms] STREAMS stream read_id
XREAD [BLOCK tiny_ms] [COUNT count] STREAMS stream stream read_id read_id
XREAD [NOACK|GROUP field field|COUNT] STREAMS stream… read_id…
XTRIM stream MAXLEN [=|~] count [LIMIT count]
XTRIM stream MINID [=] id [MAXLEN count]
XTRIM stream LIMIT|MAXLEN|NOMKSTREAM count|~
XDEL stream id…
EXPIRE any seconds [NX|XX|GT|LT]
PEXPIRE any milliseconds [NX|XX|GT|LT]
EXPIREAT any later [NX|XX|GT|LT]
PEXPIREAT any later_ms [NX|XX|GT|LT]
PERSIST any
TTL any
PTTL any
EXPIRETIME any
PEXPIRETIME any
TYPE any
DEL any…
UNLINK any…
EXISTS any…
TOUCH any…
RENAME text text
RENAMENX any any
COPY any any [REPLACE]
MOVE any 1
KEYS pattern
DBSIZE
RANDOMKEY
FLUSHDB [ASYNC]
PING [value]
ECHO value
SELECT 0
MULTI
INCR counter
BLPOP list… 1
BLMOVE list list LEFT LEFT 1
XREAD BLOCK 1 STREAMS stream $
SPOP set 0
EXEC
MULTI
SET text value
DISCARD
WATCH any…
APPEND text value
MULTI
GETSET text value
EXEC
WATCH text…
UNWATCH
PUBLISH value value
CLIENT GETNAME
CLIENT SETNAME field
CONFIG GET save|timeout|databases
NONSENSE value
"""

WORDS = ["", "a", "b", "c", "hello", "x y", "3", "-7", "10", "2.5", "\r\n", "é", "12345678901234567890"]
SCORES = ["0", "1", "2", "3", "-1", "1.5", "0.1", "0.2", "-2.5", "1e3", "3.14159", "1e-7", "100", "inf", "-inf", "12345678.9"]
BOUNDS = SCORES + ["(" + score for score in SCORES] + ["-inf", "+inf"] * 8
FAR = 4_000_000_000     # seconds: no test lasts until then
# In seconds. If a key got the same TTL twice, GT and LT would depend on whether a millisecond has passed.
TTLS = range(1000, 10**9, 1000)
ODD_IDS = ["0", "0-0", "0-*", "007-01", "x", "", "1-", "-1", "1-2-3", "1-2-*", "*-1", "-", "+", "$", ">", str(2**64), f"1-{2**64}"]
ODD_IDS += [f"{2**63}-{2**63}", f"3-{2**64 - 1}", str(2**64 - 1), f"{2**64 - 1}-{2**64 - 1}"]

MAKE = {
    "value": lambda: random.choice(WORDS),
    "field": lambda: random.choice("abcdef"),
    "member": lambda: random.choice("abcdefgh"),
    "number": lambda: random.choice(["1", "2", "-1", "-3", "5", "0", "10", "7", "-2", "9223372036854775807", "x"]),
    "count": lambda: random.choice(["1", "2", "3", "1", "10", "0", "-1", "x"]),
    "index": lambda: random.choice(["0", "1", "2", "-1", "-2", "5", "-100", "100", "0", "-1", "x"]),
    "near": lambda: random.choice(["0", "0", "-1", "-1", "0", "0", "1", "x"]),
    "offset": lambda: random.choice(["0", "0", "1", "2", "7", "-1"]),
    "float": lambda: random.choice(["1.5", "0.1", "-2", "3", "1e3", "1000.1", "3.0e-3", "x", "123456.789", "-2.9", "-4.9"]),
    "score": lambda: random.choice(SCORES),
    "bound": lambda: random.choice(BOUNDS),
    "lex": lambda: random.choice(["-", "+", "-", "+", "[a", "(b", "[c", "(d", "[g", "e"]),
    "pattern": lambda: random.choice(["*", "*", "a*", "?", "[a-c]*", "t*1", "h?", "[^h]*"]),
    "seconds": lambda: random.choice([str(random.choice(TTLS))] * 7 + ["-1", "0", "x", "9223372036854775807"]),
    "milliseconds": lambda: random.choice([str(1000 * random.choice(TTLS))] * 4 + ["-5", "x", "-9223372036854775808"]),
    "later": lambda: str(FAR + random.randrange(5)),
    "later_ms": lambda: str(1000 * FAR + random.randrange(2000)),
    "tiny": lambda: random.choice(["0.001", "0.002", "0.001", "0.001", "0.002", "0.001", "-1", "x"]),
    "tiny_ms": lambda: random.choice(["1", "2", "1", "1", "1", "1", "-1", "0.5"]),
    "id": lambda: stream_id("", "-0", "-1", "-2"),
    "new_id": lambda: stream_id("", "-1", "-*", "-*", "-*"),
    "read_id": lambda: random.choice(["0", "$", MAKE["id"](), MAKE["id"]()]),
    "id_bound": lambda: random.choice(["", "", "("]) + random.choice(["-", "+"] + [MAKE["id"]()] * 4),
    "pair": lambda: [key("text"), MAKE["value"]()],
    "pair_of_fields": lambda: [MAKE["field"](), MAKE["value"]()],
    "scored": lambda: [MAKE["score"](), MAKE["member"]()],
}
KINDS = {"text": "t", "counter": "n", "hash": "h", "set": "s", "sorted": "z", "list": "l", "stream": "x", "same_scores": "y"}

# Replies whose order is not defined, and those that depend on chance or on the clock.
UNORDERED = {"HGETALL", "HKEYS", "HVALS", "HSCAN", "SMEMBERS", "SSCAN", "SINTER", "SUNION", "SDIFF", "ZSCAN", "KEYS"}
RANDOM = {"HRANDFIELD", "SPOP", "SRANDMEMBER", "ZRANDMEMBER", "RANDOMKEY"}
TIMED = {"TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME"}
IN_TRANSACTIONS = {"INCR", "BLPOP", "BLMOVE", "XREAD", "SET", "GETSET"}
FLOAT_SUMS = {"INCRBYFLOAT", "HINCRBYFLOAT"}


def key(kind):
    """A key that usually holds a value of this kind."""
    if kind == "any" or (kind != "same_scores" and random.random() < 0.04):
        kind = random.choice([kind for kind in KINDS if kind != "same_scores"])
    return KINDS[kind] + str(random.randrange(4))


def stream_id(*endings):
    """Never `*`, because the two servers would read different times."""
    return random.choice(ODD_IDS) if random.random() < 0.1 else str(random.randrange(8)) + random.choice(endings)


def expand(form):
    """A command for a form."""
    words = []
    for part in re.findall(r"\[(?:[^\[\]]|\[[^\]]*\])*\]|\S+", form):
        if part.startswith("["):
            if random.random() < 0.3:
                words += expand(part[1:-1])
        elif "|" in part and " " not in part:
            words += expand(random.choice(part.split("|")))
        else:
            for _ in range(random.choice([1, 1, 2, 3]) if part.endswith("…") else 1):
                name = part.rstrip("…")
                made = MAKE[name]() if name in MAKE else key(name) if name in KINDS or name == "any" else name
                words += made if isinstance(made, list) else [made]
    return words


def options(form):
    """Forms in which one of several options with arguments was chosen: `[A b|C]` becomes `[A b]` or `[C]`."""
    return re.sub(r"\[([^\[\]]*\|[^\[\]]*)\]", lambda m: "[" + random.choice(m[1].split("|")) + "]" if "AGG" not in m[1] else m[0], form)


class Server:
    def __init__(self, address):
        host, port = address.split(":")
        self.socket = socket.create_connection((host, int(port)), timeout=PATIENCE_SECONDS)
        self.file = self.socket.makefile("rb")

    def send(self, commands):
        data = b""
        for words in commands:
            data += b"*%d\r\n" % len(words)
            for word in words:
                data += b"$%d\r\n%s\r\n" % (len(word.encode()), word.encode())
        self.socket.sendall(data)

    def reply(self):
        line = self.file.readline()
        if not line:
            raise ConnectionError("the server closed the connection")
        kind, rest = chr(line[0]), line[1:-2].decode(errors="replace")
        if kind in "$=":
            return None if rest == "-1" else (kind, self.file.read(int(rest) + 2)[:-2])
        if kind in "*~>":
            return None if rest == "-1" else [kind] + [self.reply() for _ in range(int(rest))]
        if kind == "%":
            return [kind] + [[self.reply(), self.reply()] for _ in range(int(rest))]
        return (kind, rest)


def comparable(words, reply):
    """What has to be equal."""
    name = words[0]
    if name in RANDOM and isinstance(reply, list):
        return [reply[0], len(reply)]
    if name in RANDOM and isinstance(reply, tuple) and reply[0] == "$":
        return "a value"
    if name in TIMED and isinstance(reply, tuple) and reply[0] == ":" and int(reply[1]) > 0:
        return "a time"
    if name in {"HSCAN", "ZSCAN"} and isinstance(reply, list):
        return [reply[1], sorted(zip(reply[2][1::2], reply[2][2::2]))]
    if name == "SSCAN" and isinstance(reply, list):
        return [reply[1], sorted(reply[2][1:])]
    if name == "HGETALL" and isinstance(reply, list) and reply[0] == "*":
        return sorted(zip(reply[1::2], reply[2::2]))
    if name in UNORDERED and isinstance(reply, list):
        return [reply[0]] + sorted(reply[1:], key=repr)
    return reply


def differs_by_rounding(words, expected, actual):
    """Redis adds numbers as `long double`, and SimpleKV as `double`. The error is relative to the larger term."""
    if words[0] not in FLOAT_SUMS or expected[0] != "$" or actual[0] != "$":
        return False
    return math.isclose(float(expected[1]), float(actual[1]), rel_tol=2**-51, abs_tol=2**-51 * abs(float(words[-1])))


def steps(words):
    """A command, with what has to follow it. Now and then, it also checks whether the command counts as a change for WATCH."""
    if words[0] == "SPOP":
        return [words, ["DEL", words[1]]]
    if words[0] not in IN_TRANSACTIONS and len(words) > 1 and random.random() < 0.1:
        return [["WATCH", words[1]], words, ["MULTI"], ["EXEC"]]
    return [words]


def exchange(servers, commands):
    """Yields each command with both replies. After a rounding difference, both servers continue with the second one's sum."""
    pipeline = []
    for words in commands:
        pipeline.append(words)
        if words[0] not in FLOAT_SUMS and words is not commands[-1]:
            continue
        for server in servers:
            server.send(pipeline)
        for sent in pipeline:
            replies = [server.reply() for server in servers]
            yield sent, replies
        pipeline = []
        if replies[0] != replies[1] and differs_by_rounding(words, *replies):
            total = replies[1][1].decode()
            servers[0].send([["SET", words[1], total, "KEEPTTL"] if words[0] == "INCRBYFLOAT" else ["HSET", *words[1:3], total]])
            servers[0].reply()


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("servers", nargs="*", metavar="HOST:PORT")
    parser.add_argument("--each", type=int, default=100, help="how often each command is sent at least")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6))
    parser.add_argument("--only", help="a regular expression for the names of commands")
    parser.add_argument("--show", type=int, default=20, help="how many differences to show")
    parser.add_argument("--counts", action="store_true", help="show how often each command was sent, and succeeded")
    arguments = parser.parse_args()
    if len(arguments.servers) == 2:
        compare(arguments, arguments.servers)
    elif arguments.servers:
        parser.error("name two servers, or none")
    else:
        isolate()
        with serving([Redis("--hz", "500"), SimpleKv()]) as servers:
            compare(arguments, [server.address for server in servers])


def compare(arguments, addresses):
    random.seed(arguments.seed)
    forms = [form for form in COMMANDS.strip().split("\n") if re.match(arguments.only or "", form)]
    servers = [Server(address) for address in addresses]
    sent, succeeded, differences = collections.Counter(), collections.Counter(), 0
    for turn in range(-(-arguments.each * len(forms) // 50)):
        if turn % 40 == 0:
            commands = [["DISCARD"], ["FLUSHALL"], ["HELLO", random.choice("23")]]
        else:
            commands = []
        # Values for the commands to work on.
        for form in ["SET text value", "SET counter 5", "HSET hash pair_of_fields…", "SADD set member…", "ZADD sorted scored…",
                     "RPUSH list value… value…", "ZADD same_scores 0 member", "XADD stream new_id pair_of_fields"]:
            commands.append(expand(form))
        commands += [expand(options(forms[(50 * turn + i) % len(forms)])) for i in range(50)]
        for words, replies in exchange(servers, [step for words in commands for step in steps(words)]):
            sent[words[0]] += 1
            if isinstance(replies[0], list) or replies[0] is None or replies[0][0] != "-":
                succeeded[words[0]] += 1
            if words[0] in {"HELLO"}:
                continue
            expected, actual = (comparable(words, reply) for reply in replies)
            if expected != actual and not differs_by_rounding(words, *replies):
                differences += 1
                if differences <= arguments.show:
                    print(" ".join(repr(word) if word == "" or " " in word else word for word in words))
                    print(f"    {replies[0]}\n    {replies[1]}")
    if arguments.counts:
        for name in sorted(sent):
            print(f"{name:18} {sent[name]:8} sent {100 * succeeded[name] // sent[name]:4} % succeeded")
    print(f"{sum(sent.values())} commands, {differences} differences, seed {arguments.seed}")
    sys.exit(differences > 0)


if __name__ == "__main__":
    main()
