"""Flips a bit in a running process while one of its threads is at a chosen instruction. Needs Linux on x86-64, and `perf`."""

import bisect
import contextlib
import ctypes
import os
import random
import signal
import subprocess
import tempfile
import threading
from pathlib import Path
from typing import NamedTuple

LIBC = ctypes.CDLL(None, use_errno=True)
LIBC.ptrace.restype, LIBC.ptrace.argtypes = ctypes.c_long, [ctypes.c_long, ctypes.c_long, ctypes.c_ulong, ctypes.c_ulong]
PEEK_DATA, PEEK_USER, POKE_USER, CONTINUE, STEP, DETACH, SEIZE, INTERRUPT = 2, 3, 6, 7, 9, 17, 0x4206, 0x4207
ALL_THREADS = 0x40000000
ONLY_OWN_TRACEES = 0x20000000
# In the order of the kernel's `struct user`.
REGISTERS = ["r15", "r14", "r13", "r12", "rbp", "rbx", "r11", "r10", "r9", "r8", "rax", "rcx", "rdx", "rsi", "rdi"]
RIP, RSP, BREAKPOINT, DEBUG_CONTROL = 128, 152, 848, 904
# `perf` sees slow instructions more often than those after them, so the thread goes on for up to this many.
MAX_STEPS = 16
TARGETS = ["register", "stack", "pointee"]
# A further target, for the first instruction of a function: its first argument, which is where a large result goes.
RESULT = "result"


class Moment(NamedTuple):
    """Without an address, the thread is hit wherever it is, which is mostly asleep in a system call."""

    thread: str
    address: int | None


def confine(directory):
    """Makes all other directories read-only for this process and its children, because a flip can change any argument of a system call."""
    new_mounts, mount_setattr, recursive, read_only = 0x20000, 442, 0x8000, 1
    assert LIBC.unshare(new_mounts) == 0, os.strerror(ctypes.get_errno())
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    subprocess.run(["mount", "--bind", directory, directory], check=True)
    for path, added, removed in (("/", read_only, 0), (directory, 0, read_only)):
        change = (ctypes.c_uint64 * 4)(added, removed, 0, 0)
        assert LIBC.syscall(mount_setattr, -1, os.fsencode(path), recursive, change, ctypes.c_size_t(32)) == 0, path


def threads(pid):
    """Their ids, by name."""
    found = {}
    for task in Path(f"/proc/{pid}/task").iterdir():
        # A thread may end at any time.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            found["main" if int(task.name) == pid else (task / "comm").read_text().strip()] = int(task.name)
    return found


def sample(pid, work):
    """Where the threads spend their time outside the kernel, while `work` runs."""
    names = {thread: name for name, thread in threads(pid).items()}
    with tempfile.TemporaryDirectory() as directory:
        file = f"{directory}/samples"
        options = ["--quiet", "--no-buildid", "--no-buildid-cache", "--event=cpu-clock:u", "--freq=10000"]
        with subprocess.Popen(["perf", "record", *options, f"--pid={pid}", f"--output={file}"]) as perf:
            try:
                work()
            finally:
                perf.send_signal(signal.SIGINT)
        lines = subprocess.check_output(["perf", "script", "--fields=tid,ip", f"--input={file}"], text=True).splitlines()
    return [Moment(names[int(thread)], int(address, 16)) for thread, address in map(str.split, lines) if int(thread) in names]


def mappings(pid):
    """Addresses, rights and path of each."""
    for line in Path(f"/proc/{pid}/maps").read_text().splitlines():
        span, rights, *_, path = line.split()
        yield range(*(int(bound, 16) for bound in span.split("-"))), rights, path


def ptrace(request, thread, address=0, data=0):
    ctypes.set_errno(0)
    result = LIBC.ptrace(request, thread, address, data)
    if error := ctypes.get_errno():
        raise OSError(error, os.strerror(error))
    return result % 2**64


class Flip(threading.Thread):
    """Waits for the moment on a thread of its own. Afterwards, `place` names the bit that has flipped, if any."""

    def __init__(self, pid, moment, target):
        super().__init__()
        self.pid, self.moment, self.target = pid, moment, target
        self.tracee, self.place, self.instruction = 0, None, 0
        self.is_cancelled = False

    def run(self):
        # The process may end or restart at any time.
        with contextlib.suppress(OSError, KeyError):
            self.tracee = threads(self.pid)[self.moment.thread]
            ptrace(SEIZE, self.tracee)
            self.resume(INTERRUPT)
            try:
                if self.moment.address is None or self.reach(self.moment.address):
                    self.instruction = ptrace(PEEK_USER, self.tracee, RIP)
                    self.place = self.flip()
            finally:
                ptrace(DETACH, self.tracee)

    def finish(self):
        """Stops waiting for the moment."""
        self.is_cancelled = True
        while self.is_alive():
            # A node ignores this signal, but its tracer wakes up. A thread that has restarted the node now has the node's id.
            tgkill = 234
            for thread in {self.tracee, self.pid}:
                LIBC.syscall(tgkill, self.pid, thread, int(signal.SIGWINCH))
            self.join(0.01)

    def resume(self, how, pending_signal=0):
        """Returns the signal with which the thread stops again."""
        ptrace(how, self.tracee, 0, pending_signal)
        # If the node restarts, its threads trade ids, and waiting for one id would never end.
        _, status = os.waitpid(-1, ALL_THREADS | ONLY_OWN_TRACEES)
        if not os.WIFSTOPPED(status):
            raise ProcessLookupError
        return os.WSTOPSIG(status)

    def reach(self, address):
        ptrace(POKE_USER, self.tracee, BREAKPOINT, address)
        ptrace(POKE_USER, self.tracee, DEBUG_CONTROL, 1)
        stop = 0
        while stop != signal.SIGTRAP and not self.is_cancelled:
            stop = self.resume(CONTINUE, stop)
        ptrace(POKE_USER, self.tracee, DEBUG_CONTROL, 0)
        steps = range(0 if self.target == RESULT else random.randrange(MAX_STEPS))
        return stop == signal.SIGTRAP and all(self.resume(STEP) == signal.SIGTRAP for _ in steps)

    def flip(self):
        values = {name: ptrace(PEEK_USER, self.tracee, 8 * index) for index, name in enumerate(REGISTERS)}
        if self.target == RESULT:
            return self.divert_result(values["rdi"])
        # A high bit of a pointer or a length mostly causes a crash.
        bit = random.randrange(random.choice([8, 64]))
        if self.target == "register":
            name = random.choice(REGISTERS)
            ptrace(POKE_USER, self.tracee, 8 * REGISTERS.index(name), values[name] ^ 1 << bit)
            return f"bit {bit} of {name} = {values[name]:#x}"
        if self.target == "stack":
            name, base, reach = "rsp", ptrace(PEEK_USER, self.tracee, RSP), 512
        else:
            writable = [span for span, rights, _ in mappings(self.pid) if "w" in rights]
            pointers = [name for name, value in values.items() if any(value in span for span in writable)]
            name = random.choice(pointers or REGISTERS)
            base, reach = values[name], 128
        offset = random.randrange(0, reach, 8)
        return f"bit {bit} of [{name}+{offset}] = {self.flip_word(base + offset, bit):#x}"

    def divert_result(self, pointer):
        """Turns a pointer into the stack to the unused part of it. The caller then finds whatever was in the result's place before."""
        top = ptrace(PEEK_USER, self.tracee, RSP)
        bits = [bit for bit in range(16, 21) if pointer >> bit & 1]
        if not bits or not 0 < pointer - top < 1 << 16:
            return None
        bit = random.choice(bits)
        ptrace(POKE_USER, self.tracee, 8 * REGISTERS.index("rdi"), pointer ^ 1 << bit)
        return f"bit {bit} of rdi = {pointer:#x}"

    def flip_word(self, address, bit):
        """Writes only one byte, because the other threads keep running. Returns the word as it was."""
        word = ptrace(PEEK_DATA, self.tracee, address)
        byte = ctypes.c_uint8((word ^ 1 << bit) >> bit // 8 * 8)
        local, remote = ((ctypes.c_size_t * 2)(start, 1) for start in (ctypes.addressof(byte), address + bit // 8))
        one = ctypes.c_size_t(1)
        if LIBC.process_vm_writev(self.pid, local, one, remote, one, ctypes.c_size_t(0)) != 1:
            raise OSError(ctypes.get_errno(), "the word is not writable")
        return word


def locate(layout, address):
    """The file and the offset in it. `layout` is a result of `mappings`."""
    path = next((path for span, _, path in layout if address in span), "?")
    return path, address - min((span.start for span, _, other in layout if other == path), default=0)


def function_entries(layout, moments, binary):
    """The first instruction of each function of the binary in which one of the moments lies."""
    symbols = map(str.split, subprocess.check_output(["nm", "--defined-only", binary], text=True).splitlines())
    starts = sorted(int(offset, 16) for offset, kind, _ in symbols if kind in "tT")
    entries = set()
    for moment in set(moments):
        path, offset = locate(layout, moment.address)
        if path == os.path.realpath(binary):
            entries.add(moment._replace(address=moment.address - offset + starts[bisect.bisect(starts, offset) - 1]))
    return list(entries)


def function_names(layout, addresses):
    """By address."""
    places = {address: locate(layout, address) for address in addresses}
    names = dict.fromkeys(addresses, "")
    for file in {path for path, _ in places.values()}:
        offsets = {address: hex(offset) for address, (path, offset) in places.items() if path == file}
        command = ["addr2line", "--functions", "--demangle", f"--exe={file}", *offsets.values()]
        found = subprocess.run(command, capture_output=True, text=True)
        names.update(zip(offsets, found.stdout.splitlines()[::2], strict=False))
    return names


def function_at(layout, address):
    path, offset = locate(layout, address)
    return f"{function_names(layout, [address])[address]} ({Path(path).name}+{offset:#x})"
