// ConfigReloader with four layers, with and without adoption and a cache file. The operator changes several layers in
// one transaction, runs canaries, empties a layer, and denies access to one layer or to its release data.
#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <utility>

#include "codec/json.h"
#include "conclave/config.h"
#include "config/config_values.h"
#include "config/release_layout.h"
#include "sim/sdk/app.h"
#include "sim/sdk/workloads/workload.h"

namespace sim::sdk {

namespace {
namespace layered {

namespace releases = conclave::internal::releases;
using conclave::internal::Json;
using releases::Values;
using Reloader = conclave::ConfigReloader<Values>;

constexpr std::array kLayers{"layers/common/", "layers/zone/", "layers/team/", "layers/own/"};
constexpr std::size_t kZone = 1;  // has no releases, and is sometimes emptied
constexpr const char* kDocument = "app.json";
constexpr const char* kRejected = "rejected";  // reloaders reject a set that has this key
using Parts = std::array<Values, kLayers.size()>;

// Every version of a layer has this key, with a value that no other version has.
std::string stamp_key(std::size_t layer) { return "stamp-" + std::to_string(layer); }

Values live_at(const History& history, std::size_t layer, std::int64_t revision) {
  const std::string_view prefix = kLayers[layer];
  Values values;
  for (const Change* key : history.range(prefix, revision)) values[key->key.substr(prefix.size())] = key->value;
  return values;
}

Parts all_live_at(const History& history, std::int64_t revision) {
  Parts parts;
  for (std::size_t layer = 0; layer < kLayers.size(); ++layer) parts[layer] = live_at(history, layer, revision);
  return parts;
}

releases::StateRecord state_at(const History& history, std::size_t layer, std::int64_t revision) {
  const Change* state = history.find(releases::Keys(kLayers[layer]).state(), revision);
  return state != nullptr ? releases::decode_state(state->value).or_throw() : releases::StateRecord{};
}

// Empty unless the layer has a canary for these labels. Instances without adoption have no labels.
Values canary_at(const History& history, std::size_t layer, std::int64_t revision, const releases::Labels& labels) {
  const auto canary = state_at(history, layer, revision).canary;
  if (!canary || canary->selector.labels != labels) return {};
  const Change* content = history.find(releases::Keys(kLayers[layer]).content(canary->number), revision);
  return releases::decode_content(content->value).or_throw();
}

Json overlay(Json lower, const Json& upper) {
  if (!lower.is_object() || !upper.is_object()) return upper;
  for (const auto& [name, value] : upper.members()) lower.set(name, overlay(lower[name], value));
  return lower;
}

Values with_sorted_document(Values values) {
  if (values.contains(kDocument)) values[kDocument] = Json::parse(values[kDocument]).or_throw().dump();
  return values;
}

// The model of merge_layers().
Values merged(const Parts& parts) {
  Values all;
  Json document;
  for (const Values& part : parts) {
    for (const auto& [name, value] : part) {
      if (name == kDocument) document = overlay(document, Json::parse(value).or_throw());
      all[name] = name == kDocument ? document.dump() : value;
    }
  }
  return with_sorted_document(std::move(all));
}

bool has_version(const Values& settings, std::size_t layer, const Values& part) {
  const std::string key = stamp_key(layer);
  return part.contains(key) && settings.contains(key) && part.at(key) == settings.at(key);
}

class LayersWorkload final : public Workload {
 public:
  explicit LayersWorkload(Simulation& sim) : sim_(sim) {
    if (sim_.dice.one_in(2)) {
      directory_ = std::filesystem::temp_directory_path() / "conclave-layers-XXXXXX";
      if (::mkdtemp(directory_.data()) == nullptr) sim_.journal.violation("cannot create " + directory_);
    }
    // A restore loses the layers that begin after its backup.
    for (Time& begins : begins_)
      begins = sim_.started_at + (sim_.dice.one_in(3) ? sim_.dice.between({}, sim_.plan.load_time / 2) : Time());
  }

  ~LayersWorkload() override {
    std::error_code ignored;
    if (!directory_.empty()) std::filesystem::remove_all(directory_, ignored);
  }

  void start(App& app) override {
    Reader& reader = readers_.emplace_back(Reader{.app = &app, .reloader = app.keep<std::optional<Reloader>>().get()});
    if (!sim_.dice.one_in(3)) reader.labels = any_group();
    if (!directory_.empty() && !sim_.dice.one_in(4)) reader.cache_file = directory_ + "/" + app.name();
    reader.allows_empty = sim_.dice.one_in(3);
    if (reader.adopts()) app.leases_needed += kLayers.size();
    app.spawn(run(reader));
  }

  void tick() override {
    if (!sim_.loading || sim_.dice.one_in(3)) write();
    if (!sim_.injects(Fault::kRevokePermission, 15)) return;
    const std::string prefix = kLayers[sim_.dice.below(kLayers.size())];
    const releases::Keys keys(prefix);
    sim_.members->permit_all_but(sim_.dice.pick({prefix, prefix, keys.base(), keys.state(), keys.base() + "content/"}));
    sim_.after(sim_.dice.spread(100ms, 3s), [this] { sim_.members->permit(Members::Permission::kReadWrite); });
  }

  std::string why_unsettled() override {
    for (Reader& reader : readers_) {
      if (reader.app->ending()) continue;
      reader.app->process.run_inside([&] { on_snapshot(reader, (*reader.reloader)->snapshot()); });
      if (std::string why = why_outdated(reader, sim_.history()); !why.empty()) return why;
    }
    return {};
  }

 private:
  // A snapshot that has been checked.
  struct Seen {
    Values settings;
    std::int64_t revision = 0;  // at which the cluster had these values
    std::vector<std::size_t> canaries = {};
  };
  struct Reader {
    App* app = nullptr;
    std::optional<Reloader>* reloader = nullptr;  // the application owns it
    releases::Labels labels = {};
    std::string cache_file = {};
    bool allows_empty = false;
    std::string id = {};
    std::shared_ptr<const Reloader::Snapshot> last = nullptr;
    Seen current = {};                 // before the first snapshot, the content of the cache file
    std::vector<Seen> fallbacks = {};  // the last snapshot without a canary, and all later ones

    bool adopts() const { return !labels.empty(); }
  };

  releases::Labels any_group() { return {{"group", sim_.dice.one_in(4) ? "b" : "a"}}; }

  // Some names are left out at random, so that the values of lower layers show.
  Values next_version(std::size_t layer) {
    const std::string stamp = std::to_string(++stamps_);
    Values values{{stamp_key(layer), stamp}};
    if (sim_.dice.one_in(2)) values["level"] = stamp;
    if (sim_.loading && sim_.dice.one_in(10)) values[kRejected] = stamp;
    Json pool = Json::object().set(stamp_key(layer), stamp);
    if (sim_.dice.one_in(2)) pool.set("size", stamps_);
    if (sim_.dice.one_in(2)) pool.set("hosts", Json::Array(1 + sim_.dice.below(2), stamp));
    if (!sim_.dice.one_in(4)) values[kDocument] = Json::object().set("pool", std::move(pool)).dump();
    return values;
  }

  // Replaces the live keys, and ends the layer's canary. `number` is that of a canary that is promoted.
  void publish(std::size_t layer, const Values& values, std::vector<Edit>& edits, std::int64_t number = 0) const {
    for (const std::string& name : std::array<std::string, 4>{stamp_key(layer), "level", kRejected, kDocument})
      edits.push_back({kLayers[layer] + name, values.contains(name) ? std::optional(values.at(name)) : std::nullopt});
    if (layer == kZone) return;
    const releases::StateRecord state{
        .live = number != 0 ? number : stamps_, .digest = releases::digest_of(values), .last = stamps_};
    edits.push_back({releases::Keys(kLayers[layer]).state(), releases::encode(state)});
  }

  void change(std::size_t layer, std::vector<Edit>& edits) {
    const History& history = sim_.history();
    releases::StateRecord state = state_at(history, layer, history.revision());
    const releases::Keys keys(kLayers[layer]);
    if (layer == kZone) return publish(layer, sim_.dice.one_in(4) ? Values() : next_version(layer), edits);
    if (state.canary && canaries_stay_) return;
    if (state.live == 0 || sim_.dice.one_in(state.canary ? 6 : 2)) return publish(layer, next_version(layer), edits);
    if (!state.canary) {
      Values values = next_version(layer);
      if (canaries_stay_ && sim_.dice.one_in(2)) values[kRejected] = "canary";
      state.last = stamps_;
      state.canary = {stamps_, releases::digest_of(values), state.digest, {.labels = any_group()}};
      edits.push_back({keys.content(stamps_), releases::encode_content(values)});
    } else if (sim_.dice.one_in(2)) {
      const Values values = canary_at(history, layer, history.revision(), state.canary->selector.labels);
      return publish(layer, values, edits, state.canary->number);
    } else {
      state.canary.reset();
    }
    edits.push_back({keys.state(), releases::encode(state)});
  }

  // After healing, it writes only the layers that reloaders cannot use, so that no write hides a missed change.
  void write() {
    std::vector<Edit> edits;
    for (std::size_t layer = 0; layer < kLayers.size(); ++layer) {
      if (sim_.loading && sim_.scheduler.now() >= begins_[layer] && sim_.dice.percent(60)) change(layer, edits);
      if (!sim_.loading && is_unusable(live_at(sim_.history(), layer, sim_.history().revision())))
        publish(layer, next_version(layer), edits);
    }
    if (!edits.empty()) sim_.members->write(edits);
    // The next transaction commits while the reloaders read this one.
    if (sim_.loading && sim_.dice.one_in(3)) sim_.after(sim_.dice.spread(500us, 20ms), [this] { write(); });
  }

  // Reloaders refuse an empty layer once they have seen keys in it.
  static bool is_unusable(const Values& live) { return live.contains(kRejected) || live.empty(); }

  // Opens a reloader, and sometimes replaces it as a restart of the program would.
  Task run(Reader& reader) {
    App& app = *reader.app;
    while (sim_.loading || !*reader.reloader) {
      co_await app.sleep_up_to(500ms);
      if (*reader.reloader) on_snapshot(reader, (*reader.reloader)->snapshot());
      // The destructor would wait for a callback that is blocked below it on the stack.
      if (*reader.reloader && (!sim_.loading || !sim_.dice.one_in(60) || app.process.running > 1)) continue;
      reader.reloader->reset();
      reader.last = nullptr;
      reader.current = cached(reader);
      if (reader.cache_file.empty()) reader.fallbacks.clear();
      auto opened = Reloader::open(app.client(), options_for(reader));
      if (!opened) continue;
      on_snapshot(reader, opened->snapshot());
      reader.reloader->emplace(std::move(*opened));
    }
  }

  static Seen cached(const Reader& reader) {
    const auto file = conclave::internal::read_config(reader.cache_file, kLayers.back());
    if (!file) return {};
    Seen seen{file->values, number(file->revision)};
    for (const auto& [layer, values] : file->inherited) seen.settings.insert(values.begin(), values.end());
    return seen;
  }

  conclave::ConfigOptions<Values> options_for(Reader& reader) {
    conclave::ConfigOptions<Values> options{.prefix = kLayers.back(),
                                            .cache_file = reader.cache_file,
                                            .settle = sim_.dice.pick({0ms, 0ms, 100ms}),
                                            .allow_empty = reader.allows_empty,
                                            .inherits = {kLayers.begin(), kLayers.end() - 1}};
    options.call.timeout = sim_.dice.pick({5ms, 1000ms});
    options.bind = [](const conclave::ConfigSet& set) -> conclave::Result<Values> {
      if (set.find(kRejected) != nullptr) return conclave::fail(conclave::Code::kInvalidArgument, "invalid settings");
      return with_sorted_document(set.values());
    };
    options.on_change = [this, &reader](const auto& before, const auto& now) {
      on_snapshot(reader, before);  // a change of only the source is not announced
      on_snapshot(reader, now);
    };
    options.on_rejected = [this](conclave::Revision, const conclave::Error& why) {
      sim_.journal.count(why.code == conclave::Code::kFailedPrecondition ? "lost layer rejected" : "layers rejected");
    };
    reader.id = reader.app->name() + "-" + std::to_string(++openings_) + ".";
    options.adoption = {.id = reader.id, .labels = reader.labels, .ttl = sim_.dice.pick({2s, 5s})};
    if (!reader.adopts()) options.adoption.reset();
    return options;
  }

  void on_snapshot(Reader& reader, const std::shared_ptr<const Reloader::Snapshot>& now) {
    const auto before = std::exchange(reader.last, now);
    if (before == now) return;
    const std::int64_t revision = number(now->revision);
    const std::string name = reader.app->name() + "'s layered configuration at " + std::to_string(revision);
    sim_.journal.note(name + ": " + Json(Json::Object(now->value.begin(), now->value.end())).dump());
    sim_.journal.count(now->source == conclave::ViewSource::kDisk ? "cached layers checked" : "layers checked");
    if (before && now->revision < before->revision && now->resets <= before->resets)
      sim_.journal.violation(name + " is older than the previous one");

    std::string problem = " is not the merge of all layers at that revision";
    for (const History& history : sim_.members->histories()) {
      if (revision > history.revision()) continue;
      Seen seen{now->value, revision};
      if (!is_merge(reader, history, seen)) continue;
      if (const char* lost = lost_layer(reader.current, seen); lost != nullptr && !reader.allows_empty) {
        problem = std::string(" skips the lost layer ") + lost;
        continue;
      }
      for (const std::size_t layer : seen.canaries) sim_.journal.count(std::string("canary of ") + kLayers[layer]);
      if (seen.canaries.empty()) reader.fallbacks.clear();
      reader.current = reader.fallbacks.emplace_back(std::move(seen));
      return;
    }
    const auto fallback = find_fallback(reader, now->value);
    const auto must_return = [&](const History& history) { return leaves_canary(reader, history, revision); };
    if (!fallback || !was_live(now->value) || !sim_.in_any_history(must_return))
      return sim_.journal.violation(name + problem);
    sim_.journal.count("last good layers after a canary");
    reader.current = {now->value, *fallback};
  }

  // Returns the revision of the settings if the reader has run them, or if they were the live keys while it ran a
  // canary. A promotion changes the live keys without a new snapshot.
  std::optional<std::int64_t> find_fallback(const Reader& reader, const Values& settings) const {
    for (const Seen& seen : reader.fallbacks) {
      if (seen.settings == settings) return seen.revision;
      for (const History& history : sim_.members->histories()) {
        for (Seen later{seen.settings, seen.revision}; later.revision <= history.revision(); ++later.revision) {
          if (merged(all_live_at(history, later.revision)) == settings && is_merge(reader, history, later))
            return later.revision;
        }
      }
    }
    return std::nullopt;
  }

  // Whether the settings have each layer's live keys, or a canary for this reader. Fills in the canaries.
  static bool is_merge(const Reader& reader, const History& history, Seen& seen) {
    Parts parts;
    for (std::size_t layer = 0; layer < kLayers.size(); ++layer) {
      parts[layer] = canary_at(history, layer, seen.revision, reader.labels);
      if (has_version(seen.settings, layer, parts[layer])) {
        seen.canaries.push_back(layer);
      } else {
        parts[layer] = live_at(history, layer, seen.revision);
      }
    }
    return merged(parts) == seen.settings;
  }

  // Returns a layer that has become empty, or null.
  static const char* lost_layer(const Seen& before, const Seen& now) {
    for (std::size_t layer = 0; layer < kLayers.size(); ++layer) {
      const std::string key = stamp_key(layer);
      if (before.settings.contains(key) && !now.settings.contains(key)) return kLayers[layer];
    }
    return nullptr;
  }

  // Whether a canary that the reader runs has ended for it, while the live keys are rejected or may be lost. It then
  // returns to the last good live values, under the current revision. A revoked permission also ends its canary.
  bool leaves_canary(const Reader& reader, const History& history, std::int64_t revision) const {
    const auto has_ended = [&](std::size_t layer) {
      return sim_.plan.has(Fault::kRevokePermission) ||
             !has_version(reader.current.settings, layer, canary_at(history, layer, revision, reader.labels));
    };
    bool unusable = false;
    for (std::size_t layer = 0; layer < kLayers.size(); ++layer)
      unusable = unusable || is_unusable(live_at(history, layer, revision));
    return revision <= history.revision() && unusable && std::ranges::any_of(reader.current.canaries, has_ended);
  }

  // Whether each canary among these settings has been promoted.
  bool was_live(const Values& settings) const {
    for (std::size_t layer = 0; layer < kLayers.size(); ++layer) {
      const auto stamp = settings.find(stamp_key(layer));
      if (stamp == settings.end()) continue;
      const auto has_it = [&](const History& history) { return !history.puts(kLayers[layer], stamp->second).empty(); };
      if (!sim_.in_any_history(has_it)) return false;
    }
    return true;
  }

  static std::string why_outdated(const Reader& reader, const History& history) {
    Parts parts;
    for (std::size_t layer = 0; layer < kLayers.size(); ++layer) {
      parts[layer] = canary_at(history, layer, history.revision(), reader.labels);
      if (parts[layer].empty() || parts[layer].contains(kRejected))
        parts[layer] = live_at(history, layer, history.revision());
      if (!reader.adopts()) continue;
      const auto reports = history.range(releases::Keys(kLayers[layer]).instance(reader.id), history.revision());
      if (reports.size() != 1 ||
          releases::decode_report(reports[0]->value).or_throw().digest != releases::digest_of(parts[layer]))
        return reader.app->name() + " does not report the final values of " + kLayers[layer];
    }
    if (reader.last->value != merged(parts) || reader.last->source != conclave::ViewSource::kServer)
      return reader.app->name() + " does not converge to the final layers";
    return {};
  }

  Simulation& sim_;
  const bool canaries_stay_ = sim_.dice.one_in(4);  // and half of them are bad, so that several meet
  std::string directory_;                           // of the cache files; empty if this run has none
  std::array<Time, kLayers.size()> begins_{};
  std::deque<Reader> readers_;
  std::int64_t stamps_ = 0;  // also the numbers of the releases
  std::int64_t openings_ = 0;
};

}  // namespace layered
}  // namespace

std::unique_ptr<Workload> make_layers(Simulation& sim) { return std::make_unique<layered::LayersWorkload>(sim); }

}  // namespace sim::sdk
