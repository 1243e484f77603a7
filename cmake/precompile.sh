#!/bin/sh
# Compiler launcher for precompiled headers, which makes them work with ccache.
set -eu
output='' dependencies='' previous=''
for argument; do
  case $previous in
    -o) output=$argument ;;
    -MF) dependencies=$argument ;;
  esac
  previous=$argument
done
case $output in
  *.gch | *.pch) ;;
  *) exec "$@" ;;
esac

# ccache would otherwise derive the cache key from the old file instead of the changed headers, and could return the result
# of another change.
rm -f "$output" "$output.sum"
# Without this, ccache ignores a changed comment, and "#pragma once" then no longer recognizes that header.
CCACHE_DEPEND=1 "$@"

# A precompiled header differs between checkouts and between compilations. ccache therefore identifies it by this checksum
# of its sources (pch_external_checksum).
sed -e '1s/^[^:]*://' -e 's/\\$//' -e 's/\$\$/$/g' "$dependencies" | xargs cat >"$output.sources"
sha256sum <"$output.sources" >"$output.sum"
rm "$output.sources"
