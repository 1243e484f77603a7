// What is known of one service: the instances' own records, the operator's overrides, and what expired lately. Knows no
// clock, no thread and no server: its owner tells what came and when.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/discovery.h"
#include "conclave/kv.h"
#include "conclave/watch.h"
#include "discovery/record.h"
#include "runtime/clock.h"
#include "watch/interruptions.h"

namespace conclave::inline v1::internal {

// Expiry protection looks at lists of so many, and at what went within so long.
constexpr std::size_t kProtectedListMin = 4;
constexpr std::chrono::seconds kExpiryWindow{10};
// The time that instances get to register again after the view's own outage.
constexpr std::chrono::seconds kOutageGrace{20};

using OnLost = std::function<void(const Instance&)>;  // see LostInstance

// Sets Instance::standby in a list.
void mark_standby(std::vector<Instance>& instances);

class InstanceTable {
 public:
  InstanceTable(std::string service, ExpiryProtection protection, std::string_view registry = kServicesPrefix);

  // All keys below service_prefix() at one revision; then what changed there. The same for override_prefix().
  void set_records(const std::vector<KeyValue>& all, TimePoint now);
  void apply_records(const std::vector<Event>& events, TimePoint now, const OnLost& on_lost = nullptr);
  void set_overrides(const std::vector<KeyValue>& all);
  void apply_overrides(const std::vector<Event>& events);
  void use_override_copies();  // those in the records, until the next set_overrides()
  // From the copy on disk, overrides included. The first set_records() replaces it. Its instances count as
  // expired only if that list is empty and follows an outage.
  void set_copy(std::vector<Instance> instances);
  void note_outage(const Outage& outage);  // call before the changes that follow it

  // By id, with overrides, and with what expired and is kept.
  std::vector<Instance> visible(TimePoint now);
  // Fills in `instances` and `unreadable`. The table then refers to the list instead of keeping a second copy.
  std::shared_ptr<const InstanceList> publish(InstanceList list, TimePoint now);
  bool changed(TimePoint now) const { return changed_ || next_change() <= now; }  // since the last visible()
  // When the table will hold nothing, unless keys are written; kNever while it has keys.
  TimePoint empty_at() const;
  TimePoint next_change() const;  // when visible() gives less without any news; kNever
  std::size_t unreadable() const { return unreadable_.size(); }
  const std::map<std::string, std::string>& unreadable_causes() const { return unreadable_; }  // by key
  std::string describe_unreadable() const;     // their number and the first cause; empty if there are none
  std::vector<std::string> take_complaints();  // for the log; each unreadable key once

 private:
  struct Record {
    std::shared_ptr<const Instance> instance;  // may point into the last published list
    bool leased = true;
    Revision revision{};
    TimePoint seen_at = TimePoint::min();  // when this revision arrived
    std::size_t value_hash = 0;            // a restored cluster may have another value at the same revision
    std::string override_copy = {};
  };
  struct Gone {
    Record record;
    TimePoint at;
    TimePoint kept_until;
    bool suggests_expiry = true;  // its program would have drained it before a shutdown
    bool mass_expiry = false;
  };

  void read(const KeyValue& kv, TimePoint now);
  void read_override(const KeyValue& kv);
  void left(const std::string& key, Record record, TimePoint now);
  TimePoint grace_end() const;
  void protect(TimePoint now);
  void forget_gone(TimePoint now);
  void complain(const std::string& key, const Error& error);
  Instance adjusted(const Record& record) const;

  const std::string service_;
  const std::string registry_;
  const ExpiryProtection protection_;
  std::map<std::string, Record> records_;                   // by key
  std::map<std::string, Override, std::less<>> overrides_;  // by id
  std::map<std::string, Gone> gone_;                        // by key: expired within kExpiryWindow, or kept
  std::map<std::string, std::string> unreadable_;           // the cause, by key
  std::set<std::string> told_;                              // keys
  std::vector<std::string> complaints_;
  Outage outage_;
  TimePoint shown_at_{};                       // of the last visible()
  std::optional<TimePoint> protect_deferred_;  // the time of the last change that protect() has not seen
  bool changed_ = false;
  bool from_copy_ = false;
  bool uses_override_copies_ = false;
};

}  // namespace conclave::inline v1::internal
