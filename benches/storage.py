#!/usr/bin/env python3
"""Measures the peak memory of a service's member, and the longest wait for a write, during snapshots, a backup, a start and copies."""

import concurrent.futures
import random
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

from harness import PASC, argument_parser, heading, isolate, row, serving, wait_for
from harness.entries import Entries, members

LENGTH = 1_000


def keep_writing(member: Entries, entries: int, done: threading.Event) -> float:
    """Overwrites about 5 MB a second. Returns the longest wait, in seconds."""
    longest = 0.0
    while not done.wait(0.01):
        began = time.monotonic()
        if member.call("Fill", first=random.randrange(entries - 60), count=60, length=LENGTH)[0] != 200:
            raise SystemExit("error: a write has failed")
        longest = max(longest, time.monotonic() - began)
    return longest


def wait_for_snapshot(member: Entries) -> None:
    newest = max(member.files.glob("log-*"), key=lambda log: int(log.name[4:]))
    wait_for("a snapshot", lambda: not newest.exists(), 900)


def take_backup(member: Entries) -> None:
    subprocess.run([PASC, "backup", member.data / "cluster.toml", member.directory / "backup"], check=True, capture_output=True)


def start(member: Entries) -> None:
    member.start().wait().count()


def fall_behind(leader: Entries, state_bytes: int) -> None:
    """Makes the log move on by more than the members keep of it."""
    for _ in range(60 + state_bytes // 10_000_000):
        leader.call("Note", line="x" * 500_000)
    time.sleep(3)


def run(megabytes: int) -> None:
    with serving(members(3)) as nodes:
        size = {"entries": 0, "bytes": 0}
        while size["bytes"] < megabytes * 1e6:
            size = nodes[0].call("Fill", first=size["entries"], count=1_000, length=LENGTH)[1]
        follower, _, leader = sorted(nodes, key=lambda node: '"leads": true' in node.request(node.node_port, "/status")[1])

        def measure(name: str, action: Callable[[Entries], None], member: Entries, copies: bool = False) -> None:
            for node in nodes:
                if node.process:
                    Path(f"/proc/{node.pid}/clear_refs").write_text("5")
            done, began, logged = threading.Event(), time.monotonic(), len(member.log())
            with concurrent.futures.ThreadPoolExecutor() as pool:
                longest = pool.submit(keep_writing, leader, size["entries"], done)
                try:
                    action(member)
                finally:
                    done.set()
            if member.count() != size["entries"] or ("copied the state" in member.log()[logged:]) != copies:
                raise SystemExit(f"error: this was no {name}")
            peak, target = max(node.memory_bytes("VmHWM") for node in nodes), 2.3 * size["bytes"] + 150e6
            row(
                str(megabytes), name, *(f"{it:,.0f}" for it in (peak / 1e6, target / 1e6, 1e3 * longest.result(), time.monotonic() - began))
            )

        measure("snapshot", wait_for_snapshot, leader)
        measure("backup", take_backup, leader)
        follower.stop()
        measure("start", start, follower)
        follower.stop()
        fall_behind(leader, size["bytes"])
        measure("copy over an old state", start, follower, copies=True)
        follower.stop()
        follower.wipe()
        measure("copy to an empty member", start, follower, copies=True)


def main() -> None:
    parser = argument_parser(__doc__)
    parser.add_argument("megabytes", type=int, nargs="+", help="the sizes of the state")
    sizes = parser.parse_args().megabytes
    isolate()
    heading("state, MB", "during", "peak, MB", "2.3 × state + 150 MB", "longest write, ms", "seconds")
    for megabytes in sizes:
        run(megabytes)


if __name__ == "__main__":
    main()
