"""asio_options_test.py COMPILER FLAGS...: a GCC that miscompiles options in co_await is refused."""
import re
import subprocess
import sys

done = subprocess.run([*sys.argv[1:], "-w", "-U__clang__", "-U__GNUC__", "-D__GNUC__=12", "-E", "-x", "c++", "-"],
                      input="#include <conclave/asio.h>\n", capture_output=True, text=True, check=False)
assert done.returncode != 0 and "requires GCC 16" in re.search(r"error: .*", done.stderr)[0], done.stderr
