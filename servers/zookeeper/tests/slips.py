#!/usr/bin/env python3
"""An operator's slips with `zoo.cfg`: stale files, rebuilt hosts and the wrong order of starts. Where a server gives advice, the script
follows it word for word. In the end, every member must have the tree."""

import contextlib
import re
import shlex
import subprocess
from pathlib import Path

from client import OPEN, buffer, number, text
from configured import Configured
from harness import PASC, PATIENCE_SECONDS, argument_parser, free_ports, isolate, serving, verdict, wait_for, wait_until_caught_up
from resize import call, restart, shows

NODE_EXISTS = -110


def create(server, path):
    request = text(path) + buffer(b"") + OPEN + number(0)
    wait_for(f"{server.name} to create {path}", lambda: (call(server, "create", request) or [-1])[0] in (0, NODE_EXISTS))


def has(server, path):
    return wait_for("a read", lambda: call(server.wait(), "exists", text(path) + b"\0"))[0] == 0


def logged(server, pattern):
    return wait_for(f"`{pattern}` in the log of {server.name}", lambda: re.search(pattern, server.log()))


@contextlib.contextmanager
def ensemble(size=3, count=3):
    """Yields `count` servers, of which the first `size` form an ensemble, and the lines of all."""
    ports = free_ports()
    servers = [Configured(ports, id, standaloneEnabled="false") for id in range(1, count + 1)]
    lines = [server.line() for server in servers]
    for server in servers:
        server.list(lines[:size])
    with contextlib.ExitStack() as stack:
        for server in servers:
            stack.callback(server.kill)
        stack.enter_context(serving(servers[:size]))
        create(servers[0], "/keep")
        if size > 1:
            wait_until_caught_up(servers[:size])
        yield servers, lines
        for server in servers:
            assert not server.process or has(server, "/keep") and not has(server, "/stray"), f"{server.name} has another tree"


def stale_file():
    """One file changes nothing, until the operator runs the command in the log."""
    with ensemble() as ((first, second, last), lines):
        restart(last, lines[2:])
        command = shlex.split(logged(last, "run `pasc (zookeeper confirm .*)`")[1])
        assert subprocess.run([PASC, *command[:-1], "2"], capture_output=True).returncode == 2
        last.kill()
        create(first, "/without-the-last")
        assert shows(first, lines)
        last.start()
        for _ in range(2):
            subprocess.run([PASC, *command, f"--wait={PATIENCE_SECONDS}s"], check=True)
        first.stop()
        second.stop()
        create(last, "/alone")
        assert shows(last, lines[2:]) and has(last, "/without-the-last")


def rebuilt_host():
    """The others hang while it listens, so it founds a second ensemble. It stops with either file, and the others never do."""
    with ensemble() as ((first, *others), lines):
        first.kill()
        first.wipe()
        for server in others:
            server.pause()
        restart(first, lines[:1])
        create(first, "/stray")
        for server in others:
            server.resume()
        assert first.process.wait(PATIENCE_SECONDS) == 2
        restart(first, lines)
        assert first.process.wait(PATIENCE_SECONDS) == 2
        old, new = logged(first, r"rename (\S+) to (\S+) on this member only, and start it again").groups()
        Path(old).rename(new)
        restart(first, lines)


def standalone_first():
    with ensemble() as ((first, *_), lines):
        first.kill()
        first.wipe()
        del first.keys["standaloneEnabled"]
        restart(first, [])
        create(first, "/stray")
        restart(first, lines)
        names = logged(first, "on this member only: stop the server, move (.*) out of `dataDir` and `dataLogDir`, and start it again")[1]
        first.stop()
        for name in re.findall("`(.*?)`", names):
            first.data.with_name(name).rename(first.directory / f"moved-{name}")
        first.start()


def new_members_first():
    """Two empty servers meet before the one with the data starts. One of them is an observer, which must become ready."""
    with ensemble(size=1) as ((first, second, last), lines):
        first.stop()
        lines[2] = last.line("observer")
        restart(second, lines)
        restart(last, lines)
        logged(second, "has never voted; waiting for replica1")
        restart(first, lines)
        wait_for("the new members", lambda: shows(second.wait(), lines))
        wait_for("the observer to be ready", last.is_ready)


def short_file_at_first_start():
    """Nobody has data yet. A short list neither founds an ensemble nor stops the two servers that agree."""
    with ensemble() as (servers, lines):
        for server in servers:
            server.kill()
            server.wipe()
        first, *others = servers
        for server in others:
            server.start()
        for server in others:
            logged(server, "has never voted; waiting for replica1 to")
        restart(first, lines[:1])
        logged(first, "founds no second one. List all members in its settings, and restart it")
        restart(first, lines[:2])
        assert first.process.wait(PATIENCE_SECONDS) == 2
        restart(first, lines)
        create(first, "/keep")
        wait_for("all members", lambda: shows(first, lines))


def rebuilt_host_with_new_members():
    """A wiped member and two new ones list only each other. They found nothing, and join once all files are complete."""
    with ensemble(count=5) as (servers, lines):
        first, _, rebuilt, *new = servers
        rebuilt.kill()
        rebuilt.wipe()
        for server in [*new, rebuilt]:
            restart(server, lines[2:])
        logged(rebuilt, "founds no second one")
        logged(new[0], "has never voted; waiting for replica3")
        assert not any(server.is_up() for server in [rebuilt, *new])
        for server in [rebuilt, *new, *servers[:2]]:
            restart(server, lines)
        wait_for("all members", lambda: shows(first.wait(), lines))


def bootstrapped_newcomers():
    """Two new members found an ensemble while the one with the data is down. That one stops, and says how to keep its data."""
    with ensemble(size=1) as ((first, *new), lines):
        first.stop()
        for server in new:
            server.options = ["--bootstrap"]
            restart(server, lines)
        create(new[0], "/stray")
        restart(first, lines)
        assert first.process.wait(PATIENCE_SECONDS) == 2
        logged(first, "To keep its data instead, stop those members, rename their directories in the same way, and start all without")
        for server in new:
            server.stop()
            server.options = []
            directory = server.data.with_name("pasc") / f"n{server.id}"
            directory.rename(directory.with_suffix(".old"))
        for server in [first, *new]:
            restart(server, lines)
        wait_for("all members", lambda: shows(first.wait(), lines))


def replaced_leader():
    """Two new members take the place of the leader, which has no address for them. The first is ready before the second starts."""
    with ensemble(count=5) as (servers, lines):
        leader = wait_for("a leader", lambda: next((it for it in servers[:3] if b"Mode: leader" in it.word(b"srvr")), None))
        members = [server for server in servers if server is not leader]
        lines = [server.line() for server in members]
        for server in members:
            restart(server, lines)
            wait_for(f"{server.name} to be ready", server.is_ready)
        wait_for("the new members", lambda: shows(members[0].wait(), lines))
        wait_until_caught_up(members)
        leader.stop()
        create(members[-1], "/afterwards")


def main():
    with_old_members = [stale_file, rebuilt_host, standalone_first, short_file_at_first_start]
    with_new_members = [new_members_first, rebuilt_host_with_new_members, bootstrapped_newcomers, replaced_leader]
    slips = {it.__name__: it for it in with_old_members + with_new_members}
    parser = argument_parser(__doc__)
    parser.add_argument("slips", nargs="*", metavar="SLIP", help=f"from {', '.join(slips)} [default: all]")
    names = parser.parse_args().slips or slips
    isolate()
    for name in names:
        slips[name]()
    verdict(True, "no slip has cost the tree, or the votes of a majority")


if __name__ == "__main__":
    main()
