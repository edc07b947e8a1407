"""Servers whose clock, disk and version a test controls. Needs a C compiler for machine.c."""

import contextlib
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request

from servers import HERE, Pasc, measure, serving


class Machine(Pasc):
    """One server of three. Changes to its clock and version take effect when it next starts."""

    def __init__(self, port, node, cluster):
        super().__init__(port + 10 * (node - 1), node, cluster=cluster)
        self.name = f"n{node}"
        self.binary, self.programs = measure.PASC, f"{HERE}/.."
        self.clock_offset_seconds = 0
        self.library = f"{self.directory}/machine.so"
        self.delay_file = f"{self.directory}/sync-delay"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", self.library, f"{HERE}/machine.c", "-ldl"], check=True)

    def command(self):
        arguments = super().command()[len(self.prefix) + 1 :]
        variables = [f"CLOCK_OFFSET_SECONDS={self.clock_offset_seconds}", f"SYNC_DELAY_FILE={self.delay_file}"]
        return [*self.prefix, "env", f"LD_PRELOAD={self.library}", *variables, self.binary, *arguments]

    def install(self, binary, programs):
        file = pathlib.Path(self.cluster)
        file.write_text(file.read_text().replace(f'extends = "{self.programs}/', f'extends = "{programs}/'))
        self.binary, self.programs = binary, programs

    def delay_syncs(self, delay_ms):
        with open(self.delay_file, "a") as file:
            file.truncate(delay_ms)

    def is_ready(self):
        assert self.process.poll() is None, f"{self.name} exited with code {self.process.returncode}"
        try:
            urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{self.web}/ready", timeout=2).close()
        except urllib.error.HTTPError as error:
            return error.code == 404  # Older versions have no such page.
        except OSError:
            return False
        return True


def machines(port, cluster):
    return [Machine(port, node, cluster) for node in (1, 2, 3)]


def leader(servers, patience):
    found = []

    def has_one_leader():
        found[:] = [server for server in servers if any(server.metrics("leads"))]
        return len(found) == 1

    measure.wait_for("a single leader", has_one_leader, patience)
    return found[0]


@contextlib.contextmanager
def running(servers):
    """Runs the servers. If a check fails, keeps their logs, prints the verdict and exits."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    with serving(servers):
        try:
            yield servers
        except (AssertionError, TimeoutError) as error:
            logs = tempfile.mkdtemp(prefix="zookeeper-logs-")
            for server in servers:
                shutil.copy(f"{server.directory}/log", f"{logs}/{server.name}.log")
                print(f"\n{server.name}:", *server.log().splitlines()[-10:], sep="\n    ")
            measure.verdict(False, f"{error}; the logs are in {logs}")
