#include "client/kvctl/replicate/copy_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_replace.h"
#include "client/kvctl/term/layout.h"
#include "client/kvctl/transfer/metric_lines.h"

namespace kvd::kvctl {
namespace {

std::string_view CopyPhaseName(CopyPhase phase) {
  switch (phase) {
    case CopyPhase::kWaiting:
      return "waiting";
    case CopyPhase::kCopying:
      return "copying";
    case CopyPhase::kSweeping:
      return "sweeping";
    case CopyPhase::kFollowing:
      return "following";
  }
  return "waiting";
}

std::string LabelValue(std::string_view bytes) {
  return absl::StrReplaceAll(EscapedKey(bytes), {{"\\", "\\\\"}, {"\"", "\\\""}});
}

}  // namespace

void CopyLag::OnSourceTime(UnixMillis time, Duration now) {
  source_time_ = time;
  read_at_ = now;
}

void CopyLag::OnCopied(UnixMillis as_of_ms, Duration now) {
  if (as_of_ms == 0) return;
  as_of_ms_ = as_of_ms;
  // The source's clock has reached `as_of_ms`, even if it could not be read.
  if (SourceTime(now).value_or(0) < as_of_ms) OnSourceTime(as_of_ms, now);
}

void CopyLag::OnLost(Duration now) {
  if (std::exchange(as_of_ms_, 0) != 0) lost_at_ = now;
}

std::optional<UnixMillis> CopyLag::SourceTime(Duration now) const {
  if (!source_time_) return std::nullopt;
  return *source_time_ + Milliseconds(now - read_at_);
}

Duration CopyLag::At(Duration now) const {
  if (as_of_ms_ == 0 || !source_time_) return now - lost_at_;
  const std::chrono::milliseconds at_reading(static_cast<int64_t>(*source_time_) -
                                             static_cast<int64_t>(as_of_ms_));
  return std::max<Duration>(at_reading + now - read_at_, Duration::zero());
}

std::string CopyLine(const CopyReport& report) {
  return fmt::format("{}   lag {}   {} written, {} deleted", CopyPhaseName(report.phase),
                     FormatAge(report.lag), FormatCount(report.written),
                     FormatCount(report.deleted));
}

std::string CopyJson(const CopyReport& report) {
  nlohmann::ordered_json object{{"state", CopyPhaseName(report.phase)},
                                {"lag_ms", Milliseconds(report.lag)},
                                {"written", report.written},
                                {"deleted", report.deleted}};
  if (report.as_of_ms != 0) object["complete_at_ms"] = report.as_of_ms;
  return object.dump() + "\n";
}

std::string CopyLabels(std::string_view prefix, std::string_view target) {
  return fmt::format(R"({{prefix="{}",target="{}"}})", LabelValue(prefix), LabelValue(target));
}

std::string CopyMetrics(const CopyReport& report, std::string_view labels, UnixMillis wall_clock) {
  return GaugeLines("kvd_replicate_lag_seconds", "How far the copy is behind its source.",
                    static_cast<double>(Milliseconds(report.lag)) / 1000, labels) +
         GaugeLines("kvd_replicate_following", "1 if the copy is complete but for its lag.",
                    report.phase == CopyPhase::kFollowing ? 1 : 0, labels) +
         GaugeLines("kvd_replicate_report_timestamp_seconds", "When this file was written.",
                    wall_clock / 1000, labels);
}

}  // namespace kvd::kvctl
