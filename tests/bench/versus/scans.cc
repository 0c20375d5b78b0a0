#include "tests/bench/versus/scans.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <future>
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

// A scan that fails aborts.
class ScannedStores {
 public:
  explicit ScannedStores(uint64_t keys) : keys_(keys), stores_(keys, OrderedPut) {
    for (size_t i = 0; i < kScanners; ++i) {
      redis_connections_.push_back(ConnectRedis(stores_.redis.port()));
    }
  }

  // `span`: the keys of the range, of which the first kScanLength are read.
  std::vector<Contestant> Ordered(uint64_t span, double seconds) {
    return {Scanners("kvd", stores_.kvd.pids(), seconds,
                     [this, span](size_t, uint64_t first) { ScanKvd(first, first + span); }),
            Scanners("etcd Range", stores_.etcd.pids(), seconds,
                     [this, span](size_t, uint64_t first) { ScanEtcd(first, first + span); })};
  }

  Contestant Unordered(double seconds) {
    return Scanners("Valkey SCAN, keys only", {stores_.redis.pid()}, seconds,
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
  using OneScan = std::function<void(size_t caller, uint64_t first)>;

  Contestant Scanners(const std::string& name, std::vector<pid_t> pids, double seconds,
                      const OneScan& scan) {
    return {name, [this, seconds, scan] { return RunScanners(seconds, scan); }, std::move(pids)};
  }

  LoadResult RunScanners(double seconds, const OneScan& scan) {
    const auto began = std::chrono::steady_clock::now();
    const auto work = [&](size_t caller, Random random) {
      std::vector<double> latencies_ms;
      while (SecondsSince(began) < seconds) {
        const auto sent_at = std::chrono::steady_clock::now();
        scan(caller, random.Between(0, keys_ - kScanLength));
        latencies_ms.push_back(SecondsSince(sent_at) * 1000);
      }
      return latencies_ms;
    };
    std::vector<std::future<std::vector<double>>> callers;
    for (size_t i = 0; i < kScanners; ++i) {
      callers.push_back(std::async(std::launch::async, work, i, Random(seeds_.Next())));
    }
    std::vector<double> all;
    for (auto& caller : callers) {
      for (const double latency : caller.get()) all.push_back(latency);
    }
    return Summarise(std::move(all), SecondsSince(began));
  }

  void ScanKvd(uint64_t first, uint64_t end) const {
    const client::KeyRange range{.start = OrderedKey(first), .end = OrderedKey(end)};
    for (client::ScanOptions options{.limit = kScanLength}; options.limit > 0;) {
      const client::ScanPage page = *stores_.kvd.client().Scan(range, options);
      options.limit -= static_cast<uint32_t>(page.entries.size());
      options.after = page.next;
      KVD_CHECK(options.limit == 0 || !page.next.empty(), "kvd has all keys of the range");
    }
  }

  void ScanEtcd(uint64_t first, uint64_t end) const {
    etcdserverpb::RangeRequest request;
    request.set_key(OrderedKey(first));
    request.set_range_end(OrderedKey(end));
    request.set_limit(kScanLength);
    grpc::ClientContext context;
    etcdserverpb::RangeResponse response;
    const grpc::Status status = stores_.etcd_stub->Range(&context, request, &response);
    KVD_CHECK(std::cmp_equal(response.kvs_size(), kScanLength),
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
  Random seeds_{1};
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
    const Figure& figure =
        AddFigure(findings, Measure(fmt::format("{} {}", range, keys), contestants, plan.rounds));
    findings.ratios[fmt::format("etcd_scan_{}_{}", range, keys)] =
        figure.standings[0].typical.per_second / figure.standings[1].typical.per_second;
  };
  measure("closed", stores.Ordered(kScanLength, plan.seconds));
  std::vector<Contestant> open = stores.Ordered(keys, plan.seconds);
  open.push_back(stores.Unordered(plan.seconds));
  measure("open", open);
  stores.WalkKvd();
  stores.PrintMemory("after");
}

}  // namespace kvd::bench
