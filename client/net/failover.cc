#include "client/net/failover.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/time/time.h"
#include "client/net/handshake.h"

namespace kvd::client {
namespace {

using SteadyClock = std::chrono::steady_clock;

constexpr int kRoundTripsOfHandshake = 4;  // TCP, TLS, HTTP/2, and one for a lost packet.

absl::Duration Left(Deadline deadline) {
  if (deadline == Deadline::max()) return absl::InfiniteDuration();
  return absl::FromChrono(deadline - SteadyClock::now());
}

void Erase(std::vector<DialCandidate>& candidates, size_t endpoint) {
  std::erase_if(candidates, [&](const DialCandidate& c) { return c.endpoint == endpoint; });
}

}  // namespace

Failover::Failover(std::shared_ptr<const EndpointList> endpoints,
                   std::shared_ptr<Credentials> credentials)
    : endpoints_(std::move(endpoints)), credentials_(std::move(credentials)) {}

Result<std::shared_ptr<Connection>> Failover::Connect(const std::set<size_t>& passed_over,
                                                      Deadline deadline) {
  std::vector<DialCandidate> candidates;
  bool is_spare = false;
  while (true) {
    if (auto open = FindOpen(passed_over)) return open;
    const absl::MutexLock lock(&mu_);
    const bool was_quiet = IsQuietLocked();
    const auto quiet = absl::Condition(this, &Failover::IsQuietLocked);
    if (!mu_.AwaitWithTimeout(quiet, Left(deadline)))
      return NobodyAnswered({}, /*not_authenticated=*/false);
    if (!was_quiet) continue;  // Another thread was connecting, and may have succeeded.
    candidates = CandidatesLocked(passed_over);
    if (candidates.empty()) return NobodyAnswered({}, /*not_authenticated=*/false);
    is_spare = !open_.empty();
    connecting_ = true;
    break;
  }

  const Found found = Search(std::move(candidates), is_spare, deadline);

  const absl::MutexLock lock(&mu_);
  connecting_ = false;
  for (const auto& [endpoint, why] : found.failures) {
    left_alone_until_[endpoint] = SteadyClock::now() + kLeftAlone;
  }
  if (found.connection == nullptr) {
    return NobodyAnswered(Listed(found.failures), found.not_authenticated);
  }
  left_alone_until_.erase(found.connection->endpoint);
  open_.insert(open_.begin(), found.connection);
  has_connected_ = true;
  return found.connection;
}

std::shared_ptr<Connection> Failover::FindOpen(const std::set<size_t>& passed_over) {
  std::vector<std::shared_ptr<Connection>> open;
  {
    const absl::MutexLock lock(&mu_);
    open = open_;
  }
  for (const auto& connection : open) {
    if (!connection->IsReady()) {
      Forget(connection);
      continue;
    }
    if (passed_over.contains(connection->endpoint)) continue;
    if (connection == open.front()) return connection;
    const absl::MutexLock lock(&mu_);
    const auto at = std::ranges::find(open_, connection);
    if (at != open_.end()) std::rotate(open_.begin(), at, at + 1);
    return connection;
  }
  return nullptr;
}

std::vector<DialCandidate> Failover::CandidatesLocked(const std::set<size_t>& passed_over) const {
  std::vector<DialCandidate> candidates;
  // A frozen node or a slow tunnel does not use up the time of each search.
  std::vector<DialCandidate> last;
  for (const DialCandidate& each : endpoints_->Except(passed_over)) {
    const auto left_alone = left_alone_until_.find(each.endpoint);
    const bool leave_alone =
        left_alone != left_alone_until_.end() && SteadyClock::now() < left_alone->second;
    if (leave_alone && !open_.empty()) continue;
    (leave_alone ? last : candidates).push_back(each);
  }
  candidates.insert(candidates.end(), last.begin(), last.end());
  return candidates;
}

void Failover::Forget(const std::shared_ptr<Connection>& broken) {
  const absl::MutexLock lock(&mu_);
  // The caller still holds a reference, so this does not destroy the connection under the lock.
  std::erase(open_, broken);
}

void Failover::Avoid(const std::shared_ptr<Connection>& failing) {
  failing->is_avoided = true;
  const absl::MutexLock lock(&mu_);
  left_alone_until_[failing->endpoint] = SteadyClock::now() + kLeftAlone;
  const auto at = std::ranges::find(open_, failing);
  if (at != open_.end()) std::rotate(at, at + 1, open_.end());
}

std::set<size_t> Failover::Avoided() const {
  std::set<size_t> avoided;
  const absl::MutexLock lock(&mu_);
  if (open_.empty() || !open_.front()->is_avoided) return avoided;
  for (const auto& connection : open_) avoided.insert(connection->endpoint);
  return avoided;
}

bool Failover::IsOpen(const std::shared_ptr<Connection>& connection) const {
  if (!connection->IsReady()) return false;
  const absl::MutexLock lock(&mu_);
  return std::ranges::find(open_, connection) != open_.end();
}

Failover::Found Failover::Search(std::vector<DialCandidate> candidates, bool is_spare,
                                 Deadline deadline) const {
  const Deadline dial_until =
      is_spare ? std::min(deadline, SteadyClock::now() + kSpareSearchLimit) : deadline;
  Failures failures;
  bool not_authenticated = false;
  // Endpoints whose handshake was cut short to try the others. They are retried at the end.
  std::vector<DialCandidate> slow;
  while (!candidates.empty()) {
    const DialOutcome dialled = Dial(candidates, dial_until);
    for (const auto& [endpoint, why] : dialled.failures) failures[endpoint] = why;
    if (!dialled.connected) {
      candidates.clear();
    } else {
      const size_t endpoint = dialled.connected->endpoint;
      failures.erase(endpoint);
      const bool alone = !is_spare && candidates.size() == 1 && slow.empty();
      const Duration timeout = (is_spare ? kSpareHandshakeLimit : kHandshakeLimit) +
                               kRoundTripsOfHandshake * dialled.connected->took;
      const Deadline end = SteadyClock::now() + (alone ? kLearnedHandshakeLimit : timeout);
      const Deadline limit =
          alone && !endpoints_->has_learned() ? deadline : std::min(deadline, end);
      OpenedChannel opened = Open(*dialled.connected, limit);
      if (opened.channel != nullptr) {
        return {MakeConnection(endpoint, std::move(opened.channel)), std::move(failures)};
      }
      not_authenticated |= opened.not_authenticated;
      failures[endpoint] = opened.timed_out ? opened.why : WhyClosed(endpoint, opened.why, limit);
      if (opened.timed_out && limit < deadline && !is_spare && !alone &&
          !endpoints_->at(endpoint).is_learned)
        slow.push_back({endpoint, endpoints_->at(endpoint).at});
      Erase(candidates, endpoint);
    }
    if (!candidates.empty() || slow.empty() || SteadyClock::now() >= dial_until) continue;
    candidates = {slow.front()};
    slow.erase(slow.begin());
  }
  return {nullptr, std::move(failures), not_authenticated};
}

DialOutcome Failover::Dial(const std::vector<DialCandidate>& candidates, Deadline deadline) const {
  const auto is_learned = [&](const DialCandidate& c) {
    return endpoints_->at(c.endpoint).is_learned;
  };
  if (std::ranges::none_of(candidates, is_learned))
    return DialFirst(candidates, deadline, resolver_);
  const Duration limit = kLearnedDialLimit + kHeadStart * static_cast<int64_t>(candidates.size());
  return DialFirst(candidates, std::min(deadline, SteadyClock::now() + limit), resolver_);
}

// Explains why a node closed the connection during the handshake. A node that has just died looks
// like one that requires TLS, so this dials again. Returns the error of that attempt, or `why` if
// the node still accepts connections.
std::string Failover::WhyClosed(size_t endpoint, std::string why, Deadline deadline) const {
  DialOutcome again = DialFirst({{endpoint, endpoints_->at(endpoint).at}}, deadline, resolver_);
  return again.connected ? std::move(why) : std::move(again.failures[endpoint]);
}

OpenedChannel Failover::Open(const DialOutcome::Connected& at, Deadline deadline) const {
  return OpenChannel({.target = at.target,
                      .authority = endpoints_->at(at.endpoint).at.ToString(),
                      .credentials = credentials_},
                     kRedialAfter + kRoundTripsOfHandshake * at.took, deadline);
}

std::shared_ptr<Connection> Failover::MakeConnection(size_t endpoint,
                                                     std::shared_ptr<grpc::Channel> channel) const {
  auto connection = std::make_shared<Connection>();
  connection->endpoint = endpoint;
  connection->name = endpoints_->at(endpoint).name;
  connection->is_learned = endpoints_->at(endpoint).is_learned;
  connection->kv = v1::KV::NewStub(channel);
  connection->cluster = v1::Cluster::NewStub(channel);
  connection->admin = v1::Admin::NewStub(channel);
  connection->channel = std::move(channel);
  return connection;
}

std::string Failover::Listed(const Failures& failures) const {
  std::string whys;
  for (const auto& [endpoint, why] : failures) {
    whys += fmt::format("{}{} {}", whys.empty() ? "" : ", ", endpoints_->at(endpoint).name, why);
  }
  return whys;
}

}  // namespace kvd::client
