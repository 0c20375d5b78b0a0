#include "tests/bench/versus/scans.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/scan.h"
#include "common/check.h"
#include "common/random.h"
#include "etcd.grpc.pb.h"
#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/load/memory.h"
#include "tests/bench/versus/stores/filled_stores.h"
#include "tests/bench/versus/stores/redis_server.h"
#include "tests/support/binaries.h"

namespace kvd::bench {
namespace {

constexpr size_t kScanners = 4;

std::string OrderedKey(uint64_t number) {
  return fmt::format("key-{:020}", number);
}

client::BatchItem OrderedPut(uint64_t number) {
  return {OrderedKey(number), std::string(kValueBytes, 'v')};
}

// Of the largest of these processes.
uint64_t ResidentMiB(const std::vector<pid_t>& pids) {
  uint64_t most_kib = 0;
  for (const pid_t pid : pids) most_kib = std::max(most_kib, ResidentKiB({pid}));
  return most_kib / 1024;
}

using OneScan = std::function<void(size_t caller, uint64_t first)>;

// Each scan begins at a random key up to `last_first`.
LoadResult RunScanners(double seconds, uint64_t last_first, Random& seeds, const OneScan& scan) {
  const auto began = std::chrono::steady_clock::now();
  const auto work = [&](size_t caller, Random random) {
    std::vector<double> latencies_ms;
    while (SecondsSince(began) < seconds) {
      const auto sent_at = std::chrono::steady_clock::now();
      scan(caller, random.Between(0, last_first));
      latencies_ms.push_back(SecondsSince(sent_at) * 1000);
    }
    return latencies_ms;
  };
  std::vector<std::future<std::vector<double>>> callers;
  for (size_t i = 0; i < kScanners; ++i) {
    callers.push_back(std::async(std::launch::async, work, i, Random(seeds.Next())));
  }
  std::vector<double> all;
  for (auto& caller : callers) {
    for (const double latency : caller.get()) all.push_back(latency);
  }
  return Summarise(std::move(all), SecondsSince(began));
}

// Scans of ranges with `span` of the store's `keys`.
struct ScanLoad {
  uint64_t keys = 0;
  double seconds = 0;
  uint64_t span = kScanLength;
  uint32_t limit = kScanLength;  // 0: the default, which must not be below `span`.

  [[nodiscard]] uint64_t entries() const { return limit == 0 || span < limit ? span : limit; }

  [[nodiscard]] Contestant Of(std::string name, std::vector<pid_t> pids, OneScan scan) const {
    const auto run = [load = *this, seeds = Random(1), scan = std::move(scan)]() mutable {
      return RunScanners(load.seconds, load.keys - load.entries(), seeds, scan);
    };
    return {std::move(name), run, std::move(pids)};
  }
};

Contestant KvdScanners(std::string name, const KvdNodes& kvd, const ScanLoad& load) {
  return load.Of(std::move(name), kvd.pids(), [&kvd, load](size_t /*caller*/, uint64_t first) {
    const client::KeyRange range{.start = OrderedKey(first), .end = OrderedKey(first + load.span)};
    client::ScanOptions options{.limit = load.limit};
    for (uint64_t left = load.entries(); left > 0; options.limit = static_cast<uint32_t>(left)) {
      const client::ScanPage page = *kvd.client().Scan(range, options);
      left -= page.entries.size();
      options.after = page.next;
      KVD_CHECK(left == 0 || !page.next.empty(), "kvd has all keys of the range");
    }
  });
}

// `program`, unless empty, runs in place of this build's kvd.
std::unique_ptr<KvdNodes> FilledKvd(uint64_t keys, int partitions, const std::string& cache,
                                    const std::string& program) {
  const std::string own = testing::KvdBinary();
  testing::Cluster::Options options{.partitions = partitions};
  if (!cache.empty()) options.settings += fmt::format("storage: {{ block_cache: {} }}\n", cache);
  // NOLINTBEGIN(concurrency-mt-unsafe): the clients of earlier clusters are idle.
  if (!program.empty()) setenv("KVD_BIN", program.c_str(), /*replace=*/1);
  auto kvd = std::make_unique<KvdNodes>(options);
  setenv("KVD_BIN", own.c_str(), /*replace=*/1);
  // NOLINTEND(concurrency-mt-unsafe)
  kvd->Write(keys, OrderedPut);
  return kvd;
}

// A scan that fails aborts.
class ScannedStores {
 public:
  explicit ScannedStores(uint64_t keys) : keys_(keys), stores_(keys, OrderedPut) {
    for (size_t i = 0; i < kScanners; ++i) {
      redis_connections_.push_back(ConnectRedis(stores_.redis.port()));
    }
  }

  [[nodiscard]] Contestant Kvd(std::string name, const ScanLoad& load) const {
    return KvdScanners(std::move(name), stores_.kvd, load);
  }

  [[nodiscard]] Contestant Etcd(const ScanLoad& load) const {
    return load.Of("etcd Range", stores_.etcd.pids(),
                   [this, load](size_t /*caller*/, uint64_t first) { ScanEtcd(load, first); });
  }

  [[nodiscard]] Contestant Unordered(const ScanLoad& load) const {
    return load.Of("Valkey SCAN, keys only", {stores_.redis.pid()},
                   [this](size_t caller, uint64_t cursor) { ScanRedis(caller, cursor); });
  }

  void WalkKvd() const {
    const auto began = std::chrono::steady_clock::now();
    auto walk = client::PartitionWalk::Open(stores_.kvd.client(), {});
    uint64_t count = 0;
    while (const auto page = *walk->NextPage()) count += page->entries.size();
    KVD_CHECK_OP(==, count, keys_);
    fmt::print("kvd: a walk over all keys and values took {:.2f} s\n", SecondsSince(began));
  }

  void PrintMemory(const std::string& when) const {
    fmt::print("resident memory {}: largest kvd node {} MiB, etcd {} MiB, Valkey {} MiB\n", when,
               ResidentMiB(stores_.kvd.pids()), ResidentMiB(stores_.etcd.pids()),
               ResidentMiB({stores_.redis.pid()}));
  }

 private:
  void ScanEtcd(const ScanLoad& load, uint64_t first) const {
    etcdserverpb::RangeRequest request;
    request.set_key(OrderedKey(first));
    request.set_range_end(OrderedKey(first + load.span));
    request.set_limit(load.limit);
    grpc::ClientContext context;
    etcdserverpb::RangeResponse response;
    const grpc::Status status = stores_.etcd_stub->Range(&context, request, &response);
    KVD_CHECK(std::cmp_equal(response.kvs_size(), load.entries()),
              "scan etcd: " + status.error_message());
  }

  void ScanRedis(size_t caller, uint64_t cursor) const {
    redisContext& connection = *redis_connections_[caller];
    redisAppendCommand(&connection, "SCAN %s COUNT %u", std::to_string(cursor).c_str(),
                       kScanLength);
    const RedisReply reply = NextReply(connection);
    KVD_CHECK(reply != nullptr && reply->type == REDIS_REPLY_ARRAY, "scan Valkey");
  }

  const uint64_t keys_;
  const FilledStores stores_;
  std::vector<RedisConnection> redis_connections_;
};

}  // namespace

void CompareScans(const Plan& plan, uint64_t keys, Findings& findings) {
  const auto began = std::chrono::steady_clock::now();
  ScannedStores stores(keys);
  fmt::print("{} keys, loaded and at rest after {:.0f} s\n", keys, SecondsSince(began));
  stores.PrintMemory("before");
  PrintHeader();
  const auto measure = [&](const std::string& range, const std::vector<Contestant>& contestants) {
    const Figure figure =
        AddFigure(findings, Measure(fmt::format("{} {}", range, keys), contestants, plan.rounds));
    const Standing& ours = figure.standings[0];
    const Standing& other = figure.standings[1];
    findings.ratios[fmt::format("scan_{}_{}_rate", range, keys)] =
        ours.typical.per_second / other.typical.per_second;
    findings.ratios[fmt::format("scan_{}_{}_cpu", range, keys)] = ours.cpu_us / other.cpu_us;
  };
  const ScanLoad closed{keys, plan.seconds};
  measure("closed", {stores.Kvd("kvd", closed), stores.Etcd(closed)});
  const ScanLoad open{keys, plan.seconds, /*span=*/keys};
  measure("open", {stores.Kvd("kvd", open), stores.Etcd(open), stores.Unordered(open)});
  const ScanLoad ten{keys, plan.seconds, /*span=*/10, /*limit=*/0};
  measure("ten", {stores.Kvd("kvd", ten),
                  stores.Kvd("kvd, limit 100", {keys, plan.seconds, ten.span}), stores.Etcd(ten)});
  const ScanLoad whole{keys, plan.seconds, /*span=*/1000, /*limit=*/0};
  measure("long", {stores.Kvd("kvd", whole), stores.Etcd(whole)});
  stores.WalkKvd();
  stores.PrintMemory("after");
}

void MeasurePages(const Plan& plan, uint64_t keys, const PagesOptions& options,
                  Findings& findings) {
  for (const int partitions : {256, 16}) {
    const auto ours = FilledKvd(keys, partitions, options.cache, "");
    const auto previous = options.previous.empty()
                              ? nullptr
                              : FilledKvd(keys, partitions, options.cache, options.previous);
    fmt::print("{} partitions, by entries of a page\n", partitions);
    PrintHeader();
    for (const uint32_t entries : options.sizes) {
      const ScanLoad load{keys, plan.seconds, /*span=*/keys, entries};
      std::vector<Contestant> all = {KvdScanners("kvd", *ours, load)};
      if (previous) all.push_back(KvdScanners("previous", *previous, load));
      AddFigure(findings, Measure(fmt::format("{} of {}", entries, partitions), all, plan.rounds));
    }
  }
}

}  // namespace kvd::bench
