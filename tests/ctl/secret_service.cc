// secret_service ID IDENTITY_FILE CACHE_FILE: a careless service, which quotes its secrets in every error and logs
// whatever the SDK gives it. It reads app.yaml from config/common/ and config/orders/.
#include <conclave/conclave.h>
#include <conclave/yaml.h>

#include <iostream>
#include <stdexcept>
#include <string>

namespace {

struct Secrets {
  std::string password;
  int pin = 0;
};

conclave::Status check_password(const Secrets& secrets) {
  if (secrets.password.starts_with("throws")) throw std::runtime_error("cannot log in with " + secrets.password);
  if (secrets.password.starts_with("weak"))
    return conclave::fail(conclave::Code::kInvalidArgument, "the password " + secrets.password + " is too short");
  return {};
}

}  // namespace

int main(int argc, char** argv) try {
  const conclave::ShutdownSignal shutdown;
  if (argc != 4) return 2;
  auto connection = conclave::ClientOptions::from_environment().or_throw();
  connection.log = [](const conclave::LogLine& line) { std::cerr << "log: " + line.text + '\n'; };
  const auto client = conclave::Client::open(std::move(connection)).or_throw();

  conclave::Fields<Secrets> fields;
  fields.required("password", &Secrets::password).optional("pin", &Secrets::pin);
  conclave::ConfigOptions<Secrets> options;
  options.prefix = "config/orders/";
  options.inherits = {"config/common/"};
  options.adoption = {.id = argv[1], .labels = {{"name", argv[1]}}};
  options.identity_file = argv[2];
  options.cache_file = argv[3];
  options.bind = conclave::yaml_document("app.yaml", fields);
  options.validate = check_password;
  options.on_change = [](const auto&, const auto& now) {
    throw std::runtime_error("cannot reconnect with " + now->value.password);
  };
  options.on_rejected = [](conclave::Revision, const conclave::Error& why) {
    std::cerr << "rejected: " + why.message + '\n';
  };
  const auto config = conclave::ConfigReloader<Secrets>::open(client, std::move(options)).or_throw();
  std::cerr << "started with a password of " + std::to_string(config.snapshot()->value.password.size()) + " bytes\n";
  shutdown.wait();
} catch (const std::exception& e) {
  std::cerr << e.what() << '\n';
  return 1;
}
