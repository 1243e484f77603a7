// Writes release records directly, so that reloader tests can also produce states that publishers refuse.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "conclave/client.h"
#include "config/release_layout.h"

namespace conclave::testing {

class ReleaseWriter {
 public:
  using Values = internal::releases::Values;

  ReleaseWriter(Client client, std::string prefix) : client_(std::move(client)), prefix_(std::move(prefix)) {}

  const internal::releases::Keys& keys() const { return keys_; }

  // These write the given keys and remove none.
  void publish(const Values& values) { make_live(++state_.last, values); }
  void promote() { make_live(state_.last, canary_); }

  void start_canary(const Values& values, internal::releases::Selector selector = {}) {
    canary_ = values;
    state_.canary = {.number = ++state_.last,
                     .digest = internal::releases::digest_of(values),
                     .base_digest = state_.digest,
                     .selector = std::move(selector)};
    commit(Txn().then(op::put(keys_.content(state_.last), internal::releases::encode_content(values))));
  }
  void abort() {
    state_.canary.reset();
    commit({});
  }

  std::optional<internal::releases::ReportRecord> report(const std::string& id) const {
    const auto stored = client_.get(keys_.instance(id)).or_throw();
    if (!stored) return std::nullopt;
    return internal::releases::decode_report(stored->value).or_throw();
  }

 private:
  void make_live(std::int64_t number, const Values& values) {
    state_.previous = std::exchange(state_.live, number);
    state_.digest = internal::releases::digest_of(values);
    state_.canary.reset();
    Txn txn;
    for (const auto& [name, value] : values) txn.then(op::put(prefix_ + name, value));
    commit(txn);
  }
  void commit(Txn txn) { (void)client_.commit(txn.then(op::put(keys_.state(), encode(state_)))).or_throw(); }

  const Client client_;
  const std::string prefix_;
  const internal::releases::Keys keys_{prefix_};
  internal::releases::StateRecord state_;
  Values canary_;
};

}  // namespace conclave::testing
