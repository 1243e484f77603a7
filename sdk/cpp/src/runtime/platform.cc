#include "runtime/platform.h"

#include <unistd.h>

#include <array>
#include <ctime>
#include <optional>
#include <random>

#include "runtime/fork.h"

namespace conclave::inline v1::internal {

namespace {

class SystemPlatform final : public Platform {
 public:
  TimePoint now() override {
    timespec boot{};
    clock_gettime(CLOCK_BOOTTIME, &boot);
    return TimePoint(std::chrono::seconds(boot.tv_sec) + std::chrono::nanoseconds(boot.tv_nsec + clock_moved));
  }

  std::chrono::system_clock::time_point wall_time() override { return std::chrono::system_clock::now(); }

  std::uint64_t random() override {
    thread_local std::optional<Generator> source;
    if (!source || source->birthplace.left()) source.emplace();  // a forked child must not repeat its parent's IDs
    return source->engine();
  }

  std::string host_name() override {
    std::array<char, 256> name{};
    return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
  }
  std::int64_t process_id() override { return ::getpid(); }

  std::unique_ptr<Loop> start_loop(const char* name) override { return std::make_unique<ThreadLoop>(name); }
  std::unique_ptr<Executor> start_pool(const std::string& name, int threads) override {
    return start_thread_pool(name, threads);
  }
  std::unique_ptr<Firing> start_firing() override { return std::make_unique<ThreadFiring>(); }

  void wait(std::condition_variable& wake, std::unique_lock<std::mutex>& lock) override {
    wake.wait(lock);  // NOLINT(bugprone-spuriously-wake-up-functions): the caller loops
  }

 private:
  struct Generator {
    static std::mt19937_64 seeded() {
      std::random_device device;
      std::seed_seq seed{device(), device(), device(), device()};
      return std::mt19937_64(seed);
    }

    Birthplace birthplace;
    std::mt19937_64 engine = seeded();
  };
};

// Constant-initialized and never destroyed, so that it is usable before main(), after it, and in a forked child.
union SystemPlatformStorage {
  constexpr SystemPlatformStorage() : instance() {}
  ~SystemPlatformStorage() {}  // NOLINT(modernize-use-equals-default): that would be deleted
  SystemPlatform instance;
};
constinit SystemPlatformStorage system_platform;

thread_local Platform* replaced_platform = nullptr;

}  // namespace

Platform& platform() { return replaced_platform != nullptr ? *replaced_platform : system_platform.instance; }

ScopedPlatform::ScopedPlatform(Platform& replacement) : previous_(std::exchange(replaced_platform, &replacement)) {}

ScopedPlatform::~ScopedPlatform() { replaced_platform = previous_; }

BootClock::time_point BootClock::now() noexcept { return platform().now(); }

}  // namespace conclave::inline v1::internal
