// Recovery advice shared by the messages about corrupt or inconsistent data.
#pragma once

// The data directory may hold the last copy of acknowledged writes, so no message advises deleting it. Replacing files
// with older copies is unsafe, too: the member would forget its votes and acknowledgements. A macro, so that it can be
// joined to string literals.
#define CONCLAVE_RECOVERY_ADVICE                                                                                  \
  "Keep this data directory. If the other members have a quorum, remove this member from the cluster and add it " \
  "again with a new data directory; otherwise restore a snapshot into a new one"
