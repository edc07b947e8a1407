"""Copies all nodes of a ZooKeeper server into another one, such as this example.

    python3 import.py /var/lib/zookeeper 127.0.0.1:2181

To replace a ZooKeeper server with all its stats and sessions, use `pasc serve zookeeper --config zoo.cfg` instead. This script
writes as a client, so it can also add nodes to an existing tree. Restart the clients of the old server afterwards.

It reads the data directory of a ZooKeeper 3.8 server: the latest valid snapshot, and the transactions after it. Stop the
server first. For an ensemble, stop all servers, and use the directory with the highest zxid; --dry-run prints the zxid.

The import keeps data, access lists, containers, times to live, quotas, and the numbers of sequential nodes. It does not keep
zxids, times and versions. It skips ephemeral nodes, because their sessions have ended. Let clients connect only after the
import has finished: until then, everyone can access nodes that have children.

The script is a single file, so you can copy it to the machine that has the data.
"""

import argparse
import gzip
import os
import socket
import struct
import sys
import zlib
from dataclasses import dataclass


class Kind:
    """Requests and transactions, with ZooKeeper's numbers."""

    CREATE, DELETE, EXISTS, SET_DATA, SET_ACL, CHECK, MULTI, CREATE2, RECONFIG = 1, 2, 3, 5, 7, 13, 14, 15, 16
    CREATE_CONTAINER, DELETE_CONTAINER, CREATE_TTL = 19, 20, 21
    AUTH, CREATE_SESSION, CLOSE_SESSION, ERROR = 100, -10, -11, -1


NO_NODE, INVALID_ACL = -101, -114
ERRORS = {
    -6: "the server does not support nodes of this kind",
    -8: "the server does not support nodes of this kind, or this path",
    NO_NODE: "the parent does not exist",
    -102: "access denied; see --auth",
    -110: "the node exists already",
    INVALID_ACL: "the server does not support this access list; see --open",
    -115: "wrong credentials",
}
EVERYONE = [(31, "world", "anyone")]
QUOTA = "/zookeeper/quota"
BUILT_IN = ["/", "/zookeeper", QUOTA]
CONTAINER = -1 << 63

# How much to send at once
OPERATIONS = 500
BYTES = 400_000


class Problem(Exception):
    """Why the import failed."""


# Reading the files of a server


@dataclass(slots=True)
class Node:
    """`owner` is a session, or marks a special kind of node. `created` counts the children that the node ever had."""

    data: bytes | None
    acl: list
    owner: int = 0
    created: int = 0

    def ttl(self):
        """The time to live in milliseconds, or 0."""
        return self.owner & 0xFF_FFFF_FFFF if self.owner >> 56 == -1 else 0

    def is_ephemeral(self):
        return self.owner not in (0, CONTAINER) and not self.ttl()

    def is_plain(self):
        return self.data == b"" and self.acl == EVERYONE and self.owner == 0


class Reader:
    """Parses records."""

    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, form):
        values = struct.unpack_from(">" + form, self.data, self.at)
        self.at += struct.calcsize(">" + form)
        return values if len(values) > 1 else values[0]

    def buffer(self):
        length = self.take("i")
        if length < 0:
            return None
        self.at += length
        if self.at > len(self.data):
            raise Problem("a field is too long")
        return self.data[self.at - length : self.at]

    def text(self):
        return (self.buffer() or b"").decode()

    def path(self):
        """A path. That of the root is empty here."""
        return self.text().rstrip("/")

    def acl(self):
        return [(self.take("i"), self.text(), self.text()) for _ in range(self.take("i"))] or EVERYONE


class Tree:
    """The nodes of a server, up to the transaction `zxid`."""

    def __init__(self):
        self.nodes, self.sessions, self.zxid = {}, set(), 0

    def read_snapshot(self, path):
        if path.endswith(".snappy"):
            raise Problem("snappy is not supported; set `zookeeper.snapshot.compression.method=gz`, and restart ZooKeeper once")
        with (gzip.open if path.endswith(".gz") else open)(path, "rb") as file:
            reader = Reader(file.read())
        if reader.take("4siq")[0] != b"ZKSN":
            raise Problem("this is not a snapshot")
        self.sessions = {reader.take("qi")[0] for _ in range(reader.take("i"))}
        lists = {reader.take("q"): reader.acl() for _ in range(reader.take("i"))}
        while (name := reader.text()) != "/":
            data, acl = reader.buffer(), reader.take("q")
            *_, created, _, owner, _ = reader.take("qqqqiiiqq")
            self.nodes[name] = Node(data, lists.get(acl, EVERYONE), owner, created)
        if zlib.adler32(reader.data[: reader.at]) != reader.take("q"):
            raise Problem("the checksum is wrong")
        self.zxid = zxid_of(path)

    def read_log(self, path):
        for transaction in transactions(path):
            reader = Reader(transaction)
            session, _, zxid, _, kind = reader.take("qiqqi")
            if zxid <= self.zxid:
                continue
            # The upper half of a zxid is higher after each election, and the lower half starts over.
            if zxid != self.zxid + 1 and zxid & 0xFFFF_FFFF != 1:
                raise Problem(f"{path}: the transactions between 0x{self.zxid:x} and 0x{zxid:x} are missing")
            self.execute(kind, reader, session)
            self.zxid = zxid

    def execute(self, kind, reader, session):
        """Applies a transaction. Its nodes may be missing, since a snapshot can contain some later changes already.
        These follow in the log, so the tree is right in the end."""
        match kind:
            case Kind.CREATE | Kind.CREATE2 | Kind.CREATE_CONTAINER | Kind.CREATE_TTL:
                self.create(kind, reader, session)
            case Kind.DELETE | Kind.DELETE_CONTAINER:
                self.nodes.pop(reader.path(), None)
            case Kind.SET_DATA | Kind.RECONFIG:
                if node := self.nodes.get(reader.path()):
                    node.data = reader.buffer()
            case Kind.SET_ACL:
                if node := self.nodes.get(reader.path()):
                    node.acl = reader.acl()
            case Kind.MULTI:
                parts = [(reader.take("i"), reader.buffer()) for _ in range(reader.take("i"))]
                if all(kind != Kind.ERROR for kind, _ in parts):
                    for kind, body in parts:
                        self.execute(kind, Reader(body), session)
            case Kind.CREATE_SESSION:
                self.sessions.add(session)
            case Kind.CLOSE_SESSION:
                self.sessions.discard(session)
            case Kind.CHECK | Kind.ERROR:
                pass
            case _:
                raise Problem(f"transaction 0x{self.zxid + 1:x} has the unknown type {kind}")

    def create(self, kind, reader, session):
        path, data, acl, owner = reader.path(), reader.buffer(), reader.acl(), 0
        if kind == Kind.CREATE_CONTAINER:
            owner = CONTAINER
        elif kind != Kind.CREATE_TTL and reader.take("?"):
            owner = session
        created = reader.take("i")
        if kind == Kind.CREATE_TTL:
            owner = (-1 << 56) + reader.take("q")
        self.nodes[path] = Node(data, acl, owner)
        if parent := self.nodes.get(parent_of(path)):
            parent.created = max(parent.created, created)


def transactions(path):
    """The transactions in a log. After a crash, the last one can be incomplete. No client was told that it succeeded."""
    with open(path, "rb") as file:
        data = file.read()
    if data[:4] not in (b"ZKLG", bytes(4)):
        raise Problem(f"{path}: this is not a transaction log")
    at = 16
    while length := length_at(data, at):
        if not is_valid(data, at, length):
            raise Problem(f"{path}: damaged at byte {at}")
        yield data[at + 12 : at + 12 + length]
        at += length + 13
    # If another transaction follows, this one is not incomplete, but damaged.
    if any(is_valid(data, later, length_at(data, later)) for later in range(at + 1, len(data.rstrip(b"\0")))):
        raise Problem(f"{path}: damaged at byte {at}")


def length_at(data, at):
    """The length of the transaction at this place, or 0 if there is no complete one."""
    length = int.from_bytes(data[at + 8 : at + 12], signed=True)
    return length if length > 0 and data[at + 12 + length : at + 13 + length] == b"B" else 0


def is_valid(data, at, length):
    return length > 0 and zlib.adler32(data[at + 12 : at + 12 + length]) == int.from_bytes(data[at : at + 8])


def load(directory, log_directory, salvage):
    """The nodes in the data directory of a server."""
    tree = None
    for path in reversed(files(directory, "snapshot")):
        try:
            tree = Tree()
            tree.read_snapshot(path)
            break
        except (Problem, OSError, EOFError, ValueError, struct.error, zlib.error) as problem:
            print(f"warning: skipped {path}: {problem}", file=sys.stderr)
            tree = None
    if not tree:
        raise Problem(f"{directory} has no valid snapshot")
    logs = files(log_directory, "log")
    # The last log that begins before the end of the snapshot can have later transactions, too.
    first = max((i for i, path in enumerate(logs) if zxid_of(path) <= tree.zxid + 1), default=0)
    try:
        for path in logs[first:]:
            tree.read_log(path)
    except Problem as problem:
        if not salvage:
            raise Problem(f"{problem}; to import what comes before, add --salvage") from None
        print(f"warning: {problem}; skipped all later transactions", file=sys.stderr)
    return tree


def files(directory, kind):
    """The snapshots or logs in a data directory, the oldest first."""
    inner = os.path.join(directory, "version-2")
    directory = inner if os.path.isdir(inner) else directory
    return sorted((os.path.join(directory, name) for name in os.listdir(directory) if name.startswith(f"{kind}.")), key=zxid_of)


def zxid_of(path):
    return int(os.path.basename(path).split(".")[1], 16)


def parent_of(path):
    return path.rpartition("/")[0]


# Writing to a server


def pack(form, *values):
    return struct.pack(">" + form, *values)


def buffer(data):
    return pack("i", -1) if data is None else pack("i", len(data)) + data


def text(string):
    return buffer(string.encode())


def acl(entries):
    return pack("i", len(entries)) + b"".join(pack("i", permissions) + text(scheme) + text(id) for permissions, scheme, id in entries)


class Server:
    """A connection to a server."""

    def __init__(self, address, credentials):
        host, _, port = address.rpartition(":")
        self.socket = socket.create_connection((host.strip("[]"), int(port)), timeout=60)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.socket.makefile("rb")
        self.socket.sendall(buffer(pack("iqiq", 0, 0, 30_000, 0) + buffer(b"\0" * 16) + b"\0"))
        self.read()
        for secret in credentials:
            ((error, _),) = self.ask(Kind.AUTH, [pack("i", 0) + text("digest") + text(secret)])
            check("--auth", error)

    def read(self):
        length = self.file.read(4)
        if len(length) < 4:
            raise Problem("the server has closed the connection")
        return self.file.read(int.from_bytes(length))

    def ask(self, kind, bodies):
        """Sends requests of one kind. Returns the error and the body of each reply."""
        replies = []
        for start in range(0, len(bodies), OPERATIONS):
            some = bodies[start : start + OPERATIONS]
            xid = -4 if kind == Kind.AUTH else 1
            self.socket.sendall(b"".join(buffer(pack("ii", xid, kind) + body) for body in some))
            packets = [self.read() for _ in some]
            replies += [(int.from_bytes(packet[12:16], signed=True), packet[16:]) for packet in packets]
        return replies

    def write(self, operations):
        """Executes all of these operations or none. Returns the first that fails, and its error."""
        if len(operations) == 1:
            # A node can be so large that it fits into a plain request, but not into one for several operations.
            ((_, kind, body),) = operations
            return 0, self.ask(kind, [body])[0][0]
        parts = [pack("i?i", kind, False, -1) + body for _, kind, body in operations]
        ((error, body),) = self.ask(Kind.MULTI, [b"".join(parts) + pack("i?i", -1, True, -1)])
        if error == 0 and int.from_bytes(body[:4], signed=True) == Kind.ERROR:
            errors = [int.from_bytes(body[at : at + 4], signed=True) for at in range(9, 13 * len(operations), 13)]
            return next((i, error) for i, error in enumerate(errors) if error)
        return 0, error


class Batch:
    """Collects operations, so that many of them go in one request."""

    def __init__(self, server):
        self.server, self.operations, self.size = server, [], 0

    def add(self, path, kind, body):
        if self.size + len(body) > BYTES or len(self.operations) == OPERATIONS:
            self.finish()
        self.operations.append((path, kind, body))
        self.size += len(body)

    def finish(self):
        if self.operations:
            i, error = self.server.write(self.operations)
            check(self.operations[i][0], error)
        self.operations, self.size = [], 0


def check(path, error):
    if error:
        raise Problem(f"{path}: {ERRORS.get(error, f'error {error}')}")


def creation(path, node, entries):
    """The request that creates a node."""
    body = text(path) + buffer(node.data) + acl(entries)
    if node.owner == CONTAINER:
        return Kind.CREATE_CONTAINER, body + pack("i", 4)
    if node.ttl():
        return Kind.CREATE_TTL, body + pack("iq", 5, node.ttl())
    return Kind.CREATE, body + pack("i", 0)


def plan(tree, root):
    """The nodes to write, parents first, and those of them that may exist already."""
    nodes, shared = {}, {root, *BUILT_IN}
    for path, node in tree.nodes.items():
        if node.is_ephemeral() or path == "/zookeeper/config" or (root and path in BUILT_IN):
            continue
        if path.startswith(QUOTA + "/"):
            path = QUOTA + root + path.removeprefix(QUOTA)
        elif path != "/zookeeper" and not path.startswith("/zookeeper/"):
            path = root + path or "/"
        nodes[path] = node
    for path in list(nodes):
        while (path := parent_of(path)) and path not in nodes:
            nodes[path] = Node(b"", EVERYONE)
            shared.add(path)
    return dict(sorted(nodes.items())), {path for path in shared if path in nodes and nodes[path].is_plain()}


def find_existing(server, nodes):
    """The nodes that the server has already. Only looks below nodes that exist."""
    existing, asked, below = {"/"}, ["/"], {}
    for path in nodes:
        below.setdefault(parent_of(path) or "/", []).append(path)
    while asked := [child for path in asked for child in below.get(path, []) if child != "/"]:
        replies = server.ask(Kind.EXISTS, [text(path) + b"\0" for path in asked])
        asked = [path for path, (error, _) in zip(asked, replies) if error != NO_NODE]
        existing.update(asked)
    return existing


def check_support(server, nodes):
    """Checks whether the server supports all access lists and kinds of nodes. The second operation always fails, so nothing
    changes."""
    samples = {(str(node.acl), node.owner != 0 and node.ttl() == 0, node.ttl() != 0): (path, node) for path, node in nodes.items()}
    for path, node in samples.values():
        kind, body = creation("/import", Node(b"", node.acl, node.owner), node.acl)
        fails = text("/") + pack("i", 0x7FFF_FFFE)
        i, error = server.write([(path, kind, body), (path, Kind.CHECK, fails)])
        if i == 0 and error in (-6, -8, INVALID_ACL):
            check(path, error)


def write(server, nodes, existing, unchanged, skips_numbers):
    """Writes all nodes. Access lists of nodes that have or had children come last, so they block no other writes."""
    parents = {parent_of(path) or "/" for path in nodes if path != "/"}
    late = []
    batch = Batch(server)
    for path, node in nodes.items():
        if path in unchanged:
            continue
        if path in existing:
            batch.add(path, Kind.SET_DATA, text(path) + buffer(node.data) + pack("i", -1))
            late.append(path)
            continue
        is_late = node.acl != EVERYONE and (path in parents or node.created > 0)
        batch.add(path, *creation(path, node, EVERYONE if is_late else node.acl))
        if is_late:
            late.append(path)
    batch.finish()
    if not skips_numbers:
        count_on(server, {path: node.created for path, node in nodes.items() if node.created})
    replies = server.ask(Kind.SET_ACL, [text(path) + acl(nodes[path].acl) + pack("i", -1) for path in late])
    for path, (error, _) in zip(late, replies):
        check(path, error)


def count_on(server, created):
    """A sequential node is numbered by how many children its parent ever had. Creates and deletes nodes until these counts
    are as before. Otherwise, new nodes could get the names of earlier ones."""
    missing = {}
    for path, (error, stat) in zip(created, server.ask(Kind.EXISTS, [text(path) + b"\0" for path in created])):
        check(path, error)
        # ZooKeeper counts created and deleted children together.
        cversion, children = struct.unpack(">36xi16xi8x", stat)
        missing[path] = max(0, created[path] - (cversion + children) // 2)
    if (total := sum(missing.values())) > 100_000:
        print(f"creating and deleting {total} nodes to continue the numbers of sequential nodes; see --skip-numbers", file=sys.stderr)
    batch = Batch(server)
    for path, count in missing.items():
        child = text(f"{path.rstrip('/')}/import")
        for _ in range(count):
            batch.add(path, Kind.CREATE, child + buffer(b"") + acl(EVERYONE) + pack("i", 0))
            batch.add(path, Kind.DELETE, child + pack("i", -1))
    batch.finish()


def run(options):
    tree = load(options.directory, options.logs or options.directory, options.salvage)
    if options.open:
        for node in tree.nodes.values():
            node.acl = EVERYONE
    nodes, shared = plan(tree, options.root.rstrip("/"))
    server = Server(options.server, options.auth)
    existing = find_existing(server, nodes)
    unchanged = existing & shared
    conflicts = [path for path in nodes if path in existing - unchanged and path not in BUILT_IN]
    if conflicts and not options.overwrite:
        raise Problem(f"{len(conflicts)} nodes exist already, such as {conflicts[0]}; to overwrite them, add --overwrite")
    check_support(server, nodes)
    if not options.dry_run:
        write(server, nodes, existing, unchanged, options.skip_numbers)
    server.ask(Kind.CLOSE_SESSION, [b""])
    written = [node for path, node in nodes.items() if path not in unchanged]
    ephemerals = sum(node.is_ephemeral() and node.owner in tree.sessions for node in tree.nodes.values())
    print(f"{'would import' if options.dry_run else 'imported'} {len(written)} nodes up to zxid 0x{tree.zxid:x}")
    print(f"    containers: {sum(node.owner == CONTAINER for node in written)}")
    print(f"    nodes with a time to live: {sum(node.ttl() > 0 for node in written)}")
    print(f"    ephemeral nodes, skipped: {ephemerals}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("directory", help="the `dataDir` of the old server")
    parser.add_argument("server", help="address and port of the new server")
    parser.add_argument("--logs", metavar="DIRECTORY", help="the `dataLogDir` of the old server, if it has one")
    parser.add_argument("--root", metavar="PATH", default="", help="put everything below this node")
    parser.add_argument("--auth", metavar="USER:PASSWORD", action="append", default=[], help="credentials for the new server")
    parser.add_argument("--open", action="store_true", help="give everyone access to all nodes, instead of copying access lists")
    parser.add_argument("--overwrite", action="store_true", help="replace data and access lists of nodes that exist already")
    parser.add_argument("--skip-numbers", action="store_true", help="do not continue the numbers of sequential nodes, which is faster")
    parser.add_argument("--salvage", action="store_true", help="if a log is damaged, import what comes before")
    parser.add_argument("--dry-run", action="store_true", help="check everything, but write nothing")
    try:
        run(parser.parse_args())
    except (Problem, OSError) as problem:
        sys.exit(f"error: {problem}")


if __name__ == "__main__":
    main()
