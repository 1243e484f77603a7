// One process of crowd.py: its share of the instances, and its share of the views.
//
//   CONCLAVE_ENDPOINTS=... crowd_worker INDEX PROCESSES SERVICES VIEWS
//
// A line "FIRST LAST" on stdin says that the instances of these numbers shall be there and no others. Instance n is of
// service n % SERVICES and held by process n % PROCESSES. The answer is "agreed" once ours are registered and each of
// our views shows exactly what shall be there. It ends with its stdin, or with an error as soon as a registration ends
// or a view misses an instance that nobody removed.
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "conclave/conclave.h"

namespace {

using conclave::RegistrationState;

constexpr int kLookEveryMs = 10;  // a list may last less long, but on_state reports every expiry too

struct Share {
  int index = 0;
  int processes = 1;
  int services = 1;
  int views = 0;
};

struct Numbers {
  int first = 0;
  int last = 0;  // excluded
  bool has(int n) const { return n >= first && n < last; }
  int count(int service, int services) const {
    int found = 0;
    for (int n = first; n < last; ++n) found += n % services == service ? 1 : 0;
    return found;
  }
};

struct View {
  int service;
  conclave::Discovery discovery;
  std::shared_ptr<const conclave::InstanceList> seen = nullptr;
  bool agrees = false;
};

std::string service_name(int service) { return "crowd-" + std::to_string(service); }

class Crowd {
 public:
  Crowd(const conclave::Client& client, Share share) : share_(share), registry_(client) {
    for (int view = share.index; view < share.views; view += share.processes) {
      conclave::DiscoveryOptions options;
      options.service = service_name(view % share.services);
      options.protection.share = 1;  // an instance that expires shall be missed
      views_.push_back({view % share.services, conclave::Discovery::open(client, std::move(options)).or_throw()});
    }
  }

  void become(Numbers wanted) {
    std::erase_if(held_, [&](const auto& entry) { return !wanted.has(entry.first); });
    for (int n = std::max(wanted.first, wanted_.last); n < wanted.last; ++n)
      if (n % share_.processes == share_.index) held_.emplace(n, add(n));
    wanted_ = wanted;
    for (View& view : views_) view.seen = nullptr;
  }

  bool agrees() {
    bool all = true;
    for (View& view : views_) {
      auto list = view.discovery.snapshot();
      if (list != view.seen) look(view, *list);
      view.seen = std::move(list);
      all = all && view.agrees;
    }
    for (const auto& [n, registration] : held_) all = all && registration.state() == RegistrationState::kRegistered;
    // The oldest of each service is the next to go, perhaps before we are told.
    if (all) sure_ = {wanted_.first + share_.services, wanted_.last};
    return all;
  }

 private:
  conclave::Registration add(int n) {
    conclave::ServiceOptions options;
    options.service = service_name(n % share_.services);
    options.id = std::to_string(n);
    options.address = "127.0.0.1";
    options.port = 80;
    options.on_state = [n](RegistrationState state, const std::string& why) {
      if (state != RegistrationState::kRegistering && state != RegistrationState::kDisplaced) return;
      std::fprintf(stderr, "crowd_worker: the registration of instance %d ended: %s\n", n, why.c_str());
      std::_Exit(1);
    };
    return registry_.add(std::move(options)).or_throw();
  }

  void look(View& view, const conclave::InstanceList& list) const {
    int sure = 0;
    int wanted = 0;
    for (const conclave::Instance& instance : list.instances) {
      const int n = std::stoi(instance.id);
      sure += sure_.has(n) ? 1 : 0;
      wanted += wanted_.has(n) ? 1 : 0;
    }
    if (const int missing = sure_.count(view.service, share_.services) - sure; missing > 0)
      throw std::runtime_error("a view of " + service_name(view.service) + " lost " + std::to_string(missing) +
                               " instances");
    view.agrees = wanted == wanted_.count(view.service, share_.services) &&
                  static_cast<std::size_t>(wanted) == list.instances.size();
  }

  const Share share_;
  conclave::Registry registry_;
  std::map<int, conclave::Registration> held_;
  std::vector<View> views_;
  Numbers wanted_;
  Numbers sure_;  // who must be in every list of ours
};

void run(Crowd& crowd) {
  bool told = true;
  while (true) {
    pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
    if (::poll(&input, 1, kLookEveryMs) > 0) {
      Numbers wanted;
      if (!(std::cin >> wanted.first >> wanted.last)) return;
      crowd.become(wanted);
      told = false;
    }
    if (!crowd.agrees() || std::exchange(told, true)) continue;
    std::cout << "agreed" << std::endl;
  }
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 5) {
    std::cerr << "usage: crowd_worker INDEX PROCESSES SERVICES VIEWS\n";
    return 2;
  }
  const auto client = conclave::Client::open(conclave::ClientOptions::from_environment().or_throw()).or_throw();
  Crowd crowd(client, {.index = std::atoi(argv[1]),
                       .processes = std::atoi(argv[2]),
                       .services = std::atoi(argv[3]),
                       .views = std::atoi(argv[4])});
  run(crowd);
} catch (const std::exception& error) {
  std::cerr << "crowd_worker: " << error.what() << '\n';
  return 1;
}
