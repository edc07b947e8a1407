"""Follows docs/operating/production.md on three hosts, each with a network and a file system of its own.

It runs the page's own commands: it installs the ensemble with TLS, replaces a member, upgrades and takes a backup while clients write.
Then it deletes all disks and restores the backup. Every write that was acknowledged before the backup must be there, and the clients
must carry on without a restart. Needs root and kazoo. The functions in `stand_ins.sh` take the place of ssh, scp, apt and systemctl.
"""

import logging
import os
import re
import subprocess
import threading
import time
from pathlib import Path

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

from harness import PASC, ROOT, isolate, new_directory, wait_for

HOSTS = {"zk1": "10.0.0.1", "zk2": "10.0.0.2", "zk3": "10.0.0.3"}
SERVERS = ",".join(f"{host}:2181" for host in HOSTS)
WRITERS = 4
PATIENCE = 300


def shell(script: str) -> None:
    subprocess.run(["bash", "-euo", "pipefail", "-c", script], check=True, timeout=PATIENCE)


def set_up(work: Path, hosts: dict[str, str]) -> None:
    """Creates the workstation and the hosts. What they write to the system's folders goes to memory."""
    os.environ.update(WORK=str(work), PACKAGING=str(ROOT / "packaging"), BASH_ENV=str(Path(__file__).resolve().with_name("stand_ins.sh")))
    os.environ.update(PATH=f"{work}/bin:/usr/sbin:/usr/bin:/sbin:/bin", no_proxy="*")
    shell(f"mount -t tmpfs tmpfs {work}; mkdir {work}/bin; cp {PASC} {work}/bin/pasc; touch {work}/pasc.deb")
    (work / "hosts").write_text("127.0.0.1 localhost\n" + "".join(f"{address} {host}\n" for host, address in hosts.items()))
    shell(f"mount --bind {work}/hosts /etc/hosts")
    shell("ip link add switch type bridge; ip link set switch up; ip address add 10.0.0.100/24 dev switch")
    for host, address in hosts.items():
        shell(f"add_host {host} {address}")
    os.chdir(work)


def follow(section: str) -> None:
    """Runs the commands of a section. Its variables and functions stay for the next one, as in one shell."""
    text = (ROOT / "docs/operating/production.md").read_text().split(f"\n## {section}\n")[1].split("\n## ")[0]
    blocks = re.findall(r"```bash\n(.*?)```", text, re.DOTALL)
    assert blocks, section
    print(f"\n## {section}", flush=True)
    shell("touch session; . ./session\n" + "\n".join(blocks) + "\n{ declare -f ready; declare -p backup 2>/dev/null || true; } > session")


class Writer(threading.Thread):
    """Creates nodes of 1 KiB until it is stopped, and notes when each was acknowledged."""

    def __init__(self, name: str) -> None:
        super().__init__(name=name, daemon=True)
        self.acknowledged: list[tuple[float, str]] = []
        self.lost_sessions = 0
        self.stops = False
        self.client = KazooClient(SERVERS, timeout=30, connection_retry={"max_tries": -1, "delay": 0.2, "backoff": 1})
        self.client.add_listener(self.note_state)
        self.client.start(PATIENCE)
        self.client.create(f"/{name}")

    def note_state(self, state: str) -> None:
        self.lost_sessions += state == KazooState.LOST

    def run(self) -> None:
        number = 0
        while not self.stops:
            number += 1
            path = f"/{self.name}/{number}"
            try:
                self.client.create_async(path, content(path)).get(timeout=5)
                self.acknowledged.append((time.monotonic(), path))
            except (KazooException, KazooTimeoutError):
                time.sleep(0.1)


def content(path: str) -> bytes:
    return path.encode().ljust(1024, b".")


def await_writes(writers: list[Writer], count: int) -> None:
    goals = {writer: len(writer.acknowledged) + count for writer in writers}
    wait_for("all clients to write", lambda: all(len(writer.acknowledged) >= goal for writer, goal in goals.items()), PATIENCE)


def longest_pause(writers: list[Writer], start: float, end: float) -> float:
    times = [start, *sorted(at for writer in writers for at, _ in writer.acknowledged if start < at < end), end]
    return max(later - earlier for earlier, later in zip(times, times[1:], strict=False))


def check_host(host: str, paths: list[str]) -> None:
    client = KazooClient(f"{host}:2181", timeout=30)
    client.start(PATIENCE)
    for first in range(0, len(paths), 500):
        answers = [(path, client.get_async(path)) for path in paths[first : first + 500]]
        assert all(answer.get(PATIENCE)[0] == content(path) for path, answer in answers), f"{host} has wrong data"
    client.stop()


def main() -> None:
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    isolate(needs_namespaces=True)
    del os.environ["PASC_THROWAWAY"]
    set_up(new_directory("hosts"), HOSTS)
    try:
        check()
    except BaseException:
        shell("tail -n 30 */journal")
        raise


def check() -> None:
    follow("Three hosts")
    writers = [Writer(f"writer{number}") for number in range(WRITERS)]
    for writer in writers:
        writer.start()
    for section in ("Replace a member", "Upgrade"):
        await_writes(writers, 300)
        follow(section)
    await_writes(writers, 300)
    began = time.monotonic()
    follow("Back up")
    pause = longest_pause(writers, began, time.monotonic())
    await_writes(writers, 100)
    assert not any(writer.lost_sessions for writer in writers), "a session ended before the restore"

    for host in HOSTS:
        shell(f"ssh {host} 'systemctl kill pasc-zookeeper && rm -r /var/lib/pasc-zookeeper'")
    follow("Restore")
    await_writes(writers, 10)
    assert all(writer.lost_sessions for writer in writers), "a client has not noticed the restore"
    for writer in writers:
        writer.stops = True
    paths = [path for writer in writers for at, path in writer.acknowledged if at < began]
    for host in HOSTS:
        check_host(host, paths)
    print(f"\nall {len(paths)} writes from before the backup are on each host; the longest pause during the backup was {pause:.3f} s")


if __name__ == "__main__":
    main()
