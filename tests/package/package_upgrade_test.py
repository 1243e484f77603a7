"""Upgrades a running installation from the Debian packages of a released version, in a clean root.

    package_upgrade_test.py BUILD_DIRECTORY RELEASED_VERSION
"""
import os
import sys
import tempfile
from pathlib import Path
from unittest.mock import patch

from deb_test import ROOT, build_packages, run
from debian_root import INSTALL, PRELUDE, bootstrap, inside, skip_without_debootstrap

SCENARIO = PRELUDE + r"""
export CONCLAVE_ENDPOINTS=http://localhost:12379
start() {
  setpriv --reuid conclave --regid conclave --clear-groups \
    $(sed -n 's/^ExecStart=//p' /lib/systemd/system/conclave.service) &
  server=$!
  until_true 'conclavectl endpoint health'
}
state() {
  conclavectl get --prefix data/
  conclavectl get data/a --rev 2
  conclavectl get --prefix config/
  conclavectl lease list
  conclavectl user list
  cat /etc/conclave/conclave.yml
  stat -c '%n %U %a' /var/lib/conclave /var/lib/conclave/data /var/backups/conclave
  id conclave
}
sed -i 's/localhost:2379/localhost:12379/; s/^name: .*/name: edited/' /etc/conclave/conclave.yml
systemctl enable conclave
start
conclavectl put data/a first
conclavectl put data/a second
conclavectl put data/leased value --lease "$(conclavectl lease grant 3600 | cut -d ' ' -f 2)"
echo 'workers: 4' >/app.yaml
conclavectl config publish config/orders/ /app.yaml
conclavectl user add app --no-password
until_true 'ls /var/backups/conclave | grep "\.snap$"'
sha256sum /var/backups/conclave/*.snap >/backups
state >/before
conclave --version | grep -F "$RELEASED"

# dpkg asks about an edited file whose packaged version has changed. The option gives its default answer.
apt-get install -qq -o Dpkg::Options::=--force-confdef /new/*.deb
test -z "$(dpkg --audit)"
conclave --version | grep -F "$VERSION"
test "$(dpkg-query -Wf '${Version}\n' conclave-server conclavectl libconclave-dev | uniq)" = "$VERSION"
test -s "/usr/lib/libconclave.so.${RELEASED%.*}"
dpkg --search /usr/lib/libconclave_c.so.1 | grep -F "libconclave${VERSION%.*}:"
kill -0 $server
state | diff /before -

kill $server
wait $server
start
test "$(readlink /proc/$server/exe)" = /usr/bin/conclave
state | diff /before -
conclavectl member list | grep -w edited
conclavectl put data/b new
sha256sum --check /backups
test "$(systemctl is-enabled conclave)" = enabled
test "$(systemctl is-enabled conclave-gateway)" = disabled
"""


def main():
    released = sys.argv[2]
    skip_without_debootstrap(f"long_package_upgrade_{released}")
    old_build = Path(run(ROOT / "scripts/build-release", released, "conclave", "conclavectl", "sdk").strip())
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory)
        bootstrap(root)
        # dpkg-shlibdeps must find Debian's libstdc++ before that of the default compiler.
        with patch.dict(os.environ, LD_LIBRARY_PATH=f"/usr/lib/{run('/usr/bin/gcc', '-print-multiarch').strip()}"):
            build_packages(old_build, root / "old", source=old_build.parent)
        version = run("dpkg-deb", "--field", build_packages(sys.argv[1], root / "new")["conclavectl"], "Version").strip()
        # The scenario has no network, so the new packages' dependencies are downloaded first.
        inside(root, f"{INSTALL} iproute2 systemd /old/*.deb >/dev/null; {INSTALL} --download-only /new/*.deb")
        inside(root, f"RELEASED={released} VERSION={version}{SCENARIO}", "--net")


if __name__ == "__main__":
    main()
