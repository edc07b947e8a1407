#!/usr/bin/env python3
"""Deploys good and bad versions of a service, takes them back, and rehearses them."""

import shutil

from harness import PASC, argument_parser, isolate, serving, verdict, wait_for, wait_until_caught_up
from harness.released import release
from harness.served import deploy, roll, service

EUROS = """
enum Kind { Plain, Gift }
message Price { item: int, amount: int }
message Show  {}
message Total { amount: int }
state { prices: map<int, int>, kind: Kind = Kind.Gift }
on Price(m) { prices[m.item] = m.amount; reply total(); send "worker", total() }
on Show { reply total() }
proc total() -> Total { Total { amount: sum(amount for _, amount in prices) } }
"""
CENTS = EUROS + "migration 1 cents { for item in prices.keys() { prices[item] *= 100 } }\n"
NO_GIFTS = EUROS.replace(", Gift", "").replace("Kind.Gift", "Kind.Plain")


def totals(members):
    return {member.send("Show")["amount"] for member in members}


def aborts(_options):
    with serving(service(EUROS, 3)) as members:
        members[0].send("Price", item=1, amount=7)
        needs_item = EUROS + "migration 1 double { prices[2] *= 2 }\n"
        for program, reason in (
            (NO_GIFTS, "Gift"),
            (EUROS + "migration 1 endless { while prices[1] > 0 {} }\n", "`instructions`"),
            (needs_item, "prices[2] *= 2"),
        ):
            roll(members, program)
            members[1].await_status(reason)
            assert totals(members) == {7}
        members[0].send("Price", item=2, amount=10)
        deploy(members, needs_item)
        assert totals(members) == {27}


def rollbacks(_options):
    with serving(service(EUROS, 3)) as members:
        members[0].send("Price", item=1, amount=7)
        deploy(members, EUROS.replace("state {", "state { unused: int = 0,"))
        deploy(members, EUROS)
        deploy(members, CENTS)
        roll(members, EUROS)
        members[0].await_status("--force-rollback")
        for member in members:
            member.flags.append("--force-rollback")
        deploy(members, EUROS)
        assert totals(members) == {700}
        for member in members:
            member.flags.pop()
        roll(members, EUROS)
        for member in members:
            member.flags.append("--force-rollback")
        deploy(members, CENTS)
        assert totals(members) == {700}


def routes(_options):
    """Once any member runs a new version, none may refuse a call by the routes or fields of the old one."""
    with serving(service(EUROS, 3)) as members:
        for name, fields in (("Count", {}), ("Count", {"least": 1}), ("Other", {})):
            declared = ", ".join(f"{field}: int" for field in fields)
            roll(members[:2], program := EUROS + f"message {name} {{ {declared} }}\non {name} {{ reply total() }}\n")
            members[2].stop()
            members[2].program = program
            members[2].start()
            while members[0].metric("program_waits_for_upgrade") != 0:
                assert members[0].pid and members[2].pid
            statuses = [member.ask("POST", f"/{name}", fields)[0] for member in members]
            assert statuses == [200] * 3, statuses
            wait_until_caught_up(members)


def stored(_options):
    """Replies, letters and messages to `self` outlive their types."""
    relay = """
        reliable mailbox "worker" for 1
        message Start {}
        message Relay internal { amount: int }
        on Start { send self, Relay { amount: 5 } }
        on Relay(m) { send "worker", Total { amount: m.amount } }
    """
    with serving(service(EUROS + relay, 1)) as (member,):
        first = member.send("Price", "first", item=1, amount=7)
        member.send("Start")
        roll([member], EUROS + relay.replace('mailbox "worker"', 'mailbox "courier"'))
        member.await_status("would no longer be reliable")
        assert "no token has that name" in member.log()
        for count in range(1, 6):
            fields = "".join(f"extra{number}: int = {number}, " for number in range(count))
            deploy([member], (EUROS + relay).replace("{ amount: int }", f"{{ {fields}amount: int }}").replace("Price", "Cost"))
        assert member.send("Price", "first", item=1, amount=7) == first
        for amount in (7, 5):
            (letter,) = member.ask("GET", "/mailbox?wait=60", caller="worker")[1]["letters"]
            assert letter["message"]["body"].items() >= {"amount": amount, "extra4": 4}.items()
            member.ask("DELETE", f"/mailbox?through={letter['cursor']}", caller="worker")


def rehearsals(_options):
    with serving(service(EUROS, 1)) as (member,):
        member.send("Price", item=1, amount=7)
        member.pasc("backup", "data/cluster.toml", "saved")
        member.stop()
        files = {"cents.pasc": CENTS, "gifts.pasc": NO_GIFTS, "show.jsonl": '{"from": "ann", "type": "Show", "body": {}}\n'}
        files["cheap.pasc"] = CENTS + 'invariant "all is cheap" { all(it < 100 for _, it in prices) }\n'
        for name, text in files.items():
            (member.directory / name).write_text(text)
        before = member.pasc("dump", "data")
        for source in ("saved", "data", "data/n1"):
            assert "migration 1 cents" in member.pasc("check", "--upgrade", source, "cents.pasc")
            assert "Gift" in member.pasc("check", "--upgrade", source, "gifts.pasc", code=1)
            assert "all is cheap" in member.pasc("check", "--upgrade", source, "cheap.pasc", code=1)
            assert '"amount": 700' in member.pasc("run", "cents.pasc", "--from", source, "--trace", "show.jsonl")
        assert member.pasc("dump", "data") == before
        (member.directory / "edited.pasc").write_text(CENTS.replace("100", "1000"))
        assert "has changed since it ran" in member.pasc("check", "--upgrade", "cents.pasc", "edited.pasc")
        deploy([member], CENTS)
        member.stop()
        (member.directory / "euros.pasc").write_text(EUROS)
        forced = member.pasc("check", "--upgrade", "data", "euros.pasc", "--force-rollback")
        assert "only `--force-rollback` allows this: this version is from before `migration 1 cents`" in forced, forced
        assert "the saved data comes first" in member.pasc("check", "--upgrade", "cents.pasc", "saved", code=2)
        member.pasc("dump", "data", "cents.jsonl")
        member.program = EUROS
        assert "would misread" in member.restore("cents.jsonl", code=5)


def rehearse(member, program, *flags, code=0):
    (member.directory / "next.pasc").write_text(program)
    member.pasc("backup", "data/cluster.toml", "saved", "--replace")
    return member.pasc("check", "--upgrade", "saved", "next.pasc", *flags, code=code)


def invariants(_options):
    """The rehearsal and the deploy give the same verdict, in place and on a rebuilt state."""
    cheap = 'invariant "all is cheap" { all(it < 100 for _, it in prices) }\n'
    endless = 'invariant "endless" { var n = 0; while prices.len() > 0 { n = 1 - n }; n == 2 }\n'
    fill = "message Fill {}\non Fill { for item in 2..100_000 { prices[item] = 0 } }\n"
    for is_large in (False, True):
        with serving(service(EUROS + fill + cheap, 3)) as members:
            first = members[0]
            first.send("Price", item=1, amount=7)
            if is_large:
                first.send("Fill")
            assert '"all is cheap" would not hold' in rehearse(first, CENTS + cheap, code=1)
            roll(members, CENTS + cheap)
            members[1].await_status('"all is cheap" would not hold')
            assert totals(members) == {7}
            first.send("Price", item=1, amount=200)
            assert "does not stop the deploy" in rehearse(first, CENTS + cheap)
            deploy(members, CENTS + cheap + ("" if is_large else endless))
            assert totals(members) == {20_000}
            assert all("the deploy ran `migration 1 cents`, which writes `prices`" in it.log() for it in members)


def reports(_options):
    """What a rehearsal and the log say about a deploy that succeeds."""
    old = f"""
        reliable mailbox "worker" for 1
        record Customer {{ story: text, euros: int, fax: text }}
        message Add {{}}
        message Done {{}}
        message Refund internal {{ euros: int }}
        state {{ customers: map<int, Customer>, notes: int = 1 }}
        on Add {{
            customers[4] = Customer {{ story: "{"long " * 80}", euros: 5, fax: "555" }}
            reply Done {{}}
            send self, Refund {{ euros: 3 }}
        }}
        on Refund(m) {{ send "worker", m }}
    """
    new = old.replace(", fax: text", ", fee: int = 5").replace(', fax: "555"', "").replace(", notes: int = 1", "")
    new += """
        drop notes
        param rate: int = 1
        const hundred: int = 100
        proc cents(euros: int) -> int { euros * hundred * rate }  // a comment
        record Was { story: text, euros: int }
        record Old { customers: map<int, Was> }
        migration 1 cents(old: Old) { for id, it in old.customers { customers[id] = Customer { story: it.story, euros: cents(it.euros) } } }
    """
    with serving(service(old, 1)) as (member,):
        member.send("Add")
        member.send("Add")
        report = rehearse(member, new)
        for expected in (
            "waiting messages to `self` (1 × `Refund`)",
            "letters (1 × `Refund`)",
            "remembered replies (2 × `Done`)",
            "discards the field `fax` of `Customer` in `customers`",
            "- value.euros: 5\n  + value.euros: 500",
            "the parameter `rate`, which has its default here",
        ):
            assert expected in report, report
        assert "+ value.euros: 1000" in rehearse(member, new, "--param=rate=2")
        deploy([member], new)
        assert "discarded all of `notes`" in member.log() and "discarded the field `fax`" in member.log(), member.log()
        assert "has changed" not in rehearse(member, new.replace("a comment", "another").replace("euros * hundred", "euros*hundred"))
        edits = {"`hundred`": ("int = 100", "int = 10"), "`cents`": ("* rate", "+ rate"), "`Customer`": ("int = 5", "int = 9")}
        for name, (before, after) in edits.items():
            assert f"has changed since it ran: {name}" in rehearse(member, new.replace(before, after))


def waiting(_options):
    """The status names the member that a deploy waits for."""
    program = CENTS + "param fee: int = 0\nparam tax: int = 0\n"
    with serving(service(EUROS, 3)) as members:
        first, second, last = members
        for member in (first, second):
            member.flags += ["--param=fee=1", "--param=tax=2"]
        roll([first, second], program)
        first.await_status("the deploy waits for n3, which differs from n1 in the parameter `fee` and the parameter `tax` and the program")
        last.flags += ["--param=tax=2", "--param=fee=3"]
        roll([last], program)
        first.await_status("the deploy waits for n3, which differs from n1 in the parameter `fee`\n")
        last.flags[-1:] = ["--param=fee=1", "--force-rollback"]
        roll([last], program)
        first.await_status("the deploy waits for n3, which differs from n1 in the option `--force-rollback`\n")
        last.stop()
        first.await_status("the deploy waits for n3, which does not answer")
        last.flags.pop()
        last.start()
        wait_for("the switch", lambda: all(member.metric("program_waits_for_upgrade") == 0 for member in members))
        assert "the deploy waits" not in first.pasc("status", "data/cluster.toml")


def upgrade(_options):
    """`7fa589d` has accepted deploys that are now refused. They replay as they ran, and the service can still deploy."""
    members = service(EUROS, 3)
    for member in members:
        member.binary = release("7fa589d").binary
    without = EUROS + 'invariant "all is cheap" { all(it < 100 for _, it in prices) }\n'
    with serving(members):
        first, _, last = members
        first.send("Price", item=1, amount=7)
        roll([last], without + CENTS.removeprefix(EUROS))
        last.stop()
        shutil.copytree(last.data, last.directory / "before")
        last.start().wait()
        # The switch begins once these two have the program, and another restart of the third could abort it.
        deploy(members[:2], last.program)
        deploy(members, without)
        for member in members:
            member.stop()
            member.binary = PASC
        # One member offers another program, so that the service keeps its stored version for now.
        members[1].program = without + "message Other {}"
        for member in members:
            member.start()
        for member in members:
            member.wait()
        wait_until_caught_up(members)
        # This copy has the log only up to the migration, and follows it from there with the new release.
        last.stop()
        last.wipe()
        shutil.copytree(last.directory / "before", last.data)
        last.start().wait()
        assert totals(members) == {700} and "copied the state" not in last.log(), last.log()
        roll([members[1]], without)
        wait_for("the switch", lambda: all(member.metric("program_waits_for_upgrade") == 0 for member in members))
        deploy(members, EUROS + "message Fixed {}")
        deploy(members, EUROS + "migration 2 fee { prices[1] += 1 }")
        assert totals(members) == {701}
        assert not any(member.metric("divergences_total") for member in members)


def stuck(options):
    """`f147907` stops for good in a switch that it cannot convert."""
    members = service(EUROS, 3)
    for member in members:
        member.binary = options.old
    with serving(members):
        members[0].send("Price", item=1, amount=7)
        roll(members[:2], NO_GIFTS)
        members[2].stop()
        members[2].program = NO_GIFTS
        members[2].start()
        wait_for("the failed switch", lambda: sum("Gift" in member.log() for member in members) >= 2)
        for member in members:
            member.kill()
            member.binary, member.program = PASC, EUROS
        for member in members:
            member.start()
        assert totals(members) == {7}
        deploy(members, CENTS)
        assert totals(members) == {700}
        assert len(members[0].ask("GET", "/mailbox", caller="worker")[1]["letters"]) == 1


def main():
    every = (aborts, rollbacks, routes, stored, rehearsals, invariants, reports, waiting, upgrade, stuck)
    scenarios = {scenario.__name__: scenario for scenario in every}
    parser = argument_parser(__doc__)
    parser.add_argument("scenarios", nargs="+", choices=scenarios)
    options = parser.parse_args()
    options.old = release("f147907").binary if "stuck" in options.scenarios else None
    if "upgrade" in options.scenarios:
        release("7fa589d")
    isolate()
    for name in options.scenarios:
        scenarios[name](options)
    verdict(True, f"all went as documented: {', '.join(options.scenarios)}")


if __name__ == "__main__":
    main()
