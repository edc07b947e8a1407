#!/usr/bin/env python3
"""Breaks a service of three members, and repairs it with the commands of docs/operating/recovery.md. Needs namespaces.

The harness stands in for `systemctl`, and `cp` for `scp`. All other commands run as the page has them. The service is new, unless the
environment variable `HISTORY` says that it has `grown` from one member, or has been `restored` before."""

import contextlib
import os
import re
import shlex
import subprocess
import textwrap
import uuid

from harness import PASC, ROOT, chosen_scenarios, free_ports, isolate, serving, verdict, wait_for, wait_until_caught_up
from harness.entries import FULL
from harness.served import Served

PAGE = (ROOT / "docs/operating/recovery.md").read_text()
CLUSTER = "shop-data/cluster.toml"
SHOP = """
message Order  { id: int, note: text = "" }
message Sweep  {}
message Show   {}
message Orders { ids: list<int>, total: int, sweeps: int }
state { orders: map<int, text>, total: int = 0, sweeps: int = 0 }
timer sweep
on Order(m) {
    orders[m.id] = m.note
    total += m.id
}
on Sweep { set sweep in 1ms }
on timer sweep { sweeps += 1 }
on Show { reply Orders { ids: [id for id in 0..1000 if id in orders], total, sweeps } }
"""


class Member(Served):
    """Has the page's file names, and runs whatever `shop.pasc` holds."""

    def __init__(self, ports, number):
        super().__init__(ports, number, 3)
        self.data = self.directory / "shop-data"
        self.files = self.data / self.name
        self.flags += ["--data=shop-data", f"--port={self.port}"]
        self.write("shop.pasc", SHOP)
        self.write("previous.pasc", SHOP)

    def command(self):
        return [PASC, "serve", "shop.pasc", *self.flags]

    def write(self, name, text):
        (self.directory / name).write_text(text)

    def refusal(self, code):
        """Why it does not start."""
        return self.pasc(*self.command()[1:], code=code)

    def status(self):
        return self.pasc("status", CLUSTER, code=None)


def sections():
    """The text under each heading, by its anchor."""
    parts = re.split(r"(?m)^##+ (.+)\n", PAGE)
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-"): text for title, text in zip(parts[1::2], parts[2::2], strict=True)}


def blocks(anchor):
    return [textwrap.dedent(block) for block in re.findall(r"(?s)```bash\n(.*?) *```", sections()[anchor])]


def sees(anchor, text, read):
    """Waits for a text that the entry quotes."""
    assert text in sections()[anchor], f"the entry {anchor} does not quote: {text}"
    wait_for(f"`{text}`", lambda: text in read())


class Shop:
    def __init__(self):
        ports = free_ports()
        self.members = [Member(ports, number) for number in (1, 2, 3)]
        self.ids = []

    def order(self, count=3):
        for _ in range(count):
            self.ids.append(len(self.ids) + 1)
            self.members[0].send("Order", id=self.ids[-1])

    def check(self, **expected):
        """Every member has all acknowledged orders, and the service takes another."""
        self.order(1)
        for member in self.members:
            shown = member.send("Show")
            assert shown == {"ids": self.ids, "total": sum(self.ids), "sweeps": 0} | expected, shown

    def run(self, block, members=None, code=0):
        """Runs a block on some members, or on all. Its first line says whether one member finishes before the next begins."""
        place, *lines = block.replace("&&\n", "&& ").splitlines()
        assert (members is None) == place.startswith("# On every member"), place
        members = members or self.members
        if "at the same time" in place:
            steps = [(member, line) for line in lines for member in members]
        else:
            steps = [(member, line) for member in members for line in lines]
        return [self.execute(member, line, code if line == lines[-1] else 0) for member, line in steps]

    def execute(self, member, line, code):
        if action := re.fullmatch(r"systemctl (stop|start|restart) pasc@shop", line):
            if action[1] != "start":
                member.stop()
            if action[1] != "stop" and not member.process:
                member.start()
            return ""
        for number, host in enumerate(self.members, 1):
            line = line.replace(f" host{number}:", f" {host.directory}/")
        ready = blocks("how-to-read-the-commands")[0].splitlines()[-1]
        script = f'set -e -o pipefail\npasc() {{ {shlex.quote(str(PASC))} "$@"; }}\nscp() {{ cp "$@"; }}\n{ready}\n{line}'
        variables = {"OPTIONS": " ".join(member.flags), "ADDRESS": f"127.0.0.1:{member.node_port}", "no_proxy": "*"}

        def attempt():
            ran = subprocess.run(["bash", "-c", script], cwd=member.directory, env=os.environ | variables, capture_output=True, text=True)
            # On a slow machine, a node can miss the time limit of these two commands.
            assert ran.returncode == code or line.startswith(("pasc status", "pasc backup")), f"{line}: {ran}"
            return [ran.stdout + ran.stderr] if ran.returncode == code else []

        return wait_for(f"`{line}`", attempt)[0]

    def write(self, name, text):
        for member in self.members:
            member.write(name, text)

    def roll(self, program):
        self.write("shop.pasc", program)
        self.run(*blocks("deploys-and-programs"))

    def deploy(self, program):
        self.roll(program)
        wait_for("the switch", lambda: self.members[0].status().count("waits_for_upgrade false") == 3)

    def grow(self, stack):
        """Each member starts with those before it in its list. As the page says, its next start has the whole list."""
        first = self.members[0]
        for number, member in enumerate(self.members, 1):
            whole = member.flags[1]
            member.flags[1] = ",".join(whole.split(",")[:number])
            member.start()
            member.flags[1] = whole
            stack.callback(member.kill)
            if number > 1:
                first.pasc("members", CLUSTER, "add", number, f"127.0.0.1:{member.node_port}", "--wait=3m")
            member.wait()

    def restore_backup(self):
        first = self.members[0]
        self.execute(first, f"pasc backup {CLUSTER} sunday.backup", 0)
        for member in self.members:
            member.stop()
        for member in self.members:
            member.restore(first.directory / "sunday.backup")
        for member in self.members:
            member.start()

    def back_up(self):
        self.execute(self.members[0], f"pasc backup {CLUSTER} monday.backup", 0)


@contextlib.contextmanager
def running(shop=None):
    shop = shop or Shop()
    history = os.environ.get("HISTORY")
    assert history in (None, "grown", "restored"), history
    with contextlib.ExitStack() as stack:
        if history == "grown":
            shop.grow(stack)
        else:
            stack.enter_context(serving(shop.members))
        shop.order()
        if history == "restored":
            shop.restore_backup()
        wait_until_caught_up(shop.members)
        yield shop, *shop.members


def alerts():
    rules = (ROOT / "packaging/prometheus/alerts.yml").read_text().split("- alert: ")[1:]
    names = {rule.split()[0] for rule in rules}
    assert names == set(re.findall(r"`(Pasc[A-Z]\w+)`", PAGE)), "the page and the rules name different alerts"
    for rule in rules:
        name, runbook = rule.split()[0], re.search(r"runbook: docs/operating/recovery\.md#(\S+)", rule)
        assert runbook and runbook[1] in sections(), f"{name} has no entry"
        assert re.search(rf"(?m)^\|.*`{name}`.*\(#{runbook[1]}\) \|$", PAGE), f"the table sends {name} elsewhere"


def members_down():
    with running() as (shop, first, second, third):
        second.kill()
        third.kill()
        sees("no-quorum", "no quorum: no leader is in contact with this server and a majority", first.status)
        sees("a-member-is-down", "n3 does not answer", first.status)
        shop.run(*blocks("a-member-is-down"), [second, third])
        shop.check()
        shop.run(*blocks("slow-disks-and-frequent-elections"))


def lost_disk():
    with running() as (shop, first, second, third):
        third.kill()
        third.wipe()
        shop.order()
        shop.run(*blocks("one-member-lost-its-disk"), [third])
        shop.check()
        wait_until_caught_up(shop.members)
        # This order needs the vote of the new member.
        second.kill()
        shop.order()
        second.start()
        shop.check()


def two_lost_disks():
    with running() as (shop, first, second, third):
        shop.back_up()
        shop.order()
        wait_until_caught_up(shop.members)
        for member in (second, third):
            member.kill()
            member.wipe()
        for member in (second, third):
            member.start()
        sees("a-majority-lost-their-disks", "If half of the members or more have lost their files", first.status)
        wait_for("the new directories", lambda: second.files.exists() and third.files.exists())
        # The second attempt must keep the order that was placed after the first.
        for _ in range(2):
            assert restore_best(shop) != "rescue/monday.backup"
            (first.directory / "monday.backup").unlink()
            shop.back_up()
            shop.check()


def stale_survivor():
    """The only member with its disk has missed the writes before the backup, but has run since."""
    with running() as (shop, first, second, third):
        third.stop()
        shop.order()
        shop.back_up()
        for member in (first, second):
            member.kill()
            member.wipe()
        for member in shop.members:
            member.start()
        sees("no-quorum", "no quorum: no leader is in contact with this server and a majority", third.status)
        wait_for("the new directories", lambda: first.files.exists() and second.files.exists())
        assert restore_best(shop) == "rescue/monday.backup"
        shop.check()


def chosen_by(outputs):
    return re.search(r"(?m)^(\S+) holds all writes of the others", outputs[0])[1]


def restore_best(shop):
    stop, compare, copy, restore, start = blocks("a-majority-lost-their-disks")
    shop.run(stop)
    source = chosen_by(shop.run(compare, shop.members[:1]))
    shop.run(copy.replace("rescue/n1", source), shop.members[:1])
    shop.run(restore)
    shop.run(start)
    return source


def wrong_id():
    entry = "a-wrong-id-or-a-clone"
    with running() as (shop, first, second, third):
        right = third.flags
        third.stop()
        addresses = ",".join(f"127.0.0.1:{it.node_port}" for it in (first, third, second))
        third.flags = ["--id=2", f"--members={addresses}", *right[2:]]
        sees(entry, "it holds member 3 of 3 of the service shop, but the options describe member 2", lambda: third.refusal(2))
        third.wipe()
        third.start()
        sees(entry, "two processes run as n2", first.log)
        shop.order()
        stop, start = blocks(entry)
        shop.run(stop, [third])
        third.flags = right
        shop.run(start, [third])
        shop.check()


def full_disk():
    def mount(*options):
        for member in shop.members:
            member.data.mkdir(exist_ok=True)
            subprocess.run(["mount", "-t", "tmpfs", "-o", ",".join(options), "none", member.data], check=True)

    def order_much(number):
        return first.post("Order", id=1000 + number, note=uuid.uuid4().hex * 6000)[0]

    shop = Shop()
    mount("size=40M")
    with running(shop) as (_, first, _, _):
        refused, status = next((number, status) for number in range(400) if (status := order_much(number)) >= 300)
        assert status == FULL, status
        sees("a-full-disk", "the disk is full", lambda: "".join(member.log() for member in shop.members))
        look, start = blocks("a-full-disk")
        shop.run(look)
        mount("remount", "size=300M")
        shop.run(start)
        wait_for("room", lambda: order_much(refused) < 300)
        wait_for("room on all members", lambda: not any(member.metric("disk_full") for member in shop.members))
        shop.check(total=sum(range(1000, 1001 + refused)) + sum(range(len(shop.ids) + 2)))
        for member in shop.members:
            member.kill()
            subprocess.run(["umount", member.data], check=True)


def stuck_deploys():
    with running() as (shop, first, _, _):
        first.stop()
        shop.write("shop.pasc", SHOP + "oops")
        sees("the-new-program-does-not-compile", "error[E0020]: unexpected `oops`", lambda: first.refusal(1))
        shop.run(*blocks("the-new-program-does-not-compile"))
        shop.check()

        failing = SHOP + "migration 1 count { sweeps = total / sweeps }"
        first.stop()
        first.write("shop.pasc", failing)
        first.start()
        sees("a-deploy-waits", "the deploy waits for n2, which differs from n1 in the program", first.status)
        shop.roll(failing)
        sees("a-deploy-was-aborted", "the deploy was aborted, and the old program stays active", first.status)
        sees("a-deploy-was-aborted", "the upgrade was aborted", first.log)
        shop.check()

        fixed = SHOP + "migration 1 count { sweeps = 7 }"
        first.write("fixed.pasc", fixed)
        shop.run(*blocks("a-deploy-was-aborted"), [first])
        shop.deploy(fixed)
        shop.check(sweeps=7)


def wrong_program():
    (compare,) = blocks("the-active-program-is-wrong")
    with running() as (shop, first, _, _):
        shop.deploy(SHOP.replace("total, sweeps }", "total: -total, sweeps }"))
        shop.order()
        assert first.send("Show")["total"] < 0
        shop.run(compare, [first])
        shop.deploy(SHOP)
        shop.check()

        # After a migration there is no way back, but another migration repairs the data.
        wrong = SHOP + "migration 1 shift { total += 5000 }\n"
        shop.deploy(wrong)
        shop.order()
        # Following the entry again must not overwrite what the first attempt has saved.
        backup = first.directory / "now.backup"
        assert "the file exists" in shop.run(compare, [first], code=2)[0]
        backup.rename(backup.with_stem("first-attempt"))
        shop.run(compare, [first], code=1)
        saved = backup.read_bytes()
        fixed = wrong + "migration 2 shift_back { total -= 5000 }"
        first.write("fixed.pasc", fixed)
        shop.run(*blocks("a-deploy-was-aborted"), [first])
        shop.deploy(fixed)
        shop.check()
        assert backup.read_bytes() == saved


def failing_timer():
    shop = Shop()
    shop.write("shop.pasc", SHOP.replace("sweeps += 1", "sweeps += total / sweeps"))
    with running(shop) as (_, first, _, _):
        first.send("Sweep")
        sees("a-timer-keeps-failing", "n1 warns: the timer `sweep` keeps failing with", first.status)
        shop.check()
        first.write("fixed.pasc", SHOP)
        shop.run(*blocks("a-deploy-was-aborted"), [first])
        shop.deploy(SHOP)
        wait_for("the timer", lambda: first.send("Show")["sweeps"] and "keeps failing" not in first.status())
        shop.check(sweeps=1)


def destructive_timer():
    shop = Shop()
    shop.write("shop.pasc", SHOP.replace("sweeps += 1", "for id in 1..3 { orders.remove(id) }\n set sweep in 100ms"))
    with running(shop) as (_, first, _, _):
        first.send("Order", id=0, note="old")
        shop.back_up()
        first.send("Order", id=0, note="new")
        shop.order()
        first.send("Sweep")
        wait_for("the damage", lambda: 1 not in first.send("Show")["ids"])
        stop = blocks("a-majority-lost-their-disks")[0]
        compare, merge, restore, start = blocks("a-timer-destroys-data")
        shop.run(stop)
        source = chosen_by(shop.run(compare, [first]))
        # Without the backup, the commands must not produce a dump that repairs nothing.
        shop.run(merge.replace("monday.backup", "missing.backup"), [first], code=5)
        assert not (first.directory / "rescue/merged.jsonl").exists()
        shop.run(merge.replace("rescue/n1", source), [first])
        assert '"new"' in (first.directory / "rescue/orders.jsonl").read_text()
        shop.write("fixed.pasc", SHOP)
        shop.run(restore)
        shop.run(start)
        # The timer is still set, and now runs the corrected handler.
        wait_for("the timer", lambda: first.send("Show")["sweeps"])
        shop.check(ids=[0, *shop.ids, len(shop.ids) + 1], sweeps=1)

        # A second attempt keeps the order that was placed after the first, and the first attempt's files.
        shop.run(stop)
        shop.run(merge.replace("rescue/n1", chosen_by(shop.run(compare, [first]))), [first])
        shop.run(restore)
        shop.run(start)
        shop.check(ids=[0, *shop.ids, len(shop.ids) + 1], sweeps=1)
        assert list(first.directory.glob("rescue-*/now.jsonl"))


def main():
    disks = (lost_disk, two_lost_disks, stale_survivor, full_disk)
    every = (alerts, members_down, *disks, wrong_id, stuck_deploys, wrong_program, failing_timer, destructive_timer)
    scenarios = chosen_scenarios(__doc__, *every)
    isolate(needs_namespaces="full_disk" in scenarios)
    for name, scenario in scenarios.items():
        print(name, flush=True)
        scenario()
    verdict(True, f"the manual's commands recover the service: {', '.join(scenarios)}")


if __name__ == "__main__":
    main()
