"""Compares the Rust API of a workspace with the listing of the last release, or writes that listing. `.ci/api` runs this script."""

import argparse
import gc
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from facts import Api, Describer, breaks
from items import CheckError, Crates, Json

HERE = Path(__file__).resolve().parent
# Names the released commit, and then each crate, so that a lost listing is noticed.
INDEX = "RELEASE"
# Implementations of traits without arguments share a line.
SIMPLE_IMPL = re.compile(r"impl [\w:]+( \+ [\w:]+)*")
EXPORTED_MACRO = re.compile(r"^((?:[ \t]*(?:#\[|///).*\n)+)[ \t]*macro_rules! (\w+)", re.MULTILINE)


def document(workspace: Path) -> tuple[list[Json], Path]:
    """Runs rustdoc. Returns Cargo's description of the packages, and the folder of the JSON files."""
    metadata = json.loads(cargo(workspace, {}, "metadata", "--no-deps", "--format-version", "1"))
    # Sharing the build directory reuses the checked dependencies, and a separate output directory leaves `target/doc` alone.
    output = Path(metadata["target_directory"]) / "api"
    shutil.rmtree(output / "doc", ignore_errors=True)
    # Cargo does not notice another RUSTDOC, but RUSTDOCFLAGS tells these runs from those of a plain `cargo doc`.
    environment = {
        "RUSTDOC": str(HERE / "rustdoc"),
        "RUSTDOCFLAGS": "--cap-lints=allow",
        "CARGO_BUILD_BUILD_DIR": metadata["build_directory"],
    }
    cargo(workspace, environment, "doc", "--quiet", "--workspace", "--lib", "--no-deps", "--target-dir", str(output))
    return metadata["packages"], output / "doc"


def describe(packages: list[Json], folder: Path, release: Api | None) -> Api:
    published = [it for it in packages if it["publish"] != []]
    libraries = [it for package in published for it in package["targets"] if {"lib", "rlib", "proc-macro"} & set(it["kind"])]
    api = Describer(Crates(folder / f"{it['name']}.json" for it in libraries), release).describe()
    for package in published:
        api[package["name"].replace("-", "_")] |= {f"package {package['name']}", *features(package)}
    for library in libraries:
        for macro in macros(Path(library["src_path"]).parent):
            api[f"{library['name']}::{macro}"].add("macro")
    return api


def cargo(workspace: Path, environment: dict[str, str], *arguments: str) -> bytes:
    return subprocess.check_output(["cargo", *arguments, "--locked"], cwd=workspace, env=os.environ | environment)


def features(package: Json) -> list[str]:
    table = package["features"]
    return [f"feature {name}" for name in table] + [f"feature {name} enables {it}" for name in table for it in table[name] if it in table]


def macros(sources: Path) -> list[str]:
    """Finds exported macros in the text. Enabling the feature of `include_program!` for rustdoc would build the whole compiler."""
    found = (it for file in sources.rglob("*.rs") for it in EXPORTED_MACRO.findall(file.read_text()))
    return [name for attributes, name in found if "#[macro_export" in attributes and "#[doc(hidden)]" not in attributes]


def write(folder: Path, commit: str, api: Api) -> None:
    listings: dict[str, list[str]] = {}
    for path, facts in sorted(api.items()):
        simple = {it for it in facts if SIMPLE_IMPL.fullmatch(it)}
        joined = ["impl " + " + ".join(sorted(it.removeprefix("impl ") for it in simple))] if simple else []
        listings.setdefault(path.partition("::")[0], []).extend([path, *(f"  {it}" for it in sorted(facts - simple) + joined)])
    for file in folder.glob("*.txt"):
        file.unlink()
    for crate, lines in listings.items():
        (folder / f"{crate}.txt").write_text("\n".join(lines) + "\n")
    (folder / INDEX).write_text("\n".join([commit, *listings]) + "\n")


def read(folder: Path) -> tuple[str, Api]:
    index = read_lines(folder / INDEX)
    api: Api = {}
    for crate in index[1:]:
        path, *lines = read_lines(file := folder / f"{crate}.txt")
        if path != crate:
            raise CheckError(f"{file} must begin with `{crate}`")
        facts = api[path] = set()
        for line in lines:
            if not line.startswith("  "):
                facts = api[line] = set()
            elif SIMPLE_IMPL.fullmatch(line[2:]):
                facts.update(f"impl {it}" for it in line.removeprefix("  impl ").split(" + "))
            else:
                facts.add(line[2:])
    return index[0], api


def read_lines(file: Path) -> list[str]:
    lines = file.read_text().strip().splitlines() if file.exists() else []
    if len(lines) < 2:
        raise CheckError(f"{file} is missing or empty; restore it, or run `.ci/api record COMMIT`")
    return lines


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("workspace", type=Path)
    parser.add_argument("--record", metavar="COMMIT", help="write the listing, for a workspace that holds this commit")
    arguments = parser.parse_args()
    # The JSON is millions of objects that live until the end, so collecting garbage only takes time.
    gc.disable()
    if arguments.record:
        write(HERE, arguments.record, describe(*document(arguments.workspace), None))
        return 0
    commit, release = read(HERE)
    found = list(breaks(release, describe(*document(arguments.workspace), release)))
    for path, message in found:
        print(f"{path}: {message}")
    print(f"{'error: these changes break' if found else 'The Rust API still supports'} programs written against {commit}", file=sys.stderr)
    return 1 if found else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (CheckError, OSError, subprocess.CalledProcessError) as error:
        print(f"error: {error}", file=sys.stderr)
        sys.exit(2)
