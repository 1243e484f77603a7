// Picks an instance and its connection. It does not depend on gRPC, so it also fits brpc, Thrift or an HTTP client.
#pragma once

#include <conclave/discovery.h>

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <tuple>
#include <utility>

// Keeps one connection for each start of an instance. A connection that is cached by address would still be waiting
// to reconnect when the instance comes back. Thread-safe.
template <class Connection>
class ConnectionCache {
 public:
  using Connect = std::function<std::shared_ptr<Connection>(const conclave::Instance&)>;
  using IsDown = std::function<bool(Connection&)>;

  // Keep it until the call has ended, and call pick.failed() if the instance is at fault.
  struct Target {
    conclave::Pick pick;
    std::shared_ptr<Connection> connection;
  };

  // `discovery` must outlive the cache. The functions run on the threads that call pick(), and must not block.
  ConnectionCache(const conclave::Discovery& discovery, Connect connect, IsDown is_down)
      : discovery_(discovery), connect_(std::move(connect)), is_down_(std::move(is_down)) {}

  // Skips connections that are known to be down. kUnavailable: no other instance is usable.
  conclave::Result<Target> pick(conclave::PickOptions options = {}) {
    while (true) {
      auto pick = discovery_.pick(options);
      if (!pick) return conclave::fail(pick.error());
      auto connection = connection_to(pick->instance());
      if (!is_down_(*connection)) return Target{std::move(*pick), std::move(connection)};
      pick->failed();
      options.exclude.push_back(pick->instance().id);
    }
  }

 private:
  // Instances that register through a gateway all have the same `start`, but differ in `started_ms`.
  static auto key_of(const conclave::Instance& instance) {
    return std::tuple(instance.id, instance.start, instance.started_ms, instance.host_port());
  }
  using Connections = std::map<decltype(key_of({})), std::shared_ptr<Connection>>;

  std::shared_ptr<Connection> connection_to(const conclave::Instance& instance) {
    Connections unlisted;  // closed after the lock is released
    const std::scoped_lock lock(mutex_);
    if (auto list = discovery_.snapshot(); list != list_) {
      list_ = std::move(list);
      unlisted.swap(connections_);
      for (const conclave::Instance& listed : list_->instances) connections_.insert(unlisted.extract(key_of(listed)));
    }
    auto& connection = connections_[key_of(instance)];
    if (!connection) connection = connect_(instance);
    return connection;
  }

  const conclave::Discovery& discovery_;
  const Connect connect_;
  const IsDown is_down_;
  std::mutex mutex_;  // guards the members below
  std::shared_ptr<const conclave::InstanceList> list_;
  Connections connections_;
};
