#include "tests/bench/versus/filled_stores.h"

#include <grpcpp/create_channel.h>

#include <algorithm>
#include <future>
#include <string>

#include "common/check.h"
#include "tests/bench/versus/figure.h"
#include "tests/support/eventually.h"

namespace kvd::bench {
namespace {

constexpr uint64_t kKeysPerFill = 1000;

void FillEtcd(etcdserverpb::KV::Stub& etcd, uint64_t keys, const FilledStores::PutOf& put_of) {
  for (uint64_t first = 0; first < keys; first += kKeysPerFill) {
    etcdserverpb::TxnRequest request;
    for (uint64_t number = first; number < std::min(first + kKeysPerFill, keys); ++number) {
      const client::BatchItem item = put_of(number);
      etcdserverpb::PutRequest& put = *request.add_success()->mutable_request_put();
      put.set_key(item.key);
      put.set_value(*item.value);
    }
    grpc::Status status;
    const bool written = testing::Eventually([&] {
      grpc::ClientContext context;
      etcdserverpb::TxnResponse response;
      status = etcd.Txn(&context, request, &response);
      return status.ok();
    });
    KVD_CHECK(written, "fill etcd: " + status.error_message());
  }
}

void FillRedis(const RedisServer& redis, uint64_t keys, const FilledStores::PutOf& put_of) {
  KVD_CHECK(testing::Eventually([&] { return redis.Ask("PING") != nullptr; }), "start Redis");
  const RedisConnection connection = ConnectRedis(redis.port());
  for (uint64_t first = 0; first < keys; first += kKeysPerFill) {
    const uint64_t count = std::min(kKeysPerFill, keys - first);
    for (uint64_t i = 0; i < count; ++i) {
      const client::BatchItem item = put_of(first + i);
      redisAppendCommand(connection.get(), "SET %s %b", item.key.c_str(), item.value->data(),
                         item.value->size());
    }
    for (uint64_t i = 0; i < count; ++i) {
      const RedisReply reply = NextReply(*connection);
      KVD_CHECK(reply != nullptr && reply->type == REDIS_REPLY_STATUS, "fill Redis");
    }
  }
}

}  // namespace

FilledStores::FilledStores(uint64_t keys, const PutOf& put_of)
    : etcd(1, {"--max-txn-ops", std::to_string(kKeysPerFill), "--quota-backend-bytes",
               std::to_string(uint64_t{8} << 30U)}),
      etcd_stub(etcdserverpb::KV::NewStub(
          grpc::CreateChannel(etcd.endpoints().front(), grpc::InsecureChannelCredentials()))),
      redis(redis_folder.path(), "redis", {"--appendonly", "no"}) {
  // Each of the three waits for its disk or for one core, so they are loaded side by side.
  auto etcd_filled = std::async(std::launch::async, [&] { FillEtcd(*etcd_stub, keys, put_of); });
  auto redis_filled = std::async(std::launch::async, [&] { FillRedis(redis, keys, put_of); });
  kvd.Write(keys, put_of);
  etcd_filled.get();
  redis_filled.get();
  AwaitRest(kvd.pids());
}

}  // namespace kvd::bench
