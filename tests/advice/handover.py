"""Advice about ZooKeeper's files and pasc's state, when it is unclear which of them is current."""

import contextlib
import shutil
from pathlib import Path

from configured import Configured, snapshot
from harness import free_ports, new_directory, serving, wait_until_caught_up
from slips import create, has
from steps import back_up, logged, named, refusal, restore, restore_all, run, says, start, stop

OLD = snapshot([("/imported", b"", 0)])


@contextlib.contextmanager
def migrated(size):
    """Yields servers that have taken over `/imported` from ZooKeeper, and have created `/live` since."""
    ports = free_ports()
    servers = [Configured(ports, id).fill(OLD) for id in range(1, size + 1)]
    for server in servers:
        server.list([it.line() for it in servers if size > 1])
    with serving(servers):
        create(servers[0], "/live")
        if size > 1:
            wait_until_caught_up(servers)
        yield servers


def check(servers, is_live=True):
    for server in servers:
        assert (has(server, "/imported"), has(server, "/live")) == (True, is_live), f"{server.name} has another tree"
    create(servers[0], "/writable")


def move_away(path):
    return Path(path).rename(new_directory("aside") / "moved")


def state_of(server):
    return next(it for it in server.data.with_name("pasc").iterdir() if it.is_dir() and not it.suffix)


def save(server):
    return back_up(server, cluster="data/pasc/cluster.toml")


def lose_state(server):
    server.stop()
    move_away(state_of(server))
    return refusal(server)


def delete_note(message):
    Path(named(message, r'delete "?(/\S*pasc-handover)')).unlink()


def damage_note(server):
    """Returns the message that follows once the note is deleted."""
    server.stop()
    server.data.with_name("pasc-handover").write_text("?")
    Path(named(refusal(server), r"(/\S+): it is damaged; delete it")).unlink()
    return refusal(server)


def lost_state_alone():
    with migrated(1) as (server,):
        backup = save(server)
        says(lose_state(server), "restore a backup")
        restore(server, backup)
        check([server.start()])
        message = lose_state(server)
        says(message, "restore a backup. To import the old data again, without any later write, delete")
        delete_note(message)
        check([server.start()], is_live=False)


def lost_state_of_member():
    with migrated(3) as servers:
        last, backup = servers[-1], save(servers[0])
        says(lose_state(last), "restore a backup")
        restore(last, backup, named(restore(last, backup, succeeds=False), "add `(.*?)`"))
        check([last.start(), *servers])
        wait_until_caught_up(servers)
        delete_note(lose_state(last))
        check([last.start(), *servers])
        wait_until_caught_up(servers)
        move_away(last.data.with_name(named(lose_state(last), "To copy the tree from the other members, move `(.*?)` out")))
        check([last.start(), *servers])


def two_histories():
    """Only one member of a healthy ensemble is in doubt."""
    with migrated(3) as servers:
        message = damage_note(servers[0])
        says(message, "To keep pasc's tree, move `version-2` out of `dataDir` and `dataLogDir` on this member")
        aside = move_away(named(message, r"such as (/\S+version-2)"))
        check([servers[0].start(), *servers])

        stop(servers)
        aside.rename(servers[0].data)
        says(refusal(servers[0]), f"To discard pasc's tree and import ZooKeeper's, stop all members, and move {state_of(servers[0])} and")
        for server in servers:
            move_away(state_of(server))
            move_away(server.data.with_name("pasc-handover"))
        start(servers)
        check(servers, is_live=False)


def lost_export():
    with migrated(1) as (server,):
        server.stop()
        run(server.tool("export"))
        move_away(server.data)
        delete_note(refusal(server))
        check([server.start()])

        run(server.tool("export"))
        server.stop()
        move_away(server.data)
        message = refusal(server)
        delete_note(message)
        says(message, "If the server was running during the export, it is still frozen, so also export again")
        run(server.tool("export"))
        check([server.start()])


def older_files():
    """The export is replaced by ZooKeeper's files from before the migration."""
    with migrated(1) as (server,):
        server.stop()
        run(server.tool("export"))
        move_away(server.data)
        message = refusal(server.fill(OLD))
        state = state_of(server)
        says(message, f"To import the files anyway, without any later write, move {state} away if it exists, and delete")
        move_away(state)
        delete_note(message)
        check([server.start()], is_live=False)


def stopped_ensemble():
    with migrated(3) as servers:
        servers[0].stop()
        create(servers[1], "/last")
        stop(servers)
        message = run(servers[0].tool("export"), succeeds=False)
        exports = new_directory("exports")
        for server in servers:
            run(server.tool("export", named(message, "export each member with `(.*?)`"), exports / server.name))
        latest = max(exports.glob("*/version-2/snapshot.*"), key=lambda it: int(it.suffix[1:], 16)).parent
        says(message, "move `version-2` out of `dataDir` and `dataLogDir`, and copy the `version-2` with the highest zxid into `dataDir`")
        for server in servers:
            move_away(server.data)
            shutil.copytree(latest, server.data)
            server.is_ours = False
        start(servers)
        check(servers)
        assert all(has(server, "/last") for server in servers)


def only_participant():
    """It shows the same hint when it is new, and when it has lost its disk while an observer still has the tree."""
    ports = free_ports()
    participant, observer = servers = [Configured(ports, id, standaloneEnabled="false").fill(OLD) for id in (1, 2)]
    for server in servers:
        server.list([participant.line(), observer.line("observer")])
    flag = named(run(participant.tool("check"), succeeds=False), "needs `(.*?)` at its first start")
    with contextlib.ExitStack() as stack:
        for server in servers:
            stack.callback(server.start().kill)
        logged(participant, f"start a new cluster with `{flag}`")
        participant.stop()
        participant.options = [flag]
        start([participant])
        create(participant, "/live")
        check(servers)
        participant.stop()
        participant.wipe()
        participant.options = []
        (participant.directory / "log").unlink()
        message = logged(participant.start(), "is the only member")
        says(message, "If an observer has the data, stop all, and use `pasc restore` on each with a copy of that observer's directory")
        stop(servers)
        source = shutil.copytree(state_of(observer), observer.directory / "copy")
        restore_all(servers, source)
        check(servers)
