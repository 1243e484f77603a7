// What the compares of a transaction read from: the writer of the batch, or a reader for transactions that
// only read.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "mvcc/mvcc.h"

namespace apply {

// Charges what it reads to its budget, and fails as the budget's check() does.
class View {
 public:
  using Head = mvcc::Writer::Head;
  using Visit = std::function<bool(const Head&)>;

  explicit View(mvcc::ReadBudget& budget) : budget_(budget) {}
  virtual ~View() = default;
  Result<mvcc::KeyValuePtr> get(std::string_view key);
  // The latest heads in [key, end) until `visit` returns false. It may call get().
  virtual Status heads(std::string_view key, std::string_view end, const Visit& visit) = 0;

 protected:
  mvcc::ReadBudget& budget() const { return budget_; }

 private:
  virtual Result<mvcc::KeyValuePtr> load(std::string_view key) = 0;

  mvcc::ReadBudget& budget_;
};

class WriterView final : public View {
 public:
  WriterView(mvcc::Writer& writer, mvcc::ReadBudget& budget) : View(budget), writer_(writer) {}
  Status heads(std::string_view key, std::string_view end, const Visit& visit) override;

 private:
  Result<mvcc::KeyValuePtr> load(std::string_view key) override { return writer_.get(key); }

  mvcc::Writer& writer_;
};

class ReaderView final : public View {
 public:
  ReaderView(mvcc::Reader& reader, mvcc::ReadBudget& budget) : View(budget), reader_(reader) {}
  Status heads(std::string_view key, std::string_view end, const Visit& visit) override;

 private:
  Result<mvcc::KeyValuePtr> load(std::string_view key) override { return reader_.get(key, 0); }

  mvcc::Reader& reader_;
};

}  // namespace apply
