"""Checks that the checker reports each break in `cases.diff`, accepts each compatible change, and fails without a listing."""

import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from check import HERE, INDEX, describe, read, write
from facts import breaks
from items import CheckError, Json, load

CASES = re.findall(r"^(?:breaks|keeps) (\w+)(?:: (\w+))?\n((?:[-+ ] .*\n)+)", (HERE / "cases.diff").read_text(), re.MULTILINE)
BASE = """
mod private { pub struct Shared; }
pub use private::*;
pub mod functions { pub fn first() {} pub fn second() {} }
"""
MACROS = """
#[macro_export] macro_rules! removed_macro { () => {} }
#[cfg(feature = "off")]
#[macro_export]
macro_rules! optional_macro { () => {} }
"""


def version(sign: str) -> str:
    modules = ((name, [line[1:] for line in lines.splitlines() if line[0] in (sign, " ")]) for name, _, lines in CASES)
    return "\n".join(line for name, lines in modules for line in [f"pub mod {name} {{", *lines, "}"])


def document(folder: Path, sources: dict[str, str], features: Json) -> tuple[list[Json], Path]:
    """Like `check.document`, but without Cargo. The features are those of `tiny`."""
    packages = []
    for name, source in sources.items():
        file = folder / name / "lib.rs"
        file.parent.mkdir(parents=True)
        file.write_text(source)
        common = [str(file), "--edition=2024", "--crate-type=lib", "--cap-lints=allow", f"--crate-name={name}", f"--out-dir={folder}"]
        if name == "base":
            subprocess.run(["rustc", "--emit=metadata", *common], check=True)
        subprocess.run([HERE / "rustdoc", *common, f"--extern=base={folder}/libbase.rmeta"], check=True)
        target = {"name": name, "kind": ["lib"], "src_path": str(file)}
        packages.append({"name": name, "publish": None, "features": features if name == "tiny" else {}, "targets": [target]})
    return packages, folder


class Checker(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_reports_the_breaks_and_nothing_else(self) -> None:
        sources = {"base": BASE, "tiny": version("-") + MACROS, "gone": "", "internal": "#![doc(hidden)] pub fn old() {}"}
        old = document(self.folder / "old", sources, {"default": ["a"], "a": [], "b": []})
        write(self.folder, "old", describe(*old, None))
        _, release = read(self.folder)
        self.assertEqual(list(breaks(release, describe(*old, release))), [])

        sources = {"base": BASE + "pub struct Moved;", "tiny": version("+"), "internal": "#![doc(hidden)] pub fn new() {}"}
        new = document(self.folder / "new", sources, {"default": [], "a": [], "c": []})
        found = list(breaks(release, describe(*new, release)))
        planted = {f"tiny::{name}::{item}" for name, item, _ in CASES if item}
        self.assertEqual({path for path, _ in found}, planted | {"gone", "tiny", "tiny::removed_macro", "tiny::optional_macro"})
        self.assertEqual([it for path, it in found if path == "tiny"], ["lost `feature b`", "lost `feature default enables a`"])

    def test_refuses_a_missing_or_empty_listing(self) -> None:
        for file in (self.folder / INDEX, self.folder / "tiny.txt"):
            write(self.folder, "old", {"tiny": {"mod"}})
            file.write_text("")
            self.assertRaisesRegex(CheckError, "missing or empty", read, self.folder)
            file.unlink()
            self.assertRaisesRegex(CheckError, "missing or empty", read, self.folder)

    def test_refuses_an_unknown_format(self) -> None:
        (file := self.folder / "tiny.json").write_text('{"format_version": 1000}')
        self.assertRaisesRegex(CheckError, "unknown rustdoc JSON format 1000", load, file)


if __name__ == "__main__":
    unittest.main()
