// A program as users of this release could have written it, over what the release added to the C++
// library. It must compile, and do the same, with every later release:  program ENDPOINT   prints
// "ok".
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <utility>

#include "client/client.h"
#include "client/expiry.h"
#include "client/lock.h"
#include "client/pipeline.h"
#include "client/scan.h"
#include "common/key_placement.h"

using namespace kvd::client;
using namespace std::chrono_literals;

#define MUST(what) ((what) ? void() : (std::printf("line %d: %s\n", __LINE__, #what), std::exit(1)))

namespace {

void UseExpiry(const Client& client) {
  MUST(client.Put("e", "1", {.expiry = Expiry::Ttl(1h)})->written());
  const Expires end = client.Get("e")->expires.value();
  MUST(end.in > 0ms && end.in <= 1h);
  MUST(client.Put("e", "2", {.expiry = Expiry::Keep()})->written());
  MUST(client.Increment("e", 1, {.expiry = Expiry::TtlIfNew(5h)})->value == 3);
  MUST(client.Exists("e")->expires.value().at == end.at);
  const Expiry later = Expiry::At(end.at + 1);
  MUST(later.kind == Expiry::Kind::kAt && Expiry::Ttl(1s).milliseconds == 1000);
  MUST(client.Touch("e", {.expiry = later, .if_end = IfEnd::kAfter})->actual_version);
  MUST(client.Touch("e", {.expiry = later, .if_end = IfEnd::kNone})->actual_version);
  MUST(client.Touch("e", {.expiry = later, .if_end = IfEnd::kBefore})->version);
  const TouchAnswer cleared = *client.Touch("e", {.if_end = IfEnd::kSet});
  MUST(cleared.version && !cleared.served.owner.empty() && !client.Get("e")->expires);
  MUST(client.Touch("e", {.expiry = Expiry::At(1)}).ok() && !client.Get("e")->entry);
  MUST(!client.Put("e", "", {.expiry = Expiry::Ttl(kMaxTtl + 1ms)}).ok());
}

void UseConditions(const Client& client) {
  MUST(client.Put("{c}a", "1", {.if_exists = false})->written());
  MUST(!client.Put("{c}a", "2", {.if_value = std::string(kMaxIfValueBytes, 'x')})->written());
  const IncrementAnswer refused = *client.Increment("{c}a", 1, {.if_value = "0"});
  MUST(!refused.written() && refused.actual_version);
  MUST(client.Increment("{c}a", 1, {.timeout = 10s})->value == 2);
  using Action = BatchItem::Action;
  const BatchItem check{.key = "{c}a", .if_value = "2", .action = Action::kCheck};
  const BatchItem put{.key = "{c}b", .value = "b", .if_exists = false, .action = Action::kWrite};
  const BatchItem touch{
      .key = "{c}b", .expiry = Expiry::Ttl(1h), .if_end = IfEnd::kAny, .action = Action::kTouch};
  MUST(client.Batch({check, put})->written() && client.Batch({check, touch})->written());
  const auto got = client.GetMany({"{c}b", "absent"});
  MUST(got.size() == 2 && got[0]->expires && !got[1]->entry);
  const auto deleted = client.DeleteMany({"{c}b", "absent"});
  MUST(deleted.size() == 2 && deleted[0]->version && !deleted[1]->version);
}

void UseTags(const Client& client) {
  const Ring ring = *client.GetRing();
  const kvd::KeyPlacement placement = ring.key_placement();
  MUST(ring.key_tags && placement.tags && placement.partitions == ring.partitions.size());
  MUST(placement.TagOf("{t}a") == "t" && client.Put("{t}a", "v").ok());
  MUST(placement.PartitionOfPrefix("{t}") == placement.PartitionOf("{t}a"));
  MUST(client.Scan({.prefix = "{t}"}, {.partition = placement.PartitionOf("{t}b")})->count == 1);
  const NodeStatus node = client.GetStatus()->nodes.at(0);
  MUST(node.load->largest_partition < placement.partitions);
  MUST(node.load->largest_partition_keys <= node.load->keys);
  MUST(node.clock_ahead.value_or(0ms) == 0ms);
}

void UseScans(const Client& client) {
  for (const char* key : {"s/a", "s/b", "s/c"}) MUST(client.Put(key, "value").ok());
  const KeyRange range{.prefix = "s/"};
  MUST(*client.Count(range) == 3 && *client.Count({.start = "s/b", .end = "s/c"}) == 1);
  const ScanPage first = *client.Scan(range, {.want = Want::kHeads, .limit = 1});
  const ScanEntry& head = first.entries.at(0);
  MUST(head.key == "s/a" && head.value.empty() && head.value_bytes == 5);
  MUST(head.version > 0 && !head.expires);

  ScanIterator rest(client, range,
                    {.timeout = 10s,
                     .consistency = Consistency::kLinearizable,
                     .want = Want::kValues,
                     .limit = kMaxPageEntries,
                     .max_bytes = kMaxPageBytes,
                     .after = first.next});
  MUST(rest.Next()->value().value == "value");
  MUST(rest.NextPage()->value().entries.at(0).key == "s/c" && !*rest.Next());

  Result<PartitionWalk> walk = PartitionWalk::Open(client, range, {.want = Want::kCount});
  auto count = walk->NextPage()->value().count;
  walk = PartitionWalk::Open(client, range, {.want = Want::kCount, .after = walk->position()});
  while (const auto page = *walk->NextPage()) count += page->count;
  MUST(count == 3 && walk->partitions_done() == walk->partitions());
}

void UseLocks(const Client& client) {
  auto acquired = Lock::Acquire(
      client, "lock", {.ttl = 1h, .holder = "program", .on_lost = [](const std::string& why) {
                         std::puts(why.c_str());
                       }});
  Lock lock = std::move(acquired->value());
  MUST(lock.held() && !lock.AwaitLoss(1ms));
  MUST(client.Get("lock")->entry->value.starts_with("program "));
  MUST(!*Lock::Acquire(client, "lock",
                       LockOptions{.wait = 1h, .keep_waiting = [] { return false; }}));
  MUST(*lock.Release() && !lock.held());
  MUST(Lock::Acquire(client, "lock")->value().token() > lock.token());
}

void UsePipeline(Pipeline& pipeline) {
  const WriteOptions hour{.expiry = Expiry::Ttl(1h)};
  MUST(pipeline.Increment("p", 1, hour).get()->value == 1);
  MUST(pipeline.Touch("p", hour).get()->version);
  MUST(pipeline.Scan({.prefix = "p"}, {.want = Want::kKeys}).get()->entries.at(0).key == "p");
  int done = 0;
  pipeline.Increment(
      "p", 1, [&](Result<IncrementAnswer> sum) { done += sum->value == 2; }, hour);
  pipeline.Touch(
      "p", [&](Result<TouchAnswer> touched) { done += touched.ok(); }, hour);
  pipeline.Scan({.prefix = "p"}, [&](Result<ScanPage> page) { done += page->count == 1; });
  pipeline.AwaitAll();
  MUST(done == 3);
  MUST(pipeline.GetMany({"p"}).at(0)->expires && pipeline.DeleteMany({"p"}).at(0)->version);
}

}  // namespace

int main(int argc, char** argv) {
  const Options options{.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:7400"}, .timeout = 10s};
  const Result<Client> client = Client::Open(options);
  Result<Pipeline> pipeline = Pipeline::Open(options);
  MUST(client.ok() && pipeline.ok());
  UseExpiry(*client);
  UseConditions(*client);
  UseTags(*client);
  UseScans(*client);
  UseLocks(*client);
  UsePipeline(*pipeline);
  std::puts("ok");
}
