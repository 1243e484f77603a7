#include "rpc/access/admission.h"

namespace rpc {

constexpr const char* kErrorNotForLearners = "etcdserver: rpc not supported for learner";

http::UnaryHandler LearnerAdmission::wrap(const std::string& method, http::UnaryHandler handler) {
  if (method == "/etcdserverpb.Maintenance/Status" || method == "/conclavepb.Clients/List") return handler;
  if (method == "/etcdserverpb.Auth/Authenticate") return handler;  // the other calls need a token
  return [this, is_range = method == "/etcdserverpb.KV/Range", handler = std::move(handler)](http::UnaryCall&& call) {
    const bool serializable = is_range && static_cast<const etcdserverpb::RangeRequest&>(*call.request).serializable();
    if (!serializable && member_.is_learner()) return call.reply.fail(Code::kFailedPrecondition, kErrorNotForLearners);
    handler(std::move(call));
  };
}

http::StreamOpener LearnerAdmission::wrap(const std::string& method, http::StreamOpener open) {
  if (method == "/etcdserverpb.Maintenance/Snapshot") return open;
  return [this, open = std::move(open)](http::StreamStart start) -> Result<std::unique_ptr<http::StreamHandler>> {
    if (member_.is_learner()) return ::fail(Code::kFailedPrecondition, kErrorNotForLearners);
    return open(std::move(start));
  };
}

}  // namespace rpc
