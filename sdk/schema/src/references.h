// Resolves $ref within one schema document: by JSON Pointer, anchor and $id.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <string_view>

#include "conclave/result.h"
#include "values.h"

namespace conclave::inline v1::internal {

// The root schema, or a subschema with an $id. The references within it are relative to it.
struct SchemaResource {
  std::string uri;
  const Value* schema = nullptr;
  std::multimap<std::string, const Value*> anchors = {};
};

class ReferenceIndex {
 public:
  struct Target {
    const Value* schema = nullptr;
    SchemaResource* resource = nullptr;
  };

  explicit ReferenceIndex(const Value& root) : resources_{{.uri = "", .schema = &root}} {}

  SchemaResource& root() { return resources_.front(); }

  // Registers the $id of a schema within `outer`, and returns the resource that the schema belongs to.
  SchemaResource& identify(const Value& schema, std::string_view id, SchemaResource& outer);

  // The error continues a sentence that starts with the reference.
  Result<Target> resolve(std::string_view reference, SchemaResource& from);

 private:
  std::deque<SchemaResource> resources_;
  std::multimap<std::string, SchemaResource*> by_uri_;
};

}  // namespace conclave::inline v1::internal
