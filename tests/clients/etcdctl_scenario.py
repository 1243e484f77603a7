"""etcdctl (ETCDCTL) with TLS and authentication, across a leader failure. Started by settings.py --secure."""
import os
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "cluster"))
from accounts import password
from cluster import eventually
from etcdctl_test import SECONDS, Running

ENDPOINTS = [f"https://{address}" for address in os.environ["ENDPOINTS"].split(",")]
ENVIRONMENT = {"ETCDCTL_ENDPOINTS": ",".join(ENDPOINTS),
               **{f"ETCDCTL_{flag}": os.environ[f"TLS_{name}"]
                  for flag, name in (("CACERT", "CA"), ("CERT", "CERT"), ("KEY", "KEY"))}}
CLIENT = {**ENVIRONMENT}
if "AUTH_USER" in os.environ:
    CLIENT["ETCDCTL_USER"] = f"{os.environ['AUTH_USER']}:{os.environ['AUTH_PASSWORD']}"


def etcdctl(command: str, user: str = "", error: str = "") -> str:
    """Runs a command that must succeed, or fail with the given error."""
    done = subprocess.run([os.environ["ETCDCTL"], *command.split()], capture_output=True, text=True, timeout=SECONDS,
                          env={**ENVIRONMENT, "ETCDCTL_USER": user} if user else CLIENT, check=False)
    assert (done.returncode != 0) == bool(error) and error in done.stderr, f"{command}: {done}"
    return done.stdout


def administer() -> None:
    root = f"root:{password('root')}"
    for command in ("user add reader:secret", "role add readers", "user grant-role reader readers",
                    "role grant-permission readers --prefix read ctl/"):
        etcdctl(command, root)
    assert "[ctl/, ctl0) (prefix ctl/)" in etcdctl("role get readers", root)
    assert etcdctl("user list", root).split() == ["client", "reader", "root"]
    assert etcdctl("get ctl/key", "reader:secret") == "ctl/key\nafter\n"
    etcdctl("put ctl/key other", "reader:secret", error="permission denied")
    etcdctl("get ctl/key", "reader:wrong", error="invalid user ID or password")


def main() -> None:
    lease = etcdctl("lease grant 60").split()[1]
    etcdctl(f"put ctl/key before --lease {lease}")
    # etcdctl's watch requires a leader and ends if it reconnects during an election, so it uses the surviving members.
    survivors = {**CLIENT, "ETCDCTL_ENDPOINTS": ",".join(ENDPOINTS[1:])}
    with Running(survivors, "watch", "ctl/key", "--rev", "1") as watch, Running(CLIENT, "lock", "ctl/lock") as lock:
        assert [watch.line() for _ in range(3)] == ["PUT", "ctl/key", "before"]
        held = lock.line()
        print("ready", flush=True)
        input()
        eventually(lambda: etcdctl("put ctl/probe x"), SECONDS, "a put after the failover")

        etcdctl("put ctl/key after --ignore-lease")
        assert [watch.line() for _ in range(3)] == ["PUT", "ctl/key", "after"]
        assert etcdctl("get --prefix --keys-only ctl/lock/").split() == [held]
    assert "[ctl/key]" in etcdctl(f"lease timetolive --keys {lease}")
    assert len(etcdctl("member list").splitlines()) == 3
    etcdctl("get private", error="permission denied")
    etcdctl("user list", error="permission denied")
    administer()


if __name__ == "__main__":
    main()
