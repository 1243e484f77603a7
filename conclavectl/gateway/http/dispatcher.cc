#include "gateway/http/dispatcher.h"

#include <absl/strings/str_cat.h>

#include <algorithm>
#include <utility>

namespace gateway {

// One thread at a time works on it.
struct Dispatcher::Request {
  serve::Exchange exchange;
  const Route* route = nullptr;
  std::shared_ptr<const Caller> caller = nullptr;
  Clock::time_point arrived = Clock::now();
  const SharedSync* sync = nullptr;  // set once a consistent read has been queued for it
  bool has_waited = false;
  bool may_take_long = false;

  Call call(const Backend& backend) const {
    const serve::HttpRequest& http = exchange.request();
    return {backend, http, *caller, Query(http.query), http.path.substr(route->path.size())};
  }
};

namespace {

constexpr std::chrono::seconds kQueuedMax{10};
constexpr std::chrono::seconds kForeignIndexWait{2};
constexpr std::chrono::seconds kOwnWriteWait{1};

serve::HttpResponse text_response(unsigned status, std::string text) {
  return {.status = status, .headers = {{"Content-Type", "text/plain; charset=utf-8"}}, .body = std::move(text)};
}

serve::HttpResponse error_response(const conclave::Error& error) {
  if (error.code == Code::kPermissionDenied || is_login_failure(error))
    return text_response(403, "Permission denied: " + error.message);
  if (error.outcome == conclave::Outcome::kMayHaveHappened)
    return text_response(503, error.message + "; the change may have been made, and is safe to repeat");
  static const std::map<Code, unsigned> statuses = {
      {Code::kInvalidArgument, 400}, {Code::kNotFound, 404},          {Code::kAlreadyExists, 409},
      {Code::kAborted, 409},         {Code::kResourceExhausted, 429}, {Code::kUnimplemented, 501},
      {Code::kUnavailable, 503},     {Code::kDeadlineExceeded, 503},  {Code::kCancelled, 503}};
  return text_response(statuses.contains(error.code) ? statuses.at(error.code) : 500, error.message);
}

// Covers everything that the body depends on, except the index.
std::string cache_key(const Route& route, const Call& call, const Resource& resource) {
  std::string key;
  const auto add = [&key](const std::string& part) { absl::StrAppend(&key, part.size(), ":", part); };
  add(resource.is_filtered ? absl::StrCat(call.caller.generation, " ", call.caller.credentials.user) : "");
  add(call.request.path);
  add(resource.variant);
  add(call.query.flag("pretty") ? "pretty" : "");
  for (const auto& [name, value] : call.request.query) {
    if (std::ranges::count(route.parameters, name) != 0) add(absl::StrCat(name, "=", value));
  }
  return key;
}

}  // namespace

Dispatcher::Dispatcher(Backend backend, std::vector<Route> routes, Waiters& waiters,
                       std::vector<std::string> allowed_hosts, Log log)
    : backend_(std::move(backend)),
      routes_(std::move(routes)),
      waiters_(waiters),
      allowed_hosts_(std::move(allowed_hosts)),
      log_(std::move(log)) {}

void Dispatcher::handle(serve::Exchange exchange) {
  attempt(&Dispatcher::admit, std::make_shared<Request>(Request{std::move(exchange)}));
}

void Dispatcher::stop() {
  stopping_.request_stop();
  waiters_.stop();
  for (WorkerPool* queue : {&logins_, &writes_, &large_reads_, &listings_, &syncs_}) queue->stop();
}

void Dispatcher::admit(const SharedRequest& request) {
  const serve::HttpRequest& http = request->exchange.request();
  // Browsers always send a Host header. The health checks of some proxies do not.
  if (http.headers.contains("host") && !http.has_allowed_host(allowed_hosts_))
    refuse(Code::kPermissionDenied, "the host name " + excerpt(http.host_name()) +
                                        " is not allowed; if it is yours, start the gateway with --allow-host");
  if (http.headers.contains("origin") || http.header("sec-fetch-site").ends_with("-site"))
    refuse(Code::kPermissionDenied, "the gateway refuses requests from web pages");
  const auto route = std::ranges::find_if(routes_, [&](const Route& candidate) {
    return candidate.path.ends_with('/') ? http.path.starts_with(candidate.path) : http.path == candidate.path;
  });
  // Clients would take 404 for an empty result.
  if (route == routes_.end())
    refuse(http.path.starts_with("/v1/") ? Code::kUnimplemented : Code::kNotFound,
           "the gateway does not support " + excerpt(http.path.substr(0, http.path.find_first_of("=:"))));
  request->route = &*route;
  if (route->method != (http.method == "HEAD" ? "GET" : http.method)) {
    auto response = text_response(405, "the gateway does not support " + excerpt(http.method) + " on " + route->path);
    response.headers.emplace_back("Allow", route->method);
    return respond(*request, std::move(response));
  }
  if (http.body_too_large)
    return respond(*request, text_response(413, absl::StrCat("the body exceeds ", kBodyBytesMax >> 10U, " KiB")));
  const Query query(http.query);
  query.refuse_others(route->parameters, backend_.datacenter);
  if (query.has("wait")) query.wait();  // validates
  identify(request);
}

void Dispatcher::identify(const SharedRequest& request) {
  request->caller = request->route->is_public ? std::make_shared<const Caller>(Caller{.anonymous = true})
                                              : backend_.callers.find(read_credentials(request->exchange.request()));
  request->caller ? dispatch(request) : defer(logins_, &Dispatcher::log_in, request);
}

void Dispatcher::log_in(const SharedRequest& request) {
  request->caller = backend_.callers.log_in(read_credentials(request->exchange.request()).value());
  dispatch(request);
}

void Dispatcher::dispatch(const SharedRequest& request) {
  if (request->route->read) return read(request);
  if (request->caller->anonymous) refuse(Code::kPermissionDenied, "this request needs credentials");
  defer(request->route->method == "GET" ? listings_ : writes_, &Dispatcher::run, request);
}

void Dispatcher::read(const SharedRequest& request) {
  const Call call = request->call(backend_);
  const Resource resource = request->route->read(call);
  if (resource.sync != nullptr && call.query.flag("consistent") &&
      std::exchange(request->sync, resource.sync) == nullptr)
    return defer(syncs_, &Dispatcher::sync, request);
  if (!std::exchange(request->has_waited, true) && resource.index != 0 && call.query.index() >= resource.index)
    return block(request, resource);
  serve::HttpResponse response{.status = resource.render ? 200U : 404U,
                               .headers = {{"X-Consul-KnownLeader", resource.staleness.count() == 0 ? "true" : "false"},
                                           {"X-Consul-LastContact", std::to_string(resource.staleness.count())}}};
  if (resource.index != 0) response.headers.emplace_back("X-Consul-Index", std::to_string(resource.index));
  if (!resource.render) return respond(*request, std::move(response));
  response.headers.emplace_back("Content-Type", resource.content_type);
  const bool pretty = call.query.flag("pretty") && std::string_view(resource.content_type) == "application/json";
  const auto render = [&] { return pretty ? indent_json(resource.render()) : resource.render(); };
  const std::string key = cache_key(*request->route, call, resource);
  response.shared_body = resource.index == 0 ? bodies_.track(render()) : bodies_.find(key, resource.index);
  if (!response.shared_body) {
    if (resource.is_large && !std::exchange(request->may_take_long, true))
      return defer(large_reads_, &Dispatcher::identify, request);
    response.shared_body = bodies_.store(key, resource.index, render());
  }
  respond(*request, std::move(response));
}

void Dispatcher::sync(const SharedRequest& request) {
  request->sync->run(request->arrived, stopping_.get_token());
  identify(request);
}

// An index that is ahead comes from another gateway or from before a restore, so the client may have other data. It
// gets a response soon, but not at once, or a client that alternates between gateways would never wait.
void Dispatcher::block(const SharedRequest& request, const Resource& resource) {
  const Query query(request->exchange.request().query);
  auto wait = query.wait();
  if (query.index() > resource.index) wait = std::min<std::chrono::nanoseconds>(wait, kForeignIndexWait);
  if (!waiters_.add({.deadline = Clock::now() + wait,
                     .ready = [latest = resource.latest_index, seen = resource.index] { return latest() != seen; },
                     .abandoned = [request] { return request->exchange.client_has_left(); },
                     .resume = [this, request] { attempt(&Dispatcher::identify, request); }}))
    refuse(Code::kResourceExhausted, "the gateway holds its maximum of blocking queries; run more gateways");
}

void Dispatcher::run(const SharedRequest& request) {
  const Call call = request->call(backend_);
  Completion done = request->route->run(call);
  if (!done.json.empty())
    return respond(*request, {.headers = {{"Content-Type", "application/json"}},
                              .shared_body = bodies_.track(call.query.flag("pretty") ? indent_json(done.json)
                                                                                     : std::move(done.json))});
  const auto visible = [this, done] {
    const auto catalog = backend_.services.catalog();
    return catalog->revision() >= done.record_written && catalog->definitions()->revision >= done.definition_written;
  };
  const auto acknowledge = [this, request] { respond(*request, {}); };
  if (visible() || !waiters_.add({Clock::now() + kOwnWriteWait, visible, [] { return false; }, acknowledge}))
    acknowledge();
}

void Dispatcher::attempt(Step step, const SharedRequest& request) try {
  (this->*step)(request);
} catch (const conclave::Exception& failure) {
  respond(*request, error_response(failure.error()));
} catch (const std::exception& failure) {
  respond(*request, text_response(500, "internal error: " + excerpt(failure.what())));
}

void Dispatcher::defer(WorkerPool& queue, Step step, const SharedRequest& request) {
  queue.submit([this, step, request, deadline = Clock::now() + kQueuedMax] {
    if (Clock::now() < deadline) return attempt(step, request);
    respond(*request, text_response(503, "the cluster is unreachable, or the gateway is overloaded"));
  });
}

// Many clients hide the text of an error, so the log gets one per second. No such text contains credentials.
void Dispatcher::respond(const Request& request, serve::HttpResponse response) {
  ++responses_.at(response.status);
  const bool is_probe = request.route != nullptr && request.route->is_public;
  if (response.status != 200 && !response.body.empty() && !is_probe &&
      Clock::now() > last_logged_.load() + std::chrono::seconds(1)) {
    last_logged_ = Clock::now();
    log_(absl::StrCat("status ", response.status, " for ", request.exchange.request().peer,
                      request.route != nullptr ? " on " + request.route->path : "", ": ", response.body));
  }
  response.headers.emplace_back("X-Content-Type-Options", "nosniff");
  request.exchange.respond(std::move(response));
}

std::map<std::string, std::uint64_t> Dispatcher::responses() const {
  std::map<std::string, std::uint64_t> counts;
  for (std::size_t status = 0; status < responses_.size(); ++status) {
    if (responses_[status] != 0) counts[std::to_string(status)] = responses_[status];
  }
  return counts;
}

}  // namespace gateway
