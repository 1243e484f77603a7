"""Publishes generated files as two layers, and compares what `config sync` writes with independent parsers.

MERGE_SEEDS sets the number of files per format and test.
"""
import datetime
import io
import itertools
import json
import os
import tomllib
import unittest
from collections import namedtuple
from random import Random

import dotenv
import javaproperties
import tomlkit
import yaml

from config_harness import PrefixTest

SEEDS = range(int(os.environ.get("MERGE_SEEDS", "200")))
NAMES = ["z", "other", "a", "db-1", "api.example.com", "Zone", "80", "no", "two words", "é", "#", "a: b", "*", ""]
TEXTS = ["", " ", "no", "010", "1.10", "~", "null", "- a", "a: b", "a #b", "'", '"', "\\", "C:\\logs\\ " * 12, "${A}",
         "Steps:\n\n * stop\n", "\ttab", "/shop/**", "é😀", "\x85", "\u2028", "\x7f", "2027-01-08", "!a", "---", "%", "@"]


def scalar(random):
    return random.choice([random.choice(TEXTS), " ".join(random.sample(TEXTS, 3)), random.randint(-9, 2 ** 62),
                          random.random() < 0.5, random.choice([0.5, 1.0, -2.5e-30, 1e22])])


def tree(random, extra=(), depth=3):
    def value():
        return random.choice([lambda: scalar(random), lambda: random.choice([*extra, 0]),
                              lambda: [scalar(random) for _ in range(random.randrange(3))],
                              lambda: [tree(random, extra, 1) for _ in range(2)],
                              lambda: tree(random, extra, depth - 1)][:5 if depth > 1 else 3])()
    return {name: value() for name in random.sample(NAMES, random.randint(1, 5))}


def write_yaml(random, values):
    return yaml.safe_dump(values, sort_keys=False, default_flow_style=random.choice([False, None, True]),
                          default_style=random.choice([None, None, '"', "'", ">", "|"]), width=random.choice([20, 80]))


def variables(random):
    names = random.sample(["Z", "PW", "URL", "A", "A_B"], random.randint(1, 5))
    return {name: random.choice(["1", "", "'a b'", '"one\ntwo"', "a # why", *(f"x${{{used}}}" for used in names[:i])])
            for i, name in enumerate(names)}


def write_env(random, values):
    return "".join(random.choice(["", "export ", "# A=0\n", "\n"]) + f"{name}={value}\n" for name, value in values.items())


Format = namedtuple("Format", "generate write read empty")
DAY = datetime.date(2027, 1, 8)
FORMATS = {
    "yaml": Format(lambda random: tree(random, [None, DAY, b"\0\xff", float("inf")]), write_yaml, yaml.safe_load, "# none"),
    "json": Format(lambda random: tree(random, [None]),
                   lambda random, values: json.dumps(values, ensure_ascii=random.random() < 0.5), json.loads, "{}"),
    "toml": Format(lambda random: tree(random, [DAY, float("inf")]), lambda _, values: tomlkit.dumps(values),
                   tomllib.loads, "# none"),
    "properties": Format(lambda random: {name: random.choice(TEXTS) for name in random.sample(NAMES, 5)},
                         lambda random, values: javaproperties.dumps(values, random.choice("=:"), timestamp=False),
                         javaproperties.loads, "# none"),
    "env": Format(variables, write_env, lambda text: dict(dotenv.dotenv_values(stream=io.StringIO(text), interpolate=False)),
                  "# none"),
}


class MergeDifferential(PrefixTest):
    def compare(self, make_upper):
        """make_upper changes the values that it is given as its result should, and returns the upper layer's text."""
        for (extension, form), seeds in itertools.product(FORMATS.items(), itertools.batched(SEEDS, 100, strict=False)):
            run = f"{extension}-{seeds[0]}"
            cases = {}
            for seed in seeds:
                random, name = Random(seed), f"{seed}.{extension}"
                lower = form.write(random, form.generate(random))
                expected = form.read(lower)
                upper = make_upper(random, form, expected)
                cases[name] = (expected, f"{name}:\n{lower}\nbelow\n{upper}")
                self.file(f"{run}/lower/{name}", lower)
                self.file(f"{run}/upper/{name}", upper)
            for layer in ("lower", "upper"):
                self.ctl("config", "publish", f"{self.prefix}{run}/{layer}/", self.directory / run / layer)
            self.ctl("config", "sync", f"{self.prefix}{run}/upper/", self.directory / run / "merged", "--once",
                     "--inherits", f"{self.prefix}{run}/lower/")
            for name, (expected, context) in cases.items():
                merged = (self.directory / run / "merged" / name).read_text()
                # repr() also compares the order and the types.
                self.assertEqual(repr(form.read(merged)), repr(expected), f"{context}\ngives\n{merged}")

    def test_an_empty_layer_changes_neither_values_nor_order(self):
        self.compare(lambda _random, form, _values: form.empty)

    def test_an_override_changes_only_its_own_name(self):
        def override(random, form, values):
            upper = inner = {}
            while True:
                name = random.choice([*values, "NEW"])
                if not isinstance(values.get(name), dict) or random.random() < 0.2:
                    break
                values, inner = values[name], inner.setdefault(name, {})
            values[name] = inner[name] = "changed"
            return form.write(random, upper)
        self.compare(override)


if __name__ == "__main__":
    unittest.main()
