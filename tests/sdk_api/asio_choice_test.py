"""asio_choice_test.py COMPILER FLAGS...: conclave/asio.h uses the Asio that the program chose, or says how to choose."""
import subprocess
import sys

BOOST = "#include <boost/asio/post.hpp>\n"
STANDALONE = "#define ASIO_DETAIL_CONFIG_HPP\n"  # the include guard that every header of standalone Asio defines
USE_BOOST = "#define CONCLAVE_USE_BOOST_ASIO\n"
USE_STANDALONE = "#define CONCLAVE_USE_STANDALONE_ASIO\n"


def preprocess(before):
    return subprocess.run([*sys.argv[1:], "-E", "-x", "c++", "-"], input=f"{before}#include <conclave/asio.h>\n",
                          capture_output=True, text=True, check=False)


for before in (BOOST, STANDALONE + USE_BOOST):
    done = preprocess(before)
    assert done.returncode == 0 and "namespace net = ::boost::asio;" in done.stdout, before + done.stderr
for before, message in (("", "include exactly one Asio first"), (BOOST + STANDALONE, "include exactly one Asio first"),
                        (USE_BOOST + USE_STANDALONE, "define only one")):
    done = preprocess(before)
    assert done.returncode != 0 and message in done.stderr, before + done.stderr
