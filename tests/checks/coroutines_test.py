"""The SDK uses co_await only in forms that GCC 12 compiles correctly; see sdk/cpp/src/runtime/task.h."""

import pathlib
import re
import unittest

SOURCES = pathlib.Path(__file__).resolve().parents[2] / "sdk" / "cpp" / "src"

COMMENT_OR_LITERAL = re.compile(r"""//[^\n]*|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])'""")
# What may precede co_await in its statement, after any `if (...)` or `while (...)` whose body it is.
WHOLE_EXPRESSION = re.compile(r"(|\(void\)|co_return|[\w:<>,.& ]+=)")
GUARD = re.compile(r"(if|while) \(.*\) (?=\w|$)")
RISKY_OPERAND = re.compile(r"[{?]|[(,]\s*\[")


def unsafe_awaits(source):
    """Returns the statements whose co_await is part of a larger expression or has a risky operand."""
    text = COMMENT_OR_LITERAL.sub("", source)
    unsafe = []
    for found in re.finditer(r"\bco_await\b", text):
        start = max(text.rfind(delimiter, 0, found.start()) for delimiter in ";{}") + 1
        before = " ".join(text[start : found.start()].split())
        operand = text[found.end() : text.index(";", found.end())]
        guard = GUARD.match(before + " ")
        own = before[guard.end() :] if guard else before
        if not WHOLE_EXPRESSION.fullmatch(own) or RISKY_OPERAND.search(operand):
            unsafe.append(" ".join(f"{before} co_await {operand}".split()))
    return unsafe


class Coroutines(unittest.TestCase):
    def test_the_sdk_has_no_unsafe_await(self):
        sources = [path.read_text() for pattern in ("*.h", "*.cc") for path in SOURCES.rglob(pattern)]
        self.assertGreater(sum(source.count("co_await") for source in sources), 100)
        self.assertEqual([statement for source in sources for statement in unsafe_awaits(source)], [])

    def test_unsafe_forms_are_found(self):
        for statement in (
            "auto a = co_await read({.key = key});",
            "auto a = co_await wait(core, [this] { return ready; });",
            "auto a = co_await read(first ? one : other);",
            "if (co_await ready()) return;",
            "while (going && co_await ready()) step();",
            "use(co_await read(key));",
            "auto a = cached ? one : co_await read(key);",
        ):
            with self.subTest(statement):
                self.assertEqual(len(unsafe_awaits(statement)), 1)

    def test_safe_forms_pass(self):
        source = """
            const auto a = co_await read(keys[0], "{?}");  // co_await in a comment
            if (!done(a)) co_return co_await read(key);
            (void)co_await pause(delay);
            if (busy()) co_await pause(delay);
        """
        self.assertEqual(unsafe_awaits(source), [])


if __name__ == "__main__":
    unittest.main()
