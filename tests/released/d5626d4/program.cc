// A program over what this release added to the C++ library: the number of replicas, maintenance,
// standbys, and stamped cuts. It must compile, and do the same, with every later release:
//   program ENDPOINT   prints "ok".
#include <cstdio>
#include <cstdlib>
#include <string>
#include <thread>

#include "client/admin.h"
#include "client/client.h"
#include "client/partition_reader.h"

using namespace kvd::client;
using namespace std::chrono_literals;

#define MUST(what) ((what) ? void() : (std::printf("line %d: %s\n", __LINE__, #what), std::exit(1)))

int main(int argc, char** argv) {
  const std::string endpoint = argc > 1 ? argv[1] : "127.0.0.1:7400";
  const Client client = *Client::Open({.endpoints = {endpoint}, .timeout = 20s});
  const Admin admin(client);
  MUST(client.WaitReady({.timeout = 30s}).ok());
  const ClusterStatus status = *client.GetStatus();
  const NodeStatus& node = status.nodes.at(0);
  MUST(status.stalled_partitions == 0 && node.maintenance_left == 0s);
  MUST(node.load->catch_up_bytes + node.load->catch_up_bytes_per_second == 0 &&
       node.load->held_feature_level == 0);

  const SetReplicas too_many = {.replicas = 7, .accept_fewer_copies = false};
  MUST(admin.PlanReplicas(too_many).error().reason == kvd::Reason::kUnsafeChange);
  MUST(admin.StartReplicas(too_many).error().reason == kvd::Reason::kUnsafeChange);
  static_assert(JobKind::kReplicas > JobKind::kUnknown);
  MUST(Job().replicas == 0);
  MUST(admin.SetMaintenance(node.name, 1h).ok() && admin.SetMaintenance(node.name, 0s).ok());
  MUST(admin.AnnounceRestore({.backup = "program", .prefix = "cc3/", .deletes = true}).ok());
  const Activity activity = *admin.GetActivity();
  MUST(activity.cache.size_bytes > 0 && !activity.expiring);

  const StampedCut before = *PartitionReader::TakeStampedCut(client);
  const uint32_t written = client.Put("cc3", "1")->served.partition.value;
  const StampedCut after = *PartitionReader::TakeStampedCut(client);
  MUST(after.tokens.size() == status.partitions);
  MUST(after.states.at(written).index > before.states.at(written).index &&
       after.states[written].stamp != before.states[written].stamp);

  kvd::Standby standby = {
      .prefix = "cc3/", .copy_id = 7, .source = *status.cluster_id, .source_name = "east"};
  standby.source.bytes[0] ^= 1;
  const auto enforce = [&] {
    const uint32_t revision = *admin.SetStandby(standby);
    while (client.GetStatus()->nodes.at(0).load->standby_revision < revision) {
      std::this_thread::sleep_for(10ms);
    }
  };
  enforce();
  const Client copy = *Client::Open({.endpoints = {endpoint}, .timeout = 20s, .copy_id = 7});
  MUST(copy.Put("cc3/k", "1").ok() && client.GetStatus()->standbys.at(0).Overlaps("cc3/k"));
  MUST(client.Put("cc3/k", "2").error().metadata.contains(kvd::kStandbyOf));
  MUST(admin.StandbyProgress(standby, 1000).ok() && *admin.StandbyProgress(standby) == 1000);
  standby.is_promoted = true;
  enforce();
  MUST(client.Put("cc3/k", "2").ok());
  MUST(copy.Put("cc3/k", "3").error().metadata.contains(kvd::kBarredCopy));
  std::puts("ok");
}
