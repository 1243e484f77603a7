#include "gateway/dns/handler.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <absl/synchronization/notification.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netdb.h>

#include <algorithm>
#include <cstdlib>
#include <set>
#include <stdexcept>
#include <thread>
#include <vector>

#include "serve/mutex_lock.h"

namespace gateway::dns {
namespace {

using namespace std::chrono_literals;
using conclave::Instance;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::StartsWith;
using ::testing::UnorderedElementsAre;
using Packet = std::unique_ptr<ldns_pkt, decltype(&ldns_pkt_free)>;
using Strings = std::vector<std::string>;

std::string take_text(char* text) {
  const std::unique_ptr<char, decltype(&std::free)> owner(text, std::free);
  return text;
}

std::string encode_query(const std::string& name, const char* type, std::uint16_t edns_size = 0,
                         std::uint8_t edns_version = 0) {
  const Packet packet(ldns_pkt_query_new(ldns_dname_new_frm_str(name.c_str()), ldns_get_rr_type_by_name(type),
                                         LDNS_RR_CLASS_IN, LDNS_RD),
                      ldns_pkt_free);
  ldns_pkt_set_edns_udp_size(packet.get(), edns_size);
  ldns_pkt_set_edns_version(packet.get(), edns_version);
  std::uint8_t* bytes = nullptr;
  std::size_t size = 0;
  EXPECT_EQ(ldns_pkt2wire(&bytes, packet.get(), &size), LDNS_STATUS_OK);
  const std::unique_ptr<std::uint8_t, decltype(&std::free)> owner(bytes, std::free);
  return {bytes, bytes + size};
}

// Each as "OWNER TTL IN TYPE DATA".
Strings records_of(const ldns_rr_list* section) {
  Strings records;
  for (std::size_t i = 0; i < ldns_rr_list_rr_count(section); ++i) {
    std::string& text = records.emplace_back(take_text(ldns_rr2str(ldns_rr_list_rr(section, i))));
    std::ranges::replace(text, '\t', ' ');
    text.pop_back();
  }
  return records;
}

std::vector<Instance> many_instances(int count) {
  std::vector<Instance> instances(count);
  for (int i = 0; i < count; ++i) instances[i] = {.address = absl::StrCat("10.0.", i / 256, ".", i % 256), .port = 80};
  return instances;
}

bool eventually(const std::function<bool()>& condition) {
  for (const auto deadline = Clock::now() + 30s; Clock::now() < deadline; std::this_thread::sleep_for(1ms))
    if (condition()) return true;
  return false;
}

// Replaces the system's resolver. The lookup of "slow" blocks until it is released.
struct FakeHosts {
  void set(const std::string& name, serve::Resolver::Result result) {
    const serve::MutexLock lock(mutex);
    results[name] = std::move(result);
  }

  serve::Resolver::Result lookup(const std::string& name) {
    ++lookups;
    if (name == "slow") released.WaitForNotification();
    const serve::MutexLock lock(mutex);
    return results.contains(name) ? results[name] : serve::Resolver::Result{.error = EAI_NONAME};
  }

  std::atomic<int> lookups = 0;
  absl::Notification released;
  absl::Mutex mutex;
  std::map<std::string, serve::Resolver::Result> results ABSL_GUARDED_BY(mutex);
};

class DnsHandler : public ::testing::Test {
 protected:
  DnsOptions options(std::string domain, std::int64_t ttl = 7) {
    return {.domain = std::move(domain),
            .ttl = std::chrono::seconds(ttl),
            .catalog = [this] { return catalog; },
            .refused = [this] { return refused; }};
  }

  void set(const std::string& service, std::vector<Instance> instances) {
    if (instances.empty())
      snapshot.services.erase(service);
    else
      snapshot.services[service] =
          std::make_shared<conclave::InstanceList>(conclave::InstanceList{std::move(instances)});
    catalog = std::make_shared<Catalog>(snapshot, catalog.get());
  }

  // Caches a host, so that a test does not depend on its lookup finishing within kMaxLookupWait.
  void cache(const std::string& name, serve::Resolver::Result result) {
    fake->set(name, std::move(result));
    EXPECT_TRUE(eventually([&] { return hosts.find(name, Clock::now()).known; }));
  }

  Packet send(const std::string& query, Transport transport = Transport::kUdp) {
    std::string_view bytes;
    EXPECT_TRUE(eventually([&] {
      bytes = handler->respond(query, transport, true);
      return !handler->waiting();
    }));
    ldns_pkt* packet = nullptr;
    if (ldns_wire2pkt(&packet, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()) != LDNS_STATUS_OK)
      throw std::runtime_error("no valid response");
    return {packet, ldns_pkt_free};
  }

  Strings records(const std::string& name, const char* type = "A", std::uint16_t edns_size = 0) {
    return records_of(ldns_pkt_answer(send(encode_query(name, type, edns_size)).get()));
  }

  // The answers for NAME.conclave, each as "TYPE DATA".
  Strings answers(const std::string& name, const char* type = "A", std::uint16_t edns_size = 8192) {
    Strings found = records(name + ".conclave", type, edns_size);
    const std::string start = name + ".conclave. 7 IN ";
    for (std::string& record : found) {
      EXPECT_THAT(record, StartsWith(start));
      record.erase(0, start.size());
    }
    return found;
  }

  std::string status(const std::string& query) {
    return take_text(ldns_pkt_rcode2str(ldns_pkt_get_rcode(send(query).get())));
  }

  void expect_no_records(const std::string& name, const char* type, ldns_pkt_rcode rcode) {
    SCOPED_TRACE(name);
    const Packet response = send(encode_query(name + ".conclave", type));
    EXPECT_EQ(ldns_pkt_get_rcode(response.get()), rcode);
    EXPECT_TRUE(ldns_pkt_aa(response.get()));
    EXPECT_EQ(ldns_pkt_ancount(response.get()), 0);
    EXPECT_THAT(records_of(ldns_pkt_authority(response.get())),
                ElementsAre("conclave. 7 IN SOA ns.conclave. hostmaster.conclave. 42 3600 600 86400 7"));
  }

  conclave::CatalogSnapshot snapshot{.revision = conclave::Revision{42}};
  std::shared_ptr<const Catalog> catalog = std::make_shared<Catalog>(snapshot, nullptr);
  bool refused = false;
  std::shared_ptr<FakeHosts> fake = std::make_shared<FakeHosts>();
  serve::Resolver::Lookup lookup = [state = fake](const std::string& name) { return state->lookup(name); };
  HostCache hosts{options("conclave"), lookup};
  std::unique_ptr<Handler> handler = std::make_unique<Handler>(options("conclave"), hosts);
};

TEST_F(DnsHandler, ListsEachUsableAddressOnce) {
  set("web", {{.address = "10.0.0.1", .port = 1},
              {.address = "10.0.0.1", .port = 2},
              {.address = "10.0.0.2", .health = {conclave::HealthLevel::kWarning}},
              {.address = "10.0.0.3", .health = {conclave::HealthLevel::kCritical}},
              {.address = "10.0.0.4", .draining = true},
              {.address = "10.0.0.5", .weight = 0},
              {.address = "fd00::1"},
              {.address = "FD00:0::1"}});
  EXPECT_THAT(answers("web.service"), UnorderedElementsAre("A 10.0.0.1", "A 10.0.0.2"));
  EXPECT_THAT(answers("web.service", "ANY"), SizeIs(2));
  EXPECT_THAT(answers("web.service", "AAAA"), ElementsAre("AAAA fd00::1"));
  EXPECT_THAT(answers("web.service", "SRV"), SizeIs(4));
}

TEST_F(DnsHandler, SrvTargetsAreAttachedAndResolve) {
  set("web", {{.address = "10.0.0.1", .port = 1},
              {.address = "10.0.0.1", .port = 2},
              {.address = "fd00::1", .port = 3, .weight = 10}});
  const std::string ipv6 = "fd000000000000000000000000000001.addr";
  for (const std::string name : {"web.service", "_web._tcp.service"}) {
    EXPECT_THAT(answers(name, "SRV"),
                UnorderedElementsAre("SRV 1 25600 1 0a000001.addr.conclave.", "SRV 1 25600 2 0a000001.addr.conclave.",
                                     "SRV 1 2560 3 " + ipv6 + ".conclave."));
    EXPECT_THAT(records_of(ldns_pkt_additional(send(encode_query(name + ".conclave", "SRV", 1232)).get())),
                UnorderedElementsAre("0a000001.addr.conclave. 7 IN A 10.0.0.1", ipv6 + ".conclave. 7 IN AAAA fd00::1"));
  }
  EXPECT_THAT(answers("0A000001.addr"), ElementsAre("A 10.0.0.1"));
  EXPECT_THAT(answers(ipv6, "AAAA"), ElementsAre("AAAA fd00::1"));
  expect_no_records("0a000001.addr", "AAAA", LDNS_RCODE_NOERROR);
}

TEST_F(DnsHandler, AttachesASharedAddressOnceWhicheverRecordIsFirst) {
  set("web", {{.address = "::1", .port = 1},
              {.address = "::2"},
              {.address = "::1", .port = 2},
              {.address = "::1", .port = 3}});
  for (int i = 0; i < 50; ++i)
    EXPECT_THAT(records_of(ldns_pkt_additional(send(encode_query("web.service.conclave", "SRV")).get())),
                UnorderedElementsAre(HasSubstr("AAAA ::1"), HasSubstr("AAAA ::2")));
}

TEST_F(DnsHandler, LargeWeightsKeepTheirProportions) {
  set("web", {{.address = "a", .weight = 65535},
              {.address = "a", .weight = 65535},
              {.address = "b", .weight = 2000},
              {.address = "c", .weight = 1}});
  EXPECT_THAT(answers("web.service", "SRV"),
              UnorderedElementsAre("SRV 1 65535 0 a.", "SRV 1 1000 0 b.", "SRV 1 1 0 c."));
}

TEST_F(DnsHandler, DrawsTheFirstRecordByWeight) {
  set("web", {{.address = "10.0.0.1", .weight = 1},
              {.address = "10.0.0.2", .weight = 3},
              {.address = "10.0.0.3", .weight = 6}});
  std::map<std::string, int> first;
  for (int i = 0; i < 1000; ++i) ++first[answers("web.service").at(0)];
  EXPECT_NEAR(first["A 10.0.0.1"], 100, 50);
  EXPECT_NEAR(first["A 10.0.0.2"], 300, 50);
  EXPECT_NEAR(first["A 10.0.0.3"], 600, 50);
}

TEST_F(DnsHandler, SrvWeightsAreAsSmallAsTheClientAllows) {
  using Weights = std::vector<int>;
  struct Case {
    Weights registered, without_edns, with_edns;
    std::uint32_t ttl_without_edns = 0;
  };
  for (const Case& each : std::vector<Case>{{{100, 100}, {1, 1}, {1, 1}, 7},
                                            {{300, 100}, {3, 1}, {768, 256}},
                                            {{65535, 32767}, {100, 50}, {25600, 12800}},
                                            {{500, 1}, {500, 1}, {65500, 131}},
                                            {{65535, 1}, {1000, 1}, {65000, 65}}}) {
    set("web", {{.address = "::1", .port = 0, .weight = each.registered[0]},
                {.address = "::1", .port = 1, .weight = each.registered[1]}});
    for (const int edns_size : {0, 512, 1232}) {
      const Packet response = send(encode_query("_web._tcp.service.conclave", "SRV", edns_size));
      Weights weights(2);
      for (std::size_t i = 0; i < ldns_pkt_ancount(response.get()); ++i) {
        const ldns_rr* record = ldns_rr_list_rr(ldns_pkt_answer(response.get()), i);
        weights.at(ldns_rdf2native_int16(ldns_rr_rdf(record, 2))) = ldns_rdf2native_int16(ldns_rr_rdf(record, 1));
        EXPECT_EQ(ldns_rr_ttl(record), edns_size == 0 ? each.ttl_without_edns : 7);
      }
      EXPECT_EQ(weights, edns_size == 0 ? each.without_edns : each.with_edns);
    }
  }
}

TEST_F(DnsHandler, HostNamesBecomeAddresses) {
  cache("a.example", {{"::1", "10.0.0.3", "10.0.0.2"}});
  set("db", {{.address = "a.example"},
             {.address = "10.0.0.1"},
             {.address = "Unknown.example."},
             {.address = "fe80::1%eth0"},
             {.address = "a..b"},
             {.address = "drained", .draining = true}});
  EXPECT_THAT(answers("db.service"), UnorderedElementsAre("A 10.0.0.1", "A 10.0.0.2", "A 10.0.0.3"));
  EXPECT_THAT(answers("db.service", "AAAA"), ElementsAre("AAAA ::1"));
  EXPECT_THAT(
      answers("db.service", "SRV", 1232),
      UnorderedElementsAre("SRV 1 1 0 0a000001.addr.conclave.", "SRV 1 1 0 a.example.", "SRV 1 1 0 unknown.example."));
  expect_no_records("db.service", "CNAME", LDNS_RCODE_NOERROR);
  EXPECT_EQ(fake->lookups, 2);
}

TEST_F(DnsHandler, OnlyTheAddrFormReplacesHostNamesInTargets) {
  for (const char* name : {"a.example", "b.example"}) cache(name, {{"10.0.0.1", "10.0.0.2"}});
  set("db.eu", {{.address = "a.example"}, {.address = "b.example"}, {.address = "unknown"}});
  EXPECT_THAT(records_of(ldns_pkt_additional(send(encode_query("_db.eu._tcp.service.conclave", "SRV")).get())),
              UnorderedElementsAre("a.example. 7 IN A 10.0.0.1", "b.example. 7 IN A 10.0.0.1"));
  EXPECT_THAT(answers("_db.eu._tcp.addr", "SRV", 1232),
              UnorderedElementsAre("SRV 1 512 0 0a000001.addr.conclave.", "SRV 1 256 0 unknown."));
  for (const char* parent : {"_tcp.addr", "eu._tcp.addr"}) expect_no_records(parent, "A", LDNS_RCODE_NOERROR);
  for (const char* name : {"db.eu.addr", "_web._tcp.addr"}) expect_no_records(name, "SRV", LDNS_RCODE_NXDOMAIN);
  EXPECT_EQ(status(encode_query("a.example", "A")), "REFUSED");
}

TEST_F(DnsHandler, NamesThatOnlyTheClientKnowsGiveOneAlias) {
  set("db", {{.address = "a.example"}, {.address = "b.example"}});
  for (const char* type : {"A", "AAAA", "CNAME"})
    EXPECT_THAT(records("db.service.conclave", type),
                ElementsAre(testing::MatchesRegex("db.service.conclave. 0 IN CNAME [ab].example.")));
}

TEST_F(DnsHandler, DoesNotLookUpNamesInItsOwnDomain) {
  set("alias", {{.address = "db.service.conclave"}, {.address = "DB.service.Conclave."}});
  EXPECT_THAT(records("alias.service.conclave"),
              ElementsAre("alias.service.conclave. 0 IN CNAME db.service.conclave."));
  EXPECT_THAT(answers("alias.service", "SRV", 0), ElementsAre("SRV 1 1 0 db.service.conclave."));
  EXPECT_EQ(fake->lookups, 0);
}

TEST_F(DnsHandler, ALateLookupAffectsOnlyItsInstance) {
  fake->set("slow", {{"10.0.0.2"}});
  cache("fast", {{"10.0.0.1"}});
  set("db", {{.address = "slow"}});
  set("mixed", {{.address = "slow"}, {.address = "fast"}});
  const std::string query = encode_query("db.service.conclave", "A");
  EXPECT_THAT(handler->respond(query, Transport::kUdp, true), IsEmpty());
  EXPECT_TRUE(handler->waiting());
  EXPECT_FALSE(handler->respond(query, Transport::kUdp, false).empty());
  EXPECT_THAT(answers("mixed.service"), ElementsAre("A 10.0.0.1"));
  expect_no_records("mixed.service", "AAAA", LDNS_RCODE_NOERROR);
  EXPECT_THAT(records("db.service.conclave"), ElementsAre("db.service.conclave. 0 IN CNAME slow."));
  EXPECT_THAT(answers("db.service", "SRV", 0), ElementsAre("SRV 1 1 0 slow."));
  EXPECT_EQ(status(encode_query("_db._tcp.addr.conclave", "SRV")), "SERVFAIL");
  fake->released.Notify();
  EXPECT_TRUE(
      eventually([&] { return records("db.service.conclave") == Strings{"db.service.conclave. 7 IN A 10.0.0.2"}; }));
  EXPECT_EQ(fake->lookups, 2);
}

TEST_F(DnsHandler, TheDurationOfABuildDoesNotDelayTheNext) {
  set("db", {{.address = "slow"}});
  ServiceNames names(hosts, ServiceNames::Targets::kHostNames);
  const Clock::time_point before = Clock::now();
  const Pool* pool = names.find(*catalog, "db", LDNS_RR_TYPE_SRV);  // takes long, because it starts a thread
  const Clock::time_point after = Clock::now();
  fake->released.Notify();
  ASSERT_NE(pool, nullptr);
  const auto lifetime = kLookupPollInterval + 2 * kRebuildDelayPerItem;
  EXPECT_GE(pool->expiry, before + lifetime);
  EXPECT_LE(pool->expiry, after + lifetime);
}

TEST_F(DnsHandler, CachedHostsFollowChangesAndOutlastResolverFailures) {
  const auto refresh = [&](serve::Resolver::Result result, Clock::duration later = 1min) {
    fake->set("a", std::move(result));
    const auto now = Clock::now();
    EXPECT_GT(hosts.find("a", now + later).wait_until, now + later);
    EXPECT_TRUE(eventually([&] { return hosts.find("a", now).wait_until < now; }));
    return hosts.find("a", now).addresses;
  };
  EXPECT_THAT(refresh({{"10.0.0.1"}}), ElementsAre("10.0.0.1"));
  EXPECT_THAT(refresh({{"10.0.0.2"}}), ElementsAre("10.0.0.2"));
  EXPECT_THAT(refresh({.error = EAI_AGAIN}), ElementsAre("10.0.0.2"));
  EXPECT_THAT(refresh({.error = EAI_NONAME}), IsEmpty());
  EXPECT_THAT(refresh({Strings(100, "10.0.0.1")}), SizeIs(16));
  EXPECT_THAT(refresh({.error = EAI_AGAIN}, 1h), IsEmpty()) << "an unused name is evicted";
}

TEST_F(DnsHandler, TheResolverSharesBoundsAndAbandonsLookups) {
  const auto captured = std::make_shared<int>();
  {
    serve::Resolver resolver(4, lookup);
    const auto done = [captured](const serve::Resolver::Result&) { ADD_FAILURE(); };
    for (int i = 0; i < serve::Resolver::kMaxPending; ++i) ASSERT_TRUE(resolver.resolve("slow", done));
    EXPECT_FALSE(resolver.resolve("other", done));
    EXPECT_TRUE(eventually([&] { return fake->lookups > 0; }));
  }
  EXPECT_EQ(captured.use_count(), 1);
  EXPECT_EQ(fake->lookups, 1);
  fake->released.Notify();
}

TEST_F(DnsHandler, WarningsAreDistinctAndBounded) {
  Strings lines;
  Warnings warnings({.log = [&](const std::string& line) { lines.push_back(line); }});
  set("a..b", {{.address = "::1", .tags = {"x"}}});
  set(std::string(63, 'b'), {{.address = "::1"}});
  set("web", {{.address = "x.conclave", .tags = {"v1.2", "rule=Host(`a`)", "urlprefix-/", "new\nline", "x."}}});
  for (int round = 0; round < 2; ++round)
    for (const Service& service : catalog->services()) check_names(service, ".conclave", warnings);
  EXPECT_THAT(lines, ElementsAre(HasSubstr("\"a..b.service"), HasSubstr("b._tcp"), HasSubstr("new\\nline.web"),
                                 HasSubstr("x..web"), HasSubstr("within --domain")));
  for (int i = 0; i < 200; ++i) warnings.add(std::to_string(i));
  ASSERT_THAT(lines, SizeIs(100));
  EXPECT_THAT(lines.back(), HasSubstr("suppressing"));
}

TEST_F(DnsHandler, NamesAndTagsMayHaveDotsUnderscoresAndAnyCase) {
  set("Go.my_api", {{.address = "10.0.0.1", .tags = {"V1.2", "_x"}}, {.address = "10.0.0.2"}});
  set("my_api", {{.address = "10.0.0.3", .tags = {"go", "v3.go", "2.go"}}});
  EXPECT_THAT(answers("gO.MY_api.SERVICE"), UnorderedElementsAre("A 10.0.0.1", "A 10.0.0.2"));
  EXPECT_THAT(answers("_go.my_api._TCP.service", "SRV"), SizeIs(2));
  for (const std::string tag : {"v1.2", "_X"})
    EXPECT_THAT(answers(tag + ".go.my_api.service"), ElementsAre("A 10.0.0.1"));
  for (const std::string tag : {"v3.go", "2.go"})
    EXPECT_THAT(answers(tag + ".my_api.service"), ElementsAre("A 10.0.0.3"));
}

TEST_F(DnsHandler, OnlyNamesWithNothingBelowThemAreNxdomain) {
  set("a.b.C", {{.address = "10.0.0.1", .tags = {"x.Y"}}});
  set("drained", {{.address = "10.0.0.1", .draining = true}});
  for (const char* name : {"service", "addr", "c.service", "b.c.service", "y.a.b.c.service", "_tcp.service",
                           "c._tcp.service", "_a.b.c._tcp.service", "drained.service"})
    expect_no_records(name, "A", LDNS_RCODE_NOERROR);
  for (const char* type : {"AAAA", "TXT", "NS", "SOA"}) expect_no_records("a.b.c.service", type, LDNS_RCODE_NOERROR);
  for (const char* name : {"node", "b.service", "x.a.b.c.service", "a\\.b.c.service", "_c._tcp.service",
                           "_a.b.c._udp.service", "_drained._tcp.service", "0a0000.addr", "0a00000g.addr"})
    expect_no_records(name, "A", LDNS_RCODE_NXDOMAIN);
}

TEST_F(DnsHandler, CachedResultsFollowTheCatalog) {
  for (const std::string version : {"1", "2"}) {
    expect_no_records(version + ".a.b.service", "A", LDNS_RCODE_NXDOMAIN);
    set("a.b", {{.address = "10.0.0." + version, .tags = {version}}});
    EXPECT_THAT(answers("a.b.service"), ElementsAre("A 10.0.0." + version));
    EXPECT_THAT(answers(version + ".a.b.service"), ElementsAre("A 10.0.0." + version));
    expect_no_records("b.service", "A", LDNS_RCODE_NOERROR);
  }
  set("a.b", {});
  for (const char* name : {"a.b.service", "b.service"}) expect_no_records(name, "A", LDNS_RCODE_NXDOMAIN);
}

TEST_F(DnsHandler, DropsAdditionalRecordsBeforeAnswers) {
  set("web", many_instances(10));
  const Packet response = send(encode_query("web.service.conclave", "SRV"));
  EXPECT_EQ(ldns_pkt_ancount(response.get()), 10);
  EXPECT_EQ(ldns_pkt_arcount(response.get()), 3);
  EXPECT_FALSE(ldns_pkt_tc(response.get()));
}

TEST_F(DnsHandler, FillsTheSizeLimit) {
  set("web", many_instances(5000));
  for (const char* type : {"A", "SRV"}) {
    for (const auto& [offered, limit] :
         std::map<int, std::size_t>{{0, 512}, {100, 512}, {1232, 1232}, {65535, 8192}, {512, 65535}}) {
      const bool tcp = limit == 65535;
      const Packet response =
          send(encode_query("web.service.conclave", type, offered), tcp ? Transport::kTcp : Transport::kUdp);
      EXPECT_LE(ldns_pkt_size(response.get()), limit);
      EXPECT_GT(ldns_pkt_size(response.get()), limit - 42);  // one SRV record
      EXPECT_EQ(ldns_pkt_tc(response.get()), !tcp);
      EXPECT_EQ(ldns_pkt_edns(response.get()), offered != 0);
    }
  }
}

TEST_F(DnsHandler, AttachesTargetsBeyondTheRangeOfCompressionPointers) {
  set("web", many_instances(600));
  const Strings records =
      records_of(ldns_pkt_additional(send(encode_query("web.service.conclave", "SRV"), Transport::kTcp).get()));
  std::set<std::string> expected;
  for (int i = 0; i < 600; ++i)
    expected.insert(
        absl::StrCat("0a00", absl::Hex(i, absl::kZeroPad4), ".addr.conclave. 7 IN A 10.0.", i / 256, ".", i % 256));
  EXPECT_EQ(std::set(records.begin(), records.end()), expected);
}

TEST_F(DnsHandler, RejectsAndCountsWhatItCannotServe) {
  const std::string query = encode_query("conclave", "SOA", 1232);
  const auto with_byte = [&](std::size_t offset, char value) {
    return std::string(query).replace(offset, 1, 1, value);
  };
  EXPECT_EQ(status(query), "NOERROR");
  for (const char* name : {".", "example.org", "myconclave", "a\\.conclave"})
    EXPECT_EQ(status(encode_query(name, "A")), "REFUSED") << name;
  EXPECT_EQ(status(encode_query("conclave", "AXFR")), "REFUSED");
  EXPECT_EQ(status(with_byte(25, LDNS_RR_CLASS_CH)), "REFUSED");
  EXPECT_EQ(status(with_byte(2, LDNS_PACKET_UPDATE << LDNS_OPCODE_SHIFT)), "NOTIMPL");
  EXPECT_EQ(status(with_byte(LDNS_ARCOUNT_OFF + 1, 2)), "FORMERR");
  EXPECT_EQ(status(query.substr(0, query.size() - 1)), "FORMERR");
  EXPECT_EQ(ldns_pkt_edns_extended_rcode(send(encode_query("conclave", "SOA", 1232, 1)).get()), 1);
  refused = true;
  EXPECT_EQ(status(query), "REFUSED");
  catalog = nullptr;
  EXPECT_EQ(status(query), "SERVFAIL");
  std::map<std::string, std::uint64_t> counts;
  handler->add_counts(counts);
  EXPECT_EQ(absl::StrJoin(counts, " ", absl::PairFormatter("=")),
            "BADVERS=1 FORMERR=2 NOERROR=1 NOTIMP=1 NXDOMAIN=0 REFUSED=7 SERVFAIL=1 dropped=0");
}

TEST_F(DnsHandler, DropsResponsesAndGarbage) {
  const std::string query = encode_query("conclave", "SOA");
  Strings packets{std::string(handler->respond(query, Transport::kUdp)), "GET / HTTP/1.1\r\n\r\n"};
  for (const char* pointer : {"\xc0\x0c", "\xc0\x04"})
    packets.push_back(std::string(query).replace(LDNS_HEADER_SIZE, 10, pointer));
  for (std::size_t size = 0; size < query.size(); ++size) packets.push_back(query.substr(0, size));
  for (const std::string& packet : packets) EXPECT_THAT(handler->respond(packet, Transport::kUdp), IsEmpty());
}

TEST_F(DnsHandler, NormalizesAndValidatesItsOptions) {
  handler = std::make_unique<Handler>(options(" .EU.Conclave. "), hosts);
  EXPECT_THAT(answers("eu", "SOA"), ElementsAre(StartsWith("SOA ns.eu.conclave. ")));
  for (const std::string& domain :
       Strings{"", ".", "..", "a..b", "a b", "a..", std::string(64, 'a'), absl::StrJoin(Strings(101, "a"), ".")})
    EXPECT_THROW(Handler(options(domain), hosts), std::invalid_argument) << domain;
  EXPECT_THROW(Handler(options("conclave", INT32_MAX + 1LL), hosts), std::invalid_argument);
}

}  // namespace
}  // namespace gateway::dns
