#include "client/kvctl/input_lines.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/bytes.h"

namespace kvd::kvctl {

InputLines::InputLines(Console& console, std::string name)
    : console_(console), name_(std::move(name)) {}

StatusOr<std::optional<std::string_view>> InputLines::Next() {
  constexpr std::string_view kMark = "\xEF\xBB\xBF";
  while (!at_end_ || taken_ < buffer_.size()) {
    ++number_;
    auto line = TakeLine();
    if (!line.ok()) return line.status();
    if (at_end_ && line->empty()) --number_;  // No line follows the last newline.
    if (line->find('\0') != std::string_view::npos) {
      return MakeStatus(StatusCode::kInvalidArgument,
                        place() + ": has a NUL character; unpack the file, or save it as UTF-8");
    }
    if (line->starts_with(kMark)) line->remove_prefix(kMark.size());
    while (line->ends_with('\r')) line->remove_suffix(1);
    if (line->find('\r') != std::string_view::npos) {
      return MakeStatus(StatusCode::kInvalidArgument,
                        place() + ": has a carriage return inside; end lines with LF or CRLF");
    }
    if (line->find_first_not_of(" \t") != std::string_view::npos) return std::optional(*line);
  }
  return std::nullopt;
}

std::string InputLines::place() const {
  return fmt::format("{}, line {}", name_ == "-" ? "standard input" : name_, number_);
}

StatusOr<std::string_view> InputLines::TakeLine() {
  size_t end = buffer_.find('\n', taken_);
  while (end == std::string::npos && !at_end_) {
    buffer_.erase(0, std::exchange(taken_, 0));
    const size_t searched = buffer_.size();
    if (searched > kMaxLineBytes) {
      return MakeStatus(StatusCode::kInvalidArgument,
                        fmt::format("{}: is longer than {}; write one key per line", place(),
                                    FormatBytes(kMaxLineBytes)));
    }
    KVD_RETURN_IF_ERROR(Fill());
    end = buffer_.find('\n', searched);
  }
  end = std::min(end, buffer_.size());
  const size_t start = std::exchange(taken_, end + 1);
  return std::string_view(buffer_).substr(start, end - start);
}

Status InputLines::Fill() {
  if (name_ != "-" && !file_.is_open()) KVD_RETURN_IF_ERROR(file_.Open(name_, O_RDONLY));
  const auto bytes = file_.is_open() ? file_.ReadSome() : console_.ReadSome();
  if (!bytes.ok()) return bytes.status();
  at_end_ = bytes->empty();
  bytes_read_ += bytes->size();
  buffer_ += *bytes;
  return OkStatus();
}

}  // namespace kvd::kvctl
