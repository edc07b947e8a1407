"""Keeps a number of gRPC calls in progress on one connection.

It speaks just enough HTTP/2 for short unary calls, so that the client leaves the processor to the servers."""

import itertools
import socket
import struct
import time
from collections.abc import Callable, Iterator

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
HEADER_BYTES = 9
FIRST_DYNAMIC_INDEX = 62


def field(number: int, value: bytes) -> bytes:
    """A short `bytes` field of a Protocol Buffers message."""
    return bytes([number << 3 | 2]) + counted(value)


def counted(value: bytes) -> bytes:
    assert len(value) < 127
    return bytes([len(value)]) + value


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload


def requests(method: str, message: Callable[[int], bytes]) -> Iterator[bytes]:
    """The first request puts its headers into the server's table, and the others refer to them."""
    headers = {":method": "POST", ":scheme": "http", ":path": method, ":authority": "localhost", "content-type": "application/grpc"}
    literal = b"".join(b"\x40" + counted(name.encode()) + counted(value.encode()) for name, value in headers.items())
    indexed = bytes(0x80 | FIRST_DYNAMIC_INDEX + age for age in reversed(range(len(headers))))
    for number in itertools.count():
        stream, body = 2 * number + 1, message(number)
        head = frame(HEADERS, END_HEADERS, stream, indexed if number else literal)
        yield head + frame(DATA, END_STREAM, stream, struct.pack(">BI", 0, len(body)) + body)


def take_frames(received: bytearray) -> Iterator[tuple[int, int, int, bytes]]:
    while len(received) >= HEADER_BYTES:
        length_and_kind, flags, stream = struct.unpack_from(">IBI", received)
        if (end := HEADER_BYTES + (length_and_kind >> 8)) > len(received):
            return
        yield length_and_kind & 255, flags, stream, bytes(received[HEADER_BYTES:end])
        del received[:end]


def replies(connection: socket.socket, calls: Iterator[bytes], clients: int, seconds: float) -> Iterator[bytes]:
    """Makes calls for some time, and yields the reply to each. That of a failed call is empty."""
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    unsent = [PREFACE, frame(SETTINGS, 0, 0), frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 2**31 - 2**16))]
    unsent += itertools.islice(calls, clients)
    deadline, received = time.monotonic() + seconds, bytearray()
    bodies: dict[int, bytes] = {}
    while clients:
        connection.sendall(b"".join(unsent))
        unsent, data = [], connection.recv(1 << 16)
        assert data, "the server has closed the connection"
        received += data
        for kind, flags, stream, payload in take_frames(received):
            assert kind not in (RST_STREAM, GOAWAY), f"the server refuses a call: {payload!r}"
            if kind == DATA:
                bodies[stream] = bodies.get(stream, b"") + payload
            elif kind in (SETTINGS, PING) and not flags & ACK:
                unsent.append(frame(kind, ACK, 0, payload if kind == PING else b""))
            elif kind == HEADERS and flags & END_STREAM:
                yield bodies.pop(stream, b"")
                if time.monotonic() < deadline:
                    unsent.append(next(calls))
                else:
                    clients -= 1
