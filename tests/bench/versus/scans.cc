#include "tests/bench/versus/scans.h"

#include <fmt/format.h>
#include <grpcpp/create_channel.h>

#include <algorithm>
#include <chrono>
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
#include "tests/bench/versus/etcd.h"
#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/kvd_trio.h"
#include "tests/bench/versus/redis_server.h"
#include "tests/support/eventually.h"

namespace kvd::bench {
namespace {

constexpr size_t kScanners = 4;
constexpr uint64_t kKeysPerFill = 1000;

std::string OrderedKey(uint64_t number) {
  return fmt::format("key-{:020}", number);
}

double SecondsSince(std::chrono::steady_clock::time_point time) {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - time).count();
}

// Of the largest of these processes.
uint64_t ResidentMiB(const std::vector<pid_t>& pids) {
  const std::string field = "VmRSS:";
  uint64_t most_kib = 0;
  for (const pid_t pid : pids) {
    const std::string status = testing::ReadWholeFile(fmt::format("/proc/{}/status", pid));
    most_kib =
        std::max<uint64_t>(most_kib, std::stoull(status.substr(status.find(field) + field.size())));
  }
  return most_kib / 1024;
}

// The same keys in three nodes of kvd, one member of etcd and one Redis. A scan that fails aborts.
class ScannedStores {
 public:
  explicit ScannedStores(uint64_t keys) : keys_(keys) {
    // Each of the three waits for its disk or for one core, so they are loaded side by side.
    auto etcd = std::async(std::launch::async, [this] { FillEtcd(); });
    auto redis = std::async(std::launch::async, [this] { FillRedis(); });
    kvd_.Write(keys_, [this](uint64_t number) {
      return client::BatchItem{OrderedKey(number), value_};
    });
    etcd.get();
    redis.get();
    AwaitRest(kvd_.pids());
  }

  // `span`: the keys of the range, of which the first kScanLength are read.
  std::vector<Contestant> Ordered(uint64_t span, double seconds) {
    return {Scanners("kvd", kvd_.pids(), seconds,
                     [this, span](size_t, uint64_t first) { ScanKvd(first, first + span); }),
            Scanners("etcd Range", etcd_.pids(), seconds,
                     [this, span](size_t, uint64_t first) { ScanEtcd(first, first + span); })};
  }

  Contestant Unordered(double seconds) {
    return Scanners("Redis SCAN, keys only", {redis_.pid()}, seconds,
                    [this](size_t caller, uint64_t cursor) { ScanRedis(caller, cursor); });
  }

  void WalkKvd() const {
    const auto began = std::chrono::steady_clock::now();
    auto walk = client::PartitionWalk::Open(kvd_.client(), {});
    uint64_t count = 0;
    while (const auto page = *walk->NextPage()) count += page->entries.size();
    KVD_CHECK_OP(==, count, keys_);
    fmt::print("kvd: a walk over all keys and values took {:.2f} s\n", SecondsSince(began));
  }

  void PrintMemory(const std::string& when) const {
    fmt::print("resident memory {}: largest kvd node {} MiB, etcd {} MiB, Redis {} MiB\n", when,
               ResidentMiB(kvd_.pids()), ResidentMiB(etcd_.pids()), ResidentMiB({redis_.pid()}));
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
      const client::ScanPage page = *kvd_.client().Scan(range, options);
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
    const grpc::Status status = etcd_stub_->Range(&context, request, &response);
    KVD_CHECK(std::cmp_equal(response.kvs_size(), kScanLength),
              "scan etcd: " + status.error_message());
  }

  void ScanRedis(size_t caller, uint64_t cursor) const {
    redisContext& connection = *redis_connections_[caller];
    redisAppendCommand(&connection, "SCAN %s COUNT %u", std::to_string(cursor).c_str(),
                       kScanLength);
    const RedisReply reply = NextReply(connection);
    KVD_CHECK(reply != nullptr && reply->type == REDIS_REPLY_ARRAY, "scan Redis");
  }

  void FillEtcd() const {
    for (uint64_t first = 0; first < keys_; first += kKeysPerFill) {
      etcdserverpb::TxnRequest request;
      for (uint64_t number = first; number < std::min(first + kKeysPerFill, keys_); ++number) {
        etcdserverpb::PutRequest& put = *request.add_success()->mutable_request_put();
        put.set_key(OrderedKey(number));
        put.set_value(value_);
      }
      grpc::Status status;
      const bool written = testing::Eventually([&] {
        grpc::ClientContext context;
        etcdserverpb::TxnResponse response;
        status = etcd_stub_->Txn(&context, request, &response);
        return status.ok();
      });
      KVD_CHECK(written, "fill etcd: " + status.error_message());
    }
  }

  void FillRedis() {
    KVD_CHECK(testing::Eventually([this] { return redis_.Ask("PING") != nullptr; }), "start Redis");
    for (size_t i = 0; i < kScanners; ++i)
      redis_connections_.push_back(ConnectRedis(redis_.port()));
    redisContext& connection = *redis_connections_.front();
    for (uint64_t first = 0; first < keys_; first += kKeysPerFill) {
      const uint64_t count = std::min(kKeysPerFill, keys_ - first);
      for (uint64_t i = 0; i < count; ++i) {
        redisAppendCommand(&connection, "SET %s %s", OrderedKey(first + i).c_str(), value_.c_str());
      }
      for (uint64_t i = 0; i < count; ++i) {
        const RedisReply reply = NextReply(connection);
        KVD_CHECK(reply != nullptr && reply->type == REDIS_REPLY_STATUS, "fill Redis");
      }
    }
  }

  const uint64_t keys_;
  const std::string value_ = std::string(kValueBytes, 'v');
  Random seeds_{1};
  EtcdCluster etcd_{1,
                    {"--max-txn-ops", std::to_string(kKeysPerFill), "--quota-backend-bytes",
                     std::to_string(uint64_t{8} << 30U)}};
  const std::unique_ptr<etcdserverpb::KV::Stub> etcd_stub_ = etcdserverpb::KV::NewStub(
      grpc::CreateChannel(etcd_.endpoints().front(), grpc::InsecureChannelCredentials()));
  testing::TempFolder redis_folder_;
  RedisServer redis_{redis_folder_.path(), "redis", {"--appendonly", "no"}};
  std::vector<RedisConnection> redis_connections_;
  KvdTrio kvd_;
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
