// Checks decode_response() against a plain reading of the tree that the JSON library builds from the same text.
#pragma once

#include <algorithm>
#include <cmath>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "codec/codec.h"

namespace conclave::inline v1::internal::response_oracle {

inline std::string words(const auto&... numbers) { return ((std::to_string(numbers) + ' ') + ...); }

// Writes a result as text, so that two can be compared.
struct Printer {
  std::string operator()(const KeyValue& kv) const {
    return "kv(" + base64_encode(kv.key) + ' ' + base64_encode(kv.value) + ' ' +
           words(number(kv.create_revision), number(kv.mod_revision), kv.version, number(kv.lease)) + ')';
  }
  std::string operator()(const RangeResult& range) const {
    return "range(" + words(number(range.revision), range.count, range.more) + all(range.kvs) + ')';
  }
  std::string operator()(const PutResult& put) const {
    return "put(" + words(number(put.revision)) + (put.previous ? (*this)(*put.previous) : "") + ')';
  }
  std::string operator()(const DeleteResult& del) const {
    return "delete(" + words(number(del.revision), del.deleted) + all(del.previous) + ')';
  }
  std::string operator()(const TxnResult& txn) const {
    return "txn(" + words(number(txn.revision), txn.succeeded) + all(txn.results) + ')';
  }
  std::string operator()(const OpResult& result) const { return std::visit(*this, result.value); }

  template <class Item>
  std::string all(const std::vector<Item>& items) const {
    std::string text;
    for (const Item& item : items) text += (*this)(item);
    return text;
  }
};

inline std::string print(const Response& response) {
  const ResponseHeader& header = response.header;
  const Envelope& envelope = response.envelope;
  return words(header.cluster_id, header.member_id, number(header.revision), header.raft_term, response.is_success,
               response.unknown_result, envelope.sequence, envelope.applied, envelope.incomplete) +
         envelope.client + ' ' + Printer()(response.result);
}

inline ResponseType type_of(std::string_view name) {
  if (name == "response_range") return ResponseType::kRange;
  if (name == "response_put") return ResponseType::kPut;
  if (name == "response_delete_range") return ResponseType::kDelete;
  return name == "response_txn" ? ResponseType::kTxn : ResponseType::kJson;
}

// The protocol gives no meaning to a repeated name, to several results in one, or to an integer with a fraction of
// zero.
inline bool is_ambiguous(const Json& json) {
  if (json.is_double()) return std::trunc(json.floating()) == json.floating();
  std::set<std::string_view> names;
  for (const auto& [name, member] : json.members()) {
    const std::string_view group = name.starts_with("response_") ? "response_" : std::string_view(name);
    if (!names.insert(group).second || is_ambiguous(member)) return true;
  }
  return std::ranges::any_of(json.items(), is_ambiguous);
}

inline KeyValue kv_of(const Json& kv) {
  return {.key = base64_decode(kv["key"].text()).value_or(""),
          .value = base64_decode(kv["value"].text()).value_or(""),
          .create_revision = Revision{kv["create_revision"].integer()},
          .mod_revision = Revision{kv["mod_revision"].integer()},
          .version = kv["version"].integer(),
          .lease = LeaseId{kv["lease"].integer()}};
}

inline void read_result(const Json& json, ResponseType type, Revision revision, OpResult& to, bool& unknown) {
  if (type == ResponseType::kRange) {
    auto& range = to.value.emplace<RangeResult>(
        RangeResult{.more = json["more"].boolean(), .count = json["count"].integer(), .revision = revision});
    for (const Json& kv : json["kvs"].items()) range.kvs.push_back(kv_of(kv));
  } else if (type == ResponseType::kPut) {
    auto& put = to.value.emplace<PutResult>(PutResult{.revision = revision});
    if (json.has("prev_kv")) put.previous = kv_of(json["prev_kv"]);
  } else if (type == ResponseType::kDelete) {
    auto& del =
        to.value.emplace<DeleteResult>(DeleteResult{.revision = revision, .deleted = json["deleted"].integer()});
    for (const Json& kv : json["prev_kvs"].items()) del.previous.push_back(kv_of(kv));
  } else if (type == ResponseType::kTxn) {
    auto& txn = to.value.emplace<TxnResult>();
    txn.succeeded = json["succeeded"].boolean();
    txn.revision = revision;
    for (const Json& item : json["responses"].items()) {
      OpResult& part = txn.results.emplace_back();
      const auto known = std::ranges::find_if(item.members(), [](const auto& member) {
        return type_of(member.first) != ResponseType::kJson && !member.second.is_null();
      });
      unknown = unknown || known == item.members().end();
      if (known == item.members().end()) continue;
      const Revision own{known->second["header"]["revision"].integer()};
      read_result(known->second, type_of(known->first), type_of(known->first) == ResponseType::kTxn ? revision : own,
                  part, unknown);
    }
  }
}

inline Response response_of(const Json& json, ResponseType type) {
  Response response{.header = decode_header(Json::object().set("header", json["header"])),
                    .is_success = json["header"].is_object() && !decode_error(json)};
  read_result(json, type, response.header.revision, response.result, response.unknown_result);
  if (type != ResponseType::kEnvelope) return response;
  const std::string client = Json(json["identity"]["client"].text()).dump();  // escapes are not decoded
  response.envelope = {.client = client.substr(1, client.size() - 2),
                       .sequence = json["identity"]["sequence"].unsigned_integer(),
                       .incomplete = json["incomplete"].boolean()};
  for (const auto& [name, member] : json.members()) {
    if (!name.starts_with("response_") || member.is_null()) continue;
    response.envelope.applied = true;
    read_result(member, type_of(name), response.header.revision, response.result, response.unknown_result);
  }
  if (auto* unset = std::get_if<RangeResult>(&response.result.value)) unset->revision = response.header.revision;
  return response;
}

// Describes the first disagreement on any typed route. Empty if there is none.
inline std::string disagreement(std::string_view text) {
  const auto json = Json::parse(text);
  if (Json::parse_response(text).has_value() != json.has_value()) return "parse_response() differs in validity";
  for (const Method& route : {method::kRange, method::kPut, method::kDelete, method::kTxn, method::kOnceWrite}) {
    const auto decoded = decode_response(text, route);
    if (decoded.has_value() != json.has_value()) return std::string(route.path) + " differs in validity";
    if (!decoded || is_ambiguous(*json)) continue;
    const std::string expected = print(response_of(*json, route.response));
    if (print(*decoded) != expected) return std::string(route.path) + ": " + print(*decoded) + " is not " + expected;
  }
  return {};
}

}  // namespace conclave::inline v1::internal::response_oracle
