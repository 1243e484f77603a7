#pragma once

#include "member/member.h"
#include "metrics/registry.h"

// Exports the records that `conclavectl backup run` stores in the cluster (docs/internals/format-backups.md), so that
// monitoring notices a job that no longer runs.
void add_backup_job_metrics(metrics::Registry& registry, member::Member& member);
