#include "client/kvctl/keys/delete_prefix.h"

#include <fmt/format.h>

#include <deque>
#include <future>
#include <optional>
#include <string>
#include <variant>

#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/guards.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/keys/bulk.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {
namespace {

// False: there is no key to ask about.
std::variant<bool, Failure> MayDelete(Session& session, const CommandLine& line,
                                      const RangeQuery& query) {
  if (query.range.prefix.empty() || line.Has("confirm")) {
    if (const auto failure = ConfirmCluster(session, line, "an empty prefix deletes all keys")) {
      return *failure;
    }
    return true;
  }
  if (session.settings().yes) return true;
  if (!session.settings().may_ask) {
    return UsageFailure(
        "del: nobody can be asked here; add --yes to delete, or see the keys with kvctl keys");
  }
  const auto count = CountRange(session, query);
  if (const auto* failure = std::get_if<Failure>(&count)) return *failure;
  if (std::get<uint64_t>(count) == 0) return false;
  if (!session.Confirm(fmt::format("Delete {} with the prefix {}?",
                                   Plural(std::get<uint64_t>(count), "key"),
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
    failure_ = WalkRange(session_, query, "deleting",
                         [&](const client::ScanPage& page, const client::PartitionWalk&) {
                           Send(page);
                           return failure_;
                         });
    while (!pending_.empty()) AwaitOldest();
  }

  ExitCode Report(const client::KeyRange& range) {
    std::string done = "deleted " + Plural(deleted_, "key");
    if (kept_ > 0) done += fmt::format(", kept {} written meanwhile", kept_);
    if (failure_) {
      if (deleted_ > 0) failure_->message += fmt::format("; {}, run it again for the rest", done);
      return session_.Fail(*failure_);
    }
    if (deleted_ + kept_ == 0) NoteIfPattern(session_, range);
    if (session_.json()) {
      return session_.Print(fmt::format("{{\"deleted\":{},\"kept\":{}}}\n", deleted_, kept_), done);
    }
    return session_.settings().quiet ? ExitCode::kDone : session_.Print(done + "\n", done);
  }

 private:
  void Send(const client::ScanPage& page) {
    for (const client::ScanEntry& entry : page.entries) {
      if (pending_.size() == client::PipelineOptions{}.max_underway) AwaitOldest();
      if (failure_) return;
      const client::WriteOptions options{.timeout = BulkTimeout(session_),
                                         .if_version = entry.version};
      pending_.push_back(pipeline_.Delete(entry.key, options));
    }
  }

  void AwaitOldest() {
    const auto answer = pending_.front().get();
    pending_.pop_front();
    if (!answer.ok()) {
      if (!failure_) failure_ = BulkFailure(session_, answer.error());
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
  std::optional<Failure> failure_;  // The first one.
};

}  // namespace

ExitCode DeletePrefix(Session& session, const CommandLine& line) {
  if (!line.arguments.empty()) {
    return session.Fail(UsageFailure("del: give keys or --prefix PREFIX, not both"));
  }
  const auto query = RangeQueryOf(line, client::Want::kHeads);
  if (const auto* failure = std::get_if<Failure>(&query)) return session.Fail(*failure);
  if (session.Cluster() == nullptr) return ExitCode::kUsage;
  session.LiftDefaultTimeout();
  const auto may = MayDelete(session, line, std::get<RangeQuery>(query));
  if (const auto* failure = std::get_if<Failure>(&may)) return session.Fail(*failure);
  client::Pipeline* pipeline = session.Pipeline();
  if (pipeline == nullptr) return ExitCode::kUsage;

  PrefixDeleter deleter(session, *pipeline);
  if (std::get<bool>(may)) deleter.Delete(std::get<RangeQuery>(query));
  return deleter.Report(std::get<RangeQuery>(query).range);
}

}  // namespace kvd::kvctl
