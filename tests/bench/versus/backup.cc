#include "tests/bench/versus/backup.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <filesystem>
#include <functional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/pipeline.h"
#include "common/check.h"
#include "common/random.h"
#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/load/cpu.h"
#include "tests/bench/versus/stores/filled_stores.h"
#include "tests/support/binaries.h"
#include "tests/support/eventually.h"
#include "tests/support/noise.h"

namespace kvd::bench {
namespace {

using namespace std::chrono_literals;

constexpr size_t kBackupValueBytes = 1000;

client::BatchItem NoisePut(uint64_t number, uint64_t seed) {
  return {KeyOf(static_cast<int64_t>(number)), testing::NoiseOf(seed, kBackupValueBytes)};
}

std::vector<std::string> KvctlFor(const KvdNodes& nodes, std::vector<std::string> words) {
  const std::string endpoints = fmt::to_string(fmt::join(nodes.access().endpoints, ","));
  words.insert(words.begin(), {testing::KvctlBinary(), "-e", endpoints});
  return words;
}

// In seconds. Aborts if the command fails.
double TimeCommand(const std::vector<std::string>& command) {
  sync();  // It does not pay for what others wrote before it.
  const auto began = std::chrono::steady_clock::now();
  const testing::Finished ran = testing::RunToEnd({.command = command}, 1h);
  KVD_CHECK(ran.code == 0, fmt::format("{} ended with {}: {}", command[0], ran.code, ran.err));
  return SecondsSince(began);
}

struct RoundTrip {
  double backup_seconds = 0;
  uint64_t bytes = 0;
  double restore_seconds = 0;
};

RoundTrip RoundTripOfKvd(const KvdNodes& source, uint64_t keys, const std::string& folder) {
  RoundTrip trip;
  trip.backup_seconds = TimeCommand(KvctlFor(source, {"backup", "create", folder, "--rate", "0"}));
  trip.bytes = testing::BytesBelow(folder);
  const KvdNodes target;
  trip.restore_seconds = TimeCommand(KvctlFor(target, {"restore", folder}));
  const uint64_t restored = *target.client().Count();
  KVD_CHECK_OP(==, restored, keys);
  return trip;
}

RoundTrip RoundTripOfEtcd(const EtcdCluster& etcd) {
  const testing::TempFolder folder;
  const std::string file = folder.path() / "snapshot";
  RoundTrip trip;
  trip.backup_seconds =
      TimeCommand({"etcdctl", "--endpoints", etcd.endpoints().front(), "snapshot", "save", file});
  trip.bytes = std::filesystem::file_size(file);
  trip.restore_seconds =
      TimeCommand({"etcdctl", "snapshot", "restore", file, "--data-dir", folder.path() / "data"});
  return trip;
}

RoundTrip RoundTripOfRedis(const RedisServer& redis, uint64_t keys) {
  const testing::TempFolder folder;
  const std::string file = folder.path() / "dump.rdb";
  RoundTrip trip;
  // By default Redis waits five seconds for further replicas before it sends its data.
  const RedisReply set = redis.Ask("CONFIG SET repl-diskless-sync-delay 0");
  KVD_CHECK(set != nullptr && set->type == REDIS_REPLY_STATUS, "configure Valkey");
  trip.backup_seconds =
      TimeCommand({"valkey-cli", "-p", std::to_string(redis.port()), "--rdb", file});
  trip.bytes = std::filesystem::file_size(file);

  const auto began = std::chrono::steady_clock::now();
  const RedisServer target(folder.path(), "target", {"--appendonly", "no", "--dir", folder.path()});
  const bool loaded = testing::Eventually(10min, [&] {
    const RedisReply size = target.Ask("DBSIZE");
    return size != nullptr && std::cmp_equal(size->integer, keys);
  });
  KVD_CHECK(loaded, "Valkey loads its backup");
  trip.restore_seconds = SecondsSince(began);
  return trip;
}

void CompareRoundTrips(const FilledStores& stores, uint64_t keys, Findings& findings) {
  const testing::TempFolder folder;
  const std::array<std::pair<const char*, RoundTrip>, 3> trips = {{
      {"kvd", RoundTripOfKvd(stores.kvd, keys, folder.path())},
      {"etcd", RoundTripOfEtcd(stores.etcd)},
      {"redis", RoundTripOfRedis(stores.redis, keys)},
  }};
  const RoundTrip& ours = trips.front().second;
  const double megabytes = static_cast<double>(keys * (KeyOf(0).size() + kBackupValueBytes)) / 1e6;
  fmt::print("{} keys, {:.1f} MB with their values\n", keys, megabytes);
  for (const auto& [store, trip] : trips) {
    fmt::print("{:<6} backup {:6.2f} s {:5.0f} MB/s   restore {:6.2f} s {:5.0f} MB/s   {:.1f} MB\n",
               store, trip.backup_seconds, megabytes / trip.backup_seconds, trip.restore_seconds,
               megabytes / trip.restore_seconds, static_cast<double>(trip.bytes) / 1e6);
    if (&trip == &ours) continue;
    findings.ratios[fmt::format("{}_backup", store)] = trip.backup_seconds / ours.backup_seconds;
    findings.ratios[fmt::format("{}_restore", store)] = trip.restore_seconds / ours.restore_seconds;
  }

  stores.kvd.Write(keys / 100, [&](uint64_t i) { return NoisePut(100 * i, keys + i); });
  const double seconds =
      TimeCommand(KvctlFor(stores.kvd, {"backup", "create", folder.path(), "--rate", "0"}));
  const auto added = static_cast<double>(testing::BytesBelow(folder.path()) - ours.bytes);
  fmt::print("kvd    after 1 % of changes: {:.2f} s, {:.1f} MB more\n", seconds, added / 1e6);
  findings.ratios["further_backup_bytes"] = added / static_cast<double>(ours.bytes);
}

// Gets and puts that are due at a fixed rate, so that a stall counts for each one that it delays.
// The latencies of all windows are pooled. An operation that fails aborts.
class PacedWindows {
 public:
  PacedWindows(std::string name, const KvdNodes& nodes, uint64_t keys, uint64_t seed)
      : name_(std::move(name)),
        nodes_(nodes),
        keys_(keys),
        random_(seed),
        pipeline_(*client::Pipeline::Open(nodes.access())) {
    // Connects to all nodes before anything is measured.
    for (int i = 0; i < 100; ++i) KVD_CHECK(pipeline_.Get(KeyOf(i)).get().ok(), "get a key");
  }

  // One window of at most `seconds`, which ends early when `is_over`. Returns its length.
  double Run(double seconds, const std::function<bool()>& is_over) {
    const double cpu_before = CpuSeconds(nodes_.pids());
    const auto began = std::chrono::steady_clock::now();
    for (auto due = began; SecondsSince(began) < seconds && !is_over(); due += kInterval) {
      std::this_thread::sleep_until(due);
      Send(due);
    }
    pipeline_.AwaitAll();
    const double length = SecondsSince(began);
    seconds_ += length;
    cpu_seconds_ += CpuSeconds(nodes_.pids()) - cpu_before;
    return length;
  }

  [[nodiscard]] Standing Of(Operation operation) const {
    return {name_, Summarise(operation == Operation::kGet ? gets_ms_ : puts_ms_, seconds_),
            cpu_seconds_ * 1e6 / static_cast<double>(sent_)};
  }

 private:
  static constexpr auto kInterval = 2ms;
  static constexpr uint64_t kOperationsPerPut = 5;

  void Send(std::chrono::steady_clock::time_point due) {
    const bool is_put = sent_++ % kOperationsPerPut == 0;
    const auto record = [this, due, is_put](const auto& answer) {
      KVD_CHECK(answer.ok(), answer.error().message);
      (is_put ? puts_ms_ : gets_ms_).push_back(SecondsSince(due) * 1000);
    };
    const uint64_t number = random_.Below(keys_);
    const client::BatchItem item = NoisePut(number, random_.Next());
    if (is_put) return pipeline_.Put(item.key, *item.value, record);
    pipeline_.Get(item.key, record);
  }

  const std::string name_;
  const KvdNodes& nodes_;
  const uint64_t keys_;
  Random random_;
  uint64_t sent_ = 0;
  double seconds_ = 0;
  double cpu_seconds_ = 0;
  std::vector<double> gets_ms_;  // Both written by the pipeline's thread.
  std::vector<double> puts_ms_;
  client::Pipeline pipeline_;
};

// Returns the length of the window. A backup that outlasts it is killed.
double RunBesideBackup(PacedWindows& clients, const KvdNodes& nodes, double seconds) {
  const testing::TempFolder folder;
  testing::Process kvctl({.command = KvctlFor(nodes, {"backup", "create", folder.path()})});
  const double length = clients.Run(seconds, [&] { return kvctl.Wait(0s).has_value(); });
  KVD_CHECK(kvctl.Wait(0s).value_or(0) == 0, kvctl.err());
  fmt::print("kvd    at the default rate, beside clients: {:.0f} MB/s for {:.1f} s\n",
             static_cast<double>(testing::BytesBelow(folder.path())) / 1e6 / length, length);
  return length;
}

void MeasureClientsBesideBackup(const Plan& plan, const KvdNodes& nodes, uint64_t keys,
                                Findings& findings) {
  PacedWindows alone("alone", nodes, keys, /*seed=*/1);
  PacedWindows beside("during a backup", nodes, keys, /*seed=*/2);
  sync();
  AwaitRest(nodes.pids());
  for (int round = 0; round < plan.rounds; ++round) {
    const double length = RunBesideBackup(beside, nodes, 5 * plan.seconds);
    sync();  // The removal of the backup is part of neither window.
    alone.Run(length, [] { return false; });
  }
  PrintHeader();
  for (const auto& [name, operation] :
       {std::pair{"get", Operation::kGet}, std::pair{"put", Operation::kPut}}) {
    const Figure figure = AddFigure(findings, {name, {alone.Of(operation), beside.Of(operation)}});
    findings.ratios[fmt::format("backup_{}_p99", name)] =
        figure.standings[1].typical.p99_ms / figure.standings[0].typical.p99_ms;
  }
}

}  // namespace

void CompareBackups(const Plan& plan, uint64_t keys, Findings& findings) {
  const FilledStores stores(keys, [](uint64_t number) { return NoisePut(number, number); });
  CompareRoundTrips(stores, keys, findings);
  MeasureClientsBesideBackup(plan, stores.kvd, keys, findings);
}

}  // namespace kvd::bench
