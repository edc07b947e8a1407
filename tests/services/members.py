#!/usr/bin/env python3
"""Serves ordinary programs on three nodes with TLS, and checks every answer through kills, pauses, lost disks, upgrades and new members."""

import argparse
import bisect
import concurrent.futures
import contextlib
import http.client
import itertools
import json
import random
import re
import subprocess
import threading
import time
import uuid

from harness import (
    EXAMPLES,
    PASC,
    PATIENCE_SECONDS,
    Server,
    argument_parser,
    free_ports,
    isolate,
    new_directory,
    serving,
    verdict,
    wait_for,
    wait_until_caught_up,
)

CALLERS = ["bank", "ann", "bob", "cid"]

STORE = """
message Fill  { from: int, count: int }
message Add   { key: int }
message Sum   {}
message Total { adds: int, entries: int, last: int, version: int }
record Entry { FIELD: int }
state { entries: map<int, Entry>, adds: int = 0 }
on Fill(m) { for key in m.from..m.from + m.count { entries[key] = Entry { FIELD: key } } }
on Add(m) {
    adds += 1
    entries[m.key].FIELD += 1
    reply total()
}
on Sum { reply total() }
proc total() -> Total { Total { adds, entries: entries.len(), last: entries[entries.len() - 1].FIELD, version: VERSION } }
"""
CONVERSION = """
record OldEntry { count: int }
record Old { entries: map<int, OldEntry> }
on upgrade(old: Old) { for key, entry in old.entries { entries[key] = Entry { amount: entry.count } } } // intended: E0520
"""


class Member(Server):
    def __init__(self, service, number):
        super().__init__(f"n{number}", service.ports + 10 * number)
        self.service, self.number, self.count, self.program = service, number, service.count, service.program
        self.binary = PASC

    def command(self):
        service = self.service
        members = ",".join(f"127.0.0.1:{service.ports + number}" for number in range(1, self.count + 1))
        places = ["--data", self.data, "--port", self.port, "--members", members, "--id", self.number]
        security = ["--tls", service.directory / "tls", "--token-file", service.directory / "tokens"]
        return [
            str(it)
            for it in [self.binary, "serve", self.program, *places, *security, "--metrics", f"127.0.0.1:{self.port + 1}", *service.flags]
        ]

    def status_address(self):
        return self.host, self.port + 1

    def is_up(self):
        return self.page("/ready") is not None

    def metric(self, name):
        return max((int(value) for value in re.findall(rf"(?m)^pasc_{name}(?:{{.*}})? (\d+)", self.page("/metrics") or "")), default=0)


def token_of(caller):
    return f"secret-token-of-{caller}-0123456789"


def request(port, method, path, body=None, headers=None):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=3)
    with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(connection):
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        return response.status, response.read().decode()
    return 503, ""


class Service:
    def __init__(self, program, *flags, count=3):
        self.program, self.flags, self.count = program, flags, count
        self.ports, self.directory = free_ports(), new_directory("service")
        (self.directory / "tokens").write_text("".join(f"{name} {token_of(name)}\n" for name in CALLERS))
        hosts = [f"n{number}=127.0.0.1" for number in range(1, 5)]
        subprocess.run([PASC, "cert", "init", *hosts], cwd=self.directory, check=True, capture_output=True)
        self.members = [Member(self, number) for number in range(1, count + 1)]

    def ask(self, method, path, body=None, caller="ann", key=None, member=None):
        """Repeats a request on any member until it has an answer."""
        headers = {"Authorization": f"Bearer {token_of(caller)}", "Content-Type": "application/json"}
        headers |= {"Idempotency-Key": key} if key else {}
        deadline = time.monotonic() + 2 * PATIENCE_SECONDS
        while time.monotonic() < deadline:
            status, text = request((member or random.choice(self.members)).port, method, path, body, headers)
            if status != 503:
                assert status in (200, 204), f"{path}: {status} {text}"
                return json.loads(text) if text else None
            time.sleep(0.02)
        raise TimeoutError(f"no answer to {path}")

    def read(self, name, caller="ann", member=None):
        return self.ask("POST", f"/{name}", "{}", caller, member=member)["body"]

    def write(self, name, caller="ann", **fields):
        return self.ask("POST", f"/{name}", json.dumps(fields), caller, uuid.uuid4().hex)

    def mail(self, caller):
        letters, cursor = [], 0
        while page := self.ask("GET", f"/mailbox?after={cursor}", caller=caller)["letters"]:
            letters, cursor = letters + [letter["message"] for letter in page], page[-1]["cursor"]
        return letters

    def change_members(self, *arguments):
        subprocess.run([PASC, "members", self.members[0].data / "cluster.toml", *map(str, arguments), "--wait", "3m"], check=True)

    def check_logs(self):
        for member in self.members:
            assert not re.search("diverged|differ|corruption|panic", member.log()), member.log()


@contextlib.contextmanager
def working(*clients):
    """Repeats each function on a thread of its own."""
    done = threading.Event()

    def repeat(client):
        while not done.wait(0.005):
            client()

    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        futures = [pool.submit(repeat, client) for client in clients]
        try:
            yield
        finally:
            done.set()
        for future in futures:
            future.result()


def disturb(service, rounds):
    for fault in itertools.islice(itertools.cycle(["kill", "pause", "wipe", "stop"]), 4 * rounds):
        wait_until_caught_up(service.members)
        leaders = [member for member in service.members if member.metric("program_leads")]
        victim = random.choice(leaders + service.members[: 1 if leaders else None])
        if fault == "pause":
            victim.pause()
            time.sleep(1.5)
            victim.resume()
        else:
            victim.stop() if fault == "stop" else victim.kill()
            if fault == "wipe":
                victim.wipe()
            victim.start()
        victim.wait()


def check_linearizable(history):
    """Takes the start, the end, the total and the increment of each call to a counter."""
    totals = sorted(total for _, _, total, by in history if by)
    assert totals == list(range(1, len(totals) + 1)), "an increment was lost or repeated"
    by_end = sorted(history, key=lambda call: call[1])
    ends, highest = [call[1] for call in by_end], list(itertools.accumulate((call[2] for call in by_end), max))
    for start, _, total, by in history:
        earlier = bisect.bisect_left(ends, start)
        assert earlier == 0 or total - by >= highest[earlier - 1], f"a call saw {total - by} after another one had seen more"


def counter(options):
    service, history = Service(EXAMPLES / "counter/counter.pasc", "--param", "limit=1000000000"), []

    def call(by):
        start = time.monotonic()
        body = service.write("Increment", by=by)["body"] if by else service.read("Read")
        history.append((start, time.monotonic(), body["total"], by))

    with serving(service.members):
        with working(*[lambda by=by: call(by) for by in (1, 1, 1, 0, 0)]):
            disturb(service, options.rounds)
        for member in service.members:
            assert service.read("Read", member=member)["total"] == sum(call[3] for call in history)
        check_linearizable(history)
        member = service.members[0]
        before = member.metric("program_executed")
        for _ in range(300):
            service.read("Read", member=member)
        assert member.metric("program_executed") - before < 100, "reads go through the log"
        service.check_logs()
    return f"{len(history)} calls are linearizable"


def ledger(options):
    service, holds, captured = Service(EXAMPLES / "ledger/ledger.pasc"), [], []

    def reserve():
        holds.append(hold := service.write("Reserve", to="bob", amount=1, seconds=1)["body"]["hold"])
        time.sleep(random.uniform(0, 0.3))
        if hold % 2 and service.write("Capture", "bob", hold=hold)["type"] == "Balance":
            captured.append(hold)

    with serving(service.members):
        service.write("Issue", "bank", to="ann", amount=10**6)
        with working(reserve):
            disturb(service, options.rounds)
        wait_for("the holds to expire", lambda: service.read("Show")["held"] == 0)
        expired = [letter["body"]["hold"] for letter in service.mail("ann")]
        assert sorted(expired + captured) == holds == list(range(1, len(holds) + 1)), (expired, captured, holds)
        assert service.read("Show", "bob")["available"] == len(captured)
        service.check_logs()
    return f"each of {len(holds)} holds was captured or has expired, once"


def growth(options):
    """Grows from one member to four, and replaces one in the middle of an upgrade that renames a field."""
    old, new = new_directory("old") / "store.pasc", new_directory("new") / "store.pasc"
    old.write_text(STORE.replace("FIELD", "count").replace("VERSION", "1"))
    new.write_text(STORE.replace("FIELD", "amount").replace("VERSION", "2") + CONVERSION)
    service, answers, waits = Service(old, "--set", "process.store-paxos.params.recent_bytes=0", count=1), [], []

    def add():
        start = time.monotonic()
        answers.append(service.write("Add", key=options.entries - 1)["body"])
        waits.append(time.monotonic() - start)

    def join():
        service.count += 1
        service.members.append(member := Member(service, service.count).start())
        service.change_members("add", member.number, f"127.0.0.1:{service.ports + member.number}")
        member.wait()

    def restart(member, wipes):
        wait_until_caught_up(service.members)
        member.stop()
        if wipes:
            member.wipe()
        member.program, member.count = new, service.count
        member.start().wait()

    with serving(service.members):
        for first in range(0, options.entries, 20_000):
            service.write("Fill", **{"from": first, "count": min(20_000, options.entries - first)})
        with working(add, add):
            for _ in range(3):
                join()
            for member in service.members[1:]:
                restart(member, wipes=member.number == 3)
            assert service.read("Sum")["version"] == 1, "the switch has not waited for the last member"
            restart(service.members[0], wipes=False)
            wait_for("the switch", lambda: service.read("Sum")["version"] == 2)
            wait_until_caught_up(service.members)
            service.change_members("remove", 2)
            service.members.pop(1).remove()
            restart(service.members[1], wipes=True)
        answers.sort(key=lambda answer: answer["adds"])
        assert [answer["adds"] for answer in answers] == list(range(1, len(answers) + 1))
        assert [answer["version"] for answer in answers] == sorted(answer["version"] for answer in answers)
        expected = {"adds": len(answers), "entries": options.entries, "last": options.entries - 1 + len(answers), "version": 2}
        for member in service.members:
            assert service.read("Sum", member=member) == expected
        service.check_logs()
    return f"{options.entries:,} entries and {len(answers)} writes are kept; the longest wait was {max(waits):.1f} s"


SCENARIOS = {scenario.__name__: scenario for scenario in (counter, ledger, growth)}


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("scenarios", nargs=argparse.ZERO_OR_MORE, metavar="SCENARIO", help=", ".join(SCENARIOS))
    parser.add_argument("--rounds", type=int, default=1, help="how often each kind of fault happens")
    parser.add_argument("--entries", type=int, default=20_000, help="the size of the state that is copied and upgraded")
    options = parser.parse_args()
    isolate()
    for name in options.scenarios or SCENARIOS:
        print(f"{name}: {SCENARIOS[name](options)}", flush=True)
    verdict(True, "every call and every timer took effect once")


if __name__ == "__main__":
    main()
