#!/bin/sh
# Compiler launcher that deletes a precompiled header before it is rebuilt. ccache would otherwise derive the cache key
# from the old file instead of the changed headers, and could return the result of another change.
for argument; do
  case $argument in *.gch) rm -f "$argument" ;; esac
done
# Without this, ccache ignores a changed comment, and "#pragma once" then no longer recognizes that header.
export CCACHE_DEPEND=1
exec "$@"
