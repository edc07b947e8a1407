#!/usr/bin/env python3
"""A mock payment service on 127.0.0.1. It stores one payment for each `Idempotency-Key`. Usage: payments.py PORT DATABASE"""

import json
import sqlite3
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer


class Payments(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        payout = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        row = (self.headers["Idempotency-Key"], payout["account"], payout["amount"])
        with database:
            is_new = database.execute("insert or ignore into payments values (?, ?, ?)", row).rowcount
        print("paid" if is_new else "already paid", row, flush=True)
        self.send_response_only(204)
        self.end_headers()


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    database = sqlite3.connect(sys.argv[2])
    database.execute("create table if not exists payments (key text primary key, account text, amount integer)")
    HTTPServer(("127.0.0.1", int(sys.argv[1])), Payments).serve_forever()
