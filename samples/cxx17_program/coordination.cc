// The only file that includes the SDK, and the only one that is compiled as C++20.
#include "coordination.h"

#include <conclave/conclave.h>

#include <chrono>

using namespace std::chrono_literals;

struct Coordination::State {
  struct Settings {
    int batch = 10;
  };

  static conclave::ConfigReloader<Settings> follow_settings(const conclave::Client& client,
                                                            const std::string& service) {
    conclave::ConfigOptions<Settings> options;
    options.prefix = "config/" + service + "/";
    options.bind = conclave::Fields<Settings>{}.optional("batch", &Settings::batch, conclave::between(1, 100));
    return conclave::ConfigReloader<Settings>::open(client, options).or_throw();
  }

  explicit State(const conclave::ServiceOptions& self)
      : config(follow_settings(client, self.service)), registration(registry.add(self).or_throw()) {}

  conclave::Client client = conclave::Client::open(conclave::ClientOptions::from_environment().or_throw()).or_throw();
  conclave::Session session = conclave::Session::open(client, {.reopen = true}).or_throw();
  conclave::ConfigReloader<Settings> config;
  conclave::Registry registry{client};
  conclave::Registration registration;
};

Coordination::Coordination(const std::string& service, const std::string& address, std::uint16_t port)
    : state_(std::make_unique<State>(conclave::ServiceOptions{.service = service, .address = address, .port = port})) {}

Coordination::~Coordination() = default;

int Coordination::batch() const { return state_->config.snapshot()->value.batch; }

std::string Coordination::update_locked(const std::string& key,
                                        const std::function<std::string(const std::string&)>& change) const {
  const conclave::Mutex mutex{state_->session, "locks/" + key};
  auto lock = mutex.lock({.timeout = 30s}).or_throw();
  const auto current = state_->client.get(key).or_throw();
  std::string value = change(current ? current->value : std::string());
  conclave::Txn store;
  store.then(conclave::op::put(key, value));
  lock.commit_and_unlock(store).or_throw();
  return value;
}
