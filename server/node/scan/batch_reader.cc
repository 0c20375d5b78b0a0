#include "server/node/scan/batch_reader.h"

#include <algorithm>
#include <functional>
#include <iterator>

#include "server/node/scan/scan_executor.h"
#include "server/partition/rules.h"

namespace kvd::node {
namespace {

Refusal ReplicaUnfit() {
  return {.reason = Reason::kNotOwner,
          .message = "a replica is missing, damaged or behind; ask the owners"};
}

}  // namespace

bool BatchReader::CanRead(const Commit& commit) const {
  const LocalReplica* replica = replicas_->Get(commit.partition);
  return replica != nullptr && replica->is_sound() &&
         (replica->applied() >= commit.index || replica->Votes());
}

bool BatchReader::IsApplied(const Commit& commit) const {
  const LocalReplica* replica = replicas_->Get(commit.partition);
  return replica != nullptr && replica->applied() >= commit.index;
}

bool BatchReader::IsWellFormed(const ScanBatch& batch) const {
  const std::vector<Commit>& commits = batch.commits;
  const auto is_plain = [&](const ScanBatch::Page& page) {
    const ScanPart part{.query = page.query, .partitions = {commits.back().partition}};
    return !page.query.snapshot && !RefuseScan(part, *context_.topology) &&
           page.query.want != ScanWant::kCount;
  };
  return !commits.empty() && std::ranges::all_of(batch.pages, is_plain) &&
         std::ranges::adjacent_find(commits, std::greater_equal(), &Commit::partition) ==
             commits.end();
}

void BatchReader::Add(NodeId asker, ScanBatch batch) {
  if (batch.pages.empty()) return;
  if (asker != context_.self && !IsWellFormed(batch)) return Refuse(asker, batch);
  Waiting waiting{asker, std::move(batch), context_.now};
  for (Commit& commit : waiting.batch.commits) {
    if (!CanRead(commit)) return Refuse(asker, waiting.batch);
    if (partition::IsBroken(partition::ReadRule::kScanSkipsApplying)) commit.index = 0;
    if (IsApplied(commit)) continue;
    // A follower would learn of the commit, and apply it, only with the next heartbeat.
    replicas_->Change(commit.partition)->raft().OnCommitted(commit.index, commit.term);
    waiting.unapplied.push_back(commit);
  }
  if (!TryRead(waiting)) waiting_.push_back(std::move(waiting));
}

Instant BatchReader::GiveUpAt(const Waiting& waiting) const {
  return waiting.arrived + kMaxLag + replicas_->longest_round_trip();
}

Instant BatchReader::NextWakeAt() const {
  return waiting_.empty() ? Instant::max() : GiveUpAt(waiting_.front());
}

bool BatchReader::HasWork() const {
  return !own_.empty() || std::ranges::any_of(waiting_, [this](const Waiting& waiting) {
    return IsApplied(waiting.unapplied.back()) || GiveUpAt(waiting) <= context_.now;
  });
}

bool BatchReader::IsOwnBatchWaiting() const {
  return std::ranges::count(waiting_, context_.self, &Waiting::asker) > 0;
}

void BatchReader::Settle() {
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    at = TryRead(*at) ? waiting_.erase(at) : std::next(at);
  }
}

// Reads or refuses the batch. Returns false if it still has to wait.
bool BatchReader::TryRead(Waiting& waiting) {
  std::erase_if(waiting.unapplied, [this](const Commit& commit) { return IsApplied(commit); });
  if (waiting.unapplied.empty()) {
    Read(waiting);
    return true;
  }
  if (context_.now < GiveUpAt(waiting)) return false;
  Refuse(waiting.asker, waiting.batch);
  return true;
}

void BatchReader::Read(Waiting& waiting) {
  auto& [commits, pages] = waiting.batch;
  std::vector<partition::ScanSource> sources;
  sources.reserve(commits.size());
  for (const Commit& commit : commits) {
    sources.push_back({commit.partition, commit.index, /*heeds_locks=*/true});
  }
  const uint64_t first = next_number_;
  Reading reading{waiting.asker, waiting.arrived, commits.size(), pages.size()};
  reading.ids.reserve(pages.size());
  for (ScanBatch::Page& page : pages) {
    reading.ids.push_back(page.id);
    effects_.scans.push_back({Ticket{next_number_}, std::move(page.query), sources,
                              waiting.arrived + page.remaining, first});
    next_number_ += context_.shard.count;
  }
  reading_.emplace(first, std::move(reading));
}

std::vector<ForwardReply>& BatchReader::RepliesTo(NodeId asker) {
  return asker == context_.self ? own_ : outbox_.FrameTo(asker).replies;
}

void BatchReader::Refuse(NodeId asker, const ScanBatch& batch) {
  auto& replies = RepliesTo(asker);
  for (const ScanBatch::Page& page : batch.pages) replies.push_back({page.id, ReplicaUnfit()});
}

void BatchReader::OnScanned(Ticket job, StatusOr<partition::ScanRead> read) {
  const auto found = std::prev(reading_.upper_bound(job.value));
  auto& [first, reading] = *found;
  reading.unsent.push_back({reading.ids.at((job.value - first) / context_.shard.count),
                            ResultOf(std::move(read), reading.partitions)});
  reading.unsent_bytes += DataBytesOf(reading.unsent.back().result);
  --reading.unread;
  expiry_.OnServed(reading.arrived);
  const bool may_wait = reading.asker != context_.self && reading.unsent_bytes < kMaxUnsentBytes;
  if (may_wait && reading.unread > 0) return;
  std::ranges::move(reading.unsent, std::back_inserter(RepliesTo(reading.asker)));
  reading.unsent.clear();
  reading.unsent_bytes = 0;
  if (reading.unread == 0) reading_.erase(found);
}

Result BatchReader::ResultOf(StatusOr<partition::ScanRead> read, size_t partitions) {
  if (!read.ok()) return ReplicaUnfit();
  if (std::exchange(read->page.partitions, {}).size() != partitions) return Absent{};
  records_ += read->records;
  for (const auto& [partition, expires_at] : read->earliest_expiries) {
    // A replica that has left since the read has no time.
    const bool is_gone = replicas_->Get(partition) == nullptr;
    if (is_gone || expires_at <= expiry_.NowForReads(partition)) return Absent{};
  }
  SetTimesLeft(context_, expiry_, read->page);
  return std::move(read->page);
}

}  // namespace kvd::node
