// Merges the versions that several layers have of one document.
#pragma once

#include <string>
#include <vector>

#include "conclave/config_publisher.h"
#include "document/reader.h"

namespace conclave::inline v1::internal::config {

// If "config/orders/eu/" is a layer too, its keys are not also settings of "config/orders/".
bool belongs_to_inner_layer(const std::vector<std::string>& layers, const std::string& layer, const std::string& name);
bool has_own_keys(const std::vector<std::string>& layers, const std::string& layer, const ConfigMap& values);

// Whether the value of a key NAME.age is a number or a duration, as that of "cache.max.age" is, and so no secret.
bool is_ordinary_age(std::string_view value);

// Limits the documents of one set together, with their aliases expanded, to what kFileLimits allows for one.
class SetBudget {
 public:
  Status charge(const Documents& documents);

 private:
  void add(const Value& value, std::size_t path_bytes);

  std::size_t values_ = 0;
  std::size_t bytes_ = 0;
};

// The merged tree for binding, which reads each source strictly. lay_over() has the rules.
Result<Value> merge_trees(const DocumentFormat& format, std::string_view name, const std::vector<Source>& sources,
                          const DocumentLimits& limits);

// The same for any well-formed sources. The result has several documents only if a single source has settings.
Result<Documents> merge_documents(const DocumentFormat& format, std::string_view name,
                                  const std::vector<Source>& sources, SetBudget& budget);

// The merged file.
Result<std::string> merge_texts(const DocumentFormat& format, std::string_view name, const std::vector<Source>& sources,
                                SetBudget& budget);

}  // namespace conclave::inline v1::internal::config
