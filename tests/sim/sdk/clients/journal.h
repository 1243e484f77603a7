// Collects the violations and coverage of a run, and prints its events if CONCLAVE_SIM_TRACE is set.
#pragma once

#include <cstdio>
#include <cstdlib>
#include <string>

#include "sim/sdk/clients/report.h"
#include "sim/sdk/members.h"

namespace sim::sdk {

class Journal {
 public:
  explicit Journal(Members& members) : members_(members) {}

  bool tracing() const { return tracing_; }
  void note(const std::string& text) const {
    if (tracing_) std::printf("%10.6f %s\n", std::chrono::duration<double>(members_.now()).count(), text.c_str());
  }
  void count(const std::string& situation) { ++report.coverage[situation]; }
  void violation(const std::string& text) {
    note("VIOLATION: " + text);
    if (!failed()) report.violation = text;
  }
  bool failed() const { return !report.violation.empty(); }

  Report report;

 private:
  Members& members_;
  const bool tracing_ = std::getenv("CONCLAVE_SIM_TRACE") != nullptr;
};

}  // namespace sim::sdk
