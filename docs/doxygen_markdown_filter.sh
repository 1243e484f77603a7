#!/bin/sh
# Adapts the links of a Markdown page for Doxygen 1.9, which does not know GitHub's heading anchors.
# A link to a section of another page becomes a link to that page. Links within the page, and links to the
# Markdown files outside docs/, become plain text.
exec sed -E \
  -e 's|(\]\([^):]*\.md)#[^)]*\)|\1)|g' \
  -e 's|\[([^]]*)\]\(#[^)]*\)|\1|g' \
  -e 's:\[([^]]*)\]\(\.\./[^)]*(README|CHANGELOG|CONTRIBUTING|SECURITY|tests/[^)]*)\.md\):\1:g' "$1"
