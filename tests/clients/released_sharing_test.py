"""This SDK, which numbers its writes, shares a counter and two queues with the SDKs of released versions.

    released_sharing_test.py SERVER SHARER VERSION...
"""
import contextlib
import subprocess
import sys
import tempfile
from pathlib import Path

from cluster import eventually
from member_states import metric
from released_sdk import compile_program
from server import Server

HERE = Path(__file__).resolve().parent
ROUNDS_MIN = 200  # per client
SECONDS = 300


def share(server, programs, work):
    """Runs the programs until each has done its rounds. Returns their lines as (client, kind, value)."""
    url = f"http://127.0.0.1:{server.port}"
    outputs = {client: work / f"{client}.txt" for client in programs}
    with contextlib.ExitStack() as stack:
        processes = []
        for client, program in programs.items():
            processes.append(stack.enter_context(subprocess.Popen(
                [program, url, client], stdin=subprocess.PIPE, stdout=stack.enter_context(outputs[client].open("w")))))
            stack.callback(processes[-1].kill)
        eventually(lambda: all(output.read_text().count("sum ") >= ROUNDS_MIN for output in outputs.values()),
                   SECONDS, "every client has done its rounds")
        for process in processes:
            process.stdin.close()
        assert [process.wait(SECONDS) for process in processes] == [0] * len(programs)
    return [(client, *line.split()) for client, output in outputs.items() for line in output.read_text().splitlines()]


def main(server_program, sharer, *versions):
    with tempfile.TemporaryDirectory() as work:
        programs = {"current": sharer}
        for version in versions:
            build = subprocess.check_output([HERE / "../../scripts/build-release", version, "conclave_sdk"], text=True)
            programs[version] = Path(work, version)
            compile_program(Path(build.strip()), HERE / "sharer.cc", programs[version])
        with Server(server_program) as server:
            lines = share(server, programs, Path(work))
            identities = metric(server, "conclave_once_clients")
            assert identities == len(programs), f"{identities} clients have an identity"

    sums, pushed, popped = ([value for _, kind, value in lines if kind == wanted] for wanted in ("sum", "pushed", "popped"))
    assert sorted(map(int, sums)) == list(range(1, len(sums) + 1)), "an addition was lost or applied twice"
    assert sorted(popped) == sorted(pushed), "an item was lost or delivered twice"
    routes = {(value.split("/")[0], client, value.split("/")[2]) for client, kind, value in lines if kind == "popped"}
    for version in versions:
        for queue in ("plain", "priority"):
            assert {("current", version, queue), (version, "current", queue)} <= routes, f"{version}: no {queue} item was shared"
    print(f"{len(sums)} additions and {len(pushed)} items of {', '.join(programs)}: each applied or delivered once")


if __name__ == "__main__":
    main(*sys.argv[1:])
