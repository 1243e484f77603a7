// The process's logger. spdlog writes the files; the two line formats are made here, because its
// own pattern language knows no escaped JSON and no fields.
#include "base/log.h"

#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/basic_file_sink.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <format>
#include <memory>
#include <vector>

#include "base/json_string.h"
#include "base/log_files.h"
#include "base/log_queue.h"
#include "base/text.h"
#include "base/thread.h"

namespace {

constexpr std::array<std::string_view, 6> kLevelNames = {"debug", "info", "warn", "error", "panic", "fatal"};

// Returns a line in the configured format, with its newline.
std::string log_line(LogLevel level, std::string_view message, std::initializer_list<LogField> fields);

std::string log_gap_line(uint64_t lost) {
  return log_line(LogLevel::kWarn, "log lines were lost because the output was blocked or failing",
                  {{"lines_lost", lost}});
}

// One file of the outputs. With `falls_back`, lines that it cannot take go to standard error.
class LogFile {
 public:
  LogFile(std::string path, bool falls_back) : path_(std::move(path)), falls_back_(falls_back) {}

  // After a failure, the previous file stays in use.
  Status open() EXCLUDES(mutex_) {
    try {
      auto file = std::make_shared<spdlog::sinks::basic_file_sink_mt>(path_);
      file->set_formatter(std::make_unique<spdlog::pattern_formatter>("%v", spdlog::pattern_time_type::utc, ""));
      MutexLock lock(mutex_);
      failing_ = failing_ && file_ != nullptr;  // only a write shows that a full disk has space again
      file_ = std::move(file);
      return {};
    } catch (const spdlog::spdlog_ex& error) {
      return fail(Code::kInvalidArgument, "cannot open log output \"" + path_ + "\": " + error.what());
    }
  }
  // Returns whether the file took the line.
  bool write(std::string_view line) EXCLUDES(mutex_) {
    std::shared_ptr<spdlog::sinks::sink> file;
    {
      MutexLock lock(mutex_);  // not held during the write, which can block
      file = file_;
    }
    if (file == nullptr) return false;
    try {
      file->log(spdlog::details::log_msg({}, spdlog::level::info, {line.data(), line.size()}));
      file->flush();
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

  void log(std::string_view line) const { writer_(line); }
  void retry() const { writer_({}); }
  void queue() { writer_ = open_log_queue(writer_, log_gap_line); }

 private:
  // An empty line requests a retry, which can block like any write.
  bool deliver(std::string_view line) {
    if (!line.empty()) {
      if (!write(line) && falls_back_) write_stderr(line);
    } else if (failing()) {
      if (can_reopen()) (void)open();
      write(log_line(LogLevel::kWarn, "this log file was not writable; standard error has the missing lines", {}));
    }
    return true;
  }

  const std::string path_;
  const bool falls_back_;
  LogWriter writer_ = [this](std::string_view line) { return deliver(line); };
  std::atomic<bool> failing_{true};
  Mutex mutex_;
  std::shared_ptr<spdlog::sinks::sink> file_ GUARDED_BY(mutex_);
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
  bool to_stderr = true;
  LogWriter to_stdout;  // may be null
};

Logger& logger() {
  static Logger* const instance = new Logger;  // never destroyed: the queues' threads use it during exit
  return *instance;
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
  return std::format("{:%FT%TZ}", std::chrono::floor<std::chrono::microseconds>(std::chrono::system_clock::now()));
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

std::string log_line(LogLevel level, std::string_view message, std::initializer_list<LogField> fields) {
  return format(logger().json, level, message, fields) + '\n';
}

}  // namespace

bool log_enabled(LogLevel level) { return level >= logger().level; }

void log(LogLevel level, std::string_view message, std::initializer_list<LogField> fields) {
  Logger& current = logger();
  if (level < current.level) return;
  const std::string line = log_line(level, message, fields);
  if (current.to_stderr) write_stderr(line);
  if (current.to_stdout) current.to_stdout(line);
  for (const auto& file : current.files) file->log(line);
  if (level >= LogLevel::kPanic) flush_log_queues();
}

void queue_log_outputs() {
  Logger& current = logger();
  queue_stderr(log_gap_line);
  if (current.to_stdout) current.to_stdout = open_log_queue(current.to_stdout, log_gap_line);
  for (const auto& file : current.files) file->queue();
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
    if (file->failing()) file->retry();
  }
}

Status open_log(const LogOptions& options) { return open_log(options, OnLogFileError::kFail); }

Status open_log(const LogOptions& options, OnLogFileError on_error) {
  const std::vector<std::string> outputs = split_outputs(options.outputs);
  if (outputs.empty()) return fail(Code::kInvalidArgument, "no log output given");
  const bool to_stderr = std::ranges::count(outputs, "stderr") > 0;
  std::vector<std::shared_ptr<LogFile>> files;
  std::vector<std::string> errors;
  for (const std::string& path : log_files(options)) {
    files.push_back(std::make_shared<LogFile>(path, !to_stderr));
    if (const Status opened = files.back()->open(); !opened) {
      if (on_error == OnLogFileError::kFail) return opened;
      errors.push_back(opened.error().message);
    }
  }
  Logger& current = logger();
  current.level = options.level;
  current.json = options.json;
  current.files = std::move(files);
  current.to_stderr = to_stderr;
  current.to_stdout = std::ranges::count(outputs, "stdout") > 0 ? descriptor_writer(STDOUT_FILENO) : nullptr;
  for (const std::string& error : errors) {
    log_error("cannot open a log file; logging to standard error and retrying", {{"error", error}});
  }
  return {};
}
