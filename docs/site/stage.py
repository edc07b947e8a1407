"""Copies the manual, and every file that it links to, into a folder for mdBook.

Pages link to examples and source files all over the repository. These become pages too, so the site needs no other host."""

import os
import re
import shutil
import sys
from pathlib import Path

from links import CONTENTS, LINK, ROOT, linked, resolve

ASSETS = {".svg", ".png", ".json"}
# The pages that get a link to the playground.
ENTRANCES = {ROOT / "README.md", ROOT / "docs/learning/playground.md"}


def staged(path: Path) -> Path:
    """Where a file or folder of the repository goes."""
    name = path.relative_to(ROOT)
    if path == CONTENTS:
        return name.with_stem("contents")
    if name.stem == "README":
        return name.with_stem("index")
    return name if name.suffix in {".md", *ASSETS} else name.with_name(f"{name.name}.md")


def relinked(page: Path, folder: Path) -> str:
    def replace(link: re.Match[str]) -> str:
        if not link["target"]:
            return link[0]
        path, anchor = resolve(page, link["target"])
        return f"{link['start']}{os.path.relpath(staged(path), folder)}{'#' if anchor else ''}{anchor}"

    return LINK.sub(replace, page.read_text())


def markdown(path: Path) -> str:
    name = path.relative_to(ROOT)
    if path.is_dir():
        return f"# {name}\n\nThis folder of the repository holds:\n\n" + "".join(f"- `{file.name}`\n" for file in sorted(path.glob("*.*")))
    if path.suffix != ".md":
        return f"# {name}\n\n`````{path.suffix[1:]}\n{path.read_text()}`````\n"
    text = relinked(path, name.parent)
    if path in ENTRANCES:
        text = text.replace("\n", f"\n\n**[Open the playground]({os.path.relpath('playground/index.html', name.parent)})**\n", 1)
    return text if text.startswith("# ") else f"# {path.stem}\n\n{text}"


def reachable() -> list[Path]:
    paths = [CONTENTS, *ROOT.glob("docs/errors/*.md")]
    for path in paths:
        if path.suffix == ".md":
            paths += set(linked(path)) - set(paths)
    return sorted(paths)


def main() -> None:
    output, listed = Path(sys.argv[1]), linked(CONTENTS)
    appendices = {"Error codes": "", "Other pages": "", "Source files": ""}
    for path in reachable():
        copy = output / staged(path)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if path.suffix in ASSETS:
            shutil.copyfile(path, copy)
            continue
        text = markdown(path)
        copy.write_text(text)
        if path not in listed:
            group = "Error codes" if path.parent.name == "errors" else "Other pages" if path.suffix == ".md" else "Source files"
            appendices[group] += f"  - [{text.splitlines()[0].removeprefix('# ')}]({staged(path)})\n"
    summary = relinked(CONTENTS, Path()) + "\n---\n\n"
    for title, entries in appendices.items():
        name = f"{title.lower().replace(' ', '-')}.md"
        (output / name).write_text(f"# {title}\n\n{entries}")
        summary += f"- [{title}]({name})\n{entries}"
    (output / CONTENTS.name).write_text(summary)


if __name__ == "__main__":
    main()
