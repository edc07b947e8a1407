import csv
import sys


def main() -> None:
    seen = set()
    writer = csv.writer(sys.stdout)
    with open("input", newline="", encoding="utf-8") as file:
        rows = csv.reader(file)
        writer.writerow(next(rows))
        for cells in rows:
            if cells[0] in seen:
                writer.writerow(cells)
            else:
                seen.add(cells[0])


main()
