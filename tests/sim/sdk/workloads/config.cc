// ConfigReloader, with and without adoption reports. The operator changes two keys together, sometimes to a value that
// the reloaders reject.
#include "conclave/config.h"

#include <optional>
#include <utility>

#include "config/release_layout.h"
#include "sim/sdk/app.h"
#include "sim/sdk/workloads/workload.h"

namespace sim::sdk {

namespace {

using Settings = std::map<std::string, std::string, std::less<>>;
using Reloader = conclave::ConfigReloader<Settings>;

constexpr std::string_view kPrefix = "config/";
constexpr const char* kInvalid = "invalid";

Settings settings_at(const History& history, std::int64_t revision) {
  Settings settings;
  for (const Change* key : history.range(kPrefix, revision)) settings[key->key.substr(kPrefix.size())] = key->value;
  return settings;
}

bool is_valid(const Settings& settings) { return settings.size() == 2 && settings.at("a") != kInvalid; }

class ConfigWorkload final : public Workload {
 public:
  explicit ConfigWorkload(Simulation& sim) : sim_(sim) { publish(true); }

  void start(App& app) override {
    Reader& reader = readers_.emplace_back(Reader{.app = &app, .adopts = !sim_.dice.one_in(3)});
    app.leases_needed += reader.adopts;
    app.spawn(open(reader));
  }

  void tick() override {
    if (sim_.loading ? sim_.dice.one_in(4) : !is_valid(current())) publish(!sim_.loading || !sim_.dice.one_in(4));
    const auto reports = sim_.history().range(keys_.instances(), sim_.history().revision());
    if (reports.empty()) return;
    const Change& report = *reports[sim_.dice.below(reports.size())];
    if (sim_.injects(Fault::kDeleteKey, 15)) sim_.members->write({{report.key}});
    if (sim_.injects(Fault::kEndSession, 20)) sim_.members->revoke(report.lease);
  }

  std::string why_unsettled() override {
    const History& history = sim_.history();
    const Settings settings = current();
    const std::string digest = conclave::internal::releases::digest_of(settings);
    std::size_t reporting = 0;
    for (const Reader& reader : readers_) {
      if (reader.app->ending()) continue;
      if (reader.last->value != settings) return reader.app->name() + "'s configuration does not converge";
      if (!reader.adopts) continue;
      ++reporting;
      std::string id;
      reader.app->process.run_inside([&] { id = reader.reloader.lock()->instance_id(); });
      const Change* report = history.find(keys_.instance(id), history.revision());
      if (report == nullptr || report->value.find(digest) == std::string::npos)
        return reader.app->name() + " does not report the configuration that it runs";
    }
    if (history.range(keys_.instances(), history.revision()).size() > reporting) return "an adoption report is left";
    if (reporting > 0) sim_.journal.count("adoption reports checked");
    return {};
  }

 private:
  struct Reader {
    App* app = nullptr;
    bool adopts = false;
    std::weak_ptr<Reloader> reloader = {};
    std::shared_ptr<const Reloader::Snapshot> last = nullptr;  // that the application has seen
  };

  Settings current() const { return settings_at(sim_.history(), sim_.history().revision()); }

  void publish(bool valid) {
    const std::string value = std::to_string(++values_);
    sim_.members->write({{"config/a", valid ? value : kInvalid}, {"config/b", value}});
  }

  conclave::ConfigOptions<Settings> options_for(Reader& reader) {
    conclave::ConfigOptions<Settings> options{.prefix = std::string(kPrefix), .settle = sim_.dice.pick({0ms, 100ms})};
    options.call.timeout = sim_.dice.pick({5ms, 1000ms});
    options.bind = [](const conclave::ConfigSet& set) -> conclave::Result<Settings> {
      if (!is_valid(set.values())) return conclave::fail(conclave::Code::kInvalidArgument, "invalid settings");
      return set.values();
    };
    options.on_change = [this, &reader](const auto&, const auto& now) { on_snapshot(reader, now); };
    options.on_rejected = [this](conclave::Revision, const conclave::Error&) {
      sim_.journal.count("settings rejected");
    };
    options.adoption = {.id = sim_.dice.one_in(2) ? reader.app->name() : "", .ttl = sim_.dice.pick({2s, 5s})};
    if (!reader.adopts) options.adoption.reset();
    return options;
  }

  Task open(Reader& reader) {
    App& app = *reader.app;
    while (reader.reloader.expired()) {
      co_await app.sleep_up_to(500ms);
      reader.last = nullptr;
      auto opened = Reloader::open(app.client(), options_for(reader));
      if (!opened) continue;
      if (!reader.last) on_snapshot(reader, opened->snapshot());
      reader.reloader = app.keep<Reloader>(std::move(*opened));
    }
  }

  void on_snapshot(Reader& reader, const std::shared_ptr<const Reloader::Snapshot>& now) {
    const auto before = std::exchange(reader.last, now);
    const std::string name = reader.app->name() + "'s configuration at " + std::to_string(number(now->revision));
    sim_.journal.count("configuration checked");
    if (before && now->revision < before->revision && now->resets == before->resets)
      sim_.journal.violation(name + " is older than the previous one");
    const auto matches = [&now](const History& history) {
      return settings_at(history, number(now->revision)) == now->value;
    };
    if (!sim_.in_any_history(matches)) sim_.journal.violation(name + " is not that of the revision");
  }

  Simulation& sim_;
  const conclave::internal::releases::Keys keys_{kPrefix};
  std::deque<Reader> readers_;
  std::uint64_t values_ = 0;
};

}  // namespace

std::unique_ptr<Workload> make_config(Simulation& sim) { return std::make_unique<ConfigWorkload>(sim); }

}  // namespace sim::sdk
