"""Serves a program on three members with `pasc serve`, and calls it over HTTP and HTTPS."""

import base64
import contextlib
import hashlib
import http.client
import json
import re
import socket
import ssl
import subprocess
import uuid

from harness import (
    EXAMPLES,
    PASC,
    PATIENCE_SECONDS,
    Server,
    free_ports,
    isolate,
    new_directory,
    serving,
    verdict,
    wait_for,
    wait_until_caught_up,
)

COUNTER = EXAMPLES / "counter/counter.pasc"


class Member(Server):
    def __init__(self, ports, number, count, *options):
        super().__init__(f"n{number}", ports + 10 * number)
        members = ",".join(f"127.0.0.1:{ports + other}" for other in range(1, count + 1))
        self.program, self.node_port, self.tls = COUNTER, ports + number, None
        self.options = [f"--port={self.port}", f"--id={number}", f"--members={members}", f"--data={self.data}", *options]

    def command(self):
        return [PASC, "serve", self.program, *self.options]

    def status_address(self):
        return self.host, self.node_port

    def is_up(self):
        with contextlib.suppress(OSError):
            return self.request("GET", "/openapi.json", token="ann-token")[0] == 200
        return False

    def request(self, method, path, body=None, token=None, headers=()):
        if self.tls:
            connection = http.client.HTTPSConnection(self.host, self.port, timeout=PATIENCE_SECONDS, context=self.tls)
        else:
            connection = http.client.HTTPConnection(self.host, self.port, timeout=PATIENCE_SECONDS)
        with contextlib.closing(connection):
            connection.request(method, path, body, dict(headers) | ({"Authorization": f"Bearer {token}"} if token else {}))
            response = connection.getresponse()
            content = response.read()
        if "Content-Digest" in dict(headers):
            assert response.getheader("Content-Digest") == digest(content)
        return response.status, content and json.loads(content)

    def answer(self, *arguments):
        """Repeats a request while the service is unavailable."""
        return wait_for("an answer", lambda: (result := self.request(*arguments))[0] != 503 and result)

    def call(self, message, fields, token=None, key=None):
        body = json.dumps(fields).encode()
        headers = {"Idempotency-Key": key or str(uuid.uuid4()), "Content-Digest": digest(body)}
        return self.answer("POST", f"/{message}", body, token, headers)


def digest(body):
    return f"sha-256=:{base64.b64encode(hashlib.sha256(body).digest()).decode()}:"


def count(total, yours):
    return 200, {"type": "Count", "body": {"total": total, "yours": yours}}


def expect(found, expected):
    assert found == expected, f"expected {expected}, found {found}"


def three_members_with_tokens():
    tokens = new_directory("tokens") / "tokens"
    tokens.write_text("# callers\nann ann-token\nbob bob-token\n")
    ports = free_ports()
    members = [Member(ports, number, 3, f"--token-file={tokens}", "--param=limit=10") for number in (1, 2, 3)]
    with serving(members) as (first, second, third):
        expect(first.call("Read", {})[0], 401)
        for member in members:
            expect(member.call("Increment", {"by": 2}, "ann-token", key="a"), count(2, 2))
        expect(second.call("Increment", {"by": 3}, "ann-token", key="a")[1]["code"], "key-reused")
        expect(second.call("Increment", {"by": 3}, "bob-token", key="a"), count(5, 3))
        expect(third.call("Increment", {"by": 6}, "bob-token")[1]["body"], {"reason": "the counter is full", "room": 5})

        wait_until_caught_up(members)
        first.kill()
        expect(second.call("Increment", {"by": 1}, "ann-token"), count(6, 3))
        first.start().wait()
        expect(first.call("Increment", {"by": 2}, "ann-token", key="a"), count(2, 2))
        expect(first.call("Read", {}, "ann-token"), count(6, 3))

        tokens.write_text("ann ann-token\neve eve-token\n")
        wait_for("the new tokens", lambda: third.call("Read", {}, "bob-token")[0] == 401)
        expect(third.call("Reset", {}, "eve-token"), (204, b""))
        _, mail = second.answer("GET", "/mailbox?wait=60", None, "ann-token")
        expect([letter["message"] for letter in mail["letters"]], [count(0, 0)[1]])
        expect(first.answer("GET", f"/mailbox?after={mail['cursor']}", None, "ann-token")[1]["letters"], [])


def anonymous_callers_and_a_renamed_file():
    member = Member(free_ports(), 1, 1, "--expose=Increment,Read")
    with serving([member]):
        expect(member.call("Increment", {"by": 2}), count(2, 2))
        expect(member.call("Increment", {"by": 3}), count(5, 3))
        expect(member.call("Reset", {})[0], 404)
        member.stop()
        member.program = member.directory / "renamed.pasc"
        member.program.write_text(COUNTER.read_text())
        expect(member.start().wait().call("Read", {}), count(5, 0))


def the_message_of_an_assert():
    member = Member(free_ports(), 1, 1)
    member.program = member.directory / "limit.pasc"
    member.program.write_text('message Add { n: int }\non Add(m) { assert m.n < 10, "{m.n} is too much" }\n')
    with serving([member]):
        status, problem = member.call("Add", {"n": 12})
        expect((status, problem["detail"].split(": ")[-1]), (422, "12 is too much"))


def times_and_keys():
    member = Member(free_ports(), 1, 1)
    member.program = member.directory / "clock.pasc"
    member.program.write_text("message Set { at: duration }\non Set(m) { reply m }\n")
    with serving([member]):
        for at in ("18446744073709551615s 1000ms", "2030-01-31T08:00:00", "2030-01-31T08:00:00Zjunk"):
            expect(member.call("Set", {"at": at})[0], 400)
        for at in ("1969-12-31", "1969-12-31T02:00:00+02:00"):
            expect(member.call("Set", {"at": at})[1]["body"], {"at": -86_400_000_000})
        expect(member.call("Set", {"at": 0}, key='""')[0], 400)
        assert "panic" not in member.log()


WEBHOOK = """use std.decimal
message Paid open { amount_due: Decimal, at: duration }
message Hidden open {}
message Strict {}
message Seen { amount: text, by: address, is_recent: bool }
on Paid(m) { reply Seen { amount: decimal.to_text(m.amount_due, 2), by: sender, is_recent: now > m.at } }
on Hidden or Strict {}
"""


def a_webhook():
    folder = new_directory("webhook")
    (folder / "tokens").write_text("ann ann-token\n")
    member = Member(free_ports(), 1, 1, f"--token-file={folder / 'tokens'}", "--expose=Paid,Strict")
    member.program = folder / "hooks.pasc"
    member.program.write_text(WEBHOOK)
    event = {"amountDue": 19.99, "at": "2001-01-01 08:00 +0100", "sender": "bob", "now": 0, "meta": {"x-id": [None]}}
    with serving([member]):
        expect(member.call("Paid", event, "ann-token")[1]["body"], {"amount": "19.99", "by": "ann", "is_recent": True})
        expect(member.call("Paid", event)[0], 401)
        expect(member.call("Hidden", event, "ann-token")[0], 404)
        expect(member.call("Strict", event, "ann-token")[0], 400)
        for header, status in ({"Origin": "https://other.example"}, 403), ({"Content-Type": "text/plain"}, 415):
            expect(member.answer("POST", "/Paid", json.dumps(event), "ann-token", header)[0], status)


def client_certificates():
    directory = new_directory("tls")
    for arguments in (["init", "n1=127.0.0.1"], ["client", "ann"]):
        subprocess.run([PASC, "cert", *arguments, "--dir", directory], check=True, capture_output=True)
    member = Member(free_ports(), 1, 1, f"--tls={directory}", "--client-tls", "--client-certificates")
    member.tls = ssl.create_default_context(cafile=directory / "ca.pem")
    member.tls.load_cert_chain(directory / "client-ann.pem", directory / "client-ann.key")
    with serving([member]):
        expect(member.call("Increment", {"by": 2}), count(2, 2))
        expect(member.call("Increment", {"by": 3}), count(5, 5))
        # A client that gives up is no failure of the service.
        with member.tls.wrap_socket(socket.create_connection(("127.0.0.1", member.port)), server_hostname="127.0.0.1") as client:
            client.sendall(b"POST /Increment HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\nContent-Length: 9\r\n\r\n{")
        errors = wait_for("the error in the metrics", lambda: re.findall(r'call_errors_total.*code="(\d+)".* 1\n', member.page("/metrics")))
        expect(errors, ["400"])
        member.tls = ssl.create_default_context(cafile=directory / "ca.pem")
        expect(member.is_up(), False)
        wait_for("the refusal in the log", lambda: "refused an HTTP client" in member.log())


if __name__ == "__main__":
    isolate()
    three_members_with_tokens()
    anonymous_callers_and_a_renamed_file()
    the_message_of_an_assert()
    times_and_keys()
    a_webhook()
    client_certificates()
    verdict(True, "a served program answers over HTTP")
