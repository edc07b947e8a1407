"""Advice about data directories that are missing, damaged, full or somebody else's."""

import contextlib
import shutil
from pathlib import Path

from harness import PASC, Server, free_ports, serving, wait_for
from harness.entries import FULL, members
from harness.served import exchange, service
from steps import NOTES, check, damage, logged, named, notebook, pasc, refusal, restore, restore_all, run, says, start, stop


def move_while_running(member):
    aside = member.files.rename(member.directory / "aside")

    def has_stopped():
        exchange(member.port, "POST", "/Show", Idempotency_Key="goes-through-the-log")
        return member.process.poll() is not None

    wait_for("the node to stop", has_stopped)
    return aside, logged(member, "the data directory was deleted or moved")


def moved_directory():
    with notebook(1) as ((member,), backup):
        aside, message = move_while_running(member)
        says(message, "Put it back if you can")
        says(message, "a single node needs a backup")
        aside.rename(member.files)
        check([member.start()], "early", "late")
        move_while_running(member)
        restore(member, backup)
        check([member.start()], "early")


def lost_directory_of_member():
    with notebook(3) as (members, _):
        last = members[-1]
        says(move_while_running(last)[1], "a member can start with an empty directory if the others are ready")
        last.start()
        check(members, "early", "late")


def damaged_files():
    with notebook(1) as ((member,), backup):
        member.kill()
        snapshot = member.files / "snapshot-entries1"
        aside = snapshot.rename(member.directory / "aside")
        says(refusal(member), "put back what is missing")
        aside.rename(snapshot)
        check([member.start()], "early", "late")

        for note in ("damaged-note", "last"):
            member.send("Add", note=note)
        member.kill()
        damage(next(it for it in sorted(member.files.glob("log-*")) if b"damaged-" in it.read_bytes()), b"damaged-")
        command = named(refusal(member), "keep everything before the damage with `pasc (.*?)`").split()
        pasc(member, *command, "data/cluster.toml", member.files, "--replace")
        check([member.start()], "early", "late")

        member.stop()
        damage(snapshot)
        says(refusal(member), "restore a backup")
        restore_all([member], backup)
        check([member], "early")


def unreadable_file():
    with notebook(1) as ((member,), backup):
        library = member.directory / "unreadable.so"
        run(["cc", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("unreadable.c")])
        for source, notes in ([member.files, "--salvage"], ["early", "late"]), ([backup], ["early"]):
            member.stop()
            inode = (member.files / "snapshot-entries1-paxos").stat().st_ino
            member.prefix = ["env", f"LD_PRELOAD={library}", f"UNREADABLE_INODE={inode}"]
            says(refusal(member), "a single node needs a backup, or `pasc restore --salvage`")
            restore_all([member], *source)
            check([member], *notes)


def missing_mark():
    with notebook(1) as ((member,), _):
        member.stop()
        for name in ("synced", "manifest", "manifest-copy"):
            (member.files / name).unlink()
        (member.files / named(refusal(member), r"`(\w+)` is missing.* create an empty one")).touch()
        check([member.start()], "early", "late")


def unknown_origin():
    with notebook(3) as ((first, _, last), _):
        for puts_back in (True, False):
            last.stop()
            right = last.files.rename(last.directory / "right")
            shutil.copytree(right, last.files, ignore=shutil.ignore_patterns("identity*"))
            (last.directory / "log").unlink()
            says(logged(last.start(), "n3 has data of unknown origin"), "Put the right directory back, or move this one aside")
            last.stop()
            last.files.rename(last.files.with_suffix(f".{puts_back}"))
            if puts_back:
                right.rename(last.files)
            check([last.start(), first], "early", "late")


def renamed_cluster():
    with notebook(3) as (nodes, _):
        stop(nodes)
        for node in nodes:
            node.flags.append("--set=name=renamed")
        name = named(refusal(nodes[0]), "stop all nodes and rename the file `(.*?)` on each")
        for node in nodes:
            (node.files / name).rename(node.files / f"{name}.old")
        start(nodes)
        check(nodes, "early", "late")


class Plain(Server):
    """A node whose processes are not replicated."""

    def __init__(self, *processes):
        super().__init__("n1", free_ports())
        self.processes = processes

    def write_cluster_file(self):
        lines = ['name = "plain"', f'nodes = {{ port = {self.port}, directory = "data" }}']
        lines += [f'[[process]]\nname = "{name}"\nprogram = "notes.pasc"\nnode = "n1"' for name in self.processes]
        (self.directory / "cluster.toml").write_text("\n".join(lines))
        (self.directory / "notes.pasc").write_text(NOTES.replace("push(m.note)", "push(m.note); reply Notes { notes }"))
        return "cluster.toml"

    def command(self):
        return [PASC, "node", self.write_cluster_file(), "--name=n1"]

    def is_up(self):
        with contextlib.suppress(OSError), self.connect():
            return True

    def send(self, process, message):
        return pasc(self, "send", "cluster.toml", process, message, "--wait=3m")


def retired_process():
    with serving([Plain("retired", "kept")]) as (node,):
        for process in node.processes:
            node.send(process, f'Add {{ note: "for {process}" }}')
        node.kill()
        node.processes = ["kept"]
        name = named(refusal(node), "will never come back, move `(.*?)` out of that directory")
        (node.data / "n1" / name).rename(node.directory / name)
        for _ in range(2):
            says(node.start().wait().send("kept", "Show {}"), '["for kept"]')
            node.stop()
        node.processes = ["retired", "kept"]
        (node.directory / name).rename(node.data / "n1" / name)
        for _ in range(2):
            says(node.start().wait().send("retired", "Show {}"), '["for retired"]')
            node.stop()


def process_returns_late():
    with serving([Plain("retired", "kept")]) as (node,):
        node.send("retired", 'Add { note: "early" }')
        pasc(node, "backup", "cluster.toml", "before.backup")
        node.stop()
        snapshot = node.data / "n1" / "snapshot-retired"
        aside = snapshot.rename(node.directory / "aside")
        node.processes = ["kept"]

        def has_compacted():
            # Each start begins a file of the log, and a node merges them once there are many.
            node.start().wait().send("kept", "Show {}")
            node.stop()
            return not (node.data / "n1" / "log-1").exists()

        wait_for("a compaction", has_compacted, 600)
        node.processes = ["retired", "kept"]
        aside.rename(snapshot)
        message = refusal(node)
        (node.data / "n1" / named(message, "To start `retired` empty, move `(.*?)` out of that directory")).rename(aside)
        says(node.start().wait().send("retired", "Show {}"), "[]")
        node.stop()
        says(message, "If you need the data of `retired`, restore a backup")
        pasc(node, "restore", "cluster.toml", "before.backup", "--name=n1", "--replace")
        says(node.start().wait().send("retired", "Show {}"), '["early"]')

        # A restore leaves no snapshot of a later process behind, so that process can be added again.
        for _ in range(2):
            node.stop()
            node.processes = ["retired", "kept"]
            pasc(node, "restore", node.write_cluster_file(), "before.backup", "--name=n1", "--replace")
            node.processes.append("later")
            says(node.start().wait().send("later", 'Add { note: "new" }'), '["new"]')


@contextlib.contextmanager
def small_disk(nodes):
    """Runs the nodes, the last one on a small disk, and yields the name for another program's file on it."""
    disk = nodes[-1].data
    disk.mkdir()
    run(["mount", "-t", "tmpfs", "-o", "size=48m", "tmpfs", disk])
    with contextlib.ExitStack() as stack:
        stack.callback(run, ["umount", disk])
        for node in nodes:
            stack.callback(node.kill)
        start(nodes)
        yield disk / "filler"


def fill_up(filler):
    with contextlib.suppress(OSError), open(filler, "ab") as file:
        file.write(bytes(shutil.disk_usage(filler.parent).total))


def full_disk():
    (node,) = members(1)

    def adds(first):
        return node.call("Fill", first=first, count=10, length=60_000)[0] != FULL

    with small_disk([node]) as filler:
        filler.write_bytes(bytes(20 << 20))
        count = next(first for first in range(0, 1000, 10) if not adds(first))
        logged(node, "Delete data or free some space; the node then continues by itself")
        filler.unlink()
        wait_for("room", lambda: adds(count))
        assert node.count() == count + 10

        assert not all(adds(first) for first in range(count, 1000, 10))
        node.call("Clear")
        wait_for("room", lambda: adds(0))
        node.kill()
        assert node.start().count() == 10


def no_reserve():
    nodes = service(NOTES, 3)
    last = nodes[-1]
    with small_disk(nodes) as filler:
        last.send("Add", note="early")
        aside = last.files.with_suffix(".replaced-1")
        aside.mkdir()
        (aside / "log-1").write_text("old")
        # The node's own files fill the disk in the second round, so that an empty directory has room.
        for file, remedy in (filler, filler.unlink), (last.files / "filler", lambda: shutil.rmtree(last.files)):
            last.stop()
            for name in ("reserve", "spare"):
                (last.files / name).unlink(missing_ok=True)
            fill_up(file)
            message = refusal(last)
            says(message, "Free some space")
            says(message, f"Old files take room in {aside} (1 MiB)")
            says(message, "If the other members are ready and have copies of all its data, an empty directory will also do")
            check(nodes[:2], "early")
            remedy()
            check([last.start()], "early")
