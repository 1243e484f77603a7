"""Compares verdicts with python-jsonschema, and patterns with regress, an ECMA-262 engine.

SCHEMA_DRIVER is the program built from driver.cc. SCHEMA_SEEDS sets the number of schemas per test.
"""
import json
import os
import subprocess
import unittest
from random import Random

import jsonschema
import referencing
import regress

import generators

SEEDS = range(int(os.environ.get("SCHEMA_SEEDS", "1500")))
DOCUMENTS = range(10)


def reference_verdicts(schema, documents):
    validator = jsonschema.validators.validator_for(schema)(schema, registry=referencing.Registry())  # fetches nothing
    return [(document, validator.is_valid(document)) for document in documents]


def as_keys(random, value, name=""):
    if isinstance(value, dict):
        return {key: text for part in value for key, text in as_keys(random, value[part], f"{name}.{part}").items()}
    text = value if isinstance(value, str) else json.dumps(value)
    return {name[1:]: random.choice([text, text.strip("[]")])}


class Differential(unittest.TestCase):
    def compare(self, commands, make_case):
        rows = []
        for seed in SEEDS:
            schema, verdicts = make_case(Random(seed))
            context = f"seed {seed}: {json.dumps(schema)}"
            rows.append((context, f"schema {json.dumps(schema)}", True))
            rows += [(context, f"{command} {json.dumps(document)}", valid)
                     for document, valid in verdicts for command in commands]
        output = subprocess.check_output([os.environ["SCHEMA_DRIVER"]], input="\n".join(row[1] for row in rows).encode())
        wrong = [f"{context}\n  {line}\n  {result.decode()}"
                 for (context, line, valid), result in zip(rows, output.splitlines(), strict=True)
                 if (result == b"ok") != valid or b"exceeds the" in result]
        self.assertEqual(len(wrong), 0, "the shortest differences:\n" + "\n".join(sorted(wrong, key=len)[:6]))
        expected = [valid for _, line, valid in rows if not line.startswith("schema")]
        for verdict in (True, False):
            self.assertGreater(expected.count(verdict), len(expected) / 5, f"too few cases are {verdict}")

    def test_documents(self):
        def case(random):
            schema = generators.schema(random)
            return schema, reference_verdicts(schema, [generators.document(random) for _ in DOCUMENTS])
        self.compare(["document", "nested"], case)

    def test_a_reloader_accepts_valid_documents(self):
        """Except that it binds dotted names, applies the keywords of other drafts, and reads 8 as text if no type is given."""
        def without_dots(value):
            return json.loads(json.dumps(value).replace("a.b", "ba"))

        def with_types(rule):
            is_for_text = rule.keys() & {"minLength", "maxLength", "pattern"}
            return {"type": generators.TYPES} | rule if is_for_text else rule

        lines = []
        for random in map(Random, SEEDS):
            schema = json.loads(json.dumps(without_dots(generators.schema(random))), object_hook=with_types)
            if "2020-12" in schema["$schema"] and '"dependencies"' not in json.dumps(schema):
                verdicts = reference_verdicts(schema, [without_dots(generators.document(random)) for _ in range(30)])
                lines += [f"schema {json.dumps(schema)}"] + [f"unquoted {json.dumps(document)}" for document, valid in verdicts
                                                             if valid and isinstance(document, dict)]
        output = subprocess.check_output([os.environ["SCHEMA_DRIVER"]], input="\n".join(lines), text=True).splitlines()
        self.assertGreater(sum(line.startswith("unquoted") for line in lines), len(SEEDS) / 10)
        self.assertEqual([(line, result) for line, result in zip(lines, output, strict=True) if result != "ok"], [])

    def test_keys_get_the_verdict_of_the_document_that_they_stand_for(self):
        def case(random):
            definitions = {}
            root, make = generators.settings(random, random.randint(1, 3), definitions)
            schema = root | {"$defs": definitions}
            verdicts = reference_verdicts(schema, [make() for _ in DOCUMENTS])
            return schema, [(as_keys(random, document), valid) for document, valid in verdicts]
        self.compare(["flat", "reloader"], case)

    def test_patterns(self):
        def case(random):
            pattern = generators.pattern(random)
            regex = regress.Regex(pattern, "u")
            texts = ["".join(random.choices(generators.CHARACTERS, k=random.randrange(4))) for _ in DOCUMENTS]
            return {"pattern": pattern}, [(text, regex.find(text) is not None) for text in texts]
        self.compare(["document"], case)


if __name__ == "__main__":
    unittest.main()
