// All of the C interface. types.h has its conventions.
#ifndef CONCLAVE_C_CONCLAVE_H
#define CONCLAVE_C_CONCLAVE_H

#include "conclave_c/barrier.h"
#include "conclave_c/claim.h"
#include "conclave_c/client.h"
#include "conclave_c/config.h"
#include "conclave_c/contender.h"
#include "conclave_c/counter.h"
#include "conclave_c/defaults.h"
#include "conclave_c/discovery.h"
#include "conclave_c/election.h"
#include "conclave_c/kv.h"
#include "conclave_c/lease.h"
#include "conclave_c/multi_mutex.h"
#include "conclave_c/mutex.h"
#include "conclave_c/nonblocking.h"
#include "conclave_c/queue.h"
#include "conclave_c/registry.h"
#include "conclave_c/semaphore.h"
#include "conclave_c/session.h"
#include "conclave_c/shared_mutex.h"
#include "conclave_c/txn.h"
#include "conclave_c/types.h"
#include "conclave_c/watch.h"

#endif
