// fork() for tests whose child allocates memory while the parent has other threads.
#pragma once

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <optional>
#include <string>

#include "support/test_wait.h"

// Defined only in programs that are linked with AddressSanitizer.
extern "C" [[gnu::weak]] void __asan_init();  // NOLINT(bugprone-reserved-identifier,readability-identifier-naming)

namespace conclave::testing {

// The context switch counts of all other threads, or nullopt unless all of them are asleep.
inline std::optional<std::string> idle_thread_counters() {
  std::string counters;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    if (task.path().filename() == std::to_string(::gettid())) continue;
    std::ifstream status(task.path() / "status");
    bool asleep = false;
    for (std::string line; std::getline(status, line);) {
      asleep = asleep || line.starts_with("State:\tS");
      if (line.find("ctxt_switches") != std::string::npos) counters += line;
    }
    if (!asleep) return std::nullopt;
  }
  return counters;
}

// Unlike glibc, clang 14's AddressSanitizer does not lock its allocator during fork(), so a child hangs if another
// thread was allocating. Under ASan, the child therefore starts only if all other threads slept through the fork.
// Other builds fork at an arbitrary moment. Returns like fork().
inline pid_t fork_safely() {
  if (__asan_init == nullptr) return ::fork();
  pid_t child = -1;
  eventually([&child] {
    const auto before = idle_thread_counters();
    if (!before) return false;
    child = ::fork();
    if (child == 0) ::raise(SIGSTOP);
    if (child <= 0) return true;
    const bool idle = idle_thread_counters() == before;
    ::waitpid(child, nullptr, WUNTRACED);
    ::kill(child, idle ? SIGCONT : SIGKILL);
    if (idle) return true;
    ::waitpid(child, nullptr, 0);
    child = -1;
    return false;
  });
  return child;
}

}  // namespace conclave::testing
