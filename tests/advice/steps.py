"""What an operator does: read a message, run a command, and look at the data."""

import contextlib
import re
import subprocess

from harness import PASC, PATIENCE_SECONDS, serving, wait_for, wait_until_caught_up
from harness.served import service

CLUSTER = "data/cluster.toml"
NOTES = """
message Add   { note: text }
message Show  {}
message Notes { notes: list<text> }
state { notes: list<text> }
on Add(m) { notes.push(m.note) }
on Show { reply Notes { notes } }
"""


def says(message, advice):
    assert advice in message, f"`{advice}` is missing from: {message}"


def named(message, pattern):
    """What the pattern's group matches, such as a path or a flag."""
    found = re.search(pattern, message)
    assert found, f"`{pattern}` is missing from: {message}"
    return found[1]


def run(command, directory=None, succeeds=True):
    ran = subprocess.run(command, cwd=directory, capture_output=True, text=True, timeout=PATIENCE_SECONDS)
    assert (ran.returncode == 0) == succeeds, ran
    return ran.stdout + ran.stderr


def pasc(server, *arguments, succeeds=True):
    return run([PASC, *arguments], server.directory, succeeds)


def refusal(server):
    """Why a stopped server does not start."""
    return run([*server.prefix, *server.command()], server.directory, succeeds=False)


def restore(server, source, *flags, succeeds=True):
    return run([*server.prefix, *server.command(), "--restore", source, *flags], server.directory, succeeds)


def back_up(server, name="saved", *flags, cluster=CLUSTER):
    pasc(server, "backup", cluster, name, f"--wait={PATIENCE_SECONDS}s", *flags)
    return server.directory / name


def logged(server, text):
    """Waits for a line in the log, and returns it."""
    return wait_for(f"`{text}` in the log of {server.name}", lambda: [it for it in server.log().splitlines() if text in it])[-1]


def stop(servers):
    for server in servers:
        server.stop()


def start(servers):
    for server in servers:
        server.start()
    for server in servers:
        server.wait()


def restore_all(members, source, *flags):
    stop(members)
    for member in members:
        restore(member, source, "--replace", *flags)
    start(members)


def damage(file, marker=None):
    """Flips a bit where the marker first occurs, or else in the middle."""
    content = bytearray(file.read_bytes())
    content[content.index(marker) if marker else len(content) // 2] ^= 1
    file.write_bytes(content)


@contextlib.contextmanager
def notebook(size):
    """Yields the members of a service with the notes `early` and `late`, and a backup that has only the first."""
    with serving(service(NOTES, size)) as members:
        members[0].send("Add", note="early")
        backup = back_up(members[0])
        members[0].send("Add", note="late")
        check(members, "early", "late")
        yield members, backup


def check(members, *notes):
    wait_until_caught_up(members)
    for member in members:
        found = member.send("Show")["notes"]
        assert found == list(notes), f"{member.name} has {found}"
