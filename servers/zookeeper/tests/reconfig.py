#!/usr/bin/env python3
"""Changes the members of a running ensemble with `reconfig`. Servers leave, come back, and join without being in the cluster file of
the others. After each change, all are killed, and a bare majority of the new members must serve all acknowledged writes."""

import argparse
import itertools

from client import OPEN, Connection, buffer, long, number, text
from harness import free_ports, isolate, serving, verdict
from harness.zookeeper import add_cluster, ensemble

NO_QUORUM, BAD_ARGUMENTS, NO_AUTH, BAD_VERSION = -13, -8, -102, -103
CONFIG = text("/zookeeper/config")


class Operator:
    def __init__(self, cluster):
        self.ports, self.written, self.numbers = free_ports(), [], itertools.count()
        self.servers = dict(enumerate(ensemble(self.settings(3), cluster, 3, self.ports), 1))
        if cluster == "cluster.toml":
            self.servers[4] = ensemble(self.settings(4), cluster, 4, self.ports)[-1]

    def line(self, n, role="participant"):
        return f"server.{n}=127.0.0.1:{self.ports + n}:{self.ports + 10 * n + 1}:{role};127.0.0.1:{self.ports + 10 * n}"

    def settings(self, size):
        lines = [self.line(n) for n in range(1, size + 1)]
        return ["process.server.params.reconfig_enabled=true", f"process.server.params.servers={lines}"]

    def connect(self, n):
        return Connection(self.servers[n].wait().port)

    def ask(self, n, joining=None, leaving=None, members=None, version=-1, password="super:test"):
        """Sends a request to server `n`, and returns the error and the body of the answer."""
        client = self.connect(n)
        client.call("auth", number(0) + text("digest") + text(password))
        lists = (buffer(part and part.encode()) for part in (joining, leaving, members))
        return client.call("reconfig", b"".join(lists) + long(version))

    def change(self, title, n, lines, **request):
        """Makes a change that must end with these lines, and checks that a watch on another server hears of it."""
        watcher = self.connect(next(other for other in self.running() if other != n))
        watcher.call("get_data", CONFIG + b"\1")
        error, body = self.ask(n, **request)
        assert error == 0, f"{title}: error {error}\n{self.servers[n].log()}"
        assert body[4:-68].decode().split("\n")[:-1] == lines, body
        assert watcher.receive()[3].endswith(CONFIG) and watcher.call("get_data", CONFIG + b"\0") == (0, body)
        self.write(n)
        print(title, flush=True)

    def write(self, n):
        path = f"/{next(self.numbers)}"
        assert self.connect(n).call("create", text(path) + buffer(b"") + OPEN + number(0))[0] == 0
        self.written.append(path)

    def running(self):
        return [n for n, server in self.servers.items() if server.process]

    def restart(self, *chosen):
        """Kills all servers, and checks that these alone work."""
        for server in self.servers.values():
            server.kill()
        for n in chosen:
            self.servers[n].start()
        for n in chosen:
            self.write(n)
            client = self.connect(n)
            assert all(client.call("exists", text(path) + b"\0")[0] == 0 for path in self.written)

    def leader(self):
        return next(n for n in self.running() if self.servers[n].wait().metrics("leads") == [1])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    add_cluster(parser)
    options = parser.parse_args()
    isolate()
    operator = Operator(options.cluster)
    with serving([operator.servers[n] for n in (1, 2, 3)]):
        refuse(operator)
        leave_and_return(operator)
        if 4 in operator.servers:
            replace(operator)
    verdict(True, "all changes took effect and survived restarts")


def refuse(operator):
    operator.write(1)
    assert operator.ask(1, leaving="3", password="ann:secret")[0] == NO_AUTH
    assert operator.ask(2, leaving="3", version=7)[0] == BAD_VERSION
    assert operator.ask(3, leaving="2,3")[0] == BAD_ARGUMENTS
    assert operator.ask(1, joining=operator.line(3).replace("127.0.0.1", "localhost"))[0] == BAD_ARGUMENTS
    assert operator.ask(1, joining=operator.line(4))[0] == (NO_QUORUM if 4 in operator.servers else BAD_ARGUMENTS)


def leave_and_return(operator):
    lines = [operator.line(n) for n in (1, 2, 3)]
    leader = operator.leader()
    first, second = (n for n in (1, 2, 3) if n != leader)
    operator.change("the leader has removed itself", leader, [lines[first - 1], lines[second - 1]], leaving=str(leader), version=0)
    operator.restart(first, second)
    assert operator.servers[first].metrics("members") == [2]
    operator.servers[leader].start()
    operator.change("it has joined again", first, lines, joining=operator.line(leader))
    operator.restart(first, leader)
    assert operator.ask(first, leaving=str(leader))[0] == NO_QUORUM
    operator.restart(1, 2, 3)


def replace(operator):
    lines = [operator.line(n) for n in (1, 2, 3, 4)]
    operator.servers[4].start()
    observer = operator.line(4, "observer")
    operator.change("a new server observes", 1, [*lines[:3], observer], joining=observer)
    operator.write(4)
    operator.restart(1, 2, 4)
    assert operator.servers[1].metrics("members") == [3]
    operator.change("it has replaced a server that is down", 2, [*lines[:2], lines[3]], members=",".join([*lines[:2], lines[3]]))
    operator.restart(1, 4)
    operator.restart(2, 4)


if __name__ == "__main__":
    main()
