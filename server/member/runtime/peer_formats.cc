#include "member/runtime/peer_formats.h"

#include "base/text.h"

namespace member {

Status check_peers_support(const Feature& feature, const std::vector<apply::Member>& members, uint64_t own_id,
                           const Network* network) {
  for (const apply::Member& member : members) {
    if (member.id == own_id) continue;
    const uint16_t format = network != nullptr ? network->peer_format(member.id) : 0;
    if (format >= feature.peer_format) continue;
    return ::fail(Code::kFailedPrecondition,
                  "etcdserver: cannot " + feature.first_use + " until every member is upgraded: member " +
                      hex_text(member.id) + (member.name.empty() ? "" : " (" + member.name + ")") +
                      (format == 0 ? " has not connected, so its release is unknown; start or remove it"
                                   : " runs a release without " + feature.name + "; upgrade it"));
  }
  return {};
}

}  // namespace member
