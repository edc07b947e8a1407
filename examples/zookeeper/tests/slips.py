#!/usr/bin/env python3
"""An operator's slips with `zoo.cfg`: stale files, rebuilt hosts and the wrong order of starts. Where a server gives advice, the script
follows it word for word. In the end, every member must have the tree."""

import contextlib
import re
import shlex
import subprocess
import urllib.request
from pathlib import Path

from client import OPEN, buffer, number, text
from configured import Configured
from harness import PASC, PATIENCE_SECONDS, argument_parser, free_ports, isolate, serving, verdict, wait_for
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
def ensemble(size=3):
    """Yields three servers, of which the first `size` form an ensemble, and the lines of all."""
    ports = free_ports()
    servers = [Configured(ports, id, standaloneEnabled="false") for id in (1, 2, 3)]
    lines = [server.line() for server in servers]
    for server in servers:
        server.list(lines[:size])
    with contextlib.ExitStack() as stack:
        for server in servers:
            stack.callback(server.kill)
        stack.enter_context(serving(servers[:size]))
        create(servers[0], "/keep")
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
        wait_for("the observer to be ready", lambda: is_ready(last))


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


def is_ready(server):
    with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{server.host}:{server.port + 1}/ready", timeout=5):
        return True


def main():
    slips = {it.__name__: it for it in (stale_file, rebuilt_host, standalone_first, new_members_first, short_file_at_first_start)}
    parser = argument_parser(__doc__)
    parser.add_argument("slips", nargs="*", metavar="SLIP", help=f"from {', '.join(slips)} [default: all]")
    names = parser.parse_args().slips or slips
    isolate()
    for name in names:
        slips[name]()
    verdict(True, "no slip has cost the tree, or the votes of a majority")


if __name__ == "__main__":
    main()
