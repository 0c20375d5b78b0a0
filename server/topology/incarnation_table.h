// Remembers on disk the incarnation (start counter and random nonce) last heard from each member. A
// member that returns with a lower counter, or the same counter and another nonce, has a disk that
// was rolled back or copied. It has forgotten votes and writes, so its messages are ignored.
//
// Two cases go undetected, because they look like a normal restart. One is a disk that was rolled
// back, but not to before the node's last start. The other is an old disk that was started, unheard
// by any member, until its counter passed the remembered one.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"
#include "common/uuid.h"
#include "server/topology/messages.h"
#include "server/topology/topology.h"

namespace kvd::topology {

// True if a node that was heard under `latest` cannot have reached `incarnation` by a restart.
[[nodiscard]] bool IsSuperseded(const Incarnation& incarnation, const Incarnation& latest);

class IncarnationTable {
 public:
  enum class Heard : uint8_t { kRemembered, kNotYetOnDisk, kSuperseded };

  explicit IncarnationTable(const Uuid& cluster_id) : cluster_id_(cluster_id) {}

  // Decodes a stored table. Returns an empty table if the record has another cluster id: the
  // cluster has then been through disaster recovery, which may have used older disks. DATA_LOSS if
  // the record is damaged; FAILED_PRECONDITION if its format is newer than this build.
  [[nodiscard]] static StatusOr<IncarnationTable> Decode(std::string_view record,
                                                         const Uuid& cluster_id);

  // Records a message from `node`. The message may be used only if the result is kRemembered.
  [[nodiscard]] Heard Hear(const Uuid& node, const Incarnation& incarnation);

  // The incarnation under which `node` was heard last; nullopt: never.
  [[nodiscard]] std::optional<Incarnation> Find(const Uuid& node) const;

  // Returns a record that the caller must make durable and then confirm with OnStored(). nullopt if
  // nothing has changed, or if the previous record is still being written.
  [[nodiscard]] std::optional<std::string> TakeRecord();
  void OnStored();

  // Forgets the nodes that are not members of `topology`.
  void KeepOnly(const Topology& topology);

 private:
  using ByNode = std::map<Uuid, Incarnation>;

  [[nodiscard]] std::string Encode() const;

  Uuid cluster_id_;
  ByNode latest_;
  ByNode on_disk_;
  std::optional<ByNode> storing_;
};

}  // namespace kvd::topology
