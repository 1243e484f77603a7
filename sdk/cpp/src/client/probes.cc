#include "client/probes.h"

#include <utility>

#include "client/login.h"
#include "codec/codec.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

// No response, or a proxy's report that it cannot reach the member.
bool is_unreachable(const HttpReply& reply) {
  return reply.status == 0 || !reply.failure.empty() || (reply.status >= 502 && reply.status <= 504);
}

constexpr const char* kHealthPath = "/health?exclude=NOSPACE";

// Returns `otherwise` if the response does not come from a member.
Probes::Finding finding_of_health(const HttpReply& reply, Probes::Finding otherwise) {
  const auto json = Json::parse(reply.body);
  if (!json || !json->has("health")) return otherwise;
  return reply.status == kHttpOk ? Probes::Finding::kAnswers : Probes::Finding::kNoLeader;
}

}  // namespace

Probes::Finding Probes::finding_of(std::size_t member, const HttpReply& reply, TimePoint sent_at) {
  if (reply.status == 0 || !reply.failure.empty()) return Finding::kSilent;
  const auto json = Json::parse(reply.body);
  std::scoped_lock lock(mutex_);
  leaders_ &= ~endpoint_bit(member);
  if (ended_) return Finding::kSilent;  // endpoints_ may have been destroyed
  // The login failed, and no member has responded to it.
  if (!reply.sent && !endpoints_.connected()) return Finding::kProxyReply;
  if (json && decode_error(*json)) return Finding::kAnswers;
  if (is_unreachable(reply)) return Finding::kSilent;
  if (!json || reply.status != kHttpOk || !has_header(*json)) return Finding::kProxyReply;
  if (!endpoints_.belongs(member, header_cluster(*json), sent_at)) return Finding::kSilent;  // as good as
  const ServerStatus status = decode_status(*json);
  if (status.leader_id == 0) return Finding::kNoLeader;
  if (status.leader_id == status.member_id) leaders_ |= endpoint_bit(member);
  return Finding::kAnswers;
}

std::string_view Probes::describe(Finding finding) {
  switch (finding) {
    case Finding::kAnswers:
      return "the member is healthy";
    case Finding::kNoLeader:
      return "the member has no leader";
    case Finding::kProxyReply:
      return "the response to a status request is not from a member";
    case Finding::kSilent:
      break;
  }
  return "a status request failed or timed out";
}

void Probes::ask(std::size_t member, std::chrono::milliseconds limit, Then then) {
  send(member, false, limit, std::move(then));
}

void Probes::ping(std::size_t member, std::chrono::milliseconds limit, Then then) {
  send(member, true, limit, std::move(then));
}

void Probes::send(std::size_t member, bool ping, std::chrono::milliseconds limit, Then then) {
  const std::size_t slot = ping ? kEndpointsMax + member : member;
  std::uint64_t number = 0;
  {
    std::scoped_lock lock(mutex_);
    if (ended_) return;
    Question& question = members_[slot];
    question.waiting.push_back(std::move(then));
    if (question.waiting.size() > 1) return;
    number = ++question.number;
  }
  const auto weak = weak_from_this();
  loop_.at(after(limit), weak_call(this, &Probes::expire, slot, number, after(kBacklogWaitMax)));
  const auto done = [weak, member, ping, slot, number, sent_at = BootClock::now()](const HttpReply& reply) {
    const auto self = weak.lock();
    if (!self) return;
    if (!ping) return self->answer(slot, number, self->finding_of(member, reply, sent_at));
    self->answer(slot, number, finding_of_health(reply, is_unreachable(reply) ? Finding::kSilent : Finding::kAnswers));
  };
  const auto target = endpoints_.member(member);
  auto exchange = ping ? target->get(kHealthPath, done) : target->post(method::kStatus, "{}", true, done);
  keep(slot, number, std::move(exchange));
  if (!ping && login_ != nullptr) loop_.at(after(limit / 3), weak_call(this, &Probes::bypass_login, member, number));
}

void Probes::expire(std::size_t slot, std::uint64_t number, TimePoint latest) {
  if (BootClock::now() >= latest || !endpoints_.backlogged()) return answer(slot, number, Finding::kSilent);
  loop_.at(after(kBacklogCheck), weak_call(this, &Probes::expire, slot, number, latest));
}

// A status request needs a token. If it is still waiting for one, the health check replaces it.
void Probes::bypass_login(std::size_t member, std::uint64_t number) {
  std::unique_lock lock(mutex_);
  const auto status = members_[member].number == number ? members_[member].exchange : nullptr;
  lock.unlock();
  if (!status || !login_->needed() || !status->cancel_unsent()) return;
  const auto done = [weak = weak_from_this(), member, number](const HttpReply& reply) {
    const Finding finding = finding_of_health(reply, reply.status == 0 ? Finding::kSilent : Finding::kProxyReply);
    if (const auto self = weak.lock()) self->answer(member, number, finding);
  };
  keep(member, number, endpoints_.member(member)->get(kHealthPath, done));
}

void Probes::keep(std::size_t slot, std::uint64_t number, std::shared_ptr<Exchange> exchange) {
  std::unique_lock lock(mutex_);
  Question& question = members_[slot];
  if (!ended_ && question.number == number && !question.waiting.empty()) {
    question.exchange = std::move(exchange);
    return;
  }
  lock.unlock();
  exchange->cancel();
}

void Probes::answer(std::size_t slot, std::uint64_t number, Finding finding) {
  std::vector<Then> waiting;
  std::shared_ptr<Exchange> exchange;
  {
    std::scoped_lock lock(mutex_);
    Question& question = members_[slot];
    if (ended_ || question.number != number) return;
    waiting.swap(question.waiting);
    exchange = std::move(question.exchange);
  }
  if (exchange && finding == Finding::kSilent) exchange->cancel();
  for (const Then& then : waiting) then(finding);
}

void Probes::end() {
  std::vector<Question> questions;
  {
    std::scoped_lock lock(mutex_);
    ended_ = true;
    questions.swap(members_);
    members_.resize(questions.size());
  }
  for (const Question& question : questions)
    if (question.exchange) question.exchange->cancel();
}

}  // namespace conclave::inline v1::internal
