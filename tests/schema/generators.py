"""Random schemas, documents and patterns. The vocabularies are small, so that rules and values often meet."""
from collections.abc import Callable
from random import Random
from typing import Any

DRAFTS = {
    4: "http://json-schema.org/draft-04/schema#",
    6: "http://json-schema.org/draft-06/schema#",
    7: "http://json-schema.org/draft-07/schema#",
    2019: "https://json-schema.org/draft/2019-09/schema",
    2020: "https://json-schema.org/draft/2020-12/schema",
}
NAMES = ["a", "b", "ab", "a.b", "é"]
NUMBERS = [0, 2, 2.0, -3, 2.5, 8, 80, 2**40 + 1]  # exact in binary, because python-jsonschema divides floats
SCALARS = [*NUMBERS, None, True, "", "a", "8", "true", "a, b", " a", "é😀"]
TYPES = ["array", "boolean", "integer", "null", "number", "object", "string"]
PATTERNS = ["^a", "b$", "^.$", r"\.", "[0-9]"]  # these mean the same in Python


def document(random: Random, depth: int = 2) -> Any:
    kind = random.randrange(3) if depth else 0
    if kind == 0:
        return random.choice(SCALARS)
    members = {name: document(random, depth - 1) for name in random.sample(NAMES, random.randrange(4))}
    return members if kind == 1 else list(members.values())


def subschema(random: Random, draft: int, references: list[str], depth: int) -> dict[str, Any]:
    """Also uses the keywords of other drafts, which must have no effect."""
    def mapping() -> dict[str, Any]:
        return subschema(random, draft, references, depth - 1)

    def one() -> Any:
        return random.random() < 0.5 if draft > 4 and random.random() < 0.2 else mapping()

    def several() -> list[Any]:
        return [one() for _ in range(random.randint(1, 3))]

    def some(values: list[str]) -> list[str]:
        return random.sample(values, random.randint(1, 2))

    makers: dict[str, Callable[[], Any]] = {
        "type": lambda: random.choice([random.choice(TYPES), random.sample(TYPES, 4)]),
        "const": lambda: document(random, 1),
        "enum": lambda: [*random.sample(SCALARS, 5), document(random, 1)],
        "minimum maximum": lambda: random.choice(NUMBERS),
        "exclusiveMinimum exclusiveMaximum": lambda: random.choice([True, False] if draft == 4 else NUMBERS),
        "multipleOf": lambda: random.choice([0.25, 2, 2.5, 3, 40]),
        "minLength maxLength minItems maxItems": lambda: random.randrange(3),
        "minProperties maxProperties minContains maxContains": lambda: random.randrange(3),
        "pattern": lambda: random.choice(PATTERNS),
        "uniqueItems": lambda: random.random() < 0.8,
        "required": lambda: some(NAMES),
        "dependentRequired dependencies": lambda: {random.choice(NAMES): some(NAMES)},
    }
    if references:
        makers["$ref"] = lambda: random.choice(references)
    if depth:
        makers |= {
            "properties properties dependentSchemas dependencies": lambda: {name: one() for name in some(NAMES)},
            "patternProperties": lambda: {pattern: one() for pattern in some(PATTERNS)},
            "additionalProperties additionalItems propertyNames contains not if": one,
            "allOf anyOf oneOf prefixItems": several,
            "items": lambda: several() if draft < 2020 and random.random() < 0.5 else mapping(),
        }
        if draft != 2019:  # python-jsonschema departs from that draft, for example by counting `contains`
            makers["unevaluatedProperties unevaluatedItems " * 2] = lambda: random.random() < 0.5 and one()
    choices = [(keyword, make) for keywords, make in makers.items() for keyword in keywords.split()]
    result = {keyword: make() for keyword, make in random.sample(choices, random.randint(1, 3 + 2 * depth))}
    if "if" in result:
        result |= {keyword: one() for keyword in some(["then", "else"])}
    return result


def schema(random: Random) -> dict[str, Any]:
    draft = random.choice([*DRAFTS, 2020, 2020])
    definitions = "$defs" if draft >= 2019 else "definitions"
    identifier = "id" if draft == 4 else "$id"
    parts = {
        "a/b": subschema(random, draft, [], 1),
        "anchored": subschema(random, draft, [], 1) | ({"$anchor": "x"} if draft >= 2019 else {identifier: "#x"}),
        "embedded": subschema(random, draft, [], 1) | {identifier: "urn:example:part"},
    }
    root = subschema(random, draft, [f"#/{definitions}/a~1b", "#x", "urn:example:part"], 2)
    return root | {"$schema": DRAFTS[draft], definitions: parts}


def settings(random: Random, depth: int, definitions: dict[str, Any]) -> tuple[Any, Callable[[], Any]]:
    """A schema that declares every type, and a source of documents with those types, which can be written as keys."""
    def number() -> int:
        return random.choice([2, 8, 8, 80])

    def members() -> dict[str, Any]:
        return {name: member() for name in random.sample(["a", "ab", "ac"], random.randint(1, 2))}

    choices: list[tuple[dict[str, Any], dict[str, Any], Callable[[], Any]]] = [
        ({"type": "integer"}, {"maximum": 64}, number),
        ({"type": "string"}, {"maxLength": 3}, lambda: random.choice(["8", "a,b", "no", "1.10"])),
        ({"type": "boolean"}, {"const": True}, lambda: random.random() < 0.8),
        ({"type": "array", "items": {"type": "integer"}},
         random.choice([{"maxItems": 2}, {"uniqueItems": True}, {"items": {"maximum": 64}}]),
         lambda: [number() for _ in range(random.randrange(4))]),
    ]
    if depth:
        inner, member = settings(random, depth - 1, definitions)
        structures: list[dict[str, Any]] = [
            {"properties": dict.fromkeys(["a", "ab", "ac"], inner), "additionalProperties": False},
            {"patternProperties": {random.choice(["^a", "^a[bc]?$"]): inner}},
            {"additionalProperties": inner},
            {"allOf": [{"properties": {"a": inner}}], "unevaluatedProperties": inner},
        ]
        limits: list[dict[str, Any]] = [
            {}, {"required": ["a"]}, {"maxProperties": 1}, {"propertyNames": {"maxLength": 2}},
            {"dependentRequired": {"ab": ["a"]}}, {"not": {"required": ["ac"]}},
        ]
        choices = [({"type": "object"} | structure, random.choice(limits), members) for structure in structures]
    base, limit, make = random.choice(choices)
    name = str(len(definitions))
    definitions[name] = base
    reference = {"$ref": f"#/$defs/{name}"}
    return random.choice([limit | base, limit | reference, {"allOf": [limit, base]},
                          limit | {"anyOf": [reference, {"type": "null"}]}]), make


CHARACTERS = "aaB7_-.: \t\n\r\v\x85\xa0é\u0663ж\u180e\u2003\u2028\ufeff😀"
ATOMS = ["a", "é", ":", r"\.", r"\s", r"\S", r"\d", r"\D", r"\w", r"\W", r"\v", r"\n", r"\cI", r"\xa0", r"\u00e9",
         r"\u{1F600}", r"\ud83d\ude00", r"\p{Letter}", r"\P{Lowercase_Letter}", r"\p{gc=Decimal_Number}",
         r"\p{Script=Cyrillic}", r"\p{Alphabetic}", r"\p{Assigned}", "."]


def pattern(random: Random, depth: int = 1) -> str:
    text = ""
    for _ in range(random.randint(1, 2)):
        members = "".join(random.sample([*ATOMS, "a-z"], random.randrange(3)))
        atoms = [*random.sample(ATOMS, 3), ".", f"[{members}]", f"[^{members}]"]
        if depth:
            atoms.append(f"({pattern(random, 0)}|{pattern(random, 0)})")
            text += random.choice(["", "", "", "", r"\b", f"(?!{pattern(random, 0)})"])
        text += random.choice(atoms) + random.choice(["", "", "*", "+", "?", "+?", "{2}", "{1,3}"])
    return random.choice(["", "^"]) + text + random.choice(["", "$"])
