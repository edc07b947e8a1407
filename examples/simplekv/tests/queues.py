#!/usr/bin/env python3
"""Runs job queues, a rate limiter and locks on three nodes. Each queue gets 1,000 jobs, and loses the node that it uses halfway through.

    .ci/servers queues      installs the libraries, and runs everything
    queues.py bullmq rq     runs only these
    queues.py --redis       runs everything on Redis, which is killed and restarted instead

Each library has a program in `queues/`, which gets three ports as arguments, one for each node. The program creates the file `halfway`
when it wants the first node killed, and this script then creates `killed`. Needs the ports 25340 to 25359.
"""

import argparse
import contextlib
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time

import balancer
import servers
from servers import measure

PORT = 25340
NODE_PORTS = [PORT + n for n in (1, 2, 3)]
CLIENT_PORTS = [PORT + n for n in (4, 5, 6)]
DEADLINE_SECONDS = 300

PROGRAMS = servers.HERE / "queues"
TOOLS = servers.HERE.parents[2] / "target/tools/queues"
COMMANDS = {
    "bullmq": ["node", PROGRAMS / "bullmq_jobs.js"],
    "rq": [TOOLS / "redis-py-8/bin/python", PROGRAMS / "rq_jobs.py"],
    "sidekiq": ["ruby", PROGRAMS / "sidekiq_jobs.rb"],
    "limits": [TOOLS / "redis-py-5/bin/python", PROGRAMS / "rate_limits.py"],
    "locks-5": [TOOLS / "redis-py-5/bin/python", PROGRAMS / "locks.py"],
    "locks-8": [TOOLS / "redis-py-8/bin/python", PROGRAMS / "locks.py"],
}


@contextlib.contextmanager
def simplekv():
    """Gives a function that kills the first node for good."""
    with servers.simplekv(PORT, 3, "params = { reads = 2, writes = 2 }") as (_, nodes):
        alive = list(nodes)

        def kill():
            victim = alive.pop(0)
            assert victim.poll() is None, "the first node has exited by itself"
            victim.kill()
            victim.wait()

        yield kill
        assert all(node.poll() is None for node in alive), "a node has exited by itself"


@contextlib.contextmanager
def redis():
    """Gives a function that kills Redis and starts it again."""
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        command = servers.redis_command(folder, NODE_PORTS[0], "--appendonly", "yes", "--appendfsync", "no")

        def restart():
            stack.close()
            stack.enter_context(measure.running(command))
            servers.wait(NODE_PORTS[0])

        restart()
        yield restart


@contextlib.contextmanager
def program(name, folder):
    """Runs a library's program. Kills it and its workers at the end."""
    environment = os.environ | {"NODE_PATH": str(TOOLS / "node_modules")}
    process = subprocess.Popen([*COMMANDS[name], *map(str, CLIENT_PORTS)], cwd=folder, env=environment, process_group=0)
    try:
        yield process
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def run(name, server):
    with server() as kill, tempfile.TemporaryDirectory() as folder, program(name, folder) as process:
        halfway = pathlib.Path(folder, "halfway")
        measure.wait_for("half of the work", lambda: halfway.exists() or process.poll() is not None, DEADLINE_SECONDS)
        if halfway.exists():
            kill()
            pathlib.Path(folder, "killed").touch()
        measure.wait_for("the rest of the work", lambda: process.poll() is not None, DEADLINE_SECONDS)
        assert process.returncode == 0, f"the program has exited with {process.returncode}"


def passes(name, server):
    start = time.monotonic()
    try:
        run(name, server)
    except (AssertionError, TimeoutError) as error:
        print(f"{name} failed: {error}", flush=True)
        return False
    print(f"{name} passed in {time.monotonic() - start:.0f} s", flush=True)
    return True


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(COMMANDS))
    parser.add_argument("--redis", action="store_true", help="use Redis instead of SimpleKV")
    options = parser.parse_args()
    names = options.names or list(COMMANDS)
    if unknown := [name for name in names if name not in COMMANDS]:
        parser.error(f"there is no library `{unknown[0]}`; choose from: {', '.join(COMMANDS)}")
    if not TOOLS.exists():
        parser.error("the libraries are not installed; run `.ci/servers queues`")

    # Without a handler, `timeout` would leave the workers running.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    for n, port in enumerate(CLIENT_PORTS):
        balancer.start(port, NODE_PORTS[:1] if options.redis else NODE_PORTS[n:] + NODE_PORTS[:n])
    failed = [name for name in names if not passes(name, redis if options.redis else simplekv)]
    measure.verdict(not failed, f"{', '.join(failed or names)} on {'Redis' if options.redis else 'three nodes'}")


if __name__ == "__main__":
    main()
