// Reasons that a cluster gives only when something has gone far: nobody who confirms a write, a
// partition that has forgotten old requests, two changes that want the same node.

#include <gmock/gmock.h>
#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <memory>
#include <string>

#include "client/codec/translate.h"
#include "kvd/v1/kv.grpc.pb.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;

// A client that keeps its own count of requests, and never says that one is done.
class ForgetfulClient {
 public:
  explicit ForgetfulClient(const std::string& address)
      : stub_(v1::KV::NewStub(grpc::CreateChannel(address, grpc::InsecureChannelCredentials()))) {}

  grpc::Status Put(uint64_t client, uint64_t sequence, uint64_t base) const {
    v1::PutRequest request;
    request.set_key("key");
    request.set_value("v");
    request.mutable_request_id()->set_client(client);
    request.mutable_request_id()->set_sequence(sequence);
    request.mutable_request_id()->set_done_below(1);
    request.mutable_request_id()->set_base(base);
    v1::PutResponse response;
    grpc::ClientContext context;
    return stub_->Put(&context, request, &response);
  }

 private:
  std::unique_ptr<v1::KV::Stub> stub_;
};

TEST(ReasonsTest, RequestOfBeforeWhatIsRememberedIsRefusedWithABaseThatWorks) {
  const Cluster cluster({.nodes = 1, .partitions = 16});
  const ForgetfulClient client(cluster.address(1));
  constexpr uint64_t kRemembered = 1024;  // Of one client, see partition/sessions.h.
  const uint64_t early = cluster.ClientOf(1).Put("key", "v")->version;
  for (uint64_t sequence = 1; sequence <= kRemembered + 1; ++sequence) {
    ASSERT_TRUE(client.Put(/*client=*/7, sequence, early).ok()) << sequence;
  }
  const grpc::Status late = client.Put(/*client=*/8, /*sequence=*/1, early);
  ASSERT_FALSE(late.ok());
  const auto error = client::Translate(late, {.writes = true, .endpoint = cluster.address(1)});
  EXPECT_EQ(error.reason, Reason::kBaseTooOld);
  const uint64_t base = std::stoull(error.metadata.at("base"));
  EXPECT_TRUE(client.Put(/*client=*/8, /*sequence=*/1, base).ok());
}

TEST(ReasonsTest, WriteThatNobodyConfirmsIsUnknownAndAppliedOnceWhenRepeated) {
  Cluster cluster({.partitions = 16});
  Finished first;
  // Nodes that notice the silence in time refuse, and apply nothing.
  ASSERT_TRUE(Eventually([&] {
    cluster.Freeze(2);
    cluster.Freeze(3);
    first = cluster.KvctlAt(1, {"incr", "visits", "--timeout", "1s"});
    cluster.Thaw(2);
    cluster.Thaw(3);
    cluster.AwaitReady();
    return first.code == 7;
  })) << first;
  const std::string option = "--request-id ";
  const size_t at = first.err.find(option);
  ASSERT_NE(at, std::string::npos) << first;
  std::string id = first.err.substr(at + option.size());
  id.resize(id.find_first_of("\n "));
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(cluster.Kvctl({"incr", "visits", "--request-id", id}).out, "1\n");
  }
}

// What a client without kvd's library sends, and gRPC would refuse in words of its own.
TEST(ReasonsTest, WhatNoNodeTakesIsRefusedWithAReason) {
  const Cluster cluster({.nodes = 1, .partitions = 16});
  const std::string address = cluster.address(1);
  const auto channel = grpc::CreateChannel(address, grpc::InsecureChannelCredentials());
  const auto stub = v1::KV::NewStub(channel);
  const auto reason_of = [&](const grpc::Status& status) {
    EXPECT_FALSE(status.ok());
    return client::Translate(status, {.writes = false, .endpoint = address}).reason;
  };
  v1::PutRequest large;
  large.set_key("key");
  large.set_value(std::string(5 << 20, 'v'));
  v1::PutResponse response;
  grpc::ClientContext putting;
  EXPECT_EQ(reason_of(stub->Put(&putting, large, &response)), Reason::kValueTooLarge);

  const auto end_of_pipeline = [&](const v1::PipelineRequest& request) {
    grpc::ClientContext context;
    const auto stream = stub->Pipeline(&context);
    stream->Write(request);
    v1::PipelineResponse answer;
    while (stream->Read(&answer)) continue;
    return stream->Finish();
  };
  v1::PipelineRequest many;
  for (int i = 0; i < 1001; ++i) many.add_operations()->mutable_get()->set_key("key");
  EXPECT_EQ(reason_of(end_of_pipeline(many)), Reason::kBadRequest);
  v1::PipelineRequest heavy;
  *heavy.add_operations()->mutable_put() = large;
  EXPECT_EQ(reason_of(end_of_pipeline(heavy)), Reason::kValueTooLarge);

  const grpc::Slice nonsense("\xff\xff");
  const grpc::ByteBuffer bytes(&nonsense, 1);
  grpc::GenericStub generic(channel);
  for (const char* method :
       {"/kvd.v1.KV/Get", "/kvd.v1.Cluster/GetRing", "/kvd.v1.Admin/ListJobs"}) {
    grpc::ClientContext context;
    grpc::CompletionQueue queue;
    grpc::ByteBuffer answer;
    grpc::Status status;
    const auto call = generic.PrepareUnaryCall(&context, method, bytes, &queue);
    call->StartCall();
    call->Finish(&answer, &status, nullptr);
    void* tag = nullptr;
    bool ok = false;
    ASSERT_TRUE(queue.Next(&tag, &ok));
    EXPECT_EQ(reason_of(status), Reason::kBadRequest) << method;
  }
}

TEST(ReasonsTest, NodeThatAJobIsAboutIsLeftAloneByOthers) {
  Cluster cluster({.nodes = 4,
                   .founders = 3,
                   .partitions = 16,
                   .settings = "timeouts: { drain_delay: 0s }\n"
                               "rebalance: { max_bytes_per_second: 64KiB }\n"});
  const auto client = cluster.ClientOf(1);
  for (int i = 0; i < 64; ++i) {
    ASSERT_TRUE(client.Put(std::to_string(i), std::string(100'000, 'v')).ok());
  }
  cluster.Start(4);
  ASSERT_TRUE(Eventually([&] {
    return cluster.Kvctl({"jobs"}).out.find("join") != std::string::npos;
  })) << "n4 does not join";
  const Finished leave = cluster.Kvctl({"leave", "n4", "--yes", "-o", "json"});
  EXPECT_EQ(leave.code, 10) << leave;
  EXPECT_THAT(leave.err, HasSubstr("\"reason\":\"JOB_CONFLICT\""));
  EXPECT_THAT(leave.err, HasSubstr("\"job\":1"));
  EXPECT_EQ(cluster.Kvctl({"jobs", "1", "--abort"}).code, 0);
}

}  // namespace
}  // namespace kvd::testing
