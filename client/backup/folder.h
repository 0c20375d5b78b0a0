// A folder of backups: its file names, its locks, and the order in which its files become durable.
//
// Paths are built only from digests and from the folder's own file names, so a damaged file cannot
// point outside the folder. A manifest (the index file of one backup) is recognized under any name.
// Other files are left alone. Files that root creates are given to the owner of the folder.
//
// Errors name the file. Their codes, here and in the rest of the module:
//   kDataLoss            a file is damaged or missing
//   kUnimplemented       a newer format
//   kFailedPrecondition  there is no such backup
//   kInvalidArgument     the user has to name something else
//   kUnavailable         another process uses the folder
//   kResourceExhausted   the disk is full
//
// Threading: one call that writes at a time. Any threads may read files beside it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/backup/format.h"
#include "client/backup/piece.h"
#include "client/files/file.h"
#include "common/status.h"

namespace kvd::backup {

// Identifies a manifest file: of a backup, or of a checkpoint (an unfinished backup's progress).
struct ManifestId {
  std::string name{};
  bool is_checkpoint = false;
  bool is_pinned = false;  // A prune keeps the backup: it has a pin file, or was renamed.
  bool has_suffix = true;  // False if the file name is just `name`, without the usual suffix.

  // Returns 7 for "000007-20300131T020000Z", and 0 for a renamed manifest.
  [[nodiscard]] uint64_t number() const;
  [[nodiscard]] bool is_renamed() const { return !is_checkpoint && number() == 0; }

  [[nodiscard]] static ManifestId OfCheckpoint(const Series& series);
};

struct Backup {
  ManifestId id{};
  Manifest manifest{};
};

// Says that the machine that makes the backups has a later time than the cluster.
struct ClockNote {
  UnixMillis since = 0;  // By the machine's clock.
  UnixMillis ahead_by = 0;
};

class Folder {
 public:
  enum class Access : uint8_t {
    kRead,  // For reading. Cannot run concurrently with kPrune.
    // For adding a backup. Sets up the folder if it is absent or empty. Cannot run concurrently
    // with kPrune or another kCreate.
    kCreate,
    kPrune,  // For removing or pinning backups. Cannot run concurrently with any other access.
  };

  explicit Folder(std::string path) : path_(std::move(path)) {}

  // Locks the folder and lists its manifests. Call it once, before any other method. Unless
  // `access` is kCreate, it fails if the folder has no complete backup.
  [[nodiscard]] Status Open(Access access);

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] std::string PathOf(const ManifestId& id) const;
  [[nodiscard]] std::string PathOf(const Digest& digest) const;

  // The manifests that Open() found. Backups are sorted as described in order.h, the latest last.
  [[nodiscard]] const std::vector<ManifestId>& backups() const { return backups_; }
  [[nodiscard]] const std::vector<ManifestId>& checkpoints() const { return checkpoints_; }

  // The first error that Open() passed over. It may have hidden a backup, or changed their order.
  [[nodiscard]] const Status& doubt() const { return doubt_; }

  [[nodiscard]] StatusOr<ManifestId> Find(std::string_view name) const;
  [[nodiscard]] ManifestId NextId(UnixMillis started_at) const;

  [[nodiscard]] StatusOr<Manifest> ReadManifest(const ManifestId& id) const;

  // Replaces the manifest in one step, after all pieces are durable.
  [[nodiscard]] Status WriteManifest(const ManifestId& id, const Manifest& manifest);
  [[nodiscard]] Status RemoveManifest(const ManifestId& id);

  // REQUIRES: the folder is not open for kRead; the backup was not renamed.
  [[nodiscard]] Status SetPinned(const ManifestId& id, bool pinned);

  // A pin that a prune removes after `end`. REQUIRES: the folder is not open for kRead.
  [[nodiscard]] Status PinUntil(const ManifestId& id, UnixMillis end);

  // nullopt unless the backup has such a pin.
  [[nodiscard]] std::optional<UnixMillis> EndOfPin(const ManifestId& id) const;

  [[nodiscard]] StatusOr<ClockNote> ReadClockNote() const;  // An absent note is all zero.
  [[nodiscard]] Status WriteClockNote(const ClockNote& note);

  // Fails with kUnavailable if a backup was added since Open(), i.e. if file locks do not work.
  [[nodiscard]] Status CheckNoNewBackup() const;

  [[nodiscard]] StatusOr<std::vector<Digest>> ListPieces() const;
  [[nodiscard]] StatusOr<Piece> ReadPiece(const Digest& digest) const;  // No checksum test.
  [[nodiscard]] Status CheckPiece(const Digest& digest) const;
  [[nodiscard]] Status CheckPieceExists(const Digest& digest) const;
  [[nodiscard]] StatusOr<std::vector<std::string>> ReadValues(const Digest& digest) const;
  [[nodiscard]] StatusOr<StoredKeyList> ReadStoredKeyList(const Digest& digest) const;

  // Returns the whole list, also if it is stored as a difference.
  [[nodiscard]] StatusOr<KeyList> ReadKeyList(const Digest& digest) const;

  // Notes the piece as damaged if the folder is writable, and returns `error` with the piece's
  // path. Each method above that fails to read a piece leaves such a note.
  [[nodiscard]] Status Blame(const Digest& digest, const Status& error) const;
  [[nodiscard]] StatusOr<std::vector<Digest>> ListDamagedPieces() const;
  void ForgetDamage(const std::function<bool(const Digest&)>& is_over) const;

  // Writes nothing if the folder has the piece intact. A damaged one is replaced.
  [[nodiscard]] Status WritePiece(const Piece& piece);
  [[nodiscard]] Status RemovePiece(const Digest& digest);

  [[nodiscard]] uint64_t written_bytes() const { return written_bytes_; }
  [[nodiscard]] uint64_t removed_bytes() const { return removed_bytes_; }

  // Fails if the disk is known to have less free space than `bytes` plus a reserve. The reserve is
  // left for pruning and for other programs.
  [[nodiscard]] Status RequireSpace(uint64_t bytes) const;

 private:
  [[nodiscard]] std::string PathOfFile(std::string_view name) const;
  [[nodiscard]] std::string PathOfPin(const ManifestId& id) const;
  [[nodiscard]] StatusOr<KeyList> Resolve(const Digest& digest, StoredKeyList stored) const;
  void NoteDamage(const Digest& digest) const;
  [[nodiscard]] Status Lock(Access access);
  [[nodiscard]] Status FindManifests(Access access);
  [[nodiscard]] StatusOr<bool> IsRenamedManifest(const std::string& name, Access access);
  [[nodiscard]] bool AddIfWellNamed(const std::string& name, const std::vector<std::string>& all);
  [[nodiscard]] Status Replace(const std::string& file, std::string_view bytes);

  const std::string path_;
  files::File writer_lock_;  // Locks the folder itself.
  files::File reader_lock_;  // Locks the subfolder of pieces.
  std::vector<ManifestId> backups_;
  std::vector<ManifestId> checkpoints_;
  Status doubt_;
  uint64_t written_bytes_ = 0;
  uint64_t removed_bytes_ = 0;
};

}  // namespace kvd::backup
