// watch: prints the events of a prefix or a key, or runs a command for each.

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <climits>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/bulk/large_string.h"
#include "client/kvctl/bulk/whole_key.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/watch/commands.h"
#include "client/kvctl/watch/event_command.h"
#include "client/kvctl/watch/patient_watch.h"
#include "client/kvctl/watch/render_event.h"
#include "client/kvctl/watch/resume_file.h"
#include "client/kvctl/watch/told_keys.h"
#include "client/watch/restart.h"
#include "common/collection_format.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

Result<client::WatchedKeys> WatchedKeysOf(const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(std::string bytes,
                       KeyOf(line.arguments.empty() ? "" : line.arguments[0], line));
  if (!line.Has(kWatchedKey)) return client::WatchedKeys{.prefix = std::move(bytes)};
  if (bytes.empty() || line.arguments.empty()) {
    return UsageFailure("watch: --key needs a key: kvctl watch --key KEY");
  }
  return client::WatchedKeys{.key = std::move(bytes)};
}

EventStyle EventStyleOf(Session& session, const CommandLine& line) {
  EventStyle style{.format = session.settings().output,
                   .keys_only = line.Has("keys-only"),
                   .on_terminal = session.console().out_is_terminal()};
  if (line.Has("exec")) style.on_terminal = false;
  if (style.on_terminal && style.format == Format::kRaw) style.format = Format::kText;
  return style;
}

// The beginning of `lines` that a pipe takes in one write, in whole lines if possible.
std::string_view PieceForPipe(std::string_view lines) {
  const std::string_view piece = lines.substr(0, PIPE_BUF);
  const size_t last = piece.rfind('\n');
  return last == std::string_view::npos ? piece : piece.substr(0, last + 1);
}

std::string WarningOf(const ToldKeys::ClusterChange& change) {
  constexpr size_t kKeysInWarning = 5;
  std::string text = fmt::format("the watch has gone from cluster {} to cluster {}",
                                 change.from.ToString(), change.to.ToString());
  const std::vector<std::string>& keys = change.stranded;
  if (!keys.empty()) text += fmt::format(", which lacks {}:", Plural(keys.size(), "key"));
  for (size_t i = 0; i < std::min(keys.size(), kKeysInWarning); ++i) text += " " + ShowKey(keys[i]);
  if (keys.size() > kKeysInWarning) text += " and more";
  if (!keys.empty()) text += ". No deletion is reported for that";
  return text + ". If this is the wrong cluster, check the endpoints";
}

// Hands each update to standard output or to the command, and then to the resume file.
class WatchRun {
 public:
  // `resume` may be null.
  WatchRun(Session& session, const CommandLine& line, client::WatchedKeys keys,
           client::WatchOptions options, ResumeFile* resume)
      : session_(session),
        style_(EventStyleOf(session, line)),
        command_(line.Value("exec")),
        accepts_parts_(line.Has("accept-parts")),
        is_atomic_(options.atomic),
        omits_renewals_(line.Has("changes-only")),
        resume_(resume),
        range_{.prefix = keys.prefix},
        told_({.keys = keys,
               .has_values = !options.omit_values,
               .remembers_keys = command_ != nullptr || !line.Has("restarts"),
               .tells_restarts = line.Has("restarts"),
               .begins_with_state = !options.from_now && options.resume.empty(),
               .has_token = !options.resume.empty()}),
        watch_(session, std::move(keys), std::move(options), outage_) {}

  Result<> Run() {
    if (resume_ != nullptr) KVD_RETURN_IF_ERROR(resume_->Keep(told_));
    Result<> ended = Follow();
    const Result<> saved = resume_ != nullptr ? resume_->Finish() : Ok();
    if (interruption_.asked()) {
      session_.Report(saved);
      interruption_.EndProcess();
    }
    return saved.ok() ? ended : saved;
  }

 private:
  [[nodiscard]] bool MustEnd() const { return interruption_.asked() || session_.IsOutOfTime(); }

  Result<> Follow() {
    while (!MustEnd()) {
      KVD_ASSIGN_OR_RETURN(std::optional<client::WatchUpdate> update,
                           watch_.Next(IsListing() ? std::chrono::milliseconds(1) : kWatchTick));
      if (update && omits_renewals_) {
        std::erase_if(update->events, std::mem_fn(&client::WatchEvent::renewal));
      }
      if (update) KVD_RETURN_IF_ERROR(Handle(*update));
      if (!update) KVD_RETURN_IF_ERROR(ListPage());
      was_caught_up_ = watch_.is_caught_up();
      // Without this, `kvctl watch | head -1` would last until the next event.
      if (command_ == nullptr && session_.console().AwaitReader({}) == Console::Reader::kGone) {
        return ExitWith(ExitCode::kError);
      }
    }
    if (was_caught_up_) return Ok();
    return WithSuffix(NotDoneInTime(), ": the watch has not caught up" + outage_.CauseSuffix());
  }

  Result<> Handle(const client::WatchUpdate& update) {
    const bool catches_up = update.caught_up && !was_caught_up_;
    has_had_events_ |= !update.events.empty();
    told_.OnCluster(update.cluster_id);
    KVD_RETURN_IF_ERROR(command_ == nullptr ? Print(update)
                        : is_atomic_        ? RunCommandOnce(update)
                                            : TellNews(update));
    if (catches_up && command_ == nullptr && session_.json()) {
      KVD_RETURN_IF_ERROR(PrintLines(CaughtUpJson()));
    }
    if (resume_ != nullptr) KVD_RETURN_IF_ERROR(resume_->OnHandled(update));
    KVD_RETURN_IF_ERROR(ListPage());
    if (!catches_up || std::exchange(has_ever_caught_up_, true)) return Ok();
    if (!has_had_events_) NoteIfPattern(session_, range_);
    session_.Note("caught up; waiting for changes");
    return Ok();
  }

  Result<> Print(const client::WatchUpdate& update) {
    KVD_RETURN_IF_ERROR(TellNews(update));
    return is_atomic_ && !update.events.empty() ? PrintLines(EndOfUpdateLine(style_)) : Ok();
  }

  // The events count as told while they are collected, so a failure takes that back.
  Result<> RunCommandOnce(const client::WatchUpdate& update) {
    std::optional<ToldKeys> before;
    if (resume_ != nullptr && (!update.events.empty() || told_.has_doubts())) {
      KVD_RETURN_IF_ERROR(resume_->BeforeCommand());
      before = told_;
    }
    Result<> ran = TellNews(update);
    const std::string lines = std::exchange(collected_, {});
    if (ran.ok() && !lines.empty())
      ran = RunForUpdate(*command_, lines, [&] { return TimeForCommand(); });
    if (!ran.ok() && before) told_ = *std::move(before);
    return ran;
  }

  [[nodiscard]] Duration TimeForCommand() const {
    const Duration unlimited = std::chrono::hours(24) * 365;
    return MustEnd() ? Duration::zero() : session_.TimeLeft().value_or(unlimited);
  }

  [[nodiscard]] bool IsListing() const {
    return told_.needs_list() && watch_.is_caught_up() && !MustEnd() &&
           (!since_failed_page_ || since_failed_page_->Elapsed() >= std::chrono::seconds(1));
  }

  // Reads one page of the list of keys, so that no event waits for a long list. The watch itself
  // reports whatever makes a page fail.
  Result<> ListPage() {
    if (!IsListing()) return Ok();
    const client::Client& cluster = session_.cluster();
    if (!placement_) {
      const auto ring = cluster.GetRing({.timeout = PollTimeout(session_)});
      if (ring.ok() && !ring->partitions.empty()) placement_ = ring->key_placement();
    }
    const auto page = cluster.Scan(range_, {.timeout = PollTimeout(session_),
                                            .want = client::Want::kKeys,
                                            .after = listed_,
                                            .atomic = false});
    if (!placement_ || !page.ok()) {
      since_failed_page_.emplace();
      return Ok();
    }
    told_.OnListed(*page, *placement_);
    listed_ = page->next;
    return resume_ != nullptr ? resume_->OnTold() : Ok();
  }

  Result<> TellNews(const client::WatchUpdate& update) {
    if (command_ == nullptr && told_.CanTellAll(update.events)) {
      KVD_RETURN_IF_ERROR(PrintAll(update.events));
    } else {
      for (std::span rest(update.events); !rest.empty(); rest = rest.subspan(1)) {
        KVD_RETURN_IF_ERROR(Tell(rest));
      }
    }
    if (update.caught_up) KVD_RETURN_IF_ERROR(SettleDoubts());
    told_.OnUpdateDone(update.caught_up);
    if (update.caught_up) {
      if (const auto change = told_.TakeClusterChange()) {
        session_.Warn("CLUSTER_CHANGED", WarningOf(*change));
      }
    }
    return Ok();
  }

  // Tells what the first of `events` means to the reader.
  Result<> Tell(std::span<const client::WatchEvent> events) {
    const std::vector<client::WatchEvent> news = told_.NewsOf(events);
    if (told_.may_have_missed_deletions()) {
      return client::UnknownDeletions(
          events.front(),
          "discard what the reader has of these keys and watch again without --from-now and with a "
          "new --resume file, or let it handle the event restart and add --restarts");
    }
    for (const client::WatchEvent& event : news) {
      if (is_atomic_ && command_ != nullptr) {
        collected_ += EventLine(event, style_);
        told_.OnTold(event);
        continue;
      }
      if (resume_ != nullptr && command_ != nullptr) KVD_RETURN_IF_ERROR(resume_->BeforeCommand());
      KVD_RETURN_IF_ERROR(command_ != nullptr ? RunCommandFor(event)
                                              : PrintLines(EventLine(event, style_)));
      told_.OnTold(event);
      if (resume_ != nullptr) KVD_RETURN_IF_ERROR(resume_->OnTold());
    }
    return Ok();
  }

  // The event of a key with parts has no value, which the command would take for an empty one.
  Result<> RunCommandFor(const client::WatchEvent& event) {
    if (!event.has_parts || style_.keys_only) return RunCommandWith(event);
    if (collection::LengthOfLargeString(event.root)) return RunCommandForLargeString(event);
    if (accepts_parts_) return RunCommandWith(event);
    return Failure{
        .reason = "LARGE_COLLECTION",
        .message = fmt::format("--exec: key {} {} is more than one value, so the command was not "
                               "run for it. If the command needs no values, add --keys-only. If it "
                               "checks KVCTL_WATCH_HAS_PARTS, add --accept-parts",
                               ShowKey(event.key), DescribeLargeCollection(event.root))};
  }

  // Only the current string can be read, so the command may get a newer one than the event's. If
  // the key has become something else meanwhile, the event of that change is still to come.
  Result<> RunCommandForLargeString(client::WatchEvent event) {
    const auto tick = [&] { return MustEnd() ? Result<>(NotDoneInTime()) : Ok(); };
    const auto on_error = [&](const client::Error& error) {
      outage_.OnError(error);
      outage_.WarnIfDue();
      return Ok();
    };
    const auto on_wait = [&](std::string_view /*cause*/, Duration /*waited*/) { return tick(); };
    const Retrier retrier(session_, {.pause = kWatchTick, .outlasts_timeout = true},
                          {.on_error = on_error, .on_wait = on_wait});
    WholeKeyReader reader(session_, retrier, tick);
    KVD_ASSIGN_OR_RETURN(std::optional<client::KeyRoot> whole, ReadLargeString(reader, event.key));
    if (!whole) return Ok();
    event.value = std::move(whole->value);
    event.version = whole->version;
    event.expires_at_ms = whole->expires_at;
    event.has_parts = false;
    return RunCommandWith(event);
  }

  Result<> RunCommandWith(const client::WatchEvent& event) {
    return RunForEvent(*command_, event, [&] { return TimeForCommand(); });
  }

  // A key that an outage keeps from being read stays in doubt, until a later update.
  Result<> SettleDoubts() {
    for (client::WatchEvent& state : told_.Doubts()) {
      if (MustEnd()) return NotDoneInTime();
      auto read = session_.cluster().Get(state.key, {.timeout = std::chrono::seconds(1)});
      if (!read.ok()) return IsTransient(read.error()) ? Ok() : Result<>(read.error());
      if (read->entry) {
        state.kind = client::WatchEvent::Kind::kPut;
        state.version = read->entry->version;
        state.has_parts = read->entry->has_parts;
        if (!style_.keys_only) {
          state.value = std::move(read->entry->value);
          state.root = std::move(read->entry->root);
        }
        if (read->expires) state.expires_at_ms = read->expires->at;
      }
      KVD_RETURN_IF_ERROR(Tell({&state, 1}));
    }
    return Ok();
  }

  // Prints many lines per write. If --timeout ends that half way, it notes which events are out.
  // After a signal or an error the reader may be gone, with lines that it has not read.
  Result<> PrintAll(const std::vector<client::WatchEvent>& events) {
    std::string lines;
    for (const client::WatchEvent& event : events) lines += EventLine(event, style_);
    uint64_t end = printed_bytes_;
    Result<> printed = PrintLines(lines);
    if (printed.ok() && !told_.is_blank()) {
      for (const client::WatchEvent& event : events) told_.OnTold(event);
    }
    if (printed.ok() || resume_ == nullptr) return printed;
    const bool has_reader = session_.IsOutOfTime();
    for (const client::WatchEvent& event : events) {
      end += EventLine(event, style_).size();
      if (end > printed_bytes_) break;
      has_reader ? told_.OnTold(event) : told_.OnPerhapsTold(event);
    }
    if (!told_.is_blank()) session_.Report(resume_->OnTold());
    return printed;
  }

  Result<> PrintLines(std::string_view lines) {
    return style_.on_terminal ? session_.Print(lines) : PrintWithoutBlocking(lines);
  }

  // A reader that does not read must not keep a signal or --timeout from ending the watch.
  Result<> PrintWithoutBlocking(std::string_view lines) {
    while (!lines.empty()) {
      if (session_.console().AwaitReader(kWatchTick) == Console::Reader::kBusy) {
        if (MustEnd()) return WithSuffix(NotDoneInTime(), ": standard output is not being read");
        continue;
      }
      const std::string_view piece = PieceForPipe(lines);
      KVD_RETURN_IF_ERROR(session_.Print(piece));
      lines.remove_prefix(piece.size());
      printed_bytes_ += piece.size();
    }
    return Ok();
  }

  Session& session_;
  const EventStyle style_;
  const std::string* const command_;  // That of --exec, or null.
  const bool accepts_parts_;
  const bool is_atomic_;
  const bool omits_renewals_;
  ResumeFile* const resume_;
  const client::KeyRange range_;
  ToldKeys told_;
  const Interruption interruption_;
  OutageNotes outage_{session_, "the cluster"};
  PatientWatch watch_;
  std::optional<KeyPlacement> placement_;
  std::string collected_;  // The lines of an update, for the command of an atomic watch.
  std::string listed_;     // The cursor of the list of keys.
  std::optional<Stopwatch> since_failed_page_;
  uint64_t printed_bytes_ = 0;  // To a pipe or a file.
  bool was_caught_up_ = false;
  bool has_ever_caught_up_ = false;
  bool has_had_events_ = false;
};

Result<> WatchKeys(Session& session, const CommandLine& line) {
  // A timeout from an environment variable is meant for commands that end by themselves.
  if (!line.Has("timeout")) session.LiftTimeout();
  KVD_ASSIGN_OR_RETURN(client::WatchedKeys keys, WatchedKeysOf(line));
  if (line.Has("exec") && line.Value("exec")->empty()) {
    return UsageFailure("--exec: the command is empty; give one, as in --exec ./reload.sh");
  }
  if (line.Has("accept-parts") && !line.Has("exec")) {
    return UsageFailure("--accept-parts goes with --exec; the printed lines always have such keys");
  }
  KVD_RETURN_IF_ERROR(session.Connect());
  client::WatchOptions options{.from_now = line.Has("from-now"),
                               .omit_values = line.Has("keys-only"),
                               .atomic = line.Has("atomic")};
  const std::string* name = line.Value("resume");
  if (name == nullptr) return WatchRun(session, line, std::move(keys), options, nullptr).Run();

  ResumeFile resume(session.console());
  KVD_RETURN_IF_ERROR(resume.Open(*name));
  options.resume = resume.token();
  Result<> ended = WatchRun(session, line, std::move(keys), options, &resume).Run();
  if (ended.ok() || !IsRefusedToken(ended.status())) return ended;
  return WithSuffix(ended.status(), fmt::format(". To begin anew, remove {}", *name));
}

constexpr std::string_view kWatchHelpText =
    "Prints the existing keys first, and then their changes. Each event is one line\n"
    "with fields separated by tabs: the type (put, deleted or expired), the key, and\n"
    "the value of a put. A slow reader gets the latest state of a key instead of\n"
    "every change.\n"
    "\n"
    "The watch never misses a deletion silently. To find deletions after a long\n"
    "disconnection, it remembers up to 4 MiB of key names. If that is not enough, it\n"
    "exits with code 10. With --restarts, it instead prints a restart event that\n"
    "names a range, followed by all current keys of that range.\n"
    "\n"
    "--exec runs COMMAND with sh, once for each event and in order. COMMAND gets the\n"
    "value on standard input, and the rest of the event in KVCTL_WATCH_EVENT,\n"
    "KVCTL_WATCH_KEY and KVCTL_WATCH_VERSION. A key that contains a NUL byte is\n"
    "passed in hex, and KVCTL_WATCH_ENCODING is then set to hex. If COMMAND fails,\n"
    "the watch exits with the same code, and a run with --resume repeats the event.\n"
    "\n"
    "A large Redis collection has no single value to pass to COMMAND, so the watch\n"
    "exits with code 1. With --accept-parts, COMMAND runs with empty input and\n"
    "KVCTL_WATCH_HAS_PARTS=1 instead.\n"
    "\n"
    "With --atomic, events come in groups that never split a transaction, and the\n"
    "line \"update\" follows each group. COMMAND runs once for each group, and gets\n"
    "its lines on standard input.\n"
    "\n"
    "The watch continues through outages, and reports them on standard error. When\n"
    "--timeout expires, it exits with code 0 if it has caught up, and with code 12\n"
    "otherwise. KVCTL_TIMEOUT does not end a watch.\n"
    "\n"
    "Because --key has its own meaning here, give the private key of a client\n"
    "certificate directly after the certificate, as in --cert FILE --key FILE.";

}  // namespace

CommandSpec WatchCommand() {
  return {.name = "watch",
          .run = WatchKeys,
          .usage = "[PREFIX | --key KEY] [--from-now] [--resume FILE]",
          .text = "print keys, and then follow their changes",
          .more = kWatchHelpText,
          .examples = {"kvctl watch config/", "kvctl watch --key config/mode --from-now -o json",
                       "kvctl watch config/ --resume config.token --exec ./reload.sh"},
          .max_arguments = 1,
          .prints_bytes = true,
          .choices = "KEY",
          .options = {{"key", 0, "", "", "watch a single key instead of a prefix"},
                      {"from-now", 0, "", "", "skip the existing keys, and print only changes"},
                      {"resume", 0, "FILE", "", "save progress in FILE, and continue from it"},
                      {"keys-only", 0, "", "", "leave out the values"},
                      {"atomic", 0, "", "", "never report only a part of a transaction"},
                      {"changes-only", 0, "", "", "skip puts that change only the expiry time"},
                      {"exec", 0, "COMMAND", "", "run COMMAND for each event instead of printing",
                       false, "FILE", true},
                      {"restarts", 0, "", "", "report restart events, and their keys again"},
                      {"accept-parts", 0, "", "", "run COMMAND for large collections too"},
                      kKeyEncoding}};
}

}  // namespace kvd::kvctl
