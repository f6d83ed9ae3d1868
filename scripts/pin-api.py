#!/usr/bin/env python3
"""Prints a Rust program that uses every public item of a crate, to pin the API of a release.

Usage: pin-api.py RELEASE CRATE.json [DEPENDENCY.json...] > tests/releases/RELEASE/CRATE.rs
Make the JSON files in a checkout of the release; they appear in target/doc:
    RUSTC_BOOTSTRAP=1 cargo rustdoc --lib -p CRATE -- -Z unstable-options --output-format json
List the crates of this workspace that CRATE depends on, too. Written for Rust 1.95.
"""
import itertools
import json
import re
import sys
from collections.abc import Callable, Sequence
from typing import Any, TypeAlias

# A part of the JSON of rustdoc.
Json: TypeAlias = Any

# Items of other crates whose public path cannot be derived from the place of their definition.
FOREIGN = {
    "clap_builder": "clap", "serde_core": "serde", "tracing_core": "tracing::level_filters",
    "serde_json": "serde_json", "fastrand": "fastrand", "tempfile": "tempfile",
    "stateright": "stateright::semantics", "tracing_appender": "tracing_appender::non_blocking",
    "hashbrown": "hashbrown", "rustix": "rustix::process",
}
# Traits that the compiler implements, and that programs cannot or do not name.
UNPINNED = {"StructuralPartialEq", "Freeze", "Unpin", "UnsafeUnpin", "UnwindSafe", "RefUnwindSafe",
            "TrivialClone", "Drop"}


class Unnameable(Exception):
    """A type has no public path."""


def unwrap(tagged: Json) -> tuple[str, Json]:
    return (tagged, None) if isinstance(tagged, str) else next(iter(tagged.items()))


def angled(parts: Sequence[str]) -> str:
    return f"<{', '.join(parts)}>" if parts else ""


class Crate:
    """The JSON of rustdoc, and how to write its types."""

    def __init__(self, file: str, dependencies: Sequence["Crate"] = ()) -> None:
        with open(file, encoding="utf-8") as text:
            self.json = json.load(text)
        root = self.item(self.json["root"])
        self.paths: list[tuple[str, Json]] = []
        self.public: dict[tuple[str, ...], str] = {}
        for dependency in dependencies:
            self.public.update(dependency.public)
        self.walk(root, root["name"])
        # What `Self` and an elided lifetime stand for.
        self.own = "Self"
        self.elided: str | None = None

    def item(self, number: int) -> Json:
        return self.json["index"].get(str(number))

    def definition(self, number: int) -> tuple[str, ...]:
        return tuple(self.json["paths"].get(str(number), {}).get("path", [str(number)]))

    def walk(self, module: Json, prefix: str) -> None:
        for item in map(self.item, module["inner"]["module"]["items"]):
            name, number = item["name"], item["id"]
            if use := item["inner"].get("use"):
                name, number, item = use["name"], use["id"], self.item(use["id"])
                if use["is_glob"]:
                    if item:
                        self.walk(item, prefix)
                    else:
                        self.reexport(number, prefix)
                    continue
            path = f"{prefix}::{name}"
            self.paths.append((path, item))
            self.public[self.definition(number)] = path
            if item and "module" in item["inner"]:
                self.walk(item, path)
            elif not item:
                self.reexport(number, path)

    def reexport(self, number: int, path: str) -> None:
        """Makes the items of a module of a dependency public below `path`, too."""
        inside = "::".join(self.definition(number)) + "::"
        for key, old in list(self.public.items()):
            if old.startswith(inside):
                self.public[key] = f"{path}::{old.removeprefix(inside)}"
                self.paths.append((self.public[key], None))

    def name(self, number: int) -> str:
        path = self.definition(number)
        if path in self.public:
            return self.public[path]
        if path[0] in ("std", "core", "alloc"):
            depth = 4 if path[1] == "os" else 3 if path[2] in ("atomic", "mpsc") else 2
            return "::".join(["std", *path[:-1][1:depth], path[-1]])
        if path[0] in FOREIGN:
            return f"{FOREIGN[path[0]]}::{path[-1]}"
        raise Unnameable(path)

    def path(self, path: Json) -> str:
        return self.name(path["id"]) + self.arguments(path["args"])

    def arguments(self, arguments: Json) -> str:
        kind, it = unwrap(arguments or "none")
        if kind == "parenthesized":
            elided, self.elided = self.elided, None
            text = f"({', '.join(map(self.type, it['inputs']))})" + self.result(it["output"])
            self.elided = elided
            return text
        if kind != "angle_bracketed":
            return ""
        write: dict[str, Callable[[Json], Any]] = {
            "lifetime": self.lifetime, "type": self.type, "const": lambda it: it["expr"]}
        parts = [write[kind](it) for kind, it in map(unwrap, it["args"])]
        for bound in it["constraints"]:
            parts.append(f"{bound['name']} = {self.type(bound['binding']['equality']['type'])}")
        return angled(parts)

    def lifetime(self, name: str | None) -> str | None:
        return self.elided or name if name in (None, "'_") else name

    def result(self, output: Json) -> str:
        return f" -> {self.type(output)}" if output else ""

    def type(self, tagged: Json) -> str:
        kind, it = unwrap(tagged)
        match kind:
            case "resolved_path":
                return self.path(it)
            case "generic" | "primitive":
                return {"Self": self.own, "never": "!"}.get(it, str(it))
            case "tuple":
                return f"({', '.join(map(self.type, it))}{',' * (len(it) == 1)})"
            case "slice":
                return f"[{self.type(it)}]"
            case "array":
                return f"[{self.type(it['type'])}; {it['len']}]"
            case "borrowed_ref":
                lifetime, inner = self.lifetime(it["lifetime"]), self.type(it["type"])
                inner = f"({inner})" if re.match(r"(dyn|impl) .* \+ ", inner) else inner
                return f"&{lifetime + ' ' if lifetime else ''}{'mut ' * it['is_mutable']}{inner}"
            case "impl_trait":
                return "impl " + self.bounds(it)
            case "dyn_trait":
                traits = [self.path(one["trait"]) for one in it["traits"]]
                return "dyn " + " + ".join(traits + [it["lifetime"]] * bool(it["lifetime"]))
            case "qualified_path":
                own, trait = self.type(it["self_type"]), it["trait"]
                return f"<{own} as {self.path(trait)}>::{it['name']}"
            case "function_pointer":
                inputs = [one for _, one in it["sig"]["inputs"]]
                return "fn" + self.arguments({"parenthesized": {**it["sig"], "inputs": inputs}})
        raise NotImplementedError(kind)

    def bounds(self, bounds: Json) -> str:
        parts = []
        for kind, it in map(unwrap, bounds):
            if kind == "trait_bound":
                binder = angled([one["name"] for one in it["generic_params"]])
                prefix = (binder and f"for{binder} ") + "?" * (it["modifier"] == "maybe")
                parts.append(prefix + self.path(it["trait"]))
            elif kind == "outlives":
                parts.append(it)
            else:
                parts.append(f"use<{', '.join(unwrap(one)[1] for one in it)}>")
        return " + ".join(parts)

    def generics(self, *lists: Json) -> tuple[list[str], list[str], str]:
        """Returns the declarations of the parameters, their names, and the `where` clause."""
        declared, names, clauses = [], [], []
        for generics in lists:
            for parameter in generics["params"]:
                name, (kind, it) = parameter["name"], unwrap(parameter["kind"])
                if not it.get("is_synthetic") and name != "'_":
                    bounds = self.bounds(it.get("bounds", []))
                    const = kind == "const" and f"const {name}: {self.type(it['type'])}"
                    declared.append(const or name + (bounds and f": {bounds}"))
                    names.append(name)
            for kind, it in map(unwrap, generics["where_predicates"]):
                if kind == "bound_predicate":
                    clauses.append(f"{self.type(it['type'])}: {self.bounds(it['bounds'])}")
        declared.sort(key=lambda one: one[0] != "'")
        return declared, names, f" where {', '.join(clauses)}" if clauses else ""


class Program:
    """Writes one line for each use of an item."""

    def __init__(self, crate: Crate) -> None:
        self.crate, self.numbers = crate, itertools.count(1)

    def function(self, generics: Sequence[Json], inputs: Sequence[str], result: str, body: str,
                 lifetimes: Sequence[str] = ()) -> None:
        declared, _, clause = self.crate.generics(*generics)
        head = f"f{next(self.numbers)}{angled([*lifetimes, *declared])}({', '.join(inputs)})"
        print(f"fn {head}{result}{clause} {{ {body} }}")

    def call(self, path: str, function: Json, outer: Sequence[Json] = ()) -> None:
        crate, inputs = self.crate, function["sig"]["inputs"]
        types = [crate.type(one) for _, one in inputs]
        borrows = bool(inputs) and inputs[0][0] == "self" and re.match("&[^']", types[0])
        if borrows:
            types[0], crate.elided = "&'it " + types[0][1:], "'it"
        try:
            result = crate.result(function["sig"]["output"])
        finally:
            crate.elided = None
        given = angled([one for one in crate.generics(function["generics"])[1] if one[0] != "'"])
        names = [f"a{at}" for at in range(len(types))]
        body = f"{path}{given and '::' + given}({', '.join(names)})"
        inputs = [f"{name}: {one}" for name, one in zip(names, types)]
        self.function([*outer, function["generics"]], inputs, result, body, ["'it"] * bool(borrows))

    def fields(self, shape: Json) -> tuple[list[tuple[str, str]], bool]:
        """Returns the names and types of the public fields, and whether there are others."""
        kind, it = unwrap(shape)
        numbers = it if kind == "tuple" else it["fields"] if it else []
        items = [self.crate.item(number) for number in numbers if number is not None]
        fields = [(one["name"], self.crate.type(one["inner"]["struct_field"])) for one in items]
        return fields, len(items) < len(numbers) or kind != "tuple" and it and it["has_stripped_fields"]

    @staticmethod
    def literal(path: str, fields: Sequence[tuple[str, str]]) -> str:
        named = ", ".join(f"{name}: a{at}" for at, (name, _) in enumerate(fields))
        return f"{path} {{ {named} }}" if named else path

    def struct(self, path: str, struct: Json, is_open: bool) -> None:
        fields, has_private = self.fields(struct["kind"])
        generics, own = [struct["generics"]], self.crate.own
        if not has_private and not is_open:
            inputs = [f"a{at}: {one}" for at, (_, one) in enumerate(fields)]
            return self.function(generics, inputs, f" -> {own}", self.literal(path, fields))
        for name, one in fields:
            self.function(generics, [f"it: &{own}"], "", f"let _: &{one} = &it.{name};")

    def enum(self, path: str, enum: Json, is_open: bool) -> None:
        arms = ""
        for variant in map(self.crate.item, enum["variants"]):
            fields, _ = self.fields(variant["inner"]["variant"]["kind"])
            typed = "".join(f" let _: {one} = a{at};" for at, (_, one) in enumerate(fields))
            arms += f"\n    {self.literal(path + '::' + variant['name'], fields)} => {{{typed} }}"
        body = f"match it {{{arms}{' _ => {}' * is_open}\n}}"
        self.function([enum["generics"]], [f"it: {self.crate.own}"], "", body)

    def implementations(self, numbers: Sequence[int], generics: Json) -> None:
        crate = self.crate
        traits: dict[tuple[str, str], tuple[Json, list[str]]] = {}
        for block in (crate.item(number)["inner"]["impl"] for number in numbers):
            if block["blanket_impl"] or block["is_negative"]:
                continue
            if block["is_synthetic"]:
                # `Send` and `Sync` are listed without the bounds of the type itself.
                clauses = generics["where_predicates"] + block["generics"]["where_predicates"]
                block["generics"] = {**generics, "where_predicates": clauses}
            crate.own = own = crate.type(block["for"])
            if not block["trait"]:
                for item in map(crate.item, block["items"]):
                    self.member(f"<{own}>::{item['name']}", item, block["generics"])
            elif block["trait"]["path"].split("::")[-1] not in UNPINNED:
                try:
                    key = (own, str(crate.generics(block["generics"])))
                    name = crate.path(block["trait"])
                except Unnameable:
                    continue
                traits.setdefault(key, (block["generics"], []))[1].append(name)
        for (own, _), (bounds, names) in traits.items():
            self.function([bounds], [f"it: {own}"], f" -> impl {' + '.join(names)}", "it")

    def member(self, path: str, item: Json, generics: Json) -> None:
        kind, it = unwrap(item["inner"])
        try:
            if kind == "function":
                self.call(path, it, [generics])
            elif kind == "assoc_const":
                self.function([generics], [], "", f"let _: {self.crate.type(it['type'])} = {path};")
        except Unnameable as private:
            print(f"// Not pinned, because {private.args[0][-1]} has no public path: {path}")

    def trait(self, path: str, trait: Json) -> None:
        """Implements the trait with its required items, and calls all its methods."""
        crate, required = self.crate, ""
        declared, names, _ = crate.generics(trait["generics"])
        crate.own, path = f"T{next(self.numbers)}", path + angled(names)
        items = list(map(crate.item, trait["items"]))
        for item in items:
            kind, it = unwrap(item["inner"])
            if kind == "assoc_type":
                required += f"\n    type {item['name']} = Any;"
            elif kind == "assoc_const" and not it["value"]:
                required += f"\n    const {item['name']}: {crate.type(it['type'])} = panic!();"
            elif kind == "function" and not it["has_body"]:
                declarations, _, clause = crate.generics(it["generics"])
                inputs = [f"{'self' if name == 'self' else '_'}: {crate.type(one)}"
                          for name, one in it["sig"]["inputs"]]
                head = f"{item['name']}{angled(declarations)}({', '.join(inputs)})"
                required += f"\n    fn {head}{crate.result(it['sig']['output'])}{clause} {{ panic!() }}"
        print(f"{DERIVES} struct {crate.own};")
        if "SequentialSpec" in str(trait["bounds"]):
            print(SPECIFICATION % crate.own)
        blocks = [crate.item(number)["inner"]["impl"] for number in trait["implementations"]]
        # A blanket implementation covers this type, unless it is only for wrappers of another one.
        if not any("generic" in block["for"] and "AsRef" not in str(block["generics"]) for block in blocks):
            print(f"impl{angled(declared)} {path} for {crate.own} {{{required}\n}}")
        for item in items:
            self.member(f"<{crate.own} as {path}>::{item['name']}", item, trait["generics"])

    def item(self, path: str, item: Json) -> None:
        crate, (kind, it) = self.crate, unwrap(item["inner"])
        if kind in ("struct", "enum", "type_alias"):
            crate.own = path + angled(crate.generics(it["generics"])[1])
        if kind in ("struct", "enum"):
            try:
                getattr(self, kind)(path, it, "non_exhaustive" in item["attrs"])
            finally:
                self.implementations(it["impls"], it["generics"])
        elif kind == "type_alias":
            self.function([it["generics"]], [f"it: {crate.own}"], crate.result(it["type"]), "it")
        elif kind == "function":
            self.call(path, it)
        elif kind == "constant":
            print(f"const _: {crate.type(it['type'])} = {path};")
        elif kind == "trait":
            self.trait(path, it)


DERIVES = "#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]"
SPECIFICATION = ("impl stateright::semantics::SequentialSpec for %s { type Op = Any; type Ret = Any; "
                 "fn invoke(&mut self, _: &Any) -> Any { Any } }")


def main() -> None:
    if len(sys.argv) < 3:
        print(__doc__, file=sys.stderr)
        sys.exit(254)
    release, file, *others = sys.argv[1:]
    dependencies: list[Crate] = []
    for other in others:
        dependencies.append(Crate(other, dependencies))
    crate = Crate(file, dependencies)
    print(f"//! Uses every public item of {release}. If this does not compile, a program of a user")
    print("//! does not either: change the library, never this file. Written by scripts/pin-api.py.")
    print("#![allow(unused, deprecated, mismatched_lifetime_syntaxes, clippy::all)]")
    print(f"{DERIVES} struct Any;")
    program, seen = Program(crate), set()
    for path, item in crate.paths:
        print(f"use {path} as _;")
        if item and item["id"] not in seen:
            seen.add(item["id"])
            try:
                program.item(path, item)
            except Unnameable as private:
                print(f"// Not pinned, because {private.args[0][-1]} has no public path: {path}")


main()
