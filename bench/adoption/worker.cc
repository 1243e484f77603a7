// Runs reloaders that report adoption, each with its own client, until stdin is closed. rollout.py starts it.
//
//   adoption_worker PREFIX[,SERVICE_PREFIX...] COUNT TTL_SECONDS ENDPOINT...
//
// With services, the instances are spread over them and inherit PREFIX.
// Prints "ID applied|rejected VERSION" for every set, where VERSION is the key "version". Versions that begin with
// "bad" are rejected, unless the key "tolerant" exists.
#include <algorithm>
#include <cstdio>
#include <sstream>
#include <string>
#include <vector>

#include "conclave/config.h"

namespace {

using Reloader = conclave::ConfigReloader<std::string>;

void print_event(const std::string& id, const char* event, const std::string& version) {
  std::printf("%s %s %s\n", id.c_str(), event, version.c_str());
}

Reloader open_instance(const std::string& id, const std::string& prefix, const std::string& shared,
                       std::chrono::seconds ttl, const std::vector<std::string>& endpoints) {
  conclave::ConfigOptions<std::string> options;
  options.prefix = prefix;
  if (prefix != shared) options.inherits = {shared};
  options.bind = [id](const conclave::ConfigSet& set) -> conclave::Result<std::string> {
    const std::string* version = set.find("version");
    if (version != nullptr && (!version->starts_with("bad") || set.find("tolerant") != nullptr)) return *version;
    print_event(id, "rejected", version != nullptr ? *version : "none");
    return conclave::fail(conclave::Code::kInvalidArgument, "version: not supported");
  };
  options.on_change = [id](const auto&, const auto& now) { print_event(id, "applied", now->value); };
  options.call.timeout = std::chrono::seconds(60);
  options.adoption = {.id = id, .ttl = ttl};
  Reloader reloader =
      Reloader::open(conclave::Client::open({.endpoints = endpoints, .quiet = true}).or_throw(), options).or_throw();
  print_event(id, "applied", reloader.snapshot()->value);
  return reloader;
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc < 5) {
    std::fputs("usage: adoption_worker PREFIX[,SERVICE_PREFIX...] COUNT TTL_SECONDS ENDPOINT...\n", stderr);
    return 2;
  }
  std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);
  std::vector<std::string> endpoints(argv + 4, argv + argc);
  std::vector<std::string> prefixes;
  std::istringstream list(argv[1]);
  for (std::string prefix; std::getline(list, prefix, ',');) prefixes.push_back(prefix);
  const std::string shared = prefixes.at(0);
  if (prefixes.size() > 1) prefixes.erase(prefixes.begin());
  const int count = std::stoi(argv[2]);
  const std::chrono::seconds ttl(std::stoi(argv[3]));
  std::vector<Reloader> instances;
  for (int i = 0; i < count; ++i) {
    std::rotate(endpoints.begin(), endpoints.begin() + 1, endpoints.end());
    const std::string& prefix = prefixes[instances.size() * prefixes.size() / static_cast<std::size_t>(count)];
    instances.push_back(open_instance("instance-" + std::to_string(i), prefix, shared, ttl, endpoints));
  }
  while (std::getchar() != EOF) {
  }
} catch (const std::exception& error) {
  std::fprintf(stderr, "adoption_worker: %s\n", error.what());
  return 1;
}
