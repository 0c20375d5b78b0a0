#include "server/node/scan/batch_reader.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <limits>

#include "common/check.h"
#include "server/node/scan/scan_executor.h"

namespace kvd::node {
namespace {

Refusal ReplicaUnfit() {
  return {.reason = Reason::kNotOwner,
          .message = "a replica is missing, damaged or behind; ask the owners"};
}

}  // namespace

bool BatchReader::IsWellFormed(const ScanBatch& batch) const {
  const std::vector<Commit>& commits = batch.commits;
  const auto is_plain = [&](const ScanBatch::Page& page) {
    const ScanPart part{.query = page.query, .partitions = {commits.back().partition}};
    return page.query.is_of_latest() && !RefuseScan(part, *context_.topology) &&
           page.query.want != ScanWant::kCount;
  };
  const bool has_all_bounds = batch.bounds.empty() || batch.bounds.size() == commits.size();
  return !commits.empty() && has_all_bounds && std::ranges::all_of(batch.pages, is_plain) &&
         std::ranges::adjacent_find(commits, std::greater_equal(), &Commit::partition) ==
             commits.end();
}

void BatchReader::Add(NodeId peer, ScanBatch batch) {
  if (batch.pages.empty()) return;
  if (!IsWellFormed(batch)) return Refuse(peer, batch);
  const uint64_t number = confirmer_.Confirm(batch.commits);
  waiting_.emplace(number, Waiting{peer, std::move(batch), context_.now});
}

void BatchReader::OnConfirmed(Confirmation confirmed) {
  Waiting waiting = std::move(waiting_.at(confirmed.number));
  waiting_.erase(confirmed.number);
  if (confirmed.has_failed || !confirmed.elsewhere.empty()) {
    return Refuse(waiting.asker, waiting.batch);
  }
  waiting.batch.commits = std::move(confirmed.here);
  Read(std::move(waiting), std::move(confirmed.times));
}

void BatchReader::Read(Waiting waiting, Times times) {
  auto [commits, pages, bounds] = std::move(waiting.batch);
  std::vector<partition::ScanSource> sources;
  sources.reserve(commits.size());
  for (const Commit& commit : commits) {
    sources.push_back({commit.partition, commit.index, /*heeds_locks=*/true});
  }
  for (size_t i = 0; i < bounds.size(); ++i) {
    sources[i].bound = bounds_.At(sources[i].partition, bounds[i]);
  }
  const uint64_t first = next_number_;
  Reading reading{waiting.asker, waiting.arrived, commits.size(), pages.size(), std::move(times)};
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
                            ResultOf(std::move(read), reading)});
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

Result BatchReader::ResultOf(StatusOr<partition::ScanRead> read, const Reading& reading) {
  if (!read.ok()) return ReplicaUnfit();
  if (std::exchange(read->page.partitions, {}).size() != reading.partitions) return Absent{};
  records_ += read->records;
  const auto now_of = [&](PartitionId partition) { return NowOf(partition, reading.times); };
  for (const auto& [partition, expires_at] : read->earliest_expiries) {
    if (expires_at <= now_of(partition)) return Absent{};
  }
  SetTimesLeft(context_, now_of, read->page);
  return std::move(read->page);
}

UnixMillis BatchReader::NowOf(PartitionId partition, const Times& times) const {
  if (context_.shard.Holds(partition)) {
    // A replica that has left since the read has no time, so any of its keys may have expired.
    const bool is_gone = replicas_->Get(partition) == nullptr;
    return is_gone ? std::numeric_limits<UnixMillis>::max() : expiry_.NowForReads(partition);
  }
  const auto told = std::ranges::lower_bound(times, partition, {}, &Confirmation::Time::partition);
  KVD_CHECK(told != times.end(), "a partition is confirmed before it is read");
  return told->time + Milliseconds(std::max(context_.now - told->at, Duration::zero()));
}

}  // namespace kvd::node
