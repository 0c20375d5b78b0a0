// What the reader of a watch has been told about keys: the command of --exec, or a pipe. It decides
// which events are news to that reader:
//
// - A restart becomes deletions, as in the library (client/watch/restart.h), and a put that the
//   reader knows is left out. Unlike the library's, these names are saved in the resume file. If
//   the reader may have keys that are not known here, the watch must end; see
//   may_have_missed_deletions().
// - A watch that did not begin with the state is given a *list* of the keys that exist, because the
//   reader may have them from elsewhere.
// - A run that ends within an update resumes before that update. What the reader was told of it is
//   *ahead* of the token, and is left out when the watch repeats it. The watch may not repeat it: a
//   first state lacks a key that was deleted meanwhile, and a cluster can lose history. Such a key
//   is *in doubt* when the watch has caught up, and has to be read.
// - That another cluster lacks a key is no deletion. The key is *stranded*: the reader still has
//   it, until an event names it or the watch returns to its cluster.
//
// Events are compared by a digest of version, expiry time and value, because after lost history a
// version can come again with another value.
//
// Pure. Threading: confined to one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/watch.h"
#include "client/watch/restart.h"
#include "common/types.h"
#include "common/uuid.h"

namespace kvd::kvctl {

class ToldKeys {
 public:
  struct Options {
    client::WatchedKeys keys{};
    bool has_values = true;
    bool remembers_keys = true;     // Otherwise only what is ahead of the token.
    bool tells_restarts = false;    // The reader gets restarts, and all puts that follow them.
    bool begins_with_state = true;  // Otherwise there may be keys that it was never told of.
    bool has_token = false;         // Only Decode() can tell of which cluster that is.
  };

  struct ClusterChange {
    Uuid from;
    Uuid to;
    std::vector<std::string> stranded;
  };

  explicit ToldKeys(Options options)
      : options_(std::move(options)),
        knows_all_(options_.begins_with_state && options_.remembers_keys),
        may_be_elsewhere_(options_.has_token) {}

  // Call this with the cluster of each update, before its events.
  void OnCluster(const Uuid& id);

  // Reports each change once. REQUIRES: the update has `caught_up`, and its events are told.
  [[nodiscard]] std::optional<ClusterChange> TakeClusterChange();

  // Returns what to tell the reader for the first of `events`, which are the rest of an update.
  // Call OnTold() for each as soon as the reader has handled it.
  [[nodiscard]] std::vector<client::WatchEvent> NewsOf(std::span<const client::WatchEvent> events);
  void OnTold(const client::WatchEvent& event);

  // Whether the events of an update may be told as they are, without asking NewsOf().
  [[nodiscard]] bool CanTellAll(std::span<const client::WatchEvent> events) const;

  // The reader may have got `event`. It will be told again, but its key must be known meanwhile.
  void OnPerhapsTold(const client::WatchEvent& event);

  // Returns a deletion for each key in doubt. Give it to NewsOf() if the key is absent, and
  // otherwise a put of its state. REQUIRES: the update has `caught_up`, and its events are told.
  [[nodiscard]] std::vector<client::WatchEvent> Doubts();

  [[nodiscard]] bool has_doubts() const { return !ahead_.empty(); }  // REQUIRES: between updates.

  // The token is now behind the update.
  void OnUpdateDone(bool caught_up);

  // Whether a list of the keys is missing. Give it in pages, between updates, once the watch has
  // caught up. A list that exceeds kMaxKnownKeyBytes is dropped, and not asked for again.
  [[nodiscard]] bool needs_list() const;
  void OnListed(const client::ScanPage& page, const KeyPlacement& placement);

  // Whether nothing is ahead of the token or remembered, so that every event is news.
  [[nodiscard]] bool is_blank() const {
    return !options_.remembers_keys && ahead_.empty() && restarts_.empty();
  }

  // Whether a restart may have hidden the deletion of a key that is not remembered.
  [[nodiscard]] bool may_have_missed_deletions() const { return may_have_missed_deletions_; }

  // `is_final`: the reader is told nothing after this.
  [[nodiscard]] std::string Encode(bool is_final = true) const;

  // Takes what Encode() has returned. Returns false if `bytes` are anything else.
  [[nodiscard]] bool Decode(std::string_view bytes);

 private:
  using Place = client::PartitionAndKey;

  // Stored in the same byte as `knows_all_`, which has the value 1.
  enum class List : uint8_t { kMissing = 0, kComplete = 2, kTooLong = 3 };

  struct Ahead {
    uint64_t digest = 0;
    Version version = 0;      // Events of lower versions are repetitions.
    bool is_reached = false;  // The current update has it, so its token is behind it.
  };

  struct Stranded {
    Uuid cluster;
    PartitionId partition;
    uint64_t digest = 0;
  };

  [[nodiscard]] bool IsNews(const client::WatchEvent& event);
  [[nodiscard]] std::vector<client::WatchEvent> NewsOfRestart(
      const client::WatchEvent& restart, std::span<const client::WatchEvent> following);
  void Remember(const Place& place, uint64_t digest);
  void Forget(const Place& place);
  void Strand(const std::string& key, const Stranded& origin);
  void Unstrand(const std::string& key);
  [[nodiscard]] bool IsWatched(std::string_view key) const;

  Options options_;
  std::map<Place, uint64_t> known_;  // The keys that exist, with the digests of their puts.
  std::map<std::string, Stranded> stranded_;
  size_t known_bytes_ = 0;  // Of `known_` and `stranded_`.
  Uuid cluster_;
  Uuid former_cluster_;  // Nil, unless a change is still to be reported.
  std::map<Place, Ahead> ahead_;
  std::set<uint64_t> restarts_;  // Digests of those that were told since the watch last caught up.
  bool knows_all_;               // The reader has no key that is neither known nor stranded.
  List list_ = List::kMissing;

  // Until the watch has caught up:
  bool may_be_elsewhere_;  // A restart may be due to another cluster.
  bool may_lag_ = false;   // The last run was killed, and may have told more than it has saved.

  bool may_have_missed_deletions_ = false;
};

}  // namespace kvd::kvctl
