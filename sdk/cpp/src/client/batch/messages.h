// The request and the response of POST /v3/kv/batch, as api/batch.proto describes them.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "http/transport.h"

namespace conclave::inline v1::internal {

// Stands for the response of a read that must be sent again, alone.
inline constexpr std::string_view kResendResponse = R"({"resend":true})";

// Adds a call to the body of a batch, which starts as an empty string.
void append_to_batch(std::string& batch, const char* field, std::string_view body);

// Nothing unless `reply` is the complete response to a batch of `count` calls.
std::optional<std::vector<std::string_view>> batch_responses(const HttpReply& reply, std::size_t count);

// The member or a proxy refused the batch as a whole, so none of its calls ran.
bool is_batch_refusal(const HttpReply& reply);

}  // namespace conclave::inline v1::internal
