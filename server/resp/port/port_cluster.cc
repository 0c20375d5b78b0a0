// How the port follows the cluster: whether it listens, and which node it names as the master.
#include <utility>

#include "server/resp/port/port.h"
#include "server/resp/session/sentinel.h"

namespace kvd::resp {
namespace {

std::vector<std::string> OtherLiveNodes(const node::ClusterView& view) {
  std::vector<std::string> names;
  for (const node::NodeView& each : view.nodes) {
    if (each.card.name != view.self.name && each.state != node::NodeState::kDown)
      names.push_back(each.card.name);
  }
  return names;
}

// Each node reports the keys of all its replicas.
uint64_t KeysOfCluster(const node::ClusterView& view) {
  uint64_t keys = 0;
  uint64_t replicas = 0;
  for (const node::NodeView& each : view.nodes) {
    if (each.state != node::NodeState::kUp || !each.load) continue;
    keys += each.load->keys;
    replicas += each.replicas;
  }
  return replicas > 0 ? keys * view.partitions / replicas : 0;
}

}  // namespace

void Port::OnView(const node::ClusterView& view) {
  using State = Availability::State;
  commons_.server.census.SetTotal(KeysOfCluster(view));
  commons_.server.roster.SetNodes(view.self.name, OtherLiveNodes(view));
  commons_.scheduler.settler().SetBase(view.base);
  if (stop_at_) return;
  const State before = availability_.state();
  availability_.Observe(view, backend_.settings().is_sentinel(), backend_.Now());
  const State state = availability_.state();
  if (state == State::kServing && !listeners_.is_open()) ListenAgain();
  ElectMaster(view);
  if (state == State::kServing || state == before) return;
  SendClientsAway();
  if (state != State::kCutOff) return;
  commons_.scheduler.settler().StopWaiting();
  options_.log("cut off",
               {LogLevel::kWarn,
                "resp",
                "Redis clients are sent away until this node reaches the owner of a partition",
                {}});
}

void Port::ElectMaster(const node::ClusterView& view) {
  const Settings& settings = backend_.settings();
  MasterElection::Self self = listeners_.Advertised(view.self);
  self.is_serving = settings.is_sentinel() && listeners_.is_open() &&
                    availability_.state() == Availability::State::kServing;
  self.shares_master = settings.resp.shared_master;
  if (self.is_serving && self.shares_master && !self.address && view.nodes.size() > 1 &&
      !std::exchange(has_warned_of_address_, true)) {
    options_.log("advertise", {LogLevel::kWarn,
                               "resp",
                               "other Sentinels cannot name this node; set its resp_advertise",
                               {}});
  }
  MasterElection& election = commons_.server.election;
  const node::SentinelReport before = election.report();
  for (const auto& from : election.Observe(view, self, backend_.Now())) {
    AnnounceSwitch(from, commons_.server);
  }
  if (election.has_lost_peer()) AnnounceLoss(commons_.server);
  const node::SentinelReport report = election.report();
  if (report == before) return;
  if (report.epoch != before.epoch) {
    options_.log("master",
                 {LogLevel::kInfo, "resp", "this node is now the master for Redis clients", {}});
  }
  PostSentinelReport();
}

void Port::PostSentinelReport() {
  const node::SentinelReport report = commons_.server.election.report();
  for (uint32_t shard = 0; shard < runtime_.shards(); ++shard) {
    runtime_.Enqueue(shard,
                     [report](node::Node& node, Instant now) { node.SetSentinel(report, now); });
  }
}

void Port::ListenAgain() {
  LogLine line{LogLevel::kInfo,
               "resp",
               "listening for Redis clients, an owner is within reach",
               {{"address", address().ToString()}}};
  if (const Status listening = Listen(); !listening.ok()) {
    line.level = LogLevel::kError;
    line.message = "cannot listen for Redis clients; has another program taken the port?";
    line.fields.emplace_back("error", kvd::Message(listening));
  }
  options_.log(line.message, line);
}

void Port::SendClientsAway() {
  listeners_.Close();
  for (const auto& [id, connection] : connections_) {
    if (connection->session != nullptr) connection->session->EndInput();
    MarkDue(id);
  }
}

}  // namespace kvd::resp
