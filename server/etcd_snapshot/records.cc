#include "etcd_snapshot/records.h"

#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <bit>
#include <map>
#include <set>
#include <utility>

#include "auth/password.h"
#include "auth/state.h"
#include "base/json_string.h"
#include "base/utf8.h"
#include "etcd_snapshot/bolt.h"
#include "lease/table.h"

namespace etcd_snapshot {
namespace {

constexpr size_t kRevisionBytes = 17;  // main, '_', sub; then 't' in the key of a tombstone

uint64_t big_endian_at(std::string_view bytes, size_t offset) {
  return std::byteswap(load_integer<uint64_t>(as_bytes(bytes), offset));
}

std::string quoted_name(std::string_view name) {
  std::string text;
  append_json_string(text, name.substr(0, auth::kNameBytesMax), JsonStyle::kLog);
  return text;
}

bool parse_message(google::protobuf::MessageLite& message, std::string_view bytes) {
  return message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

// Reads, by field number, the messages that etcd stores but that are not part of its API.
class Fields {
 public:
  bool parse(std::string_view bytes) { return set_.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())); }

  int64_t integer(int number) const {
    uint64_t value = 0;
    for (int i = 0; i < set_.field_count(); ++i) {
      const Field& field = set_.field(i);
      if (field.number() == number && field.type() == Field::TYPE_VARINT) value = field.varint();
    }
    return static_cast<int64_t>(value);
  }
  std::vector<std::string_view> repeated(int number) const {
    std::vector<std::string_view> values;
    for (int i = 0; i < set_.field_count(); ++i) {
      const Field& field = set_.field(i);
      if (field.number() != number || field.type() != Field::TYPE_LENGTH_DELIMITED) continue;
      values.emplace_back(field.length_delimited());
    }
    return values;
  }
  std::string_view bytes(int number) const {
    const auto values = repeated(number);
    return values.empty() ? std::string_view("") : values.back();
  }

 private:
  using Field = google::protobuf::UnknownField;
  google::protobuf::UnknownFieldSet set_;
};

Status check_name(std::string_view name) {
  if (is_utf8(name)) return {};
  return fail(Code::kFailedPrecondition, "the user or role name " + quoted_name(name) +
                                             " is not UTF-8; delete it in etcd and take a new snapshot");
}

}  // namespace

Result<mvcc::Revision> decode_revision(std::string_view bytes) {
  if (bytes.size() != kRevisionBytes || bytes[8] != '_') return corrupt("a revision is malformed");
  const uint64_t main = big_endian_at(bytes, 0);
  const uint64_t sub = big_endian_at(bytes, 9);
  if (main >= static_cast<uint64_t>(mvcc::kMainMax)) {
    return fail(Code::kFailedPrecondition, "revision " + std::to_string(main) + " exceeds the limit of " +
                                               std::to_string(mvcc::kMainMax - 1) +
                                               "; copy the keys with `conclavectl export` and `import`");
  }
  if (sub > static_cast<uint64_t>(mvcc::kSubMax)) {
    return fail(Code::kFailedPrecondition, "revision " + std::to_string(main) + " changes more than " +
                                               std::to_string(mvcc::kSubMax + 1) +
                                               " keys; compact etcd to a later revision and take a new snapshot");
  }
  return mvcc::Revision{static_cast<int64_t>(main), static_cast<int64_t>(sub)};
}

Result<snapshot::Row> decode_row(std::string_view key, std::string_view value, mvccpb::KeyValue& storage) {
  const bool is_tombstone = key.size() == kRevisionBytes + 1 && key.back() == 't';
  TRY_ASSIGN(const mvcc::Revision revision, decode_revision(is_tombstone ? key.substr(0, kRevisionBytes) : key));
  const auto malformed = [&] {
    return corrupt("a change at revision " + std::to_string(revision.main) + " is malformed");
  };
  snapshot::Row row{.id = mvcc::row_id(revision)};
  if (revision.main == 0) return malformed();
  if (value.empty() && !is_tombstone) return row;
  if (!parse_message(storage, value) || storage.key().empty()) return malformed();
  row.key = storage.key();
  row.value = "";
  if (is_tombstone) return row;
  if (storage.mod_revision() != revision.main || storage.version() < 1 || storage.version() > mvcc::kMainMax ||
      storage.create_revision() < 1 || storage.create_revision() > revision.main) {
    return malformed();
  }
  row.create_revision = storage.create_revision();
  row.version = storage.version();
  row.lease = storage.lease();
  row.value = storage.value();
  return row;
}

Result<snapshot::Lease> decode_lease(std::string_view key, std::string_view value) {
  Fields fields;
  if (key.size() != sizeof(int64_t) || !fields.parse(value)) return corrupt("a lease is malformed");
  snapshot::Lease decoded{.id = fields.integer(1), .ttl = fields.integer(2), .remaining = fields.integer(3)};
  if (decoded.id == 0 || decoded.id != static_cast<int64_t>(big_endian_at(key, 0)) || decoded.ttl < 1 ||
      decoded.ttl > lease::kTtlMaxSeconds || decoded.remaining < 0) {
    return corrupt("a lease has an invalid ID or TTL");
  }
  decoded.remaining = std::min(decoded.remaining, decoded.ttl);
  return decoded;
}

Status AuthCollector::add_setting(std::string_view key, std::string_view value) {
  if (key == "authEnabled") {
    if (value.size() != 1 || (value[0] != 0 && value[0] != 1)) return corrupt("authEnabled is malformed");
    state_.set_enabled(value[0] == 1);
  } else if (key == "authRevision") {
    if (value.size() != sizeof(uint64_t) || value[0] != 0) return corrupt("authRevision is malformed");
    state_.set_revision(big_endian_at(value, 0));
  } else {
    return corrupt("unknown authentication setting " + quoted_name(key));
  }
  return {};
}

Status AuthCollector::count(std::string_view name, std::string_view value) {
  constexpr size_t kOverheadBytes = 16;  // the framing and the credential revision
  bytes_ += value.size() + kOverheadBytes;
  if (bytes_ <= auth::kStateBytesMax) return check_name(name);
  return fail(Code::kFailedPrecondition,
              "users, roles and permissions exceed 4 MiB; delete unused ones in etcd and take a new snapshot");
}

Status AuthCollector::add_user(std::string_view name, std::string_view value) {
  TRY(count(name, value));
  Fields fields;
  authpb::UserAddOptions options;
  if (!fields.parse(value) || fields.bytes(1) != name || !parse_message(options, fields.bytes(4))) {
    return corrupt("the user " + quoted_name(name) + " is malformed");
  }
  auth::User& user = *state_.add_users();
  user.set_name(std::string(name));
  user.set_no_password(options.no_password());
  if (!options.no_password()) user.set_password_hash(std::string(fields.bytes(2)));
  const auto roles = fields.repeated(3);
  for (const std::string_view role : std::set(roles.begin(), roles.end())) {
    TRY(check_name(role));
    user.add_roles(std::string(role));
  }
  return {};
}

Status AuthCollector::add_role(std::string_view name, std::string_view value) {
  TRY(count(name, value));
  const auto malformed = [&] { return corrupt("the role " + quoted_name(name) + " is malformed"); };
  Fields fields;
  if (!fields.parse(value) || fields.bytes(1) != name) return malformed();
  // etcd sorts by key only, and can hold one range several times; it then grants the union.
  std::map<std::pair<Bytes, Bytes>, authpb::Permission::Type> ranges;
  for (const std::string_view bytes : fields.repeated(2)) {
    authpb::Permission permission;
    if (!parse_message(permission, bytes) || !authpb::Permission::Type_IsValid(permission.permtype())) {
      return malformed();
    }
    auto& type = ranges.try_emplace({permission.key(), permission.range_end()}, permission.permtype()).first->second;
    if (type != permission.permtype()) type = authpb::Permission::READWRITE;
  }
  auth::Role& role = *state_.add_roles();
  role.set_name(std::string(name));
  for (const auto& [range, type] : ranges) {
    authpb::Permission& permission = *role.add_permissions();
    permission.set_permtype(type);
    permission.set_key(range.first);
    permission.set_range_end(range.second);
  }
  return {};
}

Bytes AuthCollector::finish(std::vector<std::string>& warnings) {
  if (!state_.enabled() && state_.users().empty() && state_.roles().empty()) return {};
  state_.set_revision(std::max<uint64_t>(state_.revision(), 2));  // 1 means that there has never been a change
  for (auth::User& user : *state_.mutable_users()) {
    // etcd accepts a JWT only at the current revision. Older ones must not become valid again.
    user.set_credential_revision(state_.revision());
    if (user.password_hash().empty() || auth::is_bcrypt_hash(user.password_hash())) continue;
    user.clear_password_hash();
    warnings.push_back("the password hash of the user " + quoted_name(user.name()) +
                       " is not a bcrypt hash; the user needs a new password");
  }
  return state_.SerializeAsString();
}

}  // namespace etcd_snapshot
