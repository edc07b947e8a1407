#!/usr/bin/env python3
"""Flips bits in the values that a member of a service holds while it serves: in its state, its log and its HTTP buffers.

Ordinary clients, which send no digests, check every answer, and in the end every member's data. With --unprotected, the program is
not hardened; that run must go wrong."""

import collections
import contextlib
import http.client
import json
import random
import re
import time
from pathlib import Path

from harness import argument_parser, isolate, new_directory, serving, verdict
from members import Service, token_of, working

PROGRAM = """
message Put   { key: int, value: text }
message Get   { key: int }
message Value { value: text }
state { values: map<int, text> }
on Put(m) {
    values[m.key] = m.value
    reply Value { value: values[m.key] }
}
on Get(m) { reply Value { value: values.get_or(m.key, "") } }
"""
KEYS_PER_CLIENT = 10
VALUE = re.compile(rb"VALUE([0-9a-f]{32})")


class Client:
    def __init__(self, number, port, is_protected):
        self.keys, self.port, self.is_protected = range(number * KEYS_PER_CLIENT, (number + 1) * KEYS_PER_CLIENT), port, is_protected
        self.values, self.counts = dict.fromkeys(self.keys, ""), collections.Counter()

    def attempt(self, name, body, headers):
        """Sends the end of the body late, so that the rest waits in the member's buffers."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=3)
        with contextlib.suppress(OSError, http.client.HTTPException, ValueError), contextlib.closing(connection):
            connection.request("POST", f"/{name}", body[:-1], headers | {"Content-Length": str(len(body))})
            time.sleep(0.01)
            connection.send(body[-1:])
            response = connection.getresponse()
            answer = response.read()
            if 400 <= response.status < 500:
                self.counts["invented refusals"] += 1
            elif response.status == 200:
                return json.loads(answer)["body"]["value"]
        return None

    def __call__(self):
        key, headers = random.choice(self.keys), {"Authorization": f"Bearer {token_of('ann')}", "Content-Type": "application/json"}
        name, fields = "Get", {"key": key}
        if random.random() < 0.5:
            name, fields["value"] = "Put", f"VALUE{random.randbytes(16).hex()}"
            self.values[key], headers["Idempotency-Key"] = fields["value"], random.randbytes(16).hex()
        body = json.dumps(fields).encode()
        for _ in range(1000 if self.is_protected else 20):
            if (value := self.attempt(name, body, headers)) is not None:
                self.counts["answers" if value == self.values[key] else "wrong answers"] += 1
                return
            time.sleep(0.05)
        self.counts["calls without an answer"] += 1


def flip(member, clients):
    """Flips a bit in a current value. Each mapping that has one is equally likely, so that small buffers get their share."""
    member.pause()
    try:
        current, places = {value.encode() for client in clients for value in client.values.values()}, []
        with open(f"/proc/{member.pid}/mem", "r+b", buffering=0) as memory:
            for line in Path(f"/proc/{member.pid}/maps").read_text().splitlines():
                span, rights, _, _, inode, *_ = line.split()
                start, end = (int(bound, 16) for bound in span.split("-"))
                if rights == "rw-p" and inode == "0" and end - start < 1 << 28:
                    memory.seek(start)
                    found = [start + match.start(1) for match in VALUE.finditer(memory.read(end - start)) if match[0] in current]
                    places += [found] if found else []
            if not places:
                return False
            place = random.choice(random.choice(places)) + random.randrange(32)
            memory.seek(place)
            byte = memory.read(1)[0]
            memory.seek(place)
            memory.write(bytes([byte ^ 1 << random.randrange(8)]))
            return True
    except OSError:
        return False
    finally:
        member.resume()


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--flips", type=int, default=1000)
    parser.add_argument("--unprotected", action="store_true")
    options = parser.parse_args()
    isolate()
    program = new_directory("program") / "store.pasc"
    program.write_text(PROGRAM)
    mode = "plain" if options.unprotected else "hardened"
    service = Service(program, "--set", "nodes.max_faults=0", "--set", f"process.store.mode={mode}")
    member = service.members[0]
    clients = [Client(number, member.port, not options.unprotected) for number in range(4)]
    with serving(service.members):
        with working(*clients):
            flips = 0
            while flips < options.flips:
                # A node ends by itself after many faults in a row, and its supervisor starts it again.
                if member.process.poll() is not None:
                    member.start()
                flips += member.is_up() and flip(member, clients)
                time.sleep(0.03)
        counts = sum((client.counts for client in clients), collections.Counter())
        for each in service.members:
            for key, value in (pair for client in clients for pair in client.values.items()):
                stored = service.ask("POST", "/Get", json.dumps({"key": key}), member=each)["body"]["value"]
                counts["wrong values stored"] += stored != value
        counts["restarts"] = member.log().count("corruption detected")
    is_right = counts["wrong answers"] == counts["invented refusals"] == counts["wrong values stored"] == 0
    summary = ", ".join(f"{count} {name}" for name, count in counts.items())
    verdict(not is_right if options.unprotected else is_right and not counts["calls without an answer"], f"{flips} flips: {summary}")


if __name__ == "__main__":
    main()
