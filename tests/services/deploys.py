#!/usr/bin/env python3
"""Deploys good and bad versions of a service, takes them back, and rehearses them."""

from harness import PASC, argument_parser, isolate, serving, verdict, wait_for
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
        for program in (EUROS, CENTS):
            deploy(members, program)
            assert totals(members) == {700}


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
        roll([member], EUROS + relay.replace('mailbox "worker"', 'mailbox "wroker"'))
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
            member.start()
        assert totals(members) == {7}
        deploy(members, CENTS)
        assert totals(members) == {700}
        assert len(members[0].ask("GET", "/mailbox", caller="worker")[1]["letters"]) == 1


def main():
    scenarios = {scenario.__name__: scenario for scenario in (aborts, rollbacks, stored, rehearsals, stuck)}
    parser = argument_parser(__doc__)
    parser.add_argument("scenarios", nargs="+", choices=scenarios)
    options = parser.parse_args()
    options.old = release("f147907").binary if "stuck" in options.scenarios else None
    isolate()
    for name in options.scenarios:
        scenarios[name](options)
    verdict(True, f"all went as documented: {', '.join(options.scenarios)}")


if __name__ == "__main__":
    main()
