// A program over what this release added to the C++ library: what a status says of damage,
// snapshots, clocks and links. It must compile, and do the same, with every later release:
// program ENDPOINT   prints "ok".

#include <chrono>
#include <cstdio>

#include "client/client.h"

using namespace kvd::client;
using namespace std::chrono_literals;

int main(int argc, char** argv) {
  const Client client =
      *Client::Open({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:7400"}, .timeout = 10s});
  const ClusterStatus status = *client.GetStatus();
  const NodeLoad idle;
  const bool is_well = idle.awaited_snapshots == 0 && !idle.damaged && idle.wall_clock_ahead == 0ms;
  if (!is_well || !status.cut_links.empty()) return 1;
  std::puts("ok");
}
