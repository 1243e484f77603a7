#include "codec/response.h"

#include <charconv>
#include <cstddef>
#include <cstring>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "codec/codec.h"
#include "codec/json_cursor.h"

namespace conclave::inline v1::internal {

namespace {

// Compiles to a few integer comparisons. In a large unit, GCC calls strlen() and memcmp() for operator==.
template <std::size_t Size>
[[gnu::always_inline]] inline bool is_named(std::string_view name, const char (&known)[Size]) {
  return name.size() == Size - 1 && std::memcmp(name.data(), known, Size - 1) == 0;
}

// A nested transaction has no revision of its own.
void set_revision(OpResult& result, Revision revision) {
  std::visit([revision](auto& typed) { typed.revision = revision; }, result.value);
  auto* txn = std::get_if<TxnResult>(&result.value);
  if (txn == nullptr) return;
  for (OpResult& part : txn->results)
    if (part.txn() != nullptr) set_revision(part, revision);
}

// Each function consumes one value of any type, and returns false if the cursor does.
class ResponseDecoder {
 public:
  ResponseDecoder(std::string_view text, JsonCursor::Source source, Response& response)
      : cursor_(text, source), response_(response) {}

  bool document(ResponseType type) {
    OpResult& result = response_.result;
    if (type != ResponseType::kEnvelope) emplace(result, type);
    const bool read = fields([&](std::string_view name) {
      if (is_named(name, "header")) {
        response_.is_success = cursor_.peek() == '{';
        return value(response_.header);
      }
      may_be_error_ = may_be_error_ || is_named(name, "code") || is_named(name, "error");
      return type == ResponseType::kEnvelope ? envelope_field(name) : field(name, result);
    });
    set_revision(result, response_.header.revision);
    return read && cursor_.at_end();
  }

  bool may_be_error() const { return may_be_error_; }

 private:
  static ResponseType type_named(std::string_view name) {
    if (is_named(name, "response_range")) return ResponseType::kRange;
    if (is_named(name, "response_put")) return ResponseType::kPut;
    if (is_named(name, "response_delete_range")) return ResponseType::kDelete;
    return is_named(name, "response_txn") ? ResponseType::kTxn : ResponseType::kJson;
  }

  static void emplace(OpResult& result, ResponseType type) {
    if (type == ResponseType::kRange) result.value.emplace<RangeResult>();
    if (type == ResponseType::kPut) result.value.emplace<PutResult>();
    if (type == ResponseType::kDelete) result.value.emplace<DeleteResult>();
    if (type == ResponseType::kTxn) result.value.emplace<TxnResult>();
  }

  template <class Field>
  bool fields(Field field) {
    if (cursor_.peek() != '{') return cursor_.skip();
    return cursor_.object([&](std::string_view name) { return cursor_.take("null") || field(name); });
  }

  bool envelope_field(std::string_view name) {
    Envelope& envelope = response_.envelope;
    if (is_named(name, "incomplete")) return value(envelope.incomplete);
    if (is_named(name, "identity")) {
      return fields([&](std::string_view part) {
        if (is_named(part, "sequence")) return value(envelope.sequence);
        if (!is_named(part, "client") || cursor_.peek() != '"') return cursor_.skip();
        std::string_view client;
        const bool read = cursor_.string(client);
        envelope.client = client;
        return read;
      });
    }
    if (!name.starts_with("response_")) return cursor_.skip();
    envelope.applied = true;
    const ResponseType type = type_named(name);
    if (type != ResponseType::kJson) return message(response_.result, type);
    std::string_view text;
    if (!cursor_.raw(text)) return false;
    response_.json = Json::parse_response(text).value_or(Json());
    return true;
  }

  bool message(OpResult& to, ResponseType type) {
    emplace(to, type);
    ResponseHeader header;
    const bool read =
        fields([&](std::string_view name) { return is_named(name, "header") ? value(header) : field(name, to); });
    set_revision(to, header.revision);
    return read;
  }

  bool field(std::string_view name, OpResult& to) {
    if (auto* range = std::get_if<RangeResult>(&to.value)) {
      if (is_named(name, "kvs")) return value(range->kvs);
      if (is_named(name, "more")) return value(range->more);
      if (is_named(name, "count")) return value(range->count);
    } else if (auto* put = std::get_if<PutResult>(&to.value)) {
      if (is_named(name, "prev_kv")) return value(put->previous.emplace(KeyValue()));
    } else if (auto* del = std::get_if<DeleteResult>(&to.value)) {
      if (is_named(name, "deleted")) return value(del->deleted);
      if (is_named(name, "prev_kvs")) return value(del->previous);
    } else if (auto* txn = std::get_if<TxnResult>(&to.value)) {
      if (is_named(name, "succeeded")) return value(txn->succeeded);
      if (is_named(name, "responses")) return value(txn->results);
    }
    return cursor_.skip();
  }

  bool value(OpResult& to) {
    bool known = false;
    const bool read = fields([&](std::string_view name) {
      const ResponseType type = type_named(name);
      if (type == ResponseType::kJson) return cursor_.skip();
      known = true;
      return message(to, type);
    });
    if (!known) response_.unknown_result = true;
    return read;
  }

  bool value(ResponseHeader& to) {
    return fields([&](std::string_view name) {
      if (is_named(name, "revision")) return value(to.revision);
      if (is_named(name, "cluster_id")) return value(to.cluster_id);
      if (is_named(name, "member_id")) return value(to.member_id);
      return is_named(name, "raft_term") ? value(to.raft_term) : cursor_.skip();
    });
  }

  bool value(KeyValue& to) {
    return fields([&](std::string_view name) {
      if (is_named(name, "key")) return bytes(to.key);
      if (is_named(name, "value")) return bytes(to.value);
      if (is_named(name, "create_revision")) return value(to.create_revision);
      if (is_named(name, "mod_revision")) return value(to.mod_revision);
      if (is_named(name, "version")) return value(to.version);
      return is_named(name, "lease") ? value(to.lease) : cursor_.skip();
    });
  }

  template <class Item>
  bool value(std::vector<Item>& to) {
    return cursor_.peek() == '[' ? cursor_.array([&] { return value(to.emplace_back()); }) : cursor_.skip();
  }

  bool value(bool& to) {
    to = cursor_.take("true");
    return to || cursor_.skip();
  }

  // The gateway writes 64-bit numbers as strings.
  template <class Number>
  bool value(Number& to) {
    std::conditional_t<std::is_unsigned_v<Number>, std::uint64_t, std::int64_t> parsed = 0;
    const char first = cursor_.peek();
    if (std::int64_t usual = 0; cursor_.quoted_digits(usual)) {
      parsed = static_cast<decltype(parsed)>(usual);
    } else if (first == '"') {
      std::string_view digits;
      if (!cursor_.string(digits)) return false;
      std::from_chars(digits.data(), digits.data() + digits.size(), parsed);
    } else if (std::int64_t plain = 0; first == '-' || (first >= '0' && first <= '9')) {
      if (!cursor_.number(plain)) return false;
      parsed = static_cast<decltype(parsed)>(plain);
    } else {
      return cursor_.skip();
    }
    to = Number{parsed};
    return true;
  }

  bool bytes(std::string& to) {
    if (cursor_.string_if([&to](std::string_view text) { return base64_decode_into(text, to); })) return true;
    to.clear();
    return cursor_.skip();
  }

  JsonCursor cursor_;
  Response& response_;
  bool may_be_error_ = false;
};

bool decode_typed(std::string_view text, ResponseType type, Response& to) {
  ResponseDecoder decoder(text, JsonCursor::Source::kNetwork, to);
  if (decoder.document(type) && !decoder.may_be_error()) return true;
  // The library validates unusual text, and its dump is in a form that the cursor reads.
  const auto json = Json::parse(text);
  to = Response();
  if (!json || !ResponseDecoder(json->dump(), JsonCursor::Source::kDump, to).document(type)) return false;
  to.is_success = to.is_success && !decode_error(*json);
  return true;
}

bool decode_untyped(std::string_view text, const char* headerless_field, Response& to) {
  auto json = Json::parse_response(text);
  if (!json) return false;
  to.header = decode_header(*json);
  to.is_success = has_header(*json) ? !decode_error(*json)
                                    : headerless_field != nullptr && json->is_object() &&
                                          json->members().size() == (json->has(headerless_field) ? 1U : 0U);
  to.json = std::move(*json);
  return true;
}

struct PrefixRemover {
  void operator()(KeyValue& kv) const { kv.key = keys.strip(std::move(kv.key)); }
  void operator()(RangeResult& range) const {
    for (KeyValue& kv : range.kvs) (*this)(kv);
  }
  void operator()(PutResult& put) const {
    if (put.previous) (*this)(*put.previous);
  }
  void operator()(DeleteResult& del) const {
    for (KeyValue& kv : del.previous) (*this)(kv);
  }
  void operator()(TxnResult& txn) const {
    for (OpResult& part : txn.results) std::visit(*this, part.value);
  }

  const KeySpace& keys;
};

// Only an envelope can enclose a result of another type.
template <class Typed>
Typed take_result(Response& response, const KeySpace& keys) {
  Typed taken;
  if (auto* typed = std::get_if<Typed>(&response.result.value)) taken = std::move(*typed);
  taken.revision = response.header.revision;
  if (keys.has_prefix()) PrefixRemover{keys}(taken);
  return taken;
}

}  // namespace

std::optional<Response> decode_response(std::string_view text, const Method& method) {
  std::optional<Response> response(std::in_place);
  const bool valid = method.response == ResponseType::kJson ? decode_untyped(text, method.headerless_field, *response)
                                                            : decode_typed(text, method.response, *response);
  if (!valid) response.reset();
  return response;
}

RangeResult take_range(Response& response, const KeySpace& keys) { return take_result<RangeResult>(response, keys); }
PutResult take_put(Response& response, const KeySpace& keys) { return take_result<PutResult>(response, keys); }
DeleteResult take_delete(Response& response, const KeySpace& keys) { return take_result<DeleteResult>(response, keys); }

Result<TxnResult> take_txn(Response& response, const KeySpace& keys) {
  if (response.unknown_result)
    return fail(Code::kInternal, "cannot decode the server's response to the transaction", Outcome::kMayHaveHappened);
  return take_result<TxnResult>(response, keys);
}

}  // namespace conclave::inline v1::internal
