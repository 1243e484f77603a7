#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <sstream>
#include <thread>
#include <utility>

#include "codec/codec.h"
#include "conclave/testing.h"
#include "member.h"
#include "runtime/classic_locale.h"
#include "runtime/clock.h"
#include "runtime/exhaustion.h"
#include "runtime/fork.h"
#include "runtime/random.h"

namespace conclave::testing {

namespace {

using internal::int64;
using internal::Json;
using Steady = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kLookEvery{3};
constexpr std::chrono::seconds kCallMax{10};
constexpr std::size_t kLogEndBytes = 2000;

Result<std::string> find_program(std::string named) {
  const char* variable = std::getenv("CONCLAVE_BIN");
  if (named.empty() && variable != nullptr) named = variable;
  if (!named.empty()) {
    if (::access(named.c_str(), X_OK) == 0) return named;
    return fail(Code::kNotFound, "there is no server program at " + named);
  }
  const char* path = std::getenv("PATH");
  std::istringstream folders(path == nullptr ? "" : path);
  for (std::string folder; std::getline(folders, folder, ':');) {
    std::string program = (folder.empty() ? "." : folder) + "/conclave";
    if (::access(program.c_str(), X_OK) == 0) return program;
  }
  return fail(Code::kNotFound,
              "no server program: name it in ClusterOptions::program or CONCLAVE_BIN, or add it to PATH");
}

}  // namespace

class Cluster::Impl {
 public:
  Impl(ClusterOptions options, std::string program, std::string folder)
      : options_(std::move(options)), program_(std::move(program)), folder_(std::move(folder)) {
    for (int i = 0; i < options_.members; ++i) {
      std::filesystem::create_directory(folder_ + "/" + std::to_string(i));
      members_.push_back(std::make_unique<Member>(wires_, i, folder_ + "/" + std::to_string(i)));
    }
  }
  ~Impl() {
    end_all(SIGKILL);
    std::error_code ignored;
    std::filesystem::remove_all(folder_, ignored);
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  Member& member(int number) const {
    if (number < 0 || number >= static_cast<int>(members_.size()))
      internal::stop_program({.code = Code::kInvalidArgument,
                              .message = "testing::Cluster: there is no member " + std::to_string(number)});
    return *members_[static_cast<std::size_t>(number)];
  }
  const std::vector<std::unique_ptr<Member>>& members() const { return members_; }
  Wires& wires() { return wires_; }
  const ClusterOptions& options() const { return options_; }

  void end_all(int signal) {
    for (const auto& member : members_) member->end(signal);
  }
  Status start(const std::vector<Member*>& members);
  Result<Json> call(const std::string& path, const Json& body) const;
  Result<Member*> leader() const;
  Status save();
  Status restore();

 private:
  bool majority_runs() const {
    const auto up = std::count_if(members_.begin(), members_.end(),
                                  [](const auto& member) { return member->running() && !member->paused(); });
    return 2 * static_cast<std::size_t>(up) > members_.size();
  }
  std::vector<std::string> command() const;
  Status wait(Member& member, Deadline until);

  const ClusterOptions options_;
  const std::string program_;
  const std::string folder_;
  const std::string token_ = "testing-" + internal::random_hex(16);
  Wires wires_{[this](std::uint16_t from, std::uint16_t to) {
    for (std::size_t i = 0; i < members_.size(); ++i)
      if (members_[i]->owns(from, to)) return static_cast<int>(i);
    return kClient;
  }};
  std::vector<std::unique_ptr<Member>> members_;
  bool saved_ = false;
};

std::vector<std::string> Cluster::Impl::command() const {
  std::string all;
  for (const auto& member : members_) all += (all.empty() ? "" : ",") + member->name() + "=" + member->peer_url();
  std::vector<std::string> command{program_, "--initial-cluster=" + all, "--initial-cluster-token=" + token_};
  command.insert(command.end(), options_.flags.begin(), options_.flags.end());
  return command;
}

Status Cluster::Impl::start(const std::vector<Member*>& members) {
  const auto until = Steady::now() + std::min<std::chrono::milliseconds>(options_.start_timeout, internal::kTimeoutMax);
  for (Member* member : members) member->spawn(command());
  for (Member* member : members)
    if (auto started = wait(*member, until); !started) return started;
  return {};
}

Status Cluster::Impl::wait(Member& member, Deadline until) {
  while (true) {
    const auto look = member.look();
    if (look == Member::Look::kServes || (look == Member::Look::kAnswers && !majority_runs())) return {};
    const bool ended = look == Member::Look::kEnded;
    if (ended || Steady::now() >= until) {
      std::string log = member.log();
      if (log.size() > kLogEndBytes) log.erase(0, log.size() - kLogEndBytes);
      return fail(Code::kUnavailable,
                  program_ + (ended ? " exited" : " did not become ready in time") + "; its log ends:\n" + log);
    }
    std::this_thread::sleep_for(kLookEvery);
  }
}

// Asks one member after the other until one does it.
Result<Json> Cluster::Impl::call(const std::string& path, const Json& body) const {
  Result<Json> answer = fail(Code::kUnavailable, "all members are down");
  for (const auto& member : members_) {
    if (!member->running() || member->paused()) continue;
    answer = member->call(path, body, Steady::now() + kCallMax);
    if (answer || answer.error().code != Code::kUnavailable) break;
  }
  return answer;
}

// Whom the majority names: one that was cut off may take itself for the leader for a while.
Result<Member*> Cluster::Impl::leader() const {
  const auto until = Steady::now() + std::min<std::chrono::milliseconds>(options_.start_timeout, internal::kTimeoutMax);
  while (Steady::now() < until) {
    std::map<std::uint64_t, Member*> by_id;
    std::map<std::uint64_t, std::size_t> votes;
    for (const auto& member : members_) {
      if (!member->running() || member->paused()) continue;
      const auto status =
          member->call("/v3/maintenance/status", Json::object(), Steady::now() + std::chrono::seconds(1));
      if (!status) continue;
      by_id[(*status)["header"]["member_id"].unsigned_integer()] = member.get();
      ++votes[(*status)["leader"].unsigned_integer()];
    }
    for (const auto& [id, count] : votes)
      if (2 * count > members_.size() && by_id.contains(id)) return by_id[id];
    std::this_thread::sleep_for(kLookEvery);
  }
  return fail(Code::kUnavailable, "the cluster has no leader");
}

// All stand still meanwhile, so the copy is what a crash of all at once would leave.
Status Cluster::Impl::save() {
  std::vector<Member*> stopped;
  for (const auto& member : members_) {
    if (member->running() && !member->paused()) {
      member->pause();
      stopped.push_back(member.get());
    }
  }
  std::error_code error;
  for (const auto& member : members_) {
    std::filesystem::remove_all(member->data() + ".saved", error);
    if (!error)
      std::filesystem::copy(member->data(), member->data() + ".saved", std::filesystem::copy_options::recursive, error);
    if (error) break;
  }
  for (Member* member : stopped) member->resume();
  saved_ = !error;
  if (error) return fail(Code::kInternal, "cannot copy the data: " + internal::error_text(error));
  return {};
}

Status Cluster::Impl::restore() {
  if (!saved_) return fail(Code::kFailedPrecondition, "nothing was saved");
  end_all(SIGKILL);
  std::vector<Member*> all;
  for (const auto& member : members_) {
    std::error_code error;
    std::filesystem::remove_all(member->data(), error);
    if (!error)
      std::filesystem::copy(member->data() + ".saved", member->data(), std::filesystem::copy_options::recursive, error);
    if (error) return fail(Code::kInternal, "cannot restore the data: " + internal::error_text(error));
    all.push_back(member.get());
  }
  return start(all);
}

void Clock::advance(std::chrono::nanoseconds by) { internal::move_clock(by); }

Result<Cluster> Cluster::start(ClusterOptions options) {
  if (options.members != 1 && options.members != 3)
    return fail(Code::kInvalidArgument, "a cluster has 1 or 3 members, not " + std::to_string(options.members));
  auto program = find_program(options.program);
  if (!program) return fail(std::move(program.error()));
  std::error_code error;
  std::string folder = (std::filesystem::temp_directory_path(error) / "conclave-testing-XXXXXX").string();
  if (error || ::mkdtemp(folder.data()) == nullptr)
    return fail(Code::kInternal, "cannot create a temporary directory at " + folder);
  auto cluster = internal::catch_exhaustion("cannot start the cluster", [&]() -> Result<Cluster> {
    return Cluster(internal::make_homebound<Impl>(std::move(options), std::move(*program), folder));
  });
  if (!cluster) {
    std::filesystem::remove_all(folder, error);
    return cluster;
  }
  if (auto started = cluster->restart_all(); !started) return fail(std::move(started.error()));
  return cluster;
}

Cluster::Cluster(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Cluster::Cluster(Cluster&&) noexcept = default;
Cluster& Cluster::operator=(Cluster&&) noexcept = default;
Cluster::~Cluster() = default;

int Cluster::size() const { return static_cast<int>(impl_->members().size()); }
const std::string& Cluster::endpoint(int member) const { return impl_->member(member).endpoint(); }
std::string Cluster::log(int member) const { return impl_->member(member).log(); }

std::vector<std::string> Cluster::endpoints() const {
  std::vector<std::string> all;
  for (const auto& member : impl_->members()) all.push_back(member->endpoint());
  return all;
}

ClientOptions Cluster::options() const {
  ClientOptions options;
  options.endpoints = endpoints();
  return options;
}

Result<int> Cluster::leader() const {
  const auto found = impl_->leader();
  if (!found) return fail(found.error());
  int number = 0;
  while (&impl_->member(number) != *found) ++number;
  return number;
}

void Cluster::stop(int member) { impl_->member(member).end(SIGTERM); }
void Cluster::kill(int member) { impl_->member(member).end(SIGKILL); }
void Cluster::kill_all() { impl_->end_all(SIGKILL); }

Status Cluster::restart(int member) {
  stop(member);
  return impl_->start({&impl_->member(member)});
}

Status Cluster::restart_all() {
  impl_->end_all(SIGTERM);
  std::vector<Member*> all;
  for (const auto& member : impl_->members()) all.push_back(member.get());
  return impl_->start(all);
}

void Cluster::pause(int member) { impl_->member(member).pause(); }
void Cluster::resume(int member) { impl_->member(member).resume(); }

void Cluster::black_hole(int member) {
  impl_->wires().black_hole(impl_->member(member).number());
  impl_->wires().silence(member);
}
void Cluster::black_hole_all() {
  for (int i = 0; i < size(); ++i) black_hole(i);
}
void Cluster::partition(int member) { impl_->wires().cut(impl_->member(member).number()); }
void Cluster::heal() { impl_->wires().heal(); }

Status Cluster::change_leader() {
  const auto from = impl_->leader();
  if (!from) return fail(from.error());
  for (const auto& member : impl_->members()) {
    if (member.get() == *from || !member->running() || member->paused()) continue;
    const auto until = Steady::now() + kCallMax;
    const auto status = member->call("/v3/maintenance/status", Json::object(), until);
    if (!status) return fail(status.error());
    const auto moved = (*from)->call("/v3/maintenance/transfer-leadership",
                                     Json::object().set("targetID", (*status)["header"]["member_id"].text()), until);
    if (!moved) return fail(moved.error());
    return {};
  }
  return fail(Code::kFailedPrecondition, "there is no other member to transfer leadership to");
}

Result<Revision> Cluster::compact() {
  const auto now = impl_->call("/v3/kv/range", Json::object().set("key", "AA==").set("count_only", true));
  if (!now) return fail(now.error());
  const std::int64_t revision = (*now)["header"]["revision"].integer();
  const auto done = impl_->call("/v3/kv/compaction", Json::object().set("revision", int64(revision)));
  if (!done) return fail(done.error());
  return Revision{revision};
}

Status Cluster::expire(LeaseId lease) {
  const auto revoked = impl_->call("/v3/lease/revoke", Json::object().set("ID", int64(number(lease))));
  if (!revoked) return fail(revoked.error());
  return {};
}

Status Cluster::save() { return impl_->save(); }
Status Cluster::restore() { return impl_->restore(); }

}  // namespace conclave::testing
