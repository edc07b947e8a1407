"""Describes an API as facts about its public paths, and compares two descriptions.

A fact is one line that a program may rely on, so an API is compatible if every released fact still holds. What must not grow is
a single fact, such as `variants A, B`. The exception is `requires`: an implementable trait may lose such facts, but not gain any.
"""

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace

from items import CheckError, Crates, Item, Json, variant
from signatures import Printer, enclosed

Api = dict[str, set[str]]

# Stable Rust cannot name these traits, and they vary between compilers.
UNSTABLE_TRAITS = {"Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"}
# Short names keep the listing small. Any other third-party item goes by the path of its definition.
SHORT_NAMES = {
    path: path.rpartition("::")[2]
    for path in [
        *("alloc::boxed::Box", "alloc::string::String", "alloc::vec::Vec", "core::option::Option", "core::result::Result"),
        *("core::clone::Clone", "core::convert::From", "core::default::Default", "core::fmt::Debug", "core::fmt::Display"),
        *("core::cmp::Eq", "core::cmp::Ord", "core::cmp::PartialEq", "core::cmp::PartialOrd", "core::hash::Hash"),
        *("core::marker::Copy", "core::marker::Send", "core::marker::Sync", "core::marker::Unpin"),
        *("core::panic::unwind_safe::RefUnwindSafe", "core::panic::unwind_safe::UnwindSafe"),
    ]
}


class Describer:
    """Given a release, describes only its paths and prefers its names, so that a new re-export changes no signature."""

    def __init__(self, crates: Crates, release: Api | None) -> None:
        self.crates = crates
        paths = list(crates.public_paths())
        self.public = {item for _, item in paths}
        self.paths = [(path, item) for path, item in paths if release is None or path in release]

        def rank(path: str, item: Item) -> tuple[bool, int, str]:
            if release is None:
                return not path.startswith(f"{item.crate}::"), path.count("::"), path
            return all(fact.startswith("same as ") for fact in release[path]), path.count("::"), path

        self.names: dict[Item, str] = {}
        for path, item in sorted(self.paths, key=lambda it: rank(*it)):
            if item.inner is not None:
                self.names.setdefault(item, path)

    def name(self, item: Item) -> str | None:
        """An item without a public path is `crate::_::Name`, wherever it is defined."""
        if item.kind == "foreign":
            return SHORT_NAMES.get(item.name, item.name)
        return self.names.get(item, None if item.kind == "type_alias" else f"{item.crate}::_::{item.name}")

    def describe(self) -> Api:
        api: Api = defaultdict(set)
        for path, item in self.paths:
            if item.kind == "module":
                api[path].add("mod")
            elif path != self.name(item):
                api[path].add(f"same as {self.name(item)}")
            else:
                api[path].update(self.item(item, "", Printer(self.crates, item.crate, self.name, {})))
        for impl in self.crates.impls:
            for path, fact in self.impl(impl):
                api[path].add(fact)
        return api

    def item(self, item: Item, name: str, printer: Printer) -> Iterator[str]:
        """`name` is empty unless the item belongs to a trait or an `impl`."""
        inner, label = item.inner, name and f" {name}"
        match item.kind:
            case "function":
                yield printer.function(name, inner)
                if inner["header"]["is_const"]:
                    yield f"const fn{label}"
            case "constant" | "assoc_const":
                yield f"const{label}: {printer.type(inner['type'])}"
            case "static":
                yield f"{'unsafe ' * inner['is_unsafe']}static{' mut' * inner['is_mutable']}: {printer.type(inner['type'])}"
            case "macro" | "variant":
                yield item.kind
            case "proc_macro":
                yield f"{inner['kind']} macro"
                yield from (f"helper {it}" for it in inner["helpers"])
            case "type_alias" | "assoc_type":
                printer = printer.bind(inner["generics"]["params"])
                parameters, where = printer.generics(inner["generics"])
                bounds = enclosed(": ", printer.bounds(inner.get("bounds", [])), separator=" + ")
                value = f" = {printer.type(inner['type'])}" if inner["type"] else ""
                yield f"type{label}{parameters}{bounds}{value}{where}"
            case "struct" | "union" | "enum" | "trait":
                printer = printer.bind(inner["generics"]["params"])
                parameters, where = printer.generics(inner["generics"])
                yield f"{'unsafe ' * inner.get('is_unsafe', False)}{item.kind}{parameters}{where}"
                if item.kind == "trait":
                    yield from self.trait(item, printer)
                else:
                    printer = replace(printer, scope=printer.scope | {"Self": self.names[item] + parameters})
                    yield from self.enum(item, printer) if item.kind == "enum" else self.fields(item, "", printer)
                    yield from representation(item)
            case _:
                raise CheckError(f"{item.crate} exports an unknown kind of item, `{item.kind}`")

    def fields(self, item: Item, prefix: str, printer: Printer) -> Iterator[str]:
        shape, inner = variant(item.inner.get("kind", {"plain": item.inner}))
        if isinstance(inner, dict):
            ids, private, brackets = inner["fields"], inner["has_stripped_fields"], "{}"
        else:
            ids, private, brackets = inner or [], None in (inner or []), "()" if shape == "tuple" else ""
        fields = self.crates.children(item, (it for it in ids if it is not None))
        visible = [field for field in fields if not field.hidden]
        yield from (f"field {prefix}{field.name}: {printer.type(field.inner)}" for field in visible)
        if item.exhaustive and not private and item.kind != "union":
            names = sorted(field.name for field in visible) + ["_"] * (len(visible) < len(fields))
            yield f"literal {prefix.rstrip('.')}{brackets[:1]}{', '.join(names)}{brackets[1:]}".rstrip()

    def enum(self, item: Item, printer: Printer) -> Iterator[str]:
        variants = self.crates.children(item, item.inner["variants"])
        visible = [it for it in variants if not it.hidden]
        for it in visible:
            yield from self.fields(it, f"{it.name}.", printer)
            if not it.exhaustive or it.inner["kind"] != "plain":
                yield f"variant {it.name}"
            if it.inner["discriminant"]:
                yield f"discriminant {it.name} = {it.inner['discriminant']['value']}"
        if item.exhaustive:
            names = [it.name for it in visible]
            # The order decides what `as` gives.
            castable = all(it.inner["kind"] == "plain" for it in variants)
            yield f"variants {', '.join((names if castable else sorted(names)) + ['_'] * (len(visible) < len(variants)))}".rstrip()

    def trait(self, item: Item, printer: Printer) -> Iterator[str]:
        members = self.crates.children(item, item.inner["items"])
        for member in members:
            if not member.hidden:
                yield from self.item(member, member.name, printer)
        for bound in item.inner["bounds"]:
            if all(it.kind == "foreign" or it in self.names for it in self.supertraits(item, [bound])):
                yield f"supertrait {printer.bounds([bound])[0]}"
        if item.inner["is_dyn_compatible"]:
            yield "dyn compatible"
        if not self.sealed(item):
            yield "implementable"
            yield from (f"requires supertrait {it}" for it in printer.bounds(item.inner["bounds"]))
            for member in members:
                if not member.inner.get({"function": "has_body", "assoc_const": "value", "assoc_type": "type"}[member.kind]):
                    yield f"requires {member.name}"

    def supertraits(self, item: Item, bounds: list[Json]) -> list[Item]:
        paths = [it["trait_bound"]["trait"] for it in bounds if "trait_bound" in it]
        return [self.crates.resolve(item.crate, it["id"], it["path"]) for it in paths]

    def sealed(self, item: Item) -> bool:
        """Whether a supertrait keeps other crates from implementing this trait. One with a blanket `impl` does not."""
        for parent in self.supertraits(item, item.inner["bounds"]):
            if parent.kind == "private":
                return True
            if parent.kind == "trait":
                blanket = any("generic" in it.inner["for"] for it in self.crates.children(parent, parent.inner["implementations"]))
                if not blanket and (parent not in self.public or self.sealed(parent)):
                    return True
        return False

    def impl(self, impl: Item) -> Iterator[tuple[str, str]]:
        """Yields paths and facts. An `impl` belongs to the first of our items that it names, and counts only if all are public."""
        inner, trait = impl.inner, impl.inner["trait"]
        if inner["blanket_impl"] or inner["is_negative"] or impl.hidden or (trait and trait["path"].split("::")[-1] in UNSTABLE_TRAITS):
            return
        ours: list[Item] = []

        def note(item: Item) -> str | None:
            name = self.name(item)
            if name and item.kind != "foreign":
                ours.append(item)
            return name

        header = Printer(self.crates, impl.crate, note, {}).bind(inner["generics"]["params"])
        target = header.type(inner["for"])
        header.scope["Self"] = target
        implemented = trait and header.path(trait)
        if not ours or any(it not in self.names for it in ours):
            return
        path, printer = self.names[ours[0]], replace(header, name=self.name)
        parameters, where = printer.generics(inner["generics"])
        plain = target == path and not parameters and not where
        members = [it for it in self.crates.children(impl, inner["items"]) if not it.hidden]
        if trait:
            fact = f"impl {implemented}" if plain else f"impl{parameters} {implemented} for {target}{where}"
            yield path, fact
            yield from ((path, f"{fact}: {text}") for it in members if it.kind == "assoc_type" for text in self.item(it, it.name, printer))
        else:
            prefix = "" if plain else f"impl{parameters} {target}{where}: "
            yield from ((path, prefix + text) for it in members for text in self.item(it, it.name, printer))


def representation(item: Item) -> Iterator[str]:
    for kind, inner in map(variant, item.attributes):
        if kind == "repr":
            yield from (f"repr {key} {value}" for key, value in inner.items() if value not in (None, "rust"))


def breaks(release: Api, current: Api) -> Iterator[tuple[str, str]]:
    """Yields a path and a message for each change that can break a program."""
    for path, old in sorted(release.items()):
        new = current.get(path)
        if not new:
            if current.get(parent := path.rpartition("::")[0]) or parent not in release:
                yield path, "removed, renamed or hidden"
            continue
        for fact in sorted(old - new):
            if not fact.startswith("requires "):
                similar = sorted(it for it in new - old if topic(it) == topic(fact))
                yield path, f"lost `{fact}`" + (f"; now `{similar[0]}`" if len(similar) == 1 else "")
        if "implementable" in old:
            yield from ((path, f"now `{fact}`") for fact in sorted(new - old) if fact.startswith("requires "))


def topic(fact: str) -> list[str]:
    """What an old and a new fact share if one replaces the other."""
    return re.findall(r"^variants|\bfn \w+|^\w+(?: [\w.]+)?", fact)[-1:]
