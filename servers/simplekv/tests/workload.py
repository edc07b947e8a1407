"""The clients of `chaos.py`, and their model of what the nodes must hold in the end."""

import collections
import dataclasses
import itertools
import random
import threading
import time
from typing import Any

import redis

from harness.simplekv import SimpleKv

# Clients go on to new keys after this long, so that later removals do not hide an earlier loss.
GENERATION_SECONDS = 15
# A score is exact up to this many bits.
COUNTER_BITS = 52
# Nodes repair and delete a value of this size in pieces.
LARGE_ITEMS = 700

# For each type, the commands that add an item, remove one, pop one, and read all.
COLLECTIONS = {
    "set": ("SADD {key} {item}", "SREM {key} {item}", "SPOP {key}", "SMEMBERS {key}"),
    "hash": ("HSET {key} {item} value", "HDEL {key} {item}", None, "HKEYS {key}"),
    "sorted": ("ZADD {key} {item} {item}", "ZREM {key} {item}", "ZPOPMIN {key}", "ZRANGE {key} 0 -1"),
    "list": ("RPUSH {key} {item}", "LREM {key} 0 {item}", "LPOP {key}", "LRANGE {key} 0 -1"),
}
# The commands that increment and read a counter. Its items are powers of two.
COUNTERS = {
    "counter": ("INCRBY {key} {item}", "GET {key}"),
    "field": ("HINCRBY {key} n {item}", "HGET {key} n"),
    "score": ("ZINCRBY {key} {item} n", "ZSCORE {key} n"),
}


@dataclasses.dataclass
class Key:
    """What the clients know about a key. A command without a reply may or may not have run."""

    name: str
    kind: str
    sent: list[str] = dataclasses.field(default_factory=list)
    added: set[str] = dataclasses.field(default_factory=set)
    removed: set[str] = dataclasses.field(default_factory=set)
    maybe_removed: set[str] = dataclasses.field(default_factory=set)
    taken: list[str] = dataclasses.field(default_factory=list)  # by atomic commands
    unknown_pops: int = 0
    unknown_deletions: int = 0

    def read_command(self) -> list[str]:
        command = "GET {key}" if self.kind in ("string", "log") else (COLLECTIONS | COUNTERS)[self.kind][-1]
        return command.format(key=self.name).split()

    def items(self, reply: Any) -> list[str]:
        if self.kind in COUNTERS:
            total = int(reply or 0)
            return [str(1 << bit) for bit in range(total.bit_length()) if total >> bit & 1]
        if self.kind in ("string", "log"):
            return (reply or "").split()
        return reply if self.kind == "list" else sorted(reply)

    def violations(self, found: list[str], is_atomic: bool) -> list[str]:
        lost = self.added - self.removed - self.maybe_removed - set(found)
        problems = {
            "lost": lost if len(lost) > self.unknown_pops and not self.unknown_deletions else set(),
            "removed, but still there": self.removed & set(found),
            "never written": set(found) - set(self.sent),
            "there twice": repeated(found),
            "taken twice": repeated(self.taken) if is_atomic else set(),
        }
        return [f"{self.name}: {what}: {len(items)}, such as {min(items)}" for what, items in problems.items() if items]


def repeated(items: list[str]) -> set[str]:
    return {item for item, count in collections.Counter(items).items() if count > 1}


class Model:
    """The keys, which all clients share."""

    def __init__(self, is_atomic: bool) -> None:
        self.is_atomic = is_atomic
        self.keys: dict[str, Key] = {}
        self.strings: list[Key] = []
        self.expired: collections.deque[tuple[float, Key]] = collections.deque(maxlen=20)  # with the time when it surely is
        self.tokens = itertools.count(1)
        self.lock = threading.Lock()
        self.started = time.monotonic()

    def key(self, name: str, kind: str) -> Key:
        return self.keys.setdefault(name, Key(name, kind))

    def current(self, kind: str) -> Key:
        """A key of this generation, or now and then of an earlier one, which may be in a backup."""
        generation = int(time.monotonic() - self.started) // GENERATION_SECONDS
        age = random.randint(1, 8) if random.random() < 0.2 else 0
        return self.key(f"{kind}:{max(generation - age, 0)}", kind)

    def new_item(self, key: Key) -> str | None:
        with self.lock:
            if key.kind in COUNTERS and len(key.sent) == COUNTER_BITS:
                return None
            key.sent.append(str(1 << len(key.sent) if key.kind in COUNTERS else next(self.tokens)))
            return key.sent[-1]

    def check(self, nodes: list[SimpleKv]) -> list[str]:
        contents = {}
        for node in nodes:
            pipeline = node.client().pipeline(transaction=False)
            for key in self.keys.values():
                pipeline.execute_command(*key.read_command())
            contents[node] = [key.items(reply) for key, reply in zip(self.keys.values(), pipeline.execute(), strict=True)]
        problems = []
        for key, *copies in zip(self.keys.values(), *contents.values(), strict=True):
            if any(copy != copies[0] for copy in copies):
                problems.append(f"{key.name}: nodes disagree; they have {[len(copy) for copy in copies]} items")
            problems += key.violations(copies[0], self.is_atomic)
        return problems


class Client(threading.Thread):
    """Sends random commands, each to a random node."""

    def __init__(self, nodes: list[SimpleKv], model: Model, done: threading.Event) -> None:
        super().__init__(daemon=True)
        self.connections = [node.client(2) for node in nodes]
        self.model = model
        self.done = done
        self.answered = self.unanswered = 0
        self.errors: list[str] = []
        self.has_finished = False

    def run(self) -> None:
        steps = {self.add: 30, self.remove: 8, self.pop: 8, self.delete: 1, self.write_string: 3, self.delete_string: 2}
        steps |= {self.add_many: 0.2, self.prolong: 2, self.expire: 1, self.reuse: 4, self.append: 6 if self.model.is_atomic else 0}
        while not self.done.wait(random.uniform(0, 0.2)):
            try:
                random.choices(list(steps), list(steps.values()))[0]()
                self.answered += 1
            except (redis.ConnectionError, redis.TimeoutError, redis.WatchError):
                self.unanswered += 1
            except redis.ResponseError as error:
                self.unanswered += 1
                if not isinstance(error, redis.exceptions.TryAgainError) and "NOREPLICAS" not in str(error):
                    self.errors.append(f"unexpected error: {error}")
        self.has_finished = True

    def connect(self) -> Any:
        """A node that answers. Commands for a dead node would only add to what the model cannot know."""
        connection = random.choice(self.connections)
        connection.execute_command("PING")
        return connection

    def add(self, key: Key | None = None) -> None:
        key = key or self.model.current(random.choice([*COLLECTIONS, *COLLECTIONS, *COUNTERS]))
        connection = self.connect()
        if item := self.model.new_item(key):
            call(connection, (COLLECTIONS | COUNTERS)[key.kind][0], key, item)
            key.added.add(item)

    def add_many(self) -> None:
        key = self.model.current(random.choice(list(COLLECTIONS)))
        connection = self.connect()
        items = [self.model.new_item(key) for _ in range(LARGE_ITEMS)]
        name, _, *pattern = COLLECTIONS[key.kind][0].split()
        connection.execute_command(name, key.name, *(word.format(item=item) for item in items for word in pattern))
        key.added.update(items)

    def remove(self) -> None:
        key = self.model.current(random.choice(list(COLLECTIONS)))
        if key.sent:
            self.remove_item(COLLECTIONS[key.kind][1], key, random.choice(key.sent))

    def remove_item(self, command: str, key: Key, item: str) -> None:
        connection = self.connect()
        try:
            if call(connection, command, key, item):
                key.removed.add(item)
        except redis.RedisError:
            key.maybe_removed.add(item)
            raise

    def pop(self) -> None:
        key = self.model.current(random.choice(["set", "sorted", "list"]))
        connection = self.connect()
        try:
            reply = call(connection, COLLECTIONS[key.kind][2], key)
        except redis.RedisError:
            key.unknown_pops += 1
            raise
        if reply:
            take(key, reply[:1] if key.kind == "sorted" else [reply])

    def delete(self) -> None:
        """The transaction shows what the node has seen, and so what it may remove."""
        key = self.model.current(random.choice([*COLLECTIONS, *COUNTERS]))
        transaction = self.connect().pipeline().execute_command(*key.read_command()).execute_command("DEL", key.name)
        try:
            take(key, key.items(transaction.execute()[0]))
        except redis.RedisError:
            key.unknown_deletions += 1
            raise

    def write_string(self) -> None:
        key = self.model.key(f"string:{next(self.model.tokens)}", "string")
        key.sent.append("value")
        self.model.strings.append(key)
        call(self.connect(), "SET {key} value", key)
        key.added.add("value")

    def delete_string(self) -> None:
        if self.model.strings:
            self.remove_item("DEL {key}", random.choice(self.model.strings[-100:]), "value")

    def create_with_ttl(self, ttl_ms: int) -> tuple[Key, str]:
        key = self.model.key(f"session:{next(self.model.tokens)}", random.choice(list(COLLECTIONS)))
        item = self.model.new_item(key)
        command = COLLECTIONS[key.kind][0].format(key=key.name, item=item).split()
        try:
            self.connect().pipeline().execute_command(*command).execute_command("PEXPIRE", key.name, ttl_ms).execute()
        except redis.RedisError:
            # It could expire at any time, even between the final reads of two nodes.
            del self.model.keys[key.name]
            raise
        return key, item

    def prolong(self) -> None:
        key, item = self.create_with_ttl(1500)
        time.sleep(random.uniform(0, 1))
        if call(self.connect(), random.choice(["PERSIST {key}", "EXPIRE {key} 1000000"]), key):
            key.added.add(item)
            self.model.expired.append((time.monotonic() + 1.5, key))
        else:
            key.removed.add(item)

    def expire(self) -> None:
        key, item = self.create_with_ttl(300)
        key.removed.add(item)
        self.model.expired.append((time.monotonic() + 0.4, key))

    def reuse(self) -> None:
        """Writes to a key after its first deadline."""
        if keys := [key for since, key in self.model.expired.copy() if since < time.monotonic()]:
            self.add(random.choice(keys))

    def append(self) -> None:
        key = self.model.current("log")
        item = self.model.new_item(key)
        with self.connect().pipeline() as transaction:
            transaction.watch(key.name)
            old = transaction.execute_command("GET", key.name) or ""
            transaction.multi()
            transaction.execute_command("SET", key.name, f"{old} {item}").execute()
        key.added.add(item)


def call(connection: Any, command: str, key: Key, item: str = "") -> Any:
    return connection.execute_command(*command.format(key=key.name, item=item).split())


def take(key: Key, items: list[str]) -> None:
    key.removed.update(items)
    key.taken.extend(items)
