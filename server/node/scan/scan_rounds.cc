#include "server/node/scan/scan_rounds.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace kvd::node {

bool ScanRounds::MayServe(const Scan& scan) const {
  return !scan.partition && !scan.stale && scan.query.is_of_latest() &&
         context_.now >= paused_until_ && stalls_.ReportedCause(context_.now).empty();
}

uint64_t ScanRounds::NewNumber() {
  return std::exchange(next_number_, next_number_ + context_.shard.count);
}

bool ScanRounds::Offer(const ScanOrder& order) {
  if (!MayServe(order.scan)) return false;
  ScanQuery query = order.scan.query;
  query.only_if_quick = query.limit > partition::kLookupsPerSeek * context_.topology->partitions();
  if (query.only_if_quick && long_skips_ > 0) {
    --long_skips_;
    return false;
  }
  partition::PageBuilder found(query);
  waiting_.push_back(NewNumber());
  pages_.emplace(waiting_.back(), Page{order.ticket, std::move(query), order.deadline,
                                       order.deadline, std::move(found)});
  Page& page = pages_.at(waiting_.back());
  page.wants_proof = order.scan.wants_proof;
  page.wants_bounds = order.scan.wants_bounds;
  first_due_ = std::min(first_due_, order.deadline);
  return true;
}

// Pages gather until they outnumber those that are being read, which makes rounds cheap.
bool ScanRounds::MayBegin() const {
  return 2 * waiting_.size() > pages_.size() && asking_.empty();
}

void ScanRounds::Settle() {
  for (ForwardReply& reply : reader_.TakeOwnReplies()) OnOwnReply(std::move(reply));
  if (first_due_ <= context_.now) GiveBackDue(context_.now);
  if (MayBegin()) BeginRound();
  for (Confirmation& confirmed : confirmer_.Settle()) {
    if (confirmed.number == confirmation_) {
      ReadHere(std::exchange(asking_, {}), std::move(confirmed));
    } else {
      reader_.OnConfirmed(std::move(confirmed));
    }
  }
}

void ScanRounds::BeginRound() {
  asking_.swap(waiting_);
  const auto wants_proof = [this](uint64_t number) {
    const auto page = pages_.find(number);
    return page != pages_.end() && page->second.wants_proof;
  };
  asking_bounds_.clear();
  if (std::ranges::any_of(asking_, wants_proof)) {
    asking_bounds_ = bounds_.OfAll(context_.topology->partitions());
  }
  confirmation_ = confirmer_.ConfirmAll();
}

void ScanRounds::ReadHere(std::vector<uint64_t> pages, Confirmation confirmed) {
  if (confirmed.has_failed) return Fail(pages);
  std::erase_if(pages, [this](uint64_t page) { return !pages_.contains(page); });
  if (pages.empty()) return;
  std::vector<NodeId> fit = peers_->ids();
  std::erase_if(fit, [this](NodeId peer) { return !peers_->MayLead(peer); });
  if (!asking_bounds_.empty() && !confirmed.elsewhere.empty()) {
    const auto elsewhere = std::make_shared<const std::vector<Commit>>(confirmed.elsewhere);
    for (const uint64_t page : pages) pages_.at(page).elsewhere = elsewhere;
  }
  auto peers = ChooseReaders(context_, fit, std::move(confirmed.elsewhere));
  if (!peers) return Fail(pages);

  std::vector<NodeId> readers = {context_.self};
  for (const auto& [peer, its_commits] : *peers) readers.push_back(peer);
  for (const uint64_t number : pages) {
    Page& page = pages_.at(number);
    page.awaited = readers;
    if (page.wants_bounds) page.bounds = asking_bounds_;
  }
  Round round{pages, pages.size(), context_.topology->partitions(), *std::move(peers),
              std::exchange(asking_bounds_, {})};
  ScanBatch own = BatchOf(round, std::move(confirmed.here));
  if (round.peers.empty()) {
    // These pages are merged with no others, so a count need not list its keys.
    for (ScanBatch::Page& page : own.pages) page.query.want = pages_.at(page.id).query.want;
  }
  reader_.ReadOwn(std::move(own), std::move(confirmed.times));
  reading_.emplace(pages.back(), std::move(round));
}

void ScanRounds::OnOwnReply(ForwardReply reply) {
  const auto round = reading_.lower_bound(reply.id);
  Merge(context_.self, std::move(reply));
  if (--round->second.unread == 0) AskPeers(std::move(reading_.extract(round).mapped()));
}

void ScanRounds::AskPeers(Round round) {
  std::erase_if(round.pages, [this](uint64_t page) { return !pages_.contains(page); });
  if (round.pages.empty()) return;
  const Instant timeout_at = context_.now + kReadTimeout + 2 * replicas_->longest_round_trip();
  for (const uint64_t number : round.pages) {
    Page& page = pages_.at(number);
    page.query.range = page.query.range.Before(page.found.next(), page.query.direction);
    page.give_up_at = std::min(context_.now + (page.deadline - context_.now) / 2, timeout_at);
    page.waits_for_timeout = page.give_up_at == timeout_at;
    first_due_ = std::min(first_due_, page.give_up_at);
  }
  for (auto& [peer, commits] : round.peers) {
    outbox_.FrameTo(peer).scan_batches.push_back(BatchOf(round, std::move(commits)));
  }
}

ScanBatch ScanRounds::BatchOf(const Round& round, std::vector<Commit> commits) const {
  ScanBatch batch{std::move(commits)};
  batch.pages.reserve(round.pages.size());
  for (const uint64_t number : round.pages) {
    const Page& page = pages_.at(number);
    batch.pages.push_back({number, ShareOfQuery(page.query, batch.commits.size(), round.partitions),
                           std::max(page.give_up_at - context_.now, Duration::zero())});
  }
  if (round.bounds.empty()) return batch;
  batch.bounds.reserve(batch.commits.size());
  for (const Commit& one : batch.commits) batch.bounds.push_back(round.bounds[one.partition.value]);
  return batch;
}

void ScanRounds::OnReply(NodeId peer, ForwardReply reply) {
  const auto page = pages_.find(reply.id);
  if (page == pages_.end()) return;
  const auto* read = std::get_if<ScanPage>(&reply.result);
  if (read != nullptr && !IsPageOf({page->second.query}, *read)) return Fail({reply.id});
  Merge(peer, std::move(reply));
}

void ScanRounds::Merge(NodeId reader, ForwardReply reply) {
  const auto found = pages_.find(reply.id);
  if (found == pages_.end() || std::erase(found->second.awaited, reader) == 0) return;
  const bool is_given_back = std::holds_alternative<Absent>(reply.result);
  if (std::exchange(found->second.query.only_if_quick, false)) {
    constexpr uint32_t kMaxLongSkips = 16;
    long_skips_ = is_given_back ? std::min(long_misses_, kMaxLongSkips) : 0;
    long_misses_ = is_given_back ? long_skips_ + 1 : 0;
  }
  if (is_given_back) return Finish(reply.id, Absent{});
  auto* read = std::get_if<ScanPage>(&reply.result);
  if (read == nullptr) return Fail({reply.id}, reader == context_.self ? kPause : BackOff());
  Page& page = found->second;
  page.is_atomic = page.is_atomic && read->is_atomic;
  page.found.Merge(std::move(*read));
  if (!page.awaited.empty()) return;
  if (page.elsewhere) bounds_.Learn(*page.elsewhere);
  ScanPage whole = std::move(page.found).Build();
  whole.is_atomic = page.is_atomic;
  whole.bounds = std::move(page.bounds);
  Finish(reply.id, std::move(whole));
}

void ScanRounds::Finish(uint64_t page, Result result) {
  const auto ended = pages_.extract(page);
  if (ended) results_.push_back({ended.mapped().scan, std::move(result)});
}

Duration ScanRounds::BackOff() {
  if (context_.now < paused_until_) return backoff_;
  const bool is_again = context_.now < paused_until_ + 4 * kReadTimeout;
  return backoff_ = is_again ? std::min(2 * backoff_, kMaxPause) : kPause;
}

void ScanRounds::Fail(const std::vector<uint64_t>& pages, Duration pause) {
  paused_until_ =
      std::max(paused_until_, context_.now + pause + 10 * replicas_->longest_round_trip());
  for (const uint64_t page : pages) Finish(page, Absent{});
  for (const uint64_t page : std::exchange(waiting_, {})) Finish(page, Absent{});
}

void ScanRounds::GiveBackDue(Instant now) {
  first_due_ = Instant::max();
  std::vector<uint64_t> due;
  bool is_peer_late = false;
  for (const auto& [number, page] : pages_) {
    if (page.give_up_at > now) {
      first_due_ = std::min(first_due_, page.give_up_at);
    } else {
      due.push_back(number);
      is_peer_late = is_peer_late || page.waits_for_timeout;
    }
  }
  if (is_peer_late) return Fail(due, BackOff());
  for (const uint64_t page : due) {
    std::erase(waiting_, page);
    Finish(page, Absent{});
  }
}

}  // namespace kvd::node
