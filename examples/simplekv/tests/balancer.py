"""A load balancer for clients that accept only one address. It passes each connection to the first server that is up."""

import contextlib
import socket
import socketserver
import threading

import servers


class Balancer(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128

    def __init__(self, port, server_ports):
        super().__init__(("127.0.0.1", port), socketserver.BaseRequestHandler)
        self.server_ports = server_ports

    def finish_request(self, client, _):
        for port in self.server_ports:
            with contextlib.suppress(ConnectionError), servers.connect(port) as server:
                server.settimeout(None)
                replies = threading.Thread(target=forward, args=(server, client), daemon=True)
                replies.start()
                forward(client, server)
                replies.join()
                return


def forward(source, target):
    with contextlib.suppress(OSError):
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def start(port, server_ports):
    """Serves in the background until the script ends."""
    threading.Thread(target=Balancer(port, server_ports).serve_forever, daemon=True).start()
