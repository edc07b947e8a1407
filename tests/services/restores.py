#!/usr/bin/env python3
"""Restores a service from backups, directories and dumps, and checks that the data comes back."""

import json
import signal
import subprocess

from harness import PASC, argument_parser, isolate, serving, verdict, wait_for, wait_until_caught_up
from harness.released import release
from harness.served import deploy, service

CLUSTER = "data/cluster.toml"
ALL_TYPES = """
reliable mailbox "worker"
enum Shape { Dot, Line(int, float) }
record Row { flag: bool, name: text, raw: bytes, who: address, span: duration, shape: Shape, maybe: option<option<int>> }
message Fill { from: int, count: int }
message Show {}
message Sizes { rows: int, fired: int }
timer due((int, text))
state {
    rows: map<int, Row>, nested: ordered_map<(int, text), map<text, list<int>>>, tags: set<text>, ranks: ordered_set<int>
    order: list<float>, by_number: list<map<int, float>>, fired: int = 0
}
on Fill(m) {
    for n in m.from..m.from + m.count {
        let shape = if n % 2 == 0 { Shape.Dot } else { Shape.Line(9_223_372_036_854_775_807 - n, n.to_float() / 3.0) }
        let maybe: option<option<int>> = if n % 3 == 0 { none } else if n % 3 == 1 { some(none) } else { some(some(n)) }
        rows[-n] = Row { flag: n % 2 == 0, name: "é\\n{n}", raw: encode(n), who: sender, span: n * 1ms, shape, maybe }
        if n % 10 != 0 { continue }
        nested[(n % 7, "{n}")] = {"z": [n], "a": []}
        tags.insert("{n}")
        ranks.insert(-n)
        order.push(n.to_float() / 7.0)
        by_number.push({n + 1: -0.0, n: 1e300})
        set due((n, "x")) in 30d
    }
    reply Sizes { rows: rows.len(), fired }
    send "worker", Sizes { rows: rows.len(), fired }
}
on timer due { fired += 1 }
on Show { reply Sizes { rows: rows.len(), fired } }
"""
TOTAL = """
reliable mailbox "worker"
message Add { n: int }
message Total { n: int }
state { total: int = 0 }
on Add(m) {
    total += m.n
    reply Total { n: total }
    if m.n > 0 { send "worker", Total { n: total } }
}
"""
CENTS = TOTAL + "migration 1 cents { total *= 100 }\n"
WITH_TIMER = TOTAL + "message Arm {}\ntimer cleanup\non Arm { set cleanup in 4s }\non timer cleanup { total = 0 }\n"
# What JavaScript makes of a line: numbers become doubles, and keys that are small whole numbers come first, in their order.
LIKE_JAVASCRIPT = (
    """walk(if . == 0 then 0 elif type == "object" then to_entries | sort_by(.key | tonumber? // infinite) | from_entries else . end)"""
)


def totals(members):
    return {member.wait().send("Add", n=0)["n"] for member in members}


def back_up(member, name="saved"):
    member.pasc("backup", CLUSTER, name, "--replace", "--wait=120s")
    return member.directory / name


def dump(member, source, name="dump.jsonl"):
    member.pasc("dump", source, name, "--replace")
    return member.directory / name


def stop(members):
    for member in members:
        member.stop()


def start(members):
    for member in members:
        member.start()
    return [member.wait() for member in members]


def load(members, source):
    stop(members)
    for member in members:
        member.restore(source)
    return start(members)


def through_jq(file, *arguments):
    edited = file.with_name("edited.jsonl")
    with edited.open("wb") as output:
        subprocess.run(["jq", "-c", *arguments, file], stdout=output, check=True)
    return edited


def data_of(file):
    """Leaves out the header, and the variables that record the time or the restores."""
    changing = ("earlier", "time", "cursor", "lost_cursors", "downtime", "shift")
    with file.open("rb") as lines:
        return [
            line for line in lines if not line.startswith((b'{"pasc_dump"', *(b'{"variable": "pasc_%s"' % it.encode() for it in changing)))
        ]


def all_types(options):
    """Every kind of data survives jq, a load on three members, the loss of one, and a restart of all."""
    with serving(service(ALL_TYPES, 3)) as members:
        first, starts = members[0], range(0, options.entries, 5000)
        for at in starts:
            first.send("Fill", f"fill{at}", **{"from": at, "count": 5000})
        original = dump(first, back_up(first))
        assert original.stat().st_mode & 0o777 == 0o600
        load(members, through_jq(original, LIKE_JAVASCRIPT if options.entries <= 10_000 else "."))
        wait_until_caught_up(members)
        members[1].stop()
        members[1].wipe()
        members[1].start().wait()
        stop(members)
        for member in start(members):
            assert member.send("Fill", "fill0", **{"from": 0, "count": 5000})["rows"] == 5000, "a key has lost its answer"
            letters = member.ask("GET", "/mailbox", caller="worker")[1]["letters"]
            assert [it["message"]["body"]["rows"] for it in letters] == [at + 5000 for at in starts][: len(letters)] != []
        wait_until_caught_up(members)
        stop(members)
        expected = data_of(original)
        for member in members:
            assert data_of(dump(member, "data", "again.jsonl")) == expected, f"{member.name} has other data"


def bad_dumps(options):
    """A refusal leaves no trace."""
    with serving(service(TOTAL, 1)) as (member,):
        member.send("Add", "first", n=5)
        member.stop()
        whole = dump(member, "data")
        member.wipe()
        for edit, message in [
            ('if .variable == "total" then .value = "x" else . end', "edited.jsonl:2"),
            ('select(.variable != "pasc_keys")', "were changed or removed"),
            ('if .variable == "pasc_mailboxes" then .value.letters[0].cursor += 1 else . end', "were changed or removed"),
            ("if .pasc_dump then .time += 1 else . end", "were changed or removed"),
            ("select(.pasc_dump | not)", "first line was removed"),
            ('select(.variable == "total" or .end)', "first line was removed"),
            ("select(.end | not)", "incomplete"),
        ]:
            assert message in member.restore(through_jq(whole, edit), code=5), edit
            assert not list(member.data.iterdir()), edit
        load([member], through_jq(whole, "--sort-keys", 'if .variable == "total" then .value = 6 else . end'))
        assert member.send("Add", "first", n=5) == {"n": 5} and totals([member]) == {6}


def versions(options):
    """A loaded service remembers its versions, and which migrations a forced rollback has passed."""
    with serving(service(TOTAL, 1)) as members:
        (member,) = members
        member.send("Add", n=50)
        deploy(members, CENTS)
        load(members, dump(member, back_up(member)))
        (member.directory / "old.pasc").write_text(TOTAL)
        assert "from before `migration 1 cents`" in member.pasc("check", "--upgrade", back_up(member), "old.pasc", code=1)

        member.flags.append("--force-rollback")
        deploy(members, TOTAL)
        member.flags.remove("--force-rollback")
        rolled_back = dump(member, back_up(member))
        assert json.loads(rolled_back.read_text().split("\n")[0])["migrations"] == []
        deploy(load(members, rolled_back), CENTS)
        assert totals(members) == {5000}, "the migration has run again"


def corrected_program(options):
    """The backup's timer must not fire under the backup's program, and a majority is enough to serve."""
    with serving(service(WITH_TIMER, 3)) as members:
        members[0].send("Add", n=7)
        # On a slow machine, the timer can fire before the backup has been taken.
        while members[0].send("Arm") or b'"total", "value": 7}' not in dump(members[0], backup := back_up(members[0])).read_bytes():
            members[0].send("Add", n=7 - members[0].send("Add", n=0)["n"])
        wait_for("the damage", lambda: totals(members) == {0})
        stop(members)
        for member in members[:2]:
            member.program = WITH_TIMER.replace("{ total = 0 }", "{ total += 1 }")
            assert "converted the state" in member.restore(backup)
        start(members[:2])
        wait_for("the corrected timer", lambda: totals(members[:2]) == {8})


def last_write(options):
    """The dump of a directory has what its member has acknowledged, even if the member was killed right afterwards."""
    with serving(service(TOTAL, 3)) as members:
        for _ in range(3):
            acknowledged = [members[0].wait().send("Add", n=1)["n"] for _ in range(10)][-1]
            for member in members:
                member.stop(signal.SIGKILL)
            outputs = [member.pasc("dump", member.files) for member in members]
            assert all("may have been behind" in it for it in outputs)
            assert any(f'"total", "value": {acknowledged}}}' in it for it in outputs), acknowledged
            start(members)


def load_only_one(binary):
    """`binary` loads one member, and the others start empty. Later, both of those lose their disks in turn."""
    members = service(TOTAL, 3)
    first, *others = members
    for member in members:
        member.binary = binary
    with serving(members):
        first.send("Add", n=1000)
        wait_until_caught_up(members)
        stop(members)
        subprocess.run([binary, "dump", "data", "dump.jsonl"], cwd=first.directory, check=True, capture_output=True)
        for member in members:
            member.wipe()
        subprocess.run([*first.command(), "--restore", "dump.jsonl"], cwd=first.directory, check=True, capture_output=True)
        for member in members:
            member.binary = PASC
        assert totals(start(members)) == {1000}
        for member in others:
            wait_until_caught_up(members)
            member.stop()
            member.wipe()
            assert totals([member.start()]) == {1000}
        wait_until_caught_up(members)
        first.stop()
        assert totals(others) == {1000}
        assert totals([first.start()]) == {1000}


def released_load(options):
    """A service that `7fa589d` has loaded keeps its data. That release's dumps are refused once a tool has rounded them."""
    load_only_one(options.old)
    members = service(TOTAL, 1)
    members[0].binary = options.old
    with serving(members) as (member,):
        member.send("Add", n=5)
        member.stop()
        subprocess.run([options.old, "dump", "data", "old.jsonl"], cwd=member.directory, check=True, capture_output=True)
        member.binary = PASC
        assert "old.jsonl" not in member.restore(through_jq(member.directory / "old.jsonl", "."), code=5)
        assert totals(load(members, "old.jsonl")) == {5}


def set_aside(options):
    with serving(service(TOTAL, 1)) as members:
        (member,) = members
        load(members, back_up(member))
        member.await_status(f"n1 keeps 1 MiB of old files in {member.files}.replaced-1")
        subprocess.run(["rm", "-r", f"{member.files}.replaced-1"], check=True)
        wait_for("the status without it", lambda: "old files" not in member.pasc("status", CLUSTER))


def main():
    every = (all_types, bad_dumps, versions, corrected_program, last_write, released_load, set_aside)
    scenarios = {scenario.__name__: scenario for scenario in every}
    parser = argument_parser(__doc__)
    parser.add_argument("scenarios", nargs="+", choices=scenarios)
    parser.add_argument("--entries", type=int, default=10_000, help="for `all_types`; a multiple of 5000 [default: %(default)s]")
    options = parser.parse_args()
    options.old = release("7fa589d").binary if "released_load" in options.scenarios else None
    isolate()
    for name in options.scenarios:
        print(name, flush=True)
        scenarios[name](options)
    verdict(True, f"the data came back: {', '.join(options.scenarios)}")


if __name__ == "__main__":
    main()
