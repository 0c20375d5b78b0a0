// The keys of some ranges as they were at one moment, for any number of scans at any node.
//
//   const auto snapshot = client->Snapshot({{.prefix = "accounts/"}});
//   if (!snapshot.ok()) return Complain(snapshot.error());
//   kvd::client::ScanIterator accounts = snapshot->Iterate();
//
// The object that owns a snapshot renews it, on a thread of its own. The snapshot survives a change
// of owners and the loss of a node. It is lost when it has been neither read nor renewed for a
// minute, when it is a day old, or after a minute on a full disk. Its scans are then refused with
// NOT_FOUND: take a new one, and read from the start. Below feature level 11 it is not renewed, and
// is also lost after ten minutes, or when a partition gets another owner.
//
// A snapshot may outlive its Client.
//
// Threading: the const methods are thread-safe, and may run concurrently with one of the others.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "client/client.h"
#include "client/result.h"
#include "client/scan.h"

namespace kvd::client {

class OwnedSnapshot;

class Snapshot {
 public:
  // Opens the snapshot that has this token(), also of another process, without owning it. Sends no
  // request. Scans must name their range, because only the nodes can read it from the token.
  static Result<Snapshot> Open(const Client& client, std::string token);

  Snapshot(Snapshot&&) noexcept;
  Snapshot& operator=(Snapshot&&) noexcept;

  // Calls Release() if this object owns the snapshot.
  ~Snapshot();

  // As the methods of Client, and as ScanIterator. `range` must lie within the snapshot's ranges.
  // If none of its fields is set, it stands for the snapshot's only range.
  Result<ScanPage> Scan(const KeyRange& range = {}, ScanOptions options = {}) const;
  Result<ScanPage> List(const KeyRange& range, uint64_t count, ScanOptions options = {}) const;
  Result<uint64_t> Count(const KeyRange& range = {}, CallOptions options = {}) const;
  [[nodiscard]] ScanIterator Iterate(const KeyRange& range = {}, ScanOptions options = {},
                                     uint64_t total = UINT64_MAX) const;

  // Opaque bytes for Open() and ScanOptions::snapshot.
  [[nodiscard]] const std::string& token() const { return token_; }

  // Gives up the ownership, so that the snapshot outlives this object. It is no longer renewed.
  void Detach();

  // Ends the snapshot for all its readers. Takes half a second at most; if no node answers, the
  // snapshot times out. It may be called repeatedly.
  void Release();

 private:
  friend class Client;

  Snapshot(std::shared_ptr<Core> core, std::string token, KeyRange only_range);

  [[nodiscard]] const KeyRange& OrOwn(const KeyRange& range) const;
  [[nodiscard]] ScanOptions WithToken(ScanOptions options) const;

  Client client_;
  std::string token_;
  KeyRange only_range_;
  std::unique_ptr<OwnedSnapshot> owned_;
};

}  // namespace kvd::client
