#!/usr/bin/env python3
"""Upgrades the three members of a service from the last release of pasc, one at a time, under writes with idempotency keys.

The members must stay equal in each mix of releases, and change their rules only once all are upgraded. Old keys must keep their answers.
Some calls fail inside the standard library, because the state keeps the text of such a failure."""

import itertools
import random
import time
from typing import Any

from harness import PASC, argument_parser, isolate, new_directory, serving, verdict, wait_for, wait_until_caught_up
from harness.released import release
from members import Service, request, token_of, working

PROGRAM = """
use std.bytes
use std.decimal
message Add   {}
message Fail  {}
message Read  {}
message Total { total: int, upgrades: int }
state { owed: Decimal = decimal.zero, total: int = 0, upgrades: int = 0, short_lists: list<list<int>> = [[0]] }
on Add {
    owed = decimal.mul(decimal.add(owed, decimal.of(1, 0)), decimal.of(99, 2), 6, Rounding.HalfEven)
    owed = decimal.round(owed, 4, Rounding.Up)
    total += 1
    short_lists.push([total])
    reply Total { total, upgrades }
}
on Fail { total = bytes.framed(b"", total + 9).len() }
on Read { reply Total { total, upgrades } }
on upgrade { upgrades += 1 } // intended: E0520
"""
# The members compare their states every second.
COMPARING_SECONDS = 2.5


def main() -> None:
    argument_parser(__doc__).parse_args()
    old = release()
    isolate()
    program = new_directory("program") / "counter.pasc"
    program.write_text(PROGRAM)
    with serving(Service(program, count=1).members) as [fresh]:
        latest = wait_for("the version that this pasc builds", lambda: fresh.metric("program_version"))
    service, numbers = Service(program), itertools.count()
    totals: dict[str, int] = {}
    failures: list[int] = []

    def add(key: str) -> int:
        return int(service.ask("POST", "/Add", "{}", key=key)["body"]["total"])

    def write() -> None:
        key = f"key{next(numbers)}"
        totals[key] = add(key)

    def fail() -> None:
        headers = {"Authorization": f"Bearer {token_of('ann')}", "Content-Type": "application/json", "Idempotency-Key": f"f{next(numbers)}"}
        status, text = request(random.choice(service.members).port, "POST", "/Fail", "{}", headers)
        if status != 503:
            assert "argument out of range" in str(text), f"{status} {text}"
            failures.append(status)

    def versions() -> set[int]:
        return {member.metric("program_version") for member in service.members} - {0}

    def restart(member: Any, wipes: bool) -> None:
        wait_until_caught_up(service.members)
        member.kill()
        if wipes:
            member.wipe()
        member.start().wait()
        before = len(totals)
        wait_for("more writes", lambda: len(totals) > before + 20)
        time.sleep(COMPARING_SECONDS)

    for member in service.members:
        member.binary = old.binary
    with serving(service.members):
        first = wait_for("the first version", versions)
        with working(fail, *[write] * 6):
            for member in service.members:
                assert versions() == first, "the switch has not waited for the last member"
                member.binary = PASC
                restart(member, wipes=False)
                # With an empty disk, it replays the log from the start.
                restart(service.members[0], wipes=True)
            wait_for("the switch", lambda: versions() == {latest})
            restart(service.members[1], wipes=False)
        assert failures, "no call has failed"
        assert sorted(totals.values()) == list(range(1, len(totals) + 1)), "a write was lost or repeated"
        assert all(add(key) == total for key, total in list(totals.items())[::10]), "a key has lost its answer"
        for member in service.members:
            assert service.read("Read", member=member) == {"total": len(totals), "upgrades": 0}
        service.check_logs()
    verdict(True, f"each of {len(totals)} writes took effect once, and the members stayed equal")


if __name__ == "__main__":
    main()
