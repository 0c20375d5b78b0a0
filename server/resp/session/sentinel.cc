#include "server/resp/session/sentinel.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "server/resp/session/session.h"
#include "server/resp/session/subscriber.h"
#include "server/resp/session/wait.h"

namespace kvd::resp {
namespace {

// A Sentinel's channels are these names behind a sign.
constexpr auto kSentinelEvents = std::to_array<std::string_view>({"config-update-from",
                                                                  "convert-to-slave",
                                                                  "dup-sentinel",
                                                                  "elected-leader",
                                                                  "failover-abort-no-good-slave",
                                                                  "failover-abort-not-elected",
                                                                  "failover-abort-slave-timeout",
                                                                  "failover-detected",
                                                                  "failover-state-reconf-slaves",
                                                                  "failover-state-select-slave",
                                                                  "failover-state-wait-promotion",
                                                                  "monitor",
                                                                  "new-epoch",
                                                                  "odown",
                                                                  "promoted-slave",
                                                                  "reboot",
                                                                  "replica",
                                                                  "replica-reconf-done",
                                                                  "reset-master",
                                                                  "role-change",
                                                                  "script-child",
                                                                  "script-error",
                                                                  "script-timeout",
                                                                  "sdown",
                                                                  "sentinel",
                                                                  "sentinel-address-switch",
                                                                  "sentinel-address-update",
                                                                  "sentinel-invalid-addr",
                                                                  "set",
                                                                  "slave",
                                                                  "slave-reconf-done",
                                                                  "slave-reconf-inprog",
                                                                  "slave-reconf-sent",
                                                                  "slave-reconf-sent-be",
                                                                  "slave-reconf-sent-timeout",
                                                                  "tilt",
                                                                  "try-failover",
                                                                  "vote-for-leader"});

// Libraries ask for these also without a sign.
constexpr auto kBareSentinelEvents = std::to_array<std::string_view>(
    {"failover-end", "failover-end-for-timeout", "failover-state-send-slaveof-noone",
     "fix-slave-config", "no-good-slave", "selected-slave", "switch-master"});

// The option `channelPrefix` of StackExchange.Redis puts something before it.
constexpr std::string_view kLibraryChannel = "__Booksleeve_MasterChanged";

using InstanceFields = std::initializer_list<std::pair<const char*, std::string>>;

Reply DescribeInstance(const std::string& name, const config::HostPort& at, InstanceFields more) {
  const auto text = Reply::Bulk;
  Reply instance = Reply::Map({text("name"), text(name), text("ip"), text(at.host), text("port"),
                               text(std::to_string(at.port))});
  for (const auto& [field, value] : more) {
    instance.items.push_back(text(field));
    instance.items.push_back(text(value));
  }
  return instance;
}

// Each port names the ports of its own kind. Nodes behind one load balancer have the same address.
Reply DescribeSentinels(const ServerContext& context) {
  const MasterElection& election = context.server.election;
  std::set<MasterElection::Address> named = {context.client.node_address,
                                             election.own().sentinel_only_address};
  Reply sentinels = Reply::Array();
  for (const auto& [name, peer] : election.peers()) {
    const auto& at = context.client.sentinel_port ? peer.sentinel_only_address : peer.address;
    if (!at || !named.insert(at).second) continue;
    sentinels.items.push_back(DescribeInstance(name, *at, {{"flags", "sentinel"}}));
  }
  return sentinels;
}

// Some libraries WAIT for all replicas that are named.
Reply DescribeReplicas(const ServerContext& context) {
  const MasterElection& election = context.server.election;
  const config::HostPort master = MasterFor(context.client, context.server);
  std::set<MasterElection::Address> addresses;
  if (election.master().address) addresses.insert(election.own().address);
  for (const auto& [name, peer] : election.peers()) addresses.insert(peer.address);
  Reply replicas = Reply::Array();
  const size_t most = ReachableReplicas(context);
  for (const auto& at : addresses) {
    if (!at || at == master || replicas.items.size() == most) continue;
    replicas.items.push_back(DescribeInstance(at->ToString(), *at,
                                              {{"flags", "slave"},
                                               {"role-reported", "slave"},
                                               {"master-link-down-time", "0"},
                                               {"master-link-status", "ok"},
                                               {"master-host", master.host},
                                               {"master-port", std::to_string(master.port)},
                                               {"slave-priority", "100"},
                                               {"slave-repl-offset", "0"}}));
  }
  return replicas;
}

Reply DescribeMaster(const std::string& name, const ServerContext& context) {
  const MasterElection& election = context.server.election;
  return DescribeInstance(
      name, MasterFor(context.client, context.server),
      {{"flags", election.is_isolated() ? "s_down,master" : "master"},
       {"role-reported", "master"},
       {"config-epoch", std::to_string(election.master().epoch)},
       {"num-slaves", std::to_string(DescribeReplicas(context).items.size())},
       {"num-other-sentinels", std::to_string(DescribeSentinels(context).items.size())},
       {"quorum", "1"}});
}

Reply CheckQuorum(const MasterElection& election) {
  const std::string usable = fmt::format("{} usable Sentinels. Nodes of the cluster: {}",
                                         election.heard(), election.members());
  if (2 * election.heard() > election.members()) return Reply::Status("OK " + usable);
  return Reply::Error("NOQUORUM " + usable + "; kvctl status names the missing ones");
}

// In RESP3 the library does not subscribe to its channel. It only checks on the nodes that it does
// not use, so a connection with recent commands of the program is not one of those.
bool IsSpareOfLibrary(const Session& session, Instant now) {
  const Client& client = session.dialogue().client();
  if (client.protocol != Protocol::kResp3 || !client.library.starts_with("SE.Redis")) return false;
  const std::string_view last = client.last_command;
  const bool is_idle = now - client.heard_at >= MasterElection::kWaitAfterLoss || last == "ping" ||
                       last == "echo" || last == "info";
  return is_idle && session.queued_bytes() == 0 && client.subscriptions.empty();
}

}  // namespace

// Without sentinel_listen, a health check by redis-cli still finds a master at every node.
bool PosesAsReplica(const ServerContext& context) {
  const MasterElection& election = context.server.election;
  const bool is_library =
      !context.client.library.empty() || context.client.protocol == Protocol::kResp3;
  return election.is_replica() && (is_library || election.own().sentinel_only_address);
}

config::HostPort MasterFor(const Client& client, const ServerState& server) {
  return server.election.master().address.value_or(client.node_address);
}

std::string MasterSummary(const ServerContext& context) {
  return fmt::format("name={},status={},address={},slaves={},sentinels={}",
                     context.backend.settings().resp.sentinel_name,
                     context.server.election.is_isolated() ? "sdown" : "ok",
                     MasterFor(context.client, context.server).ToString(),
                     DescribeReplicas(context).items.size(),
                     DescribeSentinels(context).items.size() + 1);
}

Reply UnknownToSentinel(std::string_view command, const Client& client) {
  return Reply::Error(
      fmt::format("ERR unknown command {}: this port is only a Sentinel; keys are served at {}",
                  Cited(command), client.node_address.ToString()));
}

Reply Role(const Words& /*words*/, const ServerContext& context) {
  const auto text = Reply::Bulk;
  if (context.client.sentinel_port) {
    return Reply::Tuple(text("sentinel"),
                        Reply::Array({text(context.backend.settings().resp.sentinel_name)}));
  }
  if (!PosesAsReplica(context)) {
    return Reply::Array({text("master"), Reply::Integer(0), Reply::Array()});
  }
  const config::HostPort master = MasterFor(context.client, context.server);
  return Reply::Array({text("slave"), text(master.host), Reply::Integer(master.port),
                       text("connected"), Reply::Integer(0)});
}

Reply Sentinel(const Words& words, const ServerContext& context) {
  const std::string& name = context.backend.settings().resp.sentinel_name;
  if (name.empty()) {
    return Reply::Error(
        fmt::format("ERR unknown command {}: this node is no Sentinel; set resp.sentinel_name in "
                    "the cluster file",
                    Cited(words[0])));
  }
  if (words.size() == 2 && Is(words[1], "masters")) {
    return Reply::Array({DescribeMaster(name, context)});
  }
  const auto asks = [&](std::string_view what) { return words.size() == 3 && Is(words[1], what); };
  if (asks("get-master-addr-by-name")) {
    if (words[2] != name || context.server.election.is_isolated()) return Reply::NullArray();
    const config::HostPort at = MasterFor(context.client, context.server);
    return Reply::Array({Reply::Bulk(at.host), Reply::Bulk(std::to_string(at.port))});
  }
  if (!asks("master") && !asks("sentinels") && !asks("replicas") && !asks("slaves") &&
      !asks("ckquorum")) {
    return UnknownSubcommand(words);
  }
  if (words[2] != name) {
    return Reply::Error(
        fmt::format("ERR No such master with that name; resp.sentinel_name is {}", Cited(name)));
  }
  if (asks("sentinels")) return DescribeSentinels(context);
  if (asks("ckquorum")) return CheckQuorum(context.server.election);
  return asks("master") ? DescribeMaster(name, context) : DescribeReplicas(context);
}

// Those who subscribe to the event by its name, or at sentinel_listen, are not in the audience,
// which an outage may drop.
void AnnounceSwitch(const MasterElection::Address& from, ServerState& server) {
  const std::string channel = "+switch-master";
  const auto tell = [&](Session& session, const Topic& topic) {
    const Client& client = session.dialogue().client();
    if (!client.subscriptions.names[topic.kind].contains(topic.name)) return;
    const config::HostPort left = from.value_or(client.node_address);
    const config::HostPort to = MasterFor(client, server);
    const std::string& name = server.backend.settings().resp.sentinel_name;
    PushMessage(
        session, topic,
        {channel, fmt::format("{} {} {} {} {}", name, left.host, left.port, to.host, to.port)});
  };
  for (const auto& [id, session] : server.sessions) {
    tell(*session, Topic{TopicKind::kChannel, channel});
    tell(*session, Topic{TopicKind::kPattern, channel});
    const Client& client = session->dialogue().client();
    if (!client.sentinel_port) continue;
    for (const std::string& name : client.subscriptions.names[TopicKind::kPattern]) {
      const auto pattern = name != channel ? Glob::Compile(name) : std::nullopt;
      if (pattern && pattern->Matches(channel)) tell(*session, Topic{TopicKind::kPattern, name});
    }
  }
  const Audience::Matches matches = server.broker.audience().Match({channel, ""});
  for (const Audience::Group* group : matches.groups) {
    if (group->topic->name == channel) continue;
    for (const uint64_t id : group->clients) tell(*server.sessions.at(id), *group->topic);
  }
}

void AnnounceLoss(ServerState& server) {
  for (const auto& [id, session] : server.sessions) {
    const Client& client = session->dialogue().client();
    if (client.sentinel_port) continue;
    if (IsSpareOfLibrary(*session, server.backend.Now())) session->SendAway();
    for (const std::string& name : client.subscriptions.names[TopicKind::kChannel]) {
      if (!name.ends_with(kLibraryChannel)) continue;
      PushMessage(*session, Topic{TopicKind::kChannel, name}, {name, "*"});
    }
  }
}

bool IsSentinelChannel(std::string_view name, const Settings& settings) {
  if (!settings.is_sentinel()) return false;
  if (name.ends_with(kLibraryChannel)) return true;
  for (const std::string_view sign : {"+", "-", "[-+]", "[+-]"}) {
    if (!name.starts_with(sign)) continue;
    const std::string_view event = name.substr(sign.size());
    return std::ranges::count(kSentinelEvents, event) > 0 ||
           std::ranges::count(kBareSentinelEvents, event) > 0;
  }
  return std::ranges::count(kBareSentinelEvents, name) > 0;
}

bool IsReservedChannel(std::string_view name, const Settings& settings) {
  constexpr auto kChannels = std::to_array<std::string_view>(
      {"+switch-master", "switch-master", "+sentinel", "+slave", "+slave-reconf-done",
       "+replica-reconf-done", "+sdown", "-sdown", "[-+]sdown", "+odown", "-odown", "[-+]odown"});
  return settings.is_sentinel() && std::ranges::count(kChannels, name) > 0;
}

}  // namespace kvd::resp
