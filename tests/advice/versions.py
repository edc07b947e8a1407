"""Advice from a service that refuses another version of its program."""

import contextlib

from harness import serving, wait_for
from harness.served import deploy, roll, service
from steps import CLUSTER, back_up, named, restore_all, says


def program(state, change="", shown="", more=""):
    """`Change` runs `change`, and counts its calls. `Show` returns that count, followed by the numbers in `shown`."""
    return f"""
        message Change {{}}
        message Show {{}}
        message Shown {{ numbers: list<int> }}
        state {{ calls: int = 0, {state} }}
        on Change {{ calls += 1; {change} }}
        on Show {{ reply Shown {{ numbers: [calls, {shown}] }} }}
        {more}
    """


@contextlib.contextmanager
def changed(source):
    """Yields a member that has had one `Change`, and a backup from before it."""
    with serving(service(source, 1)) as (member,):
        member.send("Show")
        backup = back_up(member)
        member.send("Change")
        yield member, backup


def refused(member, source, reason):
    roll([member], source)
    return wait_for(f"`{reason}`", lambda: [it for it in member.pasc("status", CLUSTER, code=None).splitlines() if reason in it])[0]


def force(member, message):
    member.flags.append(named(message, "with `(--force.*?)`"))
    deploy([member], member.program)
    member.flags.pop()


def check(member, *numbers):
    wait_for("the switch", lambda: member.metric("program_waits_for_upgrade") == 0)
    found = member.send("Show")["numbers"]
    assert found == list(numbers), found


def go_back(old, new, reason, forced, restored):
    with changed(old) as (member, _):
        backup = back_up(member, "before")
        for restores in (True, False):
            deploy([member], new)
            member.send("Change")
            message = refused(member, old, reason)
            says(message, "restore a backup from before the upgrade")
            if restores:
                restore_all([member], backup)
            else:
                force(member, message)
            check(member, *(restored if restores else forced))


EUROS = program("price: int = 0", "price += 7", "price")
CENTS = program("cents: int = 0", "cents += 700", "cents", "drop price\nrecord Old { price: int }\n")
HANDLER = "on upgrade(old: Old) { cents = old.price * 100 } // intended: E0520\n"


def new_variable():
    new = program("price: int = 0, extra: int = 0", "price += 7; extra += 1", "price")
    go_back(EUROS, new, "`extra` has data", forced=[2, 14], restored=[1, 7])


def corrected_instead():
    wrong = program("price: int = 0, extra: int = 0", "price += 8; extra += 1", "price, extra")
    with changed(EUROS) as (member, _):
        deploy([member], wrong)
        member.send("Change")
        says(refused(member, EUROS, "`extra` has data"), "to keep all of it, correct the newer version and deploy that")
        deploy([member], wrong.replace("+= 8", "+= 7"))
        member.send("Change")
        check(member, 3, 22, 2)


def new_field():
    old = program("rows: list<Row>", "rows.push(Row { a: 7 })", "sum(it.a for it in rows)", "record Row { a: int }")
    new = old.replace("a: int", "a: int, b: int = 0").replace("a: 7", "a: 7, b: 1")
    go_back(old, new, "has data in the field `b`", forced=[2, 14], restored=[1, 7])


def new_type():
    old = program("price: int = 0, extra: int = 0", "price += 7; extra += 1", "price, extra")
    with changed(old) as (member, _):
        deploy([member], EUROS + "drop extra")
        deploy([member], program('price: int = 0, extra: text = ""', "", "price"))
        force(member, refused(member, old, "going back would discard `extra`, because"))
        check(member, 1, 7, 0)


def past_migration():
    go_back(EUROS, EUROS + "migration 1 cents { price *= 100 }", "from before `migration 1 cents`", forced=[2, 707], restored=[1, 7])


def line_of_migration():
    """The advice is right for a version that already counts cents."""
    cents = program("price: int = 0", "price += 700", "price")
    with changed(EUROS) as (member, _):
        deploy([member], cents + "migration 1 cents { price *= 100 }")
        message = refused(member, cents, "That migration has changed `price`")
        deploy([member], cents + named(message, "Add the line `(.*?)` only if the code already expects that change"))
        member.send("Change")
        check(member, 2, 1400)


def forgotten_field():
    def version(fields, row, more=""):
        record = f"record Row {{ {fields}, fee: int = 0 }}\n"
        return program("rows: list<Row>", f"rows.push(Row {{ {row} }})", "sum(it.fee for it in rows)", record + more)

    def migrating(taken, given):
        records = f"record Was {{ euros: int, {taken} }}\nrecord Old {{ rows: list<Was> }}\n"
        step = f"migration 1 cents(old: Old) {{ rows = [Row {{ cents: it.euros * 100, {given} }} for it in old.rows] }}"
        return version("cents: int", "cents: 1", records + step)

    for taken, given, fee in (("fee: int", "fee: it.fee", 3), ("", "fee: 0", 0)):
        with changed(version("euros: int", "euros: 7, fee: 3")) as (member, _):
            says(refused(member, migrating("", ""), "would erase the field `fee`"), "Add the field to the old record and copy it")
            deploy([member], migrating(taken, given))
            check(member, 1, fee)


def past_handler():
    go_back(EUROS, CENTS + HANDLER, "from before an `on upgrade`", forced=[2, 0], restored=[1, 7])


def lost_variant():
    new = program("kind: Kind = Kind.Plain", "kind = if calls == 2 { Kind.Gift } else { Kind.Plain }", more="enum Kind { Plain, Gift }")
    old = program("kind: Kind = Kind.Plain", more="enum Kind { Plain }")
    with changed(old) as (member, backup):
        deploy([member], new)
        member.send("Change")
        says(refused(member, old, "Gift"), "change those values first, or restore a backup from before they were stored")
        member.send("Change")
        deploy([member], old)
        check(member, 3)
        restore_all([member], backup)
        check(member, 0)


def equal_keys():
    old = program("keys: set<Key>", "keys.insert(Key { a: 1 })", "keys.len()", "record Key { a: int }")
    toggle = "let key = Key { a: 1, b: 1 }; if key in keys { keys.remove(key) } else { keys.insert(key) }"
    with changed(old) as (member, backup):
        deploy([member], program("keys: set<Key>", toggle, "keys.len()", "record Key { a: int, b: int = 0 }"))
        member.send("Change")
        member.flags.append("--force-rollback")
        message = refused(member, old, "keys that would become equal")
        says(message, "remove them with the present version, or restore a backup from before they were stored")
        member.send("Change")
        deploy([member], old)
        check(member, 3, 1)
        restore_all([member], backup)
        check(member, 0, 0)


def dropped_variable():
    with changed(EUROS) as (member, _):
        deploy([member], program("") + named(refused(member, program(""), "is gone"), "write `(.*?)` if its value is not needed"))
        check(member, 1)


def half_undone_migration():
    new = program("price: int = 0, fee: int = 0", "", "price, fee", "migration 1 cents")
    with changed(EUROS) as (member, _):
        original = new.rstrip() + " { price *= 100; fee = 5 }"
        deploy([member], original)
        force(member, refused(member, EUROS, "would misread"))
        number = named(refused(member, original, "delete its body"), r"put what must be done again into migration (\d+)")
        deploy([member], new + f"migration {number} fees {{ fee = 5 }}")
        check(member, 1, 700, 5)


def leftover_handler():
    double = "record Before { cents: int }\nmigration 1 double(old: Before) { cents = old.cents * 2 }\n"
    later = CENTS.replace("state {", "state { extra: int = 0,") + double
    with changed(EUROS) as (member, _):
        refused(member, later + HANDLER, "delete that handler once it has run")
        deploy([member], CENTS + HANDLER)
        refused(member, later + HANDLER, "if the handler has already run, delete it")
        deploy([member], later)
        check(member, 1, 1400)


RELIABLE = 'reliable mailbox "worker" for 1\n'


def take_letters(member):
    page = member.ask("GET", "/mailbox?wait=60", caller="worker")[1]
    assert member.ask("DELETE", f"/mailbox?through={page['cursor']}", caller="worker")[0] == 204
    return [letter["message"]["body"]["numbers"] for letter in page["letters"]]


def unread_letters():
    plain = program("", 'send "worker", Shown { numbers: [calls] }')
    with changed(plain + RELIABLE) as (member, _):
        refused(member, plain, "acknowledge them first")
        assert take_letters(member) == [[1]]
        deploy([member], plain)
        deploy([member], plain + RELIABLE)
        member.send("Change")
        force(member, refused(member, plain, "would no longer be reliable"))
        assert take_letters(member) == [[2]]
        check(member, 2)


def waiting_messages():
    relay = 'message Relay internal {}\non Relay { send "worker", Shown { numbers: [0] } }\n'
    old, new = program("", 'send "worker", Shown { numbers: [calls] }; send self, Relay', more=relay + RELIABLE), program("", more=RELIABLE)
    with changed(old) as (member, _):
        refused(member, new, "keep handling it until none is left")
        assert take_letters(member) + take_letters(member) == [[1], [0]]
        deploy([member], new)
        deploy([member], old)
        member.send("Change")
        force(member, refused(member, new, "discard them"))
        assert take_letters(member) == [[2]]
        check(member, 2)
