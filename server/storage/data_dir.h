// A node's data directory: which node it belongs to, and that only one process uses it.
//
//   LOCK      held (flock) by the running process: pid, host, when it started
//   IDENTITY  cluster id, node UUID, names, format, incarnation; replaced atomically, fsynced
//   TOPOLOGY  the newest topology this node keeps, a record of its owner's; replaced likewise
//   BOOTS     under which incarnations other nodes were heard; likewise
//   CONDEMNED why the directory must not be used again; only then present
//   CLEAN     present after a clean stop; removed, durably, before anything is written
//   RESERVE   space that is released when the disk is full, see reserve.h
//   DAMAGED/  what the directory held before it was set aside, see BeginSetAside()
//   log/ data/   the log and the database
//
// Blank means that the directory is missing, or has only entries that new volumes have, such as
// lost+found or .snapshot (machine::IsIgnoredEntry). kvd leaves them alone. Data without an
// IDENTITY is refused, as is an IDENTITY of a newer format. CheckBelongsTo() checks whether it is
// the right cluster and node. kvd never adopts the data of another node.
//
// Threading: confined to its opener.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/incarnation.h"
#include "common/status.h"
#include "common/uuid.h"

namespace kvd::storage {

struct NodeIdentity {
  Uuid node_uuid;
  std::string node_name;
  std::string cluster_name;

  // Nil until the node has been bound to a cluster, by founding it or by answering its founder.
  Uuid cluster_id;
  Uuid founder_uuid;

  Incarnation incarnation;

  friend bool operator==(const NodeIdentity&, const NodeIdentity&) = default;
};

// IDENTITY's record: a format byte, the fields, a checksum. Decode refuses damage (DATA_LOSS) and a
// newer format (FAILED_PRECONDITION, naming both).
[[nodiscard]] std::string EncodeIdentity(const NodeIdentity& identity);
[[nodiscard]] StatusOr<NodeIdentity> DecodeIdentity(std::string_view bytes);

// FAILED_PRECONDITION, naming both values, unless `identity` has these names.
[[nodiscard]] Status CheckBelongsTo(const NodeIdentity& identity, std::string_view node_name,
                                    std::string_view cluster_name);

// What is kept for other rooms, who alone know what is in it, and tell by a checksum of their own
// whether it is damaged.
enum class KeptRecord : uint8_t { kTopology, kIncarnations };

class DataDir {
 public:
  // Creates (0700) and locks `path`, and reads its identity. Errors by code, each with what to do:
  //   UNAVAILABLE          locked by another process, which is named
  //   FAILED_PRECONDITION  data without an IDENTITY, of a newer format, or condemned
  //   DATA_LOSS            IDENTITY is damaged
  //   PERMISSION_DENIED    cannot create or open
  //   INTERNAL             any other I/O error
  // A condemned one is still good for a cluster in which nobody has heard its node: whoever makes
  // one of it takes it, and calls Absolve().
  enum class Condemned : uint8_t { kRefused, kTaken };
  [[nodiscard]] static StatusOr<std::unique_ptr<DataDir>> Open(
      const std::string& path, Condemned condemned = Condemned::kRefused);

  ~DataDir();  // Releases the lock.
  DataDir(const DataDir&) = delete;
  DataDir& operator=(const DataDir&) = delete;

  // nullopt: blank.
  [[nodiscard]] const std::optional<NodeIdentity>& identity() const;

  // Replaces the identity, durable on return.
  [[nodiscard]] Status SetIdentity(const NodeIdentity& identity);

  // What Keep() last made durable, read from the disk; nullopt: nothing yet. INTERNAL,
  // PERMISSION_DENIED as for Open().
  [[nodiscard]] StatusOr<std::optional<std::string>> Read(KeptRecord which) const;

  // Replaces the record, durable on return.
  [[nodiscard]] Status Keep(KeptRecord which, std::string_view record);

  // From now on Open() refuses the directory, saying `why`; durable on return. Thread-safe.
  [[nodiscard]] Status Condemn(std::string_view why) const;
  [[nodiscard]] bool is_condemned() const;
  [[nodiscard]] Status Absolve();  // Takes it back; likewise.

  // The next Open() moves everything into the folder DAMAGED, and finds the directory blank.
  // Durable on return. Thread-safe, as are the next two. REQUIRES: nothing is set aside yet.
  [[nodiscard]] Status BeginSetAside() const;

  // The record of the topology in that folder; nullopt: there is no such folder.
  [[nodiscard]] StatusOr<std::optional<std::string>> ReadSetAside() const;
  [[nodiscard]] Status DeleteSetAside() const;

  // True if the directory was blank or the last process stopped cleanly: then nothing may be torn.
  [[nodiscard]] bool was_clean() const;

  // MarkRunning() before the first write of a run, MarkClean() after the last; durable on return.
  [[nodiscard]] Status MarkRunning();
  [[nodiscard]] Status MarkClean();

  [[nodiscard]] const std::string& path() const;
  [[nodiscard]] std::string log_path() const;
  [[nodiscard]] std::string data_path() const;

 private:
  struct State;
  explicit DataDir(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace kvd::storage
