// A program over what this release added to the C++ library: event logs, PutMany, atomic reads and
// deletions of a prefix, claims of a session, lock holders, and Mirror::Sync. It must compile, and
// do the same, with every later release:
//   program ENDPOINT   prints "ok".
#include <cstdio>
#include <cstdlib>
#include <string>

#include "client/client.h"
#include "client/event_log.h"
#include "client/mirror.h"
#include "client/session.h"
#include "client/transaction.h"

using namespace kvd::client;
using namespace std::chrono_literals;

#define MUST(what) ((what) ? void() : (std::printf("line %d: %s\n", __LINE__, #what), std::exit(1)))

namespace {

void UseEventLog(const Client& client) {
  const std::string log = "{orders}/events";
  const auto first = client.Append(log, "placed");
  MUST(first.ok() && first->position == 1);
  const auto pay = [&](Transaction& txn) {
    txn.Put("orders/1", "paid");
    txn.Append(log, "paid");
  };
  MUST(client.Transact(pay).ok());

  EventFollower follower(client, log, {.after = 1});
  const auto paid = follower.Next();
  MUST(paid.ok() && paid->position == 2 && paid->value == "paid");

  const auto trimmed = client.Trim(log, 1);
  MUST(trimmed.ok() && *trimmed == 1);
  const auto lost = EventIterator(client, log, {.after = 0}).Next();
  MUST(!lost.ok() && NextPosition(lost.error()) == 2U);
  const auto oldest = EventIterator(client, log).Next();
  MUST(oldest.ok() && *oldest == *paid);
}

void UseManyKeys(const Client& client) {
  const auto mirror = Mirror::Open(client, "stock/");
  MUST(mirror.ok());
  for (const auto& put : client.PutMany({{"stock/a", "1"}, {"stock/b", "2"}}, {.ttl = 1h})) {
    MUST(put.ok());
  }
  MUST(mirror->Sync().ok() && mirror->All().size() == 2);

  const auto found = client.GetMany({"stock/a", "stock/b"}, {.atomic = true});
  MUST(found.size() == 2 && found[1].ok() && found[1]->entry && found[1]->entry->value == "2");
  const auto deleted = client.DeletePrefix("stock/", {.atomic = true});
  MUST(deleted.ok() && *deleted == 2);
}

void UseClaims(const Client& client) {
  const auto session = Session::Open(client);
  MUST(session.ok());
  const auto claimed = session->PutIfAbsent("workers/1", "first");
  MUST(claimed.ok() && *claimed);
  const auto again = session->PutIfAbsent("workers/1", "second");
  MUST(again.ok() && !*again);
  const auto holder = client.LockHolder("locks/free");
  MUST(holder.ok() && !*holder);
}

}  // namespace

int main(int argc, char** argv) {
  const std::string endpoint = argc > 1 ? argv[1] : "127.0.0.1:7400";
  const Client client = *Client::Open({.endpoints = {endpoint}, .timeout = 20s});
  MUST(client.WaitReady({.timeout = 30s}).ok());
  UseEventLog(client);
  UseManyKeys(client);
  UseClaims(client);
  std::puts("ok");
}
