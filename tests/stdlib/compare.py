"""Compares `std.date` and `std.decimal` with Python's `datetime` and `decimal`, on random cases that favour the edges."""

import argparse
import calendar
import decimal
import json
import random
import re
import subprocess
from datetime import UTC, date, datetime, timedelta
from pathlib import Path

from harness import PASC, verdict

EPOCH, MICROSECOND = datetime(1970, 1, 1, tzinfo=UTC), timedelta(microseconds=1)
# Python also reads other forms of ISO 8601.
RFC_3339 = re.compile(r"\d{4}-\d\d-\d\d[T ]([01]\d|2[0-3]):\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:[0-5]\d)")
NUMBER = re.compile(r"[+-]?\d{1,18}(\.\d{1,18})?")
ROUNDINGS = ["HalfEven", "HalfUp", "HalfDown", "Up", "Down", "Ceiling", "Floor"]


def near(low, high, *edges):
    return random.choice([low, high, *edges]) if random.random() < 0.5 else random.randint(low, high)


def sometimes_damaged(text):
    at = random.randrange(len(text))
    return text if random.random() < 0.92 else text[:at] + random.choice(["", *"-+.:_ é9"]) + text[at + 1 :]


def date_case():
    day = f"{near(1, 9999, 0, 1900, 1969, 1970, 2000, 2024, 2100):04}-{near(1, 12, 2, 3):02}-{near(1, 31, 28, 29, 30):02}"
    operation = random.choice(["write", "read", "add_days", "add_months", "describe"])
    if operation == "write":
        micros = near(-719_162, 2_932_897, 0) * 86_400_000_000 + near(-1, 86_399_999_999, 0, 1_000_000)
        return {"operation": operation, "n": random.choice([micros] * 30 + [-(2**63), 2**63 - 1])}
    if operation == "read":
        zone = random.choice(["Z", "z", *(f"{sign}{near(0, 23):02}:{near(0, 59):02}" for sign in "+-")])
        fraction = random.choice(["", "." + digits()])
        day += f"{random.choice('Tt ')}{near(0, 23):02}:{near(0, 59):02}:{near(0, 60, 1, 59):02}{fraction}{zone}"
    size = random.choice([1, 13, 400, 120_000, 3_700_000, 2**63 - 1])
    return {"operation": operation, "a": sometimes_damaged(day), "n": near(-size, size)}


def date_result(operation, a="", n=0):
    try:
        if operation == "read":
            time = datetime.fromisoformat(RFC_3339.fullmatch(a.upper())[0])
            return str((time.astimezone(UTC) - EPOCH) // MICROSECOND)
        day = a and date.fromisoformat(re.fullmatch(r"\d{4}-\d\d-\d\d", a)[0])
    except (TypeError, ValueError, OverflowError):
        return "invalid"
    try:
        if operation == "write":
            return (EPOCH + n * MICROSECOND).isoformat().replace("+00:00", "Z")
        if operation == "add_days":
            return str(day + timedelta(days=n))
        if operation == "add_months":
            year, month = divmod(day.year * 12 + day.month - 1 + n, 12)
            return str(date(year, month + 1, min(day.day, calendar.monthrange(year, month + 1)[1])))
    except (ValueError, OverflowError):
        return "error"
    days = (day - EPOCH.date()).days
    return f"{day.isoweekday()} {days} {days}"


def digits():
    count = near(1, 18, 1, 1, 2, 3, 9)
    anything = "".join(random.choices("0123456789", k=count))
    return random.choice([anything, anything, anything[1:] + "5", "9" * count, "0" * (count - 1) + random.choice("0125")])


def decimal_case():
    a, b = (random.choice(["", "", "-", "-", "+"]) + digits() + random.choice(["", "." + digits(), "." + digits()]) for _ in "ab")
    operation = random.choice(["add", "sub", "mul", "mul", "div", "div", "round", "units", "min"])
    # Ties need one place less than the number has, or a half.
    places = near(0, 18, 2, max(len(a.partition(".")[2]) - 1, 0), len(a.partition(".")[2]))
    b = random.choice([b, b, b, b, "2", "-0.5", a])
    return {"operation": operation, "a": sometimes_damaged(a), "b": b, "n": places, "rounding": random.choice(ROUNDINGS)}


def decimal_result(operation, a, b, n, rounding):
    if not NUMBER.fullmatch(a):
        return "invalid"
    a, b = decimal.Decimal(a), decimal.Decimal(b)
    if operation == "div" and b == 0:
        return "error"
    result = {"add": a + b, "sub": a - b, "mul": a * b, "div": b and a / b, "min": min(a, b)}.get(operation, a)
    if operation not in ("add", "sub", "min"):
        result = result.quantize(decimal.Decimal(1).scaleb(-n), "ROUND_" + rounding.replace("Half", "Half_").upper())
    if abs(result) >= 10**18 or operation == "units" and not -(2**63) <= result.scaleb(n) < 2**63:
        return "error"
    return f"{result:z.{max(n, -result.normalize().as_tuple().exponent)}f}"


def compare(name, cases, expected):
    trace = "".join(json.dumps({"from": "test", "type": "Case", "body": case}) + "\n" for case in cases)
    command = [PASC, "run", Path(__file__).with_name("calculator.pasc"), "--trace", "-", "--mode", "plain"]
    output = subprocess.run(command, input=trace, stdout=subprocess.PIPE, text=True, check=True).stdout
    results = [json.loads(line)["body"]["result"] for line in output.splitlines()]
    wrong = [(case, got) for case, got in zip(cases, results, strict=True) if got != expected(**case)]
    for case, got in wrong[:10]:
        print(f"{case}: expected {expected(**case)}, got {got}")
    print(f"{len(cases)} {name}: {results.count('invalid')} invalid, {results.count('error')} out of range, {len(wrong)} wrong")
    return len(wrong)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cases", type=int, default=100_000, help="for each module")
    parser.add_argument("--seed", type=int, default=1)
    args = parser.parse_args()
    random.seed(args.seed)
    decimal.getcontext().prec = 200
    wrong = compare("dates", [date_case() for _ in range(args.cases)], date_result)
    wrong += compare("decimals", [decimal_case() for _ in range(args.cases)], decimal_result)
    verdict(wrong == 0, "dates and decimals agree with Python")
