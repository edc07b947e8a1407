"""Sends the same random requests to our server and to Debian's, and compares all replies and watch events.

    python3 compare.py --requests 20000 --seed 1

Needs Debian's packages `zookeeper` and `default-jre-headless`.
"""

import argparse
import collections
import random
import struct
import sys

from client import KINDS, OPEN, Connection, acl, buffer, long, number, text, vector
from harness import isolate, serving
from harness.zookeeper import Debian, Pasc, add_cluster, ensemble

CLIENTS = 3
NAMES = ["a", "b", "c", "d", "\u00e9"]
BAD = ["a", "/a/", "//a", "/a//b", "/.", "/a/..", "/a/./b", "/a\x01", "/\ue000", "/zookeeper", "/zookeeper/config", "/"]
USERS = [b"ann:1", b"bob:2", b"super:test"]
ANN = "ann:RsafNtaVCGy8dGJFe9U5v9mjYkQ="

UNKNOWN = 77


class Reader:
    """Takes replies apart."""

    def __init__(self, data, sessions):
        self.data, self.at, self.sessions = data, 0, sessions

    def take(self, form):
        (value,) = struct.unpack_from(">" + form, self.data, self.at)
        self.at += struct.calcsize(">" + form)
        return value

    def number(self):
        return self.take("i")

    def buffer(self):
        length = self.number()
        start = self.at
        self.at += max(length, 0)
        return None if length < 0 else self.data[start : self.at]

    def names(self):
        return sorted(self.buffer() for _ in range(self.number()))

    def ids(self):
        return sorted((self.buffer(), self.buffer()) for _ in range(self.number()))

    def acl(self):
        return sorted((self.number(), self.buffer(), self.buffer()) for _ in range(self.number()))

    def stat(self):
        """The times differ, so only their order counts. The owner is shown as one of the clients."""
        names = "czxid mzxid ctime mtime version cversion aversion owner length children pzxid".split()
        stat = dict(zip(names, (self.take(form) for form in "qqqqiiiqiiq")))
        stat["mtime"] = stat["mtime"] - stat["ctime"] >= 0
        stat["ctime"] = stat["ctime"] > 0
        stat["owner"] = self.sessions.get(stat["owner"], stat["owner"])
        return stat

    def results(self):
        fields = {-1: ["number"], 1: ["buffer"], 15: ["buffer", "stat"], 5: ["stat"], 4: ["buffer", "stat"], 8: ["names"]}
        results = []
        while True:
            kind, done, error = self.take("i"), self.take("?"), self.take("i")
            results.append((kind, done, error, [getattr(self, field)() for field in fields.get(kind, []) if not done]))
            if done:
                return results

    def all(self, fields):
        found = [getattr(self, field)() for field in fields]
        return found + [self.data[self.at :]]


FIELDS = {
    "create": ["buffer"], "create2": ["buffer", "stat"], "create_container": ["buffer", "stat"], "create_ttl": ["buffer", "stat"],
    "exists": ["stat"], "get_data": ["buffer", "stat"], "set_data": ["stat"], "get_acl": ["acl", "stat"], "set_acl": ["stat"],
    "get_children": ["names"], "get_children2": ["names", "stat"], "sync": ["buffer"], "get_ephemerals": ["names"],
    "get_all_children_number": ["number"], "who_am_i": ["ids"], "add_watch": ["number"], "multi": ["results"], "multi_read": ["results"],
}  # fmt: skip


class World:
    """A server with its clients."""

    def __init__(self, server):
        self.server = server
        self.clients = [Connection(server.port) for _ in range(CLIENTS)]
        self.zxid = 0

    def reconnect(self, i):
        """The client loses its connection, or its session has ended."""
        old = self.clients[i]
        old.close()
        self.clients[i] = Connection(self.server.port, old.session, old.password, self.zxid)
        if self.clients[i].session == 0:
            self.clients[i].close()
            self.clients[i] = Connection(self.server.port, zxid=self.zxid)
            return "new session"
        return "same session"

    def ask(self, i, kind, body):
        """What the server sends because of a request, up to the answers to pings that follow it."""
        sessions = {client.session: f"client {j}" for j, client in enumerate(self.clients)}
        sent = self.clients[i].send(kind, body)
        closes = kind in ("close", UNKNOWN) or (kind == "auth" and text("x") in body)
        found = []
        for j in [i] + [j for j in range(CLIENTS) if j != i]:
            if j != i or not closes:
                self.clients[j].send("ping")
            # On slow disks, our servers let a ping overtake a write.
            awaited = {-2, sent} if j == i else {-2}
            while awaited and (packet := self.clients[j].receive()):
                xid, zxid, error, rest = packet
                awaited.discard(xid)
                if xid == -2:
                    continue
                self.zxid = max(self.zxid, zxid)
                if xid == -1:
                    kind_of_event, state = struct.unpack(">ii", rest[:8])
                    found.append((j, "event", zxid, kind_of_event, state, rest[12:].decode()))
                else:
                    found.append((j, "reply", xid, zxid, error, Reader(rest, sessions).all(FIELDS.get(kind, []) if error == 0 else [])))
            if packet is None:
                found.append((j, "closed", self.reconnect(j)))
        # Nodes that end with a session go in any order.
        return sorted(found, key=str) if kind == "close" else found


class Requests:
    """Draws random requests. About half of them should succeed.

    In ZooKeeper 3.8, a watch replaces one of another kind that the client has for the same path. Later versions and ours
    keep both. So the last client has all watches that stay, and never two kinds of them for the same path."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.known = {"/a"}
        self.planned = [(0, "create", text("/own") + buffer(b"") + OPEN + number(0))]
        self.keeps = False          # whether the next client has watches that stay

    def path(self):
        if self.random.random() < 0.03:
            return self.random.choice(BAD)
        if self.random.random() < 0.7:
            return self.random.choice(sorted(self.known))
        return self.new_path()

    def new_path(self):
        above = self.random.choice(sorted(self.known) + [""] * 3)
        return f"{above}/{self.random.choice(NAMES)}" if above.count("/") < 3 else above

    def version(self):
        return self.random.choice([-1, -1, -1, 0, 0, 1, 2])

    def data(self):
        return self.random.choice([b"", b"x", b"value", None, bytes(range(256))])

    def acl(self):
        others = [
            [acl(1, "world", "anyone")],
            [acl(31, "auth", "")],
            [acl(31, "digest", ANN), acl(1, "world", "anyone")],
            [acl(31, "digest", ANN), acl(31, "digest", ANN)],
            [acl(31, "ip", "127.0.0.0/8")],
            [acl(31, "ip", "10.0.0.1")],
            [acl(31, "digest", "ann")],
            [acl(31, "world", "ann")],
            [acl(31, "x", "y")],
            [],
        ]
        return OPEN if self.random.random() < 0.9 else vector(self.random.choice(others))

    def create(self, flags):
        return text(self.new_path() if self.random.random() < 0.9 else self.path()) + buffer(self.data()) + self.acl() + number(flags)

    def watch(self):
        return b"\1" if not self.keeps and self.random.random() < 0.3 else b"\0"

    def operation(self, kinds):
        kind = self.random.choice(kinds)
        body = self.body(kind)
        return number(KINDS[kind]) + b"\0" + number(-1) + body

    def body(self, kind):
        pick = self.random.choice
        match kind:
            case "create" | "create2":
                return self.create(pick([0, 0, 0, 1, 2, 3, 7 if self.random.random() < 0.1 else 0]))
            case "create_container":
                return self.create(4)
            case "create_ttl":
                return self.create(pick([5, 6])) + long(pick([10**9, 10**9, 1 << 39, 0, -1, 1 << 40]))
            case "delete" | "check":
                return text(self.path()) + number(self.version())
            case "set_data":
                return text(self.path()) + buffer(self.data()) + number(self.version())
            case "set_acl":
                return text(self.path()) + self.acl() + number(self.version())
            case "exists" | "get_data" | "get_children" | "get_children2":
                return text(self.path()) + self.watch()
            case "get_acl" | "sync" | "get_all_children_number":
                return text(self.path())
            case "get_ephemerals":
                return text(pick(["/", "", "/a", "/b"]))
            case "add_watch":
                path = self.path()
                return text(path) + number(len(path) % 2 if self.random.random() < 0.9 else 2)
            case "remove_watches":
                return text(self.path()) + number(3 if self.keeps else pick([1, 2, 3, 3, 3]))
            case "set_watches" | "set_watches2":
                return self.watches(kind == "set_watches2")
            case "multi":
                kinds = ["create", "create", "create2", "delete", "set_data", "check"]
                operations = [self.operation(kinds) for _ in range(pick([0, 1, 2, 2, 3]))]
                return b"".join(operations) + b"\xff\xff\xff\xff\1\xff\xff\xff\xff"
            case "multi_read":
                operations = [self.operation(["get_data", "get_children"]) for _ in range(pick([0, 1, 2, 3]))]
                return b"".join(operations) + b"\xff\xff\xff\xff\1\xff\xff\xff\xff"
            case "auth":
                scheme = pick(["digest"] * 12 + ["ip", "x"])
                return number(0) + text(scheme) + buffer(pick(USERS))
            case "reconfig":
                return buffer(None) * 3 + long(-1)
            case _:
                return b""

    def watches(self, is_long):
        """Watches of a client that was connected before: three lists, and two of watches that stay."""
        lists = [[self.path() for _ in range(self.random.choice([0, 1, 2]))] for _ in range(3)]
        if self.keeps:
            paths = sum(lists, [])
            lists = [[], [], [], [path for path in paths if len(path) % 2 == 0], [path for path in paths if len(path) % 2]]
        else:
            lists += [[], []]
        packed = [vector([text(path) for path in paths]) for paths in lists]
        return long(self.random.choice([0, 10, 1 << 40])) + b"".join(packed if is_long else packed[:3])

    def life_of_a_node(self):
        """Requests that nearly all succeed. By chance alone, most requests of these kinds would fail."""
        path = text(f"/own/{self.random.getrandbits(48)}")
        endings = {"create": number(0), "create2": number(1), "create_container": number(4), "create_ttl": number(5) + long(10**9)}
        kind = self.random.choice(list(endings))
        middle = self.random.choice([
            [("get_data", b"\1"), ("check_watches", number(2)), ("remove_watches", number(2)), ("check_watches", number(3))],
            [("set_data", buffer(self.data()) + number(0)), ("set_acl", OPEN + number(0))],
        ])  # fmt: skip
        steps = [(kind, buffer(self.data()) + OPEN + endings[kind]), *middle, ("delete", number(-1))]
        return [(0, kind, path + body) for kind, body in steps]

    def next(self):
        if not self.planned and self.random.random() < 0.1:
            self.planned = self.life_of_a_node()
        if self.planned:
            return self.planned.pop(0)
        client = self.random.randrange(CLIENTS)
        self.keeps = client == CLIENTS - 1
        kind = self.random.choices(list(WEIGHTS), WEIGHTS.values())[0]
        if kind == "add_watch":
            client, self.keeps = CLIENTS - 1, True
        body = self.body(kind)
        if self.random.random() < 0.002 and kind != "reconfig":
            body = body[: self.random.randrange(len(body) + 1)]
        return client, kind, body

    def learn(self, kind, found):
        """Remembers which nodes exist, so that enough requests find something."""
        for entry in found:
            if entry[1] == "reply" and entry[4] == 0 and kind.startswith("create") and not entry[5][0].startswith(b"/own"):
                self.known.add(entry[5][0].decode())
            elif entry[1] == "event" and entry[3] == 2 and len(self.known) > 1:
                self.known.discard(entry[5])
        if len(self.known) > 40:
            self.known.discard(self.random.choice(sorted(self.known)))


# ZooKeeper 3.8 answers `check_watches` with yes if any client has a watch, so only `life_of_a_node` asks it.
WEIGHTS = {kind: 4 for kind in KINDS if kind not in ("ping", "check", "check_watches")} | {"delete": 8, "reconfig": 0.5, UNKNOWN: 0.2}


def compare(ours, theirs, count, seed, verbose=False):
    worlds = [World(ours), World(theirs)]
    requests = Requests(seed)
    counts = collections.defaultdict(lambda: [0, 0])
    for n in range(count):
        i, kind, body = requests.next()
        found = [world.ask(i, kind, body) for world in worlds]
        if found[0] != found[1]:
            print(f"request {n} of seed {seed}: client {i} sends {kind} {body}")
            for name, what in zip(["ours", "theirs"], found):
                print(f"{name}:", *what, sep="\n    ")
            return False
        if verbose:
            print(n, i, kind, body, *found[1])
        requests.learn(str(kind), found[1])
        error = next((entry[4] for entry in found[1] if entry[1] == "reply"), 0)
        counts[kind][error != 0] += 1
    print("request                    good   bad")
    for kind, (good, bad) in counts.items():
        print(f"{kind:<25}{good:>6}{bad:>6}")
    return True


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--requests", type=int, default=5000)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--ensemble", action="store_true", help="ask one of three servers of ours instead of a single one")
    add_cluster(parser)
    parser.add_argument("--verbose", action="store_true", help="print all requests")
    options = parser.parse_args()
    isolate()
    ours = ensemble(cluster=options.cluster) if options.ensemble else [Pasc()]
    if options.ensemble:
        # Debian's server is alone, so it lists no members. monitoring.py compares this node.
        BAD.remove("/zookeeper/config")
    servers = ours + [Debian()]
    with serving(servers):
        sys.exit(not compare(ours[0], servers[-1], options.requests, options.seed, options.verbose))


if __name__ == "__main__":
    main()
