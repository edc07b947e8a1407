#!/usr/bin/env python3
"""What a service meets in production: wrong clocks, full mailboxes, restores, bad handlers, proxies, browsers and SIGTERM."""

import base64
import hashlib
import json
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from harness import argument_parser, isolate, serving, verdict, wait_for, wait_until_caught_up
from harness.faults import delay_syncs, intercept, set_clock
from harness.served import deploy, exchange, roll, service, token

YEAR = 365 * 86400
SHOP = """
message Hold   { id: int, seconds: int }
message Write  { to: address, count: int }
message Later  { count: int }
message Relay internal { count: int }
message Show   { id: int = 0 }
message Fail   {}
message Refuse {}
message Spin   {}
message Storm  { count: int }
message Fork   {}
message Letter { number: int }
message Shown  { id: int, holds: set<int>, calls: int, seconds: int, storms: int }
message SoldOut status 409 {}
reliable mailbox "worker" for 10
timer expiry(int)
timer reminder
timer storm(int)
state { holds: set<int>, calls: int = 0, letters: int = 0, storms: int = 0 }
on Fail { calls /= calls - calls }
on Hold(m) { holds.insert(m.id); calls += 1; set expiry(m.id) in m.seconds * 1s; reply shown(m.id) }
on timer expiry(id) { holds.remove(id) }
on Write(m) { calls += 1; write(m.to, m.count) }
on Later(m) { send self, Relay { count: m.count }; set reminder in 0s }
on Relay(m) { write("worker", m.count) }
on timer reminder { write("worker", 1) }
on Show(m) { reply shown(m.id) }
on Refuse { reply SoldOut }
on Spin { while calls >= 0 {} }
on Storm(m) { for id in 0..m.count { set storm(id) in 0s } }
on timer storm { while storms >= 0 {}; storms += 1 }
on Fork { send self, Fork; send self, Fork }
proc write(to: address, count: int) { for _ in 0..count { letters += 1; send to, Letter { number: letters } } }
proc shown(id: int) -> Shown { Shown { id, holds, calls, seconds: now / 1s, storms } }
"""


def check_timers(member):
    member.send("Hold", id=2, seconds=1)
    wait_for("a short timer", lambda: 2 not in member.send("Show")["holds"])


def years_ahead(member):
    return round((member.send("Show")["seconds"] - time.time()) / YEAR)


def clocks():
    for size in (1, 3):
        members = service(SHOP, size)
        intercept(members)
        with serving(members):
            try_clocks(members)


def dumped_time(member, name):
    """The `time` in the dump of a new backup, in seconds."""
    member.pasc("backup", "data/cluster.toml", name)
    return json.loads(member.pasc("dump", name).splitlines()[0])["time"] / 1e6


def try_clocks(members):
    first = members[0].send("Hold", "kept", id=1, seconds=3600)

    def check(years):
        check_timers(members[0])
        assert (years_ahead(members[0]), members[0].send("Show")["holds"]) == (years, [1])
        assert members[0].send("Hold", "kept", id=1, seconds=3600) == first

    def set_years(chosen, years):
        for member in chosen:
            set_clock(member, years * YEAR)
        roll(chosen, SHOP)

    for years in (-1, 1):
        set_years(members[:1], years)
        check(0)
    wait_for("the skew in the metrics", lambda: (members[0].metric("program_service_clock_skew_seconds") or 0) > YEAR / 2)
    wait_for("the skew in the log", lambda: "this member's clock" in members[0].log())
    set_years(members[1:], 1)
    if len(members) == 1:
        members[0].pasc("reset-time", "data/cluster.toml", "--wait=3m")
    wait_for("the time of the majority", lambda: years_ahead(members[0]) == 1)
    check(1)
    set_years(members, 0)
    check(1)
    members[0].await_status("run `pasc reset-time`")
    before_reset = dumped_time(members[0], "before.backup")
    for _ in range(2):
        members[0].pasc("reset-time", "data/cluster.toml", "--wait=3m")
        check(0)
        wait_until_caught_up(members)
        members[0].kill()
        members[0].start().wait()
    assert "at an operator's command" in members[0].log()
    # docs/operating/recovery.md warns that the older copy now has the higher time.
    assert before_reset - dumped_time(members[0], "after.backup") > YEAR / 2


def read(member, caller="worker", after=0):
    return member.ask("GET", f"/mailbox?after={after}&wait=1", caller=caller)[1]


def acknowledge(member, cursor):
    return member.ask("DELETE", f"/mailbox?through={cursor}", caller="worker")[0]


def numbers(page):
    return [letter["message"]["body"]["number"] for letter in page["letters"]]


def mailboxes():
    with serving(service(SHOP, 1)) as (member,):
        member.send("Write", to="worker", count=10)
        status, problem = member.post("Write", "again", to="worker", count=1)
        assert (status, problem["code"], member.send("Show")["calls"]) == (507, "mailbox-full", 1)
        assert member.ask("POST", "/Show", caller="worker", Idempotency_Key="reply")[0] == 200
        member.send("Later", count=2)
        member.await_status("the timer `reminder` waits")
        check_timers(member)
        roll([member], SHOP)
        assert numbers(read(member)) == list(range(1, 11))
        assert [acknowledge(member, cursor) for cursor in (11, 10, 10)] == [409, 204, 204]
        member.send("Write", "again", to="worker", count=1)
        wait_for("the letters that had to wait", lambda: numbers(read(member)) == [11, 12, 13, 14])

        member.pasc("backup", "data/cluster.toml", "saved")
        member.send("Write", to="worker", count=1)
        for _ in range(2):
            stale = read(member)["cursor"]
            member.stop()
            member.restore("saved")
            time.sleep(1)
            member.start().send("Write", to="worker", count=3)
            assert acknowledge(member, stale) == 409
            page = read(member, after=stale)
            assert (numbers(page), page["restored"], page["dropped"]) == (list(range(11, 18)), True, True)

        member.send("Write", to="bank", count=1500)
        for _ in range(2):
            member.send("Write", to="ann", count=50_000)
        assert [read(member, caller)["dropped"] for caller in ("worker", "bank", "ann")] == [False, False, True]


def starvation():
    routes = "--expose=Storm,Fork,Show,Spin,Write,Hold"
    with serving(service(SHOP, 3, "--limit=instructions=2000000", "--limit=state_words=400000", routes)) as members:
        member = members[0]
        # One after the other, these would take far longer than the test waits.
        member.send("Storm", count=10_000)
        member.await_status("the timer `storm`")
        member.send("Fork")
        member.await_status("no room for more messages to `self`")
        assert member.ask("POST", "/Fork")[0] == 507
        check_timers(member)
        before, calls = member.send("Show")["calls"], [("Spin", {}), ("Write", {"to": "bank", "count": 0})] * 15
        with ThreadPoolExecutor(len(calls)) as pool:
            assert list(pool.map(lambda call: member.post(call[0], **call[1])[0], calls)) == [422, 204] * 15
        assert member.send("Show")["calls"] == before + 15
        deploy(members, SHOP.replace("while storms >= 0 {};", "").replace("send self, Fork; send self, Fork", ""))
        wait_for("the corrected timers", lambda: member.send("Show")["storms"] == 10_000)
        wait_for("an empty queue", lambda: member.metric("program_service_backlog", "own_messages") == 0)
        assert not any("diverged" in it.log() or "corruption" in it.log() for it in members)


def own_messages():
    program = """use std.date
        message Ask { bytes: int, count: int }
        message Note internal { bytes: int }
        message Spin internal {}
        message Clear {}
        message Fail {}
        message Count { notes: int = 0 }
        state { notes: list<text>, noted: int = 0 }
        on Fail { let _ = date.add_months(Date { year: 2000, month: 1, day: 1 }, 1_000_000 + noted) }
        on Ask(m) { for _ in 0..m.count { if m.bytes > 0 { send self, Note { bytes: m.bytes } } else { send self, Spin } } }
        on Note(m) { notes.push("x".repeat(m.bytes)); noted += 1 }
        on Spin { while noted >= 0 {} }
        on Clear { notes = [] }
        on Count { reply Count { notes: noted } }
    """
    with serving(service(program, 1, "--limit=state_words=1000000")) as (member,):
        assert member.post("Fail")[1]["line"] == 9
        member.send("Ask", bytes=0, count=5000)
        member.send("Ask", bytes=500_000, count=18)
        member.await_status("wait for room in the state")
        member.send("Clear")
        wait_for("the messages that had no room", lambda: member.send("Count")["notes"] == 18)


def raw(member, *lines, body="", start="POST /Show HTTP/1.1"):
    with member.connect() as connection:
        connection.sendall("\r\n".join([start, f"Authorization: Bearer {token('ann')}", *lines, "", body]).encode())
        connection.shutdown(socket.SHUT_WR)
        return connection.makefile().read().lower()


def proxies():
    with serving(service(SHOP, 1, "--allow-host=shop.example", "--allow-origin=https://App.example:443/")) as (member,):
        host, chunked = "Host: shop.example:8443", "Transfer-Encoding: chunked"
        trailer = f"\r\n0\r\nContent-Digest: sha-256=:{base64.b64encode(hashlib.sha256(b'{}').digest()).decode()}:\r\n\r\n"
        for status, lines, body in [
            (200, [host], ""),
            (200, [host, "Origin: https://shop.example:8443"], ""),
            (403, [host, "Origin: https://other.example"], ""),
            (403, ["Host: other.example"], ""),
            (400, [], ""),
            (400, [host, host], ""),
            (400, ["Host: ann@shop.example"], ""),
            (415, [host, "Content-Encoding: gzip"], ""),
            (501, [host, "Transfer-Encoding: gzip, chunked"], "0\r\n\r\n"),
            (200, [host, chunked], "2\r\n{}" + trailer),
            (400, [host, chunked], "3\r\n{ }" + trailer),
            (400, [host, chunked, "Trailer: Content-Digest"], "0\r\n\r\n"),
        ]:
            assert raw(member, *lines, body=body).startswith(f"http/1.1 {status}"), (lines, body)
        assert raw(member, start="POST /Show HTTP/1.0").startswith("http/1.0 200")
        preflight = raw(member, host, "Origin: https://app.example", "Access-Control-Request-Method: POST", start="OPTIONS /Show HTTP/1.1")
        assert preflight.startswith("http/1.1 204") and "access-control-allow-origin: https://app.example" in preflight
        largest = str(2**63 - 1)
        assert member.ask("POST", "/Show", {"id": largest}, Pasc_Integers="string")[1]["body"]["id"] == largest
        began = time.monotonic()
        assert '"letters": []' in raw(member, host, start="GET /mailbox?wait=60 HTTP/1.1") and time.monotonic() < began + 60

        assert (member.post("Relay", count=1)[0], member.post("Refuse")) == (404, (409, {"type": "SoldOut", "body": {}}))
        document = member.ask("GET", "/openapi.json")[1]
        assert document["x-pasc-internal-messages"] == ["Relay"] and "409" in document["paths"]["/Refuse"]["post"]["responses"]
        assert [line.split("`")[1] for line in member.log().splitlines() if "to itself" in line] == ["Fork"]

        began = time.monotonic()
        assert {member.post("Fail")[0] for _ in range(50)} == {422}
        assert 1 <= member.log().count("entries.pasc:20") <= 1 + (time.monotonic() - began) / 10
        assert member.metric("http_call_errors_total", '422.*"Fail"') == 50
        assert 0 < member.metric("program_service_state_bytes") < member.metric("program_service_state_limit_bytes")
        subprocess.run(["promtool", "check", "metrics"], input=member.request(member.node_port, "/metrics")[1], text=True, check=True)


def stops():
    def count_answers(member):
        count = 0
        while exchange(member.port, "POST", "/Write", {"to": "bank", "count": 0})[0] == 204:
            count += 1
        return count

    members, answered = service(SHOP, 3), 0
    intercept(members)
    with serving(members), ThreadPoolExecutor(8) as pool:
        for member in members:
            delay_syncs(member, 50)
        for member in members:
            counts, goal = pool.map(count_answers, [member] * 8), answered + 20
            wait_for("some calls", lambda goal=goal: members[0].send("Show")["calls"] > goal)
            member.stop()
            answered += sum(counts)
            assert member.start().wait().send("Show")["calls"] == answered


def main():
    scenarios = {scenario.__name__: scenario for scenario in (clocks, mailboxes, starvation, own_messages, proxies, stops)}
    parser = argument_parser(__doc__)
    parser.add_argument("scenarios", nargs="+", choices=scenarios)
    options = parser.parse_args()
    isolate()
    for name in options.scenarios:
        scenarios[name]()
    verdict(True, f"all went as documented: {', '.join(options.scenarios)}")


if __name__ == "__main__":
    main()
