// A kvd node that does what a test tells it to: a real gRPC server on a port of its own, with one
// map for a store and a script of what to answer instead.
//
// Threading: thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/features.h"
#include "common/refusal.h"
#include "common/uuid.h"
#include "tests/unit/client/fake_admin.h"

namespace kvd::v1 {
class GetStatusRequest;
class GetStatusResponse;
class ScanRequest;
}  // namespace kvd::v1

namespace kvd::client {

class FakeKvd {
 public:
  // Keys, and the writes that were applied by request id. Nodes that share one are one cluster.
  class Store;
  [[nodiscard]] static std::shared_ptr<Store> MakeStore();

  // The clock by which keys expire stands at this time until AdvanceClock().
  static constexpr UnixMillis kStartTime = 1'800'000'000'000;

  struct Options {
    std::string node = "n1";
    std::vector<std::string> nodes = {"n1"};  // Of the cluster, all up.
    std::shared_ptr<Store> store = nullptr;   // Null: one of its own.
    bool key_tags = false;

    // These are only reported, not enforced.
    uint64_t first_index = 1000;
    uint64_t max_value_bytes = 0;
    uint32_t feature_level = kFeatureLevel;
    uint8_t cluster_id = 99;
    uint64_t clock_ahead_ms = 0;  // Of the other nodes' clocks, by which keys expire.
    uint64_t base = 0;            // That Ping and GetRing issue.
    std::string cluster = "demo";

    int goaway_after_ms = 0;   // Each connection then takes no further calls. 0: never.
    bool denies_ring = false;  // GetRing fails with PERMISSION_DENIED.
  };

  // A request id as it arrived.
  struct SeenId {
    uint64_t client = 0;
    uint64_t sequence = 0;
    uint64_t done_below = 0;
    uint64_t base = 0;

    friend bool operator==(const SeenId&, const SeenId&) = default;
  };

  explicit FakeKvd(Options options);
  FakeKvd() : FakeKvd(Options{}) {}
  ~FakeKvd();  // Stops at once; calls in progress break off.

  FakeKvd(const FakeKvd&) = delete;
  FakeKvd& operator=(const FakeKvd&) = delete;

  // "127.0.0.1:PORT".
  [[nodiscard]] const std::string& address() const;

  // From now on every call on keys, and GetRing, ends so; or only the next `times`.
  void Refuse(Refusal refusal);
  void RefuseNext(int times, Refusal refusal);

  // The next `times` writes are applied, and then their answer is lost with the connection.
  void LoseAnswers(int times);

  // Writes whose base is below `floor` are refused, unless they are known repetitions. GetRing
  // supplies `floor` as the base.
  void SetFloor(uint64_t floor);

  // The next `times` calls on keys are not answered before their deadline.
  void HangNext(int times);

  // As Refuse(), with a status of gRPC's own and no ErrorInfo. `code` is a grpc::StatusCode.
  void FailWith(int code, std::string message);

  // From now on calls on keys are not answered before their deadline, or Resume(), which answers
  // them late.
  void Hang();
  void Resume();

  // From now on a ping takes so long, and every operation of a pipeline, one after the other.
  void SlowDown(Duration pause);

  // While pings are held, no stream opens.
  void HoldPings(bool hold);

  // From now on a pipeline gets no answer until so many operations have arrived.
  void AnswerTogether(int operations);

  // Of all nodes that share the store.
  void AdvanceClock(Duration time);

  // From now on a page of a scan ends after it has looked at `keys` keys, of whichever partition.
  void ShortenPages(size_t keys);

  // From now on `hook` runs on a thread of the server between reading a page and sending it.
  void AfterEachPage(std::function<void(const v1::ScanRequest&)> hook);

  // The nodes that share the store lose all their snapshots, or never keep the next `times` ones.
  void LoseSnapshots();
  void LoseNextSnapshots(int times);

  // What those nodes were asked since the last call: "take", "replicated", "renew" or "release".
  [[nodiscard]] std::vector<std::string> TakeSnapshotSteps();

  // From now on it refuses Write, Scan and ReadPartition as requests of a later release.
  void ActAsOldRelease();

  // Replaces Options::feature_level, as an upgrade does.
  void SetFeatureLevel(uint32_t level);

  // How it answers reads that reserve. They get the token "T", but keep nobody waiting.
  enum class Reserving : uint8_t { kContended, kAlone, kDenied };
  void SetReserving(Reserving how);

  // The atomic reads and transactions since the last call: "read", "reserve", "versions" or
  // "commit", then the keys and the token. For example "commit a b T". A reserved range is its
  // prefix and "*", and "!" stands for `excludes_writers`.
  [[nodiscard]] std::vector<std::string> TakeSteps();

  // Reports `node` as down in status and ring.
  void SetDown(const std::string& node);

  // Reports that clients reach `node` there; without it they do here.
  void SetAddress(const std::string& node, std::string address);

  // Reports that the founding waits for something.
  void SetWaitingFor(std::string what);

  // From now on `edit` has the last word on each status. It runs on threads of the server.
  using StatusEdit = std::function<void(const v1::GetStatusRequest&, v1::GetStatusResponse&)>;
  void EditStatus(StatusEdit edit);

  // Its changes of the cluster, and their script.
  [[nodiscard]] FakeAdmin& admin();

  // The request ids of the writes that arrived, in order.
  [[nodiscard]] std::vector<SeenId> ids() const;

  // How many calls on keys arrived, how many pings, and how many watches, which it refuses.
  [[nodiscard]] int calls() const;
  [[nodiscard]] int pings() const;
  [[nodiscard]] int watches() const;

  [[nodiscard]] int pipeline_messages() const;

  [[nodiscard]] Uuid cluster_id() const;

 private:
  class Services;
  std::unique_ptr<Services> services_;
};

}  // namespace kvd::client
