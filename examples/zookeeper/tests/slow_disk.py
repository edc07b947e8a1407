#!/usr/bin/env python3
"""Delays every sync of three servers, and kills their leader under load from kazoo.

Writes must continue with every delay, and on a fast disk the median failover must take less than 500 ms."""

import argparse
import itertools
import statistics
import time

from machine import leader, machines, running
from servers import add_cluster, measure
from workload import Workload

FAST_DISK_MS = 1
FAILOVER_LIMIT_MS = 500


def spans_since(load, moment):
    return [(start, end) for writer in load.writers for start, end in writer.spans if start > moment]


def failover_ms(load):
    """Kills the leader, and returns the longest time in which no write was acknowledged."""
    victim = leader(load.servers, load.patience)
    killed = time.monotonic()
    victim.stop(kill=True)
    load.wait_for_writes([server for server in load.servers if server is not victim])
    ends = sorted(end for _, end in spans_since(load, 0) if end > killed)
    victim.start()
    load.wait_for_writes(load.servers)
    time.sleep(1)
    return 1000 * max(later - earlier for earlier, later in itertools.pairwise([killed, *ends]))


def trial(delay_ms, options):
    """Prints a row of the table, and returns the median failover."""
    with running(machines(options.port, options.cluster)) as servers:
        # A restart and an election each take several syncs in a row.
        load = Workload(servers, patience=10 + 30 * delay_ms / 1000, pause_seconds=0.03).start()
        for server in servers:
            server.delay_syncs(delay_ms)
        start = time.monotonic()
        while time.monotonic() < start + options.seconds:
            load.wait_for_writes(servers)
        latencies = [1000 * (end - begin) for begin, end in spans_since(load, start)]
        rate = len(latencies) / (time.monotonic() - start)
        load.check_sessions()
        failovers = [failover_ms(load) for _ in range(options.kills if delay_ms <= FAST_DISK_MS else 3)]
        for server in servers:
            server.delay_syncs(0)
        load.finish()
    times = [statistics.median(latencies), max(latencies), statistics.median(failovers), max(failovers)]
    measure.row(f"{delay_ms} ms", f"{rate:.1f}", *(f"{value:,.0f} ms" for value in times))
    return statistics.median(failovers)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--delays", type=int, nargs="+", default=[1, 200, 1000], metavar="MS", help="[default: 1 200 1000]")
    parser.add_argument("--seconds", type=float, default=20, help="how long to write before the first kill [default: 20]")
    parser.add_argument("--kills", type=int, default=11, help="on a fast disk; slow disks get 3 [default: 11]")
    parser.add_argument("--port", type=int, default=25210, help="the first of 30 free ports; the tens are 10 [default: 25210]")
    add_cluster(parser)
    options = parser.parse_args()
    measure.heading("added to a sync", "writes per second", "median write", "slowest write", "median failover", "slowest failover")
    medians = {delay_ms: trial(delay_ms, options) for delay_ms in options.delays}
    is_fast = all(median < FAILOVER_LIMIT_MS for delay_ms, median in medians.items() if delay_ms <= FAST_DISK_MS)
    measure.verdict(is_fast, f"writes continued; on a fast disk, the median failover has to be below {FAILOVER_LIMIT_MS} ms")


if __name__ == "__main__":
    main()
