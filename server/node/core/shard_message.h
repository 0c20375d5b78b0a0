// What the shards of a node tell each other. Each type of note has a route, or it does not compile.
//
// Pure values.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>

#include "common/large_variant.h"
#include "common/slowness.h"
#include "server/node/core/key_lookup.h"
#include "server/node/core/messages.h"
#include "server/node/core/outvoted.h"
#include "server/node/core/scan_work.h"
#include "server/node/core/shard.h"
#include "server/node/core/stall.h"
#include "server/node/core/subrequest.h"
#include "server/topology/incarnation_table.h"

namespace kvd::node {

struct DamageFound {};
struct MarkChanged {
  PartitionId partition;
  OutvotedMark mark;  // One without a replica ends the earlier one.
};
struct MarksStored {
  OutvotedMarks all;
};
struct CutInUse {
  uint64_t cut = 0;
};
struct SnapshotReleased {
  uint64_t id = 0;
};
struct KnownLeaders {
  std::map<PartitionId, std::optional<NodeId>> of_partition;
};

// What shards take turns at; see catch_up/turns.h.
struct TurnKey {
  enum class Kind : uint8_t { kSnapshotToVoter, kSnapshotToLearner, kChunkAck };

  Kind kind = Kind::kChunkAck;
  NodeId peer = {};  // Of a snapshot.

  friend auto operator<=>(const TurnKey&, const TurnKey&) = default;
};
struct TurnRequest {
  TurnKey key;
  uint32_t shard = 0;
  Duration cost = {};  // Of a kChunkAck.
};
struct TurnGrant {
  TurnKey key;
};
struct TurnRelease {
  TurnKey key;
  uint32_t shard = 0;
};

// Who receives a note.
enum class Receiver : uint8_t { kFirst, kNamed, kAllOthers };

// Notes of any shard may overtake the topology, which the first shard sends.
enum class Delivery : uint8_t { kAtOnce, kAfterTopology };

template <typename Note, Receiver kTo, Delivery kWhen>
struct NoteRoute {
  using Type = Note;
  static constexpr Receiver kReceiver = kTo;
  static constexpr Delivery kDelivery = kWhen;
};

template <typename... Route>
struct NoteRoutes {
  using Note = LargeVariant<typename Route::Type...>;

  template <typename T>
  static constexpr bool GoesTo(Receiver to) {
    return ((std::is_same_v<T, typename Route::Type> && Route::kReceiver == to) || ...);
  }
  static bool NeedsTopology(const Note& note) {
    return std::array{Route::kDelivery...}[note.index()] == Delivery::kAfterTopology;
  }
};

// Topologies and incarnations are already durable. An early order is refused, and so does not wait.
using ShardRoutes = NoteRoutes<
    NoteRoute<topology::Topology, Receiver::kAllOthers, Delivery::kAtOnce>,
    NoteRoute<topology::IncarnationTable, Receiver::kAllOthers, Delivery::kAfterTopology>,
    NoteRoute<Membership, Receiver::kNamed, Delivery::kAfterTopology>,
    NoteRoute<DamageFound, Receiver::kAllOthers, Delivery::kAtOnce>,
    NoteRoute<MarkChanged, Receiver::kAllOthers, Delivery::kAtOnce>,
    NoteRoute<MarksStored, Receiver::kAllOthers, Delivery::kAtOnce>,
    NoteRoute<Stall, Receiver::kAllOthers, Delivery::kAtOnce>,
    NoteRoute<Slowness, Receiver::kAllOthers, Delivery::kAtOnce>,
    NoteRoute<CutInUse, Receiver::kAllOthers, Delivery::kAfterTopology>,
    NoteRoute<SnapshotReleased, Receiver::kAllOthers, Delivery::kAfterTopology>,
    NoteRoute<KnownLeaders, Receiver::kFirst, Delivery::kAfterTopology>,
    NoteRoute<ScanOrder, Receiver::kNamed, Delivery::kAtOnce>,
    NoteRoute<ScanResult, Receiver::kNamed, Delivery::kAfterTopology>,
    NoteRoute<ConfirmOrder, Receiver::kNamed, Delivery::kAtOnce>,
    NoteRoute<Confirmation, Receiver::kNamed, Delivery::kAfterTopology>,
    NoteRoute<Subrequest, Receiver::kNamed, Delivery::kAtOnce>,
    NoteRoute<SubrequestResult, Receiver::kNamed, Delivery::kAfterTopology>,
    NoteRoute<KeyLookup, Receiver::kNamed, Delivery::kAtOnce>,
    NoteRoute<KeyLookupResult, Receiver::kNamed, Delivery::kAfterTopology>,
    NoteRoute<TurnRequest, Receiver::kFirst, Delivery::kAfterTopology>,
    NoteRoute<TurnGrant, Receiver::kNamed, Delivery::kAfterTopology>,
    NoteRoute<TurnRelease, Receiver::kFirst, Delivery::kAfterTopology>>;

using ShardNote = ShardRoutes::Note;
using ShardMessage = std::list<ShardNote>;  // In the order of sending.

// The notes that a shard has yet to send. It may send some to itself.
struct ShardMail {
  template <typename T>
  void SendToFirst(T note) {
    static_assert(ShardRoutes::GoesTo<T>(Receiver::kFirst));
    by_shard[kFirstShard].emplace_back(std::move(note));
  }

  template <typename T>
  void SendTo(uint32_t shard, T note) {
    static_assert(ShardRoutes::GoesTo<T>(Receiver::kNamed));
    by_shard[shard].emplace_back(std::move(note));
  }

  // A new note for the caller to fill. It stays at its address until the effects are taken.
  [[nodiscard]] Membership& MembershipTo(uint32_t shard) {
    return std::get<Membership>(by_shard[shard].emplace_back(Membership()));
  }

  template <typename T>
  void SendToOthers(const Shard& self, const T& note) {
    static_assert(ShardRoutes::GoesTo<T>(Receiver::kAllOthers));
    for (uint32_t shard = 0; shard < self.count; ++shard) {
      if (shard != self.index) by_shard[shard].emplace_back(note);
    }
  }

  std::map<uint32_t, ShardMessage> by_shard;
};

}  // namespace kvd::node
