// Turns the response to an Op into the library's answer types.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include <vector>
#include "client/answers.h"
#include "client/codec/op.h"
#include "client/event_log.h"
#include "client/result.h"
#include "kvd/v1/kv.pb.h"

namespace kvd::client {

// A node's response. It points into its creator's buffers, and is valid only until it is decoded.
struct Response {
  v1::PipelineResponse::Answer& message;
  const std::string& endpoint;
  Duration took{};  // Duration of the last attempt.
};

// The fields shared by the responses to gets and writes. For a scan or an atomic read, all keep
// their defaults.
struct Summary {
  const v1::Served* served = &v1::Served::default_instance();
  Version version = 0;
  bool written = false;
  std::optional<Version> actual_version = {};
  int64_t number = 0;
};
[[nodiscard]] Summary SummaryOf(const v1::PipelineResponse::Answer& message);

// The answer to an atomic read that may have reserved its keys.
struct ReservedRead {
  std::vector<GetAnswer> values;
  std::string reservation;
  bool contended = false;
};

// The values of the first keys of an atomic read. Further pieces follow unless `snapshot` is empty.
struct ReadPiece {
  std::vector<GetAnswer> values;
  std::string snapshot;
};

struct StampedPage : ScanPage {
  std::string stamp{};
};

struct EventPage {
  std::vector<Event> events;
  uint64_t last = 0;  // The log's counter.
  Duration took{};
};

// The answer to one call of a trim. `next` is as in TrimEventsResponse.
struct TrimStep {
  uint64_t deleted = 0;
  uint64_t next = 0;
};

// Returns kFault if the response does not match `op` or contradicts itself, and NODE_TOO_OLD if it
// lacks the confirmation that Op::requires_atomic_page asks for.
[[nodiscard]] std::optional<Error> Misfit(const Op& op, const Response& response);

[[nodiscard]] Served ServedOf(const Summary& summary, const Response& response);

// Keeps the root of a key with parts from passing for its value.
template <typename EntryOrEvent>
void SetRootAside(EntryOrEvent& entry) {
  entry.has_parts = true;
  entry.root = std::exchange(entry.value, {});
}

// The refusal of a call that would return a key with parts to a caller that does not expect one.
[[nodiscard]] Error PartsRefusal(const std::string& key);
[[nodiscard]] bool IsPartsRefusal(const Error& error);

// Returns that refusal if `op` asks for values, and the response has a key with parts.
[[nodiscard]] std::optional<Error> RefuseParts(const Op& op, const Response& response);

// These overloads move keys and values out of the response.
void DecodeInto(const Response& response, GetAnswer& answer);
void DecodeInto(const Response& response, ExistsAnswer& answer);
void DecodeInto(const Response& response, std::vector<GetAnswer>& answers);
void DecodeInto(const Response& response, ReservedRead& read);
void DecodeInto(const Response& response, ReadPiece& piece);
void DecodeInto(const Response& response, TransactAnswer& answer);
void DecodeInto(const Response& response, ScanPage& page);
void DecodeInto(const Response& response, StampedPage& page);
void DecodeInto(const Response& response, AppendAnswer& answer);
void DecodeInto(const Response& response, EventPage& page);
void DecodeInto(const Response& response, TrimStep& step);

// Names the positions in the response to a batch or a transaction by their logs.
[[nodiscard]] EventPositions PositionsOf(const Op& op, const Response& response);

// For the other writes: copies those fields of the Summary that `WriteAnswer` has.
template <typename WriteAnswer>
void DecodeInto(const Response& response, WriteAnswer& answer) {
  const Summary summary = SummaryOf(response.message);
  constexpr bool kIsOptional = requires {
    answer.version.has_value();
  };
  if (summary.written || !kIsOptional) answer.version = summary.version;
  answer.actual_version = summary.actual_version;
  answer.served = ServedOf(summary, response);
  if constexpr (requires { answer.value; }) answer.value = summary.number;
  if constexpr (requires { answer.failed_key; }) {
    answer.failed_key = response.message.batch().failed_key();
  }
}

// Gives the response to an atomic read one value for each of Op::positions.
void RepeatValues(const std::vector<size_t>& positions, v1::ReadResponse& read);

// `accepts_parts` is as in Options.
template <typename Answer>
Result<Answer> Decode(const Op& op, const Result<Response>& response, bool accepts_parts) {
  if (!response.ok()) return response.error();
  if (auto misfit = Misfit(op, *response)) return *std::move(misfit);
  if (!accepts_parts && !op.accepts_parts) {
    if (auto refusal = RefuseParts(op, *response)) return *std::move(refusal);
  }
  if (!op.positions.empty()) RepeatValues(op.positions, *response->message.mutable_read());
  Result<Answer> answer = Answer{};
  DecodeInto(*response, *answer);
  if constexpr (requires { answer->positions; }) answer->positions = PositionsOf(op, *response);
  return answer;
}

}  // namespace kvd::client
