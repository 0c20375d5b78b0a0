#include "client/kvctl/status/path_tester.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string_view>
#include <utility>

#include "client/kvctl/cli/retrier.h"
#include "client/kvctl/status/probing.h"
#include "client/net/dial.h"
#include "config/host_port.h"

namespace kvd::kvctl {
namespace {

using std::chrono::steady_clock;

constexpr RetryPolicy kPathRounds{.pause = std::chrono::milliseconds(10)};

// One exchange with another continent can take half of this.
constexpr Duration kProofLifetime = std::chrono::seconds(20);

constexpr Duration kPeerPortTimeout = std::chrono::seconds(1);

// A node ignores a request to test its paths that comes sooner after the previous one.
constexpr Duration kExchangeInterval = std::chrono::milliseconds(205);

// An exchange that takes longer than kExchangeInterval does not count toward this limit.
constexpr size_t kExchangesAtOnce = 3;

constexpr Duration kViewLifetime = std::chrono::seconds(1);

// The name in a peer address may be known only to the nodes, so the host of the client address
// stands in for it then.
bool AcceptsAtPeerPort(const client::NodeStatus& node, Duration timeout) {
  const client::Deadline deadline = steady_clock::now() + timeout;
  const auto peer = config::HostPort::Parse(node.peer_address);
  const auto listed = config::HostPort::Parse(node.address);
  if (!peer.ok() || !listed.ok()) return false;
  const bool is_known = client::Resolve(*peer, deadline - timeout / 2).ok();
  client::TcpProbe probe({is_known ? peer->host : listed->host, peer->port}, {}, timeout);
  return probe.Advance(deadline) == client::TcpProbe::State::kConnected;
}

}  // namespace

PathTester::PathTester(const Session& session, Duration limit, Duration grace)
    : session_(session), limit_(limit), proofs_since_(steady_clock::now() - grace) {
  AddRoute("");
}

PathTest PathTester::Test(const client::ClusterStatus& status) {
  AddRoutes(status);
  PathTest test;
  std::vector<UnprovenPath> open;
  size_t fewest_open = SIZE_MAX;
  Time progress_at;
  (void)Retrier(session_, kPathRounds).Await([&](Duration /*timeout*/) {
    const Time asked_at = steady_clock::now();
    const bool has_newcomers = PlanRound(open);
    PathTest round = RunRound(status.cluster_id);
    if (session_.IsOutOfTime()) return PollResult::Done();  // The calls were cut short.
    test = std::move(round);
    open = FindUnprovenPaths(status, test);
    const auto untested = std::erase_if(open, [](const auto& path) { return !path.is_tested; });
    if (untested > 0 && AddEndpoints()) return PollResult::NotYet({});
    if (has_newcomers || open.size() < fewest_open) progress_at = steady_clock::now();
    fewest_open = std::min(fewest_open, open.size());
    test.waited = std::max<Duration>(asked_at - progress_at, Duration::zero());
    const bool is_over = open.empty() || test.waited >= kPathTestPatience;
    return is_over ? PollResult::Done() : PollResult::NotYet({});
  });
  return test;
}

PathTest PathTester::TestAndExplain(const client::ClusterStatus& status) {
  PathTest test = Test(status);
  std::set<std::string> ends;
  for (const UnprovenPath& path : FindUnprovenPaths(status, test)) {
    if (path.is_tested) ends.insert({path.first, path.second});
  }
  if (ends.empty()) return test;
  const Duration timeout =
      std::min<Duration>(session_.TimeLeft().value_or(kPeerPortTimeout), kPeerPortTimeout);
  std::vector<uint8_t> accepts(status.nodes.size());  // Threads write neighbouring elements.
  ForEachAtOnce(accepts.size(), [&](size_t i) {
    const client::NodeStatus& node = status.nodes[i];
    accepts[i] = ends.contains(node.name) && AcceptsAtPeerPort(node, timeout) ? 1 : 0;
  });
  for (size_t i = 0; i < accepts.size(); ++i) {
    if (accepts[i] != 0) test.open_peer_ports.insert(status.nodes[i].name);
  }
  return test;
}

bool PathTester::AddRoute(const std::string& address) {
  const auto address_of = [](const Route& route) { return route.probe.address; };
  if (std::ranges::count(routes_, address, address_of) > 0) return false;
  if (!address.empty() && !CanReadAgain(session_.settings().client.tls)) return false;
  routes_.push_back({.probe = {.address = address}});
  return true;
}

void PathTester::AddRoutes(const client::ClusterStatus& status) {
  for (const client::NodeStatus& node : status.nodes) {
    if (Reports(node) && !node.load->disk_stalled) {
      if (status.nodes.size() > 1) AddRoute(node.address);
    } else if (!node.address.empty()) {
      std::erase_if(routes_, [&](const Route& each) { return each.probe.address == node.address; });
    }
  }
  for (Route& route : routes_) {
    route.asked_at = {};
    route.exchanges = 0;
  }
}

bool PathTester::AddEndpoints() {
  const std::vector<std::string>& endpoints = session_.settings().client.endpoints;
  if (endpoints.size() < 2) return false;  // The session's own client asks the only one.
  return std::ranges::count_if(endpoints, [&](const auto& each) { return AddRoute(each); }) > 0;
}

bool PathTester::PlanRound(const std::vector<UnprovenPath>& open) {
  const Time now = steady_clock::now();
  std::set<std::string_view> ends;
  for (const UnprovenPath& path : open) ends.insert({path.first, path.second});
  size_t under_way = 0;
  std::vector<Route*> due;
  for (Route& route : routes_) {
    const std::optional<client::ClusterStatus>& view = route.probe.status;
    route.lacks_proof = !view || ends.contains(view->answered_by);
    route.begins_exchange = false;
    if (!route.lacks_proof || now < route.retry_at) continue;
    const Duration age = now - route.exchanged_at;
    if (age < kExchangeInterval) ++under_way;
    // The pause doubles with each repetition, so that a busy cluster gets no further load.
    if (age >= kExchangeInterval * (1 << std::clamp(route.exchanges - 1, 0, 8))) {
      due.push_back(&route);
    }
  }
  std::ranges::stable_sort(due, {}, &Route::exchanges);
  due.resize(std::min(due.size(), kExchangesAtOnce - std::min(under_way, kExchangesAtOnce)));
  for (Route* route : due) route->begins_exchange = true;
  return !due.empty() && due.front()->exchanges == 0;
}

PathTest PathTester::RunRound(const std::optional<Uuid>& cluster_id) {
  const Time now = steady_clock::now();
  std::vector<Route*> asked;
  for (Route& route : routes_) {
    const bool awaits_proof = route.lacks_proof && route.exchanged_at != Time{};
    const bool is_stale = !route.probe.status || now - route.asked_at > kViewLifetime;
    if (now < route.retry_at) continue;
    if (route.begins_exchange || awaits_proof || is_stale) asked.push_back(&route);
  }
  ForEachAtOnce(asked.size(), [&](size_t i) { Ask(*asked[i], cluster_id); });
  PathTest test;
  for (const Route& route : routes_) test.probes.push_back(route.probe);
  return test;
}

void PathTester::Ask(Route& route, const std::optional<Uuid>& cluster_id) const {
  const Time begun = steady_clock::now();
  route.probe.status = FetchView(route, cluster_id);
  route.asked_at = steady_clock::now();
  if (route.begins_exchange) {
    route.exchanged_at = route.asked_at;
    ++route.exchanges;
  }
  if (route.probe.status || route.probe.address.empty()) return;
  // A silent address thus takes at most a fifth of the time of a long wait.
  route.retry_at = route.asked_at + std::max(4 * (route.asked_at - begun), kExchangeInterval);
  route.client.reset();
}

std::optional<client::ClusterStatus> PathTester::FetchView(
    Route& route, const std::optional<Uuid>& cluster_id) const {
  const std::string address = route.probe.address;
  // A silent address must leave time for the others.
  const Duration limit = std::min(limit_, session_.TimeLeft().value_or(2 * limit_) / 2);
  if (!address.empty() && !route.client) {
    route.probe = {.address = address};
    route.client = PingAddress(session_.AccessTo(address, cluster_id), CallBudget(session_, limit),
                               route.probe);
    if (!route.client) return std::nullopt;
  }
  const Duration max_age = std::min<Duration>(steady_clock::now() - proofs_since_, kProofLifetime);
  const client::Client& at = route.client ? *route.client : session_.cluster();
  auto view =
      at.ProbeStatus({.check_paths = route.begins_exchange}, CallBudget(session_, limit_).Left());
  if (!view.ok() || view->cluster_id != cluster_id) return std::nullopt;
  for (client::NodeStatus& node : view->nodes) {
    if (node.large_ago > max_age) node.large_ago.reset();
  }
  return *std::move(view);
}

}  // namespace kvd::kvctl
