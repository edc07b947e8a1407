#!/usr/bin/env python3
"""Upgrades three servers from the last release, one at a time, under load from kazoo.

After each step, every server is killed in turn, so that old and new servers have to form a majority together.
No write, lock or session may be lost, and no server may report an error."""

import argparse
import re
import signal
import time

from harness import PATIENCE_SECONDS, isolate, serving, verdict, wait_until_caught_up
from harness.released import release
from harness.zookeeper import add_cluster, ensemble
from workload import Workload


def restart(server, load, how):
    wait_until_caught_up(load.servers)
    server.stop(how)
    load.wait_for_writes([other for other in load.servers if other is not server])
    server.start()
    return load.wait_for_writes(load.servers)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=10, help="how long each mix of versions runs [default: 10]")
    add_cluster(parser)
    options = parser.parse_args()
    old = release()
    isolate()
    # Sessions have to outlast a restart on a slow machine.
    servers = ensemble([f'process.server.params.max_session_timeout="{PATIENCE_SECONDS}s"'], options.cluster)
    for server in servers:
        server.install(*old)
    with serving(servers):
        # The load is heavy enough for each mix of versions to compare checkpoints.
        load = Workload(servers, PATIENCE_SECONDS, pause_seconds=0.03, session_seconds=PATIENCE_SECONDS).start()
        time.sleep(options.seconds)
        for server in servers:
            server.install()
            print(f"{server.name} is upgraded; all serve after {restart(server, load, signal.SIGTERM):.1f} s", flush=True)
            time.sleep(options.seconds)
            for victim in servers:
                restart(victim, load, signal.SIGKILL)
            load.check()
        load.check_sessions()
        summary = load.finish()
        for server in servers:
            errors = re.findall("^error.*", server.log(), re.MULTILINE)
            assert not errors, f"{server.name} logged {errors[0]}"
    verdict(True, f"{summary}; all sessions survived")


if __name__ == "__main__":
    main()
