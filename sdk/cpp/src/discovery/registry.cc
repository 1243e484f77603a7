#include "conclave/registry.h"

#include <algorithm>
#include <utility>

#include "client/address.h"
#include "client/proxy_reply.h"
#include "conclave/text.h"
#include "discovery/record.h"
#include "discovery/registry_core.h"
#include "runtime/host.h"

namespace conclave {
inline namespace v1 {

namespace {

constexpr std::chrono::milliseconds kEveryMin{10};

tl::unexpected<Error> bad(std::string why) { return fail(Code::kInvalidArgument, std::move(why)); }

std::string default_id() {
  const std::string id = internal::default_instance_id();
  return internal::valid_name(id) ? id : "host" + id;
}

Status check_texts(const ServiceOptions& options) {
  for (const auto& [name, text] : {std::pair{"address", &options.address}, std::pair{"version", &options.version},
                                   std::pair{"zone", &options.zone}})
    if (!is_utf8(*text)) return bad(std::string(name) + ": not UTF-8");
  return {};
}

Status check_address(const std::string& address) {
  if (address.empty()) return bad("address: missing");
  const std::string quoted = "address: '" + internal::printable_excerpt(address) + "' ";
  if (address == "*" || internal::is_wildcard_host(address))
    return bad(quoted + "is a wildcard address, which callers cannot connect to; register this host's own address");
  std::string ascii = address;  // internationalized names are allowed
  std::ranges::replace_if(
      ascii, [](char c) { return static_cast<unsigned char>(c) >= 0x80; }, 'x');
  if (internal::is_valid_host(ascii)) return {};
  const auto parsed = internal::parse_network_address(address);
  if (parsed && parsed->port != 0)
    return bad(quoted + "includes a port; set address to '" + parsed->host + "' and port to " +
               std::to_string(parsed->port));
  return bad(quoted + "is not a host name or a bare IP address");
}

Status check_weight(int weight) {
  if (weight < 0 || weight > internal::kWeightMax)
    return bad("weight: must be 0 to " + std::to_string(internal::kWeightMax));
  return {};
}

// The part of the record size limit that an update cannot change.
std::size_t fixed_bytes_of(const ServiceOptions& options) {
  return options.address.size() + options.version.size() + options.zone.size();
}

Status check_metadata(const std::map<std::string, std::string>& metadata, std::size_t fixed_bytes) {
  std::size_t bytes = fixed_bytes;
  for (const auto& [name, value] : metadata) {
    if (!is_utf8(name) || !is_utf8(value)) return bad("metadata: not UTF-8");
    bytes += name.size() + value.size();
  }
  if (bytes > internal::kRecordBytesMax)
    return bad("metadata: the record has more than " + std::to_string(internal::kRecordBytesMax) + " bytes");
  return {};
}

Status check(const ServiceOptions& options) {
  if (!internal::valid_name(options.service))
    return bad("service: '" + options.service + "' does not match [A-Za-z0-9][A-Za-z0-9._-]{0,127}");
  if (!internal::valid_name(options.id))
    return bad("id: '" + options.id + "' does not match [A-Za-z0-9][A-Za-z0-9._-]{0,127}");
  if (auto address = check_address(options.address); !address) return address;
  if (options.port == 0) return bad("port: missing");
  if (auto weight = check_weight(options.weight); !weight) return weight;
  if (options.health.check) {
    if (options.health.every < kEveryMin)
      return bad("health.every: must be at least " + std::to_string(kEveryMin.count()) + " ms");
    if (options.health.fall < 1) return bad("health.fall: must be at least 1");
    if (options.health.rise < 1) return bad("health.rise: must be at least 1");
  }
  if (auto texts = check_texts(options); !texts) return texts;
  return check_metadata(options.metadata, fixed_bytes_of(options));
}

}  // namespace

class Registration::Impl {
 public:
  Impl(std::shared_ptr<internal::Handle> handle, std::shared_ptr<internal::RegistryCore> registry,
       internal::RegistrationPtr registration, std::size_t fixed_bytes)
      : handle_(std::move(handle)),
        registry(std::move(registry)),
        registration(std::move(registration)),
        fixed_bytes(fixed_bytes) {}
  ~Impl() { registry->forget(registration); }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

 private:
  const std::shared_ptr<internal::Handle> handle_;  // ends last

 public:
  const std::shared_ptr<internal::RegistryCore> registry;
  const internal::RegistrationPtr registration;
  const std::size_t fixed_bytes;
};

Registration::Registration(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Registration::Registration(Registration&&) noexcept = default;
Registration& Registration::operator=(Registration&&) noexcept = default;
Registration::~Registration() = default;

const std::string& Registration::id() const { return impl_->registration->id; }
RegistrationState Registration::state() const { return impl_->registry->state(impl_->registration); }
Status Registration::wait_ready(CallOptions call) const {
  return impl_->registry->wait_ready(impl_->registration, call);
}
Status Registration::set_weight(int weight, CallOptions call) {
  if (auto checked = check_weight(weight); !checked) return checked;
  return impl_->registry->update(impl_->registration, call, [&](Instance& record) { record.weight = weight; });
}
Status Registration::set_metadata(std::map<std::string, std::string> metadata, CallOptions call) {
  if (auto checked = check_metadata(metadata, impl_->fixed_bytes); !checked) return checked;
  return impl_->registry->update(impl_->registration, call,
                                 [&](Instance& record) { record.metadata = std::move(metadata); });
}
Status Registration::drain(DrainOptions options) { return impl_->registry->drain(impl_->registration, options); }
Status Registration::close(CallOptions call) {
  return drain({.grace = std::chrono::milliseconds::zero(), .call = std::move(call)});
}

class Registry::Impl {
 public:
  Impl(std::shared_ptr<internal::Handle> client, RegistryOptions given)
      : handle(std::move(client)),
        options(given),
        registry(std::make_shared<internal::RegistryCore>(handle->core(), options.ttl)) {
    if (handle->core()->closed()) return;  // add() tells
    registry->start();
    closer_ = handle->core()->on_close([registry = registry] { registry->end("the client was closed"); });
  }
  ~Impl() {
    if (handle->core()->forked()) return;
    handle->core()->forget_close(closer_);
    registry->end("the registry was closed");
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  const std::shared_ptr<internal::Handle> handle;
  const RegistryOptions options;
  const std::shared_ptr<internal::RegistryCore> registry;

 private:
  std::uint64_t closer_ = 0;
};

Registry::Registry(const Client& client, RegistryOptions options)
    : impl_(internal::make_homebound<Impl>(internal::Access::handle(client), options)) {}
Registry::Registry(Registry&&) noexcept = default;
Registry& Registry::operator=(Registry&&) noexcept = default;
Registry::~Registry() = default;

Result<Registration> Registry::add(ServiceOptions options) {
  if (auto checked = internal::check_ttl(impl_->options.ttl); !checked) return fail(std::move(checked.error()));
  if (options.id.empty()) options.id = default_id();
  if (auto checked = check(options); !checked) return fail(std::move(checked.error()));
  const std::size_t fixed_bytes = fixed_bytes_of(options);
  auto registration = impl_->registry->add(std::move(options));
  if (!registration) return fail(std::move(registration.error()));
  return Registration(internal::make_homebound<Registration::Impl>(impl_->handle, impl_->registry,
                                                                   std::move(*registration), fixed_bytes));
}

Status Registry::close(CallOptions call) { return impl_->registry->close(call); }

}  // namespace v1
}  // namespace conclave
