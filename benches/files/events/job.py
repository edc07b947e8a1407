import collections
import csv
import json
import sys


def main() -> None:
    totals: dict[str, int] = collections.defaultdict(int)
    with open("input", encoding="utf-8") as file:
        for event in map(json.loads, file):
            totals[event["region"]] += event["cents"]
    csv.writer(sys.stdout).writerows([("region", "cents"), *totals.items()])


main()
