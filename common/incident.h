// A fault that a node has met lately, and reports about itself. kvd.v1.Incident explains the
// fields.
//
// Pure values.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>

#include "common/clock.h"

namespace kvd {

struct Incident {
  // The numbers are those of the protocol. The kinds after kBrokenLink are lasting states.
  enum class Kind : int32_t {
    kCrash = 1,
    kPause = 2,
    kBrokenLink = 3,
    kConnectionLimit = 4,
    kNoInodes = 5,
    kDuplicateName = 6,
    kSnapshotLimit = 7,
  };

  Kind kind = Kind::kCrash;
  std::string node = {};
  std::string detail = {};
  uint32_t count = 0;
  Duration first_ago{};
  Duration last_ago{};
  bool is_ongoing = false;

  template <typename Proto>
  [[nodiscard]] static Incident FromMessage(const Proto& in) {
    constexpr uint64_t kYear = 365ULL * 24 * 3600 * 1000;  // A bogus age must not overflow.
    return {.kind = static_cast<Kind>(in.kind()),
            .node = in.node(),
            .detail = in.detail(),
            .count = in.count(),
            .first_ago = std::chrono::milliseconds(std::min(in.first_ms_ago(), kYear)),
            .last_ago = std::chrono::milliseconds(std::min(in.last_ms_ago(), kYear)),
            .is_ongoing = in.ongoing()};
  }

  template <typename Proto>
  void ToMessage(Proto& out) const {
    out.set_kind(static_cast<typename Proto::Kind>(kind));
    out.set_node(node);
    out.set_detail(detail);
    out.set_count(count);
    out.set_first_ms_ago(static_cast<uint64_t>(Milliseconds(first_ago)));
    out.set_last_ms_ago(static_cast<uint64_t>(Milliseconds(last_ago)));
    out.set_ongoing(is_ongoing);
  }
};

}  // namespace kvd
