#!/usr/bin/env python3
"""Runs Redis's own tests against one SimpleKV node. Needs tclsh, and a checkout of Redis 7.0.

redis_suite.py ~/redis                  all units for the commands that SimpleKV has
redis_suite.py ~/redis unit/type/hash   only this one
"""

import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

from harness import isolate, serving
from harness.simplekv import SimpleKv

TYPES = ["string", "incr", "hash", "set", "zset", "list", "list-2", "list-3", "stream"]
OTHERS = ["expire", "keyspace", "multi", "scan", "pubsub", "scripting"]
UNITS = [f"unit/type/{name}" for name in TYPES] + [f"unit/{name}" for name in OTHERS]

# The tests tune, inspect and reload the internals of Redis. Their client skips these commands, so that the rest of a test can run.
SKIPPED_COMMANDS = r"""
rename ::redis::__dispatch__ ::redis::send_command
proc ::redis::__dispatch__ {id method args} {
    switch -regexp [string tolower "$method [lindex $args 0] [lindex $args 1]"] {
        {^config get (hash|list|set|zset|rdb)-} { return [list [lindex $args 1] 128] }
        {^config set ((hash|list|set|zset|stream|rdb)-|save|appendonly|aof-|client-query|proto-max)} -
        {^debug (reload|loadaof|quicklist|set-active-expire|set-disable-deny)} -
        {^function flush} { return OK }
        {^(object refcount|memory usage)} { return 1 }
    }
    tailcall ::redis::send_command $id $method {*}$args
}
"""

# The tests that need something that SimpleKV does not have.
MISSING = {
    "bitmaps": "^(SET|GET)BIT ",
    "LCS": "^LCS ",
    "SORT": "SORT",
    "SWAPDB": "SWAPDB",
    "DUMP and RESTORE": "ziplist of various encodings",
    "consumer groups": "stream-cgroups|^Blocking commands ignores the timeout|^XGROUP|^XINFO|run XREAD and XREADGROUP",
    "XINFO and XSETID": "^XSETID|^XADD (can CREATE|advances)|recorded first entry|XDEL ID behaves|rewrite into AOF|^XDEL fuzz",
    "Redis's stream nodes": "LIMIT consecutive|^XTRIM with (MAXLEN option basic|LIMIT delete|~ MAXLEN can)|and LIMIT can propagate",
    "replication": "Lazy-expire should not be wrapped|not enough good replicas",
    "the BUSY state of scripts": "script timeout|^Timedout",
    "ACL and CLUSTER": "^Script ACL check|^CLUSTER RESET",
    "DEBUG": "protocol parsing$|^Script (block the time|delete the expired key)",
    "error statistics in INFO": "^Consistent eval error reporting|^LUA redis.error_reply API",
    "keyspace notifications": "^Keyspace notifications|DEBUG SLEEP on blocked client",
    "CLIENT REPLY and CLIENT UNBLOCK": "CLIENT REPLY|client unblock",
    "SAVE and SHUTDOWN": "^MULTI with (SAVE|SHUTDOWN)",
    "Redis's internals": "^INCR (uses shared objects|can modify objects)|dict containing long chain|Hash promoted|should lazy expire keys",
}


def run(folder, unit):
    """Returns the output of the harness."""
    node = SimpleKv(["mode=plain", "durability=none", "params.script_steps=200000000"])
    options = ["--host", node.host, "--port", str(node.port), "--single", unit, "--clients", "1", "--timeout", "600", "--durable"]
    options += ["--ignore-encoding", "--ignore-digest", "--tags", "-needs:repl"]
    for tests in MISSING.values():
        options += ["--skiptest", "/" + tests]
    with serving([node]):
        return subprocess.run(
            ["tclsh", "tests/test_helper.tcl", *options],
            cwd=folder,
            capture_output=True,
            env={"PATH": "/usr/bin:/bin"},
            text=True,
            errors="replace",
        ).stdout


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    isolate()
    has_failed = False
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(pathlib.Path(sys.argv[1], "tests"), pathlib.Path(folder, "tests"))
        with open(pathlib.Path(folder, "tests/support/redis.tcl"), "a") as client:
            client.write(SKIPPED_COMMANDS)
        # This test relies on one for streams to empty the database.
        keyspace = pathlib.Path(folder, "tests/unit/keyspace.tcl")
        keyspace.write_text(keyspace.read_text().replace("test {MOVE basic usage} {", "test {MOVE basic usage} { r flushdb"))
        # Each test of scripts would run a second time with FCALL.
        scripting = pathlib.Path(folder, "tests/unit/scripting.tcl")
        scripting.write_text(scripting.read_text().replace("foreach is_eval {0 1}", "foreach is_eval {1}"))
        for unit in sys.argv[2:] or UNITS:
            output = run(folder, unit)
            passed, failed, missing, ignored = (len(re.findall(rf"^\[{word}\]", output, re.M)) for word in ["ok", "err", "skip", "ignore"])
            print(
                f"{unit}: {passed} passed, {failed} failed, {missing} need a missing feature, {ignored} are not for external servers",
                flush=True,
            )
            if "All tests passed" not in output:
                has_failed = True
                print(re.sub(r"(?m)^\[(ok|skip|ignore)\].*\n", "", output.split("The End")[0]), flush=True)
    sys.exit(has_failed)


if __name__ == "__main__":
    main()
