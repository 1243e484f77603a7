// What is followed: registrations, lists of instances, configuration, keys to reconcile.
#include <atomic>
#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "conclave/config.h"
#include "conclave/discovery.h"
#include "conclave/informer.h"
#include "conclave/registry.h"
#include "faults/fault_matrix_insist.h"

namespace conclave::matrix {

namespace {

using namespace std::chrono_literals;

const CallOptions kSoon{.timeout = 30s};

template <class Ready>
bool reached(Ready ready, Clock::time_point until) {
  while (!ready()) {
    if (Clock::now() >= until) return false;
    std::this_thread::sleep_for(5ms);
  }
  return true;
}

class RegistryProbe : public Probe {
 public:
  RegistryProbe(const Client& client, std::chrono::seconds ttl) : registry_(client, {.ttl = ttl}) {
    ServiceOptions options;
    options.service = "registered";
    options.id = "one";
    options.address = "10.0.0.1";
    options.port = 80;
    options.on_state = [this](RegistrationState state, const std::string&) {
      std::scoped_lock lock(mutex_);
      interrupted_ = interrupted_ || (state == RegistrationState::kRegistering && registered_);
      registered_ = registered_ || state == RegistrationState::kRegistered;
    };
    registration_.emplace(registry_.add(std::move(options)).or_throw());
    registration_->wait_ready(kSoon).or_throw();
  }

  Seen look(Verdict expected, const Client& other, Clock::time_point until) override {
    Seen seen;
    const auto interrupted = [this] {
      std::scoped_lock lock(mutex_);
      return interrupted_;
    };
    if (expected == Verdict::kAnew) reached(interrupted, until);
    const bool there = reached(
        [&] {
          const auto found = other.get("/services/registered/one", {.call = rest(until)});
          return found && found->has_value() && registration_->state() == RegistrationState::kRegistered;
        },
        until);
    seen.at = Clock::now();
    if (!there) seen.trouble = "it is not registered";
    if (interrupted()) seen.verdict = Verdict::kAnew;
    return seen;
  }

 private:
  std::mutex mutex_;
  bool registered_ = false;
  bool interrupted_ = false;
  Registry registry_;
  std::optional<Registration> registration_;
};

class DiscoveryProbe : public Probe {
 public:
  DiscoveryProbe(const Client& client, const Client& other) {
    add(other);
    DiscoveryOptions options;
    options.service = "listed";
    options.on_change = [this](const std::shared_ptr<const InstanceList>& now) {
      if (now->instances.empty()) emptied_ = true;
    };
    discovery_.emplace(Discovery::open(client, std::move(options)).or_throw());
    discovery_->wait_ready(kSoon).or_throw();
  }
  void meanwhile(const Client& other) override { add(other); }
  Seen look(Verdict, const Client& other, Clock::time_point until) override {
    Seen seen;
    add(other);
    if (!reached([&] { return discovery_->snapshot()->instances.size() == static_cast<std::size_t>(count_); }, until))
      seen.trouble = "it does not follow";
    if (emptied_) seen.trouble = "the list was empty";
    seen.at = Clock::now();
    return seen;
  }

 private:
  void add(const Client& other) {
    const std::string id = "i" + std::to_string(++count_);
    write(other, "/services/listed/" + id,
          R"({"v": 1, "id": ")" + id + R"(", "service": "listed", "address": "10.0.0.1", "port": 80})");
  }
  int count_ = 0;
  std::atomic<bool> emptied_ = false;
  std::optional<Discovery> discovery_;
};

struct Config {
  int number = 0;
};

class ConfigProbe : public Probe {
 public:
  ConfigProbe(const Client& client, const Client& other) {
    meanwhile(other);
    ConfigOptions<Config> options;
    options.prefix = "config/";
    options.bind = Fields<Config>().required("number", &Config::number);
    options.on_rejected = [this](Revision, const Error&) { rejected_ = true; };
    options.call = kSoon;
    config_.emplace(ConfigReloader<Config>::open(client, std::move(options)).or_throw());
  }
  void meanwhile(const Client& other) override { write(other, "config/number", std::to_string(++number_)); }
  Seen look(Verdict, const Client& other, Clock::time_point until) override {
    Seen seen;
    meanwhile(other);
    if (!reached([&] { return config_->snapshot()->value.number == number_; }, until))
      seen.trouble = "it does not follow";
    if (rejected_) seen.trouble = "values were rejected";
    seen.at = Clock::now();
    return seen;
  }

 private:
  int number_ = 0;
  std::atomic<bool> rejected_ = false;
  std::optional<ConfigReloader<Config>> config_;
};

class InformerProbe : public Probe {
 public:
  InformerProbe(const Client& client, const Client& other) {
    write(other, "informed/still", "1");
    meanwhile(other);
    InformerOptions<int> options;
    options.prefix = "informed/";
    options.decode = [](const KeyValue& kv) -> Result<int> { return std::stoi(kv.value); };
    options.reconcile = [this](const std::string& key, const auto& now) -> Result<Requeue> {
      std::scoped_lock lock(mutex_);
      ++turns_[key];
      last_[key] = now ? now->value : -1;
      return Requeue::done();
    };
    informer_.emplace(Informer<int>::open(client, std::move(options)).or_throw());
    informer_->wait_ready(kSoon).or_throw();
    if (!reached([this] { return is_at(number_) && turns("informed/still") == 1; }, Clock::now() + 30s))
      (void)Status(fail(Code::kInternal, "the informer does not begin")).or_throw();
  }
  void meanwhile(const Client& other) override { write(other, "informed/changed", std::to_string(++number_)); }
  Seen look(Verdict expected, const Client& other, Clock::time_point until) override {
    Seen seen;
    meanwhile(other);
    if (!reached([this] { return is_at(number_); }, until)) seen.trouble = "it does not follow";
    if (expected == Verdict::kAnew) reached([this] { return turns("informed/still") > 1; }, until);
    if (turns("informed/still") > 1) seen.verdict = Verdict::kAnew;
    seen.at = Clock::now();
    return seen;
  }

 private:
  bool is_at(int number) {
    std::scoped_lock lock(mutex_);
    return last_["informed/changed"] == number;
  }
  int turns(const std::string& key) {
    std::scoped_lock lock(mutex_);
    return turns_[key];
  }
  int number_ = 0;
  std::mutex mutex_;
  std::map<std::string, int> turns_;
  std::map<std::string, int> last_;
  std::optional<Informer<int>> informer_;
};

}  // namespace

std::unique_ptr<Probe> registry_probe(const Client& client, const Client&, std::chrono::seconds ttl) {
  return std::make_unique<RegistryProbe>(client, ttl);
}
std::unique_ptr<Probe> discovery_probe(const Client& client, const Client& other, std::chrono::seconds) {
  return std::make_unique<DiscoveryProbe>(client, other);
}
std::unique_ptr<Probe> config_probe(const Client& client, const Client& other, std::chrono::seconds) {
  return std::make_unique<ConfigProbe>(client, other);
}
std::unique_ptr<Probe> informer_probe(const Client& client, const Client& other, std::chrono::seconds) {
  return std::make_unique<InformerProbe>(client, other);
}

}  // namespace conclave::matrix
