#include "gateway/view/views.h"

#include "serve/mutex_lock.h"

namespace gateway {

ServiceView::ServiceView(const conclave::Client& client, conclave::ServiceCatalogOptions options,
                         std::function<void()> on_change)
    : on_change_(std::move(on_change)), source_([&] {
        options.on_change = [this](const auto& /*now*/) { refresh(); };
        return conclave::ServiceCatalog::open(client, std::move(options)).or_throw();
      }()) {
  if (source_.prefix() == conclave::ServiceCatalogOptions().prefix) {
    definitions_ = std::make_unique<DefinitionView>(client, [this](auto table) { refresh(std::move(table)); });
  } else {
    refresh(std::make_shared<const DefinitionTable>());
  }
}

ServiceView::~ServiceView() {
  definitions_.reset();
  const serve::MutexLock lock(mutex_);
  table_ = nullptr;
}

void ServiceView::refresh(std::shared_ptr<const DefinitionTable> table) {
  const serve::MutexLock lock(mutex_);
  const bool redefined = table != nullptr;
  if (redefined) table_ = std::move(table);
  const auto now = table_ ? source_.snapshot() : nullptr;
  if (!now || (std::exchange(snapshot_, now) == now && !redefined)) return;
  catalog_ = std::make_shared<const Catalog>(*now, catalog().get(), table_);
  on_change_();
}

conclave::Status ServiceView::catch_up(const std::stop_token& stop) {
  conclave::Status synced = source_.sync({.stop = stop});
  if (synced && definitions_) synced = definitions_->sync(stop);
  refresh();
  return synced;
}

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
  const serve::MutexLock lock(mutex_);
  active_ = true;
}

KeyView::~KeyView() {
  const serve::MutexLock lock(mutex_);
  active_ = false;
}

conclave::Status KeyView::catch_up(const std::stop_token& stop) {
  conclave::Status synced = source_.sync({.stop = stop});
  refresh();
  if (synced && table()->resets() != source_.snapshot().resets())
    return conclave::fail(Code::kUnavailable, "the cluster came back without keys below " + excerpt(prefix_));
  return synced;
}

void KeyView::refresh() {
  const serve::MutexLock lock(mutex_);
  if (!active_) return;
  const KeyTable::Snapshot now = source_.snapshot();
  const std::pair version{now.resets(), now.revision()};
  if (!now.ready() || std::exchange(seen_, version) == version) return;
  const auto previous = table();
  if (previous && now.resets() != previous->resets() && now.size() == 0)
    return hooks_.log("the cluster came back without keys below " + excerpt(prefix_) + "; serving the last values");
  hooks_.before_change();
  table_ = std::make_shared<const KeyTable>(now, previous.get());
  hooks_.after_change();
}

}  // namespace gateway
