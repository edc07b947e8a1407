"""Kills the example service and flips bits in its memory, while clients check every answer."""

import array
import collections
import contextlib
import itertools
import json
import mmap
import os
import random
import re
import signal
import socket
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

KILLS, FLIPS, CLIENTS, ACCOUNTS = 200, 500, 8, 1000


class Client:
    def __init__(self, port):
        with socket.create_connection(("127.0.0.1", port)) as connection:
            self.stream = connection.makefile("rw")

    def send(self, message, **fields):
        print(json.dumps({message: fields}), file=self.stream, flush=True)

    def receive(self):
        """The balance, or None if the call was interrupted."""
        line = self.stream.readline()
        if not line.endswith("\n"):
            raise ConnectionError("the service has ended")
        if "outcome of the call is unknown" in line:
            return None
        assert "Ok" in json.loads(line), line
        return json.loads(line)["Ok"]["Balance"]["amount"]

    def deposit(self, account, amount):
        self.send("Deposit", account=account, amount=amount)
        return self.receive()

    def read(self, account):
        self.send("Read", account=account)
        return self.read(account) if (balance := self.receive()) is None else balance


@contextlib.contextmanager
def serving(bank, folder, mode="hardened"):
    """Yields the process and its port, and ends it with SIGKILL."""
    command = [bank, folder / mode] + ["plain"] * (mode == "plain")
    with open(folder / f"{mode}.log", "a") as log, subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log) as process:
        try:
            yield process, int(process.stdout.readline().split(b":")[1])
        finally:
            process.kill()


def test_no_acknowledged_call_is_lost_in_a_kill(bank, tmp_path):
    acknowledged = dict.fromkeys(map(str, range(CLIENTS)), 0)

    def deposit(client, account, has_begun):
        try:
            with contextlib.suppress(ConnectionError):
                while True:
                    assert client.deposit(account, 1) == acknowledged[account] + 1
                    acknowledged[account] += 1
                    has_begun.set()
        finally:
            has_begun.set()

    # The last round checks the kill before it.
    for _ in range(KILLS + 1):
        with ThreadPoolExecutor(CLIENTS) as pool, serving(bank, tmp_path) as (_, port):
            for account, expected in acknowledged.items():
                acknowledged[account] = Client(port).read(account)
                assert acknowledged[account] - expected in (0, 1)
            has_begun = threading.Event()
            clients = [pool.submit(deposit, Client(port), account, has_begun) for account in acknowledged]
            has_begun.wait()
            time.sleep(random.uniform(0, 0.1))
        for client in clients:
            client.result()
    print(f"\n{KILLS} kills, {sum(acknowledged.values()):,} deposits, none lost")


class Memory:
    """That of a child process."""

    def __init__(self, process):
        self.process, self.folder = process, Path(f"/proc/{process.pid}")

    @contextlib.contextmanager
    def paused(self):
        self.process.send_signal(signal.SIGSTOP)
        os.waitpid(self.process.pid, os.WUNTRACED)
        yield
        self.process.send_signal(signal.SIGCONT)

    def read(self, address, length=1, file="mem"):
        with open(self.folder / file, "rb", buffering=0) as memory:
            return os.pread(memory.fileno(), length, address)

    def flip(self, address, bit):
        with open(self.folder / "mem", "r+b", buffering=0) as memory:
            os.pwrite(memory.fileno(), bytes([self.read(address)[0] ^ 1 << bit]), address)

    def find(self, *numbers):
        """The addresses of these numbers in the writable pages that are in use."""
        patterns, found = [re.escape(number.to_bytes(8, "little")) for number in numbers], []
        for bounds in re.findall(r"^(\w+)-(\w+) rw-p", (self.folder / "maps").read_text(), re.MULTILINE):
            start, end = (int(bound, 16) for bound in bounds)
            entries = array.array("Q", self.read(start // mmap.PAGESIZE * 8, (end - start) // mmap.PAGESIZE * 8, "pagemap"))
            for is_present, pages in itertools.groupby(entries, lambda entry: entry >> 63):
                length = len(list(pages)) * mmap.PAGESIZE
                content = self.read(start, length) if is_present else b""
                found += [start + match.start() for pattern in patterns for match in re.finditer(pattern, content)]
                start += length
        return found


def flip_at_rest(memory, client, balances, account):
    """Returns None if the flip hit a leftover in some buffer, and not the state."""
    with memory.paused():
        address, bit = random.choice(memory.find(balances[account])) + random.randrange(6), random.randrange(8)
        original = memory.read(address)
        memory.flip(address, bit)
    if client.read(account) != balances[account]:
        memory.flip(address, bit)
        return "wrong answer"
    return "repaired" if memory.read(address) == original else None


def flip_every_copy(memory, client, balances, account):
    with memory.paused():
        for index, address in enumerate(memory.find(balances[account])):
            memory.flip(address + index // 8 % 6, index % 8)
    client.send("Read", account=account)
    answer = client.receive()
    if answer not in (None, balances[account]) or client.read(account) != balances[account]:
        return "wrong answer"
    # The handle would give up if it did nothing but trap.
    assert all(client.read(other) == balances[other] for other in random.sample(list(balances), 150))
    return "interrupted" if answer is None else "right answer"


def flip_during_call(memory, client, balances, account):
    """Hits the amount or the new balance wherever it is, also in the service's own variables."""
    amount, before = random.getrandbits(52), balances[account]
    client.send("Deposit", account=account, amount=amount)
    time.sleep(random.uniform(0, 0.0002))
    with memory.paused():
        if places := memory.find(amount, before + amount):
            memory.flip(random.choice(places) + random.randrange(6), random.randrange(8))
    answer = client.receive()
    after = balances[account] = client.read(account)
    if after != before + amount and (answer, after) != (None, before):
        assert after != before, "an acknowledged deposit was lost"
        # Writing the wrong balance saves it, so that a restart does not change it back.
        client.deposit(account, 1)
        balances[account] += 1
        return "wrong balance"
    if answer is None:
        assert all(client.read(other) == balances[other] for other in random.sample(list(balances), 150))
        return "interrupted"
    return "wrong answer" if answer != after else "right answer" if places else None


def campaign(bank, folder, mode, flip, count):
    balances = {f"account {number}": random.getrandbits(56) for number in range(ACCOUNTS)}
    outcomes, misses = collections.Counter(), 0
    with serving(bank, folder, mode) as (process, port):
        client = Client(port)
        assert all(client.deposit(account, amount) == amount for account, amount in balances.items())
        while outcomes.total() < count:
            outcome = flip(Memory(process), client, balances, random.choice(list(balances)))
            outcomes.update([outcome] if outcome else [])
            misses += outcome is None
    with serving(bank, folder, mode) as (_, port):
        client = Client(port)
        outcomes.update("wrong after a kill" for account, amount in balances.items() if client.read(account) != amount)
    print(f"\n{flip.__name__}, {mode}: {dict(outcomes)}; {misses} attempts missed")
    return outcomes


def test_flips_in_the_state_mislead_only_a_plain_service(bank, tmp_path):
    assert campaign(bank, tmp_path, "hardened", flip_at_rest, FLIPS) == {"repaired": FLIPS}
    assert campaign(bank, tmp_path, "plain", flip_at_rest, FLIPS)["wrong answer"] > FLIPS / 2


def test_the_service_recovers_from_damage_to_both_copies(bank, tmp_path):
    outcomes = campaign(bank, tmp_path, "hardened", flip_every_copy, FLIPS // 10)
    assert set(outcomes) - {"right answer"} == {"interrupted"}


def test_flips_during_calls_lose_nothing(bank, tmp_path):
    # Most of these flips hit leftovers, so the control needs more of them.
    hardened, plain = (campaign(bank, tmp_path, mode, flip_during_call, 4 * FLIPS) for mode in ("hardened", "plain"))
    assert not hardened["wrong after a kill"]
    # The service's own variables are not protected, so a rare wrong value is possible.
    assert hardened["wrong answer"] + hardened["wrong balance"] < (plain["wrong answer"] + plain["wrong balance"]) / 2
