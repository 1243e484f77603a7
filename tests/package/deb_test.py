"""Builds the Debian packages from a finished build, and checks their contents, metadata, manual and default settings.

    deb_test.py BUILD_DIRECTORY
"""
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from archives import check_gcc_notice, library_path, loaded_libraries
from server import Server

ROOT = Path(__file__).resolve().parents[2]
PRIVATE = "conclave-gcc-runtime/usr/lib/conclave"


def run(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def build_packages(build, directory, source=ROOT):
    """Returns the files by package name, with the SDK's runtime package as "runtime"."""
    debs = map(Path, run(source / "scripts/package", build, directory).splitlines())
    return {re.sub(r"^libconclave[\d.]+$", "runtime", deb.name.split("_")[0]): deb for deb in debs}


def check_contents(packages, work):
    expected = {
        "conclave-server": ["usr/bin/conclave", "etc/conclave/conclave.yml", "**/systemd/system/conclave.service",
                            "usr/share/man/man1/conclave.1.gz", "usr/share/doc/conclave-server/docs/reference/ctl.md",
                            "usr/share/doc/conclave-server/CHANGELOG.md"],
        "conclavectl": ["usr/bin/conclavectl", "usr/share/man/man1/conclavectl.1.gz",
                        "usr/share/bash-completion/completions/conclavectl", "usr/share/zsh/*/_conclavectl",
                        "usr/share/fish/*/conclavectl.fish", "**/systemd/system/conclave-gateway.service",
                        "etc/default/conclave-gateway", "etc/default/conclave-backup",
                        "**/systemd/system/conclave-backup.service", "**/systemd/system/conclave-backup.timer"],
        "runtime": ["usr/lib/libconclave.so.0.*", "usr/lib/libconclave_c.so.1"],
        "libconclave-dev": ["usr/include/conclave/conclave.h", "usr/include/conclave_c/conclave.h",
                            "usr/lib/libconclave_sdk.a", "usr/lib/cmake/conclave/conclave-config.cmake",
                            "usr/lib/pkgconfig/conclave.pc"],
        "conclave-gcc-runtime": ["usr/lib/conclave/libstdc++.so.6", "usr/lib/conclave/libgcc_s.so.1"],
    }
    assert packages.keys() == expected.keys(), packages
    for name, patterns in expected.items():
        run("dpkg-deb", "--raw-extract", packages[name], work / name)
        for pattern in patterns:
            assert any(file.stat().st_size for file in (work / name).glob(pattern)), f"{name} lacks {pattern}"
        owners = {line.split()[1] for line in run("dpkg-deb", "--contents", packages[name]).splitlines()}
        assert owners == {"root/root"}, owners
    for package, program, word in (("conclave-server", "conclave", "backup"), ("conclavectl", "conclavectl", "doctor")):
        assert word in run("zcat", work / package / f"usr/share/man/man1/{program}.1.gz")


def check_metadata(packages, work):
    def depends(name):
        return run("dpkg-deb", "--field", packages[name], "Depends")

    assert "libsqlite3" in depends("conclave-server") and "libssl" in depends("runtime") and "libyaml" in depends("runtime")
    assert packages["runtime"].name.split("_")[0] + " (= " in depends("libconclave-dev")
    runtimes = {packages["runtime"].name.split("_")[0],
                *run("dpkg-deb", "--field", packages["runtime"], "Replaces").strip().split(", ")}
    for abi in re.findall(r"(?m)^(\d+\.\d+)\.", (ROOT / "scripts/releases.txt").read_text()):
        assert f"libconclave{abi}" in runtimes, f"an upgrade from {abi} would fail"
    control = work / "conclave-server/DEBIAN"
    assert (control / "conffiles").read_text().split() == ["/etc/conclave/conclave.yml"]
    assert "deb-systemd-invoke" not in (control / "postinst").read_text(), "an upgrade would restart the member"
    assert "deb-systemd-invoke stop" in (control / "prerm").read_text()
    assert "libldns" in depends("conclavectl") and "libpugixml" in depends("conclavectl")
    setup = (work / "conclavectl/DEBIAN/postinst").read_text()
    for unit in ("conclave-gateway.service", "conclave-backup.timer"):
        assert f"debian-installed '{unit}'" in setup, f"a first installation would enable {unit}"
    assert "conclave-backup.service" not in setup, "an upgrade would interrupt a backup"
    assert "/etc/default/conclave-backup" in (work / "conclavectl/DEBIAN/conffiles").read_text().split()
    assert (work / "conclavectl/etc/default/conclave-backup").stat().st_mode & 0o777 == 0o600


def check_libraries(packages, work):
    """The programs and libraries need nothing but the private libraries and Debian's."""
    private = set((work / PRIVATE).iterdir())
    for name, pattern in (("conclave-server", "usr/bin/*"), ("conclavectl", "usr/bin/*"), ("runtime", "usr/lib/*.so.*")):
        assert "conclave-gcc-runtime (>= " in run("dpkg-deb", "--field", packages[name], "Depends")
        for file in (work / name).glob(pattern):
            assert library_path(file) == "/usr/lib/conclave", file
            if file.name.startswith("libconclave_c."):  # also loads into a program that has Debian's libstdc++ and libgcc
                assert not re.search(r"libstdc\+\+|GCC_1[3-9]", run("objdump", "--private-headers", file)), file
            else:
                assert private < loaded_libraries(file, work / PRIVATE), file
    assert not any(map(library_path, private))
    assert not (work / "conclave-gcc-runtime/DEBIAN/shlibs").exists(), "other packages could depend on it"
    check_gcc_notice(run("zcat", work / "conclave-gcc-runtime/usr/share/doc/conclave-gcc-runtime/THIRD-PARTY-NOTICES.gz"))


def check_manual(work):
    installed = work / "conclave-server/usr/share/doc/conclave-server"
    run(sys.executable, "-B", ROOT / "tests/checks/links.py", installed)
    for page in (ROOT / "docs").rglob("*.md"):
        assert (installed / page.relative_to(ROOT)).read_text() == page.read_text(), page


def check_backup_service(package, port, location):
    """Runs the unit's command with nothing but the variables of its settings file."""
    (unit,) = (file.read_text() for file in package.glob("**/conclave-backup.service"))
    program, *arguments = re.search(r"ExecStart=/(.+)", unit)[1].split()
    command = [package / program, *arguments]
    settings = (package / re.search(r"EnvironmentFile=/(.+)", unit)[1]).read_text()
    usage = run(*command, "--help")
    for name in re.findall(r"(?m)^#?(CONCLAVE_BACKUP_\w+)=", settings):
        assert name in usage, name
    variables = dict(re.findall(r"(?m)^(\w+)=(.*)", settings)) | {"CONCLAVE_ENDPOINTS": f"127.0.0.1:{port}"}
    variables["LD_LIBRARY_PATH"] = package.parent / PRIVATE
    unedited = subprocess.run(command, env=variables, capture_output=True, text=True, timeout=60, check=False)
    assert unedited.returncode != 0 and "location" in unedited.stderr, unedited
    location.mkdir()
    subprocess.run(command, env=variables | {"CONCLAVE_BACKUP_LOCATION": location}, timeout=60, check=True)
    assert len(list(location.glob("*/*.snap"))) == 1


def check_default_settings(work):
    """Runs the packaged programs with the packaged settings, moved to other paths and ports."""
    os.environ["LD_LIBRARY_PATH"] = str(work / PRIVATE)
    server = Server(work / "conclave-server/usr/bin/conclave", folder=work)
    settings = (work / "conclave-server/etc/conclave/conclave.yml").read_text()
    settings = settings.replace("/var/", f"{work}/").replace("localhost:2379", f"127.0.0.1:{server.port}")
    (work / "conclave.yml").write_text(f"{settings}listen-peer-urls: http://127.0.0.1:{server.peer_port}\n")
    server.command = lambda: [server.program, "--config-file", work / "conclave.yml"]
    with server:
        ctl = [work / "conclavectl/usr/bin/conclavectl", "--endpoints", f"127.0.0.1:{server.port}"]
        assert run(*ctl, "put", "a", "1") == "OK\n"
        assert run(*ctl, "get", "a") == "a\n1\n"
        check_backup_service(work / "conclavectl", server.port, work / "location")
    assert (work / "lib/conclave/data/CURRENT").exists() and (work / "backups/conclave").is_dir()


def main():
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory)
        unrelated = work / "my-conclave-settings.deb"
        unrelated.touch()
        packages = build_packages(sys.argv[1], work)
        assert unrelated.exists()
        check_contents(packages, work)
        check_metadata(packages, work)
        check_libraries(packages, work)
        check_manual(work)
        check_default_settings(work)
        subprocess.run(["nice", "lintian", "--allow-root", "--fail-on", "error", *packages.values()], check=True)


if __name__ == "__main__":
    main()
