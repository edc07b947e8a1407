"""Reads rustdoc's JSON for several crates, and finds the paths by which a program can name each item."""

import json
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

# The versions of https://docs.rs/rustdoc-types that these scripts understand. Rust 1.95 writes 57.
FORMATS = {57}

Json = Any


class CheckError(Exception):
    """The comparison cannot be made."""


def variant(value: Json) -> tuple[str, Json]:
    """The name and content of a serialised Rust enum."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


@dataclass(eq=False)
class Item:
    """A definition. Rustdoc describes no item of the kinds `private` and `foreign`. The name of a foreign item is its full path."""

    crate: str
    name: str
    kind: str
    inner: Json
    attributes: list[Json]
    public: bool = True

    @property
    def hidden(self) -> bool:
        return {"other": "#[doc(hidden)]"} in self.attributes

    @property
    def exhaustive(self) -> bool:
        return "non_exhaustive" not in self.attributes


class Crates:
    """The items of all crates, linked across crates."""

    def __init__(self, files: Iterable[Path]) -> None:
        self.items: dict[tuple[str, int], Item] = {}
        self.roots: dict[str, Item] = {}
        documents = {file.stem: load(file) for file in files}
        for crate, document in documents.items():
            for raw in document["index"].values():
                if raw["crate_id"] == 0:
                    kind, inner = variant(raw["inner"])
                    self.items[crate, raw["id"]] = Item(crate, raw["name"], kind, inner, raw["attrs"], raw["visibility"] == "public")
            self.roots[crate] = self.items[crate, document["root"]]
        self.impls = [item for item in self.items.values() if item.kind == "impl"]

        # Each file numbers its items separately, so the path of the definition is the only link between crates.
        summaries = [((crate, int(key)), it) for crate, document in documents.items() for key, it in document["paths"].items()]
        defined = {(it["kind"], *it["path"]): self.items[key] for key, it in summaries if key in self.items}
        for key, it in summaries:
            if it["path"][0] in documents:
                if item := defined.get((it["kind"], *it["path"])):
                    self.items.setdefault(key, item)
            elif key not in self.items:
                foreign = Item(it["path"][0], "::".join(it["path"]), "foreign", None, [])
                self.items[key] = defined.setdefault((it["kind"], *it["path"]), foreign)

    def resolve(self, crate: str, number: int, spelling: str) -> Item:
        return self.items.get((crate, number)) or Item(crate, spelling.rpartition("::")[2], "private", None, [])

    def children(self, parent: Item, ids: Iterable[int]) -> list[Item]:
        return [self.items[parent.crate, it] for it in ids]

    def public_paths(self) -> Iterator[tuple[str, Item]]:
        """Every path that passes through nothing private or hidden, with the item that it names."""

        def walk(path: str, item: Item, parents: tuple[Item, ...]) -> Iterator[tuple[str, Item]]:
            yield path, item
            # Of a crate that is hidden as a whole, only its name is public.
            if item.kind == "module" and not item.hidden and item not in parents:
                for name, child in self.exports(item):
                    yield from walk(f"{path}::{name}", child, (*parents, item))

        for crate, root in self.roots.items():
            yield from walk(crate, root, ())

    def exports(self, module: Item, importers: tuple[Item, ...] = ()) -> list[tuple[str, Item]]:
        if module in importers:
            return []
        if module.kind == "enum":
            return [(it.name, it) for it in self.children(module, module.inner["variants"]) if not it.hidden]
        named, globbed, taken = [], [], set()
        for child in self.children(module, module.inner["items"]):
            name, target = child.name, child
            if child.kind == "use":
                name, target = child.inner["name"], self.resolve(module.crate, child.inner["id"], child.inner["source"])
            visible = child.public and not child.hidden
            if child.kind == "use" and child.inner["is_glob"]:
                if visible:
                    globbed += [("*", target)] if target.inner is None else self.exports(target, (*importers, module))
            elif name and name != "_":
                taken.add((name, namespace(target)))
                if visible and not target.hidden:
                    named.append((name, target))
        return named + [(name, it) for name, it in globbed if (name, namespace(it)) not in taken]


def namespace(item: Item) -> str:
    return {"function": "value", "constant": "value", "static": "value", "macro": "macro", "proc_macro": "macro"}.get(item.kind, "type")


def load(file: Path) -> Json:
    document = json.loads(file.read_bytes())
    if (version := document.get("format_version")) not in FORMATS:
        raise CheckError(f"{file} has the unknown rustdoc JSON format {version}; use Rust 1.95, or adapt {Path(__file__).name}")
    return document
