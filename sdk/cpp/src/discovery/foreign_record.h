// Converts service records written by other programs into the SDK's own format.
#pragma once

#include "codec/json.h"
#include "conclave/result.h"

namespace conclave::inline v1::internal {

// `value` is a string such as "10.0.0.7:8080", or an object without the field `v`; this includes the formats of etcd's
// naming package, Kratos and go-micro. The result is a version 1 record without service and id. Only its address has
// been validated.
Result<Json> convert_foreign_record(const Json& value);

}  // namespace conclave::inline v1::internal
