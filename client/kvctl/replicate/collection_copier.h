// Copies large collections to the target of `replicate`. Their events have only a root, so it reads
// the key anew. The target always has a collection as it was at one moment in the source.
//
// It remembers which version in the target equals which in the source. It then reads only the
// difference, and applies it in one write on the condition of the target's version. Otherwise, or
// if the difference exceeds a write, it copies all parts through a draft.
//
// While it fills a draft, it keeps the other long collections up to date. Otherwise their
// differences would outgrow a write, and two busy ones would be copied in full by turns for ever.
//
// A standby gets its collections in two steps instead: Fetch() reads them in the state of an
// update, and WriteFetched() writes them later, without the source.
//
// Threading: confined to the main thread. Short collections are read and written side by side, on a
// thread each.
#pragma once

#include <cstdint>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "client/kvctl/bulk/whole_key.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/replicate/copy_claim.h"
#include "client/kvctl/replicate/copy_monitor.h"
#include "client/kvctl/replicate/page_merge.h"
#include "client/kvctl/replicate/source_watch.h"
#include "client/kvctl/replicate/target_writer.h"
#include "client/kvctl/replicate/update_file.h"
#include "client/parts.h"
#include "common/types.h"

namespace kvd::kvctl {

class CollectionCopier {
 public:
  CollectionCopier(CopyMonitor& monitor, UndoRecorder& recorder, CopyClaimKeeper& claim,
                   SourceWatch& watch, TargetWriter& writer)
      : monitor_(monitor), recorder_(recorder), claim_(claim), watch_(watch), writer_(writer) {}

  // Copies the present state of the keys of `changes` that have parts. Waits through outages.
  Result<> Copy(const KeyChanges& changes);

  using PageSink = absl::FunctionRef<Result<>(CollectionPage)>;

  // Gives `sink` the pages that bring the target's keys to their versions in `changed`. They are
  // read from `snapshot`. If that is empty, as below feature level 11, each key is read as it is
  // now. Returns false if the snapshot is lost.
  Result<bool> Fetch(const std::map<std::string, Version>& changed, const std::string& snapshot,
                     PageSink sink);

  // Takes the pages of Fetch() in their order, also if an earlier process has written some of them.
  Result<> WriteFetched(CollectionPage& fetched);

  // Ends the writes of WriteFetched(). Returns false if a key could not be written from its pages,
  // for example because it has expired in the target. The next Fetch() then reads all its parts.
  Result<bool> FinishFetched();

  // Whether a key of MergedPages::undecided is known or found to be equal.
  Result<bool> IsEqual(const EntryPair& pair);

  // `is_confirmed`: the target cannot have lost a write since the last call.
  void OnCheckpoint(bool is_confirmed);

 private:
  struct Versions {
    Version source = 0;
    Version target = 0;
    uint64_t parts = UINT64_MAX;  // How many the key has, at most.
  };

  // A state of the source's key on its way to the target.
  struct Transfer {
    std::string key;
    Versions base;  // Zeros: none is known.
    client::PartsWriter writer;
    client::KeyRoot root{};
    bool is_difference = false;  // `writer` has only the changes since `base`.
    bool is_fetched = false;     // The pages come from Fetch(), so the source is not needed.
    bool is_void = false;        // The key must be copied anew, without a base.
    UndoRecorder::Condition if_version{};  // Of the target's key, unless it is a difference.
    std::future<client::Result<client::PutAnswer>> sent{};  // A first attempt of the commit.
  };

  Result<> CopyTogether(const std::vector<WholeKeyReader::Request>& requests);
  Result<> SendAll(std::vector<Transfer>& transfers);
  Result<> Save(Transfer& transfer);
  static client::Result<client::PutAnswer> Send(Transfer& transfer, Duration timeout);

  [[nodiscard]] Version BaseFor(const std::string& key, Version wanted) const;
  static Result<> FetchOne(WholeKeyReader& reader, const WholeKeyReader::Request& request,
                           const client::Client& target, PageSink sink);
  Result<> BeginFetched(const CollectionPage& first);
  Result<> CommitFetched();

  // Returns false if the transfer was void.
  Result<bool> TryCopy(const std::string& key);
  Result<> UpdateOthersIfDue();
  Result<> TryUpdate(const std::string& key);
  [[nodiscard]] Transfer Begin(const std::string& key);
  void Restart(const client::PartsPage& first, Transfer& transfer);
  Result<> Fill(Transfer& transfer);
  Result<> CatchUp(Transfer& transfer);
  Result<bool> Take(client::PartsPage& page, Transfer& transfer);
  Result<> ConfirmSource();
  Result<> Commit(Transfer& transfer);

  // Repeats `write` until it succeeds. Returns nullopt if its draft is lost.
  template <typename Answer, typename Write>
  Result<std::optional<Answer>> Persist(const std::string& key, const Write& write);

  void Remember(const std::string& key, Versions versions);

  CopyMonitor& monitor_;
  UndoRecorder& recorder_;
  CopyClaimKeeper& claim_;
  SourceWatch& watch_;
  TargetWriter& writer_;
  WholeKeyReader source_ = monitor_.ReaderOf(monitor_.source());
  std::map<std::string, Versions> equal_at_;

  // The keys whose write since the last checkpoint relied on earlier writes that no condition has
  // checked: those of a draft, or those of an earlier process.
  std::vector<std::string> unchecked_;

  std::vector<Transfer> fetched_;  // Those that WriteFetched() has begun and not yet committed.
  bool has_void_fetched_ = false;
  std::optional<Stopwatch> since_confirmed_;
  Stopwatch since_others_updated_;
  Duration others_took_{};
};

}  // namespace kvd::kvctl
