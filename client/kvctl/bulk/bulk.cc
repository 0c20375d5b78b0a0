#include "client/kvctl/bulk/bulk.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"
#include "common/unicode/width.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

constexpr Duration kBulkInterval = std::chrono::milliseconds(100);

}  // namespace

std::optional<Duration> BulkTimeout(const Session& session) {
  return session.settings().timeout_given ? session.TimeLeft() : kBulkPolicy.give_up_after;
}

Retrier BulkRetrier(const Session& session) {
  return {session, kBulkPolicy, {.describe = std::bind_front(BulkFailure, std::cref(session))}};
}

bool WaitsForFirstPage(const Session& session, const client::Error& error) {
  return session.settings().timeout_given && error.kind != client::ErrorKind::kUnreachable;
}

UnixMillis WallClockNow() {
  return static_cast<UnixMillis>(Milliseconds(std::chrono::system_clock::now().time_since_epoch()));
}

Status CheckTimeLeft(const Session& session) {
  if (!session.IsOutOfTime()) return OkStatus();
  return MakeStatus(StatusCode::kDeadlineExceeded, NotDoneInTime().message);
}

Result<> PrintSummary(Session& session, std::string_view summary) {
  if (session.settings().quiet && !session.json()) return Ok();
  return session.Print(Fold(summary, session.columns()), "the command is done");
}

Failure BulkFailure(const Session& session, const client::Error& error) {
  if (session.IsOutOfTime()) return WithSuffix(NotDoneInTime(), ": " + error.message);
  Failure failure = FromError(error);
  // Drop the advice to retry with the request id: the user repeats the whole command instead.
  if (failure.exit_code == ExitCode::kOutcomeUnknown) failure.message = error.message;
  failure.metadata.erase("request_id");
  return failure;
}

BulkProgress::BulkProgress(Session& session, std::string_view title)
    : session_(session), title_(title), line_(session) {}

void BulkProgress::Show(uint64_t keys, uint64_t done, uint64_t total,
                        std::optional<uint64_t> bytes) {
  const Duration now = std::chrono::steady_clock::now() - started_at_;
  if (title_.empty() || now < next_update_) return;
  next_update_ = now + kBulkInterval;
  const uint64_t percent = total == 0 ? 0 : std::min(done, total) * 100 / total;
  const auto rate = static_cast<uint64_t>(speedometer_.OnPoll(bytes.value_or(keys), now));
  std::string figures =
      fmt::format("{}{} keys   {}/s", total == 0 ? "" : fmt::format("{}%   ", percent),
                  FormatCount(keys), bytes ? FormatBytes(rate) : FormatCount(rate));
  if (bytes && done > 0 && done < total) {
    figures += fmt::format("   {} left", FormatAge(Duration(now.count() / done * (total - done))));
  }
  const std::string plain = title_ + "  " + figures;
  const size_t columns = session_.console().err_columns();
  line_.Show(total == 0 ? plain : BarLine(title_ + "  ", percent, figures, columns), plain,
             milestones_.OnPoll(percent, now));
}

std::string InterruptedText(const Session& session, std::string_view advice) {
  return fmt::format("{}kvctl: interrupted; {}\n", session.settings().animated ? "\r\x1b[K" : "",
                     advice);
}

void NoteIfPattern(Session& session, const client::KeyRange& range) {
  if (range.prefix.ends_with('*')) session.Note("a prefix is no pattern; try it without the *");
}

Duration PageTimeout(const Session& session) {
  return CallTimeout(session, kBulkPolicy);
}

Result<> WalkRange(Session& session, RangeQuery query, std::string_view title,
                   const PageVisitor& visit) {
  if (const auto id = DiscoverNodes(session).cluster_id) session.Pin(*id);
  query.options.timeout = PageTimeout(session);
  KVD_RETURN_IF_ERROR(session.PinHere(query.options.timeout));
  auto walk = client::PartitionWalk::Open(session.cluster(), query.range, query.options);
  if (!walk.ok()) return walk.error();
  BulkProgress progress(session, title);
  uint64_t keys = 0;
  while (true) {
    KVD_ASSIGN_OR_RETURN(const auto page,
                         BulkRetrier(session).Run([&] { return walk->NextPage(); }));
    if (!page) return Ok();
    if (session.IsOutOfTime()) return NotDoneInTime();
    KVD_RETURN_IF_ERROR(visit(*page, *walk));
    keys += page->count;
    progress.Show(keys, walk->partitions_done(), walk->partitions() > 1 ? walk->partitions() : 0);
  }
}

Result<uint64_t> CountRange(Session& session, RangeQuery query) {
  query.options.want = client::Want::kCount;
  uint64_t count = 0;
  const auto add = [&](const client::ScanPage& page, const client::PartitionWalk&) {
    count += page.count;
    return Ok();
  };
  const std::string_view title = session.settings().animated ? "counting" : "";
  // A count has printed nothing yet, so it can start again if it loses its snapshot.
  constexpr int kMostCounts = 3;
  for (int counts = 1;; ++counts, count = 0) {
    const Result<> walked = WalkRange(session, query, title, add);
    if (walked.ok()) return count;
    if (walked.exit_code() != ExitCode::kNotFound || counts == kMostCounts) return walked.status();
  }
}

void AnnounceToAuditLog(Session& session, const client::RestoreNotice& notice) {
  const auto told =
      client::Admin(session.cluster()).AnnounceRestore(notice, {.timeout = BulkTimeout(session)});
  if (told.ok()) return;
  session.Warn("NOT_AUDITED", "the audit log may lack this command: " + told.error().message);
}

Result<> ConfirmCluster(Session& session, const CommandLine& line, std::string_view danger) {
  const std::string_view command = line.command->name;
  const std::string* name = line.Value("confirm");
  if (name == nullptr) {
    return UsageFailure(
        fmt::format("{}: {}; to go on, name the cluster: --confirm CLUSTER", command, danger));
  }
  const auto ping = session.cluster().Ping({.timeout = session.TimeLeft()});
  if (!ping.ok()) return ping.error();
  if (ping->cluster_id) session.Pin(*ping->cluster_id);
  if (*name == ping->cluster) return Ok();
  return UsageFailure(fmt::format("{}: --confirm says {}, and the cluster is {}", command,
                                  config::InQuotes(*name), config::InQuotes(ping->cluster)));
}

}  // namespace kvd::kvctl
