// Keeps SIGINT and SIGTERM deliverable on SDK threads that run application code, so that processes started from those
// threads do not inherit them blocked.
#pragma once

namespace conclave::inline v1::internal {

// Unblocks both for the calling thread if a ShutdownSignal exists. Without one, the application may be waiting for them
// with sigwait(), which needs them blocked in all threads.
void unblock_shutdown_signals();

}  // namespace conclave::inline v1::internal
