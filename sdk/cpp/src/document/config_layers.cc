#include "conclave/config_layers.h"

#include <algorithm>
#include <utility>

#include "document/merge.h"
#include "document/secret_mask.h"

namespace conclave {
inline namespace v1 {
namespace internal::config {
namespace {

constexpr const char* kWrongKeyRemedy = "; add that key to the identity file, or publish the value for one that it has";

tl::unexpected<Error> at_key(const Origin& origin, Error error) {
  error.message.insert(0, key_of(origin) + ": ");
  return from_origin(&origin, std::move(error));
}

// Names are in order, so NAME precedes NAME.age.
Status add_layer(SetContent& content, const std::vector<std::string>& prefixes, std::size_t rank,
                 const ConfigMap& values, const std::vector<AgeIdentity>& identities) {
  for (const auto& [name, text] : values) {
    if (belongs_to_inner_layer(prefixes, prefixes[rank], name)) continue;
    const Origin origin{prefixes[rank], name, rank};
    auto plain_name = name_without_age(name);
    if (plain_name && (identities.empty() ? !is_age_file(text) : is_ordinary_age(text))) plain_name.reset();
    if (plain_name && identities.empty()) {
      Error error = invalid("cannot decrypt it: no identity is given; set identity_file, or pass --identity").value();
      error.code = Code::kPermissionDenied;
      return at_key(origin, std::move(error));
    }
    auto plain = plain_name ? age_decrypt(text, identities) : Result<std::string>(text);
    if (!plain) {
      const ErrorText problem = "cannot decrypt it: " + plain.error().message +
                                (plain.error().code == Code::kPermissionDenied ? kWrongKeyRemedy : "");
      Error error = invalid(problem).value();
      error.code = plain.error().code;
      return at_key(origin, std::move(error));
    }
    if (plain_name && !content.field_names) content.field_names = std::make_shared<FieldNames>();
    content.sources[std::string(plain_name.value_or(name))].push_back(
        {origin, std::move(*plain), plain_name.has_value()});
  }
  return {};
}

Result<std::string> effective_text(const std::string& name, const std::vector<Source>& sources, SetBudget& budget) {
  const auto id = format_id_of(name);
  if (!id || sources.size() == 1) return sources.back().text;
  const DocumentFormat* const format = linked_format(*id);
  if (format == nullptr) {
    const std::string component = *id == FormatId::kYaml ? "yaml" : "toml";
    return at_key(sources.back().origin, {.code = Code::kUnimplemented,
                                          .message = "cannot be merged with " + key_of(sources.front().origin) +
                                                     " without conclave/" + component + ".h and its library"});
  }
  auto text = merge_texts(*format, name, sources, budget);
  if (text) return text;
  const Origin* const faulty = origin_of(text.error());
  const Origin origin = faulty != nullptr ? *faulty : sources.back().origin;
  return at_key(origin, std::move(text.error()));
}

}  // namespace
}  // namespace internal::config

Result<ConfigSet> merge_layers(const std::vector<ConfigLayer>& layers, Revision revision,
                               const std::vector<AgeIdentity>& identities) {
  namespace config = internal::config;
  auto content = std::make_shared<config::SetContent>();
  std::vector<std::string> prefixes(layers.size());
  std::ranges::transform(layers, prefixes.begin(), &ConfigLayer::prefix);
  for (std::size_t i = 0; i < layers.size(); ++i) {
    if (auto added = config::add_layer(*content, prefixes, i, layers[i].values, identities); !added)
      return fail(added.error());
  }
  config::SetBudget budget;
  for (const auto& [name, sources] : content->sources) {
    auto text = config::effective_text(name, sources, budget);
    if (!text) return fail(config::without_secrets(std::move(text.error()), *content));
    content->values.emplace_hint(content->values.end(), name, std::move(*text));
  }
  return config::SetAccess::make(std::move(content), revision);
}

std::vector<EffectiveValue> effective_values(const ConfigSet& set) {
  namespace config = internal::config;
  std::vector<EffectiveValue> values;
  config::SetBudget budget;
  for (const auto& [key, sources] : config::SetAccess::content(set).sources) {
    const auto id = config::format_id_of(key);
    const config::DocumentFormat* const format = id ? config::linked_format(*id) : nullptr;
    auto trees = format != nullptr ? config::merge_documents(*format, key, sources, budget) : config::Documents();
    if (format == nullptr || !trees || trees->size() != 1 || !trees->front().is(config::Value::Kind::kMapping)) {
      values.push_back({.key = key, .value = *set.find(key), .layer = sources.back().origin.layer});
      continue;
    }
    const auto document = config::content_of(std::move(trees->front()), format->layout);
    std::multimap<std::string_view, const config::Value*> nodes;
    for (const auto& [name, text] : document->values) nodes.emplace(name, document->node(name));
    for (const config::AmbiguousName& other : document->ambiguous) nodes.emplace(other.name, other.second);
    for (const auto& [name, node] : nodes)
      values.push_back({key, std::string(name), config::text_of(*node), node->position.origin->layer});
  }
  return values;
}

}  // namespace v1
}  // namespace conclave
