// Keeps a client's endpoints in step with the cluster's member list (ClientOptions::follow_members).
//
// An advertised URL becomes active once it responds to a probe as a member of the same cluster, and stays active while
// it is listed. A configured endpoint that is not listed, such as a load balancer, stays active until it fails while a
// listed one works. All configured endpoints become active again when every active endpoint has failed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

#include "conclave/result.h"

namespace conclave::inline v1::internal {

class Core;
struct Reply;

// The public functions are thread-safe. Everything else runs on the timer thread.
class MemberFollower {
 public:
  MemberFollower(Core& core, std::uint64_t configured) : core_(core), configured_(configured) {}

  void start();
  void endpoints_changed();

 private:
  void read_list();
  void on_list(const Result<Reply>& reply);
  void apply(const Reply& list);
  void probe(std::size_t endpoint);
  void activate(std::size_t endpoint);
  void ignore(const std::string& url, const std::string& cause);

  Core& core_;
  const std::uint64_t configured_;
  std::uint64_t listed_ = 0;
  std::set<std::string> ignored_;  // URLs that were logged as unusable
  bool failure_logged_ = false;
};

}  // namespace conclave::inline v1::internal
