#include "client/kvctl/watch/outage_notes.h"

#include <fmt/format.h>

#include <chrono>

#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {

void OutageNotes::OnError(const client::Error& error) {
  if (!outage_) outage_ = Outage{.cause = {}};
  outage_->cause = error.message;
  outage_->has_answered = false;
}

void OutageNotes::OnAnswer() {
  if (outage_) outage_->has_answered = true;
}

void OutageNotes::OnSuccess() {
  const std::optional<Outage> ended = std::exchange(outage_, std::nullopt);
  if (!ended || !ended->warned_at) return;
  const std::string text =
      fmt::format("{} is back after {}", subject_, FormatAge(ended->age.Elapsed()));
  if (session_.json()) return session_.Warn("OUTAGE_OVER", text);
  if (session_.settings().animated) session_.console().WriteErr("\r\x1b[K");
  session_.Note(text);
}

void OutageNotes::WarnIfDue() {
  if (!is_failing()) return;
  const Duration age = outage_->age.Elapsed();
  const Duration due = outage_->warned_at ? *outage_->warned_at + std::chrono::minutes(1)
                                          : Duration(std::chrono::seconds(1));
  if (age < due) return;
  outage_->warned_at = age;
  session_.Warn("OUTAGE", fmt::format("waiting for {}: {}", subject_, outage_->cause));
}

std::string OutageNotes::CauseSuffix() const {
  return outage_ ? fmt::format("; waiting for {}: {}", subject_, outage_->cause) : "";
}

}  // namespace kvd::kvctl
