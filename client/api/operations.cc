#include <future>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "client/api/atomic_read.h"
#include "client/api/submit.h"
#include "client/client.h"
#include "client/core/core.h"
#include "client/pipeline.h"

namespace kvd::client {
namespace {

WriteOptions AsWriteOptions(const RepeatOptions& options) {
  return {.timeout = options.timeout, .request_id = options.request_id};
}

std::vector<Result<DeleteAnswer>> DeleteEach(Core& core, const std::vector<std::string>& keys,
                                             const CallOptions& options) {
  const WriteOptions each{.timeout = options.timeout};
  return SubmitForEach<DeleteAnswer>(core, keys,
                                     [&](const auto& key) { return Op::Delete(key, each); });
}

}  // namespace

Result<GetAnswer> Client::Get(std::string_view key, ReadOptions options) const {
  return core_->Execute<GetAnswer>(Op::Get(key, /*omit_value=*/false, options));
}

Result<ExistsAnswer> Client::Exists(std::string_view key, ReadOptions options) const {
  return core_->Execute<ExistsAnswer>(Op::Get(key, /*omit_value=*/true, options));
}

Result<PutAnswer> Client::Put(std::string_view key, std::string_view value,
                              const WriteOptions& options) const {
  return core_->Execute<PutAnswer>(Op::Put(key, value, options));
}

Result<DeleteAnswer> Client::Delete(std::string_view key, const WriteOptions& options) const {
  return core_->Execute<DeleteAnswer>(Op::Delete(key, options));
}

Result<IncrementAnswer> Client::Increment(std::string_view key, int64_t by,
                                          const RepeatOptions& options) const {
  return core_->Execute<IncrementAnswer>(Op::Increment(key, by, AsWriteOptions(options)));
}

Result<IncrementAnswer> Client::IncrementWith(std::string_view key, int64_t by,
                                              const WriteOptions& options) const {
  return core_->Execute<IncrementAnswer>(Op::Increment(key, by, options));
}

Result<TouchAnswer> Client::Touch(std::string_view key, const WriteOptions& options) const {
  return core_->Execute<TouchAnswer>(Op::Touch(key, options));
}

Result<AppendAnswer> Client::Append(std::string_view log, std::string_view value,
                                    const AppendOptions& options) const {
  return core_->Execute<AppendAnswer>(Op::Append(log, value, options));
}

Result<BatchAnswer> Client::Batch(const std::vector<BatchItem>& items,
                                  const RepeatOptions& options) const {
  return core_->Execute<BatchAnswer>(Op::Batch(items, options));
}

Result<TransactAnswer> Client::Transact(const std::vector<BatchItem>& items,
                                        const RepeatOptions& options) const {
  return core_->Execute<TransactAnswer>(Op::Transact(items, options));
}

Result<std::vector<GetAnswer>> Client::Read(const std::vector<std::string>& keys,
                                            CallOptions options) const {
  if (keys.empty()) return std::vector<GetAnswer>();
  return ReadAllPieces(*core_, Op::Read(keys, /*omit_values=*/false, options, kMaxReadKeys));
}

std::vector<Result<GetAnswer>> Client::GetMany(const std::vector<std::string>& keys,
                                               ReadOptions options) const {
  return GetManyKeys(*core_, keys, options);
}

std::vector<Result<PutAnswer>> Client::PutMany(
    const std::vector<std::pair<std::string, std::string>>& entries,
    const PutManyOptions& options) const {
  // Concurrent writes of one key may be applied in any order, so only its last value is sent.
  absl::flat_hash_map<std::string_view, size_t> write_of_key;
  write_of_key.reserve(entries.size());
  std::vector<std::pair<std::string_view, std::string_view>> writes;
  writes.reserve(entries.size());
  for (const auto& [key, value] : entries) {
    const auto [known, is_new] = write_of_key.try_emplace(key, writes.size());
    if (is_new) {
      writes.emplace_back(key, value);
    } else {
      writes[known->second].second = value;
    }
  }
  const WriteOptions each{.timeout = options.timeout,
                          .expiry = options.ttl ? Expiry::Ttl(*options.ttl) : Expiry{}};
  auto written = SubmitForEach<PutAnswer>(
      *core_, writes, [&](const auto& write) { return Op::Put(write.first, write.second, each); });
  if (writes.size() == entries.size()) return written;
  std::vector<Result<PutAnswer>> results;
  results.reserve(entries.size());
  for (const auto& entry : entries) results.push_back(written[write_of_key.at(entry.first)]);
  return results;
}

std::vector<Result<DeleteAnswer>> Client::DeleteMany(const std::vector<std::string>& keys,
                                                     CallOptions options) const {
  return DeleteEach(*core_, keys, options);
}

void Pipeline::Get(std::string_view key, Done<GetAnswer> done, const ReadOptions& options) {
  core_->Submit<GetAnswer>(Op::Get(key, /*omit_value=*/false, options), std::move(done));
}

std::future<Result<GetAnswer>> Pipeline::Get(std::string_view key, const ReadOptions& options) {
  return SubmitForFuture<GetAnswer>(*core_, Op::Get(key, /*omit_value=*/false, options));
}

void Pipeline::Exists(std::string_view key, Done<ExistsAnswer> done, const ReadOptions& options) {
  core_->Submit<ExistsAnswer>(Op::Get(key, /*omit_value=*/true, options), std::move(done));
}

void Pipeline::Put(std::string_view key, std::string_view value, Done<PutAnswer> done,
                   const WriteOptions& options) {
  core_->Submit<PutAnswer>(Op::Put(key, value, options), std::move(done));
}

std::future<Result<PutAnswer>> Pipeline::Put(std::string_view key, std::string_view value,
                                             const WriteOptions& options) {
  return SubmitForFuture<PutAnswer>(*core_, Op::Put(key, value, options));
}

void Pipeline::Delete(std::string_view key, Done<DeleteAnswer> done, const WriteOptions& options) {
  core_->Submit<DeleteAnswer>(Op::Delete(key, options), std::move(done));
}

std::future<Result<DeleteAnswer>> Pipeline::Delete(std::string_view key,
                                                   const WriteOptions& options) {
  return SubmitForFuture<DeleteAnswer>(*core_, Op::Delete(key, options));
}

void Pipeline::Increment(std::string_view key, int64_t by, Done<IncrementAnswer> done,
                         const RepeatOptions& options) {
  core_->Submit<IncrementAnswer>(Op::Increment(key, by, AsWriteOptions(options)), std::move(done));
}

std::future<Result<IncrementAnswer>> Pipeline::Increment(std::string_view key, int64_t by,
                                                         const RepeatOptions& options) {
  return SubmitForFuture<IncrementAnswer>(*core_, Op::Increment(key, by, AsWriteOptions(options)));
}

void Pipeline::IncrementWith(std::string_view key, int64_t by, Done<IncrementAnswer> done,
                             const WriteOptions& options) {
  core_->Submit<IncrementAnswer>(Op::Increment(key, by, options), std::move(done));
}

std::future<Result<IncrementAnswer>> Pipeline::IncrementWith(std::string_view key, int64_t by,
                                                             const WriteOptions& options) {
  return SubmitForFuture<IncrementAnswer>(*core_, Op::Increment(key, by, options));
}

void Pipeline::Touch(std::string_view key, Done<TouchAnswer> done, const WriteOptions& options) {
  core_->Submit<TouchAnswer>(Op::Touch(key, options), std::move(done));
}

std::future<Result<TouchAnswer>> Pipeline::Touch(std::string_view key,
                                                 const WriteOptions& options) {
  return SubmitForFuture<TouchAnswer>(*core_, Op::Touch(key, options));
}

void Pipeline::Append(std::string_view log, std::string_view value, Done<AppendAnswer> done,
                      const AppendOptions& options) {
  core_->Submit<AppendAnswer>(Op::Append(log, value, options), std::move(done));
}

std::future<Result<AppendAnswer>> Pipeline::Append(std::string_view log, std::string_view value,
                                                   const AppendOptions& options) {
  return SubmitForFuture<AppendAnswer>(*core_, Op::Append(log, value, options));
}

void Pipeline::Batch(const std::vector<BatchItem>& items, Done<BatchAnswer> done,
                     const RepeatOptions& options) {
  core_->Submit<BatchAnswer>(Op::Batch(items, options), std::move(done));
}

std::future<Result<BatchAnswer>> Pipeline::Batch(const std::vector<BatchItem>& items,
                                                 const RepeatOptions& options) {
  return SubmitForFuture<BatchAnswer>(*core_, Op::Batch(items, options));
}

void Pipeline::Transact(const std::vector<BatchItem>& items, Done<TransactAnswer> done,
                        const RepeatOptions& options) {
  core_->Submit<TransactAnswer>(Op::Transact(items, options), std::move(done));
}

std::future<Result<TransactAnswer>> Pipeline::Transact(const std::vector<BatchItem>& items,
                                                       const RepeatOptions& options) {
  return SubmitForFuture<TransactAnswer>(*core_, Op::Transact(items, options));
}

void Pipeline::Read(const std::vector<std::string>& keys, Done<std::vector<GetAnswer>> done,
                    const CallOptions& options) {
  if (keys.empty()) return done(std::vector<GetAnswer>());
  core_->Submit<std::vector<GetAnswer>>(
      Op::Read(keys, /*omit_values=*/false, options, kMaxReadKeys), std::move(done));
}

std::future<Result<std::vector<GetAnswer>>> Pipeline::Read(const std::vector<std::string>& keys,
                                                           const CallOptions& options) {
  if (keys.empty()) {
    std::promise<Result<std::vector<GetAnswer>>> nothing;
    nothing.set_value(std::vector<GetAnswer>());
    return nothing.get_future();
  }
  return SubmitForFuture<std::vector<GetAnswer>>(
      *core_, Op::Read(keys, /*omit_values=*/false, options, kMaxReadKeys));
}

void Pipeline::Scan(const KeyRange& range, Done<ScanPage> done, const ScanOptions& options) {
  core_->Submit<ScanPage>(Op::Scan(range, options), std::move(done));
}

std::future<Result<ScanPage>> Pipeline::Scan(const KeyRange& range, const ScanOptions& options) {
  return SubmitForFuture<ScanPage>(*core_, Op::Scan(range, options));
}

std::vector<Result<GetAnswer>> Pipeline::GetMany(const std::vector<std::string>& keys,
                                                 const ReadOptions& options) {
  return GetManyKeys(*core_, keys, options);
}

std::vector<Result<DeleteAnswer>> Pipeline::DeleteMany(const std::vector<std::string>& keys,
                                                       const CallOptions& options) {
  return DeleteEach(*core_, keys, options);
}

}  // namespace kvd::client
