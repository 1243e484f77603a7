"""Runs the external load generators. Each verifies the effect of its requests and returns their rate per second."""
import os
import re
import struct
import subprocess
import tempfile

from accounts import password

from .measurements import expect
from .servers import USER, Member

# key(n) is the base64 encoding of "key/" followed by n in eight digits.
LUA_PRELUDE = """
wrk.method = "POST"
wrk.headers["Content-Type"] = "application/json"
local alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
local function digit(bits)
  local index = math.floor(bits) % 64 + 1
  return alphabet:sub(index, index)
end
local function encode(triple)
  local a, b, c = triple:byte(1, 3)
  local bits = a * 65536 + b * 256 + c
  return digit(bits / 262144) .. digit(bits / 4096) .. digit(bits / 64) .. digit(bits)
end
local function key(n) return (string.format("key/%08d", n):gsub("...", encode)) end
function done(summary) print(string.format("totals: %.0f %.0f", summary.requests, summary.bytes)) end
"""


def run(command: list[str], result_pattern: str, error_pattern: str) -> list[float]:
    """Returns the groups of the last match of result_pattern."""
    done = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)
    results = list(re.finditer(result_pattern, done.stdout))
    if done.returncode != 0 or not results or re.search(error_pattern, done.stdout):
        raise RuntimeError(f"{command[0]} failed:\n{done.stdout[-1000:]}{done.stderr[-1000:]}")
    return [float(group) for group in results[-1].groups()]


def header_options(member: Member) -> list[str]:
    return [word for name, value in member.headers.items() for word in ("-H", f"{name}: {value}")]


def expect_at_least(what: str, found: float, least: float) -> None:
    if found < least:
        raise RuntimeError(f"{what}: expected at least {least:.0f}, found {found:.0f}")


def wrk(member: Member, method: str, lua: str, seconds: int = 6, connections: int = 64, value_bytes: int = 0) -> float:
    """`value_bytes` is the size of the values that each range must return."""
    revision = member.revision()
    with tempfile.NamedTemporaryFile("w", suffix=".lua") as script:
        script.write(LUA_PRELUDE + lua)
        script.flush()
        rate, responses, received = run(
            ["wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "-s", script.name, *header_options(member),
             f"{member.url}/v3/{method}"], r"(?s)Requests/sec:\s+([\d.]+).*totals: (\d+) (\d+)", "Non-2xx")
    if method == "kv/put":
        expect_at_least("new revisions", member.revision() - revision, responses)
    expect_at_least("bytes received", received, responses * value_bytes * 4 / 3)  # base64
    return rate


def h2load(member: Member, method: str, message: bytes, total: int = 0, seconds: int = 0, connections: int = 8,
           streams: int = 50, value_bytes: int = 0, options: tuple[str, ...] = ()) -> float:
    """Runs for `total` requests or for `seconds`. h2load ignores the gRPC status, so the server's counters verify it.
    `value_bytes` is the size of the value that each range must return."""
    name = method.split("/")[1]
    before, revision = member.successes(name), member.revision()
    with tempfile.NamedTemporaryFile(suffix=".bin") as body:
        body.write(struct.pack(">BI", 0, len(message)) + message)
        body.flush()
        rate, responses, received = run(
            ["h2load", "-t1", f"-n{total}" if total else f"-D{seconds}", f"-c{connections}", f"-m{streams}", *options,
             "-d", body.name, "-H", "content-type: application/grpc", "-H", "te: trailers", *header_options(member),
             "--npn-list=h2", f"{member.url}/etcdserverpb.{method}"],  # like gRPC clients, do not offer HTTP/1.1
            r"([\d.]+) req/s.*\nrequests: .* (\d+) succeeded.*\n.*\ntraffic: .*\((\d+)\) data",
            r"\b[1-9]\d* (failed|errored)|\b0 succeeded")
    if (successes := member.successes(name) - before) < responses:
        raise RuntimeError(f"only {successes} of {responses:.0f} {name} calls succeeded")
    if name == "Put" and total:
        expect("new revisions", member.revision() - revision, total)
    elif name == "Put":  # the calls in flight at the end may also have been applied
        expect_at_least("new revisions", member.revision() - revision, responses)
    expect_at_least("bytes received", received, responses * value_bytes)
    return rate


def go_benchmark(members: list[Member], arguments: str) -> float:
    options = ["--endpoints=" + ",".join(member.url for member in members), "--conns=8", "--clients=200"]
    if members[0].ca_file:
        options.append(f"--cacert={members[0].ca_file}")
    if members[0].headers:
        options.append(f"--user={USER}:{password(USER)}")
    return run([os.environ.get("BENCHMARK", "benchmark"), *options, *arguments.split()],
               r"Requests/sec:\s+([\d.]+)", "Error distribution")[0]


def go_puts(members: list[Member], key_size: int, value_size: int, total: int,
            keys: str = "--key-space-size=100000") -> float:
    revision = members[0].revision()
    rate = go_benchmark(members, f"put --key-size={key_size} --val-size={value_size} --total={total} {keys}")
    expect("new revisions", members[0].revision() - revision, total)
    return rate
