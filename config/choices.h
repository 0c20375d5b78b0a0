// The enum-valued keys of the cluster file, each with a table of its names. The parser, the
// printer, the flags and the test of the JSON Schema all use these tables.
//
// Pure. Threading: no shared state.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "common/check.h"
#include "common/compression.h"
#include "common/log.h"

namespace kvd::config {

enum class IdentityRole : uint8_t { kNone, kNode, kAdmin, kClient };
enum class TlsMode : uint8_t { kDisabled, kServer, kMutual };
enum class Permission : uint8_t { kRead, kWrite, kAdmin };
enum class LogFormat : uint8_t { kText, kJson, kJournal, kAuto };
enum class RespOrder : uint8_t { kStrict, kPerKey };
enum class ScriptErrors : uint8_t { kUndo, kKeep };
enum class LogKeys : uint8_t { kHashed, kPlain };
enum class Reflection : uint8_t { kAuto, kOn, kOff };

template <typename T>
struct NamedValue {
  std::string_view name;
  T value;
};

inline constexpr std::array kTlsModes = {NamedValue<TlsMode>{"disabled", TlsMode::kDisabled},
                                         NamedValue<TlsMode>{"server", TlsMode::kServer},
                                         NamedValue<TlsMode>{"mutual", TlsMode::kMutual}};

// The names of the roles in a certificate URI, PREFIX{node,admin,client}/NAME. kNone has no name.
inline constexpr std::array kRoles = {NamedValue<IdentityRole>{"node", IdentityRole::kNode},
                                      NamedValue<IdentityRole>{"admin", IdentityRole::kAdmin},
                                      NamedValue<IdentityRole>{"client", IdentityRole::kClient}};

inline constexpr std::array kUserRoles = {kRoles[2], kRoles[1]};

inline constexpr std::array kRespOrders = {NamedValue<RespOrder>{"strict", RespOrder::kStrict},
                                           NamedValue<RespOrder>{"per_key", RespOrder::kPerKey}};

inline constexpr std::array kScriptErrors = {NamedValue<ScriptErrors>{"undo", ScriptErrors::kUndo},
                                             NamedValue<ScriptErrors>{"keep", ScriptErrors::kKeep}};

inline constexpr std::array kPermissions = {NamedValue<Permission>{"read", Permission::kRead},
                                            NamedValue<Permission>{"write", Permission::kWrite},
                                            NamedValue<Permission>{"admin", Permission::kAdmin}};

inline constexpr std::array kCompressions = {
    NamedValue<Compression>{"none", Compression::kNone},
    NamedValue<Compression>{"lz4", Compression::kLz4},
    NamedValue<Compression>{"zstd", Compression::kZstd},
    NamedValue<Compression>{"snappy", Compression::kSnappy}};

inline constexpr std::array kLogLevels = {
    NamedValue<LogLevel>{"trace", LogLevel::kTrace},
    NamedValue<LogLevel>{"debug", LogLevel::kDebug}, NamedValue<LogLevel>{"info", LogLevel::kInfo},
    NamedValue<LogLevel>{"warn", LogLevel::kWarn}, NamedValue<LogLevel>{"error", LogLevel::kError}};

inline constexpr std::array kLogFormats = {NamedValue<LogFormat>{"text", LogFormat::kText},
                                           NamedValue<LogFormat>{"json", LogFormat::kJson},
                                           NamedValue<LogFormat>{"journal", LogFormat::kJournal},
                                           NamedValue<LogFormat>{"auto", LogFormat::kAuto}};

inline constexpr std::array kLogKeys = {NamedValue<LogKeys>{"hashed", LogKeys::kHashed},
                                        NamedValue<LogKeys>{"plain", LogKeys::kPlain}};

inline constexpr std::array kReflections = {NamedValue<Reflection>{"auto", Reflection::kAuto},
                                            NamedValue<Reflection>{"true", Reflection::kOn},
                                            NamedValue<Reflection>{"false", Reflection::kOff}};

template <typename T, size_t N>
[[nodiscard]] std::optional<T> ByName(const std::array<NamedValue<T>, N>& choices,
                                      std::string_view name) {
  for (const NamedValue<T>& each : choices) {
    if (each.name == name) return each.value;
  }
  return std::nullopt;
}

// REQUIRES: `choices` contains `value`.
template <typename T, size_t N>
[[nodiscard]] std::string_view NameOf(const std::array<NamedValue<T>, N>& choices, const T& value) {
  for (const NamedValue<T>& each : choices) {
    if (each.value == value) return each.name;
  }
  KVD_UNREACHABLE("an enumerator without a name");
  return {};
}

}  // namespace kvd::config
