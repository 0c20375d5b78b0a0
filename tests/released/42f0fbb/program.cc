// A program over what this release added to the C++ library: ranges in transactions, snapshots,
// atomic mirrors and sessions. It must compile, and do the same, with every later release:
//   program ENDPOINT   prints "ok".
#include <cstdio>
#include <cstdlib>
#include <string>

#include "client/client.h"
#include "client/mirror.h"
#include "client/session.h"
#include "client/snapshot.h"
#include "client/transaction.h"

using namespace kvd::client;
using namespace std::chrono_literals;

#define MUST(what) ((what) ? void() : (std::printf("line %d: %s\n", __LINE__, #what), std::exit(1)))

int main(int argc, char** argv) {
  const std::string endpoint = argc > 1 ? argv[1] : "127.0.0.1:7400";
  const Client client = *Client::Open({.endpoints = {endpoint}, .timeout = 20s});
  MUST(client.WaitReady({.timeout = 30s}).ok());

  const auto session = Session::Open(client);
  MUST(session.ok() && session->Put("cc5/workers/a", "idle").ok());

  const auto count_workers = [](Transaction& txn) {
    const auto workers = txn.Scan({.prefix = "cc5/workers/"});
    if (workers.ok()) txn.Put("cc5/totals/workers", std::to_string(workers->size()));
  };
  MUST(client.Transact(count_workers).ok());
  const auto mirror = Mirror::Open(client, "cc5/", {.atomic = true});
  MUST(mirror.ok() && mirror->All()["cc5/totals/workers"].value == "1");

  const KeyRange totals{.prefix = "cc5/totals/"};
  auto before = client.Snapshot({totals});
  MUST(before.ok());
  MUST(client.Transact([&](Transaction& txn) { (void)txn.DeleteRange(totals); }).ok());
  MUST(!client.Get("cc5/totals/workers")->entry);
  MUST(before->List(totals, 10)->entries.size() == 1);
  std::puts("ok");
}
