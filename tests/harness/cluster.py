"""Waits until a cluster can lose a member.

An answer to a client does not show that. A majority answers while another member is still waiting for its vote, or lacks the last
writes. A test that kills a member at that moment has caused two faults instead of one."""

import functools
import re
from collections.abc import Sequence

from .server import PATIENCE_SECONDS, Server, wait_for

# The figures that count slots of the log: what Paxos has learned, and what its application has run.
POSITIONS = ("program_decided", "program_executed")


def wait_until_caught_up(members: Sequence[Server], seconds: float = PATIENCE_SECONDS) -> None:
    """Waits until all members vote, and each has every write that any had before. Clients may go on writing meanwhile.

    Leave out the members that are down. For SimpleKV, name all the others."""
    reports = [wait_for(f"{member.name} to vote", functools.partial(figures_if_ready, member), seconds) for member in members]
    goals = {name: max(report.get(name, 0) for report in reports) for name in POSITIONS}
    # SimpleKV has no log. Each of its nodes counts the nodes that have all their keys.
    goals["program_serving"] = len(members)
    for member in members:
        wait_for(f"{member.name} to catch up with {goals}", functools.partial(has_reached, member, goals), seconds)


def has_reached(member: Server, goals: dict[str, int]) -> bool:
    figures = figures_if_ready(member)
    return bool(figures) and all(figures[name] >= goal for name, goal in goals.items() if name in figures)


def figures_if_ready(member: Server) -> dict[str, int]:
    """Reads `/metrics`, because TLS hides `/status`. The result is empty unless the member is ready."""
    assert member.pid
    if member.status_address() is None:
        # Debian's servers answer clients only once they have caught up.
        return {"ready": 1} if member.is_up() else {}
    lines = re.findall(r"(?m)^pasc_(\w+)(?:{.*})? (\d+)$", member.page("/metrics") or "")
    figures = {name: int(value) for name, value in lines}
    return figures if figures.get("ready") else {}
