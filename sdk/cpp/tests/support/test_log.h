// Counts the log lines of a client that contain a given text.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "conclave/client.h"

namespace conclave::testing {

class LogCounter {
 public:
  explicit LogCounter(std::string text) : text_(std::move(text)) {}

  std::function<void(const LogLine&)> sink() const {
    return [text = text_, count = count_](const LogLine& line) {
      if (line.text.find(text) != std::string::npos) ++*count;
    };
  }
  int count() const { return *count_; }

 private:
  const std::string text_;
  const std::shared_ptr<std::atomic<int>> count_ = std::make_shared<std::atomic<int>>(0);
};

}  // namespace conclave::testing
