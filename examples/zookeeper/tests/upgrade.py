#!/usr/bin/env python3
"""Upgrades three servers from an older version, one at a time, under load from kazoo.

After each step, every server is killed in turn, so that old and new servers have to form a majority together.
No write, lock or session may be lost, and no server may report an error."""

import argparse
import os
import pathlib
import re
import time

from machine import machines, running
from servers import HERE, add_cluster, measure
from workload import Workload


def restart(server, load, kill):
    server.stop(kill)
    load.wait_for_writes([other for other in load.servers if other is not server])
    server.start()
    return load.wait_for_writes(load.servers)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=os.path.abspath, help="the old `pasc` command")
    parser.add_argument("examples", type=os.path.abspath, help="the old `examples` directory")
    parser.add_argument("--seconds", type=float, default=10, help="how long each mix of versions runs [default: 10]")
    parser.add_argument("--patience", type=float, default=10, help="seconds within which servers must serve [default: 10]")
    parser.add_argument("--port", type=int, default=25310, help="the first of 30 free ports; the tens are 10 [default: 25310]")
    add_cluster(parser)
    options = parser.parse_args()
    servers = machines(options.port, options.cluster)
    for server in servers:
        server.install(options.binary, f"{options.examples}/zookeeper")
    with running(servers):
        # The load is heavy enough for each mix of versions to compare checkpoints.
        load = Workload(servers, options.patience, pause_seconds=0.03).start()
        time.sleep(options.seconds)
        for server in servers:
            server.install(measure.PASC, f"{HERE}/..")
            print(f"{server.name} is upgraded; all serve after {restart(server, load, kill=False):.1f} s", flush=True)
            time.sleep(options.seconds)
            for victim in servers:
                restart(victim, load, kill=True)
            load.check()
        load.check_sessions()
        summary = load.finish()
        for server in servers:
            errors = re.findall("^error.*", pathlib.Path(server.directory, "log").read_text(), re.MULTILINE)
            assert not errors, f"{server.name} logged {errors[0]}"
    measure.verdict(True, f"{summary}; all sessions survived")


if __name__ == "__main__":
    main()
