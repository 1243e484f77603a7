// The process's logger. spdlog gives sinks, levels and their locking; the two line formats are made here, because its
// own pattern language knows no escaped JSON and no fields.
#include "base/log.h"

#include <spdlog/logger.h>
#include <spdlog/sinks/basic_file_sink.h>
#include <spdlog/sinks/stdout_sinks.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <ctime>
#include <filesystem>
#include <memory>
#include <vector>

#include "base/json_string.h"
#include "base/log_files.h"
#include "base/text.h"
#include "base/thread.h"

namespace {

constexpr std::array<std::string_view, 6> kLevelNames = {"debug", "info", "warn", "error", "panic", "fatal"};
constexpr std::array<spdlog::level::level_enum, 6> kSpdlogLevels = {spdlog::level::debug,    spdlog::level::info,
                                                                    spdlog::level::warn,     spdlog::level::err,
                                                                    spdlog::level::critical, spdlog::level::critical};

// One file of the outputs. Lines that it cannot take go to `fallback`, if that is not null.
class LogFile final : public spdlog::sinks::sink {
 public:
  LogFile(std::string path, spdlog::sink_ptr fallback) : path_(std::move(path)), fallback_(std::move(fallback)) {}

  // After a failure, the previous file stays in use.
  Status open() EXCLUDES(mutex_) {
    try {
      auto file = std::make_unique<spdlog::sinks::basic_file_sink_st>(path_);
      file->set_pattern("%v");
      MutexLock lock(mutex_);
      failing_ = failing_ && file_ != nullptr;  // only a write shows that a full disk has space again
      file_ = std::move(file);
      return {};
    } catch (const spdlog::spdlog_ex& error) {
      return fail(Code::kInvalidArgument, "cannot open log output \"" + path_ + "\": " + error.what());
    }
  }
  // Returns whether the file took the line.
  bool write(const spdlog::details::log_msg& line) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    if (file_ == nullptr) return false;
    try {
      file_->log(line);
      file_->flush();
      failing_ = false;
    } catch (const spdlog::spdlog_ex&) {
      failing_ = true;
    }
    return !failing_;
  }
  bool failing() const { return failing_; }
  // Pipes and devices are not rotated, and opening one can block.
  bool can_reopen() const {
    std::error_code ignored;
    return !std::filesystem::is_other(path_, ignored);
  }

  void log(const spdlog::details::log_msg& line) override {
    if (!write(line) && fallback_ != nullptr) fallback_->log(line);
  }
  void flush() override {}
  void set_pattern(const std::string&) override {}
  void set_formatter(std::unique_ptr<spdlog::formatter>) override {}

 private:
  const std::string path_;
  const spdlog::sink_ptr fallback_;
  std::atomic<bool> failing_{true};
  Mutex mutex_;
  std::unique_ptr<spdlog::sinks::basic_file_sink_st> file_ GUARDED_BY(mutex_);
};

std::vector<std::string> split_outputs(std::string_view rest) {
  std::vector<std::string> outputs = split_at(',', rest);
  std::erase(outputs, "");
  return outputs;
}

struct Logger {
  std::vector<std::shared_ptr<LogFile>> files;
  LogLevel level = LogLevel::kWarn;
  bool json = false;
  spdlog::logger sinks{"conclave", std::make_shared<spdlog::sinks::stderr_sink_mt>()};

  explicit Logger() { pass_lines_through(); }
  void pass_lines_through() {
    sinks.set_level(spdlog::level::trace);  // `level` above decides: panic and fatal share one level of spdlog's
    sinks.set_pattern("%v");
    sinks.flush_on(spdlog::level::trace);  // a crash must not eat the line that explains it
  }
};

Logger& logger() {
  static Logger instance;
  return instance;
}

void append_quoted(std::string& out, std::string_view text) { append_json_string(out, text, JsonStyle::kLog); }

void append_field(std::string& out, const LogField& field) {
  append_quoted(out, field.name);
  out += ':';
  // "nan" and "inf" are numbers to C++ but not to JSON.
  const bool finite = field.text.find_first_of("ni") == std::string::npos;
  if ((field.number && finite) || field.boolean) {
    out += field.text;
  } else {
    append_quoted(out, field.text);
  }
}

std::string timestamp() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const auto micros = std::chrono::duration_cast<std::chrono::microseconds>(now).count();
  const std::time_t seconds = micros / 1'000'000;
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  char text[64];
  const size_t length = std::strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &parts);
  std::snprintf(text + length, sizeof(text) - length, ".%06dZ", static_cast<int>(micros % 1'000'000));
  return text;
}

std::string format(bool json, LogLevel level, std::string_view message, std::initializer_list<LogField> fields) {
  const std::string_view name = kLevelNames[static_cast<size_t>(level)];
  std::string line;
  if (json) {
    line.append("{\"level\":\"").append(name).append("\",\"ts\":\"").append(timestamp()).append("\",\"msg\":");
    append_quoted(line, message);
    for (const LogField& field : fields) {
      line += ',';
      append_field(line, field);
    }
    line += '}';
    return line;
  }
  line.append(timestamp()).append("\t").append(name).append("\t").append(message);
  if (fields.size() > 0) {
    line += "\t{";
    for (const LogField& field : fields) {
      if (&field != fields.begin()) line += ", ";
      append_field(line, field);
    }
    line += '}';
  }
  return line;
}

}  // namespace

bool log_enabled(LogLevel level) { return level >= logger().level; }

void log(LogLevel level, std::string_view message, std::initializer_list<LogField> fields) {
  Logger& current = logger();
  if (level < current.level) return;
  current.sinks.log(kSpdlogLevels[static_cast<size_t>(level)],
                    spdlog::string_view_t(format(current.json, level, message, fields)));
}

std::vector<std::string> log_files(const LogOptions& options) {
  std::vector<std::string> files = split_outputs(options.outputs);
  std::erase_if(files, [](const std::string& output) { return output == "stderr" || output == "stdout"; });
  return files;
}

void reopen_log_files() {
  for (const auto& file : logger().files) {
    if (!file->can_reopen()) continue;
    if (const Status opened = file->open(); !opened) {
      log_error("cannot reopen a log file; the previous one stays in use", {{"error", opened.error().message}});
    }
  }
}

size_t failing_log_files() { return static_cast<size_t>(std::ranges::count_if(logger().files, &LogFile::failing)); }

void retry_log_files() {
  for (const auto& file : logger().files) {
    if (!file->failing()) continue;
    if (file->can_reopen()) (void)file->open();
    const std::string line = format(logger().json, LogLevel::kWarn,
                                    "this log file was not writable; standard error has the missing lines", {});
    (void)file->write(spdlog::details::log_msg({}, spdlog::level::warn, line));
  }
}

Status open_log(const LogOptions& options) { return open_log(options, OnLogFileError::kFail); }

Status open_log(const LogOptions& options, OnLogFileError on_error) {
  const std::vector<std::string> outputs = split_outputs(options.outputs);
  spdlog::sink_ptr fallback;
  if (std::ranges::count(outputs, "stderr") == 0) {
    fallback = std::make_shared<spdlog::sinks::stderr_sink_mt>();
    fallback->set_pattern("%v");
  }
  std::vector<spdlog::sink_ptr> sinks;
  std::vector<std::shared_ptr<LogFile>> files;
  std::vector<std::string> errors;
  for (const std::string& output : outputs) {
    if (output == "stderr") {
      sinks.push_back(std::make_shared<spdlog::sinks::stderr_sink_mt>());
    } else if (output == "stdout") {
      sinks.push_back(std::make_shared<spdlog::sinks::stdout_sink_mt>());
    } else {
      files.push_back(std::make_shared<LogFile>(output, fallback));
      sinks.push_back(files.back());
      if (const Status opened = files.back()->open(); !opened) {
        if (on_error == OnLogFileError::kFail) return opened;
        errors.push_back(opened.error().message);
      }
    }
  }
  if (sinks.empty()) return fail(Code::kInvalidArgument, "no log output given");
  Logger& current = logger();
  current.level = options.level;
  current.json = options.json;
  current.files = std::move(files);
  current.sinks.sinks() = std::move(sinks);
  current.pass_lines_through();
  for (const std::string& error : errors) {
    log_error("cannot open a log file; logging to standard error and retrying", {{"error", error}});
  }
  return {};
}
