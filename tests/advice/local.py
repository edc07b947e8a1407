"""Slips with a service whose nodes all run on one machine, under `pasc serve --nodes`."""

import contextlib
import os
import subprocess

from harness import serving, wait_for
from harness.served import service
from steps import CLUSTER, NOTES, back_up, check, named, pasc, refusal, restore, says


def local(nodes, program=NOTES):
    (server,) = service(program, 1)
    server.flags = ["--token-file=tokens", f"--node-port={server.node_port}", f"--nodes={nodes}"]
    return server


def interrupt_restore(server, backup):
    """The command blocks when it reports the first node, because the pipe is full."""
    reading, writing = os.pipe2(os.O_NONBLOCK)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(writing, b"x" * 4096)
    os.set_blocking(writing, True)
    identity = server.files / "identity"
    before = identity.read_bytes()
    with subprocess.Popen([*server.command(), "--restore", backup, "--replace"], cwd=server.directory, stderr=writing) as command:
        wait_for("the first node", lambda: identity.read_bytes() != before and not (server.files / "restoring").exists())
        command.kill()
    os.close(reading)
    os.close(writing)


def interrupted_restore():
    with serving([local(3)]) as (server,):
        server.send("Add", note="early")
        backup = back_up(server)
        server.send("Add", note="late")
        server.stop()

        interrupt_restore(server, backup)
        for node in ("n2", "n3"):
            message = refusal(server)
            says(message, f"{node} did not finish")
            says(pasc(server, "node", CLUSTER, "--name", node, succeeds=False), f"{node} did not finish")
            (server.directory / named(message, "the old data or nothing, delete (.*)")).unlink()
        server.files.rename(server.directory / "restored")
        check([server.start()], "early", "late")
        server.stop()

        interrupt_restore(server, backup)
        restore(server, backup, named(refusal(server), "Repeat it with `(.*?)`"))
        check([server.start()], "early")
        server.send("Add", note="later")
        server.stop()

        pasc(server, "dump", backup, "saved.jsonl")
        interrupt_restore(server, "saved.jsonl")
        restore(server, "saved.jsonl", named(refusal(server), "Repeat it with `(.*?)`"))
        check([server.start()], "early")


def released_mark():
    with serving([local(1)]) as (server,):
        server.send("Add", note="early")
        backup = back_up(server)
        server.send("Add", note="late")
        server.stop()
        mark = server.data / "n1.restoring"
        mark.touch()
        (server.directory / named(refusal(server), "To keep this node's old state instead, delete (.*)")).unlink()
        check([server.start()], "early", "late")
        server.stop()
        mark.touch()
        restore(server, backup, named(refusal(server), "Repeat it with `(.*?)`"))
        check([server.start()], "early")


def failed_restore():
    """The second of three new directories cannot be written."""
    with serving([local(3)]) as (server,):
        server.send("Add", note="early")
        backup = back_up(server)
        server.stop()
        server.wipe()
        obstacle = server.data / "n2" / "lock"
        (obstacle / "content").mkdir(parents=True)
        message = restore(server, backup, succeeds=False)
        says(message, "The restore of n2, n3 is unfinished")
        (obstacle / "content").rmdir()
        obstacle.rmdir()
        says(refusal(server), "n2 did not finish")
        restore(server, backup, named(message, "safe to repeat it with `(.*?)`"))
        check([server.start()], "early")


def more_nodes():
    with serving([local(1)]) as (server,):
        server.send("Add", note="early")
        backup = back_up(server)
        server.stop()
        server.flags[-1] = "--nodes=3"
        says(refusal(server), "To change `--nodes`, restore a backup into a new directory")
        server.data = server.directory / "three"
        restore(server, backup)
        check([server.start()], "early")


def damaged_options():
    server = local(1)
    with serving([server]):
        server.send("Add", note="early")
        server.stop()
        options = server.data / "options.toml"
        options.write_text("format = ")
        says(refusal(server), "move it away, and give all options again")
        options.rename(options.with_suffix(".old"))
        check([server.start()], "early")


def forced_once():
    server = local(1)
    server.flags.append("--force-rollback")
    with serving([server]):
        server.send("Add", note="early")
        server.stop()
        server.start().wait().stop()
        server.program = NOTES + "message Other {}\non Other {}\n"
        says(refusal(server), "the option applies once. Start without it")
        server.flags.pop()
        check([server.start()], "early")


def ports_of_another_service():
    with serving([local(1)]) as (server,):
        assert "other processes" not in pasc(server, "status", CLUSTER)
        text = (server.directory / CLUSTER).read_text()
        (server.directory / "data/other.toml").write_text(text.replace('name = "entries"', 'name = "other"'))
        says(pasc(server, "status", "data/other.toml"), "n1 runs other processes than the cluster file lists")
        message = pasc(server, "backup", "data/other.toml", "saved", succeeds=False)
        assert "does not match the cluster file" in message and "--force" not in message, message
