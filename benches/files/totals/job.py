import collections
import csv
import sys


def main() -> None:
    totals: dict[str, int] = collections.defaultdict(int)
    with open("input", newline="", encoding="utf-8") as file:
        next(file)
        for cells in csv.reader(file):
            totals[cells[1]] += int(cells[2])
    csv.writer(sys.stdout).writerows([("region", "cents"), *totals.items()])


main()
