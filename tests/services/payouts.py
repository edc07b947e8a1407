#!/usr/bin/env python3
"""Runs the ledger on three members behind nginx, with its worker, through kills, deploys and one wrong clock.

Every remittance must be paid exactly once, and no call may fail in a way that a retry does not fix."""

import collections
import itertools
import random
import sqlite3
import sys
import time

from harness import EXAMPLES, argument_parser, free_ports, isolate, serving, verdict, wait_for, wait_until_caught_up
from harness.faults import intercept, set_clock
from harness.proxy import Helper, proxy
from harness.served import deploy, exchange, service, token
from members import working

LEDGER = EXAMPLES / "ledger"
MONEY = 10**9


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--seconds", type=int, default=900, help="[default: %(default)s]")
    seconds = parser.parse_args().seconds
    isolate()
    program, port = (LEDGER / "ledger.pasc").read_text(), free_ports()
    members = service(program, 3, "--allow-host=ledger.example")
    payments = Helper("payments", sys.executable, LEDGER / "payments.py", port + 1, "payments.db")
    worker = Helper("worker", sys.executable, LEDGER / "worker.py", f"http://127.0.0.1:{port}", f"http://127.0.0.1:{port + 1}")
    worker.environment = {"TOKEN": token("worker"), "no_proxy": "*"}
    intercept(members)
    set_clock(members[0], 365 * 86400)
    numbers, remitted, statuses = itertools.count(), [], collections.Counter()

    def remit():
        account = f"account{next(numbers)}"

        def attempt():
            status, reply = exchange(
                port, "POST", "/Remit", {"account": account, "amount": 1}, Host="ledger.example", Idempotency_Key=account
            )
            statuses[status] += 1
            assert status in (502, 503, 504, 507) or reply["type"] == "Balance", (status, reply)
            return status == 200

        wait_for("a remittance", attempt)
        remitted.append(account)
        time.sleep(0.05)

    with serving([*members, proxy(port, members), payments, worker]):
        members[0].ask("POST", "/Issue", {"to": "ann", "amount": MONEY}, "bank", Idempotency_Key="issue")
        members[0].send("Reserve", to="bank", amount=5, seconds=7 * 86400)
        began, rounds = time.monotonic(), 0
        with working(remit, remit):
            while not rounds or time.monotonic() < began + seconds:
                for victim in random.sample([*members, payments, worker], 5):
                    wait_until_caught_up(members)
                    victim.kill()
                    victim.start().wait()
                    time.sleep(random.uniform(0, seconds / 100))
                megabytes, rounds = [member.memory_bytes() // 10**6 for member in members], rounds + 1
                print(f"{time.monotonic() - began:4.0f} s: {len(remitted)} remittances, MB of memory: {megabytes}", flush=True)
                program = program.replace("state {", f"state {{ added{rounds}: int = 0,")
                deploy(members, program)
        wait_for("the worker", lambda: not members[0].ask("GET", "/mailbox", caller="worker")[1]["letters"])
        paid = sqlite3.connect(payments.directory / "payments.db").execute("select account from payments")
        assert sorted(account for (account,) in paid) == sorted(remitted)
        assert members[0].send("Show") == {"available": MONEY - 5 - len(remitted), "held": 5}
    verdict(True, f"{len(remitted)} payments, each made once, through {5 * rounds} kills and {rounds} deploys; statuses: {dict(statuses)}")


if __name__ == "__main__":
    main()
