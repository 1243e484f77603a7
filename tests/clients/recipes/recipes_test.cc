// The SDK's recipes beside those of etcd's Go client (go/main.go), on one server: the SDK over
// JSON, Go over gRPC.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "conclave/barrier.h"
#include "conclave/queue.h"
#include "conclave/shared_mutex.h"
#include "support/test_paths.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave {
namespace {

std::string go_program() { return conclave::testing::build_path("tests/clients/recipes/recipes"); }

using namespace std::chrono_literals;
using testing::keys_become;

// A running recipe of Go's.
class Go {
 public:
  explicit Go(std::vector<std::string> arguments) {
    int in[2];
    int out[2];
    EXPECT_EQ(::pipe2(in, O_CLOEXEC), 0);
    EXPECT_EQ(::pipe2(out, O_CLOEXEC), 0);
    posix_spawn_file_actions_t files;
    ::posix_spawn_file_actions_init(&files);
    ::posix_spawn_file_actions_adddup2(&files, in[0], STDIN_FILENO);
    ::posix_spawn_file_actions_adddup2(&files, out[1], STDOUT_FILENO);
    arguments.insert(arguments.begin(), go_program());
    std::vector<char*> raw;
    for (std::string& argument : arguments) raw.push_back(argument.data());
    raw.push_back(nullptr);
    EXPECT_EQ(::posix_spawn(&process_, go_program().c_str(), &files, nullptr, raw.data(), environ), 0);
    ::posix_spawn_file_actions_destroy(&files);
    ::close(in[0]);
    ::close(out[1]);
    in_ = in[1];
    out_ = ::fdopen(out[0], "r");
  }
  ~Go() {
    give_back();
    if (process_ > 0) {
      ::kill(process_, SIGKILL);
      ::waitpid(process_, nullptr, 0);
    }
    std::fclose(out_);
  }
  Go(const Go&) = delete;
  Go& operator=(const Go&) = delete;

  // Waits for it; the test's own time limit ends a wait in vain.
  std::string line() {
    std::string text;
    for (int c = std::fgetc(out_); c != EOF && c != '\n'; c = std::fgetc(out_)) text += static_cast<char>(c);
    return text;
  }
  void give_back() {
    if (in_ >= 0) ::close(std::exchange(in_, -1));
  }

 private:
  pid_t process_ = -1;
  int in_ = -1;
  std::FILE* out_ = nullptr;
};

class GoRecipes : public ::testing::Test {
 protected:
  void SetUp() override {  // Go's modules come from the network
    ASSERT_EQ(::access(go_program().c_str(), X_OK), 0)
        << "the Go program is missing; the test recipes_go_build builds it";
  }

  template <class... Arguments>
  std::unique_ptr<Go> go(Arguments... arguments) const {
    return std::make_unique<Go>(std::vector<std::string>{server.endpoint(), arguments...});
  }

  testing::TestServer server;
  const Client client = server.client();
  const Session session = Session::open(client, {.ttl = 20s}).or_throw();
};

TEST_F(GoRecipes, RWMutexAndSharedMutexExcludeEachOther) {
  const SharedMutex mutex(session, "l");
  auto writer = go("write", "l");
  ASSERT_EQ(writer->line(), "held");
  EXPECT_FALSE(mutex.try_lock_shared().or_throw());
  auto waiting = std::async(std::launch::async, [&] { return mutex.lock_shared({.timeout = 60s}); });
  ASSERT_TRUE(keys_become(client, "l/read/", 1));
  EXPECT_EQ(waiting.wait_for(50ms), std::future_status::timeout);
  writer->give_back();
  auto reading = waiting.get().or_throw();

  auto reader = go("read", "l");
  EXPECT_EQ(reader->line(), "held");  // together with ours
  EXPECT_FALSE(mutex.try_lock().or_throw());
  reading.unlock().or_throw();
  reader->give_back();
  EXPECT_EQ(reader->line(), "done");

  auto writing = mutex.lock({.timeout = 60s}).or_throw();
  auto late = go("read", "l");
  ASSERT_TRUE(keys_become(client, "l/read/", 1));
  EXPECT_EQ(client.range({.key = "l/", .prefix = true}).or_throw().count, 2);
  writing.unlock().or_throw();
  EXPECT_EQ(late->line(), "held");
}

TEST_F(GoRecipes, BarriersHoldEachOtherBack) {
  const Barrier barrier(client, "b");
  auto holder = go("hold", "b");
  ASSERT_EQ(holder->line(), "held");
  EXPECT_EQ(barrier.hold().error().code, Code::kAlreadyExists);
  auto waiting = std::async(std::launch::async, [&] { return barrier.wait({.timeout = 60s}); });
  EXPECT_EQ(waiting.wait_for(50ms), std::future_status::timeout);
  holder->give_back();
  waiting.get().or_throw();
  ASSERT_EQ(holder->line(), "done");
  barrier.hold().or_throw();
  auto waiter = go("wait", "b");
  barrier.release().or_throw();
  EXPECT_EQ(waiter->line(), "done");
}

TEST_F(GoRecipes, DoubleBarriersBeginAndEndTogether) {
  for (const bool go_first : {true, false}) {  // the first that came is the last to leave
    const DoubleBarrier barrier(session, "d", 2);
    std::unique_ptr<Go> other;
    if (go_first) {
      other = go("double", "d", "2");
      ASSERT_TRUE(keys_become(client, "d/waiters/", 1));
    }
    auto entering = std::async(std::launch::async, [&] { return barrier.enter({.timeout = 60s}); });
    if (!go_first) {
      ASSERT_TRUE(keys_become(client, "d/waiters/", 1));
      other = go("double", "d", "2");
    }
    auto presence = entering.get().or_throw();
    EXPECT_EQ(other->line(), "inside");
    auto leaving = std::async(std::launch::async, [&] { return presence.leave({.timeout = 60s}); });
    EXPECT_EQ(leaving.wait_for(50ms), std::future_status::timeout);
    other->give_back();
    leaving.get().or_throw();
    EXPECT_EQ(other->line(), "done");
    EXPECT_TRUE(keys_become(client, "d/", 0));
  }
}

TEST_F(GoRecipes, QueuesPassItemsOnInBothDirections) {
  const Queue queue(client, "q");
  ASSERT_EQ(go("enqueue", "q", "one", "two", "three")->line(), "done");
  EXPECT_EQ(queue.pop({.timeout = 60s}).or_throw(), "one");
  queue.push("four").or_throw();
  auto taker = go("dequeue", "q", "4");
  for (const char* item : {"two", "three", "four"}) EXPECT_EQ(taker->line(), item);
  queue.push("five").or_throw();  // it waits for this one
  EXPECT_EQ(taker->line(), "five");
  EXPECT_FALSE(queue.try_pop().or_throw());
}

TEST_F(GoRecipes, PriorityQueuesAgreeOnTheOrder) {
  const PriorityQueue queue(client, "p");
  queue.push("b", 7).or_throw();
  ASSERT_EQ(go("enqueue-priority", "p", "7", "c")->line(), "done");
  queue.push("d", 7).or_throw();
  ASSERT_EQ(go("enqueue-priority", "p", "3", "a")->line(), "done");
  queue.push("e", 300).or_throw();
  EXPECT_EQ(queue.pop().or_throw(), "a");
  auto taker = go("dequeue-priority", "p", "2");
  EXPECT_EQ(taker->line(), "b");
  EXPECT_EQ(taker->line(), "c");
  EXPECT_EQ(queue.pop().or_throw(), "d");
  EXPECT_EQ(queue.pop().or_throw(), "e");
}

}  // namespace
}  // namespace conclave
