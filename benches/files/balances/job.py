import collections
import csv
from decimal import Decimal


def main() -> None:
    balances: dict[str, Decimal] = collections.defaultdict(Decimal)
    with open("input", newline="", encoding="utf-8") as file, open(1, "w", newline="", encoding="utf-8") as output:
        writer = csv.writer(output)
        writer.writerow(["id", "account", "amount", "balance"])
        next(file)
        for number, _, account, amount in csv.reader(file):
            balances[account] += Decimal(amount)
            writer.writerow([number, account, amount, balances[account]])


main()
