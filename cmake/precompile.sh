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
trap 'rm -f "$output.start" "$output.sources"' EXIT
touch "$output.start"
# Without this, ccache ignores a changed comment, and "#pragma once" then no longer recognizes that header.
CCACHE_DEPEND=1 "$@"

# A precompiled header differs between checkouts and between compilations. ccache therefore identifies it by this checksum
# of its sources (pch_external_checksum). If a source was edited meanwhile, there is none, and ccache hashes the file itself.
with_sources() { sed -e '1s/^[^:]*://' -e 's/\\$//' -e 's/\$\$/$/g' -e "s/['\"]/\\\\&/g" "$dependencies" | xargs "$@"; }
with_sources cat >"$output.sources"
# shellcheck disable=SC2016  # the inner shell expands these
edited=$(with_sources sh -c 'find "$@" -cnewer "$0"' "$output.start")
[ -n "$edited" ] || sha256sum <"$output.sources" >"$output.sum"
