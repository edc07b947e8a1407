#!/usr/bin/env python3
"""Flips bits in the threads of `pasc serve` while they work for ordinary HTTP clients, which send no digests.

Most flips happen at an instruction that was sampled under this load, and the others wherever a random thread happens to be. Each hits
a register, the top of the stack, or the memory that a register points to. Clients check the status and the body of every response.
After a failed call, and after every few flips, the node is killed and restarted, and must then have the right data.

With `--mode plain`, the program is not hardened; that run must go wrong."""

import collections
import concurrent.futures
import contextlib
import http.client
import json
import random
import re
import tempfile
from typing import NamedTuple

from harness import PASC, Server, argument_parser, free_ports, heading, isolate, row, verdict, wait_for
from tracer import RESULT, TARGETS, Flip, Moment, confine, function_at, function_entries, function_names, mappings, sample, threads

PROGRAM = """
message Put   { value: text, amount: int }
message Clear {}
message Get   {}
message Take  {}
message Shown { owner: address, total: int, value: text }
message Taken status 409 { total: int }
record Account { total: int = 0, value: text = "" }
state { accounts: map<address, Account> }
proc own() -> Account { accounts.get_or(sender, Account {}) }
// Gives the handler a fair share of the samples.
fn weight(value: text) -> int { sum(sum(byte * round for byte in value.to_bytes()) for round in 0..20) }
on Put(m) {
    accounts[sender] = Account { total: own().total + m.amount + weight(m.value), value: m.value }
    reply Shown { owner: sender, total: own().total, value: own().value }
}
on Clear { accounts[sender] = Account { total: own().total + 1 } }
on Get { reply Shown { owner: sender, total: own().total, value: own().value } }
on Take { reply Taken { total: own().total } }
"""
CALLERS = ["ann", "aon", "bob"]
OUTCOMES = ["no effect", "failed call", "changed reply", "invented refusal", "wrong stored value"]
SAMPLED_ROUNDS = 1000
# The share of the flips that hit a random thread, so that those which seldom run get some too.
RESTING_SHARE = 0.1
# A moment that has not come after this many rounds of calls is given up.
MAX_ROUNDS = 20
ROUNDS_AFTER_FLIP = 3
FLIPS_PER_START = 10
# A call that takes longer counts as failed, which is never a wrong outcome.
TIMEOUT_SECONDS = 3


class WrongError(Exception):
    """Has one of the outcomes, and what the client saw."""


class Node(Server):
    def __init__(self, port, mode):
        super().__init__("node", port)
        self.mode = mode
        # Sampled addresses must stay valid after a restart.
        self.prefix = ["setarch", "--addr-no-randomize"]
        self.environment = {"CACHE_DIRECTORY": str(self.directory)}
        (self.directory / "store.pasc").write_text(PROGRAM)
        (self.directory / "tokens").write_text("".join(f"{name} token-of-{name}\n" for name in CALLERS))

    def command(self):
        settings = ["--set=nodes.max_faults=0", f"--set=process.store.mode={self.mode}"]
        return [str(PASC), "serve", "store.pasc", f"--port={self.port}", "--data=data", "--token-file=tokens", *settings]

    def status_address(self):
        return self.host, self.port + 10_000

    def is_up(self):
        return self.page("/ready") is not None


class Call(NamedTuple):
    route: str
    body: dict
    headers: dict
    status: int
    # The reply, or the code of a problem.
    answer: object
    # The caller's total and value afterwards.
    account: tuple


class Client:
    """Knows what the service must answer, because nobody else changes its account."""

    def __init__(self, name, port):
        self.name, self.connection = name, http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_SECONDS)
        self.account, self.pending, self.keyed = (0, ""), None, None

    def shown(self, account):
        return {"type": "Shown", "body": {"owner": self.name, "total": account[0], "value": account[1]}}

    def read(self):
        return Call("/Get", {}, {}, 200, self.shown(self.account), self.account)

    def draw(self):
        total, amount, value = self.account[0], random.randrange(1, 10**6), random.randbytes(random.randrange(1, 100)).hex()
        account = (total + amount + sum(value.encode()) * sum(range(20)), value)
        put = Call("/Put", {"value": value, "amount": amount}, {}, 200, self.shown(account), account)
        keyed = put._replace(headers={"Idempotency-Key": random.randbytes(16).hex()})
        others = [
            put._replace(headers={"Transfer-Encoding": "chunked"}),
            Call("/Clear", {}, {}, 204, None, (total + 1, "")),
            Call("/Take", {}, {}, 409, {"type": "Taken", "body": {"total": total}}, self.account),
            Call("/Put", put.body, {"Authorization": "Bearer token-of-eve"}, 401, "unauthorized", self.account),
            Call("/Put", {"value": value}, {}, 400, "invalid", self.account),
            self.keyed._replace(account=self.account) if self.keyed else keyed,
        ]
        return random.choice([put, keyed, self.read(), random.choice(others)])

    def send(self, call):
        self.pending, body = call, json.dumps(call.body).encode()
        headers = {"Authorization": f"Bearer token-of-{self.name}", "Content-Type": "application/json"} | call.headers
        with contextlib.suppress(OSError, http.client.HTTPException):
            self.connection.request("POST", call.route, body, headers, encode_chunked="Transfer-Encoding" in headers)

    def response(self):
        """The status, and the reply or the code of the problem."""
        try:
            response = self.connection.getresponse()
            body = response.read()
        except (OSError, http.client.HTTPException):
            self.connection.close()
            return 503, "unanswered"
        with contextlib.suppress(ValueError, KeyError, TypeError):
            if response.getheader("Content-Type") == "application/problem+json":
                return response.status, json.loads(body)["code"]
            if response.getheader("Content-Type") == "application/json":
                return response.status, json.loads(body)
        return response.status, body or None

    def receive(self):
        """Returns whether the call has an answer."""
        call, (status, answer) = self.pending, self.response()
        if status == 503:
            # A call that gets `busy` must not have run.
            self.pending = None if answer == "busy" else call
            return False
        if (status, answer) != (call.status, call.answer):
            outcome = "invented refusal" if status >= 400 and status != call.status else "changed reply"
            raise WrongError(outcome, f"{call.route} got {status} {answer!r}, not {call.status} {call.answer!r}")
        self.account, self.pending = call.account, None
        if "Idempotency-Key" in call.headers:
            self.keyed = call
        return True

    def check_stored(self):
        """A call without an answer may have run, but only as it was sent."""
        accounts = [self.account, *([self.pending.account] if self.pending else [])]

        def ask():
            self.send(self.read())
            return (found := self.response())[0] != 503 and found

        self.connection.close()
        found = wait_for("an answer", ask)
        matching = [account for account in accounts if found == (200, self.shown(account))]
        if not matching:
            raise WrongError("wrong stored value", f"{self.name} has {found}, not one of {accounts}")
        self.account, self.pending = matching[0], None


class Trials:
    def __init__(self, port, mode):
        self.node = Node(port, mode)
        self.start_empty()

    def start_empty(self):
        self.node.kill()
        if self.node.data.exists():
            self.node.wipe()
        self.clients = [Client(name, self.node.port) for name in CALLERS]
        self.restart()

    def restart(self):
        self.node.kill()
        self.node.start()
        wait_for("the node's start", lambda: self.node.process.poll() is not None or self.node.is_up())
        if self.node.process.returncode is not None:
            last_line = (self.node.directory / "log").read_text(errors="replace").splitlines()[-1]
            raise WrongError("wrong stored value", f"the node refuses to start: {last_line}")
        self.pid, self.flips = self.node.pid, 0
        for client in self.clients:
            client.check_stored()

    def call_all(self):
        """One round of concurrent calls. Returns whether all have an answer."""
        for client in self.clients:
            client.send(client.draw())
        answered = [client.receive() for client in self.clients]
        return all(answered)

    def outcome(self, flip):
        try:
            flip.start()
            try:
                is_answered = all(self.call_all() for _ in range(MAX_ROUNDS) if flip.is_alive())
            finally:
                flip.finish()
            if flip.place:
                self.flips += 1
                is_answered = is_answered and all(self.call_all() for _ in range(ROUNDS_AFTER_FLIP))
            if not is_answered or self.flips == FLIPS_PER_START:
                self.restart()
            return "no effect" if is_answered else "failed call", ""
        except WrongError as wrong:
            self.start_empty()
            return wrong.args


def run_flips(port, mode, count, moments, targets):
    """Returns how often each thread had each outcome. A wrong outcome may also come from an earlier flip since the node's start."""
    trials, counts = Trials(port, mode), collections.Counter()
    layout, names = list(mappings(trials.pid)), list(threads(trials.pid))
    while counts.total() < count:
        moment = Moment(random.choice(names), None) if random.random() < RESTING_SHARE else random.choice(moments)
        flip = Flip(trials.pid, moment, random.choice(targets))
        outcome, detail = trials.outcome(flip)
        if detail:
            print(f"{outcome}: {moment.thread}, {flip.place}, in {function_at(layout, flip.instruction)}: {detail}", flush=True)
        if flip.place or detail:
            counts[moment.thread, outcome] += 1
    trials.restart()
    trials.node.remove()
    return counts


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--flips", type=int, default=5000)
    parser.add_argument("--mode", choices=["hardened", "plain"], default="hardened")
    parser.add_argument("--jobs", type=int, default=4, help="how many nodes are tested at once")
    parser.add_argument("--thread", help="hit only the samples of this thread, such as `http`")
    parser.add_argument("--function", help="hit only the samples in functions whose name matches this regular expression")
    parser.add_argument("--results", action="store_true", help="hit only the pointers through which functions return large results")
    options = parser.parse_args()
    isolate(needs_namespaces=True)
    confine(tempfile.gettempdir())
    first_port = free_ports()
    trials = Trials(first_port, options.mode)
    moments = sample(trials.pid, lambda: [trials.call_all() for _ in range(SAMPLED_ROUNDS)])
    moments = [moment for moment in moments if options.thread in (None, moment.thread)]
    if options.function:
        names = function_names(list(mappings(trials.pid)), {moment.address for moment in moments})
        moments = [moment for moment in moments if re.search(options.function, names[moment.address])]
    if options.results:
        moments = function_entries(list(mappings(trials.pid)), moments, PASC)
    targets = [RESULT] if options.results else TARGETS
    trials.node.remove()
    print(f"{len(moments)} samples at {len(set(moments))} instructions\n", flush=True)
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        shares = [len(range(job, options.flips, options.jobs)) for job in range(options.jobs)]
        jobs = [pool.submit(run_flips, first_port + job, options.mode, share, moments, targets) for job, share in enumerate(shares)]
        counts = sum((job.result() for job in jobs), collections.Counter())
    heading("thread", *OUTCOMES)
    for thread in sorted({thread for thread, _ in counts}):
        row(thread, *(counts[thread, outcome] for outcome in OUTCOMES))
    wrong = sum(count for (_, outcome), count in counts.items() if outcome in OUTCOMES[2:])
    verdict(wrong > 0 if options.mode == "plain" else wrong == 0, f"{wrong} of {counts.total()} flips had a wrong outcome")


if __name__ == "__main__":
    main()
