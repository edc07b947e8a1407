"""The faults of bad_day.py. Each is a context manager that yields the servers that must keep serving, and then heals."""

import contextlib
import shutil
import time

from harness.faults import blocked, delay_syncs, reboot, set_clock

HOUR = 3600
KINDS = {}


def fault(method):
    KINDS[method.__name__.replace("_", "-")] = contextlib.contextmanager(method)
    return method


class Scene:
    """What a fault acts on."""

    def __init__(self, load, victim, chance):
        self.load, self.victim, self.chance = load, victim, chance
        self.servers = load.servers
        self.others = [server for server in self.servers if server is not victim]

    @fault
    def kill(self):
        self.victim.kill()
        yield self.others
        self.victim.start()

    @fault
    def kill_all(self):
        for server in self.servers:
            server.process.kill()
        yield []
        for server in self.servers:
            server.kill()
            reboot(server)
            server.start()

    @fault
    def pause(self):
        self.victim.pause()
        yield self.others
        self.victim.resume()

    @fault
    def clock(self):
        """The clock steps forward, then back. A partition then shows whether the server's timeouts still work."""
        for offsets in ([60, HOUR, 365 * 24 * HOUR], [0, 0, -HOUR]):
            self.victim.kill()
            set_clock(self.victim, self.chance.choice(offsets))
            if self.chance.random() < 0.5:
                reboot(self.victim)
            self.victim.start()
            self.load.wait_for_writes(self.servers)
        self.load.wait_for_locks()
        with blocked(self.others, [self.victim]), blocked([self.victim], self.others):
            yield self.others

    @fault
    def deaf(self):
        with blocked(self.others, [self.victim]):
            yield self.others

    @fault
    def mute(self):
        with blocked([self.victim], self.others):
            yield self.others

    @fault
    def one_link(self):
        """Either end of the link forms a healthy majority with the third server, so only that one has to serve."""
        other, third = self.chance.sample(self.others, 2)
        source, target = self.chance.sample([self.victim, other], 2)
        with blocked([source], [target]):
            yield [third]

    @fault
    def slow_syncs(self):
        for server in self.servers:
            delay_syncs(server, self.chance.choice([200, 400]))
        yield self.servers
        for server in self.servers:
            delay_syncs(server, 0)

    @fault
    def hung_sync(self):
        delay_syncs(self.victim, 1000 * HOUR)
        yield self.others
        delay_syncs(self.victim, 0)

    @fault
    def lost_disk(self):
        self.victim.kill()
        self.victim.wipe()
        yield self.others
        self.victim.start()

    @fault
    def stale_disk(self):
        """The server comes back with a backup that lacks its latest votes."""
        backup = f"{self.victim.directory}/backup"
        self.victim.kill()
        shutil.copytree(self.victim.data, backup)
        self.victim.start()
        self.load.wait_for_writes(self.servers)
        time.sleep(self.chance.choice([1, 3]))
        self.victim.kill()
        self.victim.wipe()
        shutil.move(backup, self.victim.data)
        yield self.others
        self.victim.start()
