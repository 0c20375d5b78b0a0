#include "client/kvctl/watch/resume_file.h"

#include <fmt/format.h>

#include <sstream>
#include <string_view>

#include "client/formats/encoding.h"

namespace kvd::kvctl {
namespace {

constexpr std::string_view kResumeFormat = "kvctl-watch-1";

}  // namespace

Result<std::string> ResumeFile::Open(const std::string& name) {
  KVD_ASSIGN_OR_RETURN(const std::string content, file_.Open("resume", name));
  if (content.empty()) return std::string();
  std::istringstream words(content);
  std::string format;
  std::string encoded;
  words >> format >> encoded;
  const auto token = formats::FromBase64(encoded);
  if (format != kResumeFormat || !token.ok() || token->empty()) {
    return UsageFailure(fmt::format(
        "--resume: {} is not what kvctl watch wrote; name another file, or remove it", name));
  }
  return saved_ = token_ = *token;
}

Result<> ResumeFile::OnHandled(const client::WatchUpdate& update) {
  token_ = update.token;
  has_unsaved_events_ |= !update.events.empty();
  return saved_.empty() || file_.IsDue(has_unsaved_events_) ? Save() : Ok();
}

Result<> ResumeFile::Save() {
  if (token_ == saved_) return Ok();
  if (has_unsaved_events_) KVD_RETURN_IF_ERROR(FromLocal(console_.FinishOut()));
  KVD_RETURN_IF_ERROR(
      file_.Write(fmt::format("{} {}\n", kResumeFormat, formats::ToBase64(token_))));
  saved_ = token_;
  has_unsaved_events_ = false;
  return Ok();
}

}  // namespace kvd::kvctl
