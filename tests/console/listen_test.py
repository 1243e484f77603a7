"""The console's listening addresses and certificate renewal."""
import unittest

import listen_cases


class Console(listen_cases.ListenCases):
    command, listeners, path = "console", ("--listen",), "/"
    header_bytes_max = 128 << 10


if __name__ == "__main__":
    unittest.main()
