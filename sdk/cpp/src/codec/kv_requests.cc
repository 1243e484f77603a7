// Encodes ranges, puts, deletes and transactions. They are most of a client's requests, so their text is written
// directly, without a Json tree. No text in it needs escaping.
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "codec/codec.h"
#include "codec/enum_names.h"

namespace conclave::inline v1::internal {

namespace {

// After an error, its text is of no use.
class RequestWriter {
 public:
  explicit RequestWriter(const KeySpace& keys) : keys_(keys) { text_.reserve(kUsualBytes); }

  Result<std::string> finish(const Status& written) {
    if (!written) return fail(written.error());
    return std::move(text_);
  }

  Status write(const RangeOptions& options) {
    if (auto opened = open_with_keys(options.key, options.prefix, options.range_end); !opened) return opened;
    nonzero("limit", options.limit);
    nonzero("revision", number(options.revision));
    if (options.order != SortOrder::kNone) quoted("sort_order", kSortOrderNames[static_cast<int>(options.order)]);
    if (options.sort_by != SortTarget::kKey) quoted("sort_target", kSortTargetNames[static_cast<int>(options.sort_by)]);
    flag("serializable", options.serializable);
    flag("keys_only", options.keys_only);
    flag("count_only", options.count_only);
    nonzero("min_mod_revision", number(options.min_mod_revision));
    nonzero("max_mod_revision", number(options.max_mod_revision));
    nonzero("min_create_revision", number(options.min_create_revision));
    nonzero("max_create_revision", number(options.max_create_revision));
    return close();
  }

  Status write(std::string_view key, std::string_view value, const PutOptions& options) {
    if (auto opened = open_with_keys(key, false, {}); !opened) return opened;
    if (options.ignore_value && !value.empty()) return fail(Code::kInvalidArgument, "etcdserver: value is provided");
    if (options.ignore_lease && options.lease != LeaseId{})
      return fail(Code::kInvalidArgument, "etcdserver: lease is provided");
    if (!value.empty()) encoded("value", value);
    nonzero("lease", number(options.lease));
    flag("prev_kv", options.prev_kv);
    flag("ignore_value", options.ignore_value);
    flag("ignore_lease", options.ignore_lease);
    return close();
  }

  Status write(std::string_view key, const DeleteOptions& options) {
    if (auto opened = open_with_keys(key, options.prefix, options.range_end); !opened) return opened;
    flag("prev_kv", options.prev_kv);
    return close();
  }

  Status write(const Txn& txn) {
    Status written = list(R"({"compare":[)", txn.compares());
    if (written) written = list(R"(,"success":[)", txn.then_ops());
    if (written) written = list(R"(,"failure":[)", txn.otherwise_ops());
    return written ? close() : written;
  }

 private:
  static constexpr std::size_t kUsualBytes = 768;

  Status write(const Compare& compare) {
    if (auto opened = open_with_keys(compare.key, compare.prefix, {}); !opened) return opened;
    const auto target = static_cast<int>(compare.target);
    quoted("target", kCompareTargetNames[target]);
    quoted("result", kCompareResultNames[static_cast<int>(compare.result)]);
    const auto* text = std::get_if<std::string>(&compare.operand);
    if ((compare.target == CompareTarget::kValue) != (text != nullptr))
      return fail(Code::kInvalidArgument, "compare: the operand is not of the target's type");
    if (text != nullptr) {
      encoded(kCompareOperandNames[target], *text);
    } else {
      quoted(kCompareOperandNames[target], std::to_string(std::get<std::int64_t>(compare.operand)));
    }
    return close();
  }

  Status write(const Op& op) {
    if (const auto* range = std::get_if<RangeOptions>(&op.what))
      return operation(R"({"request_range":)", range->call, *range);
    if (const auto* put = std::get_if<Op::Put>(&op.what))
      return operation(R"({"request_put":)", put->options.call, put->key, put->value, put->options);
    if (const auto* del = std::get_if<Op::Delete>(&op.what))
      return operation(R"({"request_delete_range":)", del->options.call, del->key, del->options);
    return operation(R"({"request_txn":)", {}, *std::get<std::shared_ptr<const Txn>>(op.what));
  }

  template <class... Parts>
  Status operation(std::string_view opening, const CallOptions& call, const Parts&... parts) {
    text_ += opening;
    if (auto written = write(parts...); !written) return written;
    if (call.timeout || call.stop.stop_possible())
      return fail(Code::kInvalidArgument, "an operation in a transaction cannot have its own deadline");
    return close();
  }

  template <class Item>
  Status list(std::string_view opening, const std::vector<Item>& items) {
    text_ += opening;
    for (const Item& item : items) {
      if (text_.back() != '[') text_ += ',';
      if (auto written = write(item); !written) return written;
    }
    text_ += ']';
    return {};
  }

  Status open_with_keys(std::string_view key, bool prefix, std::string_view range_end) {
    if (!key.empty() && !prefix && range_end.empty() && !keys_.has_prefix()) return open_with_range(key, {});
    const auto range = keys_.range(key, prefix, range_end);
    if (!range) return fail(range.error());
    return open_with_range(range->key, range->end);
  }

  Status open_with_range(std::string_view key, std::string_view end) {
    text_ += R"({"key":")";
    append_base64(text_, key);
    text_ += '"';
    if (!end.empty()) encoded("range_end", end);
    return {};
  }

  Status close() {
    text_ += '}';
    return {};
  }

  std::string& field(std::string_view name) { return text_.append(",\"").append(name).append("\":"); }
  void quoted(std::string_view name, std::string_view text) { field(name).append("\"").append(text) += '"'; }
  void encoded(std::string_view name, std::string_view bytes) {
    append_base64(field(name) += '"', bytes);
    text_ += '"';
  }
  void nonzero(std::string_view name, std::int64_t value) {
    if (value != 0) quoted(name, std::to_string(value));
  }
  void flag(std::string_view name, bool set) {
    if (set) field(name) += "true";
  }

  const KeySpace& keys_;
  std::string text_;
};

template <class... Parts>
Result<std::string> encode_request(const KeySpace& keys, const Parts&... parts) {
  RequestWriter writer(keys);
  return writer.finish(writer.write(parts...));
}

}  // namespace

Result<std::string> encode_range(const RangeOptions& options, const KeySpace& keys) {
  return encode_request(keys, options);
}

Result<std::string> encode_put(std::string_view key, std::string_view value, const PutOptions& options,
                               const KeySpace& keys) {
  return encode_request(keys, key, value, options);
}

Result<std::string> encode_delete(std::string_view key, const DeleteOptions& options, const KeySpace& keys) {
  return encode_request(keys, key, options);
}

Result<std::string> encode_txn(const Txn& txn, const KeySpace& keys) { return encode_request(keys, txn); }

}  // namespace conclave::inline v1::internal
