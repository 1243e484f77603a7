// The routes of the HTTP API. They report errors by throwing conclave::Exception.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "gateway/access/callers.h"
#include "gateway/agent/caller_hosts.h"
#include "gateway/checks/prober.h"
#include "gateway/http/query.h"
#include "gateway/view/views.h"

namespace gateway {

struct Backend {
  const conclave::Client& client;  // the gateway's own
  const ServiceView& services;
  const std::deque<KeyView>& keys;
  Callers& callers;
  const CallerHosts& hosts;
  const Prober& prober;
  Log log;
  std::string datacenter;
  std::string version;
};

struct Call {
  const Backend& backend;
  const serve::HttpRequest& request;
  const Caller& caller;
  Query query;
  std::string argument;  // the rest of the path

  std::string service_prefix(const std::string& name) const { return backend.services.source().prefix() + name + "/"; }
  // The node whose instances are listed first, or empty. The caller's agent would run on the caller's host.
  std::string near() const {
    const std::string node = query.text("near");
    return node == "_agent" || node == "_ip" ? backend.hosts.address_of(request.peer) : node;
  }
  bool may_see(const std::string& service) const {
    return caller.may(conclave::AuthAccess::kRead, service_prefix(service), true);
  }
};

// What a read found in memory. The body is rendered only if no request for the same index has rendered it.
struct Resource {
  Index index = 0;                                // zero: it is neither cached nor waited for
  std::function<Index()> latest_index = nullptr;  // must not refer to the Call
  std::chrono::milliseconds staleness{};
  const SharedSync* sync = nullptr;  // of its view, for a consistent read
  bool is_large = false;             // rendering it would delay other requests
  bool is_filtered = false;          // by the caller's permissions
  std::string variant = {};          // whatever else the body depends on
  const char* content_type = "application/json";
  std::function<std::string()> render = nullptr;  // null: not found
};

struct Completion {
  std::string json = {};
  // The response waits briefly until the catalog shows these revisions.
  conclave::Revision record_written{};
  conclave::Revision definition_written{};
};

struct Route {
  std::string method = "GET";
  std::string path = {};  // with a final slash, it takes an argument
  std::vector<std::string> parameters = {};
  bool is_public = false;  // it ignores credentials
  // One of these is set.
  std::function<Resource(const Call&)> read = nullptr;  // does not block
  Completion (*run)(const Call&) = nullptr;             // sends requests to the cluster; not for anonymous callers
};

std::vector<Route> service_routes();
std::vector<Route> key_routes();
std::vector<Route> agent_routes();

}  // namespace gateway
