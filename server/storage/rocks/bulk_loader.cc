#include "server/storage/rocks/bulk_loader.h"

#include <algorithm>
#include <variant>

#include "server/storage/keys.h"
#include "server/storage/record.h"

namespace kvd::storage {
namespace {

constexpr uint64_t kSmallestFilesPerFile = 32;

// The index and filter of a file are in memory until it ends, however well its records compress.
constexpr uint64_t kMaxCompression = 4;

bool DropsTable(const StoreBatch::Change& change, Generation table) {
  const auto* drop = std::get_if<StoreBatch::DropGeneration>(&change);
  if (drop == nullptr) return std::holds_alternative<StoreBatch::DropPartition>(change);
  return table == drop->generation || table == PartTableOf(drop->generation);
}

}  // namespace

BulkLoader::BulkLoader(Database& db, uint64_t file_bytes)
    : db_(db), file_bytes_(file_bytes), min_bytes_(file_bytes / kSmallestFilesPerFile) {
  ExternalFile::RemoveAll(db_);
}

bool BulkLoader::Accepts(const StoreBatch& batch) {
  const auto needs_values = [](const StoreBatch::Change& change) {
    return std::holds_alternative<StoreBatch::Delete>(change) ||
           std::holds_alternative<StoreBatch::SetApplied>(change) ||
           std::holds_alternative<StoreBatch::DropGeneration>(change) ||
           std::holds_alternative<StoreBatch::DropPartition>(change);
  };
  return batch.is_bulk() && std::ranges::none_of(batch.changes(), needs_values);
}

StatusOr<std::vector<const StoreBatch::Change*>> BulkLoader::Load(
    std::span<const StoreBatch::Change* const> changes) {
  const absl::MutexLock lock(&mu_);
  std::vector<const StoreBatch::Change*> rest;
  for (const StoreBatch::Change* change : changes) {
    if (const auto* put = std::get_if<StoreBatch::Put>(change)) {
      KVD_ASSIGN_OR_RETURN(const bool is_taken, Take(*put));
      if (is_taken) continue;
    }
    rest.push_back(change);
  }
  return rest;
}

Status BulkLoader::FinishBefore(const StoreBatch& batch) {
  const absl::MutexLock lock(&mu_);
  for (const StoreBatch::Change& change : batch.changes()) {
    if (loads_.empty()) break;
    const PartitionId partition = std::visit([](const auto& one) { return one.partition; }, change);
    for (auto load = loads_.lower_bound(Table(partition, 0));
         load != loads_.end() && load->first.first == partition; load = loads_.erase(load)) {
      KVD_RETURN_IF_ERROR(EndFile(load->second, DropsTable(change, load->first.second)));
    }
  }
  return OkStatus();
}

Status BulkLoader::Publish(PartitionId partition, Generation generation) {
  const absl::MutexLock lock(&mu_);
  const auto load = loads_.find(Table(partition, generation));
  if (load == loads_.end()) return OkStatus();
  load->second.bytes = 0;  // Frequent calls must not cost a file each.
  return EndFile(load->second);
}

StatusOr<bool> BulkLoader::Take(const StoreBatch::Put& put) {
  Progress& load = loads_[Table(put.partition, put.generation)];
  if (put.key <= load.highest_key) {  // It may overwrite a key of the file.
    load.bytes = 0;
    KVD_RETURN_IF_ERROR(EndFile(load));
    return false;
  }
  load.highest_key = put.key;
  const bool is_taken = load.file != nullptr || BeginFile(load);
  load.bytes += put.key.size() + put.value.value.size();
  if (!is_taken) return false;
  ExternalFile& file = *load.file;
  KVD_RETURN_IF_ERROR(
      file.Add(DataKey(put.partition, put.generation, put.key), EncodeStoredValue(put.value)));
  if (std::max(file.file_bytes(), file.added_bytes() / kMaxCompression) >= file_bytes_) {
    KVD_RETURN_IF_ERROR(EndFile(load));
  }
  return true;
}

bool BulkLoader::BeginFile(Progress& load) {
  if (load.bytes <= min_bytes_ || open_files_ == kMaxOpenFiles || !has_space_) return false;
  auto file = std::make_unique<ExternalFile>(db_, ++last_number_);
  if (!db_.damage().ok() || !file->Create()) {
    load.bytes = 0;
    return false;
  }
  load.file = std::move(file);
  ++open_files_;
  return true;
}

Status BulkLoader::EndFile(Progress& load, bool is_dropped) {
  const std::unique_ptr<ExternalFile> file = std::move(load.file);
  if (file == nullptr) return OkStatus();
  --open_files_;
  if (is_dropped) return OkStatus();
  return file->added_bytes() < min_bytes_ ? file->Copy() : file->Ingest();
}

}  // namespace kvd::storage
