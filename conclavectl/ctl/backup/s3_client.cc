#include "ctl/backup/s3_client.h"

#include <charconv>

#include "conclave/text.h"
#include "ctl/output/text.h"
#include "ctl/process/waiting.h"

namespace ctl::backup {
namespace {

constexpr std::chrono::milliseconds kFirstRetryDelay{250};

struct Problem {
  std::string text;
  bool temporary = false;
};

Problem transport_problem(const S3Exchange& exchange, const std::string& endpoint_option) {
  if (exchange.code == CURLE_PEER_FAILED_VERIFICATION) return {exchange.error + "; for a private CA, set --s3-cacert"};
  if (exchange.code == CURLE_SSL_CONNECT_ERROR)
    return {exchange.error + "; for a server without TLS, begin " + endpoint_option + " with http://", true};
  return {exchange.error, exchange.code != CURLE_SSL_CACERT_BADFILE && exchange.code != CURLE_URL_MALFORMAT};
}

Problem server_problem(long status, pugi::xml_node error) {
  const std::string code = error.child_value("Code");
  std::string text = "HTTP status " + std::to_string(status);
  if (!code.empty()) text += conclave::truncate_utf8(", " + code + ": " + error.child_value("Message"), 500);
  if (text.ends_with('.')) text.pop_back();
  return {text, status == 200 || status == 408 || status == 429 || (status >= 500 && status != 501) ||
                    code == "RequestTimeout" || code == "BadDigest" || code == "XAmzContentSHA256Mismatch" ||
                    code == "IncompleteBody" || code == "ConditionalRequestConflict" || code == "OperationAborted" ||
                    code == "Throttling" || code == "IDPCommunicationError" || code == "InvalidIdentityToken"};
}

std::string s3_advice(const S3Request& request, S3Exchange& exchange, pugi::xml_node error, const S3Options& options) {
  const long status = exchange.status;
  const std::string code = error.child_value("Code");
  const auto mentions = [text = lower_case(code + " " + error.child_value("Message"))](const char* word) {
    return text.find(word) != std::string::npos;
  };
  std::string region = exchange.headers["x-amz-bucket-region"];
  if (region.empty()) region = error.child_value("Region");
  if (!region.empty() && region != options.address.region()) return "; set --s3-region " + region;
  if (code == "RequestTimeTooSkewed") return "; correct this machine's clock";
  if (code == "InvalidObjectState") return "; restore the object from its archive storage class first";
  if (code == "SignatureDoesNotMatch") return "; check the S3 credentials, and that no proxy changes the Host header";
  if (code == "SecondLevelDomainForbidden" || mentions("pathstyle") || mentions("virtual host") || mentions("virtual-"))
    return "; the server refuses path-style addressing, so set --s3-addressing virtual";
  if (mentions("kms")) return "; check --s3-sse, --s3-sse-kms-key and the permissions on the KMS key";
  if (status == 413) return "; let the proxy in front of the S3 server accept requests of 8 MiB";
  // A listing with the same credentials precedes every upload.
  if (code == "AccessDenied" && (request.method == "PUT" || request.method == "POST"))
    return "; check the permission s3:PutObject, and set --s3-sse and --s3-sse-kms-key to the server-side encryption "
           "that the bucket's policy demands";
  if (status == 401 || status == 403) return "; check the S3 credentials and their permissions";
  return code.empty() && status < 500 ? " without an S3 response; check --s3-endpoint and --s3-addressing" : "";
}

}  // namespace

S3Response S3Client::send(S3Request request) {
  const Url url = options().address.url(request.key, request.query);
  return send_to(Service::kS3, url, std::move(request));
}

S3Response S3Client::send_to(Service service, const Url& url, S3Request request) {
  const bool s3 = service == Service::kS3;
  for (int failures = 0;;) {
    S3Exchange exchange = connection_.exchange(url, request, s3 ? &credentials_for(request) : nullptr);
    S3Response response{.headers = exchange.headers};
    // S3 can send the status 200 and white space first, and then an error or nothing.
    const bool parsed = response.document.load_buffer(exchange.body.data(), exchange.body.size());
    const pugi::xml_node element = response.document.document_element();
    const std::string root = parsed ? element.name() : "";
    const bool as_expected = request.result.empty() ? root != "Error" : root == request.result;
    if (exchange.code == CURLE_OK && exchange.status / 100 == 2 && as_expected) return response;

    const bool responded = exchange.code == CURLE_OK || root == "Error";
    const pugi::xml_node error = root == "ErrorResponse" ? element.child("Error") : element;
    Problem problem = responded ? server_problem(exchange.status, error)
                                : transport_problem(exchange, s3 ? "--s3-endpoint" : "--sts-endpoint");
    if (const std::string_view code = error.child_value("Code");
        s3 && (code == "ExpiredToken" || code == "TokenRefreshRequired"))
      problem.temporary = credentials_.mark_expired();
    request.offset += exchange.delivered;
    failures = exchange.delivered > 0 ? 1 : failures + 1;  // the object's size limits the attempts that make progress
    if (!problem.temporary || failures >= request.attempts) {
      const std::string message = request.method + " " + url.text() + ": " + problem.text;
      if (s3)
        throw S3Failure(message + (responded ? s3_advice(request, exchange, error, options()) : ""), exchange.status);
      throw Failure(Exit::kError, "AssumeRoleWithWebIdentity failed: " + message +
                                      "; check --sts-endpoint, AWS_ROLE_ARN, the role's trust policy and the token");
    }
    if (!wait_unless_stopped(kFirstRetryDelay * (1 << (failures - 1)), request.stop.value_or(options().stop)))
      throw Failure(Exit::kInterrupted, "interrupted");
  }
}

const S3Credentials& S3Client::credentials_for(const S3Request& request) {
  return credentials_.current([&](const Url& url, const std::string& form) {
    return send_to(Service::kSts, url,
                   {.method = "POST",
                    .headers = {{"content-type", "application/x-www-form-urlencoded"}},
                    .body = form,
                    .result = "AssumeRoleWithWebIdentityResponse",
                    .attempts = request.attempts,
                    .stall_timeout = request.stall_timeout,
                    .stop = request.stop})
        .document;
  });
}

std::optional<std::uint64_t> S3Client::listed_size(const std::string& key) {
  const S3Response page = send({.query = {{"list-type", "2"}, {"prefix", key}}, .result = "ListBucketResult"});
  for (const pugi::xml_node object : page.items("Contents")) {
    if (object.child_value("Key") == key) return object.child("Size").text().as_ullong();
  }
  return std::nullopt;
}

std::optional<std::uint64_t> S3Client::object_size(const std::string& key) {
  if (const auto listed = listed_size(key)) return listed;
  try {
    const std::string length = send({.method = "HEAD", .key = key, .attempts = 1}).headers["content-length"];
    std::uint64_t bytes = 0;
    if (std::from_chars(length.data(), length.data() + length.size(), bytes).ec != std::errc()) return std::nullopt;
    return bytes;
  } catch (const S3Failure&) {
    return std::nullopt;  // absent or not readable
  }
}

}  // namespace ctl::backup
