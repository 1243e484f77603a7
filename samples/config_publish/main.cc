// Publishes the settings that config_reload follows: a .properties file (NAME=VALUE lines), in one transaction.
//
//   config_publish FILE [SCHEMA]        endpoints from CONCLAVE_ENDPOINTS, else http://127.0.0.1:2379
//   config_publish --restore REVISION   as it was then
//
// SCHEMA: a JSON Schema that the settings must fit, each name a property.
#include <conclave/conclave.h>
#include <conclave/schema.h>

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
  if (what.empty() || argc > 3 || (what == "--restore" && argc != 3)) {
    std::cerr << "usage: config_publish FILE [SCHEMA] | --restore REVISION\n";
    return 2;
  }
  auto client = conclave::Client::open(conclave::ClientOptions::from_environment().or_throw()).or_throw();
  const conclave::ConfigPublisher publisher{client, {.prefix = "config/orders/"}};
  conclave::Published done;
  if (what == "--restore") {
    done = publisher.restore(conclave::Revision{std::stoll(argv[2])}).or_throw();
  } else {
    const conclave::ConfigSet settings = conclave::read_properties(read_file(what)).or_throw();
    if (argc > 2) conclave::Schema::parse(read_file(argv[2])).or_throw().check(settings).or_throw();
    done = publisher.publish(settings.values(), {.remove_others = true}).or_throw();
  }
  std::cout << "revision " << number(done.revision) << ": " << done.stored << " stored, " << done.deleted
            << " deleted\n";
} catch (const std::exception& e) {
  std::cerr << e.what() << '\n';
  return 1;
}
