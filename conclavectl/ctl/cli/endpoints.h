// Sends a request to each of several members.
#pragma once

#include <future>
#include <string>
#include <vector>

#include "conclave/maintenance.h"
#include "ctl/cli/context.h"

namespace ctl {

// The client URLs that the members advertise. The list is read without a quorum, so it also works during an outage.
std::vector<std::string> cluster_endpoints(Context& context);

// --endpoints, or cluster_endpoints() if the command's --cluster flag is set.
std::vector<std::string> selected_endpoints(Context& context, const Arguments& arguments);

// Calls request(const Maintenance&), which returns a Result, for all endpoints in parallel. Keeps their order.
template <class Request>
auto query_endpoints(Context& context, const std::vector<std::string>& endpoints, Request request) {
  using Response = std::invoke_result_t<Request, const conclave::Maintenance&>;
  const conclave::ClientOptions& options = context.options();
  std::vector<std::future<Response>> pending;
  pending.reserve(endpoints.size());
  for (const std::string& endpoint : endpoints) {
    pending.push_back(std::async(std::launch::async, [&options, &request, &endpoint]() -> Response {
      const auto member = conclave::Maintenance::open(options, endpoint);
      if (!member) return conclave::fail(member.error());
      return request(*member);
    }));
  }
  std::vector<Response> responses;
  responses.reserve(pending.size());
  for (auto& response : pending) responses.push_back(response.get());
  return responses;
}

std::vector<conclave::Result<conclave::MemberStatus>> query_statuses(Context& context,
                                                                     const std::vector<std::string>& endpoints);

}  // namespace ctl
