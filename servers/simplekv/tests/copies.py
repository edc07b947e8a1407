#!/usr/bin/env python3
"""Changes the nodes, copies and directories of a cluster. `/ready`, `pasc status` and backups must tell the truth throughout."""

import contextlib
import shutil
import subprocess
from collections.abc import Iterator

from harness import PASC, chosen_scenarios, isolate, serving, verdict, wait_for
from harness.simplekv import SimpleKv, cluster

KEYS = {f"{{{tag}}}{number}": str(number) for tag in range(30) for number in range(3)}
UNDECIDED = 6


def pasc(node: SimpleKv, command: str, *arguments: object, code: int = 0) -> str:
    words = [PASC, command, *node.cluster_arguments(), *map(str, arguments)]
    ran = subprocess.run(words, cwd=node.directory, capture_output=True, text=True)
    assert ran.returncode == code, ran
    return ran.stdout + ran.stderr


def await_copies(node: SimpleKv) -> str:
    return pasc(node, "status", "--ready", "--wait=3m")


def await_problem(node: SimpleKv, text: str) -> None:
    wait_for(f"`{text}` from {node.name}", lambda: text in (node.page("/status") or ""))
    assert not node.is_ready()


def count_keys(nodes: list[SimpleKv]) -> int:
    return sum(sum(node.metrics("keys")) for node in nodes)


def check(node: SimpleKv) -> None:
    client = node.client()
    assert {key: client.get(key) for key in KEYS} == KEYS


def fill(node: SimpleKv) -> None:
    client = node.client()
    for key, value in KEYS.items():
        client.set(key, value)
    await_copies(node)


@contextlib.contextmanager
def filled(size: int, copies: int) -> Iterator[list[SimpleKv]]:
    with serving(cluster([f"params.copies={copies}"], size)) as nodes:
        fill(nodes[0])
        yield nodes


def restart(node: SimpleKv, copies: int, size: int) -> None:
    node.stop()
    node.settings = [f"process.store.params.copies={copies}", f"process.store.count={size}"]
    node.start()


def restore(node: SimpleKv, source: object, *flags: str) -> None:
    pasc(node, "restore", source, f"--name={node.name}", "--replace", *flags)


def changed_copies() -> None:
    """One restart raises `copies`, but only the last one lowers it."""
    with filled(2, 1) as nodes:
        first, second = nodes
        restart(first, 2, 2)
        await_copies(first)
        assert count_keys(nodes) == 2 * len(KEYS)
        assert "n2 warns: `copies` is 1 here" in pasc(first, "status")
        restart(first, 1, 2)
        wait_for("one copy of each key", lambda: first.is_ready() and count_keys(nodes) == len(KEYS))
        check(second)


def departures() -> None:
    """A node that has left blocks nothing, and an empty node under its number is no copy."""
    with filled(3, 1) as (first, second, third):
        assert "Owners" in pasc(first, "send", "s1", '{"type": "Leave", "body": {}}')
        assert "2 of 2 members ready" in await_copies(first)
        await_problem(first, "it has left")
        first.kill()
        await_copies(first)
        pasc(second, "backup", "saved", "--wait=3m")
        check(third)
        for node in (second, third):
            node.stop()
        for node in (first, second, third):
            restore(node, second.directory / "saved")
        for node in (first, second, third):
            node.start()
        assert "3 of 3 members ready" in await_copies(first)
        check(first)
    with filled(2, 2) as (first, second):
        second.kill()
        second.wipe()
        wait_for("the removal", lambda: "Owners" in pasc(first, "send", "s1", '{"type": "Remove", "body": {"node": "s2"}}'))
        assert "each key has only 1 of 2 copies" in await_copies(first)
        await_problem(second.start(), "it has left")
        assert "its number was removed" in pasc(first, "status", "--ready", code=1)


def outdated_file() -> None:
    """The status and a backup find the node that the cluster file lacks."""
    with filled(2, 1) as (first, second):
        outdated = SimpleKv(["params.copies=1"], 2, first.ports)
        for node in (first, second):
            restart(node, 1, 3)
        with serving([SimpleKv(["params.copies=1"], 3, first.ports, 3)]):
            assert "3 of 3 members ready" in await_copies(outdated)
            assert "some data is on n3" in pasc(outdated, "backup", "partial", "--wait=3m", code=UNDECIDED)
            pasc(first, "backup", "whole", "--wait=3m")


def missed_restore() -> None:
    """The node that a restore has missed takes no write."""
    with filled(3, 3) as nodes:
        pasc(nodes[0], "backup", "saved", "--wait=3m")
        backup = nodes[0].directory / "saved"
        for node in nodes:
            node.stop()
        for node in nodes[:2]:
            restore(node, backup)
        for node in nodes:
            node.start()
        missed = nodes[2]
        await_problem(missed, "refuses this node")
        reply = missed.call(b"SET late 1")
        assert reply.startswith(b"-CLUSTERDOWN") and b"restore n3 from that backup too" in reply, reply
        missed.stop()
        restore(missed, backup)
        await_copies(missed.start())
        check(missed)


def other_directories() -> None:
    """Both nodes are replaced, and then come back on their old directories."""
    with filled(2, 2) as nodes:
        first, second = nodes
        for node in nodes:
            node.stop()
            node.data.rename(node.directory / "old")
            await_copies(node.start())
        for node in nodes:
            node.stop()
        for node in nodes:
            shutil.rmtree(node.data)
            (node.directory / "old").rename(node.data)
            node.start()
        await_problem(first, "restore this one with `--rejoin`")
        assert first.call(b"GET key").startswith(b"-CLUSTERDOWN")
        pasc(second, "status", "--ready", code=1)
        first.stop()
        restore(first, first.data, "--rejoin")
        await_copies(first.start())
        check(first)


def main() -> None:
    scenarios = chosen_scenarios(__doc__, changed_copies, departures, outdated_file, missed_restore, other_directories)
    isolate()
    for name, scenario in scenarios.items():
        print(name, flush=True)
        scenario()
    verdict(True, f"no copy was misreported: {', '.join(scenarios)}")


if __name__ == "__main__":
    main()
