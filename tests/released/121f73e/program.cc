// A program over what this release added to the C++ library: the time that a lock has left. It must
// compile, and do the same, with every later release:  program ENDPOINT   prints "ok".

#include <chrono>
#include <cstdio>

#include "client/client.h"
#include "client/lock.h"

using namespace kvd::client;
using namespace std::chrono_literals;

int main(int argc, char** argv) {
  const Client client =
      *Client::Open({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:7400"}, .timeout = 10s});
  auto lock = *Lock::Acquire(client, "released/lock", {.ttl = 60s});
  const bool has_time = lock && lock->time_left() > 0s && lock->time_left() <= 60s;
  if (!has_time || !*lock->Release() || lock->time_left() != 0s) return 1;
  std::puts("ok");
}
