#include "gateway/view/views.h"

namespace gateway {

ServiceView::ServiceView(const conclave::Client& client, conclave::ServiceCatalogOptions options,
                         const std::function<void()>& on_change)
    : source_([&] {
        options.on_change = [this, on_change](const std::shared_ptr<const conclave::CatalogSnapshot>& now) {
          catalog_.set(std::make_shared<const Catalog>(*now, catalog_.get().get()));
          on_change();
        };
        return conclave::ServiceCatalog::open(client, std::move(options)).or_throw();
      }()) {}

std::shared_ptr<const Catalog> ServiceView::require_catalog() const {
  auto current = catalog();
  if (!current) refuse(Code::kUnavailable, "the gateway has not loaded the services yet; its log names the cause");
  return current;
}

KeyView::KeyView(const conclave::Client& client, std::string prefix, Hooks hooks)
    : prefix_(std::move(prefix)), hooks_(std::move(hooks)), source_([&] {
        const auto decode = [](const conclave::KeyValue& kv) { return kv.value; };
        const auto reconcile = [this](const auto& /*key*/, const auto& /*now*/) {
          refresh();
          return conclave::Requeue::done();
        };
        return conclave::Informer<std::string>::open(client,
                                                     {.prefix = prefix_, .decode = decode, .reconcile = reconcile})
            .or_throw();
      }()) {
  const absl::MutexLock lock(&mutex_);
  active_ = true;
}

KeyView::~KeyView() {
  const absl::MutexLock lock(&mutex_);
  active_ = false;
}

void KeyView::refresh() {
  const absl::MutexLock lock(&mutex_);
  if (!active_) return;
  const KeyTable::Snapshot now = source_.snapshot();
  const std::pair version{now.resets(), now.revision()};
  if (!now.ready() || std::exchange(seen_, version) == version) return;
  const auto previous = table();
  if (previous && now.resets() != previous->resets() && now.size() == 0)
    return hooks_.log("the cluster came back without keys below " + excerpt(prefix_) + "; serving the last values");
  hooks_.before_change();
  table_.set(std::make_shared<const KeyTable>(now, previous.get()));
  hooks_.after_change();
}

}  // namespace gateway
