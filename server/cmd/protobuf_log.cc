#include "cmd/protobuf_log.h"

#include <google/protobuf/stubs/common.h>

// Protobuf 22 replaced its own logging with Abseil's.
#if GOOGLE_PROTOBUF_VERSION >= 4022000
#include <absl/log/globals.h>
#include <absl/log/initialize.h>
#include <absl/log/log_sink.h>
#include <absl/log/log_sink_registry.h>
#else
#include <google/protobuf/stubs/logging.h>
#endif

#include <atomic>
#include <chrono>
#include <string>
#include <string_view>

#include "base/log.h"
#include "base/world.h"

namespace {

constexpr std::chrono::nanoseconds kPeriod = std::chrono::seconds(30);

// Any thread.
void take(LogLevel level, std::string_view file, int line, const std::string& message) {
  const std::string where = std::string(file) + ":" + std::to_string(line);
  if (level == LogLevel::kFatal) {  // it ends the process
    return log(LogLevel::kFatal, "fatal protobuf error", {{"error", message}, {"where", where}});
  }
  static std::atomic<int64_t> next{0};
  static std::atomic<uint64_t> left_out{0};
  const int64_t now = real_world().clock.monotonic().count();
  int64_t due = next.load();
  if (now < due || !next.compare_exchange_strong(due, now + kPeriod.count())) {
    left_out.fetch_add(1);
    return;
  }
  log(level, "protobuf diagnostic", {{"error", message}, {"where", where}, {"left_out", left_out.exchange(0)}});
}

template <class Level>
LogLevel log_level_of(Level level, Level info, Level fatal) {
  if (level == fatal) return LogLevel::kFatal;
  return level == info ? LogLevel::kInfo : LogLevel::kWarn;
}

}  // namespace

#if GOOGLE_PROTOBUF_VERSION >= 4022000
void log_for_protobuf() {
  struct Sink : absl::LogSink {
    void Send(const absl::LogEntry& entry) override {
      take(log_level_of(entry.log_severity(), absl::LogSeverity::kInfo, absl::LogSeverity::kFatal),
           entry.source_filename(), entry.source_line(), std::string(entry.text_message()));
    }
  };
  static Sink* const sink = new Sink;  // never destroyed: threads may log during exit
  absl::InitializeLog();
  absl::SetStderrThreshold(absl::LogSeverityAtLeast::kInfinity);
  absl::AddLogSink(sink);
}
#else
void log_for_protobuf() {
  namespace pb = google::protobuf;
  pb::SetLogHandler([](pb::LogLevel level, const char* file, int line, const std::string& message) {
    take(log_level_of(level, pb::LOGLEVEL_INFO, pb::LOGLEVEL_FATAL), file, line, message);
  });
}
#endif
