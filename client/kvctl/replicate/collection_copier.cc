#include "client/kvctl/replicate/collection_copier.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "client/partition_reader.h"

namespace kvd::kvctl {
namespace {

constexpr size_t kMostRememberedKeys = 100'000;

// A draft takes at most this many differences, in case the key changes faster than they are copied.
constexpr int kMostCatchUps = 8;

constexpr uint64_t kPartsOfLongCollection = 500;
constexpr Duration kUpdateOthersEvery = std::chrono::milliseconds(500);

// A node drops the snapshot from which the draft is filled after a minute without a page.
constexpr Duration kLongestUpdateOfOthers = std::chrono::seconds(20);

// No cluster stops and returns from snapshots within this time.
constexpr Duration kConfirmationLasts = std::chrono::milliseconds(500);

}  // namespace

Result<> CollectionCopier::Copy(const KeyChanges& changes) {
  for (const auto& [key, change] : changes) {
    if (!change.has_parts) equal_at_.erase(key);
  }
  std::vector<WholeKeyReader::Request> requests;
  for (const auto& [key, change] : changes) {
    if (!change.has_parts) continue;
    const auto known = equal_at_.find(key);
    requests.emplace_back(key, known == equal_at_.end() ? 0 : known->second.source);
    if (requests.size() < WholeKeyReader::kKeysAtOnce) continue;
    KVD_RETURN_IF_ERROR(CopyTogether(std::exchange(requests, {})));
  }
  return CopyTogether(requests);
}

// Copies the keys that fit one page side by side, and then the others one by one.
Result<> CollectionCopier::CopyTogether(const std::vector<WholeKeyReader::Request>& requests) {
  source_.Prefetch(requests);
  std::vector<Transfer> transfers;
  std::vector<std::string> left;
  for (const WholeKeyReader::Request& request : requests) {
    if (source_.HasAllOf(request)) {
      KVD_RETURN_IF_ERROR(Fill(transfers.emplace_back(Begin(request.first))));
    } else {
      left.push_back(request.first);
    }
  }
  if (transfers.size() > 1) KVD_RETURN_IF_ERROR(SendAll(transfers));
  for (Transfer& transfer : transfers) {
    if (!transfer.is_void) KVD_RETURN_IF_ERROR(Commit(transfer));
    if (transfer.is_void) left.push_back(transfer.key);
  }
  for (const std::string& key : left) {
    for (bool is_done = false; !is_done;) {
      KVD_ASSIGN_OR_RETURN(is_done, TryCopy(key));
    }
  }
  return Ok();
}

Result<> CollectionCopier::SendAll(std::vector<Transfer>& transfers) {
  for (Transfer& transfer : transfers) KVD_RETURN_IF_ERROR(Save(transfer));
  if (!transfers.front().is_fetched) KVD_RETURN_IF_ERROR(ConfirmSource());
  KVD_RETURN_IF_ERROR(claim_.AwaitTurn());
  for (Transfer& transfer : transfers) {
    if (transfer.is_void || transfer.root.parts == 0) continue;
    transfer.sent =
        std::async(std::launch::async, Send, std::ref(transfer), monitor_.CallTimeout());
  }
  return Ok();
}

// A difference displaces only what this copy has written.
Result<> CollectionCopier::Save(Transfer& transfer) {
  if (transfer.is_void || transfer.is_difference || transfer.root.parts == 0) return Ok();
  KVD_ASSIGN_OR_RETURN(const auto conditions,
                       recorder_.Save({{transfer.key, KeyContent::Of(transfer.root)}}));
  transfer.if_version = conditions.front();
  return Ok();
}

client::Result<client::PutAnswer> CollectionCopier::Send(Transfer& transfer, Duration timeout) {
  const client::KeyRoot& root = transfer.root;
  client::WriteOptions options{.timeout = timeout, .if_version = transfer.if_version};
  if (root.expires_at != 0) options.expiry = client::Expiry::At(root.expires_at);
  if (!transfer.is_difference) return transfer.writer.Replace(root.value, options);
  options.if_version = transfer.base.target;
  return transfer.writer.Update(root.value, options);
}

Result<bool> CollectionCopier::Fetch(const std::map<std::string, Version>& changed,
                                     const std::string& snapshot, PageSink sink) {
  bool is_snapshot_lost = false;
  WholeKeyReader reader = monitor_.ReaderOf(monitor_.source(), [&](const client::Error& error) {
    return is_snapshot_lost = client::IsSnapshotLost(error);
  });
  reader.UseSnapshot(snapshot);
  for (auto next = changed.begin(); next != changed.end();) {
    std::vector<WholeKeyReader::Request> requests;
    for (; next != changed.end() && requests.size() < WholeKeyReader::kKeysAtOnce; ++next) {
      requests.emplace_back(next->first, BaseFor(next->first, next->second));
    }
    reader.Prefetch(requests);
    for (const WholeKeyReader::Request& request : requests) {
      const Result<> read = FetchOne(reader, request, monitor_.target().session.cluster(), sink);
      if (is_snapshot_lost) return false;
      if (!read.ok()) return read.status();
    }
  }
  // A snapshot does not outlive its nodes, so it is of the same history as its update.
  if (snapshot.empty() && !changed.empty()) KVD_RETURN_IF_ERROR(watch_.Confirm());
  return true;
}

// A repair may have compared a later version than the update has.
Version CollectionCopier::BaseFor(const std::string& key, Version wanted) const {
  const auto known = equal_at_.find(key);
  return known != equal_at_.end() && known->second.source <= wanted ? known->second.source : 0;
}

// A difference is of use only if it fits one write. Otherwise all parts follow.
Result<> CollectionCopier::FetchOne(WholeKeyReader& reader, const WholeKeyReader::Request& request,
                                    const client::Client& target, PageSink sink) {
  const std::string& key = request.first;
  client::PartsWriter difference(target, key);  // It only measures, and never writes.
  bool fits = true;
  const auto take = [&](const client::PartsPage& page) -> Result<bool> {
    if (page.is_first) difference = {target, key};
    if (page.is_difference) {
      for (const Part& part : page.parts) difference.Add(part);
    }
    fits = !page.is_difference || difference.CanUpdate(page.root.value);
    if (fits) KVD_RETURN_IF_ERROR(sink({key, page}));
    return fits;
  };
  Result<client::KeyRoot> root = reader.Read(key, request.second, take);
  if (root.ok() && !fits) root = reader.Read(key, /*since=*/0, take);
  return root.ok() ? Ok() : root.status();
}

Result<> CollectionCopier::WriteFetched(CollectionPage& fetched) {
  client::PartsPage& page = fetched.page;
  if (page.is_first) KVD_RETURN_IF_ERROR(BeginFetched(fetched));
  Transfer& transfer = fetched_.back();
  if (!transfer.is_void) {
    const Result<bool> taken = Take(page, transfer);
    if (!taken.ok()) return taken.status();
  }
  if (!page.is_last) return monitor_.Tick();
  transfer.root = std::move(page.root);
  // Short collections are written side by side. A draft must not wait, or it could lapse.
  const bool is_due = transfer.writer.has_draft() || fetched_.size() >= WholeKeyReader::kKeysAtOnce;
  return is_due ? CommitFetched() : Ok();
}

// After a crash, the target has either the base of a difference or its result. Writing the
// difference is right in both cases.
Result<> CollectionCopier::BeginFetched(const CollectionPage& first) {
  if (fetched_.empty() || fetched_.back().key != first.key) fetched_.push_back(Begin(first.key));
  Transfer& transfer = fetched_.back();
  Restart(first.page, transfer);
  transfer.is_fetched = true;
  if (transfer.is_difference && transfer.base.target == 0) {
    CopySide& target = monitor_.target();
    const auto ask = [&] {
      return target.session.cluster().Exists(first.key, {.timeout = monitor_.CallTimeout()});
    };
    KVD_ASSIGN_OR_RETURN(const auto found, monitor_.RetrierOf(target).Run(ask));
    transfer.base.target = found.version.value_or(0);
    unchecked_.push_back(first.key);
  }
  transfer.is_void = transfer.is_difference && transfer.base.target == 0;
  return Ok();
}

Result<> CollectionCopier::CommitFetched() {
  std::vector<Transfer> transfers = std::exchange(fetched_, {});
  if (transfers.size() > 1) KVD_RETURN_IF_ERROR(SendAll(transfers));
  for (Transfer& transfer : transfers) {
    if (!transfer.is_void) KVD_RETURN_IF_ERROR(Commit(transfer));
    has_void_fetched_ |= transfer.is_void;
  }
  return Ok();
}

Result<bool> CollectionCopier::FinishFetched() {
  KVD_RETURN_IF_ERROR(CommitFetched());
  return !std::exchange(has_void_fetched_, false);
}

Result<bool> CollectionCopier::IsEqual(const EntryPair& pair) {
  const std::string& key = pair.key();
  if (const auto known = equal_at_.find(key); known != equal_at_.end()) {
    return known->second.source == pair.source->version &&
           known->second.target == pair.target->version;
  }
  KVD_ASSIGN_OR_RETURN(const auto in_source, source_.ReadHashed(key));
  KVD_ASSIGN_OR_RETURN(const auto in_target, monitor_.ReaderOf(monitor_.target()).ReadHashed(key));
  if (!PairOf(in_source, in_target).is_equal()) return false;
  if (in_source && in_target) Remember(key, {in_source->version, in_target->version});
  return true;
}

// A target that went back in time may have attached a draft that had lost some of its parts.
void CollectionCopier::OnCheckpoint(bool is_confirmed) {
  for (const std::string& key : std::exchange(unchecked_, {})) {
    if (!is_confirmed) equal_at_.erase(key);
  }
}

template <typename Answer, typename Write>
Result<std::optional<Answer>> CollectionCopier::Persist(const std::string& key,
                                                        const Write& write) {
  std::optional<Answer> written;
  KVD_RETURN_IF_ERROR(monitor_.RetrierOf(monitor_.target()).Await([&](Duration) -> PollResult {
    if (const Result<> turn = claim_.AwaitTurn(); !turn.ok())
      return PollResult::Fail(turn.status());
    const client::Result<Answer> answer = write();
    if (answer.ok()) written = *answer;
    if (answer.ok() || client::IsDraftLost(answer.error())) return PollResult::Done();
    return WithKeyAndAdvice(answer.error(), key);
  }));
  if (written) monitor_.target().outage.OnAnswer();
  return written;
}

// Forgets the key's versions, until a commit gives it new ones.
CollectionCopier::Transfer CollectionCopier::Begin(const std::string& key) {
  const auto known = equal_at_.extract(key);
  return {.key = key,
          .base = known ? known.mapped() : Versions{},
          .writer = {monitor_.target().session.cluster(), key}};
}

Result<bool> CollectionCopier::TryCopy(const std::string& key) {
  Transfer transfer = Begin(key);
  KVD_RETURN_IF_ERROR(Fill(transfer));
  if (!transfer.is_void && transfer.writer.has_draft()) KVD_RETURN_IF_ERROR(CatchUp(transfer));
  if (!transfer.is_void) KVD_RETURN_IF_ERROR(Commit(transfer));
  return !transfer.is_void;
}

// Takes at most half of the time.
Result<> CollectionCopier::UpdateOthersIfDue() {
  if (since_others_updated_.Elapsed() < std::max(kUpdateOthersEvery, others_took_)) return Ok();
  const Stopwatch round;
  // This also keeps short the confirmation before the commit, which follows all events up to then.
  KVD_RETURN_IF_ERROR(ConfirmSource());
  std::vector<std::string> keys;
  for (const auto& [key, known] : equal_at_) {
    if (known.parts >= kPartsOfLongCollection) keys.push_back(key);
  }
  for (const std::string& key : keys) {
    if (round.Elapsed() < kLongestUpdateOfOthers) KVD_RETURN_IF_ERROR(TryUpdate(key));
  }
  others_took_ = round.Elapsed();
  since_others_updated_ = {};
  return Ok();
}

// Applies the key's difference if that fits a write. Otherwise the key's event will copy it.
Result<> CollectionCopier::TryUpdate(const std::string& key) {
  Transfer transfer = Begin(key);
  const auto take = [&](client::PartsPage& page) {
    if (page.is_first) Restart(page, transfer);
    for (Part& part : page.parts) transfer.writer.Add(std::move(part));
    transfer.is_void = !page.is_difference || !transfer.writer.CanUpdate(page.root.value);
    return !transfer.is_void;
  };
  KVD_ASSIGN_OR_RETURN(transfer.root, source_.Read(key, transfer.base.source, take));
  if (transfer.is_void) return Ok();
  if (transfer.root.version != transfer.base.source) return Commit(transfer);
  Remember(key, transfer.base);
  return Ok();
}

void CollectionCopier::Restart(const client::PartsPage& first, Transfer& transfer) {
  transfer.writer = {monitor_.target().session.cluster(), transfer.key};
  transfer.is_difference = first.is_difference;
}

Result<> CollectionCopier::Fill(Transfer& transfer) {
  const auto take = [&](client::PartsPage& page) {
    if (page.is_first) Restart(page, transfer);
    return Take(page, transfer);
  };
  KVD_ASSIGN_OR_RETURN(transfer.root, source_.Read(transfer.key, transfer.base.source, take));
  return Ok();
}

// Adds to the draft what has changed while it was filled, so that the next difference fits a write.
Result<> CollectionCopier::CatchUp(Transfer& transfer) {
  for (int round = 0; round < kMostCatchUps; ++round) {
    uint64_t pages = 0;
    const auto take = [&](client::PartsPage& page) -> Result<bool> {
      transfer.is_void = page.is_first && pages > 0;  // The draft has half of a lost difference.
      if (transfer.is_void || !page.is_difference) return false;
      ++pages;
      return Take(page, transfer);
    };
    KVD_ASSIGN_OR_RETURN(client::KeyRoot root,
                         source_.Read(transfer.key, transfer.root.version, take));
    if (pages > 0) transfer.root = std::move(root);
    if (pages <= 1 || transfer.is_void) break;
  }
  return Ok();
}

// Returns whether to read on.
Result<bool> CollectionCopier::Take(client::PartsPage& page, Transfer& transfer) {
  for (Part& part : page.parts) transfer.writer.Add(std::move(part));
  if (transfer.is_difference) {
    transfer.is_void = !transfer.writer.CanUpdate(page.root.value);
  } else if (transfer.writer.is_full()) {
    const auto spill = [&] { return transfer.writer.Spill({monitor_.CallTimeout()}); };
    KVD_ASSIGN_OR_RETURN(const auto spilled, Persist<uint64_t>(transfer.key, spill));
    transfer.is_void = !spilled;
    if (!transfer.is_fetched) KVD_RETURN_IF_ERROR(UpdateOthersIfDue());
  }
  return !transfer.is_void;
}

// The source may have gone back in time since the event, and the target then has the better data.
Result<> CollectionCopier::ConfirmSource() {
  if (since_confirmed_ && since_confirmed_->Elapsed() < kConfirmationLasts) return Ok();
  KVD_RETURN_IF_ERROR(watch_.Confirm());
  since_confirmed_.emplace();
  return Ok();
}

Result<> CollectionCopier::Commit(Transfer& transfer) {
  if (!transfer.sent.valid()) KVD_RETURN_IF_ERROR(Save(transfer));
  if (!transfer.is_fetched) KVD_RETURN_IF_ERROR(ConfirmSource());
  const client::KeyRoot& root = transfer.root;
  if (root.parts == 0) {
    const KeyChange change =
        root.version == 0 ? KeyChange{} : KeyChange{root.value, root.expires_at};
    return writer_.Write({{transfer.key, change}});
  }
  const auto write = [&] {
    return transfer.sent.valid() ? transfer.sent.get() : Send(transfer, monitor_.CallTimeout());
  };
  KVD_ASSIGN_OR_RETURN(const auto answer, Persist<client::PutAnswer>(transfer.key, write));
  if (answer) recorder_.OnAnswer(transfer.key, *answer);
  transfer.is_void = !answer || !answer->written();
  if (transfer.is_void) return Ok();
  monitor_.CountWrite(/*is_deletion=*/false);
  Remember(transfer.key, {root.version, answer->version, root.parts});
  if (transfer.writer.has_draft()) unchecked_.push_back(transfer.key);
  return Ok();
}

void CollectionCopier::Remember(const std::string& key, Versions versions) {
  if (equal_at_.size() >= kMostRememberedKeys) equal_at_.clear();
  equal_at_[key] = versions;
}

}  // namespace kvd::kvctl
