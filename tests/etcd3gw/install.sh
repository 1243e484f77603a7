#!/bin/sh
# Installs what a file names into FOLDER unless it is there already: install.sh PYTHON FOLDER REQUIREMENTS
set -eu
python=$1 folder=$2 wanted=$3
inputs=$("$python" --version && cat "$wanted")  # compiled modules fit one Python version
echo "$inputs" | cmp -s - "$folder/installed.txt" && exit 0
rm -rf "$folder"
"$python" -m pip install --quiet --disable-pip-version-check --no-input --root-user-action=ignore --retries 3 --target "$folder" -r "$wanted"
echo "$inputs" >"$folder/installed.txt"
