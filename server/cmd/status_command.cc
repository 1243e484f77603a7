#include "cmd/status_command.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>
#include <format>
#include <string>
#include <string_view>

#include "cmd/etcd_files.h"

namespace {

struct StatusCall {
  std::string file;
  StatusWriter writer = find_status_writer("simple");
};

// 20480 as "20 kB", 1234567 as "1.2 MB".
std::string with_unit(uint64_t bytes) {
  constexpr std::array kUnits = {"B", "kB", "MB", "GB", "TB", "PB", "EB"};
  auto amount = static_cast<double>(bytes);
  size_t unit = 0;
  for (; amount >= 1000; amount /= 1000) ++unit;
  if (unit > 0) amount = std::floor(amount * 10 + 0.5) / 10;
  return std::format("{:.{}f} {}", amount, unit > 0 && amount < 10 ? 1 : 0, kUnits[unit]);
}

std::string simple(const member::SnapshotStatus& status) {
  return std::format("{:x}, {}, {}, {}, {}\n", status.hash, status.revision, status.keys, with_unit(status.bytes),
                     status.version);
}

std::string json(const member::SnapshotStatus& status) {
  return std::format("{{\"hash\":{},\"revision\":{},\"totalKey\":{},\"totalSize\":{},\"version\":\"{}\"}}\n",
                     status.hash, status.revision, status.keys, status.bytes, status.version);
}

std::string fields(const member::SnapshotStatus& status) {
  return std::format("\"Hash\" : {}\n\"Revision\" : {}\n\"Keys\" : {}\n\"Size\" : {}\n\"Version\" : {}\n", status.hash,
                     status.revision, status.keys, status.bytes, status.version);
}

std::string table(const member::SnapshotStatus& status) {
  struct Column {
    std::string head;
    std::string value;
  };
  const std::array<Column, 5> columns = {{{"HASH", std::format("{:x}", status.hash)},
                                          {"REVISION", std::to_string(status.revision)},
                                          {"TOTAL KEYS", std::to_string(status.keys)},
                                          {"TOTAL SIZE", with_unit(status.bytes)},
                                          {"VERSION", status.version}}};
  std::string top = "┌", heads = "│", middle = "├", values = "│", bottom = "└";
  for (const Column& column : columns) {
    const bool last = &column == &columns.back();
    const size_t width = std::max(column.head.size(), column.value.size());
    const size_t before = (width - column.head.size()) / 2;
    std::string line;
    for (size_t i = 0; i < width + 2; ++i) line += "─";
    top += line + (last ? "┐\n" : "┬");
    middle += line + (last ? "┤\n" : "┼");
    bottom += line + (last ? "┘\n" : "┴");
    heads += std::string(1 + before, ' ') + column.head + std::string(width - before - column.head.size(), ' ') + " │";
    values += std::string(1 + width - column.value.size(), ' ') + column.value + " │";
  }
  return top + heads + "\n" + middle + values + "\n" + bottom;
}

Result<StatusCall> read_status_call(int argc, const char* const* argv) {
  StatusCall command;
  for (int i = 3; i < argc; ++i) {
    const std::string_view argument = argv[i];
    const std::string_view flag = argument.substr(0, argument.find('='));
    if (flag == "-w" || flag == "--write-out") {
      const bool has_value = flag != argument;
      if (!has_value && i + 1 == argc)
        return fail(Code::kInvalidArgument, "flag needs an argument: " + std::string(flag));
      command.writer = find_status_writer(has_value ? argument.substr(flag.size() + 1) : argv[++i]);
      if (command.writer == nullptr) {
        return fail(Code::kInvalidArgument, "unsupported output format; legal: simple, table, json or fields");
      }
    } else if (argument.starts_with('-')) {
      return fail(Code::kInvalidArgument, "unknown flag: " + std::string(argument));
    } else if (command.file.empty()) {
      command.file = argument;
    } else {
      return fail(Code::kInvalidArgument,
                  "expected one snapshot file, got an extra argument: " + std::string(argument));
    }
  }
  if (command.file.empty()) return fail(Code::kInvalidArgument, "snapshot status requires exactly one argument");
  return command;
}

Result<member::SnapshotStatus> read_status(Disk& disk, const std::string& path) {
  TRY_ASSIGN(const auto converter, open_etcd_snapshot(disk, path, member::SavedHash::kIfThere));
  if (!converter) return member::read_saved_status(disk, path);
  const etcd_snapshot::Summary& summary = converter->summary();
  for (const std::string& warning : summary.warnings) std::fprintf(stderr, "conclave: warning: %s\n", warning.c_str());
  return member::SnapshotStatus{.hash = summary.hash,
                                .revision = converter->manifest().revision,
                                .keys = summary.keys,
                                .bytes = summary.bytes,
                                .version = summary.storage_version};
}

Status show_status(Disk& disk, int argc, const char* const* argv) {
  TRY_ASSIGN(const StatusCall command, read_status_call(argc, argv));
  TRY_ASSIGN(const member::SnapshotStatus status, read_status(disk, command.file));
  std::fputs(command.writer(status).c_str(), stdout);
  return {};
}

}  // namespace

StatusWriter find_status_writer(std::string_view format) {
  if (format == "simple") return simple;
  if (format == "table") return table;
  if (format == "json") return json;
  return format == "fields" ? fields : nullptr;
}

int status_command(Disk& disk, int argc, const char* const* argv) {
  const Status shown = show_status(disk, argc, argv);
  if (!shown) std::fprintf(stderr, "conclave: %s\n", shown.error().message.c_str());
  return shown ? 0 : 1;
}
