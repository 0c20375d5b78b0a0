#include "server/daemon/recover/survivor.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "server/daemon/setup/rights.h"
#include "server/node/core/settings.h"
#include "server/partition/command.h"
#include "server/partition/operation.h"
#include "server/raft/configuration.h"
#include "server/storage/files.h"
#include "server/storage/rocks/rocks_store.h"
#include "server/storage/segments/segment_log.h"

namespace kvd::daemon {
namespace {

using topology::GroupSalvage;

// Returns why the directory at `path` cannot be recovered, if that shows without writing to it.
std::optional<ExitError> WhatIsInTheWay(const std::string& path) {
  struct stat info {};
  const std::string identity = (std::filesystem::path(path) / "IDENTITY").string();
  if (access(path.c_str(), F_OK) != 0 || stat(path.c_str(), &info) != 0) {
    return ExitError{kConfiguration, fmt::format("{}: there is no such directory", path)};
  }
  // kvd must be able to open the files written here. So only the directory's owner may run this, or
  // root, whose new files are given to the owner.
  if (info.st_uid != geteuid() && geteuid() != 0) {
    return ExitError{
        kNoPermission,
        fmt::format("{} belongs to user {} and this is user {}: run kvd recover as the "
                    "user that kvd runs as, or chown it first",
                    path, info.st_uid, geteuid())};
  }
  if (access(identity.c_str(), F_OK) == 0) return std::nullopt;
  return ExitError{kConfiguration,
                   fmt::format("{} holds no IDENTITY: it is no data directory of a node that was a "
                               "member of a cluster",
                               path)};
}

ExitError FailureOf(const Status& status, const std::string& path) {
  if (const auto why = WhatIsAnothers(path)) return {kNoPermission, *why};
  ExitError failure = StorageFailure(status);
  if (failure.code == kDataDamaged)
    failure.message += "; leave it out, or give an earlier copy of it, or restore a backup";
  return failure;
}

Status NoMember(const std::string& why) {
  return MakeStatus(StatusCode::kFailedPrecondition, why);
}

// Returns the Raft configuration that `group` was founded with, for replicas that have not yet
// stored their own id and configuration. It is empty if the topology has changed since then.
raft::Configuration FoundingConfiguration(const topology::Topology& topology, GroupId group) {
  raft::Configuration founding;
  if (topology.epoch != topology::kFoundingEpoch) return founding;
  const auto& desired =
      group == kSystemGroup ? topology.system_voters : topology.ring[PartitionOf(group).value];
  for (const raft::ReplicaDescriptor& replica : desired) {
    founding.voters.push_back({replica.id, replica.node});
  }
  std::ranges::sort(founding.voters);
  return founding;
}

ReplicaId IdOn(const raft::Configuration& configuration, NodeId node) {
  const auto own = std::ranges::find(configuration.voters, node, &raft::ReplicaDescriptor::node);
  return own == configuration.voters.end() ? ReplicaId{} : own->id;
}

std::optional<raft::Configuration> LastIn(const std::vector<storage::LogEntry>& entries) {
  for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
    if (entry->kind != storage::EntryKind::kConfiguration) continue;
    if (auto decoded = raft::DecodeConfiguration(entry->payload); decoded.ok()) return *decoded;
  }
  return std::nullopt;
}

topology::FoundReplica FoundReplicaOf(const node::RecoveredReplica& found,
                                      const topology::Topology& topology, NodeId self) {
  const raft::Configuration founding = FoundingConfiguration(topology, GroupOf(found.partition));
  const bool is_named = found.id != ReplicaId{};
  topology::FoundReplica replica{
      .group = GroupOf(found.partition),
      .replica = {.id = is_named ? found.id : IdOn(founding, self), .node = self},
      .term = found.restored.hard_state.term,
      .last_term = found.restored.terms.back().term,
      .last_index = found.restored.last,
      .configuration = found.restored.configuration};
  if (replica.configuration.voters.empty()) replica.configuration = founding;
  if (auto last = LastIn(found.restored.tail)) replica.configuration = *std::move(last);
  return replica;
}

raft::Configuration Alone(const raft::ReplicaDescriptor& replica) {
  return {.voters = {replica}, .outgoing = {}, .learners = {}};
}

// Returns the log write that creates the replica. It is a no-op if the replica exists.
storage::GroupWrite BeginningOf(const GroupSalvage& group) {
  storage::GroupWrite write{.group = group.group};
  write.create = {.id = group.replica.id,
                  .initial = raft::EncodeConfiguration(Alone(group.replica))};
  return write;
}

// Returns the log write that resets the replica's log, as after installing a snapshot.
storage::GroupWrite LogOf(const GroupSalvage& group) {
  storage::GroupWrite write{.group = group.group};
  write.reset = {.index = group.index, .term = group.term};
  write.hard_state = {.term = group.term, .voted_for = {}};
  return write;
}

}  // namespace

OrFailure<std::unique_ptr<Survivor>> Survivor::Open(const std::string& path, bool rescues) {
  if (auto obstacle = WhatIsInTheWay(path)) return *std::move(obstacle);
  auto dir = storage::DataDir::Open(path, storage::DataDir::Condemned::kTaken);
  if (!dir.ok()) return FailureOf(dir.status(), path);
  std::unique_ptr<Survivor> survivor(new Survivor());
  survivor->dir_ = *std::move(dir);
  if (Status read = survivor->Read(rescues); !read.ok()) {
    return FailureOf(Annotate(read, path), path);
  }
  return survivor;
}

Status Survivor::Read(bool rescues) {
  KVD_ASSIGN_OR_RETURN(const auto kept, dir_->Read(storage::KeptRecord::kTopology));
  if (!dir_->identity() || !kept) return NoMember("its node never was a member of a cluster");
  KVD_ASSIGN_OR_RETURN(const topology::Topology topology, topology::DecodeStoredTopology(*kept));
  if (const auto* removed = topology.FindRemoved(identity().node_uuid)) {
    return NoMember(
        fmt::format("{} was removed from cluster {} at epoch {}: nothing of it is of "
                    "use, leave it out",
                    removed->name, topology.cluster_name, removed->at.value));
  }
  if (topology.Find(identity().node_uuid) == nullptr) {
    return MakeStatus(StatusCode::kDataLoss, "IDENTITY is of no member of the topology beside it");
  }
  KVD_ASSIGN_OR_RETURN(const auto incarnations, dir_->Read(storage::KeptRecord::kIncarnations));
  if (incarnations) {
    auto heard = topology::IncarnationTable::Decode(*incarnations, topology.cluster_id);
    has_damaged_incarnations_ = heard.status().code() == StatusCode::kDataLoss;
    if (!heard.ok() && !has_damaged_incarnations_) return heard.status();
    if (heard.ok()) heard_ = *std::move(heard);
  }
  const bool was_clean = dir_->was_clean();
  KVD_RETURN_IF_ERROR(dir_->MarkRunning());
  clean_ = was_clean;
  // No fatal-error handler is needed, because every call also returns its error.
  const auto ignore = [](const Status&) {};
  KVD_ASSIGN_OR_RETURN(
      auto opened, storage::OpenSegmentLog(
                       dir_->log_path(),
                       {.last_stop_was_clean = was_clean, .must_exist = true, .on_fatal = ignore}));
  log_ = std::move(opened.log);
  if (identity().cluster_id != topology.cluster_id) {
    KVD_RETURN_IF_ERROR(ReadableCopy::Resume(dir_->data_path()));
  }
  Status read = OpenStore(rescues);
  if (read.ok()) read = CopyIfDamaged(rescues);
  if (rescues || read.code() != StatusCode::kDataLoss) return read;
  return MakeStatus(read.code(), Message(read) + "; --unreadable keeps what can be read of it");
}

Status Survivor::OpenStore(bool for_salvage) {
  KVD_ASSIGN_OR_RETURN(const auto kept, dir_->Read(storage::KeptRecord::kTopology));
  KVD_ASSIGN_OR_RETURN(const storage::Volume disk, storage::VolumeOf(dir_->path()));
  KVD_ASSIGN_OR_RETURN(
      store_, storage::OpenRocksStore(dir_->data_path(), {.must_exist = true,
                                                          .free_bytes = disk.free_bytes,
                                                          .for_salvage = for_salvage,
                                                          .on_fatal = [](const Status&) {}}));
  machines_ = std::make_unique<partition::StateMachines>(*store_);
  auto outvoted = dir_->Read(storage::KeptRecord::kOutvoted);
  has_damaged_marks_ = !outvoted.ok() || (*outvoted && !node::DecodeOutvoted(**outvoted).ok());
  if (has_damaged_marks_) outvoted = std::optional<std::string>();
  KVD_ASSIGN_OR_RETURN(recovery_,
                       node::Recover(*log_, std::span(machines_.get(), 1), kept, *outvoted));
  return OkStatus();
}

// The other replicas of a group are deleted, so the one that stays must be known to be readable.
Status Survivor::FindDamage() const {
  for (const node::RecoveredReplica& replica : recovery_.replicas) {
    KVD_RETURN_IF_ERROR(replica.damage);
    KVD_RETURN_IF_ERROR(store_->VerifyFiles(replica.partition, /*run=*/1, [] { return false; }));
    KVD_RETURN_IF_ERROR(machines_->Digest(replica.partition).status());
  }
  return OkStatus();
}

Status Survivor::CopyIfDamaged(bool rescues) {
  Status damage = FindDamage();
  if (!rescues || damage.code() != StatusCode::kDataLoss) return damage;
  KVD_ASSIGN_OR_RETURN(
      losses_, copy_.emplace(dir_->data_path()).Fill(*store_, *machines_, recovery_.replicas));
  return OkStatus();
}

std::vector<storage::GroupWrite> Survivor::Removals(const topology::Salvage& salvage,
                                                    NodeId self) const {
  std::vector<storage::GroupWrite> logs;
  for (const topology::FoundReplica& replica : Replicas(self)) {
    if (salvage.groups[replica.group.value].replica == replica.replica) continue;
    logs.push_back({.group = replica.group, .remove = replica.replica.id});
  }
  return logs;
}

// The replicas that do not go on are removed first: a second run would take their copies for sound.
StatusOr<std::string> Survivor::ReplaceDatabase(const topology::Salvage& salvage, NodeId self,
                                                const std::string& report) {
  KVD_RETURN_IF_ERROR(log_->Append(Removals(salvage, self)));
  machines_.reset();
  store_.reset();
  KVD_ASSIGN_OR_RETURN(std::string kept, copy_->TakePlace(report));
  KVD_RETURN_IF_ERROR(OpenStore(/*for_salvage=*/false));
  return kept;
}

Survivor::~Survivor() {
  Close();
  if (clean_) (void)dir_->MarkClean();
}

void Survivor::Close() {
  machines_.reset();
  store_.reset();
  log_.reset();
}

bool Survivor::HeardLater(const Survivor& other) const {
  const Incarnation& its = other.identity().incarnation;
  const auto heard = heard_ ? heard_->Find(other.identity().node_uuid) : std::nullopt;
  return heard && topology::IsSuperseded(its, *heard);
}

std::optional<Uuid> Survivor::successor() const {
  if (identity().cluster_id == topology().cluster_id) return std::nullopt;
  return identity().cluster_id;
}

std::vector<topology::FoundReplica> Survivor::Replicas(NodeId self) const {
  std::vector<topology::FoundReplica> replicas;
  for (const node::RecoveredReplica& found : recovery_.replicas) {
    topology::FoundReplica replica = FoundReplicaOf(found, topology(), self);
    replica.is_damaged = losses_.contains(found.partition) || IsOutvoted(found.partition);
    const bool is_of_cluster = replica.group.value <= topology().partitions();
    if (is_of_cluster && replica.replica.id != ReplicaId{}) replicas.push_back(std::move(replica));
  }
  return replicas;
}

Status Survivor::BindTo(const Uuid& cluster_id) {
  clean_ = false;
  storage::NodeIdentity bound = identity();
  bound.cluster_id = cluster_id;
  bound.founder_uuid = {};
  return dir_->SetIdentity(bound);
}

const node::RecoveredReplica* Survivor::Find(GroupId group) const {
  const auto found =
      std::ranges::find(recovery_.replicas, PartitionOf(group), &node::RecoveredReplica::partition);
  return found == recovery_.replicas.end() ? nullptr : &*found;
}

// Applies the replica's whole log as if it were committed. For the system group, also applies a
// write of `record`, which is the new topology in encoded form.
Status Survivor::Apply(const GroupSalvage& group, const std::string& record) {
  const PartitionId partition = PartitionOf(group.group);
  partition::ApplyJob job{
      .partition = partition, .entries = {}, .first_index = topology().FirstIndexOf(group.group)};
  if (group.best) job.entries = Find(group.group)->restored.tail;
  if (group.group == kSystemGroup) {
    const Index last = group.best ? group.best->last_index : 0;
    const partition::Command put{
        .mutation = partition::KeyWrite{
            .key = std::string(node::kTopologyKey), .value = record, .is_plain = true}};
    job.entries.push_back(
        {.index = last + 1, .term = group.term, .payload = partition::EncodeCommand(put)});
  }
  KVD_ASSIGN_OR_RETURN(const auto done, machines_->Apply(std::span(&job, 1)));
  KVD_RETURN_IF_ERROR(done.front().damage);
  storage::AppliedRecord applied = machines_->applied(partition);
  applied.index = group.index;
  applied.term = group.term;
  applied.snapshot_index = group.index;
  applied.configuration = raft::EncodeConfiguration(Alone(group.replica));
  storage::StoreBatch batch;
  batch.Add(storage::StoreBatch::SetApplied{partition, std::move(applied)});
  return store_->Write(std::move(batch));
}

// New replicas are created in the log first, because kvd refuses data that has no log. Then the
// data is flushed, and only then are the logs reset. A crash between these two steps leaves the
// data ahead of its log, as after installing a snapshot, and the next start handles that.
Status Survivor::Rewrite(const topology::Salvage& salvage, NodeId self) {
  const std::string record = topology::EncodeTopology(salvage.topology);
  std::vector<const GroupSalvage*> here;
  std::vector<storage::GroupWrite> beginnings;
  std::vector<storage::GroupWrite> logs = Removals(salvage, self);
  for (const GroupSalvage& group : salvage.groups) {
    if (group.replica.node != self) continue;
    here.push_back(&group);
    beginnings.push_back(BeginningOf(group));
    logs.push_back(LogOf(group));
  }
  KVD_RETURN_IF_ERROR(log_->Append(beginnings));
  for (const GroupSalvage* group : here) KVD_RETURN_IF_ERROR(Apply(*group, record));
  KVD_RETURN_IF_ERROR(store_->Flush());
  return log_->Append(logs);
}

Status Survivor::Finish(const topology::Topology& topology) {
  Close();
  KVD_RETURN_IF_ERROR(dir_->Absolve());
  // The old cluster's incarnation records are obsolete, and kvd would refuse a damaged file.
  KVD_RETURN_IF_ERROR(storage::RemoveFile(path() + "/BOOTS"));
  KVD_RETURN_IF_ERROR(storage::RemoveFile(dir_->PathOf(storage::KeptRecord::kOutvoted)));
  KVD_RETURN_IF_ERROR(
      dir_->Keep(storage::KeptRecord::kTopology, topology::EncodeTopology(topology)));
  clean_ = true;
  return OkStatus();
}

}  // namespace kvd::daemon
