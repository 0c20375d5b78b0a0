#include "server/daemon/data/verify_records.h"

#include <string>
#include <string_view>

#include "server/node/core/outvoted.h"
#include "server/storage/disk_check.h"
#include "server/topology/incarnation_table.h"
#include "server/topology/topology.h"

namespace kvd::daemon {
namespace {

template <typename Decode>
auto DecodeFromDisk(const std::string& path, const Decode& decode) -> decltype(decode("")) {
  KVD_ASSIGN_OR_RETURN(const std::string bytes, storage::ReadFromDisk(path));
  auto decoded = decode(bytes);
  if (!decoded.ok()) return Annotate(decoded.status(), path);
  return decoded;
}

template <typename Decode>
Status VerifyIfPresent(const std::string& path, const Decode& decode) {
  const Status verified = DecodeFromDisk(path, decode).status();
  return verified.code() == StatusCode::kNotFound ? OkStatus() : verified;
}

}  // namespace

Status VerifyRecords(const storage::DataDir& dir, const storage::Log& log) {
  using enum storage::KeptRecord;
  KVD_RETURN_IF_ERROR(DecodeFromDisk(dir.identity_path(), storage::DecodeIdentity).status());
  // The topology is stored before the first replica is created.
  KVD_ASSIGN_OR_RETURN(const auto groups, log.Groups());
  if (groups.empty()) return VerifyIfPresent(dir.PathOf(kTopology), topology::DecodeStoredTopology);
  KVD_ASSIGN_OR_RETURN(const auto stored,
                       DecodeFromDisk(dir.PathOf(kTopology), topology::DecodeStoredTopology));
  const auto decode_incarnations = [&](std::string_view bytes) {
    return topology::IncarnationTable::Decode(bytes, stored.cluster_id);
  };
  KVD_RETURN_IF_ERROR(VerifyIfPresent(dir.PathOf(kIncarnations), decode_incarnations));
  return VerifyIfPresent(dir.PathOf(kOutvoted), node::DecodeOutvoted);
}

}  // namespace kvd::daemon
