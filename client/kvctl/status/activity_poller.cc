#include "client/kvctl/status/activity_poller.h"

#include <algorithm>
#include <functional>
#include <future>
#include <vector>

#include "client/admin.h"
#include "client/kvctl/jobs/follow.h"

namespace kvd::kvctl {
namespace {

client::Result<client::Activity> AskForActivity(Kept<client::Client>& kept,
                                                const client::Options& options, Duration timeout) {
  const auto node = kept.Open(options);
  if (!node.ok()) return node.error();
  return client::Admin(**node).GetActivity({.timeout = timeout});
}

}  // namespace

// The node that has answered is asked at kvctl's endpoint, which may be a tunnel. Answers count by
// the name in them, because that endpoint may also be a balancer.
client::Result<ClusterActivity> ActivityPoller::Poll(const client::ClusterStatus& status) {
  const Duration timeout = PollTimeout(session_);
  std::erase_if(clients_, [&](const auto& each) {
    return std::ranges::count(status.nodes, each.first, &client::NodeStatus::name) == 0;
  });
  ClusterActivity activity;
  std::map<std::string, std::future<client::Result<client::Activity>>> asked;
  for (const client::NodeStatus& node : status.nodes) {
    if (node.name == status.answered_by) continue;
    activity.missing[node.name] = "it is down";
    if (node.state == client::NodeState::kDown || node.address.empty()) continue;
    asked[node.name] = std::async(std::launch::async, AskForActivity, std::ref(clients_[node.name]),
                                  session_.AccessTo(node.address, status.cluster_id), timeout);
  }
  std::vector<client::Activity> answers;
  const auto take = [&](const std::string& node, const client::Result<client::Activity>& answer) {
    activity.missing[node] = answer.ok() ? answer->node + " has answered" : answer.error().message;
    if (answer.ok() && std::ranges::count(answers, answer->node, &client::Activity::node) == 0) {
      answers.push_back(*answer);
    }
  };
  const auto first = client::Admin(session_.cluster()).GetActivity({.timeout = timeout});
  take(status.answered_by, first);
  for (auto& [node, answer] : asked) take(node, answer.get());
  if (answers.empty()) return first.error();
  for (const client::Activity& answer : answers) {
    activity.missing.erase(answer.node);
    activity.caches[answer.node] = answer.cache;
    activity.accesses[answer.node] = answer.total.accesses();
    if (answer.expiring) activity.expiring[answer.node] = *answer.expiring;
  }
  activity.sum = SumOfActivities(answers);
  return activity;
}

}  // namespace kvd::kvctl
