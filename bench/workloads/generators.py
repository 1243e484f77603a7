"""Runs the external load generators. Each returns requests per second."""
import os
import re
import struct
import subprocess
import tempfile

from .servers import Member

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
"""


def run(command: list[str], rate_pattern: str, error_pattern: str) -> float:
    done = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)
    rates = re.findall(rate_pattern, done.stdout)
    if done.returncode != 0 or not rates or re.search(error_pattern, done.stdout):
        raise RuntimeError(f"{command[0]} failed:\n{done.stdout[-1000:]}{done.stderr[-1000:]}")
    return float(rates[-1])


def wrk(member: Member, method: str, lua: str, seconds: int = 6, connections: int = 64) -> float:
    with tempfile.NamedTemporaryFile("w", suffix=".lua") as script:
        script.write(LUA_PRELUDE + lua)
        script.flush()
        return run(["wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "-s", script.name,
                    f"http://127.0.0.1:{member.port}/v3/{method}"], r"Requests/sec:\s+([\d.]+)", "Non-2xx")


def h2load(member: Member, method: str, message: bytes, total: int, connections: int = 8, streams: int = 50) -> float:
    with tempfile.NamedTemporaryFile(suffix=".bin") as body:
        body.write(struct.pack(">BI", 0, len(message)) + message)
        body.flush()
        return run(["h2load", "-t1", f"-n{total}", f"-c{connections}", f"-m{streams}", "-d", body.name,
                    "-H", "content-type: application/grpc", "-H", "te: trailers",
                    f"http://127.0.0.1:{member.port}/etcdserverpb.{method}"],
                   r"([\d.]+) req/s", f"status codes: (?!{total} 2xx)")


def go_benchmark(members: list[Member], arguments: str) -> float:
    endpoints = ",".join(f"127.0.0.1:{member.port}" for member in members)
    return run([os.environ.get("BENCHMARK", "benchmark"), f"--endpoints={endpoints}", "--conns=8", "--clients=200",
                *arguments.split()], r"Requests/sec:\s+([\d.]+)", "Error distribution")
