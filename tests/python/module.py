"""The Python module: paths, data frames, parameters and failures; a result that is a workbook; and the examples in the manual."""

import os
import pickle
import re
import shutil
import subprocess
import sys
import tempfile
from datetime import date, datetime
from decimal import Decimal
from pathlib import Path

import openpyxl
import pandas
import polars
import pytest

ROOT = Path(__file__).resolve().parents[2]
# With `PASC`, this tests the checkout. Without it, it tests the wheel that is installed.
if "PASC" in os.environ:
    sys.path.insert(0, os.environ.setdefault("PYTHONPATH", str(ROOT / "python")))

import pasc  # noqa: E402

PROGRAM = """use std.decimal
use std.date
param fee: Decimal = 0
param since: Date = Date { year: 1970, month: 1, day: 1 }
param label: text = ""
message Pay { who: text, amount: Decimal, day: Date, count: option<int> }
on Pay(m) when m.day >= since { reply Pay { ..m, who: "{m.who}{label}", amount: m.amount - fee } }
"""
JOB = """program = "pay.pasc"
[input.pay]
file = "pay.csv"
as = "Pay"
delimiter = ";"
skip-lines = 1
decimal-mark = "comma"
[output.Pay]
file = "out.{}"
"""
HEADER = "who,amount,day,count\n"


@pytest.fixture
def job(tmp_path):
    (tmp_path / "pay.pasc").write_text(PROGRAM)
    (tmp_path / "pasc.toml").write_text(JOB.format("csv"))
    (tmp_path / "pay.csv").write_text("title\nwho;amount;day;count\nann;1,5;2030-01-01;\nbob;2;2030-02-01;3\n")
    return tmp_path


def test_paths_and_parameters(job):
    other = Path(shutil.copy(job / "pay.csv", job / "may [1].csv"))
    outcome = pasc.run(job, inputs={"pay": other}, params={"fee": Decimal("0.25"), "since": date(2030, 2, 1), "label": ' "x"'})
    assert outcome.result("Pay").read_text() == HEADER + '"bob ""x""",1.75,2030-02-01,3\n'
    assert [(Path(file.file).name, file.records) for file in outcome.inputs] == [(other.name, 2)]
    with pytest.raises(ValueError, match="is empty"):
        pasc.run(job, inputs={"pay": []})


def test_data_frames_keep_their_values_whatever_the_layout_of_the_files(job):
    columns = {"who": ["007", "Zoë\n{x}"], "amount": [1.234, 0.12345678901234], "day": [date(2030, 1, 31)] * 2, "count": [2**53, None]}
    expected = HEADER + '007,1.234,2030-01-31,9007199254740992\n"Zoë\n{x}",0.12345678901234,2030-01-31,\n'
    frame = pandas.DataFrame(columns)
    typed = frame.assign(day=pandas.to_datetime(frame["day"]), amount=[Decimal(str(it)) for it in columns["amount"]])
    for given in [frame, frame.set_index("who"), typed, frame.convert_dtypes(), polars.DataFrame(columns)]:
        assert pasc.run(job, inputs={"pay": given}).result("Pay").read_text() == expected
    assert pasc.run(job, inputs={"pay": frame[:0]}).result("Pay").read_text() == HEADER


def test_floats_arrive_as_they_are_shown(job):
    columns = {"who": [1002.0], "amount": [19.99], "day": [date(2030, 1, 31)], "count": [1]}
    for given in [pandas.DataFrame(columns).astype({"amount": "float32"}), polars.DataFrame(columns).cast({"amount": polars.Float32})]:
        assert pasc.run(job, inputs={"pay": given}).result("Pay").read_text() == HEADER + "1002,19.99,2030-01-31,1\n"


def test_a_state_leaves_out_what_an_earlier_frame_had(job):
    (job / "pasc.toml").write_text('state = "a.state"\n' + JOB.format("csv").replace("as =", 'key = "who"\nas =') + "replaceable = true\n")
    frame = pandas.DataFrame({"who": ["a", "b"], "amount": [1, 2], "day": ["2030-01-01"] * 2, "count": [1, 2]})
    pasc.run(job, inputs={"pay": frame[:1]}, options=["--new-state"])
    assert pasc.run(job, inputs={"pay": frame}).result("Pay").read_text() == HEADER + "b,2,2030-01-01,2\n"


def test_a_failure_has_its_outcome(job):
    old = pasc.run(job).result("Pay").read_text()
    frame = pandas.DataFrame({"who": ["a", "b"], "amount": ["1", "x"], "day": ["2030-01-01"] * 2, "count": [1, 2]})
    with pytest.raises(pasc.RunFailed, match="exited with 5.*`x`") as caught:
        pasc.run(job, inputs={"pay": frame})
    outcome = pickle.loads(pickle.dumps(caught.value)).outcome
    assert (outcome.errors[0].line, outcome.results, (job / "out.csv").read_text()) == (2, [], old)
    with pytest.raises(pasc.RunFailed, match="--no-such-option"):
        pasc.run(job, options=["--no-such-option"])


def test_another_library_reads_the_same_values_in_a_workbook(job):
    (job / "pasc.toml").write_text(JOB.format("xlsx"))
    amounts = [Decimal("19.99"), Decimal("1234567890.1234567")]
    frame = polars.DataFrame({"who": ["=1+1", "007"], "amount": amounts, "day": [date(2030, 1, 31)] * 2, "count": [None, 2**62]})
    sheet = openpyxl.load_workbook(pasc.run(job, inputs={"pay": frame}).result("Pay"))["Pay"]
    day = datetime(2030, 1, 31)
    assert list(sheet.values)[1:] == [("=1+1", 19.99, day, None), ("007", "1234567890.1234567", day, str(2**62))]
    assert sheet["A2"].data_type == "s"


@pytest.mark.parametrize("page", ["docs/reference/python.md", "examples/parts/README.md"])
def test_the_examples_in_the_manual_print_what_it_says(page):
    examples = re.findall(r"```python\n(.*?)```\n\n```text\n(.*?)```", (ROOT / page).read_text(), re.DOTALL)
    assert len(examples) == (ROOT / page).read_text().count("```python") > 0
    for code, printed in examples:
        with tempfile.TemporaryDirectory() as scratch:
            folder = Path(shutil.copytree(ROOT / "examples/parts", Path(scratch, "parts")))
            (folder / "example.py").write_text(code)
            assert subprocess.check_output([sys.executable, "example.py"], cwd=folder, text=True) == printed


if __name__ == "__main__":
    sys.exit(pytest.main([__file__, "-q", "-p", "no:cacheprovider"]))
