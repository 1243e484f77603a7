"""Input is refused just above the largest write that a server can accept."""
import base64
import contextlib
import json
import unittest

from ctl_harness import TIMEOUT, ClusterTest

MIB = 1 << 20


class InputLimits(ClusterTest):
    flags = ("--max-request-bytes", str(16 * MIB))

    def refused(self, arguments, start, piece):
        """Repeats `piece` until the command stops reading. Returns its error and the whole MiB that it has accepted."""
        process = self.ctl.start(self, *arguments, bufsize=0, pipesize=65536)
        sent = process.stdin.write(start)
        block = piece * (65536 // len(piece))
        with contextlib.suppress(BrokenPipeError):
            while sent < 300 * MIB:
                sent += process.stdin.write(block[(sent - len(start)) % len(block):])  # a signal can cut a write short
        errors = process.communicate(timeout=TIMEOUT)[1].decode()
        self.assertEqual(process.returncode, 3, errors[:200])
        return errors.splitlines()[-1], sent // MIB

    def test_endless_input(self):
        for arguments, start, piece, subject, limit in (
                (["put", "endless"], b"", b"x", "standard input", 16 * MIB),
                (["txn"], b"\nput endless ", b"x", "the transaction", 17 * MIB),
                (["txn"], b"\n", b"put endless " + b"x" * 60_000 + b"\n", "the transaction", 17 * MIB),
                (["import"], b'\n{"key":"endless","value":"', b"x", "the standard input, line 2", 22 * MIB),
                (["user", "add", "endless", "--interactive=false"], b"", b"x", "the password", 4096),
                (["user", "add", "endless", "--new-user-password-file=/dev/stdin"], b"", b"x", "/dev/stdin", 4096)):
            with self.subTest(arguments):
                self.assertEqual(self.refused(arguments, start, piece),
                                 (f"Error: {subject} exceeds the limit of {limit} bytes", limit // MIB))
        self.assertEqual(self.ctl("get", "endless"), "")

    def test_endless_escapes(self):
        for escapes, length in ((rb"\\", 2), (rb"\x01\001\u0001\n", 4)):  # their average length
            self.assertEqual(self.refused(["txn"], b'\nput endless "', escapes),
                             (f"Error: the transaction exceeds the limit of {17 * MIB} bytes", 17 * length))

    def test_the_largest_write_fits_in_every_encoding(self):
        size = 16 * MIB - 1024
        value = "\x01\x01fourteen bytes" * (size // 16)  # with its escapes, longer than either limit
        encoded = base64.b64encode(value.encode()).decode()
        for arguments, text in ((["put", "large"], value),
                                (["txn"], '\nput large "' + r"\x01\001fourteen bytes" * (size // 16) + '"\n\n\n'),
                                (["import"], json.dumps({"key": "large", "value": value})),
                                (["import"], json.dumps({"key": "large", "value_base64": encoded}))):
            self.ctl(*arguments, stdin=text)
            self.assertTrue(self.ctl("get", "large", "--print-value-only") == value + "\n", arguments)
            self.ctl("del", "large")


if __name__ == "__main__":
    unittest.main()
