"""Checks the links and anchors of all Markdown files, and the pages that other files name in messages, help texts and comments.

Links to other sites are not followed."""

import functools
import os
import re
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CONTENTS = ROOT / "docs/SUMMARY.md"
FENCE = r"^ *```(?s:.*?)^ *```"
# Code comes first, so that nothing inside it counts as a link.
LINK = re.compile(FENCE + r"|`[^`]*`|(?P<start>\]\(|^\[[^]\n]+\]: )(?!\w+:)(?P<target>[^)\s]+)", re.MULTILINE)
MENTION = re.compile(r"(?:(?<![\w./{}$-])|(?<=share/doc/pasc/))[\w.][\w./-]*\.md\b(?:#[\w-]+)?")
# What a release wrote must not change.
FROZEN = re.compile(r"tests/released/\w+/")


def resolve(page: Path, target: str) -> tuple[Path, str]:
    """The file and anchor of a link. A folder stands for its README, if it has one."""
    name, _, anchor = target.partition("#")
    path = Path(os.path.normpath(page.parent / name)) if name else page
    return (path / "README.md" if (path / "README.md").is_file() else path), anchor


def linked(page: Path) -> list[Path]:
    return [resolve(page, link["target"])[0] for link in LINK.finditer(page.read_text()) if link["target"]]


@functools.cache
def anchors(page: Path) -> set[str]:
    """The ids that GitHub and mdBook give to the headings."""
    headings = re.findall(FENCE + r"|^#+ (.+)", page.read_text(), re.MULTILINE)
    counts = Counter(re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings if heading)
    return {f"{name}-{number}" if number else name for name, count in counts.items() for number in range(count)}


def exists(page: Path, target: str) -> bool:
    path, anchor = resolve(page, target)
    return path.is_relative_to(ROOT) and path.exists() and (not anchor or (path.suffix == ".md" and anchor in anchors(path)))


def references(file: Path, text: str) -> Iterator[tuple[int, str, bool]]:
    """The position and target of each reference, and whether the target exists."""
    if file.suffix == ".md":
        for link in LINK.finditer(text):
            if link["target"]:
                yield link.start(), link["target"], exists(file, link["target"])
        text = LINK.sub(lambda link: " " * len(link[0]) if link["target"] else link[0], text)
    # Text can name a page from any folder above it.
    for mention in MENTION.finditer(text):
        yield mention.start(), mention[0], any(exists(base, mention[0]) for base in [file, *file.parents])


def main() -> None:
    names = subprocess.check_output(["git", "grep", "--untracked", "-Il", "-e", r"\.md", "-e", "][(:]"], cwd=ROOT, text=True)
    problems, count = [], 0
    for name in names.splitlines():
        text = "" if FROZEN.match(name) else (ROOT / name).read_text(errors="replace")
        for position, target, is_found in references(ROOT / name, text):
            count += 1
            if not is_found:
                line = text.count("\n", 0, position) + 1
                problems.append(f"{name}:{line}: `{target}` does not exist")
    pages = {page for page in CONTENTS.parent.rglob("*.md") if page.parent.name != "errors"}
    problems += [f"{page.relative_to(ROOT)}: missing from the contents" for page in sorted(pages - {CONTENTS, *linked(CONTENTS)})]
    if problems:
        sys.exit("\n".join(problems))
    print(f"{count} references are intact")


if __name__ == "__main__":
    main()
