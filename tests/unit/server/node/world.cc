#include "tests/unit/server/node/world.h"

#include <algorithm>

#include "common/bytes.h"
#include "common/check.h"
#include "server/node/readiness.h"
#include "server/node/replicas/recovery.h"
#include "tests/unit/server/topology/cards.h"

namespace kvd::node {
namespace {

template <typename T>
void Append(std::vector<T>& to, std::vector<T>& from) {
  to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
}

topology::ClusterTerms TermsFor(const World::Options& options) {
  topology::ClusterTerms terms = topology::TermsOf(options.nodes);
  terms.partitions = options.partitions;
  terms.first_index = options.first_index;
  return terms;
}

std::vector<topology::NodeCard> CardsFor(const World::Options& options) {
  std::vector<topology::NodeCard> cards = topology::CardsOf(options.nodes);
  for (size_t i = options.nodes - options.old_nodes; i < cards.size(); ++i) {
    cards[i].feature_level = kLowestLevel;
  }
  for (topology::NodeCard& card : cards) {
    if (!options.has_zones) card.zone.clear();
  }
  return cards;
}

struct Shown {
  std::string operator()(const Verification& /*verified*/) const { return "verified"; }
  std::string operator()(const Found& found) const {
    return "found " + Quoted(found.value) + " of version " + std::to_string(found.version);
  }
  std::string operator()(const Written& written) const {
    if (written.number) return "incremented to " + std::to_string(*written.number);
    return "written " + std::to_string(written.version);
  }
  std::string operator()(const Absent&) const { return "absent"; }
  std::string operator()(const Mismatch& mismatch) const {
    return "mismatch at " + std::to_string(mismatch.actual);
  }
  std::string operator()(const PlanView& plan) const {
    return "plan of " + std::to_string(plan.copies) + " copies";
  }
  std::string operator()(const Groups& groups) const {
    return std::to_string(groups.groups.size()) + " groups";
  }
  std::string operator()(const WatchPage& /*page*/) const { return "events"; }
  std::string operator()(const Values& read) const {
    std::string shown = "values";
    for (const Found& found : read.values) shown += " " + (found.version == 0 ? "-" : found.value);
    return shown;
  }
  std::string operator()(const FoundParts& found) const { return "parts" + (*this)(found.parts); }
  std::string operator()(const std::vector<Part>& parts) const {
    std::string shown;
    for (const Part& part : parts)
      shown += " " + std::to_string(part.number) + "=" + part.value.value_or("-");
    return shown;
  }
  std::string operator()(const CutTokens& /*cut*/) const { return "cut"; }
  std::string operator()(const RangesRead& read) const {
    if (read.failed_start) return "range " + *read.failed_start + " has changed";
    return read.token.empty() ? "ranges" : "snapshot";
  }
  std::string operator()(const EventLogPage& page) const {
    std::string shown = "events";
    uint64_t position = page.first;
    for (const std::string& value : page.values) {
      shown += " " + std::to_string(position++) + "=" + value;
    }
    return shown + " of " + std::to_string(page.last);
  }
  std::string operator()(const EventLogTrimmed& trimmed) const {
    const std::string rest = trimmed.next != 0 ? ", next " + std::to_string(trimmed.next) : "";
    return "trimmed " + std::to_string(trimmed.deleted) + rest;
  }
  std::string operator()(const Held& /*held*/) const { return "held"; }
  std::string operator()(const StandbyState& state) const {
    return "complete at " + std::to_string(state.complete_at) +
           (state.is_mid_update ? ", mid-update" : "") + (state.is_paused ? ", paused" : "");
  }
  std::string operator()(const CopyClaims& all) const {
    std::string shown = "claims";
    for (const CopyClaim& claim : all.claims) shown += " " + claim.copier;
    return shown;
  }
  std::string operator()(const ScanPage& page) const {
    std::string shown = "page";
    for (const ScanEntry& entry : page.entries) shown += " " + entry.key;
    if (page.parts) shown += (*this)(page.parts->parts);
    return shown + (page.next.empty() ? "" : " and more");
  }
  std::string operator()(const Jobs& jobs) const {
    std::string shown = "jobs";
    for (const JobView& job : jobs.jobs) shown += " " + std::to_string(job.id.value);
    return shown;
  }
  std::string operator()(const Refusal& refusal) const {
    return std::string(ReasonName(refusal.reason)) + ": " + refusal.message;
  }
};

}  // namespace

std::string Show(const Result& result) {
  return std::visit(Shown{}, result);
}

World::World(const Options& options)
    : options_(options),
      terms_(TermsFor(options)),
      topology_(topology::FoundTopology(topology::UuidOf(0xcc), terms_, CardsFor(options))) {
  topology_.key_tags = options.key_tags;
  for (uint8_t n = 0; n < options.old_nodes; ++n)
    old_.insert(topology_.members[options.nodes - 1U - n].id);
  for (const auto& member : topology_.members) Start(member.id);
  if (!options.linked) return;
  for (const auto& a : topology_.members) {
    for (const auto& b : topology_.members) {
      if (a.id < b.id) Link(a.id, b.id);
    }
  }
  (void)PassUntil([this] { return IsServedAsDesired(); });
}

std::vector<NodeId> World::nodes() const {
  std::vector<NodeId> ids;
  for (const auto& member : topology_.members) ids.push_back(member.id);
  return ids;
}

Node::Options World::OptionsOf(NodeId node) const {
  Node::Options options;
  options.replicas.flushes_kept = 1;
  options.system.bytes_per_second = options_.transfer_bytes_per_second;
  options.system.reconciles = options_.reconciles;
  options.system.removal.remove_after = options_.remove_after;
  const topology::Member& self = *topology_.Find(node);
  options.founding.self = self.card;
  options.founding.self.feature_level = old_.contains(node) ? kLowestLevel : kFeatureLevel;
  options.founding.max_feature_level = max_feature_level_;
  options.founding.terms = terms_;
  options.founding.binding = {topology_.cluster_id, topology_.members.front().card.uuid};
  options.founding.topology = topology_;
  options.founding.incarnation = {.counter = 2, .nonce = 1};
  for (const auto& member : topology_.members) {
    if (member.id == node) continue;
    options.founding.peers.push_back({member.card.name, member.card.peer_address});
  }
  options.limits = options_.limits;
  if (!options_.reads_optimistically) options.optimistic_read_tries = 0;
  options.recent_event_bytes = options_.recent_event_bytes;
  return options;
}

Incarnation World::IncarnationOf(NodeId node) const {
  const Machine& machine = machines_.at(node);
  return {.counter = 1 + machine.incarnations, .nonce = machine.starts};
}

void World::Start(NodeId node) {
  Machine& machine = machines_[node];
  ++machine.incarnations;
  ++machine.starts;
  machine.state = std::make_unique<partition::StateMachines>(*machine.store);
  machine.worker = std::make_unique<driver::DiskWorker>(*machine.state, *machine.log);
  machine.scan_snapshots = std::make_unique<partition::ScanSnapshots>(*machine.store, *machine.log);
  Node::Options options = OptionsOf(node);
  options.founding.incarnation = IncarnationOf(node);
  Recovery recovery = Recover(*machine.log, {machine.state.get(), 1},
                              topology::EncodeTopology(topology_), machine.kept_outvoted)
                          .value();
  options.recovered = std::move(recovery.replicas);
  options.tombstones = std::move(recovery.tombstones);
  options.outvoted = std::move(recovery.outvoted);
  options.recent_changes = {machine.state->changes()};
  options.was_damaged = machine.was_damaged;
  if (machine.kept_incarnations) {
    options.incarnations =
        topology::IncarnationTable::Decode(*machine.kept_incarnations, topology_.cluster_id)
            .value();
  }
  machine.node = std::make_unique<Node>(std::move(options), now_);
  machine.node->SetRestartObstacle("");
  machine.node->OnDisk(0, {}, {.log_budget = options_.log_budget}, now_);
  TellWallClock(machine);
  Settle();
}

void World::TellWallClock(Machine& machine) const {
  constexpr UnixMillis kFirstInstant = 1'800'000'000'000;
  machine.node->OnWallClock(
      kFirstInstant + Milliseconds(now_.time_since_epoch() + machine.clock_ahead), now_);
}

void World::Stop(NodeId node) {
  Machine& machine = machines_.at(node);
  machine.node.reset();
  for (const NodeId other : nodes()) Break(node, other);
  frozen_.erase(node);
  frozen_frames_.erase(node);
  machine.Crash();
}

void World::Kill(NodeId node) {
  Stop(node);
  for (auto& [id, machine] : machines_) {
    if (machine.node && !frozen_.contains(id)) machine.node->OnRefused(node, now_);
  }
  Settle();
}

void World::Restart(NodeId node) {
  if (IsRunning(node)) Stop(node);
  Start(node);
  for (const NodeId other : nodes()) {
    if (other != node && IsRunning(other)) Link(node, other);
  }
}

void World::Thaw(NodeId node) {
  frozen_.erase(node);
  Append(frames_, frozen_frames_[node]);
  frozen_frames_.erase(node);
  Settle();
}

CallId World::Call(NodeId node, Operation operation, std::optional<Duration> budget) {
  KVD_CHECK(IsRunning(node), "only a running node is called");
  const CallId call{++last_call_};
  machines_.at(node).node->OnCall(call, std::move(operation), budget, now_);
  Settle();
  return call;
}

CallId World::Get(NodeId node, const std::string& key, bool omit_value) {
  return Call(node, node::Get{.key = key, .omit_value = omit_value});
}

CallId World::Put(NodeId node, const std::string& key, const std::string& value,
                  std::optional<Duration> budget) {
  return Call(node, node::Command{.mutation = partition::Put{.key = key, .value = value}}, budget);
}

CallId World::Delete(NodeId node, const std::string& key) {
  return Call(node, node::Command{.mutation = partition::Delete{.key = key}});
}

CallId World::Increment(NodeId node, const std::string& key, int64_t by,
                        std::optional<Duration> budget) {
  return Call(node, node::Command{.mutation = partition::Increment{.key = key, .by = by}}, budget);
}

const Answer* World::AnswerTo(CallId call) const {
  const auto it = answers_.find(call);
  return it != answers_.end() ? &it->second : nullptr;
}

const Result& World::ResultOf(CallId call) const {
  const Answer* answer = AnswerTo(call);
  KVD_CHECK(answer != nullptr, "the call is answered");
  return answer->result;
}

Version World::VersionOf(CallId call) const {
  const auto* written = std::get_if<Written>(&ResultOf(call));
  KVD_CHECK(written != nullptr, OutcomeOf(call));
  return written->version;
}

const Refusal& World::RefusalOf(CallId call) const {
  const auto* refusal = std::get_if<Refusal>(&ResultOf(call));
  KVD_CHECK(refusal != nullptr, OutcomeOf(call));
  return *refusal;
}

Duration World::Await(CallId call, Duration most) {
  return PassUntil([this, call] { return AnswerTo(call) != nullptr; }, most);
}

Duration World::PassUntil(const std::function<bool()>& holds, Duration most) {
  constexpr Duration kStep = std::chrono::milliseconds(5);
  const Instant begin = now_;
  while (!holds()) {
    KVD_CHECK(now_ - begin < most, "what is waited for happens in time");
    Pass(kStep);
  }
  return now_ - begin;
}

PartitionId World::PartitionOfKey(const std::string& key) const {
  return topology_.key_placement().PartitionOf(key);
}

std::string World::KeyOf(NodeId node, int n) const {
  for (int i = 0;; ++i) {
    std::string key = "key" + std::to_string(i);
    if (topology_.PreferredOwner(PartitionOfKey(key)).node == node && n-- == 0) return key;
  }
}

std::string World::KeyIn(PartitionId partition, int n) const {
  for (int i = 0;; ++i) {
    std::string key = "key" + std::to_string(i);
    if (PartitionOfKey(key) == partition && n-- == 0) return key;
  }
}

std::optional<NodeId> World::ServerOf(PartitionId partition) const {
  std::optional<NodeId> server;
  Term highest = 0;
  for (const auto& [id, machine] : machines_) {
    if (!machine.node || machine.node->replicas() == nullptr) continue;
    const raft::Replica* replica = machine.node->replicas()->Find(partition);
    if (replica == nullptr || !replica->IsServing() || replica->term() <= highest) continue;
    highest = replica->term();
    server = id;
  }
  return server;
}

uint32_t World::CountServedBy(NodeId node) const {
  uint32_t count = 0;
  for (uint32_t p = 0; p < topology_.partitions(); ++p) {
    count += ServerOf(PartitionId{p}) == node ? 1 : 0;
  }
  return count;
}

bool World::IsServedAsDesired() const {
  for (uint32_t p = 0; p < topology_.partitions(); ++p) {
    const PartitionId partition{p};
    if (ServerOf(partition) != topology_.PreferredOwner(partition).node) return false;
  }
  return true;
}

std::string World::WhyNotReady(NodeId node) {
  for (const Check& check : CheckReadiness(at(node).ViewCluster(now_))) {
    if (!check.wrong.empty()) return std::string(check.name) + ": " + check.wrong;
  }
  return "";
}

uint64_t World::DigestOf(NodeId node, PartitionId partition) const {
  return machines_.at(node).state->Digest(partition).value();
}

void World::Link(NodeId a, NodeId b) {
  links_.insert({a, b});
  links_.insert({b, a});
  machines_.at(a).node->OnLinkUp(b, now_);
  machines_.at(b).node->OnLinkUp(a, now_);
  Settle();
}

void World::Break(NodeId a, NodeId b) {
  if (links_.erase({a, b}) == 0) return;
  links_.erase({b, a});
  const auto is_on_it = [&](const Sent& sent) {
    return (sent.from == a && sent.to == b) || (sent.from == b && sent.to == a);
  };
  for (auto& [to, frames] : frozen_frames_) std::erase_if(frames, is_on_it);
  if (IsRunning(a)) machines_.at(a).node->OnLinkDown(b, now_);
  if (IsRunning(b)) machines_.at(b).node->OnLinkDown(a, now_);
  Settle();
}

void World::Cut(NodeId a, NodeId b) {
  cuts_.insert({a, b});
  cuts_.insert({b, a});
}

void World::Isolate(NodeId node) {
  for (const NodeId other : nodes()) Cut(node, other);
}

void World::ReleaseNetwork() {
  network_held_ = false;
  Append(frames_, held_frames_);
  held_frames_.clear();
  Settle();
}

topology::Envelope World::EnvelopeOf(NodeId from, NodeId to) const {
  return {.cluster_id = topology_.cluster_id,
          .from = topology_.Find(from)->card.uuid,
          .from_incarnation = IncarnationOf(from),
          .to = topology_.Find(to)->card.uuid,
          .epoch = topology_.epoch};
}

void World::Deliver(NodeId from, NodeId to, Frame frame) {
  frame.envelope = EnvelopeOf(from, to);
  machines_.at(to).node->OnFrame(from, std::move(frame), now_);
  Settle();
}

void World::HoldDisk(NodeId node) {
  machines_.at(node).log_held = true;
  machines_.at(node).applier_held = true;
}

void World::ReleaseDisk(NodeId node) {
  machines_.at(node).log_held = false;
  machines_.at(node).applier_held = false;
  Settle();
}

void World::ReleaseLog(NodeId node) {
  machines_.at(node).log_held = false;
  Settle();
}

void World::ReleaseApplier(NodeId node) {
  machines_.at(node).applier_held = false;
  Settle();
}

void World::SetHeadroom(NodeId node, const Headroom& headroom) {
  machines_.at(node).node->OnDisk(1000, {}, headroom, now_);
  Settle();
}

void World::Flush(NodeId node) {
  Machine& machine = machines_.at(node);
  KVD_CHECK(machine.state->FlushData().ok(), "the store is flushed");
  const std::vector<Flushed> flushed = machine.worker->FindFlushed().value();
  for (const Flushed& one : flushed) machine.node->OnFlushed(one, now_);
  Settle();
}

void World::Settle() {
  bool moved = true;
  while (moved) {
    moved = false;
    for (auto& [id, machine] : machines_) {
      if (!machine.node || frozen_.contains(id)) continue;
      moved = machine.Work(now_) || moved;
      Collect(id, machine);
    }
    moved = WorkNetwork() || moved;
  }
}

void World::Collect(NodeId id, Machine& machine) {
  for (auto& [call, answer] : std::exchange(machine.answers, {})) {
    KVD_CHECK(answers_.emplace(call, std::move(answer)).second, "a call is answered once");
  }
  for (auto& [to, frame] : std::exchange(machine.frames, {})) {
    Sent sent{id, to, std::move(frame)};
    if (distance_ > Duration::zero()) {
      underway_.emplace_back(now_ + distance_, std::move(sent));
    } else {
      (network_held_ ? held_frames_ : frames_).push_back(std::move(sent));
    }
  }
}

bool World::WorkNetwork() {
  bool moved = false;
  for (Sent& sent : std::exchange(frames_, {})) {
    const std::pair way{sent.from, sent.to};
    if (!links_.contains(way) || cuts_.contains(way) || !IsRunning(sent.to)) continue;
    if (filter_ && !filter_(sent)) continue;
    if (frozen_.contains(sent.to)) {
      frozen_frames_[sent.to].push_back(std::move(sent));
      continue;
    }
    machines_.at(sent.to).node->OnFrame(sent.from, std::move(sent.frame), now_);
    moved = true;
  }
  return moved;
}

void World::Pass(Duration duration) {
  constexpr Duration kStep = std::chrono::milliseconds(5);
  const Instant until = now_ + duration;
  while (now_ < until) {
    now_ = std::min(now_ + kStep, until);
    for (; !underway_.empty() && underway_.front().first <= now_; underway_.pop_front()) {
      frames_.push_back(std::move(underway_.front().second));
    }
    for (auto& [id, machine] : machines_) {
      if (!machine.node || frozen_.contains(id)) continue;
      TellWallClock(machine);
      machine.node->Advance(now_);
    }
    Settle();
  }
}

}  // namespace kvd::node
