"""Compares dates, local times, decimals, formats and `std.math` with Python's modules and mpmath, on random cases that favour the edges."""

import argparse
import calendar
import decimal
import json
import math
import random
import re
import struct
import subprocess
import zoneinfo
from datetime import UTC, date, datetime, timedelta
from pathlib import Path

import mpmath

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


def operator_case():
    case = decimal_case()
    return {"operation": random.choice([*"+-**//%", "format", "format"]), "a": case["a"], "b": case["b"]}


def operator_result(operation, a, b):
    if not NUMBER.fullmatch(a):
        return "invalid"
    a, b = decimal.Decimal(a), decimal.Decimal(b)
    if operation == "format":
        return f"{a.normalize():zf}|{a:z.0f}|{a:+z012.2f}|{a:<z30,.7f}|{a:z.17f}"
    if operation in "/%" and b == 0:
        return "error"
    result = {"+": a + b, "-": a - b, "*": a * b, "/": b and a / b, "%": b and a % b}[operation].quantize(decimal.Decimal("1e-18"))
    return "error" if abs(result) >= 10**18 else f"{result.normalize():zf}"


def any_float(scale):
    x = random.choice([random.uniform(-1, 1), random.uniform(-scale, scale), near(-2000, 2000, 0, 1) / 8, math.pi * near(-99, 99) / 2])
    return x * random.choice([1, 1, 1, 10.0 ** random.randint(-300, 300)])


def format_case():
    if random.random() < 0.5:
        return {"operation": "format_float", "a": repr(any_float(1e6))}
    return {"operation": "format_int", "n": near(-(2**63), 2**63 - 1, 0) >> near(0, 63)}


def format_result(operation, a="0", n=0):
    x = float(a)
    return f"{n:,}|{n:+021}|{n:*^24x}|{n:X}|{n:b}" if operation == "format_int" else f"{x:z.0f}|{x:+z012.2f}|{x:<z30,.7f}|{x:z.40f}"


def math_case():
    name = random.choice(["exp", "ln", "log2", "log10", "sin", "cos", "tan", "asin", "acos", "atan", "pow", "atan2"])
    a = random.uniform(-1, 1) if name in ("asin", "acos") else any_float(700)
    a = max(-800.0, min(a, 800.0)) if name == "exp" else abs(a) if name in ("ln", "log2", "log10", "pow") else a
    return {"operation": "math." + name, "a": repr(a or 1.0), "b": repr(max(-400.0, min(any_float(20), 400.0)) or 2.0)}


def math_result(operation, a, b):
    x, y = mpmath.mpf(float(a)), mpmath.mpf(float(b))
    special = {"pow": lambda: x**y, "atan2": lambda: mpmath.atan2(x, y), "log2": lambda: mpmath.log(x, 2)}
    name = operation.removeprefix("math.")
    return float(special[name]() if name in special else getattr(mpmath, name)(x))


def is_within_one_unit(got, expected):
    bits = struct.unpack("2q", struct.pack("2d", float(got), expected))
    return abs(bits[0] - bits[1]) <= 1 or float(got) == expected


def zone_rules():
    """Each place's rule, which is the last line of its file."""
    folder = next(Path(it) for it in zoneinfo.TZPATH if Path(it).is_dir())
    rules = {(folder / name).read_bytes().split(b"\n")[-2].decode(): name for name in sorted(zoneinfo.available_timezones())}
    return {rule: zoneinfo.ZoneInfo(name) for rule, name in rules.items() if rule}


def local_case(zones):
    """Until 2087, some places have changes that their rule does not predict."""
    rule = random.choice(list(zones))
    seconds = random.randint(3_800_000_000, 9_000_000_000)

    def offset(at):
        return datetime.fromtimestamp(at, zones[rule]).utcoffset()

    later = seconds + 150 * 86_400
    while later - seconds > 1 and offset(later) != offset(seconds):
        middle = (seconds + later) // 2
        seconds, later = (middle, later) if offset(middle) == offset(seconds) else (seconds, middle)
    return {"operation": "local", "a": rule, "n": seconds + near(-90_000, 90_000, 0, 1, -900, 900, 3600)}


def local_result(zone, seconds):
    time = datetime.fromtimestamp(seconds, zone).replace(fold=0)
    midnight = time.replace(hour=0, minute=0, second=0)
    later = datetime.combine(time.date(), (time + timedelta(minutes=30)).time(), zone)
    return f"{datetime.fromtimestamp(seconds, zone).isoformat()} {midnight.timestamp():.0f} {later.timestamp():.0f}"


def results_of(cases, program, pasc=PASC):
    trace = "".join(json.dumps({"from": "test", "type": "Case", "body": case}) + "\n" for case in cases)
    command = [pasc, "run", Path(__file__).with_name(program), "--trace", "-", "--mode", "plain"]
    output = subprocess.run(command, input=trace, stdout=subprocess.PIPE, text=True, check=True).stdout
    return [json.loads(line)["body"]["result"] for line in output.splitlines()]


def compare(name, cases, expected, results=None, agree=str.__eq__):
    results = results or results_of(cases, "calculator.pasc")
    wrong = [(case, got) for case, got in zip(cases, results, strict=True) if not agree(got, expected(**case))]
    for case, got in wrong[:10]:
        print(f"{case}: expected {expected(**case)}, got {got}")
    print(f"{len(cases)} {name}: {results.count('invalid')} invalid, {results.count('error')} out of range, {len(wrong)} wrong", flush=True)
    return len(wrong)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cases", type=int, default=100_000, help="for each subject; a tenth as many for local times and `std.math`")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--beside", metavar="PASC", help="another binary, whose `std.decimal` must agree too")
    args = parser.parse_args()
    random.seed(args.seed)
    decimal.getcontext().prec = mpmath.mp.prec = 200
    many, few, zones = range(args.cases), range(args.cases // 10), zone_rules()
    wrong = compare("dates", [date_case() for _ in many], date_result)
    wrong += compare("local times", [local_case(zones) for _ in few], lambda operation, a, n: local_result(zones[a], n))
    calls = [decimal_case() for _ in many]
    for pasc in filter(None, (PASC, args.beside)):
        wrong += compare(f"calls of `std.decimal` in {pasc}", calls, decimal_result, results_of(calls, "functions.pasc", pasc))
    wrong += compare("decimal operators and formats", [operator_case() for _ in many], operator_result)
    wrong += compare("formats of `int` and `float`", [format_case() for _ in many], format_result)
    wrong += compare("calls of `std.math`", [math_case() for _ in few], math_result, agree=is_within_one_unit)
    verdict(wrong == 0, "the standard library agrees with Python")
