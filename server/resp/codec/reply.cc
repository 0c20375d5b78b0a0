#include "server/resp/codec/reply.h"

#include <fmt/format.h>

#include <string_view>

#include "common/collection_format.h"
#include "common/standby.h"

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

void AppendBlob(char type, std::string_view bytes, std::string& out) {
  AppendHead(type, std::ssize(bytes), out);
  out.append(bytes).append("\r\n");
}

using Gaps = std::vector<size_t>;  // Their offsets in an encoding.

void AppendReply(const Reply& reply, Protocol protocol, std::string& out, Gaps* gaps);

// Whether each two items form an array of their own.
bool NestsPairs(Reply::Kind kind, Protocol protocol) {
  return kind == (protocol == Protocol::kResp3 ? Reply::Kind::kPairs : Reply::Kind::kNestedMap);
}

void AppendItems(const Reply& reply, Protocol protocol, std::string& out, Gaps* gaps) {
  const bool nests_pairs = NestsPairs(reply.kind, protocol);
  for (size_t i = 0; i < reply.items.size(); ++i) {
    if (nests_pairs && i % 2 == 0) AppendHead('*', 2, out);
    AppendReply(reply.items[i], protocol, out, gaps);
  }
}

void AppendReply(const Reply& reply, Protocol protocol, std::string& out, Gaps* gaps) {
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
      return AppendBlob('$', reply.text, out);
    case Kind::kArray:
    case Kind::kMap:
    case Kind::kPairs:
    case Kind::kNestedMap:
    case Kind::kSet:
    case Kind::kPush:
      EncodeHead(reply.kind, reply.items.size(), protocol, out);
      return AppendItems(reply, protocol, out, gaps);
    case Kind::kDouble:
      return is_resp3 ? AppendLine(',', reply.text, out) : AppendBlob('$', reply.text, out);
    case Kind::kBoolean:
      if (!is_resp3) return AppendHead(':', reply.number, out);
      return AppendLine('#', reply.number != 0 ? "t" : "f", out);
    case Kind::kBigNumber:
      return is_resp3 ? AppendLine('(', reply.text, out) : AppendBlob('$', reply.text, out);
    case Kind::kVerbatim:
      if (is_resp3) return AppendBlob('=', reply.text, out);
      return AppendBlob('$', std::string_view(reply.text).substr(4), out);
    case Kind::kSeveral:
      return AppendItems(reply, protocol, out, gaps);
    case Kind::kGap:
      if (gaps != nullptr) gaps->push_back(out.size());
      return;
  }
}

}  // namespace

Reply Reply::Double(double number) {
  return {.kind = Kind::kDouble, .text = collection::FormatScore(number)};
}

Reply ErrorOf(const Refusal& refusal) {
  if (refusal.metadata.contains(kStandbyOf)) return Reply::Error("READONLY " + refusal.message);
  return Reply::Error(fmt::format("{} {} ({})", CodeOf(refusal.reason), refusal.message,
                                  ReasonName(refusal.reason)));
}

bool IsOutage(const Reply& reply) {
  return reply.is_error() && (reply.text.starts_with(CodeOf(Reason::kNoMajority)) ||
                              reply.text.starts_with(CodeOf(Reason::kOverloaded)));
}

bool InvitesRetry(const Reply& reply) {
  return reply.is_error() && (IsOutage(reply) || reply.text.starts_with("READONLY "));
}

size_t FootprintOf(const Reply& reply) {
  size_t bytes = sizeof reply + reply.text.size();
  for (const Reply& item : reply.items) bytes += FootprintOf(item);
  return bytes;
}

void Encode(const Reply& reply, Protocol protocol, std::string& out) {
  AppendReply(reply, protocol, out, nullptr);
}

std::vector<std::string> EncodeAroundGaps(const Reply& reply, Protocol protocol) {
  std::string all;
  Gaps gaps;
  AppendReply(reply, protocol, all, &gaps);
  std::vector<std::string> pieces(gaps.size() + 1);
  for (size_t i = gaps.size(); i > 0; --i) {
    pieces[i] = all.substr(gaps[i - 1]);
    all.resize(gaps[i - 1]);
  }
  pieces.front() = std::move(all);
  return pieces;
}

void EncodeHead(Reply::Kind kind, size_t items, Protocol protocol, std::string& out) {
  using Kind = Reply::Kind;
  const auto count = static_cast<int64_t>(items);
  if (NestsPairs(kind, protocol)) return AppendHead('*', count / 2, out);
  if (protocol == Protocol::kResp2) return AppendHead('*', count, out);
  if (kind == Kind::kMap || kind == Kind::kNestedMap) return AppendHead('%', count / 2, out);
  AppendHead(kind == Kind::kSet ? '~' : kind == Kind::kPush ? '>' : '*', count, out);
}

void EncodeItems(const Reply& slice, Protocol protocol, std::string& out) {
  AppendItems(slice, protocol, out, nullptr);
}

}  // namespace kvd::resp
