// A program over what this release added to the C++ library: a report while a lock is awaited. It
// must compile, and do the same, with every later release: program ENDPOINT   prints "ok".

#include <chrono>
#include <cstdio>
#include <optional>

#include "client/client.h"
#include "client/lock.h"

using namespace kvd::client;
using namespace std::chrono_literals;

int main(int argc, char** argv) {
  const Client client =
      *Client::Open({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:7400"}, .timeout = 10s});
  const auto first = Lock::Acquire(client, "36b18f3/lock", {.wait = 10s});
  if (!first.ok() || !first->has_value()) return 1;
  bool is_held_by_another = false;
  const auto second = Lock::Acquire(
      client, "36b18f3/lock",
      {.wait = 10s,
       .keep_waiting = [&] { return !is_held_by_another; },
       .on_wait = [&](const std::optional<Error>& outage) { is_held_by_another = !outage; }});
  if (!second.ok() || second->has_value() || !is_held_by_another) return 1;
  std::puts("ok");
}
