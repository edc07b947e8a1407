"""Prints types and signatures so that equivalent spellings give the same text.

Generic parameters are numbered, all bounds move to a sorted `where` clause, and `Self` is spelt out.
"""

import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace

from items import CheckError, Crates, Item, Json, variant


def enclosed(start: str, parts: Iterable[str], end: str = "", separator: str = ", ") -> str:
    """The parts between `start` and `end`, or nothing if there are no parts."""
    text = separator.join(parts)
    return text and start + text + end


@dataclass(frozen=True)
class Printer:
    crates: Crates
    crate: str
    # Returns None for a type alias that should be expanded.
    name: Callable[[Item], str | None]
    # The text for `Self` and for each generic parameter in scope.
    scope: dict[str, str]

    def bind(self, parameters: list[Json]) -> "Printer":
        scope = dict(self.scope)
        for parameter in parameters:
            kind, inner = variant(parameter["kind"])
            if not inner.get("is_synthetic"):
                prefix = {"lifetime": "'l", "type": "T", "const": "N"}[kind]
                scope[parameter["name"]] = prefix + str(sum(bool(re.fullmatch(rf"{prefix}\d+", it)) for it in scope.values()))
        return replace(self, scope=scope)

    def lookup(self, name: str) -> str:
        return self.scope.get(name, name)

    def generics(self, generics: Json) -> tuple[str, str]:
        """The parameter list and the `where` clause. The parameters must be bound."""
        parameters, bounds = [], set()
        for parameter in generics["params"]:
            kind, inner = variant(parameter["kind"])
            name = self.lookup(parameter["name"])
            if inner.get("is_synthetic"):
                continue
            bounds |= {f"{name}: {it}" for it in [*map(self.lookup, inner.get("outlives", [])), *self.bounds(inner.get("bounds", []))]}
            if kind == "const":
                name = f"const {name}: {self.type(inner['type'])}"
            if default := inner.get("default"):
                name += f" = {default if kind == 'const' else self.type(default)}"
            parameters.append(name)
        for kind, inner in map(variant, generics["where_predicates"]):
            if kind == "lifetime_predicate":
                bounds |= {f"{self.lookup(inner['lifetime'])}: {self.lookup(it)}" for it in inner["outlives"]}
            elif kind == "bound_predicate":
                printer = self.bind(inner["generic_params"])
                bounds |= {f"{printer.type(inner['type'])}: {it}" for it in printer.bounds(inner["bounds"])}
            else:
                bounds.add(f"{self.type(inner['lhs'])} = {self.term(inner['rhs'])}")
        return enclosed("<", parameters, ">"), enclosed(" where ", sorted(bounds))

    def bounds(self, bounds: list[Json]) -> list[str]:
        texts = []
        for kind, inner in map(variant, bounds):
            if kind == "trait_bound":
                texts.append("?" * (inner["modifier"] == "maybe") + self.bind(inner["generic_params"]).path(inner["trait"]))
            elif kind == "outlives":
                texts.append(self.lookup(inner))
            else:
                texts.append(f"use<{', '.join(sorted(self.lookup(variant(it)[1]) for it in inner))}>")
        return sorted(texts)

    def function(self, name: str, function: Json) -> str:
        """Leaves out `const`, because adding it is compatible."""
        printer = self.bind(function["generics"]["params"])
        parameters, where = printer.generics(function["generics"])
        header, signature = function["header"], function["sig"]
        abi = variant(header["abi"])[0]
        qualifiers = "async " * header["is_async"] + "unsafe " * header["is_unsafe"] + f'extern "{abi}" ' * (abi != "Rust")
        inputs = [printer.input(*it) for it in signature["inputs"]] + ["..."] * signature["is_c_variadic"]
        return f"{qualifiers}fn{name and ' ' + name}{parameters}({', '.join(inputs)}){printer.output(signature['output'])}{where}"

    def input(self, name: str, type_: Json) -> str:
        text = self.type(type_)
        return "self: " + text.replace(self.lookup("Self"), "Self") if name == "self" else text

    def output(self, type_: Json) -> str:
        return "" if type_ in (None, {"tuple": []}) else f" -> {self.type(type_)}"

    def path(self, path: Json) -> str:
        item = self.crates.resolve(self.crate, path["id"], path["path"])
        if name := self.name(item):
            return name + self.arguments(path["args"])
        given = [self.term(it) for it in path["args"]["angle_bracketed"]["args"]] if path["args"] else []
        alias = replace(self, crate=item.crate, scope={})
        for position, parameter in enumerate(item.inner["generics"]["params"]):
            default = variant(parameter["kind"])[1].get("default")
            alias.scope[parameter["name"]] = given[position] if position < len(given) else alias.type(default) if default else "'_"
        return alias.type(item.inner["type"])

    def arguments(self, arguments: Json) -> str:
        if arguments is None:
            return ""
        kind, inner = variant(arguments)
        if kind == "parenthesized":
            return f"({', '.join(map(self.type, inner['inputs']))}){self.output(inner['output'])}"
        constraints = []
        for constraint in inner["constraints"]:
            kind, value = variant(constraint["binding"])
            text = f" = {self.term(value)}" if kind == "equality" else ": " + " + ".join(self.bounds(value))
            constraints.append(constraint["name"] + self.arguments(constraint["args"]) + text)
        return enclosed("<", [*map(self.term, inner["args"]), *sorted(constraints)], ">")

    def term(self, term: Json) -> str:
        kind, inner = variant(term)
        if kind == "type":
            return self.type(inner)
        return self.lookup(inner if kind == "lifetime" else inner["expr"] if inner else "_")

    def type(self, type_: Json) -> str:
        kind, inner = variant(type_)
        match kind:
            case "primitive" | "generic":
                return self.lookup(inner)
            case "resolved_path":
                return self.path(inner)
            case "tuple":
                return f"({', '.join(map(self.type, inner))}{',' * (len(inner) == 1)})"
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {self.lookup(inner['len'])}]"
            case "borrowed_ref":
                lifetime = "" if inner["lifetime"] in (None, "'_") else self.lookup(inner["lifetime"]) + " "
                return f"&{lifetime}{'mut ' * inner['is_mutable']}{self.type(inner['type'])}"
            case "raw_pointer":
                return f"*{'mut' if inner['is_mutable'] else 'const'} {self.type(inner['type'])}"
            case "impl_trait":
                return "impl " + " + ".join(self.bounds(inner))
            case "dyn_trait":
                traits = sorted(self.bind(it["generic_params"]).path(it["trait"]) for it in inner["traits"])
                return "dyn " + " + ".join(traits + ([self.lookup(inner["lifetime"])] if inner["lifetime"] else []))
            case "function_pointer":
                return self.function("", inner | {"generics": {"params": inner["generic_params"], "where_predicates": []}})
            case "qualified_path":
                trait = f" as {self.path(inner['trait'])}" if inner["trait"] else ""
                return f"<{self.type(inner['self_type'])}{trait}>::{inner['name']}{self.arguments(inner['args'])}"
        raise CheckError(f"rustdoc wrote an unknown kind of type, `{kind}`")
