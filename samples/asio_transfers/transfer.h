// Moves money between two accounts that are stored in the cluster.
#pragma once

#include <conclave/conclave.h>

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <string>

struct Transfer {
  std::string id;  // chosen by the caller; an ID is applied at most once
  std::string from;
  std::string to;
  std::int64_t amount = 0;
};

enum class Verdict : std::uint8_t {
  kDone,
  kDuplicate,  // a transfer with this ID was done before
  kDeclined,   // the balance is too low
};

// Locks both accounts, checks the balance, and stores both new balances with a receipt. The outcome of an error says
// whether the transfer may have been applied.
boost::asio::awaitable<conclave::Result<Verdict>> transfer(conclave::Session session, Transfer order);
