#!/usr/bin/env python3
"""Takes each `Payout` of the ledger to a payment service. Usage: TOKEN=… worker.py LEDGER_URL PAYMENTS_URL

It keeps nothing itself. After a crash, it reads the same letters again, and the payment service recognises their keys."""

import json
import os
import sys
import time
from http.client import HTTPException
from typing import Any
from urllib.request import Request, urlopen


def ask(method: str, url: str, headers: dict[str, str], body: object = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    with urlopen(Request(url, data, {"Content-Type": "application/json", **headers}, method=method), timeout=30) as response:
        return json.loads(response.read() or "null")


def pay_next(ledger: str, payments: str) -> None:
    login = {"Authorization": f"Bearer {os.environ['TOKEN']}"}
    page = ask("GET", f"{ledger}/mailbox?wait=20", login)
    for letter in page["letters"]:
        if letter["message"]["type"] == "Payout":
            payout = letter["message"]["body"]
            ask("POST", payments, {"Idempotency-Key": f"payout-{payout['id']}"}, payout)
    ask("DELETE", f"{ledger}/mailbox?through={page['cursor']}", login)


if __name__ == "__main__":
    if len(sys.argv) != 3 or "TOKEN" not in os.environ:
        sys.exit(__doc__)
    while True:
        try:
            pay_next(sys.argv[1], sys.argv[2])
        except (OSError, HTTPException) as error:
            print(f"trying again: {error}", file=sys.stderr)
            time.sleep(1)
