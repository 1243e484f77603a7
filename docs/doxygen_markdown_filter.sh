#!/bin/sh
# Adapts the links of a Markdown page for Doxygen 1.9, which does not know GitHub's heading anchors.
# A link to a section of another page becomes a link to that page, and a link to an SDK header leads to its reference.
# Links within the page, and links to files that the reference does not contain, become plain text.
# shellcheck disable=SC2016  # the backquotes are a code fence
exec sed -E \
  -e '/^ *```/,/^ *```/b' \
  -e 's|(\]\([^):]*\.md)#[^)]*\)|\1)|g' \
  -e 's|\[([^]]*)\]\(#[^)]*\)|\1|g' \
  -e 's:\[([^]]*)\]\(\.\./[^)]*(README|CHANGELOG|CONTRIBUTING|SECURITY|tests/[^)]*)\.md\):\1:g' \
  -e 's|\]\([./]*sdk/[a-z]*/include/([^)]*\.h)\)|](@ref \1)|g' \
  -e 's/\]\(([^): ]*\.(md|png|svg))\)/]:keep:(\1)/g' \
  -e 's|\[([^]]*)\]\([^): ]*\)|\1|g' \
  -e 's|\]:keep:\(|](|g' "$1"
