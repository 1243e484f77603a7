"""Runs the commands of docs/use/tutorial.md and checks their output: tutorial_test.py BIN_DIRECTORY.

Local members with the settings of docker-compose.yml replace the containers, which long_compose tests.
A command must print the lines that the page shows, in that order. It must fail if and only if they include an error.
"""
import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from cluster import Cluster, eventually
from compose_settings import compose_flags
from manual import ROOT

BIN = Path(sys.argv[1]).resolve()


def steps():
    """Each command of the page, with its expected lines."""
    blocks = re.findall(r"```(\w*)\n(.*?)```", (ROOT / "docs/use/tutorial.md").read_text(), re.DOTALL)
    assert blocks, "the tutorial has no commands"
    for language, block in blocks:
        assert language == "console" and block.startswith("$ "), f"cannot test this block:\n{block}"
        for step in f"\n{block}".split("\n$ ")[1:]:
            command, *expected = step.splitlines()
            yield command, expected


def shows(output, expected):
    lines = iter(output.splitlines())
    patterns = (".+".join(map(re.escape, line.split("…"))) for line in expected)
    return all(any(re.fullmatch(pattern, line) for line in lines) for pattern in patterns)


@contextmanager
def shell_in(member):
    """Yields a function that runs a step in one Bash process, whose conclavectl connects to the member."""
    assert member.alive(), "the container is not running"
    environment = {"PATH": f"{BIN}:{os.environ['PATH']}", "CONCLAVE_ENDPOINTS": f"http://127.0.0.1:{member.port}"}
    with tempfile.TemporaryDirectory() as directory:
        log, status = Path(directory, ".output"), Path(directory, ".status")
        with log.open("a") as output:
            bash = subprocess.Popen(["bash"], stdin=subprocess.PIPE, stdout=output, stderr=output, text=True,
                                    cwd=directory, env=environment, start_new_session=True)

        def run(command, expected):
            log.write_text("")
            status.write_text("")
            print(f"{command}\necho $? >{status}", file=bash.stdin, flush=True)
            try:
                code = int(eventually(status.read_text, 60, "the command exits"))
                assert (code != 0) == any(line.startswith("Error:") for line in expected), f"exit status {code}"
                # Background jobs print after the command has returned.
                eventually(lambda: shows(log.read_text(), expected), 30, f"the output shows {expected}")
            finally:
                print(log.read_text(), end="")

        with bash:
            try:
                yield run
            finally:
                with suppress(ProcessLookupError):
                    os.killpg(bash.pid, signal.SIGKILL)


def main():
    services = re.findall(r"^  (conclave\d+):$", (ROOT / "docker-compose.yml").read_text(), re.MULTILINE)
    members, run = {}, None
    with ExitStack() as containers, ExitStack() as shell:
        for command, expected in steps():
            print("$", command)
            if run and command != "exit":
                run(command, expected)
                continue
            match shlex.split(command), expected:
                case ["docker-compose", "up", "-d", "--build"], []:
                    cluster = Cluster(str(BIN / "conclave"), len(services), flags=compose_flags())
                    members = dict(zip(services, containers.enter_context(cluster), strict=True))
                case ["docker-compose", "exec", "-w", "/tmp", service, "bash"], []:
                    run = shell.enter_context(shell_in(members[service]))
                case ["exit"], [] if run:
                    shell.close()
                    run = None
                case ["docker-compose", "exec", service, *words], _:
                    with shell_in(members[service]) as run_once:
                        run_once(shlex.join(words), expected)
                case ["docker-compose", "kill", service], []:
                    members[service].kill()
                case ["docker-compose", "down", "--volumes"], []:
                    containers.close()
                case _:
                    raise AssertionError(f"cannot emulate this step on the host: {command}")


if __name__ == "__main__":
    main()
