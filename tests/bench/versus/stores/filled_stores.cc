#include "tests/bench/versus/stores/filled_stores.h"

#include <grpcpp/create_channel.h>

#include <future>

#include "common/check.h"
#include "tests/bench/versus/load/cpu.h"
#include "tests/support/eventually.h"

namespace kvd::bench {

FilledStores::FilledStores(uint64_t keys, const PutOf& put_of)
    : etcd(1),
      etcd_stub(etcdserverpb::KV::NewStub(
          grpc::CreateChannel(etcd.endpoints().front(), grpc::InsecureChannelCredentials()))),
      redis(redis_folder.path(), "redis", {"--appendonly", "no"}) {
  KVD_CHECK(testing::Eventually([&] { return redis.Ask("PING") != nullptr; }), "start Valkey");
  // Each of the three waits for its disk or for one core, so they are loaded side by side.
  auto etcd_filled = std::async(std::launch::async, [&] { etcd.Fill(keys, put_of); });
  auto redis_filled =
      std::async(std::launch::async, [&] { FillRedis(redis.port(), keys, put_of); });
  kvd.Write(keys, put_of);
  etcd_filled.get();
  redis_filled.get();
  AwaitRest(kvd.pids());
}

}  // namespace kvd::bench
