#include "client/kvctl/watch/resume_file.h"

#include <fmt/format.h>

#include <sstream>
#include <string_view>
#include <utility>

#include "client/formats/encoding.h"

namespace kvd::kvctl {
namespace {

constexpr std::string_view kResumeFormat = "kvctl-watch-1";
constexpr std::string_view kNoToken = "-";

}  // namespace

Result<> ResumeFile::Open(const std::string& name) {
  KVD_ASSIGN_OR_RETURN(const std::string content, file_.Open("resume", name));
  if (content.empty()) return Ok();
  std::istringstream words(content);
  std::string format;
  std::string encoded;
  words >> format >> encoded >> told_line_;
  if (format != kResumeFormat) return NotOurs();
  if (encoded == kNoToken) return Ok();
  const auto token = formats::FromBase64(encoded);
  if (!token.ok() || token->empty()) return NotOurs();
  saved_ = token_ = *token;
  return Ok();
}

Result<> ResumeFile::Keep(ToldKeys& told) {
  told_ = &told;
  if (told_line_.empty()) return Ok();
  const auto bytes = formats::FromBase64(std::exchange(told_line_, {}));
  if (!bytes.ok() || !told.Decode(*bytes)) return NotOurs();
  is_of_last_run_ = true;
  return Ok();
}

Result<> ResumeFile::BeforeCommand() {
  if (!is_of_last_run_) return Ok();
  has_unsaved_events_ = true;
  return Save();
}

Failure ResumeFile::NotOurs() const {
  return UsageFailure(fmt::format(
      "--resume: {} is not what kvctl watch wrote; name another file, or remove it", file_.name()));
}

Result<> ResumeFile::OnTold() {
  has_unsaved_events_ = true;
  return file_.IsDue(has_unsaved_events_) ? Save() : Ok();
}

Result<> ResumeFile::OnHandled(const client::WatchUpdate& update) {
  token_ = update.token;
  has_unsaved_events_ |= !update.events.empty();
  return saved_.empty() || file_.IsDue(has_unsaved_events_) ? Save() : Ok();
}

Result<> ResumeFile::Save(bool is_final) {
  if (token_ == saved_ && !has_unsaved_events_ && !(is_final && awaits_final_)) return Ok();
  if (has_unsaved_events_) KVD_RETURN_IF_ERROR(FromLocal(console_.FinishOut()));
  KVD_RETURN_IF_ERROR(file_.Write(
      fmt::format("{} {}\n{}", kResumeFormat,
                  token_.empty() ? std::string(kNoToken) : formats::ToBase64(token_),
                  told_->is_blank() ? "" : formats::ToBase64(told_->Encode(is_final)) + "\n")));
  saved_ = token_;
  is_of_last_run_ = false;
  awaits_final_ = !is_final && !told_->is_blank();
  has_unsaved_events_ = false;
  return Ok();
}

}  // namespace kvd::kvctl
