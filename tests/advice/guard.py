"""Finds the messages that tell an operator to delete, reset, restore or force something, and compares them with `advice.toml`.

It looks for certain verbs at the start of a clause, and for certain flags and phrases anywhere. Each must lie within a quotation in the
table, so further advice in a known message needs a row too."""

import re
import tomllib
from pathlib import Path

from harness import ROOT

SOURCES = ["job", "runtime", "src/node", "src/load", "vm/src/storage"]
SOURCES += ["servers/paxos", "servers/simplekv", "servers/zookeeper"]
VERBS = "clear|delete|discard|drop|erase|force|move|overwrite|purge|reset|remove|rename|replace|restore|roll back|start over|truncate|wipe"
PHRASES = [
    r"--(bootstrap|force|fresh|keep-program|rejoin|replace|restore|salvage)\b",
    r"add the (first )?line",
    r"pasc (reset-time|restore|zookeeper confirm)",
    r"an empty (data directory|directory|one)|`drop |`rm |send FLUSH|\{WAYS_BACK\}",
]
ADVICE = re.compile(rf"(?:^|[.,;:] |\n|\b(?:and|can|first|must|or|please|should|so|then) )(?:{VERBS}) |{'|'.join(PHRASES)}", re.IGNORECASE)
# Comments and characters are matched too, because they may contain quotation marks.
TOKEN = re.compile(r"""//[^\n]*|'(?:\\.|[^\\'])'|r(#+)"(?P<raw>.*?)"\1|"(?P<text>(?:\\.|[^"\\])*)" """.strip(), re.DOTALL)
UNIT_TESTS = re.compile(r'^(#\[cfg\(test\)\]\s*mod \w+ \{|test "[^\n]*\{)$.*?^\}', re.DOTALL | re.MULTILINE)
TABLE = tomllib.loads(Path(__file__).with_name("advice.toml").read_text())


def messages(source):
    """The string literals of several words, apart from the examples in `--help`."""
    literals = (token["text"] or token["raw"] or "" for token in TOKEN.finditer(UNIT_TESTS.sub("", source)))
    texts = (re.sub(r"\\\n\s*", "", literal).replace("\\n", "\n") for literal in literals)
    return [text for text in texts if " " in text and not text.startswith("Examples:")]


def source_files():
    for source in SOURCES:
        assert (ROOT / source).exists(), f"{source} is gone"
        for file in [ROOT / source, *(ROOT / source).rglob("*")]:
            name = file.relative_to(ROOT)
            if file.suffix in (".rs", ".pasc") and not {"tests", "tests.rs", "target"} & set(name.parts):
                yield str(name)


def is_covered(message, quotations):
    for quotation in sorted(quotations, key=len, reverse=True):
        message = message.replace(quotation, "…")
    return not ADVICE.search(message)


def tests_of(row):
    return row if isinstance(row, list) else []


def exists(test):
    file, _, function = test.partition(":")
    path = ROOT / file if "/" in file else Path(__file__).with_name(f"{file}.py")
    return path.exists() and re.search(rf"\b(def|fn) {function}\(", path.read_text())


def problems():
    found = {name: messages((ROOT / name).read_text()) for name in source_files()}
    for name, texts in sorted(found.items()):
        yield from (f"{name}: no row covers: {text}" for text in texts if not is_covered(text, TABLE.get(name, {})))
    for name, rows in TABLE.items():
        for quotation, row in rows.items():
            if not any(quotation in text for text in found.get(name, [])):
                yield f"{name}: no message says: {quotation}"
            if not row:
                yield f"{name}: neither a test nor a reason is given for: {quotation}"
            yield from (f"{name}: the test {test} is gone" for test in tests_of(row) if not exists(test))
