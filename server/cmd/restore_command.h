// `conclave snapshot restore FILE --data-dir FOLDER ...`: a new cluster's member from a saved snapshot. Takes the
// server's flags that say who the member is and with whom, and those of `etcdutl snapshot restore`.
#pragma once

// This one and its neighbour, `status` (status_command.h). All arguments, the program's name and "snapshot" included.
// The exit code.
int snapshot_command(int argc, const char* const* argv);
