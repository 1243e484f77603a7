// What the tests of conclave/asio.h share: the chosen kind of Asio, a server and a context.
#pragma once

// Debian's versions of Asio use these without including them.
#include <exception>
#include <utility>

#if defined(CONCLAVE_TEST_STANDALONE_ASIO)
#include <asio/bind_executor.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/io_context.hpp>
#include <asio/strand.hpp>
#include <asio/use_awaitable.hpp>
#include <asio/use_future.hpp>
#else
#include <boost/asio/bind_executor.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/use_future.hpp>
namespace asio = boost::asio;
#endif

#include <gtest/gtest.h>

#include "conclave/asio.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace asio_test {

using namespace std::chrono_literals;
namespace ops = conclave::asio;
using conclave::Lock;
using conclave::Result;
using conclave::Status;
using conclave::testing::keys_become;

class Asio : public ::testing::Test {
 protected:
  // Runs one operation on the context and returns its result. All operations of one result type share the handler's
  // type, which keeps the compile time down.
  template <class T, class Operation, class... Arguments>
  Result<T> run(const Operation& operation, Arguments&&... arguments) {
    std::optional<Result<T>> result;
    operation(std::forward<Arguments>(arguments)..., store(result));
    run_context();
    return std::move(result).value();
  }

  template <class T>
  struct Store {
    std::optional<Result<T>>* place;
    void operator()(Result<T> result) const { place->emplace(std::move(result)); }
  };
  template <class T>
  asio::executor_binder<Store<T>, asio::io_context::executor_type> store(std::optional<Result<T>>& place) {
    return asio::bind_executor(io_, Store<T>{&place});
  }

  void run_context() {
    io_.restart();
    io_.run();
  }

  // `start` makes one call wait for `mutex_` on a context, which is then destroyed. The call's handler must own the
  // second argument.
  void expect_canceled_with_context(const std::function<void(asio::io_context&, std::shared_ptr<int>)>& start) {
    auto held = std::make_optional(rival_.lock().or_throw());
    const auto captured = std::make_shared<int>();
    auto io = std::make_unique<asio::io_context>();
    start(*io, captured);
    io->poll();
    ASSERT_TRUE(keys_become(client_, "m/", 2));
    io.reset();
    EXPECT_EQ(captured.use_count(), 1);
    EXPECT_TRUE(keys_become(client_, "m/", 1));
    held.reset();
    EXPECT_TRUE(keys_become(client_, "m/", 0));
  }

  const conclave::testing::TestServer server_;
  const conclave::Client client_ = server_.client();
  conclave::Session session_ = conclave::Session::open(client_).or_throw();
  const conclave::Mutex mutex_{session_, "m"};
  // Another session's, so that its waiters have keys of their own.
  const conclave::Session other_ = conclave::Session::open(client_).or_throw();
  const conclave::Mutex rival_{other_, "m"};
  asio::io_context io_;
};

struct NeverRuns {
  std::shared_ptr<int> captured;

  template <class... Results>
  void operator()(const Results&... /*results*/) const {
    ADD_FAILURE() << "the handler ran";
  }
};

}  // namespace asio_test
