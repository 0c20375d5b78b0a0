// A program over what this release added to the C++ library: transactions, atomic reads, watches
// and mirrors. It must compile, and do the same, with every later release: program ENDPOINT prints
// "ok".

#include <chrono>
#include <cstdio>
#include <vector>

#include "client/client.h"
#include "client/mirror.h"
#include "client/transaction.h"
#include "client/watch.h"

using namespace kvd::client;
using namespace std::chrono_literals;

int main(int argc, char** argv) {
  const Client client =
      *Client::Open({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:7400"}, .timeout = 10s});
  const std::vector<BatchItem> items = {{"6424c5b/a", "1"}, {"6424c5b/b", "2"}};
  if (!client.Transact(items).ok()) return 1;
  const auto moved = client.Transact([](Transaction& txn) {
    const auto value = txn.Get("6424c5b/a");
    if (value.ok()) txn.Put("6424c5b/b", value->value_or(""));
    txn.Delete("6424c5b/a");
  });
  const auto read = client.Read({"6424c5b/a", "6424c5b/b"});
  if (!moved.ok() || !read.ok() || read->size() != 2) return 1;

  const auto mirror = Mirror::Open(client, "6424c5b/");
  if (!mirror.ok() || mirror->Get("6424c5b/a") || mirror->All().size() != 1) return 1;
  Watcher watcher(client, {.key = "6424c5b/b"});
  auto update = watcher.Next();
  while (update.ok() && update->events.empty() && !update->caught_up) update = watcher.Next();
  if (!update.ok() || update->events.empty() || update->events.back().value != "1") return 1;
  std::puts("ok");
}
