#include "server/resp/codec/reply.h"

#include <fmt/format.h>

#include <string_view>

namespace kvd::resp {
namespace {

std::string_view CodeOf(Reason reason) {
  switch (reason) {
    case Reason::kNoMajority:
      return "CLUSTERDOWN";
    case Reason::kNodeDraining:
    case Reason::kNodeJoining:
    case Reason::kNotOwner:
    case Reason::kOverloaded:
      return "TRYAGAIN";
    case Reason::kOutcomeUnknown:
      return "UNKNOWN";
    case Reason::kUnauthenticated:
    case Reason::kPermissionDenied:
      return "NOPERM";
    default:
      return "ERR";
  }
}

void AppendHead(char type, int64_t number, std::string& out) {
  const fmt::format_int digits(number);
  out.append(1, type).append(digits.data(), digits.size()).append("\r\n");
}

// A line may quote a client's words, whose line breaks would end the reply early.
void AppendLine(char type, std::string_view line, std::string& out) {
  out += type;
  for (const char c : line) out += c == '\r' || c == '\n' ? ' ' : c;
  out += "\r\n";
}

void AppendItems(const Reply& reply, Protocol protocol, std::string& out) {
  const Reply::Kind kind = protocol == Protocol::kResp3 ? reply.kind : Reply::Kind::kArray;
  const int64_t count = std::ssize(reply.items) / (kind == Reply::Kind::kArray ? 1 : 2);
  AppendHead(kind == Reply::Kind::kMap ? '%' : '*', count, out);
  for (size_t i = 0; i < reply.items.size(); ++i) {
    if (kind == Reply::Kind::kPairs && i % 2 == 0) AppendHead('*', 2, out);
    Encode(reply.items[i], protocol, out);
  }
}

}  // namespace

Reply ErrorOf(const Refusal& refusal) {
  return Reply::Error(fmt::format("{} {} ({})", CodeOf(refusal.reason), refusal.message,
                                  ReasonName(refusal.reason)));
}

bool IsOutage(const Reply& reply) {
  return reply.is_error() && (reply.text.starts_with(CodeOf(Reason::kNoMajority)) ||
                              reply.text.starts_with(CodeOf(Reason::kOverloaded)));
}

size_t FootprintOf(const Reply& reply) {
  size_t bytes = sizeof reply + reply.text.size();
  for (const Reply& item : reply.items) bytes += FootprintOf(item);
  return bytes;
}

void Encode(const Reply& reply, Protocol protocol, std::string& out) {
  using Kind = Reply::Kind;
  const bool is_resp3 = protocol == Protocol::kResp3;
  switch (reply.kind) {
    case Kind::kNull:
      out += is_resp3 ? "_\r\n" : "$-1\r\n";
      return;
    case Kind::kNullArray:
      out += is_resp3 ? "_\r\n" : "*-1\r\n";
      return;
    case Kind::kStatus:
      return AppendLine('+', reply.text, out);
    case Kind::kError:
      return AppendLine('-', reply.text, out);
    case Kind::kInteger:
      return AppendHead(':', reply.number, out);
    case Kind::kBulk:
      AppendHead('$', std::ssize(reply.text), out);
      out.append(reply.text).append("\r\n");
      return;
    case Kind::kArray:
    case Kind::kMap:
    case Kind::kPairs:
      return AppendItems(reply, protocol, out);
  }
}

}  // namespace kvd::resp
