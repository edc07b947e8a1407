#!/usr/bin/env python3
"""Crowds the memory of an ensemble with gaps, watches and unfinished requests, and then fills the tree. Every write must succeed or be
refused, and every member must serve the same tree, also after a crash."""

import contextlib

from client import OPEN, Connection, buffer, number, text
from harness import argument_parser, isolate, serving, verdict, wait_for
from harness.zookeeper import add_cluster, ensemble

NO_NODE, NODE_EXISTS, QUOTA_EXCEEDED = -101, -110, -125


def errors(server, kind, bodies):
    """Sends requests together, and repeats them if the connection breaks."""

    def attempt():
        with contextlib.suppress(OSError), contextlib.closing(Connection(server.port)) as client:
            for body in bodies:
                client.send(kind, body)
            replies = [client.receive() for _ in bodies]
            client.send("close")
            return all(replies) and [reply[2] for reply in replies]

    return wait_for(f"{server.name} to answer", attempt)


def fill(server, prefix, size):
    """Creates nodes until the tree is full, and returns their paths."""
    created = []
    while True:
        paths = [f"/{prefix}{len(created) + i}" for i in range(max(1, 100_000 // size))]
        found = errors(server, "create", [text(path) + buffer(b"x" * size) + OPEN + number(0) for path in paths])
        assert set(found) <= {0, NODE_EXISTS, QUOTA_EXCEEDED}, found
        created += [path for path, error in zip(paths, found, strict=True) if error != QUOTA_EXCEEDED]
        if QUOTA_EXCEEDED in found:
            return created


def leak_watches(server, count):
    client = Connection(server.port, timeout=40_000)
    with contextlib.suppress(OSError):
        for first in range(0, count, 500):
            for i in range(first, first + 500):
                client.send("exists", text(f"/missing/{i:020}") + b"\1")
            client.call("ping")
    return client


def connect_in_a_burst(server):
    """The clients of a failed server come all at once. The port must let them wait, however busy the server is."""
    server.pause()
    clients = [server.connect() for _ in range(500)]
    server.resume()
    for client in clients:
        client.close()


def begin_large_request(server):
    client = server.connect()
    with contextlib.suppress(OSError):
        client.sendall(number(1_000_000) + b"\0" * 200_000)
    return client


def crowd_with_requests(server, count):
    """Begins large requests until the server refuses one for lack of room, and returns their connections."""
    # Requests that arrive together grow in turns and leave gaps, which can fill the state before their bytes do.
    # The node then closes connections itself, and defragments the state.
    server.pause()
    clients = [begin_large_request(server) for _ in range(count)]
    server.resume()

    def is_another_refused():
        clients.append(begin_large_request(server))
        return "requests in progress" in server.log()

    wait_for("a refusal", is_another_refused)
    return clients


def main():
    parser = argument_parser(__doc__)
    add_cluster(parser)
    parser.add_argument("--words", type=int, default=1_000_000, help="the limit `state_words` [default: %(default)s]")
    options = parser.parse_args()
    isolate()
    processes = ["server", "store"] if options.cluster == "external.toml" else ["server"]
    with serving(ensemble([f"process.{it}.limits.state_words={options.words}" for it in processes], options.cluster)) as servers:
        first, second, last = servers
        connect_in_a_burst(last)
        # The first client exceeds the budget at once, and the second one as the tree grows.
        clients = [leak_watches(first, options.words // 25), leak_watches(first, options.words // 100)]
        small = fill(last, "small", 1000)
        assert "its watches take" in first.log() and "R06" not in first.log()
        clients += crowd_with_requests(second, options.words // 20_000)
        deletions = [text(path) + number(-1) for i, path in enumerate(small) if i % 5]
        for start in range(0, len(deletions), 100):
            assert set(errors(second, "delete", deletions[start : start + 100])) <= {0, NO_NODE}
        for client in clients:
            client.close()
        large = fill(last, "large", 20_000)
        assert 20_000 * len(large) > 3 * options.words and any("moving its values together" in it.log() for it in servers)
        for has_crashed in (False, True):
            for server in servers if has_crashed else []:
                server.kill()
                server.start()
            for server in servers:
                assert errors(server, "sync", [text("/")]) == [0]
                assert not any(errors(server, "exists", [text(path) + b"\0" for path in small[::5] + large]))
                assert "diverged" not in server.log() and "damaged" not in server.log()
    verdict(True, f"{len(large)} large nodes took the place of {len(deletions)} small ones")


if __name__ == "__main__":
    main()
