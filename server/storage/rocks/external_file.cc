#include "server/storage/rocks/external_file.h"

#include <fmt/format.h>
#include <rocksdb/sst_file_reader.h>
#include <unistd.h>

#include <cerrno>
#include <memory>

#include "server/storage/files.h"

namespace kvd::storage {
namespace {

constexpr std::string_view kExternalPrefix = "incoming-";
constexpr size_t kCopiedAtOnce = size_t{256} << 10U;

}  // namespace

void ExternalFile::RemoveAll(const Database& db) {
  const auto names = ListFolder(db.path());
  if (!names.ok()) return;
  for (const std::string& name : *names) {
    if (name.starts_with(kExternalPrefix)) unlink((db.path() + "/" + name).c_str());
  }
}

ExternalFile::ExternalFile(Database& db, uint64_t number)
    : db_(db),
      path_(fmt::format("{}/{}{}", db.path(), kExternalPrefix, number)),
      options_(db.options()),
      writer_(rocksdb::EnvOptions(options_), options_,
              static_cast<rocksdb::ColumnFamilyHandle*>(nullptr),
              /*invalidate_page_cache=*/false) {}

ExternalFile::~ExternalFile() {
  unlink(path_.c_str());  // If it stays, the next start removes it.
}

// A crash during an ingestion leaves a hard link to a live file, which must not be overwritten.
bool ExternalFile::Create() {
  return (unlink(path_.c_str()) == 0 || errno == ENOENT) && writer_.Open(path_).ok();
}

Status ExternalFile::Add(std::string_view key, std::string_view record) {
  added_bytes_ += key.size() + record.size();
  return Require(writer_.Put(key, record));
}

Status ExternalFile::Ingest() {
  KVD_RETURN_IF_ERROR(Require(writer_.Finish()));
  KVD_ASSIGN_OR_RETURN(const bool is_ingested, db_.Ingest(path_));
  return is_ingested ? OkStatus() : CopyRecords();
}

Status ExternalFile::Copy() {
  KVD_RETURN_IF_ERROR(Require(writer_.Finish()));
  return CopyRecords();
}

Status ExternalFile::CopyRecords() {
  rocksdb::SstFileReader reader((rocksdb::Options()));
  KVD_RETURN_IF_ERROR(Require(reader.Open(path_)));
  rocksdb::ReadOptions uncached;
  uncached.fill_cache = false;
  rocksdb::WriteOptions unlogged;
  unlogged.disableWAL = true;
  const std::unique_ptr<rocksdb::Iterator> it(reader.NewIterator(uncached));
  for (it->SeekToFirst(); it->Valid();) {
    rocksdb::WriteBatch batch;
    for (; it->Valid() && batch.GetDataSize() < kCopiedAtOnce; it->Next()) {
      KVD_RETURN_IF_ERROR(Require(batch.Put(it->key(), it->value())));
    }
    KVD_RETURN_IF_ERROR(db_.Write(unlogged, batch));
  }
  return Require(it->status());
}

Status ExternalFile::Require(const rocksdb::Status& status) const {
  return status.ok() ? OkStatus() : db_.Fatal(status, "store a received snapshot in");
}

}  // namespace kvd::storage
