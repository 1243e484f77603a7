#include "ctl/backup/s3_client.h"

#include "conclave/text.h"
#include "ctl/process/waiting.h"

namespace ctl::backup {
namespace {

constexpr std::chrono::milliseconds kFirstRetryDelay{250};

struct Problem {
  std::string text;
  bool temporary = false;
};

Problem transport_problem(const S3Exchange& exchange) {
  if (exchange.code == CURLE_PEER_FAILED_VERIFICATION) return {exchange.error + "; for a private CA, set --s3-cacert"};
  if (exchange.code == CURLE_SSL_CONNECT_ERROR)
    return {exchange.error + "; for a server without TLS, begin --s3-endpoint with http://", true};
  return {exchange.error, exchange.code != CURLE_SSL_CACERT_BADFILE && exchange.code != CURLE_URL_MALFORMAT};
}

Problem server_problem(S3Exchange& exchange, const S3Response& response, const std::string& own_region) {
  const long status = exchange.status;
  const std::string code = response.field("Code");
  std::string text = "HTTP status " + std::to_string(status);
  if (!code.empty()) text += conclave::truncate_utf8(", " + code + ": " + response.field("Message"), 500);
  if (text.ends_with('.')) text.pop_back();
  std::string region = exchange.headers["x-amz-bucket-region"];
  if (region.empty()) region = response.field("Region");
  if (!region.empty() && region != own_region) {
    text += "; set --s3-region " + region;
  } else if (code == "RequestTimeTooSkewed") {
    text += "; correct this machine's clock";
  } else if (code == "InvalidObjectState") {
    text += "; restore the object from its archive storage class first";
  } else if (code == "SignatureDoesNotMatch") {
    text += "; check the S3 credentials, and that no proxy changes the Host header";
  } else if (status == 413) {
    text += "; let the proxy in front of the S3 server accept requests of 8 MiB";
  } else if (status == 401 || status == 403) {
    text += "; check the S3 credentials and their permissions";
  } else if (code.empty() && status < 500) {
    text += " without an S3 response; check --s3-endpoint and --s3-addressing";
  }
  return {text, status == 200 || status == 408 || status == 429 || (status >= 500 && status != 501) ||
                    code == "RequestTimeout" || code == "BadDigest" || code == "XAmzContentSHA256Mismatch" ||
                    code == "IncompleteBody" || code == "ConditionalRequestConflict" || code == "OperationAborted"};
}

}  // namespace

S3Response S3Client::send(S3Request request) {
  for (int failures = 0;;) {
    S3Exchange exchange = connection_.exchange(request);
    S3Response response{.etag = exchange.headers["etag"]};
    // S3 can send the status 200 and white space first, and then an error or nothing.
    const bool parsed = response.document.load_buffer(exchange.body.data(), exchange.body.size());
    const std::string root = parsed ? response.document.document_element().name() : "";
    const bool as_expected = request.result.empty() ? root != "Error" : root == request.result;
    if (exchange.code == CURLE_OK && exchange.status / 100 == 2 && as_expected) return response;

    const Problem problem = exchange.code != CURLE_OK && root != "Error"
                                ? transport_problem(exchange)
                                : server_problem(exchange, response, options().address.region());
    request.offset += exchange.delivered;
    failures = exchange.delivered > 0 ? 1 : failures + 1;  // the object's size limits the attempts that make progress
    if (!problem.temporary || failures >= request.attempts) {
      const std::string message =
          request.method + " " + options().address.url(request.key, request.query) + ": " + problem.text;
      throw S3Failure(message, exchange.status);
    }
    if (!wait_unless_stopped(kFirstRetryDelay * (1 << (failures - 1)), request.stop.value_or(options().stop)))
      throw Failure(Exit::kInterrupted, "interrupted");
  }
}

std::optional<std::uint64_t> S3Client::object_size(const std::string& key) {
  const S3Response page = send({.query = {{"list-type", "2"}, {"prefix", key}}, .result = "ListBucketResult"});
  for (const pugi::xml_node object : page.items("Contents")) {
    if (object.child_value("Key") == key) return object.child("Size").text().as_ullong();
  }
  return std::nullopt;
}

}  // namespace ctl::backup
