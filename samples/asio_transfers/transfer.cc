#include "transfer.h"

#include <conclave/asio.h>

#include <boost/asio/use_awaitable.hpp>
#include <charconv>
#include <chrono>

namespace {

constexpr std::int64_t kOpeningBalance = 1000;
constexpr std::chrono::seconds kLockTimeout{60};
constexpr std::chrono::seconds kCommitTimeout{15};

conclave::Result<std::int64_t> balance_of(const conclave::OpResult& read) {
  if (read.range()->kvs.empty()) return kOpeningBalance;
  const conclave::KeyValue& account = read.range()->kvs.front();
  const char* const end = account.value.data() + account.value.size();
  std::int64_t balance = 0;
  const auto parsed = std::from_chars(account.value.data(), end, balance);
  if (parsed.ec != std::errc() || parsed.ptr != end) {
    return conclave::fail(conclave::Code::kFailedPrecondition, account.key + " does not hold a number");
  }
  return balance;
}

}  // namespace

boost::asio::awaitable<conclave::Result<Verdict>> transfer(conclave::Session session, Transfer order) {
  using boost::asio::use_awaitable;
  namespace op = conclave::op;
  const std::string source = "accounts/" + order.from;
  const std::string target = "accounts/" + order.to;
  const std::string receipt = "receipts/" + order.id;

  // A transfer in the opposite direction cannot deadlock with this one. Every early return releases the locks.
  const conclave::MultiMutex accounts{session, {"locks/" + source, "locks/" + target}};
  auto locks = co_await conclave::asio::lock(accounts, kLockTimeout, use_awaitable);
  if (!locks) co_return conclave::fail(locks.error());

  conclave::Txn read;
  read.then(op::get(source), op::get(target), op::get(receipt));
  const auto before = co_await conclave::asio::commit(*locks, read, kCommitTimeout, use_awaitable);
  if (!before) co_return conclave::fail(before.error());
  if (!before->results[2].range()->kvs.empty()) co_return Verdict::kDuplicate;
  const auto debited = balance_of(before->results[0]);
  if (!debited) co_return conclave::fail(debited.error());
  const auto credited = balance_of(before->results[1]);
  if (!credited) co_return conclave::fail(credited.error());
  if (*debited < order.amount) co_return Verdict::kDeclined;

  // The locks cover only the accounts, and another caller could use the same ID for different ones.
  conclave::Txn write;
  write.when(conclave::compare::missing(receipt));
  write.then(op::put(source, std::to_string(*debited - order.amount)),
             op::put(target, std::to_string(*credited + order.amount)),
             op::put(receipt, order.from + " " + order.to + " " + std::to_string(order.amount)));
  const auto written = co_await conclave::asio::commit_and_unlock(*locks, write, kCommitTimeout, use_awaitable);
  if (!written) co_return conclave::fail(written.error());
  co_return written->succeeded ? Verdict::kDone : Verdict::kDuplicate;
}
