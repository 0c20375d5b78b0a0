// Converts between the JSON of the driver protocol (tests/clients/README.md) and the values of the
// client library. A request that breaks the protocol ends the program.
//
// Threading: no shared state.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "client/client.h"
#include "client/event_log.h"
#include "client/mirror.h"
#include "client/watch.h"

namespace kvd::conformance {

using Json = nlohmann::json;

// The bytes of a field in base64; empty if the field is absent.
std::string BytesOf(const Json& request, const char* field);
std::vector<std::string> KeysOf(const Json& request);
std::optional<Duration> TimeoutOf(const Json& request);
std::optional<bool> AtomicOf(const Json& request);
// The position in a field; nullopt if the field is absent.
std::optional<uint64_t> PositionOf(const Json& request, const char* field);
client::Options OptionsOf(const Json& request);
client::KeyRange RangeOf(const Json& request);
client::ScanOptions ScanOptionsOf(const Json& request);
client::WriteOptions WriteOptionsOf(const Json& request);
std::vector<client::BatchItem> ItemsOf(const Json& request);

Json ToJson(const std::string& key, const client::Entry& entry);
Json ToJson(const client::GetAnswer& answer);
Json ToJson(const std::vector<client::GetAnswer>& answers);
Json ToJson(const client::PutAnswer& answer);
Json ToJson(const client::DeleteAnswer& answer);
Json ToJson(const client::TouchAnswer& answer);
Json ToJson(const client::IncrementAnswer& answer);
Json ToJson(const client::AppendAnswer& answer);
Json ToJson(const client::Event& event);
Json ToJson(const client::BatchAnswer& answer);
Json ToJson(const client::TransactAnswer& answer);
Json ToJson(const client::ScanPage& page);
Json ToJson(const client::MirrorChanges& changes);
Json ToJson(const client::AttemptInfo& attempt);
Json ToJson(const client::WatchUpdate& update);
Json ToJson(const client::Error& error);

template <typename T>
client::Result<Json> ToJson(const client::Result<T>& result) {
  if (!result.ok()) return result.error();
  return ToJson(*result);
}

// An object whose only field has the result.
template <typename T>
client::Result<Json> AsField(const char* field, const client::Result<T>& result) {
  if (!result.ok()) return result.error();
  return Json{{field, *result}};
}

}  // namespace kvd::conformance
