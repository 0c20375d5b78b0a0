// Why a node is slow, compared with its peers. kvd.v1.Slowness explains the fields.
//
// Pure values.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string_view>

namespace kvd {

struct Slowness {
  enum class Part : int32_t { kDisk = 1, kLink = 2 };  // The numbers are those of the protocol.

  Part part = Part::kDisk;
  std::chrono::microseconds own{};
  std::chrono::microseconds of_peers{};

  // "disk" or "link". A later release may report another part, which is called "other".
  [[nodiscard]] std::string_view part_name() const {
    if (part == Part::kDisk) return "disk";
    return part == Part::kLink ? "link" : "other";
  }

  template <typename Proto>
  [[nodiscard]] static Slowness FromMessage(const Proto& in) {
    constexpr uint64_t kDay = 24ULL * 3600 * 1'000'000;  // A bogus time must not overflow.
    return {.part = static_cast<Part>(in.part()),
            .own = std::chrono::microseconds(std::min(in.own_us(), kDay)),
            .of_peers = std::chrono::microseconds(std::min(in.peers_us(), kDay))};
  }

  template <typename Proto>
  void ToMessage(Proto& out) const {
    out.set_part(static_cast<typename Proto::Part>(part));
    out.set_own_us(static_cast<uint64_t>(own.count()));
    out.set_peers_us(static_cast<uint64_t>(of_peers.count()));
  }

  friend bool operator==(const Slowness&, const Slowness&) = default;
};

}  // namespace kvd
