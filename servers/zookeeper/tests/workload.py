"""A light load of kazoo clients that write and take locks, and the checks on what they saw.

The safety checks use only the order of requests and replies, so a slow machine cannot make them fail."""

import contextlib
import itertools
import logging
import random
import socket
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss, NoNodeError, SessionExpiredError, SessionMovedError
from kazoo.handlers.threading import KazooTimeoutError, SequentialThreadingHandler

from harness import wait_for

# After these, a request may or may not have been executed.
INTERRUPTIONS = (ConnectionLoss, SessionExpiredError, SessionMovedError, KazooTimeoutError)
LONG_SESSION_SECONDS = 30
SHARED = "/shared"


class SplittingSocket(socket.socket):
    """Cuts half of all sends at a random byte, often within the header. kazoo then sends the rest."""

    def send(self, data):
        if self.chance.random() < 0.5:
            return super().send(data)
        sent = super().send(data[: self.chance.randint(1, self.chance.choice([8, len(data)]))])
        time.sleep(0.001)
        return sent


class SplittingHandler(SequentialThreadingHandler):
    def __init__(self, seed):
        super().__init__()
        self.chance = random.Random(seed)

    def create_connection(self, *arguments, **options):
        connection = SplittingSocket(fileno=super().create_connection(*arguments, **options).detach())
        connection.chance = self.chance
        return connection


def kazoo(servers, session_seconds=LONG_SESSION_SECONDS, handler=None):
    hosts = ",".join(server.address for server in servers)
    return KazooClient(hosts, session_seconds, handler=handler, connection_retry={"max_tries": -1, "max_delay": 0.3})


class Worker(threading.Thread):
    """A client that repeats `step`, and takes a new session if it loses its own."""

    def __init__(self, name, client, pause_seconds):
        super().__init__(name=name, daemon=True)
        self.client, self.pause_seconds = client, pause_seconds
        self.sessions = set()
        self.done = threading.Event()

    def run(self):
        self.client.start_async()
        while not self.done.wait(self.pause_seconds):
            if identity := self.client.client_id:
                self.sessions.add(identity[0])
                with contextlib.suppress(*INTERRUPTIONS):
                    self.step(identity[0])


class Writer(Worker):
    """Creates nodes of its own, and writes and reads a shared one."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.tried, self.acknowledged = set(), set()
        self.writes = []  # of the shared node: version, start, end and data
        self.reads = []  # version and data
        self.seen = {}  # by session: the latest version that it has written or read
        self.spans = []  # start and end of every acknowledged write

    def step(self, session):
        name = f"{self.name}-{len(self.tried)}"
        self.tried.add(name)
        start = time.monotonic()
        self.client.create(f"/nodes/{name}", content(name))
        self.acknowledged.add(name)
        self.spans.append((start, time.monotonic()))
        data, stat = self.client.get(SHARED, watch=lambda _: None)
        self.reads.append((stat.version, data))
        if (self.client.client_id or [None])[0] == session:
            assert stat.version >= self.seen.get(session, 0), f"read version {stat.version} after {self.seen[session]}"
            self.seen[session] = stat.version
        start = time.monotonic()
        self.seen[session] = self.client.set(SHARED, name.encode()).version
        self.writes.append((self.seen[session], start, time.monotonic(), name.encode()))
        self.spans.append((start, time.monotonic()))
        # Callbacks run later in another thread, but kazoo forgets a watch as soon as its event arrives.
        assert not self.client._data_watchers.get(SHARED), "a write was answered before the watch fired"

    def has_written_since(self, moment):
        assert self.is_alive(), f"the client {self.name} failed"
        return bool(self.spans) and self.spans[-1][0] > moment


def check_history(writers):
    """Versions give the order of writes. It has to agree with real time, and with what was read."""
    writes = sorted(write for writer in writers for write in writer.writes)
    written = {version: data for version, _, _, data in writes}
    assert len(written) == len(writes), "two writes have the same version"
    starts = itertools.accumulate((start for _, start, _, _ in writes), max)
    assert all(end > start for (_, _, end, _), start in zip(writes, starts, strict=True)), "a write was ordered after one that began later"
    for version, data in (read for writer in writers for read in writer.reads):
        assert written.setdefault(version, data) == data, f"version {version} has two values"
    assert len(set(written.values())) == len(written), "a write happened twice"


def content(name):
    """A few values are large enough to cross the links between nodes in several pieces."""
    return name.encode() * (10_000 if name.endswith("250") else 1)


class Locker(Worker):
    """Follows ZooKeeper's lock recipe: the lock belongs to the owner of the first ephemeral sequential child."""

    def __init__(self, name, client, path, keeps_lock):
        super().__init__(name, client, 0.2)
        self.path, self.keeps_lock = path, keeps_lock
        self.holds = {}  # by child: when the first confirmation arrived, and when the last one was requested
        self.released = set()

    def step(self, session):
        prefix, start = f"{self.name}-{session:x}-", time.monotonic()
        queue = sorted(self.client.get_children(self.path), key=sequence_number)
        if (self.client.client_id or [None])[0] != session:
            return
        own = [child for child in queue if child.startswith(f"{self.name}-")]
        if not own:
            self.client.create(f"{self.path}/{prefix}", ephemeral=True, sequence=True)
        elif own[0] in self.released or not own[0].startswith(prefix):
            with contextlib.suppress(NoNodeError):
                self.client.delete(f"{self.path}/{own[0]}")
        elif own[0] == queue[0]:
            self.holds.setdefault(own[0], [time.monotonic(), start])[1] = start
            if not self.keeps_lock:
                self.released.add(own[0])


def sequence_number(child):
    return int(child[-10:])


def check_lock(path, holds):
    """Once a client has the lock, no server may tell an earlier holder that it still has it."""
    for earlier, later in itertools.combinations(sorted(holds, key=sequence_number), 2):
        overlap = holds[earlier][1] - holds[later][0]
        assert sequence_number(earlier) != sequence_number(later), f"{path} was given to both {earlier} and {later}"
        assert overlap <= 0, f"{path} had two holders for {overlap:.1f} s: {earlier} and {later}"


def has_ephemeral_nodes(client):
    paths = [f"/{name}" for name in client.get_children("/")]
    stats = {path: client.exists(path) for path in paths}
    return any(stat is None or stat.ephemeralOwner or (path.startswith("/lock") and stat.numChildren) for path, stat in stats.items())


def tree(client):
    """The data and stat of every node, by path."""
    nodes, paths = {}, ["/"]
    while paths:
        batch, paths = paths[:200], paths[200:]
        for path, reply in [(path, client.get_async(path)) for path in batch]:
            _, stat = nodes[path] = reply.get(timeout=LONG_SESSION_SECONDS)
            if stat.numChildren:
                paths += [f"{path.rstrip('/')}/{child}" for child in client.get_children(path)]
    return nodes


class Workload:
    """Each server has a writer, and a client that holds a lock while a client of the next server waits for it.

    One more writer moves between the servers. All of them split their requests at random."""

    def __init__(self, servers, patience, seed=1, pause_seconds=0.2, session_seconds=LONG_SESSION_SECONDS, lock_session_seconds=None):
        logging.getLogger("kazoo").setLevel(logging.CRITICAL)
        self.servers, self.patience = servers, patience
        chance = random.Random(seed)

        def client(hosts, seconds=None):
            return kazoo(hosts, seconds or session_seconds, SplittingHandler(chance.random()))

        self.writer_of = {server: Writer(server.name, client([server]), pause_seconds) for server in servers}
        self.writers = [*self.writer_of.values(), Writer("roaming", client(servers), pause_seconds)]
        self.locks = {}
        for server, neighbour in itertools.pairwise(servers + servers[:1]):
            path = f"/lock-{server.name}"
            self.locks[path] = (
                Locker("holder", client([server], lock_session_seconds), path, keeps_lock=True),
                Locker("rival", client([neighbour]), path, keeps_lock=False),
            )
        self.workers = [*self.writers, *itertools.chain(*self.locks.values())]

    def start(self):
        self.ask(self.servers[0], lambda client: [client.ensure_path(path) for path in [SHARED, "/nodes", *self.locks]])
        for worker in self.workers:
            worker.start()
        self.wait_for_writes(self.servers)
        self.wait_for_locks()
        return self

    def ask(self, server, question):
        """Calls `question` with a new client of a server that has caught up."""
        deadline = time.monotonic() + self.patience
        while time.monotonic() < deadline:
            client = kazoo([server])
            # Stopping the client interrupts a request that would never be answered.
            watchdog = threading.Timer(self.patience + 120, client.stop)
            watchdog.start()
            try:
                with contextlib.suppress(*INTERRUPTIONS):
                    client.start(self.patience)
                    client.sync_async("/").get(timeout=self.patience)
                    return question(client)
            finally:
                watchdog.cancel()
                client.stop()
                client.close()
        raise TimeoutError(f"{server.name} did not serve a new client within {self.patience} s")

    def wait_for_writes(self, servers):
        """Waits until each of these servers is ready and has acknowledged a new write. Returns how long that took."""
        start = time.monotonic()
        waiting = list(servers)
        while waiting := [one for one in waiting if not (one.is_ready() and self.writer_of[one].has_written_since(start))]:
            if time.monotonic() > start + self.patience:
                self.check_locks()
                states = [f"{one.name} ({'ready' if one.is_ready() else 'not ready'})" for one in waiting]
                raise TimeoutError(f"no service from {', '.join(states)} for {self.patience} s")
            time.sleep(0.1)
        return time.monotonic() - start

    def wait_for_locks(self):
        """Waits until every server's client holds its lock, so that the next fault puts a lock at risk."""
        start = time.monotonic()

        def are_held():
            return all(any(last > start for _, last in holder.holds.copy().values()) for holder, _ in self.locks.values())

        wait_for("clients to get their locks", are_held, self.patience + LONG_SESSION_SECONDS)

    def check_locks(self):
        for path, (holder, rival) in self.locks.items():
            check_lock(path, holder.holds | rival.holds)

    def check(self):
        """The checks that can run under load."""
        assert all(worker.is_alive() for worker in self.workers), "a client failed"
        self.check_locks()
        self.check_writes()

    def check_writes(self):
        acknowledged = set().union(*(writer.acknowledged for writer in self.writers))
        for server in self.servers:
            found = set(self.ask(server, lambda client: client.get_children("/nodes")))
            lost, invented = acknowledged - found, found.difference(*(writer.tried for writer in self.writers))
            assert not lost, f"{server.name} lost {len(lost)} acknowledged writes, such as {min(lost)}"
            assert not invented, f"{server.name} invented {len(invented)} nodes, such as {min(invented)}"

    def check_sessions(self):
        losers = [worker.name for worker in self.workers if len(worker.sessions) > 1]
        assert not losers, f"these clients lost their sessions: {', '.join(losers)}"

    def check_trees(self):
        first, *others = [self.ask(server, tree) for server in self.servers]
        for server, other in zip(self.servers[1:], others, strict=True):
            differing = sorted({path for path, _ in first.items() ^ other.items()})
            assert not differing, f"the trees of {self.servers[0].name} and {server.name} differ at {differing[:5]}"
        for writer in self.writers:
            assert all(first[f"/nodes/{name}"][0] == content(name) for name in writer.acknowledged), "a node has wrong data"
            assert all(version <= first[SHARED][1].version for version, *_ in writer.writes), f"{SHARED} lost a write"

    def finish(self):
        """Stops the load, runs all checks and returns a summary."""
        self.check()
        for worker in self.workers:
            worker.done.set()
        for worker in self.workers:
            worker.join(self.patience)
            assert not worker.is_alive(), f"the client {worker.name} gets no answer"
            worker.client.stop()
            worker.client.close()
        # The trees keep changing until then.
        seconds = self.patience + LONG_SESSION_SECONDS
        wait_for("all sessions to end", lambda: not self.ask(self.servers[0], has_ephemeral_nodes), seconds)
        self.check_locks()
        self.check_writes()
        check_history(self.writers)
        self.check_trees()
        writes = sum(len(writer.spans) for writer in self.writers)
        holds = sum(len(locker.holds) for lockers in self.locks.values() for locker in lockers)
        return f"{writes:,} writes, none lost; {holds} lock acquisitions, never two holders; equal trees"
