#!/bin/sh
# Installs the package and the tests' requirements into a virtual environment.
#   install.sh PYTHON ENVIRONMENT DIRECTORY   from the wheel in that directory
#   install.sh PYTHON ENVIRONMENT --git       from the git URL of this checkout's HEAD, compiling the SDK
set -eu
python=$1 environment=$2 source=$3
here=$(cd "$(dirname "$0")" && pwd)
install() { "$environment/bin/python" -m pip install --quiet --disable-pip-version-check --no-input --no-compile "$@"; }

if ! cmp -s "$here/requirements.txt" "$environment/requirements.txt"; then
  "$python" -m venv --clear "$environment"
  install -r "$here/requirements.txt"
  cp "$here/requirements.txt" "$environment"
fi
"$environment/bin/python" -m pip uninstall --quiet --yes conclave-sdk
if [ "$source" = --git ]; then
  install --no-cache-dir "git+file://$(cd "$here/../../.." && pwd)#subdirectory=sdk/python"
else
  install "$source"/*.whl
fi
