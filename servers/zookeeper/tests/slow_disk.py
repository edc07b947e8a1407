#!/usr/bin/env python3
"""Delays every sync of an ensemble, and kills its leader or cuts it off under load from kazoo.

Writes must continue with every delay. On a fast disk, sessions must survive, and the median failover must take less than 500 ms."""

import argparse
import contextlib
import itertools
import random
import statistics
import time

from harness import PATIENCE_SECONDS, heading, isolate, row, serving, timing_verdict, wait_until_caught_up
from harness.faults import CLIENTS, PEERS, delay_syncs, intercept, separate, unplugged
from harness.zookeeper import add_cluster, ensemble, leader
from workload import Workload

FAST_DISK_MS = 1
FAILOVER_LIMIT_MS = 500


def spans_since(load, moment):
    return [(start, end) for writer in load.writers for start, end in writer.spans if start > moment]


@contextlib.contextmanager
def killed(server):
    server.kill()
    yield
    server.start()


@contextlib.contextmanager
def cut_off(server):
    """Clients that still reach the server must not trust it for long."""
    with unplugged(server, *random.choice([[PEERS], [PEERS, CLIENTS]])):
        yield
        time.sleep(random.choice([1, 5]))


def failover_ms(load, fault):
    """Takes the leader away, and returns the longest time in which no write was acknowledged."""
    wait_until_caught_up(load.servers)
    victim = leader(load.servers, load.patience)
    start = time.monotonic()
    with fault(victim):
        load.wait_for_writes([server for server in load.servers if server is not victim])
        ends = sorted(end for _, end in spans_since(load, 0) if end > start)
    load.wait_for_writes(load.servers)
    time.sleep(1)
    return 1000 * max(later - earlier for earlier, later in itertools.pairwise([start, *ends]))


def trial(delay_ms, options):
    """Prints a row of the table, and returns the median failover."""
    servers = ensemble((), options.cluster, options.size)
    intercept(servers)
    if options.cut_off:
        separate(servers)
    with serving(servers):
        load = Workload(servers, PATIENCE_SECONDS, pause_seconds=0.03).start()
        for server in servers:
            delay_syncs(server, delay_ms)
        start = time.monotonic()
        while time.monotonic() < start + options.seconds:
            load.wait_for_writes(servers)
        latencies = [1000 * (end - begin) for begin, end in spans_since(load, start)]
        rate = len(latencies) / (time.monotonic() - start)
        load.check_sessions()
        failovers = [
            failover_ms(load, cut_off if options.cut_off else killed) for _ in range(options.kills if delay_ms <= FAST_DISK_MS else 3)
        ]
        if delay_ms <= FAST_DISK_MS:
            load.check_sessions()
        for server in servers:
            delay_syncs(server, 0)
        load.finish()
    times = [statistics.median(latencies), max(latencies), statistics.median(failovers), max(failovers)]
    row(f"{delay_ms} ms", f"{rate:.1f}", *(f"{value:,.0f} ms" for value in times))
    return statistics.median(failovers)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--delays", type=int, nargs="+", default=[1, 200, 1000], metavar="MS", help="[default: 1 200 1000]")
    parser.add_argument("--seconds", type=float, default=20, help="how long to write before the first kill [default: 20]")
    parser.add_argument("--kills", type=int, default=11, help="on a fast disk; slow disks get 3 [default: 11]")
    parser.add_argument("--cut-off", action="store_true", help="cut the leader off instead of killing it")
    parser.add_argument("--size", type=int, default=3, choices=[3, 5], help="how many servers there are [default: 3]")
    add_cluster(parser)
    options = parser.parse_args()
    isolate()
    heading("added to a sync", "writes per second", "median write", "slowest write", "median failover", "slowest failover")
    medians = {delay_ms: trial(delay_ms, options) for delay_ms in options.delays}
    is_fast = all(median < FAILOVER_LIMIT_MS for delay_ms, median in medians.items() if delay_ms <= FAST_DISK_MS)
    timing_verdict(is_fast, f"writes continued; on a fast disk, the median failover has to be below {FAILOVER_LIMIT_MS} ms")


if __name__ == "__main__":
    main()
