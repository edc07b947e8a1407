#!/usr/bin/env python3
"""Runs job queues, a rate limiter and locks on three nodes. Each queue gets 1,000 jobs, and loses the node that it uses halfway through.
The runs `backlog`, `dramatiq` and `huey` have tens of thousands of jobs instead, and like `socket.io` connect without a balancer.

    .ci/servers queues      installs the libraries, and runs everything
    queues.py bullmq rq     runs only these
    queues.py --redis       runs everything on Redis, which is killed and restarted instead

Each library has a program in `queues/`, which gets three ports as arguments, one for each node. The program creates the file `halfway`
when it wants the first node killed, and this script then creates `killed`.
"""

import os
import time

import balancer
from harness import ROOT, SERVERS, argument_parser, free_ports, isolate, new_directory, serving, verdict, wait_for, wait_until_caught_up
from harness.sandbox import process_group
from harness.simplekv import Redis, cluster

# If timings are ignored, the deadline only ends a run that hangs, so it leaves room for a busy machine.
DEADLINE_SECONDS = 1200 if os.environ.get("PASC_TIMINGS") == "ignore" else 300

PROGRAMS = SERVERS / "simplekv/tests/queues"
TOOLS = ROOT / "target/tools/queues"
COMMANDS = {
    "bullmq": ["node", PROGRAMS / "bullmq_jobs.js"],
    "rq": [TOOLS / "redis-py-8/bin/python", PROGRAMS / "rq_jobs.py"],
    "sidekiq": ["ruby", PROGRAMS / "sidekiq_jobs.rb"],
    "limits": [TOOLS / "redis-py-5/bin/python", PROGRAMS / "rate_limits.py"],
    "locks-5": [TOOLS / "redis-py-5/bin/python", PROGRAMS / "locks.py"],
    "locks-8": [TOOLS / "redis-py-8/bin/python", PROGRAMS / "locks.py"],
}
WITHOUT_BALANCER = {
    "backlog": ["node", PROGRAMS / "bullmq_backlog.js"],
    "dramatiq": [TOOLS / "redis-py-5/bin/python", PROGRAMS / "dramatiq_jobs.py"],
    "huey": [TOOLS / "redis-py-5/bin/python", PROGRAMS / "huey_jobs.py"],
    "socket.io": ["node", PROGRAMS / "socket_io.js"],
}
COMMANDS |= WITHOUT_BALANCER


def run(name, uses_redis):
    deadline = DEADLINE_SECONDS * (3 if name in WITHOUT_BALANCER else 1)
    stores = [Redis("--appendonly", "yes", "--appendfsync", "no")] if uses_redis else cluster()
    folder, first = new_directory(name), free_ports()
    for n in range(3):
        balancer.start(first + n, stores[n:] + stores[:n])
    ports = [stores[n % len(stores)].port if name in WITHOUT_BALANCER else first + n for n in range(3)]
    command = [*COMMANDS[name], *map(str, ports)]
    environment = os.environ | {"NODE_PATH": str(TOOLS / "node_modules"), "PYTHONPATH": str(ROOT / "tests")}
    with serving(stores), process_group(command, cwd=folder, env=environment) as process:
        halfway = folder / "halfway"
        wait_for("half of the work", lambda: halfway.exists() or process.poll() is not None, deadline)
        if halfway.exists():
            wait_until_caught_up(stores)
            stores[0].kill()
            if uses_redis:
                stores[0].start().wait()
            (folder / "killed").touch()
        wait_for("the rest of the work", lambda: process.poll() is not None, deadline)
        assert process.returncode == 0, f"the program has exited with {process.returncode}"
        assert all(store.process.poll() is None for store in stores if store.process), "a node has exited by itself"


def passes(name, uses_redis):
    start = time.monotonic()
    try:
        run(name, uses_redis)
    except (AssertionError, TimeoutError) as error:
        print(f"{name} failed: {error}", flush=True)
        return False
    print(f"{name} passed in {time.monotonic() - start:.0f} s", flush=True)
    return True


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(COMMANDS))
    parser.add_argument("--redis", action="store_true", help="use Redis instead of SimpleKV")
    options = parser.parse_args()
    names = options.names or list(COMMANDS)
    if unknown := [name for name in names if name not in COMMANDS]:
        parser.error(f"there is no library `{unknown[0]}`; choose from: {', '.join(COMMANDS)}")
    if not TOOLS.exists():
        parser.error("the libraries are not installed; run `.ci/servers queues`")
    isolate()
    failed = [name for name in names if not passes(name, options.redis)]
    verdict(not failed, f"{', '.join(failed or names)} on {'Redis' if options.redis else 'three nodes'}")


if __name__ == "__main__":
    main()
