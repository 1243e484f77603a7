#include "client/members/member_follower.h"

#include <utility>

#include "client/calls/proxy_reply.h"
#include "client/core.h"
#include "client/members/endpoint_urls.h"
#include "client/probes.h"
#include "codec/codec.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kIgnoredUrlsMax = 256;

// Runs `task` on the timer thread, unless the client is closed by then.
template <class Task>
void run_while_open(Core& core, TimePoint when, Task task) {
  core.loop().at(when, [weak = core.weak_from_this(), task = std::move(task)] {
    if (const auto alive = weak.lock(); alive && !alive->closed()) task();
  });
}

}  // namespace

void MemberFollower::start() {
  run_while_open(core_, BootClock::now(), [this] { read_list(); });
}

void MemberFollower::endpoints_changed() {
  run_while_open(core_, BootClock::now(), [this] {
    Endpoints& endpoints = core_.endpoints();
    if (!endpoints.any_untried(endpoints.failing())) endpoints.set_active(endpoints.active() | configured_);
  });
}

void MemberFollower::read_list() {
  // A linearizable read keeps a partitioned member from returning an outdated list.
  core_.start(json_request(method::kMemberList, Json::object().set("linearizable", true), Effect::kNone),
              {Purpose::kRecipe, after(core_.call_timeout())},
              [this](Result<Reply> reply) {  // the call keeps the core alive
                run_while_open(core_, BootClock::now(), [this, reply = std::move(reply)] { on_list(reply); });
              });
}

void MemberFollower::on_list(const Result<Reply>& reply) {
  if (reply) {
    apply(*reply);
  } else if (!failure_logged_) {
    core_.log(LogLevel::kWarning, "cannot read the member list, keeping the current endpoints: " +
                                      printable_excerpt(to_string(reply.error())));
  }
  failure_logged_ = !reply;
  const bool retry = !reply && reply.error().outcome != Outcome::kNeverWorks;
  const Tuning& tuning = core_.tuning();
  run_while_open(core_, after(retry ? tuning.member_check : tuning.member_list), [this] { read_list(); });
}

void MemberFollower::apply(const Reply& list) {
  Endpoints& endpoints = core_.endpoints();
  listed_ = 0;
  for (const std::string& advertised : decode_client_urls(list.json)) {
    const auto url = usable_member_url(advertised, list.endpoint);
    const auto index = url ? endpoints.find_or_add(*url, configured_ | listed_) : std::nullopt;
    if (index) {
      listed_ |= endpoint_bit(*index);
    } else {
      ignore(advertised, url ? "the limit is " + std::to_string(kEndpointsMax) + " endpoints" : url.error().message);
    }
  }
  const std::uint64_t active = endpoints.active();
  for (const std::size_t i : endpoint_indexes(listed_ & ~active)) probe(i);

  const std::uint64_t healthy = active & ~endpoints.failing();
  if ((listed_ & healthy) == 0) return;  // nothing is removed until a listed endpoint works
  const std::uint64_t kept = (active & listed_) | (healthy & configured_);
  for (const std::size_t i : endpoint_indexes(active & ~kept))
    core_.log(LogLevel::kInfo, "removed endpoint " + endpoints.url(i) + ": it is not in the member list");
  endpoints.set_active(kept);
}

void MemberFollower::probe(std::size_t endpoint) {
  core_.probes().ask(
      endpoint, core_.step_timeout(),
      [this, weak = core_.weak_from_this(), endpoint, url = core_.endpoints().url(endpoint)](Probes::Finding finding) {
        const auto core = weak.lock();
        if (!core) return;
        run_while_open(*core, BootClock::now(), [this, endpoint, url, finding] {
          if (core_.endpoints().url(endpoint) != url) return;  // the index was reused
          if (finding == Probes::Finding::kAnswers) return activate(endpoint);
          ignore(url, std::string(Probes::describe(finding)));
        });
      });
}

void MemberFollower::activate(std::size_t endpoint) {
  Endpoints& endpoints = core_.endpoints();
  if ((listed_ & ~endpoints.active() & endpoint_bit(endpoint)) == 0) return;
  endpoints.set_active(endpoints.active() | endpoint_bit(endpoint));
  const std::string url = endpoints.url(endpoint);
  ignored_.erase(url);
  core_.log(LogLevel::kInfo, "added endpoint " + url + " from the member list");
}

void MemberFollower::ignore(const std::string& url, const std::string& cause) {
  const std::string shown = printable_excerpt(url);
  if (ignored_.size() < kIgnoredUrlsMax && ignored_.insert(shown).second)
    core_.log(LogLevel::kWarning, "not using " + shown + " from the member list: " + cause);
}

}  // namespace conclave::inline v1::internal
