// The messages of etcd's v3 JSON gateway: bodies from options, results from answers. 64-bit numbers travel as decimal
// strings, bytes as base64.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "codec/json.h"
#include "codec/key_space.h"
#include "codec/method.h"
#include "codec/response.h"
#include "conclave/client.h"
#include "conclave/kv.h"
#include "conclave/result.h"
#include "conclave/txn.h"
#include "conclave/watch.h"

namespace conclave::inline v1::internal {

// These four return JSON text.
Result<std::string> encode_range(const RangeOptions& options, const KeySpace& keys);
Result<std::string> encode_put(std::string_view key, std::string_view value, const PutOptions& options,
                               const KeySpace& keys);
Result<std::string> encode_delete(std::string_view key, const DeleteOptions& options, const KeySpace& keys);
Result<std::string> encode_txn(const Txn& txn, const KeySpace& keys);

Json encode_compact(Revision revision, bool physical);
Result<Json> encode_watch(const WatchOptions& options, Revision from, const KeySpace& keys, bool fragments = false);

// The inverse of encode_range() without a prefix. Of a put or a delete, it returns the keys.
RangeOptions decode_range_request(const Json& request);

Event decode_event(const Json& event, const KeySpace& keys);
ServerStatus decode_status(const Json& answer);
std::vector<std::string> decode_client_urls(const Json& member_list);  // of the voting members
std::vector<std::string> decode_texts(const Json& array);

// The error in the gateway's envelope, of a call or in a stream; nothing if this is none.
std::optional<Error> decode_error(const Json& answer);
bool is_request_too_large(const Error& error);
Error decode_cancel_reason(std::string_view reason);               // of a watch that the server refused
Error transport_error(std::string failure, std::string endpoint);  // from HttpReply::failure

bool is_missing_tls(std::string_view failure);  // an https request got a response without TLS

// A response from the port itself, which has not processed the request.
enum class PortRefusal : std::uint8_t { kNone, kClosing, kTlsRequired };
PortRefusal decode_port_refusal(int status, std::string_view body);
constexpr std::string_view kClosingNotice = "the member is closing the connection and did not process the request";

bool has_header(const Json& answer);           // true of every successful response and stream message of a member
Revision header_revision(const Json& answer);  // both also of a stream's message
std::uint64_t header_cluster(const Json& answer);
ResponseHeader decode_header(const Json& answer);

void append_base64(std::string& text, std::string_view bytes);
Json int64(std::int64_t number);  // as the gateway writes it

}  // namespace conclave::inline v1::internal
