#include "ctl/backup/s3_connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

#include <array>
#include <exception>
#include <utility>

#include "conclave/text.h"
#include "ctl/backup/crypto.h"
#include "ctl/cli/arguments.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "probe/system_authorities.h"

namespace ctl::backup {
namespace {

constexpr std::size_t kResponseBytesMax = 16U << 20U;

// The state that libcurl's callbacks share.
struct Transfer {
  CURL* curl;
  const S3Request& request;
  std::chrono::milliseconds stall_timeout;
  std::stop_token stop;
  S3Exchange result = {};
  std::exception_ptr failure = nullptr;
  std::size_t buffered = 0;
  curl_off_t moved = 0;
  std::chrono::steady_clock::time_point moved_at = std::chrono::steady_clock::now();

  void count_buffered(std::size_t bytes) {
    buffered += bytes;
    if (buffered > kResponseBytesMax) throw Failure(Exit::kError, "a response of the S3 server exceeds 16 MiB");
  }

  void take_header(std::string_view line) {
    count_buffered(line.size());
    const std::size_t colon = line.find(':');
    if (colon != std::string_view::npos)
      result.headers[lower_case(line.substr(0, colon))] = trim(line.substr(colon + 1));
  }

  void take_body(std::string_view bytes) {
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &result.status);
    if (!request.sink || result.status / 100 != 2) {
      count_buffered(bytes.size());
      result.body += bytes;
      return;
    }
    if (request.offset > 0 && result.status != 206)
      throw Failure(Exit::kError, "the download was cut, and the S3 server cannot resume it");
    request.sink(bytes);
    result.delivered += bytes.size();
  }
};

template <void (Transfer::*Take)(std::string_view)>
std::size_t on_bytes(char* data, std::size_t, std::size_t count, void* state) {
  Transfer& transfer = *static_cast<Transfer*>(state);
  try {
    (transfer.*Take)({data, count});
    return count;
  } catch (...) {
    transfer.failure = std::current_exception();
    return 0;
  }
}

int on_progress(void* state, curl_off_t, curl_off_t received, curl_off_t, curl_off_t sent) {
  Transfer& transfer = *static_cast<Transfer*>(state);
  const auto now = std::chrono::steady_clock::now();
  if (std::exchange(transfer.moved, received + sent) != received + sent) transfer.moved_at = now;
  if (transfer.request.sent != nullptr) *transfer.request.sent = static_cast<std::size_t>(sent);
  return transfer.stop.stop_requested() || now - transfer.moved_at > transfer.stall_timeout ? 1 : 0;
}

// Otherwise the kernel accepts megabytes at once, and a slow link looks stalled while it sends them.
int limit_unsent_bytes(void*, curl_socket_t socket, curlsocktype) {
  const int bytes = 128 << 10;
  ::setsockopt(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);
  return CURL_SOCKOPT_OK;
}

bool has_body(const S3Request& request) { return request.method == "PUT" || request.method == "POST"; }

S3Headers headers_of(const S3Request& request) {
  S3Headers headers = request.headers;
  if (request.offset > 0) headers["range"] = "bytes=" + std::to_string(request.offset) + "-";
  if (has_body(request)) headers.emplace("content-type", "application/octet-stream");
  if (request.method == "PUT") {  // Object Lock requires this, and some servers verify only this
    if (const auto sum = md5(request.body)) headers["content-md5"] = conclave::base64_encode(*sum);
  }
  return headers;
}

auto header_list(const S3Headers& headers) {
  curl_slist* list = nullptr;
  for (const auto& [name, value] : headers) {
    list = curl_slist_append(list, (name + ": " + value).c_str());
    if (list == nullptr) throw std::bad_alloc();
  }
  return std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)>(list, curl_slist_free_all);
}

void set_callbacks(Transfer& transfer) {
  CURL* const curl = transfer.curl;
  curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, curl_write_callback{on_bytes<&Transfer::take_header>});
  curl_easy_setopt(curl, CURLOPT_HEADERDATA, &transfer);
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, curl_write_callback{on_bytes<&Transfer::take_body>});
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &transfer);
  curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
  curl_easy_setopt(curl, CURLOPT_XFERINFODATA, &transfer);
  curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(curl, CURLOPT_SOCKOPTFUNCTION, limit_unsent_bytes);
}

}  // namespace

S3Connection::S3Connection(S3Options options) : options_(std::move(options)) {
  if (curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK) curl_.reset(curl_easy_init());
  if (!curl_) throw Failure(Exit::kError, "cannot initialize libcurl");
}

S3Exchange S3Connection::exchange(const Url& url, const S3Request& request, const S3Credentials* credentials) {
  CURL* const curl = curl_.get();
  const auto headers = header_list(credentials == nullptr ? headers_of(request)
                                                          : sign(request.method, url, headers_of(request), request.body,
                                                                 *credentials, options_.address.region()));
  Transfer transfer{curl, request, request.stall_timeout.value_or(options_.stall_timeout),
                    request.stop.value_or(options_.stop)};
  std::array<char, CURL_ERROR_SIZE> error{};
  set_callbacks(transfer);
  curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, error.data());
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  curl_easy_setopt(curl, CURLOPT_USERAGENT, "conclavectl");
  curl_easy_setopt(curl, CURLOPT_URL, url.text().c_str());
  curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  if (request.method == "HEAD") curl_easy_setopt(curl, CURLOPT_NOBODY, 1L);
  if (has_body(request)) {
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
  }
  if (options_.ca_file.empty()) {
    probe::use_system_authorities(curl);
  } else {
    curl_easy_setopt(curl, CURLOPT_CAINFO, options_.ca_file.c_str());
    curl_easy_setopt(curl, CURLOPT_CAPATH, nullptr);
  }

  S3Exchange& result = transfer.result;
  result.code = curl_easy_perform(curl);
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &result.status);
  curl_easy_reset(curl);  // keeps the connection
  if (transfer.failure) std::rethrow_exception(transfer.failure);
  result.error = error[0] != '\0' ? error.data() : curl_easy_strerror(result.code);
  if (result.code == CURLE_ABORTED_BY_CALLBACK) {
    if (transfer.stop.stop_requested()) throw Failure(Exit::kInterrupted, "interrupted");
    result.error = "no data was transferred for " + human_duration(transfer.stall_timeout);
  }
  return std::move(result);
}

}  // namespace ctl::backup
