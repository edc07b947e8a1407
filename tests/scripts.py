"""Runs the Python scripts that test real servers, each in a sandbox and several at once. `.ci/servers` installs what they need."""

import concurrent.futures
import os
import re
import shlex
import signal
import sys
import tempfile
import threading
import time
from pathlib import Path

from harness import PASC, ROOT, released, sandbox

ZOOKEEPER, SIMPLEKV = "servers/zookeeper/tests", "servers/simplekv/tests"
# These limits only end a script that hangs, so they leave room for a slow or busy machine.
SHORT_TIMEOUT_SECONDS, LONG_TIMEOUT_SECONDS = 1800, 7200

# The second tier; .ci/parts gives each step to a part. The scripts mostly wait, so they run side by side; the longest come first.
SHORT = {
    # The long patience tells a stuck ensemble from a slow machine.
    "faults": [f"{ZOOKEEPER}/bad_day.py --minutes 1 --patience 120"],
    # On a fresh machine, these first wait for the last release to be built.
    "upgrades": [
        f"{ZOOKEEPER}/upgrade.py --seconds 3",
        f"{SIMPLEKV}/upgrade.py --seconds 2",
        f"{SIMPLEKV}/upgrade.py --seconds 2 --password secret",
        "tests/services/upgrade.py",
    ],
    "old-data": [
        "tests/services/slips.py upgrade",
        "tests/services/slips.py released_addresses",
        "tests/services/deploys.py upgrade",
        "tests/services/restores.py released_load",
    ],
    "members": [f"{ZOOKEEPER}/resize.py files", f"{ZOOKEEPER}/resize.py reconfig"],
    "slips": [f"{ZOOKEEPER}/slips.py", f"{ZOOKEEPER}/crowded.py", "tests/servers/slips.py"],
    "advice": [
        "tests/advice/follow.py certificates backups:restore_one_or_all directories:damaged_files directories:retired_process"
        " directories:process_returns_late handover:lost_state_alone handover:lost_state_of_member handover:two_histories"
        " versions:new_variable local dumps backups:second_restore backups:other_program backups:restore_repeated_by_mistake"
        " backups:majority_restored_by_mistake members:member_down"
    ],
    "large": [f"{ZOOKEEPER}/large.py --count 25000"],
    "disks": [
        "tests/node/disks.py --rounds 4",
        "tests/node/storage.py disk tight_merge ensemble reuse snapshots",
        "tests/services/slips.py last_holder unequal_disks",
    ],
    "kazoo": [
        f"{ZOOKEEPER}/kazoo_suite.py --attempts 3 -- -k 'TestClientTransactions or TestSSLClient or TestAuthentication or KazooQueue'"
    ],
    "migration": [f"{ZOOKEEPER}/migration.py --rounds 1", f"{ZOOKEEPER}/conversions.py --flips 10"],
    "redis": [f"{SIMPLEKV}/scripts.py", f"{SIMPLEKV}/binary.py", f"{SIMPLEKV}/compare.py --each 100 --seed 1"],
    "compare": [f"{ZOOKEEPER}/compare.py --requests 3000", f"{SIMPLEKV}/complexity.py", f"{ZOOKEEPER}/identities.py"],
    "moving": [
        f"{SIMPLEKV}/moving.py --keys 2000",
        f"{SIMPLEKV}/order.py --rounds 3 --fields 3000 --set params.max_edit_bytes=500000",
        f"{SIMPLEKV}/sizes.py --elements 20000 --nodes 2 --set limits.temporary_words=1500000 --set params.max_edit_bytes=500000",
    ],
    "services": ["tests/services/members.py counter growth"],
    "ids": [
        "tests/services/slips.py wrong_id moving moving_back moving_by_lists mistyped staging outvoted split_history half_lost replacements"
    ],
    "deploys": ["tests/services/deploys.py aborts rollbacks routes stored rehearsals"],
    "guards": ["tests/services/deploys.py invariants reports waiting"],
    "restores": [
        "tests/services/restores.py all_types bad_dumps versions corrected_program last_write set_aside",
        "tests/services/dump_flips.py --flips 30",
        "tests/services/damaged_dumps.py",
    ],
    "life": ["tests/services/life.py clocks mailboxes starvation own_messages proxies stops", "tests/services/payouts.py --seconds 1"],
    "production": ["tests/services/production.py"],
    "metrics": ["tests/servers/metrics.py"],
    "python": ["tests/python/module.py", "tests/python/cluster.py"],
    "library": ["tests/stdlib/compare.py --cases 20000"],
    "http": ["tests/services/calls.py", "tests/services/descriptors.py"],
    "buffers": ["tests/services/flips.py --flips 100"],
    "readme": ["tests/docs/first_service.py"],
    "recovery": ["tests/docs/recovery.py"],
}
SIDE_BY_SIDE = 4

# What `all` adds, one script at a time.
LONG = {
    "suites": [f"{ZOOKEEPER}/kazoo_suite.py --attempts 3", f"{SIMPLEKV}/redis_suite.py target/tools/redis"],
    "damage": ["tests/node/disks.py --rounds 10 --seed 2", "tests/node/storage.py conversion memory"],
    "replicated": [
        "tests/services/members.py --rounds 3 --entries 500000",
        "tests/services/deploys.py stuck",
        "tests/services/restores.py all_types --entries 1000000",
        "tests/services/payouts.py",
        "tests/services/dump_flips.py",
        "tests/services/dump_flips.py --released --flips 500",
        "tests/services/flips.py",
        "tests/services/flips.py --unprotected --flips 300",
    ],
    "served-flips": [
        "tests/services/work_flips.py",
        "tests/services/work_flips.py --results --flips 2000",
        "tests/services/work_flips.py --mode plain --flips 3000",
    ],
    "histories": [f"HISTORY={history} tests/docs/recovery.py" for history in ("grown", "restored")],
    "all-advice": ["tests/advice/follow.py all"],
    "queues": [f"{SIMPLEKV}/queues.py"],
    "applications": [f"{SIMPLEKV}/applications.py", f"{ZOOKEEPER}/patroni.py"],
    "zookeeper": [
        f"{ZOOKEEPER}/compare.py --requests 2000 --ensemble --cluster external.toml",
        f"{ZOOKEEPER}/monitoring.py",
        f"{ZOOKEEPER}/quotas.py",
        f"{ZOOKEEPER}/reconfig.py",
        f"{ZOOKEEPER}/import.py --requests 2000",
        f"{ZOOKEEPER}/migration_fixture.py",
        f"{ZOOKEEPER}/versus.py shells",
        f"{ZOOKEEPER}/operations.py",
        f"{ZOOKEEPER}/full.py",
        f"{ZOOKEEPER}/crowded.py --words 10000000",
        f"{ZOOKEEPER}/conversions.py",
        f"{ZOOKEEPER}/conversions.py --released f4d0b75 --flips 100",
        f"{ZOOKEEPER}/large.py --versus",
        f"{ZOOKEEPER}/replace.py --nodes 20000",
        f"{ZOOKEEPER}/replace.py --nodes 5000 --last 2 --released 1 2",
        f"{ZOOKEEPER}/slow_disk.py --delays 1 200 --seconds 5 --kills 3",
        f"{ZOOKEEPER}/slow_disk.py --delays 1 --seconds 2 --kills 3 --cut-off --size 5",
        f"{ZOOKEEPER}/hostile.py --rounds 1",
    ],
    "simplekv": [
        f"{SIMPLEKV}/chaos.py --seconds 40",
        f"{SIMPLEKV}/chaos.py --seconds 30 --majority",
        f"{SIMPLEKV}/resize.py",
        f"{SIMPLEKV}/copies.py",
        f"{SIMPLEKV}/flush.py",
        f"{SIMPLEKV}/cache.py",
        f"{SIMPLEKV}/full.py",
        f"{SIMPLEKV}/moving.py",
        f"{SIMPLEKV}/order.py",
        f"{SIMPLEKV}/sizes.py",
        f"{SIMPLEKV}/sizes.py --set limits.temporary_words=16777216 --set limits.instructions=500000000",
        f"{SIMPLEKV}/large.py --elements 10000",
        f"{SIMPLEKV}/hostile.py --rounds 1",
    ],
    # These runs only show that the scripts work.
    "benchmarks": [
        f"{ZOOKEEPER}/shares.py --only internal --shares 100 --rounds 1 --seconds 1 --warmup 1",
        f"{ZOOKEEPER}/versus.py memory --nodes 5000 --only internal --only 'ZooKeeper 3.8'",
        f"{ZOOKEEPER}/versus.py faults --faults 3 --only internal",
        f"{SIMPLEKV}/versus.py speed --rounds 1 --requests 1000",
        f"{SIMPLEKV}/durable.py --rounds 1 --requests 1000",
        f"{SIMPLEKV}/versus.py scripts --rounds 1",
        f"{SIMPLEKV}/versus.py memory --keys 20000",
        f"{SIMPLEKV}/versus.py types --keys 2000",
        f"{SIMPLEKV}/versus.py faults --faults 3",
        "benches/endurance.py idle --seconds 4",
        "benches/endurance.py steady --seconds 1",
        "benches/endurance.py kills --kills 20",
        "benches/repairs.py simplekv --keys 20000 --flips 50",
        "benches/repairs.py zookeeper --keys 20000 --flips 50",
        "benches/figures.py cost checksums",
        "benches/storage.py 20",
        "benches/traces.py --messages 1000 --rounds 1",
        "benches/everyday.py --rounds 1",
        "benches/embedding.py",
        "benches/files.py --rows 2000 --rounds 1",
        "benches/formats.py --rows 2000",
        "benches/whole_run.py --samples 40",
        "benches/damaged_code.py --flips 20",
        "benches/jobs.py faults --samples 40",
        "benches/jobs.py cores",
        "benches/deploys.py --entries 100000",
        "benches/plots.py --quick zookeeper scaling redis",
        "benches/services.py --seconds 2 --rounds 1",
        f"benches/versions.py {shlex.quote(PASC)} --rounds 1",
        f"docs/demo/record.py {shlex.quote(PASC)}",
    ],
}
STEPS = SHORT | LONG


def needed_release(command: str) -> str | None:
    """The release to build before a script starts, because its sandbox has no network."""
    if named := re.search(r"--released ([0-9a-f]{7})", command):
        return named[1]
    if "released_addresses" in command:
        return "836a23e"
    if command in SHORT["old-data"] or "dump_flips.py --released" in command:
        return "7fa589d"
    return released.LAST_RELEASE if "/upgrade.py" in command or "--released" in command else None


def passes(command: str, timeout_seconds: int, interrupted: threading.Event) -> bool:
    """Runs a script. Shows its last line, or all of its output if it fails."""
    start = time.monotonic()
    if interrupted.is_set():
        return False
    if commit := needed_release(command):
        if not released.is_in_history(commit):
            print(f"skipped, because this checkout lacks the commit {commit}: {command}", flush=True)
            return True
        released.release(commit)
    deadline = time.monotonic() + timeout_seconds
    with tempfile.NamedTemporaryFile("a", prefix="pasc-output-") as output:
        words = shlex.split(command)
        variables = [words.pop(0)] if "=" in words[0] else []
        arguments = ["env", "PASC_TIMINGS=ignore", *variables, sys.executable, *words]
        code = sandbox.run_sandboxed(arguments, output, lambda: interrupted.is_set() or time.monotonic() > deadline)
        text = Path(output.name).read_text(errors="replace").strip()
    shown = text if code else "    " + text.rpartition("\n")[2]
    print(f"{'FAILED' if code else 'ok'} after {time.monotonic() - start:.0f} s: {command}\n{shown}", flush=True)
    return code == 0


def failures(commands: list[str], side_by_side: int, timeout_seconds: int, interrupted: threading.Event) -> list[str]:
    # Without namespaces, two scripts could choose the same ports.
    with concurrent.futures.ThreadPoolExecutor(side_by_side if sandbox.namespace_prefix() else 1) as pool:
        results = pool.map(lambda command: passes(command, timeout_seconds, interrupted), commands)
        return [command for command, has_passed in zip(commands, results, strict=True) if not has_passed]


def main() -> None:
    names = list(STEPS) if sys.argv[1:] == ["all"] else sys.argv[1:] or list(SHORT)
    if unknown := [name for name in names if name not in STEPS]:
        sys.exit(f"error: there is no step `{unknown[0]}`; choose `all`, `lint`, or from: {', '.join(STEPS)}")
    os.chdir(ROOT)
    interrupted = threading.Event()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: interrupted.set())
    failed = []
    for steps, side_by_side, timeout_seconds in ((SHORT, SIDE_BY_SIDE, SHORT_TIMEOUT_SECONDS), (LONG, 1, LONG_TIMEOUT_SECONDS)):
        commands = [command for name in steps if name in names for command in steps[name]]
        failed += failures(commands, side_by_side, timeout_seconds, interrupted)
    if failed:
        sys.exit("\n    ".join(["error: these scripts have not passed:", *failed]))


if __name__ == "__main__":
    main()
