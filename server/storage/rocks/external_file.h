// An SST file that is written outside the database, and then ingested. Private to rocks/.
//
// Threading: one thread at a time.
#pragma once

#include <rocksdb/sst_file_writer.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "common/status.h"
#include "server/storage/rocks/database.h"

namespace kvd::storage {

// An error of Add(), Ingest() or Copy() makes the database unusable, as a failed flush does.
class ExternalFile {
 public:
  // Removes the files that a crash has left.
  static void RemoveAll(const Database& db);

  // `db` must outlive this object. `number` distinguishes its external files.
  ExternalFile(Database& db, uint64_t number);
  ~ExternalFile();  // Discards the records, unless the database has got them.
  ExternalFile(const ExternalFile&) = delete;
  ExternalFile& operator=(const ExternalFile&) = delete;

  // Whether the file could be created. Only then may the other methods be called.
  [[nodiscard]] bool Create();

  // REQUIRES: keys ascend.
  [[nodiscard]] Status Add(std::string_view key, std::string_view record);

  // Either call ends the file, and makes its records visible. Copy() writes them to the memtable,
  // and so does Ingest() if the database refuses the file. REQUIRES: there is a record.
  [[nodiscard]] Status Ingest();
  [[nodiscard]] Status Copy();

  [[nodiscard]] uint64_t added_bytes() const { return added_bytes_; }
  [[nodiscard]] uint64_t file_bytes() { return writer_.FileSize(); }

 private:
  [[nodiscard]] Status CopyRecords();
  [[nodiscard]] Status Require(const rocksdb::Status& status) const;

  Database& db_;
  const std::string path_;
  const rocksdb::Options options_;
  rocksdb::SstFileWriter writer_;
  uint64_t added_bytes_ = 0;
};

}  // namespace kvd::storage
