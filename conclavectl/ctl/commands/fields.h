// Output for -w fields, in etcdctl's form: one line of "Name" : value for each field.
#pragma once

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/txn.h"
#include "ctl/cli/context.h"

namespace ctl {

// Each call prints at once.
class FieldPrinter {
 public:
  explicit FieldPrinter(const Context& context) : hex_(context.hex()) {}

  FieldPrinter& plain(std::string_view name, std::string_view value);
  FieldPrinter& integer(std::string_view name, std::integral auto value) { return plain(name, std::to_string(value)); }
  FieldPrinter& flag(std::string_view name, bool value);
  FieldPrinter& text(std::string_view name, std::string_view bytes);                   // quoted
  FieldPrinter& each(std::string_view name, const std::vector<std::string>& texts);    // one line each
  FieldPrinter& joined(std::string_view name, const std::vector<std::string>& texts);  // on one line
  FieldPrinter& id(std::string_view name, std::uint64_t value);
  FieldPrinter& lease(std::string_view name, conclave::LeaseId value);
  FieldPrinter& header(const conclave::ResponseHeader& value = Context::header());
  FieldPrinter& key_value(const conclave::KeyValue& kv, const std::string& prefix = {});
  FieldPrinter& result(const conclave::OpResult& value);
  FieldPrinter& end_record();

 private:
  const bool hex_;
};

}  // namespace ctl
