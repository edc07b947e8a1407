#!/usr/bin/env python3
"""Closes each file descriptor of a service's member in turn, as a flipped argument of `close` would.

The member may restart or exit, but must not stay up with a dead port, lose a write, or send an answer to another caller."""

import contextlib
import socket
import subprocess
from pathlib import Path

from harness import argument_parser, isolate, serving, verdict, wait_for
from harness.entries import members

# A symbolic link names the descriptor, because reading one opens nothing.
CLOSER = r"""
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

static void *watch(void *unused) {
    for (;; usleep(20000)) {
        char number[16] = "";
        if (readlink("close", number, sizeof number - 1) > 0 && unlink("close") == 0) close(atoi(number));
    }
}

__attribute__((constructor)) static void begin(void) {
    sigset_t all, before;
    pthread_t thread;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pthread_create(&thread, NULL, watch, NULL);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}
"""


def serves(member, metrics_port, key):
    """Whether a write and both probes get an answer. Starts the member again if it has exited."""
    if member.process.poll() is not None:
        member.start()
    fill = f'{{"first": {key}, "count": 1, "length": 1}}'
    requests = [(metrics_port, "/ready"), (member.node_port, "/ready"), (member.port, "/Fill", fill)]
    return all(member.request(*request)[0] == 200 for request in requests)


def close(member, number):
    order = member.directory / "close"
    order.symlink_to(str(number))
    wait_for("the fault", lambda: not order.is_symlink() or member.process.poll() is not None)
    order.unlink(missing_ok=True)


def descriptor_of(member, client):
    """The member's descriptor for a client's connection, once it has read all that the client has sent."""
    ends = [f"0100007F:{port:04X}" for port in (member.port, client.getsockname()[1])]
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()]
    names = [f"socket:[{row[9]}]" for row in rows if row[1:3] == ends and row[4].endswith(":00000000")]
    for path in Path(f"/proc/{member.pid}/fd").iterdir():
        with contextlib.suppress(OSError):
            if str(path.readlink()) in names:
                return int(path.name)
    return None


def misdelivered(member, peers):
    """Closes the connection of a call that waits for a majority. Returns what the next callers get without having sent anything."""
    address = ("127.0.0.1", member.port)
    for peer in peers:
        peer.pause()
    with contextlib.ExitStack() as stack:
        caller = stack.enter_context(socket.create_connection(address))
        caller.sendall(b'POST /Note HTTP/1.1\r\nHost: localhost\r\nContent-Length: 12\r\n\r\n{"line": ""}')
        close(member, wait_for("the call", lambda: descriptor_of(member, caller)))
        others, received = [], b""
        # The system hands out the lowest free number, so one of these gets the closed one.
        with contextlib.suppress(ConnectionError):
            others.extend(stack.enter_context(socket.create_connection(address)) for _ in range(8))
        for peer in peers:
            peer.resume()
        # The member closes silent connections after 10 s.
        for other in others:
            with contextlib.suppress(ConnectionError):
                received += other.recv(4096)
        return received


def main():
    argument_parser(__doc__).parse_args()
    isolate()
    cluster = members(3)
    member, metrics_port = cluster[0], cluster[0].port + 1
    library = member.directory / "closer.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-o", library, "-"], input=CLOSER, text=True, check=True)
    # With the usual limit, the tenth restart would make the member unready on purpose.
    member.flags += [f"--metrics=127.0.0.1:{metrics_port}", "--set=nodes.max_faults=0"]
    member.environment["LD_PRELOAD"] = str(library)
    with serving(cluster):
        numbers = sorted({int(path.name) for path in Path(f"/proc/{member.pid}/fd").iterdir()} - {0, 1, 2})
        writes = 0
        for number in numbers:
            close(member, number)
            # An `accept` that is already waiting keeps its socket open for one more connection.
            for _ in range(3):
                wait_for(f"answers after closing {number}", lambda key=writes: serves(member, metrics_port, key))
                writes += 1
        stray = misdelivered(member, cluster[1:])
        assert not stray, f"a caller has got the answer to another: {stray}"
        wait_for("answers after closing a connection", lambda: serves(member, metrics_port, 0))
        kept = cluster[1].count()
        restarts = member.log().count("corruption detected")
    verdict(kept == writes and restarts > 0, f"{len(numbers)} descriptors closed, {restarts} restarts, {kept} of {writes} writes kept")


if __name__ == "__main__":
    main()
