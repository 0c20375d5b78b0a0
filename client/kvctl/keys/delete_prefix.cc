// del --prefix: deletes each key of a prefix at the version that a scan found, so that a value
// which is written in between stays.

#include <fmt/format.h>

#include <deque>
#include <future>
#include <nlohmann/json.hpp>
#include <string>

#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/keys/bulk.h"
#include "client/kvctl/keys/commands.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {
namespace {

// Fails unless the user consents to the deletion. Returns false if the keys were counted for the
// prompt and there are none.
Result<bool> MayDelete(Session& session, const CommandLine& line, const RangeQuery& query) {
  KVD_ASSIGN_OR_RETURN(const std::string database, DatabasePrefixOf(line));
  if (query.range.prefix == database || line.Has("confirm")) {
    KVD_RETURN_IF_ERROR(ConfirmCluster(session, line,
                                       database.empty()
                                           ? "an empty prefix deletes all keys"
                                           : "an empty prefix deletes the whole database"));
    return true;
  }
  if (session.settings().yes) return true;
  if (!session.settings().may_ask) {
    return UsageFailure(
        "del: cannot ask for confirmation without a terminal; add --yes to delete, or see the keys "
        "with kvctl keys");
  }
  KVD_ASSIGN_OR_RETURN(const uint64_t count, CountRange(session, query));
  if (count == 0) return false;
  if (!session.Confirm(fmt::format("Delete {} with the prefix {}?", Plural(count, "key"),
                                   ShowKey(query.range.prefix)))) {
    return Failure{.reason = "DECLINED", .message = "nothing was deleted"};
  }
  session.StartClock();
  return true;
}

class PrefixDeleter {
 public:
  PrefixDeleter(Session& session, client::Pipeline& pipeline)
      : session_(session), pipeline_(pipeline) {}

  void Delete(const RangeQuery& query) {
    const LastWords words(InterruptedText(session_, "run it again to delete the rest"));
    result_ = WalkRange(session_, query, "deleting",
                        [&](const client::ScanPage& page, const client::PartitionWalk&) {
                          Send(page);
                          return result_;
                        });
    while (!pending_.empty()) AwaitOldest();
  }

  Result<> Report(const client::KeyRange& range) {
    std::string done = "deleted " + Plural(deleted_, "key");
    if (kept_ > 0) done += fmt::format(", kept {} written meanwhile", kept_);
    if (!result_.ok()) {
      if (deleted_ == 0) return result_;
      return WithSuffix(result_.status(), fmt::format("; {}, run it again for the rest", done));
    }
    if (deleted_ + kept_ == 0) NoteIfPattern(session_, range);
    if (!session_.json()) return session_.PrintUnlessQuiet(done + "\n", done);
    const nlohmann::ordered_json object{{"deleted", deleted_}, {"kept", kept_}};
    return session_.Print(object.dump() + "\n", done);
  }

 private:
  void Send(const client::ScanPage& page) {
    for (const client::ScanEntry& entry : page.entries) {
      if (pending_.size() == client::PipelineOptions{}.max_underway) AwaitOldest();
      if (!result_.ok()) return;
      const client::WriteOptions options{.timeout = BulkTimeout(session_),
                                         .if_version = entry.version};
      pending_.push_back(pipeline_.Delete(entry.key, options));
    }
  }

  void AwaitOldest() {
    const auto answer = pending_.front().get();
    pending_.pop_front();
    if (!answer.ok()) {
      if (result_.ok()) result_ = BulkFailure(session_, answer.error());
      return;
    }
    if (answer->version) ++deleted_;
    if (answer->actual_version.value_or(0) != 0) ++kept_;
  }

  Session& session_;
  client::Pipeline& pipeline_;
  std::deque<std::future<client::Result<client::DeleteAnswer>>> pending_;
  uint64_t deleted_ = 0;
  uint64_t kept_ = 0;
  Result<> result_ = Ok();  // The first failure.
};

}  // namespace

Result<> DeletePrefix(Session& session, const CommandLine& line) {
  if (!line.arguments.empty()) return UsageFailure("del: give keys or --prefix PREFIX, not both");
  KVD_ASSIGN_OR_RETURN(const RangeQuery query, RangeQueryOf(line, client::Want::kHeads));
  KVD_RETURN_IF_ERROR(session.Connect());
  session.LiftDefaultTimeout();
  KVD_ASSIGN_OR_RETURN(const bool may, MayDelete(session, line, query));
  KVD_RETURN_IF_ERROR(session.PinHere(BulkTimeout(session)));
  KVD_ASSIGN_OR_RETURN(client::Pipeline* const pipeline, session.OpenPipeline());

  PrefixDeleter deleter(session, *pipeline);
  if (may) deleter.Delete(query);
  return deleter.Report(query.range);
}

}  // namespace kvd::kvctl
