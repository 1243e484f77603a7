// Uses a counter and two queues that it shares with other programs. released_sharing_test.py also compiles this file
// with the SDK of every released version.
//
//   sharer URL NAME   until the input ends, prints "sum N", "pushed ITEM" and "popped ITEM"
#include <atomic>
#include <cstdint>
#include <cstdio>
#include <iostream>
#include <string>
#include <thread>

#include "conclave/conclave.h"

int main(int argc, char** argv) {
  if (argc != 3) return std::fputs("usage: sharer URL NAME\n", stderr), 2;
  const auto client = conclave::Client::open({.endpoints = {argv[1]}}).or_throw();
  const conclave::Counter counter{client, "counter"};
  const conclave::Queue queue{client, "queue"};
  const conclave::PriorityQueue priority_queue{client, "priority-queue"};
  std::atomic<bool> ended{false};
  const std::jthread input([&ended] {
    (void)std::getchar();
    ended = true;
  });
  for (int round = 0; !ended; ++round) {
    const std::string item = std::string(argv[2]) + "/" + std::to_string(round);
    queue.push(item + "/plain").or_throw();
    priority_queue.push(item + "/priority", static_cast<std::uint16_t>(round % 2)).or_throw();
    std::cout << "pushed " << item << "/plain\npushed " << item << "/priority\n";
    std::cout << "sum " << counter.add(1).or_throw() << '\n';
    std::cout << "popped " << queue.pop().or_throw() << '\n';
    std::cout << "popped " << priority_queue.pop().or_throw() << std::endl;
  }
}
