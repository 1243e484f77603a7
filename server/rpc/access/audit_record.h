// One line of the audit log (docs/operate/security.md). Made only from an AccessPlan, which holds no values or
// credentials.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "rpc/access/access_rules.h"

namespace rpc {

struct AuditRecord {
  std::string_view user;
  std::string_view address;
  std::string_view method;
  const AccessPlan& plan;
  const Status& result;
  int64_t revision = 0;  // of the store after the call; 0 if the response has none
};

std::string format_audit_record(const AuditRecord& record, std::chrono::nanoseconds wall_time);
std::string format_audit_gap(uint64_t records_lost, std::chrono::nanoseconds wall_time);

}  // namespace rpc
