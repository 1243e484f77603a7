// Publishes the settings that config_reload follows, a .properties file (NAME=VALUE lines), as a release.
//
//   config_publish FILE [SCHEMA]        endpoints from CONCLAVE_ENDPOINTS, else http://127.0.0.1:2379
//   config_publish --rollback RELEASE   publishes the content of that release again
//
// SCHEMA is a JSON Schema with a property for each name. It is stored, and validates all later releases too.
#include <conclave/conclave.h>
#include <conclave/config_releases.h>

#include <fstream>
#include <iostream>
#include <iterator>
#include <stdexcept>
#include <string>

namespace {

std::string read_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file) throw std::runtime_error(path + ": cannot be read");
  return {std::istreambuf_iterator<char>(file), {}};
}

}  // namespace

int main(int argc, char** argv) try {
  const std::string what = argc > 1 ? argv[1] : "";
  if (what.empty() || argc > 3 || (what == "--rollback" && argc != 3)) {
    std::cerr << "usage: config_publish FILE [SCHEMA] | --rollback RELEASE\n";
    return 2;
  }
  auto client = conclave::Client::open(conclave::ClientOptions::from_environment().or_throw()).or_throw();
  const auto releases = conclave::ConfigReleases::open(client, "config/orders/").or_throw();
  conclave::Released released;
  if (what == "--rollback") {
    released = releases.rollback(std::stoll(argv[2])).or_throw();
  } else {
    const conclave::ConfigSet settings = conclave::read_properties(read_file(what)).or_throw();
    if (argc > 2) releases.set_schema({.text = read_file(argv[2])}).or_throw();
    released = releases.publish({.set = settings.values(), .replace = true}).or_throw();
  }
  std::cout << "release " << released.release.number << ": " << released.changes.size() << " changes\n";

  // If a running instance rejects the release, this restores the previous values.
  const conclave::Rollout rollout = releases.wait(released).or_throw();
  std::cout << rollout.summary << '\n';
  using enum conclave::RolloutOutcome;
  return rollout.outcome == kApplied || rollout.outcome == kNoInstances ? 0 : 1;
} catch (const std::exception& e) {
  std::cerr << e.what() << '\n';
  return 1;
}
