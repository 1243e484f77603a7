#!/bin/sh
# Checks that clang-format would change no source file. `make format` fixes them.
set -eu
cd "$(dirname "$0")/.."
files=$(mktemp)
trap 'rm -f "$files"' EXIT
find base server sdk conclavectl samples bench tests -name '*.cc' -o -name '*.h' -o -name '*.c' >"$files"
[ -s "$files" ] || { echo "no sources found" >&2; exit 1; }
# Outputs are compared because clang-format 14 finds fault with a namespace comment and then writes the very same one.
# Starting clang-format is slow, so a batch is checked file by file only if its output differs as a whole.
check='format=${CLANG_FORMAT:-clang-format}
[ "$("$format" "$@" | sha256sum)" != "$(cat "$@" | sha256sum)" ] || exit 0
for file; do
  "$format" "$file" | cmp -s - "$file" || { echo "$file: not as clang-format writes it (make format)"; bad=1; }
done
exit ${bad:-0}'
xargs -P "$(nproc)" -n 20 sh -c "$check" check <"$files" || exit 1
echo "$(wc -l <"$files") files are formatted"
