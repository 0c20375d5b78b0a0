// KV.Scan on real nodes, from a client that speaks plain gRPC.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "common/key_placement.h"
#include "kvd/v1/kv.grpc.pb.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;

// Nodes have one to four shards.
class ScanClusterTest : public ::testing::Test {
 protected:
  static constexpr int kPartitions = 16;
  static constexpr int kKeys = 100'000;
  static constexpr int kKeysPerWrite = 5000;

  static std::string Numbered(int number) { return fmt::format("k{:06}", number); }

  [[nodiscard]] std::unique_ptr<v1::KV::Stub> StubAt(int node) const {
    return v1::KV::NewStub(
        grpc::CreateChannel(cluster_.address(node), grpc::InsecureChannelCredentials()));
  }

  // Repeats `call` until it is served.
  template <typename Call>
  static bool Insist(const Call& call) {
    grpc::Status status;
    const bool served = Eventually([&] {
      grpc::ClientContext context;
      context.set_deadline(std::chrono::system_clock::now() + kTimeout);
      status = call(&context);
      return status.ok();
    });
    EXPECT_TRUE(served) << status.error_message();
    return served;
  }

  // Puts or deletes numbered keys, in one batch for each partition. A value is its key.
  void WriteKeys(int first, int count, const std::string& suffix, bool deletes) {
    std::map<PartitionId, v1::BatchRequest> batches;
    for (int number = first; number < first + count; ++number) {
      const std::string key = Numbered(number) + suffix;
      v1::BatchItem& item = *batches[KeyPlacement{kPartitions}.PartitionOf(key)].add_items();
      item.set_key(key);
      if (deletes) {
        item.mutable_delete_();
      } else {
        item.mutable_put()->set_value(key);
      }
    }
    for (const auto& batch : batches) {
      v1::BatchResponse done;
      ASSERT_TRUE(Insist([&](auto* context) { return n1_->Batch(context, batch.second, &done); }));
    }
  }

  // Reads a page, and makes `request` ask for the next one.
  static v1::ScanResponse NextPage(v1::KV::Stub& stub, v1::ScanRequest& request) {
    v1::ScanResponse page;
    Insist([&](auto* context) { return stub.Scan(context, request, &page); });
    request.set_after(page.next());
    return page;
  }

  [[nodiscard]] bool OwnsSomething(int node) const {
    const auto status = cluster_.ClientOf(node).GetStatus();
    if (!status.ok()) return false;
    for (const client::NodeStatus& each : status->nodes) {
      if (each.name == NodeName(node)) return each.owned > 0;
    }
    return false;
  }

  // Asks n1 and n3 in turn for pages, until `untouched_` has reached `goal` or the scan ends.
  void CheckPagesUpTo(int goal) {
    do {
      ASSERT_TRUE(Eventually(2 * kTimeout, [this] { return churned_ >= untouched_; }));
      const v1::ScanResponse page = NextPage(++pages_ % 2 == 0 ? *n1_ : *n3_, request_);
      for (const auto& entry : page.entries()) {
        ASSERT_GT(entry.key(), last_key_);
        ASSERT_EQ(entry.value(), entry.key());
        last_key_ = entry.key();
        if (last_key_.ends_with("+")) continue;
        ASSERT_EQ(last_key_, Numbered(untouched_++));
      }
    } while (!request_.after().empty() && untouched_ < goal);
  }

  Cluster cluster_{{.nodes = 4, .founders = 3, .partitions = kPartitions, .divided = true}};
  const std::unique_ptr<v1::KV::Stub> n1_ = StubAt(1);
  const std::unique_ptr<v1::KV::Stub> n3_ = StubAt(3);
  v1::ScanRequest request_;
  int pages_ = 0;
  std::string last_key_;
  std::atomic<int> untouched_ = 0;  // That the scan has returned.
  std::atomic<int> churned_ = 0;    // The scan does not run ahead of this.
};

TEST_F(ScanClusterTest, AReplicatedSnapshotIsReadToItsEndThroughTheCrashOfANode) {
  constexpr int kKept = 3000;
  ASSERT_NO_FATAL_FAILURE(WriteKeys(0, kKept, "", /*deletes=*/false));
  v1::SnapshotRequest take;
  take.add_ranges()->set_prefix("k");
  take.set_replicated(true);
  v1::SnapshotResponse taken;
  ASSERT_TRUE(Insist([&](auto* context) { return n1_->Snapshot(context, take, &taken); }));
  ASSERT_NO_FATAL_FAILURE(WriteKeys(0, kKept, "", /*deletes=*/true));
  request_.set_prefix("k");
  request_.set_limit(100);
  request_.set_snapshot(taken.token());
  churned_ = kKept;
  ASSERT_NO_FATAL_FAILURE(CheckPagesUpTo(kKept / 3));
  cluster_.Kill(2);
  ASSERT_NO_FATAL_FAILURE(CheckPagesUpTo(2 * kKept / 3));
  cluster_.Start(2);
  ASSERT_TRUE(Eventually([&] { return cluster_.ClientOf(2).Get("k").ok(); }));
  // The restarted node has to ask the others, which have other numbers of shards.
  const auto n2 = StubAt(2);
  while (!request_.after().empty()) {
    const v1::ScanResponse page = NextPage(*n2, request_);
    for (const auto& entry : page.entries()) ASSERT_EQ(entry.key(), Numbered(untouched_++));
  }
  EXPECT_EQ(untouched_, kKept);
}

TEST_F(ScanClusterTest, UntouchedKeysComeOnceAndInOrderThroughAKillAndAJoin) {
  for (int first = 0; first < kKeys; first += kKeysPerWrite) {
    ASSERT_NO_FATAL_FAILURE(WriteKeys(first, kKeysPerWrite, "", /*deletes=*/false));
  }
  // As many other keys come and go just ahead of the scan, and at its pace.
  const std::jthread churn([this](const std::stop_token& stop) {
    for (int first = 0; first < kKeys && !stop.stop_requested(); first += 2000) {
      WriteKeys(first, 2000, "+", /*deletes=*/false);
      WriteKeys(first, 1000, "+", /*deletes=*/true);
      churned_ = first + 2000;
      (void)Eventually([&] { return stop.stop_requested() || untouched_ >= first; });
      WriteKeys(first + 1000, 1000, "+", /*deletes=*/true);
    }
  });
  ASSERT_NO_FATAL_FAILURE(CheckPagesUpTo(kKeys / 5));
  cluster_.Kill(2);
  ASSERT_NO_FATAL_FAILURE(CheckPagesUpTo(2 * kKeys / 5));
  cluster_.Start(2);
  cluster_.Start(4);
  // Small pages, so that the scan lasts while replicas move.
  request_.set_limit(20);
  ASSERT_TRUE(Eventually(2 * kTimeout, [this] {
    if (untouched_ < 4 * kKeys / 5) CheckPagesUpTo(0);
    return HasFailure() || OwnsSomething(4);
  }));
  request_.clear_limit();
  CheckPagesUpTo(kKeys + 1);
  EXPECT_EQ(untouched_, kKeys);
}

TEST_F(ScanClusterTest, TheLargestPagesFitTheDefaultMessageSizeOfClients) {
  const std::string value(1U << 20U, 'v');
  for (int i = 0; i < 8; ++i) ASSERT_TRUE(cluster_.ClientOf(1).Put(Numbered(i), value).ok());
  request_.set_max_bytes(3U << 20U);
  int seen = 0;
  do {
    const v1::ScanResponse page = NextPage(*n3_, request_);
    for (const auto& entry : page.entries()) {
      EXPECT_EQ(entry.key(), Numbered(seen++));
      EXPECT_TRUE(entry.value() == value);
    }
  } while (!request_.after().empty());
  EXPECT_EQ(seen, 8);
}

TEST_F(ScanClusterTest, APipelineServesScansAndRefusesBadOnesOneByOne) {
  ASSERT_TRUE(cluster_.ClientOf(1).Put("k", "v").ok());
  v1::PipelineRequest request;
  const auto add_scan = [&](uint64_t tag) -> v1::ScanRequest& {
    auto& operation = *request.add_operations();
    operation.set_tag(tag);
    operation.set_timeout_ms(30'000);
    return *operation.mutable_scan();
  };
  add_scan(1).set_after("nonsense");
  add_scan(2).set_partition(kPartitions);
  add_scan(3).set_want(v1::ScanRequest::WANT_COUNT);
  grpc::ClientContext context;
  const auto stream = n3_->Pipeline(&context);
  ASSERT_TRUE(stream->Write(request) && stream->WritesDone());
  std::map<uint64_t, v1::PipelineResponse::Answer> answers;
  for (v1::PipelineResponse response; stream->Read(&response);) {
    for (const auto& answer : response.answers()) answers[answer.tag()] = answer;
  }
  EXPECT_TRUE(stream->Finish().ok());
  EXPECT_THAT(answers[1].refusal().message(), HasSubstr("the token is of another scan"));
  EXPECT_THAT(answers[2].refusal().message(), HasSubstr("there is no partition 16"));
  EXPECT_EQ(answers[3].scan().count(), 1U) << answers[3].ShortDebugString();
}

}  // namespace
}  // namespace kvd::testing
