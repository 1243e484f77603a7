"""asio_options_test.py COMPILER FLAGS...: temporary options of an awaited operation compile, except with GCC 12."""
import re
import subprocess
import sys

HEAD = """#include <utility>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/use_future.hpp>
#include <conclave/asio.h>
using namespace conclave;
using namespace std::chrono_literals;
namespace net = boost::asio;
net::awaitable<void> run(Client c, Mutex m, Barrier b, Registration& r, std::stop_token stop, CallOptions call) {
"""
# One for each type of options, each with an instantiation of its own, because a compiler reports that only once.
TEMPORARY = [
    "asio::lock(m, {.timeout = 5s, .stop = stop}, net::use_awaitable)",
    "asio::try_lock(m, CallOptions{.stop = stop}, net::use_awaitable)",
    'asio::get(c, "k", {.call = {.stop = stop}}, net::use_awaitable)',
    'asio::get(c, "k", CallOptions{.stop = stop}, net::use_awaitable)',
    'asio::range(c, {.key = "k"}, net::use_awaitable)',
    'asio::put(c, "k", "v", {.call = call}, net::use_awaitable)',
    'asio::del(c, "k", {.prefix = true}, net::use_awaitable)',
    "asio::lease_time_to_live(c, LeaseId{1}, {.call = call}, net::use_awaitable)",
    "asio::open_session(c, {.call = call}, net::use_awaitable)",
    "asio::hold(b, {.call = call}, net::use_awaitable)",
    "asio::drain(r, {.idle = [stop] { return true; }}, net::use_awaitable)",
]
SAFE = """(void)co_await asio::lock(m, call, net::use_awaitable);
(void)co_await asio::lock(m, 5s, net::use_awaitable);
(void)co_await asio::lock(m, net::use_awaitable);
(void)co_await asio::get(c, "k", call, net::use_awaitable);
asio::lock(m, {.stop = stop}, [](Result<Lock>) {});
(void)asio::get(c, "k", CallOptions{.stop = stop}, net::use_future);
}
"""


def compile_source(source, mode):
    return subprocess.run([*sys.argv[1:], *mode, "-x", "c++", "-"], input=source, capture_output=True, text=True,
                          check=False)


macros = compile_source("", ["-dM", "-E"]).stdout
miscompiles = "__clang__" not in macros and int(re.search(r"__GNUC__ (\d+)", macros)[1]) < 13
done = compile_source(HEAD + "".join(f"(void)co_await {call};\n" for call in TEMPORARY) + SAFE, ["-fsyntax-only"])
first = HEAD.count("\n") + 1
expected = set(range(first, first + len(TEMPORARY))) if miscompiles else set()
refused = {int(line) for line in re.findall(r"<stdin>:(\d+):\d+: +required from here", done.stderr)}
assert refused == expected, f"refused lines {sorted(refused)} instead of {sorted(expected)}\n{done.stderr}"
errors = re.findall(r"error: .*", done.stderr)
assert len(errors) == len(expected) and all("declare them as a variable" in text for text in errors), done.stderr
