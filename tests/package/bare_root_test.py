"""Runs the release archive in minimal Debian 12 and 13 roots: bare_root_test.py BUILD_DIRECTORY.

The tutorial runs with nothing installed. TLS must then find the system's CAs wherever a distribution keeps them.
"""
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import urllib.request
from contextlib import contextmanager
from pathlib import Path

from archives import IS_RELEASE_HOST, NATIVE, release, unpack, write_script
from certificates import Authority
from cluster import eventually
from deb_test import ROOT, run
from debian_root import INSTALL, bootstrap, inside, skip_without_debootstrap
from ports import reserve_port
from server import Server


def install(archive, root, wrappers):
    """Links the programs into the root's PATH, and writes commands that run them and Bash there."""
    unpack(archive, root / "opt/conclave")
    for program in ("conclave", "conclavectl"):
        (root / "usr/local/bin" / program).symlink_to(f"/opt/conclave/bin/{program}")
    # The paths of files below the root are valid inside it too.
    alias = root / root.relative_to("/")
    alias.parent.mkdir(parents=True, exist_ok=True)
    alias.symlink_to("/")
    enter = shlex.join([shutil.which("unshare"), f"--mount-proc={root}/proc", shutil.which("chroot"), str(root)])
    # Variables such as SSL_CERT_FILE would hide where the programs look by themselves.
    variables = 'PATH=/usr/local/bin:/usr/bin ${CONCLAVE_ENDPOINTS:+"CONCLAVE_ENDPOINTS=$CONCLAVE_ENDPOINTS"}'
    for program in ("bash", "conclave", "conclavectl"):
        write_script(wrappers / program, f'{enter} /usr/bin/env -i -C "$PWD" {variables} {program}')


@contextmanager
def background(*command):
    with subprocess.Popen(command) as process:
        try:
            yield
        finally:
            process.kill()


def check_trust(wrappers, authority, trusted):
    """The client, the health check and the server each verify a certificate without being given its CA."""
    cert, key = authority.member

    def ctl(server, *arguments):
        return [wrappers / "conclavectl", "--endpoints", f"https://127.0.0.1:{server.port}", *arguments]

    def tls_server(*flags):
        server = Server(wrappers / "conclave", ["--cert-file", cert, "--key-file", key, "--peer-cert-file", cert,
                                                "--peer-key-file", key, *flags])
        server.scheme, server.tls = "https", authority.context(authority.anonymous)
        return server

    with tls_server() as server:
        done = subprocess.run(ctl(server, "put", "a", "1"), capture_output=True, text=True, check=False)
        assert done.stdout == "OK\n" if trusted else "certificate" in done.stderr, done
        known = ("--cacert", authority.cert)
        with background(*ctl(server, *known, "service", "register", "web", "127.0.0.1:1", "--check",
                             f"https://127.0.0.1:{server.port}/health")):
            eventually(lambda: ("passing" if trusted else "SSL") in run(*ctl(server, *known, "get", "--prefix", "/")),
                       30, "the result of the health check")
        port = reserve_port()
        with background(*ctl(server, *known, "console", "--listen", f"127.0.0.1:{port}",
                             "--tls-cert", cert, "--tls-key", key)):
            url = f"https://127.0.0.1:{port}/assets/licenses.txt"
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                                 urllib.request.HTTPSHandler(context=server.tls))
            eventually(lambda: b"preact" in opener.open(url, timeout=5).read(), 30, "the console serves its files")
    if trusted:
        with tls_server("--client-cert-auth") as server:
            assert server.is_healthy()


def check_tls(root, wrappers):
    authority = Authority(tempfile.mkdtemp())
    assert not (root / "usr/lib/ssl").exists() and not (root / "etc/ssl").exists()
    check_trust(wrappers, authority, trusted=False)
    # Other distributions have no /usr/lib/ssl, and either a bundle or a directory of hashes.
    (root / "etc/ssl/certs").mkdir(parents=True)
    subject_hash = run("openssl", "x509", "-hash", "-noout", "-in", authority.cert).strip()
    for name in ("ca-certificates.crt", f"{subject_hash}.0"):
        shutil.copy(authority.cert, root / "etc/ssl/certs" / name)
        check_trust(wrappers, authority, trusted=True)
        (root / "etc/ssl/certs" / name).unlink()
    # The bundled OpenSSL now also reads the configuration of the system's, which may be newer.
    inside(root, f"{INSTALL} ca-certificates >/dev/null; test -f /usr/lib/ssl/openssl.cnf; "
                 f"cp {shlex.quote(authority.cert)} /usr/local/share/ca-certificates; update-ca-certificates")
    check_trust(wrappers, authority, trusted=True)


def main():
    skip_without_debootstrap("long_bare_root")
    if not IS_RELEASE_HOST:
        print("SKIPPED: long_bare_root: needs Debian 12, on which releases are built")
        sys.exit(77)
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory).resolve()
        archive, _ = release("--only", NATIVE, "--build", sys.argv[1], work / "release")
        for suite in ("bookworm", "trixie"):
            root, wrappers = work / suite, work / f"{suite}-commands"
            bootstrap(root, suite)
            install(archive, root, wrappers)
            tempfile.tempdir = str(root / "tmp")
            os.chdir(root)
            subprocess.run(["env", f"TMPDIR={tempfile.tempdir}", sys.executable, "-B",
                            ROOT / "tests/package/tutorial_test.py", wrappers], check=True)
            check_tls(root, wrappers)
            print(f"{suite}: ok", flush=True)


if __name__ == "__main__":
    main()
