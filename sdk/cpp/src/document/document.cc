// The part of json_document() and its siblings that does not depend on the bound type.
#include "conclave/document.h"

#include <utility>

#include "document/merge.h"

namespace conclave::inline v1::internal {
namespace config {
namespace {

// Names the key that the faulty value came from. The reloader puts that key's layer in front.
tl::unexpected<Error> in_document(const std::string& name, Error error) {
  const Origin* const origin = origin_of(error);
  error.message.insert(0, (origin != nullptr ? origin->name : name) + ": ");
  return fail(std::move(error));
}

}  // namespace
}  // namespace config

Status with_document(const ConfigSet& set, const config::DocumentFormat& format, const std::string& name,
                     const DocumentLimits& limits, const std::function<Status(const ConfigSet&)>& bind) {
  const std::string* text = set.find(name);
  if (text == nullptr) return fail(Code::kInvalidArgument, name + ": missing");
  const config::SetContent& keys = config::SetAccess::content(set);
  const auto sources = keys.sources.find(keys.find(name)->first);
  auto tree = sources == keys.sources.end() ? config::read_file(format, name, *text, limits, nullptr)
                                            : config::merge_trees(format, name, sources->second, limits);
  if (const Status valid = tree ? config::check_is_mapping(*tree) : fail(tree.error()); !valid)
    return config::in_document(name, valid.error());
  const auto content = config::content_of(std::move(*tree), format.layout);
  content->keys = set;
  content->field_names = keys.field_names;
  const ConfigSet document = config::SetAccess::make(content, set.revision());
  const Status bound = bind(document);
  config::report_unread(set, name, document);
  if (!bound) return config::in_document(name, bound.error());
  for (const config::AmbiguousName& ambiguous : content->ambiguous) {
    if (!config::was_read(document, *ambiguous.first) || !config::was_read(document, *ambiguous.second))
      return config::in_document(name, config::given_twice(ambiguous).value());
  }
  return {};
}

}  // namespace conclave::inline v1::internal
