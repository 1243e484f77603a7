#include "ctl/commands/fields.h"

#include "ctl/cli/words.h"
#include "ctl/output/text.h"

namespace ctl {

FieldPrinter& FieldPrinter::plain(std::string_view name, std::string_view value) {
  print_line(quote(name) + " : " + escape(value));
  return *this;
}

FieldPrinter& FieldPrinter::flag(std::string_view name, bool value) { return plain(name, bool_text(value)); }

FieldPrinter& FieldPrinter::text(std::string_view name, std::string_view bytes) { return plain(name, quote(bytes)); }

FieldPrinter& FieldPrinter::each(std::string_view name, const std::vector<std::string>& texts) {
  for (const std::string& one : texts) text(name, one);
  return *this;
}

FieldPrinter& FieldPrinter::joined(std::string_view name, const std::vector<std::string>& texts) {
  print(quote(name) + " :");
  for (const std::string& one : texts) print(" " + quote(one));
  return end_record();
}

FieldPrinter& FieldPrinter::id(std::string_view name, std::uint64_t value) {
  return hex_ ? plain(name, hex_id(value)) : integer(name, value);
}

FieldPrinter& FieldPrinter::lease(std::string_view name, conclave::LeaseId value) {
  return hex_ ? plain(name, pad_left(hex_id(static_cast<std::uint64_t>(value)), 16, '0'))
              : integer(name, number(value));
}

FieldPrinter& FieldPrinter::header(const conclave::ResponseHeader& value) {
  id("ClusterID", value.cluster_id).id("MemberID", value.member_id);
  if (number(value.revision) > 0) integer("Revision", number(value.revision));
  return integer("RaftTerm", value.raft_term);
}

FieldPrinter& FieldPrinter::key_value(const conclave::KeyValue& kv, const std::string& prefix) {
  return text(prefix + "Key", kv.key)
      .integer(prefix + "CreateRevision", number(kv.create_revision))
      .integer(prefix + "ModRevision", number(kv.mod_revision))
      .integer(prefix + "Version", kv.version)
      .text(prefix + "Value", kv.value)
      .lease(prefix + "Lease", kv.lease);
}

FieldPrinter& FieldPrinter::result(const conclave::OpResult& value) {
  if (const auto* range = value.range()) {
    for (const conclave::KeyValue& kv : range->kvs) key_value(kv);
    flag("More", range->more).integer("Count", range->count);
  } else if (const auto* put = value.put()) {
    if (put->previous) key_value(*put->previous, "Prev");
  } else if (const auto* del = value.del()) {
    integer("Deleted", del->deleted);
    for (const conclave::KeyValue& kv : del->previous) key_value(kv, "Prev");
  }
  return *this;
}

FieldPrinter& FieldPrinter::end_record() {
  print_line("");
  return *this;
}

}  // namespace ctl
