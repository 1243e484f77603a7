#include "member/once_proposer.h"

#include <utility>

namespace member {

using conclavepb::ClientChange;

OnceProposer::OnceProposer(const apply::Applier& applier, Random& random, Propose propose, metrics::Registry& metrics)
    : applier_(applier), random_(random), propose_(std::move(propose)) {
  const auto read = [&applier](auto field) {
    return [&applier, field] { return static_cast<double>(field(applier.once_stats())); };
  };
  metrics.gauge("conclave_once_clients", "Registered client identities.",
                read([](const auto& stats) { return stats.table.clients; }));
  metrics.gauge("conclave_once_table_bytes", "Size of the client table, as counted against its limit.",
                read([](const auto& stats) { return stats.table.bytes; }));
  metrics.counter_from("conclave_once_evictions_total", "Client identities that were evicted to make room.",
                       read([](const auto& stats) { return stats.evictions; }));
  metrics.counter_from("conclave_once_repeats_total", "Repeated writes that got their stored result.",
                       read([](const auto& stats) { return stats.repeats; }));
}

void OnceProposer::propose(conclavepb::Entry command, Done done, Wanted wanted) {
  if (command.has_client_change() && command.client_change().kind() == ClientChange::REGISTER) {
    command.mutable_client_change()->set_random(random_.next());
  }
  if (applier_.once_stats().table.enabled) return propose_(std::move(command), std::move(done), std::move(wanted));
  auto created = [this, command = std::move(command), done = std::move(done), wanted](Result<apply::Message> applied) {
    if (!applied) return done(std::move(applied));
    propose_(command, done, wanted);
  };
  create_table(std::move(created), std::move(wanted));
}

void OnceProposer::create_table(Done done, Wanted wanted) const {
  if (applier_.once_stats().table.enabled) return done(apply::Message{});
  conclavepb::Entry creation;  // has no effect if the table exists by then
  creation.set_internal(true);
  creation.mutable_client_change()->set_kind(ClientChange::ENABLE);
  propose_(std::move(creation), std::move(done), std::move(wanted));
}

void OnceProposer::refuse_unless_repeat(const conclavepb::Entry& write, Done done,
                                        std::function<void(Done)> refuse) const {
  if (!write.has_identity()) return refuse(std::move(done));
  conclavepb::Entry refusal;
  refusal.mutable_client_change()->set_kind(ClientChange::REFUSE_FOR_SPACE);
  *refusal.mutable_identity() = write.identity();
  refusal.set_request_checksum(write.request_checksum());
  refusal.set_user(write.user());
  refusal.set_auth_revision(write.auth_revision());
  auto decided = [done = std::move(done), refuse = std::move(refuse)](Result<apply::Message> response) {
    if (!response && response.error().message == apply::kErrorNoSpace) return refuse(done);
    done(std::move(response));
  };
  propose_(std::move(refusal), std::move(decided), {});
}

}  // namespace member
