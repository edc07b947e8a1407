"""The faults of bad_day.py. Each is a context manager that yields the servers that must keep serving, and then heals."""

import contextlib
import pathlib
import shutil
import signal
import time
import uuid

import network

NODE_PORT = 7400
HOUR = 3600
KINDS = {}


def fault(method):
    KINDS[method.__name__.replace("_", "-")] = contextlib.contextmanager(method)
    return method


def prepare(servers):
    """Gives each server its own network and mount namespaces, in which packets can be dropped and reboots faked."""
    network.isolate(servers)
    network.run(f"ip address add 10.0.{network.SERVERS}.100/24 dev switch{network.SERVERS}")
    for server in servers:
        server.web = f"http://{peer_address(server)}:{NODE_PORT}"
        # Rules that drop packets have to come before the rule that delivers them.
        network.run(f"ip -n {server.name} rule add pref 100 lookup local")
        network.run(f"ip -n {server.name} rule del pref 0")
        server.prefix += ["sh", "-c", 'mount --bind boot-id /proc/sys/kernel/random/boot_id && exec "$@"', "sh"]
        reboot(server)


def peer_address(server):
    return f"10.0.{network.SERVERS}.{server.node}"


def reboot(server):
    pathlib.Path(server.directory, "boot-id").write_text(f"{uuid.uuid4()}\n")


@contextlib.contextmanager
def blocked(sources, targets):
    """Silently drops what the sources send to the targets' node port. Connections in the other direction keep working."""
    rules = [
        (target.name, f"pref 10 from {peer_address(source)} ipproto tcp dport {NODE_PORT} blackhole")
        for source in sources
        for target in targets
    ]
    for name, rule in rules:
        network.run(f"ip -n {name} rule add {rule}")
    yield
    for name, rule in rules:
        network.run(f"ip -n {name} rule del {rule}")


class Scene:
    """What a fault acts on."""

    def __init__(self, load, victim, chance):
        self.load, self.victim, self.chance = load, victim, chance
        self.servers = load.servers
        self.others = [server for server in self.servers if server is not victim]

    @fault
    def kill(self):
        self.victim.stop(kill=True)
        yield self.others
        self.victim.start()

    @fault
    def kill_all(self):
        for server in self.servers:
            server.process.kill()
        yield []
        for server in self.servers:
            server.stop(kill=True)
            reboot(server)
            server.start()

    @fault
    def pause(self):
        self.victim.process.send_signal(signal.SIGSTOP)
        yield self.others
        self.victim.process.send_signal(signal.SIGCONT)

    @fault
    def clock(self):
        """The clock steps forward, then back. A partition then shows whether the server's timeouts still work."""
        for offsets in ([60, HOUR, 365 * 24 * HOUR], [0, 0, -HOUR]):
            self.victim.stop(kill=True)
            self.victim.clock_offset_seconds = self.chance.choice(offsets)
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
            server.delay_syncs(self.chance.choice([200, 400]))
        yield self.servers
        for server in self.servers:
            server.delay_syncs(0)

    @fault
    def hung_sync(self):
        self.victim.delay_syncs(1000 * HOUR)
        yield self.others
        self.victim.delay_syncs(0)

    @fault
    def lost_disk(self):
        self.victim.stop(kill=True)
        shutil.rmtree(self.victim.data)
        yield self.others
        self.victim.start()

    @fault
    def stale_disk(self):
        """The server comes back with a backup that lacks its latest votes."""
        backup = f"{self.victim.directory}/backup"
        self.victim.stop(kill=True)
        shutil.copytree(self.victim.data, backup)
        self.victim.start()
        self.load.wait_for_writes(self.servers)
        time.sleep(self.chance.choice([1, 3]))
        self.victim.stop(kill=True)
        shutil.rmtree(self.victim.data)
        shutil.move(backup, self.victim.data)
        yield self.others
        self.victim.start()
