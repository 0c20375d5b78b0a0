// A node's data directory. It records which node owns it, and is locked against other processes.
//
//   LOCK      held (flock) by the running process: pid, host, when it started
//   IDENTITY  cluster id, node UUID, names, format, incarnation; replaced atomically, fsynced
//   TOPOLOGY  the newest topology that this node knows; replaced in the same way
//   BOOTS     the incarnation last heard from each other node; replaced in the same way
//   OUTVOTED  the replicas that differ from their majority, if any; replaced in the same way
//   CONDEMNED why the directory must not be used again; absent otherwise
//   CLEAN     present after a clean stop; removed, durably, before anything is written
//   CRASHES   the times of the starts that followed a crash, since the last clean stop
//   POPS      the unanswered pops of the Redis port, unless they are on a tmpfs; never synced
//   RESERVE   space that is released when the disk is full, see reserve.h
//   DAMAGED/  what the directory held before it was set aside, see BeginSetAside()
//   log/ data/   the log and the database
//
// Blank means that the directory is missing, or has only entries that new volumes have, such as
// lost+found or .snapshot (machine::IsIgnoredEntry). kvd leaves them alone. Data without an
// IDENTITY is refused, as is an IDENTITY of a newer format. CheckBelongsTo() checks whether it is
// the right cluster and node. kvd never adopts the data of another node.
//
// Threading: confined to the thread that opened the directory.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/incarnation.h"
#include "common/status.h"
#include "common/uuid.h"
#include "server/storage/files.h"

namespace kvd::storage {

struct NodeIdentity {
  Uuid node_uuid;
  std::string node_name;
  std::string cluster_name;

  // The cluster that this node has committed to, and the node that founded it. Both are nil until
  // the node commits to a cluster (see founding.h).
  Uuid cluster_id;
  Uuid founder_uuid;

  Incarnation incarnation;

  friend bool operator==(const NodeIdentity&, const NodeIdentity&) = default;
};

// The IDENTITY file: a format byte, the fields, a checksum. Decoding fails with DATA_LOSS for
// damage, and with FAILED_PRECONDITION for a newer format.
[[nodiscard]] std::string EncodeIdentity(const NodeIdentity& identity);
[[nodiscard]] StatusOr<NodeIdentity> DecodeIdentity(std::string_view bytes);

// Checks the node and cluster name in `identity`. A mismatch is FAILED_PRECONDITION, naming both.
[[nodiscard]] Status CheckBelongsTo(const NodeIdentity& identity, std::string_view node_name,
                                    std::string_view cluster_name);

// Opaque records that DataDir stores for other modules, which add their own checksums.
enum class KeptRecord : uint8_t { kTopology, kIncarnations, kOutvoted };

// These look at a data directory that another process may have open. They change nothing.
[[nodiscard]] std::string LockFileOf(const std::string& path);
[[nodiscard]] StatusOr<std::optional<NodeIdentity>> PeekIdentity(const std::string& path);
[[nodiscard]] StatusOr<std::optional<std::string>> PeekRecord(const std::string& path,
                                                              KeptRecord which);

// The pid that the last kvd wrote into the lock file; nullopt if its disk had no room for it.
[[nodiscard]] std::optional<int> SignerOfLock(const std::string& path);

class DataDir {
 public:
  // Creates (0700) and locks `path`, and reads its identity. Error messages include a remedy:
  //   UNAVAILABLE          locked by another process, which is named
  //   FAILED_PRECONDITION  data without an IDENTITY, of a newer format, or condemned
  //   DATA_LOSS            IDENTITY is damaged
  //   PERMISSION_DENIED    cannot create or open
  //   INTERNAL             any other I/O error
  // A directory is condemned when it is known to be an outdated copy that must not serve again.
  // With kTaken, such a directory is opened too. That is safe only to create a
  // new cluster, in which no member has heard from this node. The caller then calls Absolve().
  enum class Condemned : uint8_t { kRefused, kTaken };
  [[nodiscard]] static StatusOr<std::unique_ptr<DataDir>> Open(
      const std::string& path, Condemned condemned = Condemned::kRefused);

  // The content of the IDENTITY file; nullopt if the directory is blank (has no kvd data).
  [[nodiscard]] const std::optional<NodeIdentity>& identity() const { return identity_; }

  // Replaces the identity, durable on return.
  [[nodiscard]] Status SetIdentity(const NodeIdentity& identity);

  // Reads the record last stored by Keep() from disk; nullopt if there is none. Fails with INTERNAL
  // or PERMISSION_DENIED, as Open() does.
  [[nodiscard]] StatusOr<std::optional<std::string>> Read(KeptRecord which) const;

  // Stores `record` in the file for `which`, replacing its content. Durable on return.
  [[nodiscard]] Status Keep(KeptRecord which, std::string_view record);

  // Makes Open() refuse the directory with the message `why`. Durable on return. Thread-safe.
  [[nodiscard]] Status Condemn(std::string_view why) const;
  [[nodiscard]] bool is_condemned() const;
  [[nodiscard]] Status Absolve();  // Undoes Condemn(). Durable on return.

  // Makes the next Open() move all data into the folder DAMAGED, leaving the directory blank.
  // Durable on return. Thread-safe, like the next two methods. REQUIRES: nothing is set aside yet.
  [[nodiscard]] Status BeginSetAside() const;

  // Reads the TOPOLOGY file in the folder DAMAGED. Returns nullopt if there is no such folder.
  [[nodiscard]] StatusOr<std::optional<std::string>> ReadSetAside() const;
  [[nodiscard]] Status DeleteSetAside() const;

  // True if the directory was blank or the last stop was clean, so no write can be torn.
  [[nodiscard]] bool was_clean() const { return was_clean_; }

  // Call MarkRunning() before a run's first write, MarkClean() after its last. Durable on return.
  [[nodiscard]] Status MarkRunning();
  [[nodiscard]] Status MarkClean();

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] std::string identity_path() const;
  [[nodiscard]] std::string PathOf(KeptRecord which) const;
  [[nodiscard]] std::string pop_notes_path() const;
  [[nodiscard]] std::string log_path() const;
  [[nodiscard]] std::string data_path() const;

 private:
  DataDir(std::string path, int lock) : path_(std::move(path)), lock_(lock) {}

  const std::string path_;
  const FileHandle lock_;  // Closing it releases the lock.
  std::optional<NodeIdentity> identity_;
  bool was_clean_ = false;
};

}  // namespace kvd::storage
