#include "client/transactions/transaction_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <iterator>
#include <utility>

#include "client/codec/own_errors.h"
#include "client/codec/translate.h"
#include "client/core/core.h"
#include "client/transport/catch.h"
#include "common/bytes.h"

namespace kvd::client {
namespace {

std::string WhatOf(const std::exception_ptr& thrown) {
  try {
    std::rethrow_exception(thrown);
  } catch (const std::exception& exception) {
    return exception.what();
  } catch (...) {
    return "an exception of another type than std::exception";
  }
}

Error WithCause(Error error, const std::string& cause) {
  error.message += "; the function had failed, perhaps on reads of different moments: " + cause;
  error.metadata["cause"] = cause;
  return error;
}

Error NoSingleValue(const std::string& key) {
  return {.kind = ErrorKind::kRefused,
          .reason = Reason::kBadRequest,
          .message = fmt::format("key {} is a large collection or string, which a transaction "
                                 "function cannot read; not written; use the Redis port",
                                 Quoted(key)),
          .metadata = {{"field", "accepts_parts"}}};
}

Error FunctionTooSlow() {
  return {.kind = ErrorKind::kTimedOut,
          .message =
              "the time of the transaction was up before its function returned; not written; allow "
              "it more time",
          .timed_out = true};
}

// An error without a request id says that the partition has forgotten the commit.
Error WithCommit(Error unknown, const Op& commit) {
  const auto id = IdToRepeat(unknown);
  if (!id) return unknown;
  UnsettledCommit unsettled{commit.request->transact(), *id};
  unsettled.request.clear_reservation();
  unknown.commit = std::make_shared<const UnsettledCommit>(std::move(unsettled));
  unknown.message += "; to settle it, pass this error to Client::Settle()";
  return unknown;
}

}  // namespace

Error LockLost(const std::string& key) {
  return {.kind = ErrorKind::kRefused,
          .reason = Reason::kBadRequest,
          .message = fmt::format("the transaction requires the lock {}, which is lost or released; "
                                 "not written; acquire the lock again",
                                 Quoted(key)),
          .metadata = {{"lost_lock", key}}};
}

Result<TransactAnswer> TransactionRun::Execute(const std::function<void(Transaction&)>& function,
                                               const Expected& expected) {
  reservation_.BeginRun();
  // If the values are too large for one read, the function reads them in its own steps.
  if (auto error = Fetch(expected.keys, expected.ranges, prefetched_); error && IsOutage(*error)) {
    return *error;
  }
  Transaction transaction(*this);
  if (const auto thrown = Catch([&] { function(transaction); })) {
    auto confirmed = ConfirmAndRelease();
    if (!confirmed.ok()) return WithCause(confirmed.error(), WhatOf(thrown));
    if (confirmed->written()) std::rethrow_exception(thrown);
    return confirmed;
  }
  if (error_) return EndWithError(*error_);
  return effects_.writes() ? Commit() : EndWithoutWrites();
}

void TransactionRun::Release() {
  if (reservation_.token().empty() || std::exchange(has_released_, true)) return;
  (void)reservation_.Release(FetchedKeys());
}

TransactionRun::Keys TransactionRun::ReadKeys() const {
  Keys keys;
  for (const auto& [key, entry] : read_) keys.push_back(key);
  return keys;
}

TransactionRun::Keys TransactionRun::FetchedKeys() const {
  Keys keys = ReadKeys();
  for (const auto& [key, entry] : prefetched_) {
    if (keys.size() < kMaxBatchItems) keys.push_back(key);
  }
  return keys;
}

const std::optional<Entry>* TransactionRun::Seen(const std::string& key) const {
  const auto read = read_.find(key);
  return read != read_.end() ? &read->second.entry : scanned_.Find(key);
}

// A refused scan leaves no stamps, so a range that keeps changing cannot delay the refusal.
Result<std::vector<ScanEntry>> TransactionRun::Scan(const KeyRange& range,
                                                    const TransactionScanOptions& options,
                                                    uint64_t most) {
  if (options.limit == 0) return BadRequest("a scan of 0 entries is asked for; ask for 1 or more");
  if (auto error = reservation_.BeforeScan(range)) return *std::move(error);
  const auto pages = FetchPages(range, options);
  if (!pages.ok()) return pages.error();
  auto entries = WithOwnWrites(pages->entries, range, options, effects_.written);
  if (entries.ok() && entries->size() > most) {
    return BadRequest(fmt::format(
        "the range to delete has more than {} keys, which is the limit of a transaction; nothing "
        "was deleted; delete it in parts, or with the defaults of Client::DeletePrefix()",
        most));
  }
  scanned_.Add(range, options, *pages);
  asked_ranges_.push_back(range);
  if (!options.reverse || pages->is_complete) checked_ranges_.push_back(range);
  return entries;
}

Result<StampedPages> TransactionRun::FetchPages(const KeyRange& range,
                                                const TransactionScanOptions& options) {
  const uint64_t needed = StoredKeysNeeded(range, options.limit, effects_.written);
  ScanOptions next{.want = options.keys_only ? Want::kKeys : Want::kValues,
                   .max_bytes = kMaxPageBytes,
                   .reverse = options.reverse,
                   .atomic = false};
  StampedPages pages;
  while (!pages.is_complete && pages.entries.size() < needed) {
    next.timeout = limit_.left();
    next.limit =
        static_cast<uint32_t>(std::min<uint64_t>(needed - pages.entries.size(), kMaxPageEntries));
    const auto op = AcceptingParts(Op::Scan(range, next));
    if (op.ok()) op->request->mutable_scan()->set_want_stamp(true);
    auto page = core_.Execute<StampedPage>(op);
    if (!page.ok()) return page.error();
    const auto large = std::ranges::find_if(page->entries, &ScanEntry::has_parts);
    if (large != page->entries.end() && !options.keys_only) return NoSingleValue(large->key);
    pages.stamps[page->stamp] = page->entries.size();
    std::ranges::move(page->entries, std::back_inserter(pages.entries));
    pages.is_complete = page->next.empty();
    next.after = page->next;
    if (auto excess = scanned_.RefuseExcess(pages)) return *std::move(excess);
  }
  return pages;
}

std::optional<Error> TransactionRun::Read(const Keys& keys) {
  Keys unknown;
  for (const std::string& key : keys) {
    if (Seen(key) != nullptr) continue;
    read_.insert(prefetched_.extract(key));
    if (!read_.contains(key)) unknown.push_back(key);
  }
  if (auto error = Fetch(unknown, {}, read_)) return error;
  for (const std::string& key : keys) {
    if (const auto& entry = *Seen(key); entry && entry->has_parts) return NoSingleValue(key);
  }
  return std::nullopt;
}

std::optional<Error> TransactionRun::Fetch(const Keys& keys, const KeyRanges& ranges,
                                           KeyReads& into) {
  auto answers = reservation_.Read(keys, ranges);
  if (!answers.ok()) return answers.error();
  if (!keys.empty()) ++moments_;
  for (size_t i = 0; i < keys.size(); ++i) {
    GetAnswer& get = (*answers)[i];
    into.emplace(keys[i], KeyRead{std::move(get.entry), get.expires.has_value()});
  }
  return std::nullopt;
}

void TransactionRun::Fail(Error error) {
  if (!error_) error_ = std::move(error);
}

// A refused key or value may have been computed from torn reads, but an outage was not. An outage
// has also used up the time, so the reservation is left to lapse.
Result<TransactAnswer> TransactionRun::EndWithError(const Error& error) {
  if (IsOutage(error)) return error;
  auto confirmed = ConfirmAndRelease();
  if (!confirmed.ok()) return WithCause(confirmed.error(), error.message);
  if (confirmed->written()) return error;
  return confirmed;
}

// A lock's value never comes back, so a lock that is held after the reads was held during them.
Result<TransactAnswer> TransactionRun::EndWithoutWrites() {
  auto confirmed = ConfirmAndRelease();
  if (!confirmed.ok()) return confirmed;
  for (const auto& [key, value] : effects_.locks) {
    const auto get = core_.Execute<GetAnswer>(
        AcceptingParts(Op::Get(key, /*omit_value=*/false, {limit_.left()})));
    if (!get.ok()) return get.error();
    if (!get->entry || get->entry->value != value) return LockLost(key);
  }
  return confirmed;
}

Result<TransactAnswer> TransactionRun::Commit() {
  if (!limit_.Allows(Duration::zero())) {
    Release();
    return FunctionTooSlow();
  }
  const auto op = CommitOp(/*writes=*/true);
  if (!op.ok()) return EndWithError(op.error());
  has_sent_commit_ = true;
  auto answer = core_.Execute<TransactAnswer>(op);
  if (!answer.ok()) {
    const Error& error = answer.error();
    if (error.kind == ErrorKind::kOutcomeUnknown) return WithCommit(error, *op);
    return error.kind == ErrorKind::kRefused ? EndWithError(error) : answer;
  }
  if (answer->written()) reservation_.OnCommitted(checked_ranges_);
  if (answer->written() || answer->range_failed || !IsLostLock(answer->failed_key)) return answer;
  Release();
  return LockLost(answer->failed_key);
}

// Ends a run that does not commit. Reports a key that has changed as a failed condition.
Result<TransactAnswer> TransactionRun::ConfirmAndRelease() {
  if (!scanned_.stamps().empty()) return ConfirmByChecks();
  if (moments_ <= 1) {
    Release();
    return TransactAnswer{};
  }
  const auto by_value = [](const auto& read) { return read.second.is_compared_by_value(); };
  if (std::ranges::none_of(read_, by_value)) return ConfirmByRead(/*omit_values=*/true);
  // The values of several reads may be too large for one.
  auto confirmed = ConfirmByRead(/*omit_values=*/false);
  if (confirmed.ok() || confirmed.error().reason != Reason::kValueTooLarge) return confirmed;
  return ConfirmByChecks();
}

Result<TransactAnswer> TransactionRun::ConfirmByRead(bool omit_values) {
  const Keys keys = FetchedKeys();
  const auto now = reservation_.Release(keys, omit_values);
  if (!now.ok()) return now.error();
  has_released_ = true;
  for (size_t i = 0; i < read_.size(); ++i) {
    const std::optional<Entry>& entry = (*now)[i].entry;
    if (!read_.at(keys[i]).IsConfirmedBy(entry)) {
      return TransactAnswer{entry ? entry->version : 0, keys[i], {}};
    }
  }
  return TransactAnswer{};
}

// Even a single page is not of one moment. Checks change nothing, so their outcome is not unknown.
Result<TransactAnswer> TransactionRun::ConfirmByChecks() {
  auto answer = core_.Execute<TransactAnswer>(CommitOp(/*writes=*/false));
  if (answer.ok() && answer->written()) {
    reservation_.OnCommitted(/*checked=*/{});
    return TransactAnswer{};
  }
  if (!answer.ok() && !IsOutage(answer.error())) Release();
  if (answer.ok() || answer.error().kind != ErrorKind::kOutcomeUnknown) return answer;
  return Error{.kind = ErrorKind::kTimedOut,
               .message =
                   "the reads of the transaction were not confirmed in time; not written; "
                   "run it again",
               .endpoint = answer.error().endpoint,
               .timed_out = true};
}

// Checks of the unused keys end their reservation. If they do not fit, it lapses.
Result<Op> TransactionRun::CommitOp(bool writes) const {
  auto op = CommitOp(writes, prefetched_);
  if (!op.ok()) op = CommitOp(writes, {});
  if (op.ok() && op->writes()) {
    op->request->mutable_transact()->set_reservation(reservation_.token());
  }
  return op;
}

Result<Op> TransactionRun::CommitOp(bool writes, const KeyReads& unused) const {
  const auto items = writes ? CommitItems(effects_, read_, unused) : CommitItems({}, read_, unused);
  if (!items.ok()) return items.error();
  std::vector<std::string> stamps;
  for (const auto& [stamp, keys] : scanned_.stamps()) stamps.push_back(stamp);
  return Op::Transact(*items, {.timeout = limit_.left()}, stamps);
}

// If the function has read and written the lock's key, a mere renewal fails that item. So whenever
// it has read the lock as held, the next run tells.
bool TransactionRun::IsLostLock(const std::string& failed_key) const {
  const auto lock = effects_.locks.find(failed_key);
  if (lock == effects_.locks.end()) return false;
  const auto read = read_.find(failed_key);
  return read == read_.end() || !read->second.entry || read->second.entry->value != lock->second;
}

}  // namespace kvd::client
