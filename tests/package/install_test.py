"""Installs the Debian packages in a clean root, runs the server as its unit would, and builds and runs the README's
program there. Needs root, debootstrap, micromamba and the machine's package mirror.

    install_test.py BUILD_DIRECTORY
"""
import re
import shutil
import sys
import tempfile
from pathlib import Path

from deb_test import ROOT, build_packages
from debian_root import INSTALL, PRELUDE, bootstrap, inside, skip_without_debootstrap

# Runs in its own network and process namespaces, so it can use the default ports and leaves nothing running.
SCENARIO = PRELUDE + r"""
systemd-analyze verify conclave.service conclave-gateway.service conclave-backup.service conclave-backup.timer
test "$(systemctl is-enabled conclave-backup.timer)" = disabled
systemd-analyze security --offline=true --threshold=20 conclave.service | tail -n 1
man conclave | grep -q -- --data-dir
man conclavectl | grep -q doctor
runuser -u conclave -- $(sed -n 's/^ExecStart=//p' /lib/systemd/system/conclave.service) &
until_true 'conclavectl endpoint health'

cd /orders
PATH=/usr/local/bin:$PATH
g++ -std=c++20 main.cc -o with_pkg_config $(pkg-config --cflags --libs conclave)
cmake -S . -B build >/dev/null
cmake --build build >/dev/null
for program in ./with_pkg_config build/orders; do
  conclavectl del config/orders/workers
  $program >output &
  until_true 'grep "locked, fencing token" output'
  until_true 'conclavectl service show orders | grep 127.0.0.1:8080'
  conclavectl locks locks/ | grep -w $!
  conclavectl put config/orders/workers 16
  until_true 'grep "workers: 16" output'
  kill $!
  wait $!
done
until_true 'ls /var/backups/conclave | grep .'
conclavectl doctor

dpkg --purge conclave-server
test -s /var/lib/conclave/data/CURRENT
"""


def block(page, language):
    return re.search(f"```{language}\n(.*?)```", (ROOT / page).read_text(), re.DOTALL)[1]


def main():
    skip_without_debootstrap("long_install")
    if not (micromamba := shutil.which("micromamba")):
        print("SKIPPED: long_install: needs micromamba")
        sys.exit(77)
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory)
        bootstrap(root)
        debs = [f"/packages/{deb.name}" for deb in build_packages(sys.argv[1], root / "packages").values()]
        (root / "orders").mkdir()
        (root / "orders/main.cc").write_text(block("README.md", "cpp"))
        (root / "orders/CMakeLists.txt").write_text(block("docs/operate/install.md", "cmake"))

        # The packages come first, so that the tools cannot hide a missing dependency.
        inside(root, f"{INSTALL} {' '.join(debs)} >/dev/null; conclave --version; conclavectl --help >/dev/null")
        inside(root, "ldd -r /usr/lib/libconclave*.so >/listing 2>&1; ! grep -E 'not found|undefined' /listing")
        inside(root, f"{INSTALL} binutils ca-certificates iproute2 libc6-dev make man-db pkg-config systemd >/dev/null")
        shutil.copy("/etc/ssl/certs/ca-certificates.crt", root / "etc/ssl/certs")  # for a mirror with its own CA
        for program in (micromamba, ROOT / "docker/install-toolchain"):
            shutil.copy(program, root / "usr/sbin")
        inside(root, "install-toolchain")
        inside(root, SCENARIO, "--net")


if __name__ == "__main__":
    main()
