// JSON documents, parsed by nlohmann's SAX interface so that the limits apply before a large tree exists.
#include <algorithm>
#include <cstddef>
#include <iterator>
#include <string>
#include <utility>

#include "codec/json_library.h"
#include "conclave/document.h"
#include "document/reader.h"
#include "document/tree_builder.h"

namespace conclave {
inline namespace v1 {
namespace internal::config {
namespace {

// The SAX events carry no position, so this iterator reports how many bytes the parser has consumed.
struct CountingIterator {
  // NOLINTBEGIN(readability-identifier-naming): names required of an iterator
  using iterator_category = std::input_iterator_tag;
  using value_type = char;
  using difference_type = std::ptrdiff_t;
  using pointer = const char*;
  using reference = const char&;
  // NOLINTEND(readability-identifier-naming)

  const char* at = nullptr;
  std::size_t* consumed = nullptr;

  reference operator*() const { return *at; }
  CountingIterator& operator++() {
    ++at;
    ++*consumed;
    return *this;
  }
  bool operator==(const CountingIterator& other) const { return at == other.at; }
};

// Keeps the cause from "[json.exception...] parse error at ...: syntax error while ... - CAUSE; last read: '...'".
ErrorText json_error_cause(std::string_view what) {
  what = what.substr(0, what.find("; last read"));
  const std::size_t dash = what.find(" - ");
  const std::string cause = printable(what.substr(dash != what.npos ? dash + 3 : what.find(' ') + 1), 160);
  constexpr std::string_view kOverflow = "number overflow parsing ";  // the only cause that quotes the document
  return cause.starts_with(kOverflow) ? kOverflow + ErrorText::value(cause.substr(kOverflow.size())) : cause;
}

class JsonParser {
 public:
  JsonParser(std::string_view text, const DocumentLimits& limits, Warnings* lenient = nullptr)
      : text_(text), positions_(text), builder_(limits, lenient) {}

  Result<Value> parse() {
    const CountingIterator begin{text_.data(), &consumed_};
    const CountingIterator end{text_.data() + text_.size(), &consumed_};
    if (!parse_json_events(begin, end, this)) return fail(std::move(status_.error()));
    return builder_.take();
  }

  // The SAX interface. Returning false stops the parser.
  bool null() { return scalar(Value::Kind::kNull, "null"); }
  bool boolean(bool value) { return scalar(Value::Kind::kBoolean, value ? "true" : "false"); }
  bool number_integer(std::int64_t value) { return scalar(Value::Kind::kNumber, std::to_string(value)); }
  bool number_unsigned(std::uint64_t value) { return scalar(Value::Kind::kNumber, std::to_string(value)); }
  bool number_float(double /*value*/, std::string text) {
    // The library has replaced the decimal point with that of the current locale.
    std::ranges::replace_if(
        text, [](char c) { return !is_alphanumeric(c) && c != '+' && c != '-'; }, '.');
    return scalar(Value::Kind::kNumber, std::move(text));
  }
  bool string(const std::string& text) { return scalar(Value::Kind::kString, text); }
  bool binary(const conclave_nlohmann::json::binary_t& /*bytes*/) {
    return keep(error_at(position(), "not JSON: binary data"));
  }
  bool start_object(std::size_t /*size*/) { return keep(builder_.open(Value::Kind::kMapping, position())); }
  bool start_array(std::size_t /*size*/) { return keep(builder_.open(Value::Kind::kList, position())); }
  bool end_object() { return keep(builder_.close()); }
  bool end_array() { return keep(builder_.close()); }
  bool key(const std::string& name) {
    builder_.key(name, position());
    return true;
  }
  bool parse_error(std::size_t /*offset*/, const std::string& /*token*/, const std::exception& error) {
    const std::string_view read = text_.substr(0, consumed_);
    const std::string_view what = error.what();
    const bool closes = read.size() > 1 && (what.contains("- unexpected '}'") || what.contains("- unexpected ']'"));
    const std::size_t before = closes ? read.find_last_not_of(kWhiteSpace, read.size() - 2) : read.npos;
    const ErrorText cause = before != read.npos && read[before] == ','
                                ? ErrorText("remove the comma after the last item")
                                : json_error_cause(what);
    return keep(fail(builder_.with_path(error_at(position(), "not JSON: " + cause).value())));
  }

 private:
  Position position() { return positions_.at(std::max<std::size_t>(consumed_, 1) - 1); }
  bool scalar(Value::Kind kind, std::string text) { return keep(builder_.scalar(kind, std::move(text), position())); }
  bool keep(Status status) {
    status_ = std::move(status);
    return status_.has_value();
  }

  const std::string_view text_;
  std::size_t consumed_ = 0;
  PositionFinder positions_;
  TreeBuilder builder_;
  Status status_;
};

}  // namespace

Result<Value> parse_json(std::string_view text, const DocumentLimits& limits) {
  return JsonParser(text, limits).parse();
}

Result<Documents> parse_lenient_json(std::string_view text, const DocumentLimits& limits, Warnings& warnings) {
  return single_document(JsonParser(text, limits, &warnings).parse());
}

const DocumentFormat& json_format() noexcept {
  static constexpr DocumentFormat kFormat{FormatId::kJson, Layout::kNested, parse_json, parse_lenient_json};
  return kFormat;
}

}  // namespace internal::config

Result<ConfigSet> read_json(std::string_view text, Revision revision, const DocumentLimits& limits) {
  return read_set(internal::config::json_format(), text, revision, limits);
}

}  // namespace v1
}  // namespace conclave
