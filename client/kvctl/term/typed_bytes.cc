#include "client/kvctl/term/typed_bytes.h"

#include <langinfo.h>
#include <poll.h>
#include <unistd.h>

#include <bit>
#include <cerrno>
#include <clocale>
#include <cwchar>
#include <utility>

#include "common/bytes.h"

namespace kvd::kvctl {
namespace {

// A byte B (0x80 or more) that is not valid UTF-8 is represented by the character kStandIn + B. In
// UTF-8, these characters begin with the bytes F4 8F BE or F4 8F BF.
constexpr wchar_t kStandIn = 0x10FF00;

bool StartsWithStandIn(std::string_view text) {
  return text.size() >= 4 && (text.starts_with("\xF4\x8F\xBE") || text.starts_with("\xF4\x8F\xBF"));
}

}  // namespace

bool ChooseCharacterSet() {
  const auto has = [](std::string_view name) { return nl_langinfo(CODESET) == name; };
  std::setlocale(LC_CTYPE, "");
  if (has("ANSI_X3.4-1968")) std::setlocale(LC_CTYPE, "C.UTF-8");
  return has("UTF-8");
}

std::optional<wchar_t> TypedCharacters::Read() {
  if (stand_ins_.empty()) {
    const auto lead = ReadByte();
    if (!lead || *lead < 0x80) return lead;
    std::string bytes(1, static_cast<char>(*lead));
    while (std::cmp_less(bytes.size(), std::countl_one(*lead))) {
      unread_ = ReadByte();
      if (!unread_ || (*unread_ & 0xC0U) != 0x80U) break;
      bytes += static_cast<char>(*std::exchange(unread_, std::nullopt));
    }
    wchar_t character = 0;
    std::mbstate_t state{};
    if (IsUtf8(bytes) && !StartsWithStandIn(bytes)) {
      std::mbrtowc(&character, bytes.data(), bytes.size(), &state);
      return character;
    }
    for (const char c : bytes) stand_ins_.push_back(kStandIn + static_cast<unsigned char>(c));
  }
  const wchar_t next = stand_ins_.front();
  stand_ins_.pop_front();
  return next;
}

// Reads single bytes, because input that is typed ahead belongs to the next command.
std::optional<unsigned char> TypedCharacters::ReadByte() {
  if (unread_) return std::exchange(unread_, std::nullopt);
  while (true) {
    unsigned char byte = 0;
    const ssize_t got = read(STDIN_FILENO, &byte, 1);
    if (got == 1) return byte;
    if (got == 0 || (errno != EINTR && errno != EAGAIN)) return std::nullopt;
    pollfd in{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
    poll(&in, 1, /*timeout=*/-1);
  }
}

std::string WithoutStandIns(std::string_view line) {
  std::string bytes;
  while (!line.empty()) {
    const bool stands_in = StartsWithStandIn(line);
    bytes += stands_in ? static_cast<char>(line[3] | (line[2] == '\xBF' ? 0x40 : 0)) : line[0];
    line.remove_prefix(stands_in ? 4 : 1);
  }
  return bytes;
}

}  // namespace kvd::kvctl
