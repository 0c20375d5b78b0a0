#include "server/daemon/data/node_data.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <fstream>
#include <random>
#include <utility>
#include <variant>

#include "absl/time/clock.h"
#include "common/machine/cpus.h"
#include "server/daemon/data/cold_start.h"
#include "server/daemon/data/data_claim.h"
#include "server/daemon/data/fitness.h"
#include "server/daemon/data/verify_records.h"
#include "server/daemon/process/log_lines.h"
#include "server/daemon/process/timeout_extender.h"
#include "server/daemon/setup/certificates.h"
#include "server/daemon/setup/module_options.h"
#include "server/daemon/setup/rights.h"
#include "server/node/core/settings.h"
#include "server/observability/line_writer.h"
#include "server/storage/files.h"
#include "server/storage/rocks/unreadable_store.h"
#include "server/storage/segments/segment_log.h"
#include "server/topology/salvage.h"

namespace kvd::daemon {
namespace {

// A quarter of storage.block_cache holds blocks, and the rest values.
constexpr uint64_t kCacheBytesPerBlockByte = 4;

}  // namespace

OrFailure<NodeData::Recovered> NodeData::Open() {
  auto node = OpenAll();
  if (!node.ok()) return FailureOf(Explain(node.status()));
  Recovered recovered{.node = *std::move(node), .incarnations = std::nullopt};
  if (const auto& topology = recovered.node.topology) {
    auto incarnations = ReadIncarnations(*topology);
    if (!incarnations.ok()) return FailureOf(incarnations.status());
    recovered.incarnations = *std::move(incarnations);
  }
  return recovered;
}

// Converts `status` to an exit error. If some files belong to another user, reports that instead.
ExitError NodeData::FailureOf(const Status& status) const {
  if (auto why = WhatIsAnothers(setup_.node.data_dir)) return {kCannotCreate, *std::move(why)};
  ExitError failure = StorageFailure(status);
  if (failure.code == kCannotCreate) failure.message += "; --data-dir names another";
  return failure;
}

// Adds a remedy to the error. It never suggests restoring this node from a backup, because peers
// that have seen the node run since the backup would reject it.
Status NodeData::Explain(const Status& status) const {
  if ((status.code() == StatusCode::kResourceExhausted || status.code() == StatusCode::kInternal) &&
      storage::VolumeOf(setup_.node.data_dir).value_or(storage::Volume{}).lacks_inodes) {
    const char* remedy = "; its disk has no inodes left (df -i): delete files of other programs";
    return MakeStatus(status.code(), Message(status) + remedy);
  }
  if (status.code() != StatusCode::kDataLoss) return disk_ ? disk_->Explain(status) : status;
  const std::string anew = fmt::format(
      "move {} away and start {} with an empty data directory: it gets everything anew from the "
      "other nodes",
      setup_.node.data_dir, setup_.node.name);
  const std::string recover =
      "the other nodes are no majority without this one: kvd recover --help says how to go on from "
      "what is left, and from copies of data directories";
  // The topology itself may be damaged, and the cluster file may not list all nodes.
  const auto topology = ReadTopology();
  const std::string remedy =
      !topology
          ? fmt::format("check the disk. If each key has three replicas or more, {}. If not, {}",
                        anew, recover)
      : topology->AssuredReplication() >= node::kReplicasToRenew ? "check the disk, then " + anew
                                                                 : recover;
  return MakeStatus(status.code(), fmt::format("{}; {}", Message(status), remedy));
}

std::optional<topology::Topology> NodeData::ReadTopology() const {
  if (dir_ == nullptr) return std::nullopt;
  const auto kept = dir_->Read(storage::KeptRecord::kTopology);
  if (!kept.ok() || !*kept) return std::nullopt;
  auto topology = topology::DecodeStoredTopology(**kept);
  if (!topology.ok()) return std::nullopt;
  return *std::move(topology);
}

StatusOr<node::Recovery> NodeData::OpenAll() {
  KVD_RETURN_IF_ERROR(CheckColdStart(setup_));
  KVD_ASSIGN_OR_RETURN(dir_, OpenDataDir(setup_, logger_));
  const TimeoutExtender extender(manager_, "reading the log", WorkOfProcess);
  const bool was_clean = dir_->was_clean();
  KVD_ASSIGN_OR_RETURN(auto disk, DiskMonitor::Begin(dir_->path(), setup_.file, logger_));
  disk_.emplace(std::move(disk));
  // Keep this order, so that a directory that Renewal or Claim() refuses is not modified later.
  KVD_ASSIGN_OR_RETURN(renewal_, Renewal::Open(*dir_, logger_));
  KVD_ASSIGN_OR_RETURN(identity_, Claim(*dir_, setup_));
  KVD_RETURN_IF_ERROR(LiftStoredTopology(*dir_, setup_, logger_));
  CloseToOthers(*dir_, logger_);
  if (const auto line = ExamineClock(clock_)) logger_.Write(*line);
  if (const auto line = ExamineFolder(dir_->path())) logger_.Write(*line);
  KVD_RETURN_IF_ERROR(OpenDatabases(was_clean));
  return Recover();
}

Status NodeData::OpenDatabases(bool was_clean) {
  const auto fatal = [this](const Status& status) { Fail(status); };
  const auto synced = [this](uint64_t bytes, Duration took) { metrics_.NoteSynced(bytes, took); };
  const auto log_damaged = [this](const Status& status) {
    logger_.Write({LogLevel::kError,
                   "storage",
                   "a retained log entry is damaged; check the disk and run kvctl verify",
                   {{"error", Message(status)}}});
  };
  const bool bound = !identity_.cluster_id.is_nil();
  KVD_ASSIGN_OR_RETURN(auto opened,
                       storage::OpenSegmentLog(dir_->log_path(), {.last_stop_was_clean = was_clean,
                                                                  .must_exist = bound,
                                                                  .on_fatal = fatal,
                                                                  .on_synced = synced,
                                                                  .clock = &clock_,
                                                                  .on_damage = log_damaged}));
  if (opened.cut) logger_.Write({LogLevel::kWarn, "storage", *opened.cut, {}});
  log_ = std::move(opened.log);
  const uint64_t block_bytes = setup_.file.storage.block_cache / kCacheBytesPerBlockByte;
  const auto verify_others = [this](const storage::IsCancelled& is_cancelled) -> Status {
    KVD_RETURN_IF_ERROR(VerifyRecords(*dir_, *log_));
    return log_->VerifyFiles(is_cancelled);
  };
  auto rocks =
      storage::OpenRocksStore(dir_->data_path(), {.must_exist = bound,
                                                  .sizing = disk_->sizing(),
                                                  .free_bytes = disk_->volume().free_bytes,
                                                  .compression = setup_.file.storage.compression,
                                                  .block_cache_bytes = block_bytes,
                                                  .cpus = machine::UsableCpus(),
                                                  .scrub_every = setup_.file.storage.scrub_every,
                                                  .verify_other_files = verify_others,
                                                  .on_fatal = fatal});
  const bool is_unreadable = CanRunWithout(rocks.status());
  if (is_unreadable) {
    rocks = std::make_unique<storage::UnreadableStore>(rocks.status(),
                                                       storage::FolderBytes(dir_->data_path()));
  }
  KVD_ASSIGN_OR_RETURN(on_disk_, std::move(rocks));
  std::random_device entropy;
  store_ = std::make_unique<storage::WriteBackStore>(
      *on_disk_,
      storage::MemoryLimits{.dirty_bytes = disk_->sizing().write_buffer_bytes,
                            .cache_bytes = setup_.file.storage.block_cache - block_bytes,
                            .hash_seed = uint64_t{entropy()} << 32U | entropy()},
      setup_.threads.shards);
  for (uint32_t shard = 0; shard < setup_.threads.shards; ++shard) {
    machines_.emplace_back(is_unreadable ? static_cast<storage::Store&>(*on_disk_) : *store_);
  }
  return OkStatus();
}

// A database that is missing altogether is more likely a person's mistake than damage.
bool NodeData::CanRunWithout(const Status& store) const {
  if (store.code() != StatusCode::kDataLoss) return false;
  const auto topology = ReadTopology();
  return topology && topology->AssuredReplication() >= node::kReplicasToRenew &&
         access((dir_->data_path() + "/CURRENT").c_str(), F_OK) == 0;
}

std::string NodeData::WhyNotRenew(const OrFailure<Setup>& next) const {
  if (std::string why = renewal_->WhyNot(has_space_for_copy_); !why.empty()) return why;
  if (const Status records = VerifyRecords(*dir_, *log_); !records.ok()) {
    if (records.code() == StatusCode::kUnavailable) return "it lacks memory or file descriptors";
    return "a file that a restart needs is damaged; keep it running until kvctl verify finds all "
           "other nodes healthy, then replace its data as manual/recovery.md says";
  }
  const auto* setup = std::get_if<Setup>(&next);
  if (setup == nullptr || std::holds_alternative<ExitError>(CertificatesOf(*setup))) {
    return "it could not start with its cluster file; run kvd --check-config there";
  }
  const auto topology = ReadTopology();
  const bool is_same =
      topology && topology::CheckTerms(TermsOf(setup->file), *topology).ok() &&
      setup->file.cluster.id.value_or(topology->cluster_id) == topology->cluster_id &&
      setup->node.name == setup_.node.name && setup->node.data_dir == setup_.node.data_dir &&
      setup->node.listen == setup_.node.listen &&
      setup->node.peer_listen == setup_.node.peer_listen &&
      setup->file.tls.mode == setup_.file.tls.mode;
  return is_same ? ""
                 : "its cluster file has changes that need a restart; undo them, or restart it";
}

StatusOr<node::Recovery> NodeData::Recover() {
  const Instant started = clock_.Now();
  KVD_ASSIGN_OR_RETURN(const auto kept, dir_->Read(storage::KeptRecord::kTopology));
  KVD_ASSIGN_OR_RETURN(const auto outvoted, dir_->Read(storage::KeptRecord::kOutvoted));
  auto recovery = node::Recover(*log_, machines_, kept, outvoted);
  if (!recovery.ok()) return Annotate(recovery.status(), dir_->path());
  // An obsolete mark would apply again if its replica lost its applied record. A full disk must not
  // prevent the start.
  if (const std::string marks = node::EncodeOutvoted(recovery->outvoted);
      outvoted && *outvoted != marks) {
    dir_->Keep(storage::KeptRecord::kOutvoted, marks).IgnoreError();
  }
  logger_.Write({LogLevel::kInfo,
                 "storage",
                 "recovered",
                 {{"partitions", recovery->replicas.size()},
                  {"entries", recovery->entries},
                  {"bytes", recovery->bytes},
                  {"disk_bytes", log_->disk_bytes() + store_->disk_bytes()},
                  {"ms", (clock_.Now() - started) / std::chrono::milliseconds(1)}}});
  if (recovery->topology) KVD_RETURN_IF_ERROR(CheckTopology(*recovery->topology));
  return recovery;
}

// Checks that the node can run with the stored topology, and logs hints for the operator.
Status NodeData::CheckTopology(const topology::Topology& topology) const {
  KVD_RETURN_IF_ERROR(Annotate(topology::CheckTerms(TermsOf(setup_.file), topology), setup_.path));
  KVD_RETURN_IF_ERROR(CheckMembership(identity_, topology, *dir_));
  if (const auto in_file = setup_.file.cluster.replication;
      in_file && *in_file != topology.desired_replication) {
    logger_.Write(WarningLine(
        "cluster.replication is ignored after the founding: correct the file, or change "
        "the cluster with kvctl replicas",
        {{"in_file", *in_file}, {"in_cluster", topology.desired_replication}}));
  }
  if (topology::WasSalvaged(topology) && !setup_.file.cluster.id) {
    logger_.Write(
        WarningLine("the cluster file has no cluster.id: nodes that kvd recover gave up, and that "
                    "come back together, go on as the cluster they were; write it into the file of "
                    "every machine",
                    {{"file", setup_.path}, {"cluster.id", topology.cluster_id.ToString()}}));
  }
  if (setup_.join.empty()) return OkStatus();
  logger_.Write(
      InfoLine("this node is a member of its cluster already, --join is not needed",
               {{"cluster", topology.cluster_name}, {"id", topology.cluster_id.ToString()}}));
  return OkStatus();
}

// Reads the file BOOTS, which records the latest start (incarnation) seen of each peer. No remedy
// is added to a decoding error, because its message already says that the file is optional.
StatusOr<std::optional<topology::IncarnationTable>> NodeData::ReadIncarnations(
    const topology::Topology& topology) const {
  KVD_ASSIGN_OR_RETURN(const auto incarnations, dir_->Read(storage::KeptRecord::kIncarnations));
  if (!incarnations) return std::nullopt;
  auto decoded = topology::IncarnationTable::Decode(*incarnations, topology.cluster_id);
  if (!decoded.ok()) return Annotate(decoded.status(), dir_->path() + "/BOOTS");
  return *std::move(decoded);
}

// Each line is a time in Unix milliseconds. The file serves only reports, so errors are ignored.
std::vector<Duration> NodeData::RecordStart() const {
  constexpr size_t kMaxCrashes = 1000;
  const std::string path = dir_->path() + "/CRASHES";
  std::ifstream file(path);
  if (dir_->was_clean()) {
    if (file.is_open()) storage::RemoveFile(path).IgnoreError();
    return {};
  }
  const int64_t now = absl::ToUnixMillis(absl::Now());
  std::vector<int64_t> times(std::istream_iterator<int64_t>(file), {});
  std::erase_if(times, [now](int64_t time) { return time < 0 || time > now; });  // A clock was set.
  if (times.size() >= kMaxCrashes) times.erase(times.begin());
  times.push_back(now);
  storage::ReplaceFile(path, fmt::format("{}\n", fmt::join(times, "\n"))).IgnoreError();
  std::vector<Duration> ages(times.size());
  std::ranges::transform(times, ages.begin(),
                         [now](int64_t time) { return std::chrono::milliseconds(now - time); });
  return ages;
}

runtime::DiskUsage NodeData::Measure(const partition::StateTotals& totals) {
  metrics_.NoteState(totals);
  CheckDiskSpeedOnce();
  disk_->Measure(on_disk_->passing_bytes(), log_->disk_bytes());
  const storage::Volume& disk = disk_->volume();
  const node::Headroom headroom = disk_->HeadroomFor(totals.average_bytes(), *on_disk_);
  on_disk_->SetFreeSpace(disk.free_bytes);
  const StorageMetrics::Disk found{.log_bytes = log_->disk_bytes(),
                                   .data_bytes = store_->disk_bytes(),
                                   .free_bytes = disk.free_bytes,
                                   .capacity_bytes = disk.capacity_bytes,
                                   .full = headroom.full,
                                   .renewed = renewal_->before().has_value()};
  metrics_.NoteDisk(found);
  const storage::CacheFigures reads = store_->cache_figures();
  cache_advisor_.Note({clock_.Now(), found.data_bytes, reads.hits, reads.misses},
                      [this] { return kCacheBytesPerBlockByte * on_disk_->BlockCacheNeeded(); });
  has_space_for_copy_ = disk_->HasSpaceFor(found.data_bytes + found.log_bytes);
  const auto topology = renewal_->is_in_progress() ? ReadTopology() : std::nullopt;
  if (topology) renewal_->Tend(*topology, identity_.node_uuid);
  return {.used_bytes = found.log_bytes + found.data_bytes,
          .disk = {.used_bytes = disk.capacity_bytes - disk.free_bytes,
                   .capacity_bytes = disk.capacity_bytes},
          .headroom = headroom,
          .damage = on_disk_->damage(),
          .was_damaged = on_disk_->was_damaged()};
}

// Rates the disk by the first real log syncs, so that the start needs no benchmark.
void NodeData::CheckDiskSpeedOnce() {
  if (disk_checked_) return;
  const Durations syncs = metrics_.syncs();
  if (syncs.count() < kEnoughSyncs) return;
  disk_checked_ = true;
  if (const auto line = CheckDiskSpeed(syncs)) logger_.Write(*line);
}

// Exits without destructors, because an orderly shutdown would send messages.
void NodeData::Fail(const Status& status) const {
  logger_.Write(ErrorLine("stopping at once: " + Message(Explain(status))));
  observability::AwaitLines();
  _exit(StorageFailure(status).code);
}

// The mark is stored in the directory, because peers might not notice again that its data is out of
// date. The next start raises the node's start counter, so it may look like an ordinary restart.
void NodeData::Condemn(const std::string& why) const {
  if (const Status written = dir_->Condemn(why); !written.ok()) {
    logger_.Write(ErrorLine("do not start kvd on this directory again: " + Message(written)));
  }
  Fail(MakeStatus(StatusCode::kFailedPrecondition, why));
}

Status NodeData::Close() {
  machines_.clear();
  store_.reset();
  on_disk_.reset();
  log_.reset();
  return dir_->MarkClean();
}

}  // namespace kvd::daemon
