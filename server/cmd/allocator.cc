// Configures jemalloc, which replaces the C library's allocator. Most buffers of a request are freed by another thread
// than the one that allocated them, which is slow with glibc. MALLOC_CONF in the environment overrides these settings.
#include <jemalloc/jemalloc.h>

// A background thread returns freed memory to the system within a second, also while the member is idle.
const char* malloc_conf = "background_thread:true,max_background_threads:1,dirty_decay_ms:1000,muzzy_decay_ms:0";
