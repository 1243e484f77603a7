// Random entries over few keys and leases, so that they meet; well formed ones mostly.
// At most one argument of a call may draw random numbers, because compilers evaluate arguments in different orders.
#pragma once

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "api/entry.pb.h"
#include "apply/build_test.h"
#include "apply/entry_version.h"
#include "once/client.h"
#include "once/entries_test.h"
#include "once/identity.h"

namespace apply {

class RandomEntries {
 public:
  explicit RandomEntries(unsigned seed) : random_(seed) {}

  int pick(int below) { return static_cast<int>(random_() % static_cast<unsigned>(below)); }
  bool one_in(int n) { return pick(n) == 0; }

  // `index`: of the entry; revisions are guessed from it.
  conclavepb::Entry next(uint64_t index, uint64_t term) {
    conclavepb::Entry entry;
    entry.set_version(kOnceEntryVersion);
    entry.set_request_id(index);
    entry.set_proposer(1);
    about_ = static_cast<int>(index);
    const int kind = pick(100);
    if (kind < 35) {
      *entry.mutable_put() = put();
    } else if (kind < 45) {
      *entry.mutable_delete_range() = erase();
    } else if (kind < 78) {
      *entry.mutable_txn() = txn(3);
    } else if (kind < 81) {
      entry.mutable_compaction()->set_revision(pick(about_ / 2 + 2) - 1);
      entry.mutable_compaction()->set_physical(one_in(2));
    } else if (kind < 88) {
      entry.mutable_lease_grant()->set_id(pick(5));
      entry.mutable_lease_grant()->set_ttl(one_in(10) ? 9'000'000'001 : pick(100));
    } else if (kind < 91) {
      entry.mutable_lease_revoke()->set_id(1 + pick(5));
      if (one_in(2)) entry.mutable_lease_revoke()->set_term(term - static_cast<uint64_t>(pick(2)));
    } else if (kind < 94) {
      if (one_in(2)) entry.mutable_lease_checkpoint()->set_term(term - static_cast<uint64_t>(pick(2)));
      for (int items = pick(4); items > 0; --items) {
        auto* item = entry.mutable_lease_checkpoint()->add_items();
        item->set_id(1 + pick(5));
        item->set_remaining_ttl(pick(50) - 5);
      }
    } else if (kind < 98) {
      auto* alarm = entry.mutable_alarm();
      alarm->set_action(one_in(4) ? etcdserverpb::AlarmRequest::ACTIVATE : etcdserverpb::AlarmRequest::DEACTIVATE);
      alarm->set_alarm(one_in(4) ? etcdserverpb::CORRUPT : etcdserverpb::NOSPACE);
      alarm->set_memberid(1);
    } else {
      entry.mutable_member_attributes()->set_id(static_cast<uint64_t>(pick(3)));
      entry.mutable_member_attributes()->set_name(key());
    }
    return entry;
  }

  std::string key() {
    if (one_in(150)) return "";
    std::string text(1, static_cast<char>('a' + pick(5)));
    if (one_in(2)) text += static_cast<char>('a' + pick(3));
    return text;
  }
  std::string end() { return one_in(2) ? "" : one_in(6) ? build::kOpenEnd : key(); }

  etcdserverpb::PutRequest put() {
    std::string value;
    if (!one_in(6)) {
      const auto byte = static_cast<char>(pick(256));
      value.assign(1 + pick(20), byte);
    }
    auto request = build::put(key(), value);
    if (one_in(3)) request.set_lease(pick(6));
    request.set_prev_kv(one_in(3));
    if (one_in(8)) {
      request.set_ignore_value(true);
      if (!one_in(10)) request.clear_value();
    }
    if (one_in(8)) {
      request.set_ignore_lease(true);
      if (!one_in(10)) request.clear_lease();
    }
    return request;
  }
  etcdserverpb::DeleteRangeRequest erase() {
    const bool previous = one_in(2);
    const std::string range_end = end();
    return build::erase(key(), range_end, previous);
  }
  etcdserverpb::RangeRequest range() {
    const int revision = one_in(3) ? pick(about_ + 2) - 1 : 0;
    const std::string range_end = end();
    auto request = build::range(key(), range_end, revision);
    request.set_limit(pick(4) - 1);
    if (one_in(3)) request.set_sort_target(static_cast<etcdserverpb::RangeRequest::SortTarget>(pick(5)));
    if (one_in(3)) request.set_sort_order(static_cast<etcdserverpb::RangeRequest::SortOrder>(pick(3)));
    if (one_in(100)) request.set_sort_order(static_cast<etcdserverpb::RangeRequest::SortOrder>(9));
    request.set_keys_only(one_in(5));
    request.set_count_only(one_in(5));
    if (one_in(5)) request.set_min_mod_revision(pick(about_ + 1));
    if (one_in(5)) request.set_max_create_revision(pick(about_ + 1));
    return request;
  }
  etcdserverpb::Compare compare() {
    etcdserverpb::Compare made;
    made.set_key(key());
    if (one_in(3)) made.set_range_end(end());
    made.set_target(static_cast<etcdserverpb::Compare::CompareTarget>(pick(6)));
    made.set_result(static_cast<etcdserverpb::Compare::CompareResult>(pick(one_in(20) ? 9 : 4)));
    switch (pick(6)) {
      case 0:
        made.set_version(pick(5));
        break;
      case 1:
        made.set_create_revision(pick(about_ + 1));
        break;
      case 2:
        made.set_mod_revision(pick(about_ + 1));
        break;
      case 3:
        made.set_value(key());
        break;
      case 4:
        made.set_lease(pick(6));
        break;
      default:
        break;
    }
    return made;
  }
  etcdserverpb::RequestOp operation(int depth) {
    const int kind = pick(100);
    if (kind == 0) return {};
    if (kind < 30) return build::op(range());
    if (kind < 65) return build::op(put());
    if (kind < 80 || depth == 0) return build::op(erase());
    return build::op(txn(depth - 1));
  }
  etcdserverpb::TxnRequest txn(int depth) {
    etcdserverpb::TxnRequest request;
    for (int count = pick(3); count > 0; --count) *request.add_compare() = compare();
    for (int count = pick(4); count > 0; --count) *request.add_success() = operation(depth);
    for (int count = pick(4); count > 0; --count) *request.add_failure() = operation(depth);
    return request;
  }

 private:
  std::mt19937 random_;
  int about_ = 0;
};

// Gives some writes an identity, and replaces other entries with registrations, repeats and abandonments.
class RandomIdentities {
 public:
  explicit RandomIdentities(unsigned seed) : random_(seed) {}

  // `index` is where the entry will be in the log.
  conclavepb::Entry vary(conclavepb::Entry entry, uint64_t index) {
    conclavepb::Entry varied = choose(entry, index);
    varied.set_version(entry.version());
    varied.set_request_id(entry.request_id());
    varied.set_proposer(entry.proposer());
    return varied;
  }

 private:
  using Change = conclavepb::ClientChange;
  struct Client {
    Bytes id;
    uint64_t floor = 1;
    uint64_t next = 1;
  };

  conclavepb::Entry choose(conclavepb::Entry entry, uint64_t index) {
    if (!enabled_) {
      enabled_ = random_.one_in(10);
      return enabled_ ? once::test::change_of_clients(Change::ENABLE) : entry;
    }
    if (clients_.size() < 2 || random_.one_in(40)) return registration(index);
    if (random_.one_in(600)) {
      clients_.clear();
      return once::test::change_of_clients(Change::END_ALL);
    }
    if (!entry.has_put() && !entry.has_delete_range() && !entry.has_txn() && !entry.has_lease_grant() &&
        (!entry.has_lease_revoke() || entry.lease_revoke().term() != 0)) {
      return entry;
    }
    if (entry.has_put() && !entry.put().ignore_value() && random_.one_in(3)) {
      entry.mutable_put()->mutable_value()->resize(random_.pick(once::kStoredValueBytesMax * 5 / 4), '.');
    }
    if (!writes_.empty() && random_.one_in(5)) return repeat();
    if (random_.one_in(2)) return entry;
    if (random_.one_in(3)) *entry.mutable_txn() = write_and_read();
    entry.set_request_checksum(static_cast<uint32_t>(index));
    return writes_.emplace_back(once::test::identified(next_identity(), std::move(entry)));
  }

  // Valid, unlike many random transactions, and its response is often near the size that is stored.
  etcdserverpb::TxnRequest write_and_read() {
    const std::string key(1, static_cast<char>('a' + random_.pick(5)));
    const auto put = build::with_previous(build::put(key, std::string(random_.pick(700), '.')));
    auto range = random_.range();
    range.set_key("a");
    range.set_range_end(key + "z");
    range.clear_revision();
    return build::txn({}, {build::op(put), build::op(range)});
  }

  conclavepb::Entry registration(uint64_t index) {
    conclavepb::Entry entry = once::test::change_of_clients(Change::REGISTER);
    entry.mutable_client_change()->set_random(random_.pick(1000));
    clients_.push_back({once::encode({static_cast<int64_t>(index), entry.client_change().random()})});
    return entry;
  }

  conclavepb::WriteIdentity next_identity() {
    Client& client = recent(clients_, 4);
    if (random_.one_in(4)) client.floor += random_.pick(static_cast<int>(client.next - client.floor) + 1);
    std::vector<uint64_t> abandoned;
    for (uint64_t number = client.floor; number < client.next + 3; ++number) {
      if (random_.one_in(25)) abandoned.push_back(number);
    }
    return once::test::identity(client.id, client.next++ + random_.one_in(10), client.floor, abandoned);
  }

  conclavepb::Entry repeat() {
    conclavepb::Entry write = recent(writes_, 16);
    if (random_.one_in(4)) return once::test::abandonment(random_.one_in(2) ? write.identity() : next_identity());
    if (random_.one_in(8)) write.mutable_client_change()->set_kind(Change::REFUSE_FOR_SPACE);
    return write;
  }

  template <class T>
  T& recent(std::vector<T>& all, int among) {
    return all[all.size() - 1 - random_.pick(std::min(among, static_cast<int>(all.size())))];
  }

  RandomEntries random_;
  bool enabled_ = false;
  std::vector<Client> clients_;
  std::vector<conclavepb::Entry> writes_;
};

}  // namespace apply
