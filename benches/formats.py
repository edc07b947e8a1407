#!/usr/bin/env python3
"""Compares the processor time of hardened jobs on workbooks, XML and bank statements with that of unprotected Python, in two sizes.

Both must give the same sum. pasc's time includes its start, and is for one core. Needs the Python module `openpyxl`."""

import os
import subprocess
import time
from collections.abc import Callable, Iterator
from decimal import Decimal
from pathlib import Path
from xml.etree import ElementTree

import openpyxl  # type: ignore[import-untyped]

from harness import PASC, argument_parser, heading, isolate, new_directory, row, verdict

PROGRAM = """use std.date
use std.decimal
message Entry { date: Date, amount: Decimal, party: text }
message Total { amount: Decimal }
state { total: Decimal = 0 }
on Entry(m) {
    total += m.amount
    %s
}
on end { send "report", Total { amount: total } }
"""
CAMT_ENTRY = (
    '<Ntry><Amt Ccy="EUR">{amount}</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts>BOOK</Sts><BookgDt><Dt>{date}</Dt></BookgDt><NtryDtls><TxDtls>'
    "<RltdPties><Dbtr><Nm>{party}</Nm></Dbtr></RltdPties><RmtInf><Ustrd>invoice</Ustrd></RmtInf></TxDtls></NtryDtls></Ntry>\n"
)


def write_inputs(folder: Path, count: int) -> None:
    rows = [
        {"date": f"2030-01-{n % 28 + 1:02}", "amount": f"{n * 7919 % 100_003 / 100:.2f}", "party": f"shop {n % 997}"} for n in range(count)
    ]

    def lines(form: str) -> str:
        return "".join(map(form.format_map, rows))

    (folder / "a.csv").write_text("date,amount,party\n" + lines("{date},{amount},{party}\n"))
    (folder / "a.xml").write_text(
        "<rows>" + lines('<row date="{date}"><amount>{amount}</amount><party>{party}</party></row>\n') + "</rows>"
    )
    (folder / "camt.xml").write_text(f"<Document><BkToCstmrStmt><Stmt>\n{lines(CAMT_ENTRY)}</Stmt></BkToCstmrStmt></Document>")


def run_pasc(folder: Path, file: str, keys: str, writes: bool) -> tuple[float, Decimal]:
    (folder / "main.pasc").write_text(PROGRAM % ("reply m" if writes else ""))
    outputs = '[output.Total]\nfile = "total.txt"\n' + '[output.Entry]\nfile = "a.xlsx"\n' * writes
    (folder / "pasc.toml").write_text(f'program = "main.pasc"\n[input.rows]\nfile = "{file}"\nas = "Entry"\n{keys}\n{outputs}')
    process = subprocess.Popen([PASC, "run", "--two-cores=false"], cwd=folder, stderr=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    if status != 0:
        verdict(False, f"pasc has failed on {file}")
    return usage.ru_utime + usage.ru_stime, Decimal((folder / "total.txt").read_text())


def to_workbook(file: Path) -> Iterator[str]:
    book = openpyxl.Workbook(write_only=True)
    sheet = book.create_sheet()
    for date, amount, party in (line.split(",") for line in file.read_text().splitlines()[1:]):
        sheet.append([date, float(amount), party])
        yield amount
    book.save(file.with_name("python.xlsx"))


def from_workbook(file: Path) -> Iterator[str]:
    return (str(amount) for _, amount, _ in openpyxl.load_workbook(file, read_only=True).active.iter_rows(min_row=2, values_only=True))


def from_xml(file: Path) -> Iterator[str]:
    for _, element in ElementTree.iterparse(file):
        if element.tag in ("row", "Ntry"):
            yield element.findtext("amount") or element.findtext("Amt", "")
            element.clear()


# The first writes the workbook that the second reads.
JOBS: list[tuple[str, str, str, Callable[[Path], Iterator[str]]]] = [
    ("write a workbook", "a.csv", "", to_workbook),
    ("read a workbook", "a.xlsx", "", from_workbook),
    ("read XML", "a.xml", 'records = "row"', from_xml),
    ("read CAMT.053", "camt.xml", "", from_xml),
]


def main() -> None:
    parser = argument_parser(__doc__)
    parser.add_argument("--rows", type=int, nargs="+", default=[1000, 100_000], help="the sizes of the files")
    options = parser.parse_args()
    isolate()
    sizes = {count: new_directory(str(count)) for count in options.rows}
    for count, folder in sizes.items():
        write_inputs(folder, count)
    heading("job", *(title for count in sizes for title in [f"{count:,} rows, ms", "over Python"]))
    for title, file, keys, peer in JOBS:
        cells = []
        for folder in sizes.values():
            seconds, total = run_pasc(folder, file, keys, peer is to_workbook)
            start = time.process_time()
            if sum(map(Decimal, peer(folder / file))) != total:
                verdict(False, f"{title}: the sums differ")
            cells += [f"{1000 * seconds:,.0f}", f"{seconds / (time.process_time() - start):.2f}"]
        row(title, *cells)
    verdict(True, "both give the same sums")


if __name__ == "__main__":
    main()
